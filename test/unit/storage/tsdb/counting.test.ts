// Samples are counted without decoding their chunks, where nothing speaks against it. The result must not show it.
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { promqlFeatures } from '../../../../src/promql/features.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { staleHigh, staleLow } from '../../../../src/core/model/staleness.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { Budget, plan, runQuery } from '../../../../src/promql/engine.ts'
import { parseExpr } from '../../../../src/promql/parse/parse.ts'
import { staleHistogram } from '../../../../src/storage/tsdb/chunks/histogram.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { restoreSnapshot } from '../../../../src/storage/tsdb/head/snapshot-read.ts'
import { mergedSource } from '../../../../src/storage/tsdb/query/merged-source.ts'
import { snapshotBytes } from '../../../support/tsdb/snapshot-bytes.ts'
import { appendFloat, halves } from '../../../support/tsdb/floats.ts'
import { repetitions } from '../../../support/long-tests.ts'

it.each(Array.from({ length: repetitions(20) }, (_, seed) => seed))('seed %i', (seed) => {
  const rng = seededRng(seed)
  const disk = simulatedDisk(rng)
  const newHead = () =>
    new Head(new ChunkStore(disk, () => '/chunks', 8 << 20), { samplesPerChunk: 6, chunkRangeMs: 60_000 })
  let head = newHead()
  let now = 0
  const add = () => {
    for (let i = 0; i < 300; i++) {
      now += rng.below(300)
      const bytes = labelBytes(labelsFromObject({ __name__: 'm', n: String(rng.below(8)) }))
      const series = head.series(bytes, 0, bytes.length, 0)
      if (series === 0 && rng.chance(0.2))
        head.appendHistogram(series, now, { ...staleHistogram, sum: 1, count: 1 }, -Infinity)
      else if (series < 5 && rng.chance(0.05)) appendFloat(head, series, now, [staleHigh, staleLow])
      else appendFloat(head, series, now, halves(rng.below(9)))
    }
    if (rng.chance(0.3)) head.outOfOrder.insert(0, 3, now - 20_000, { high: 1, low: 1, histogram: null })
  }
  add()
  const state = {
    shard: 0,
    applied: 1,
    minTime: 0,
    maxTime: now,
    cutUntil: -Infinity,
    totals: [],
    publishers: [],
    exemplars: [],
  }
  const file = snapshotBytes(head, state)
  head = newHead()
  restoreSnapshot(head, file)
  head.index()
  add()

  let weighed = 0
  const source = mergedSource(head, () => [])
  const answer = (query: string, timeMs: number, isCounting: boolean) => {
    const planned = plan(parseExpr(query, promqlFeatures(new Set())).expr!, {
      startMs: timeMs,
      endMs: timeMs,
      stepMs: 0,
      lookbackMs: 300_000,
      defaultSubqueryStepMs: 60_000,
      features: { delayedNameRemoval: false, useStartTimestamps: false, typeAndUnitLabels: false },
    })
    const budget = new Budget({
      samplesMax: 1e9,
      deadlineMs: Infinity,
      nowMs: () => 0,
      isCanceled: () => false,
      pause: () => false,
    })
    const select: typeof source.select = (given) => {
      const set = source.select({ ...given, countsOnly: isCounting && given.countsOnly === true })
      const read: typeof set.read = (index, into) => {
        set.read(index, into)
        if (into.omitted > 0) weighed++
      }
      return { ...set, length: set.length, labels: (index) => set.labels(index), read }
    }
    const { value, stats } = runQuery(planned, { select }, budget)
    return { value, stats }
  }
  for (let i = 0; i < 20; i++) {
    const timeMs = i === 0 ? now : rng.below(now)
    const rangeMs = i === 0 ? now : 1 + rng.below(now)
    for (const func of ['count_over_time', 'present_over_time', 'sum_over_time']) {
      const query = `${func}(m[${rangeMs}ms])`
      expect(answer(query, timeMs, true), query).toEqual(answer(query, timeMs, false))
    }
  }
  if (head.outOfOrder.size === 0) expect(weighed).toBeGreaterThan(10)
})
