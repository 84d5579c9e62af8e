// Queries over downsampled blocks give what the samples behind them give, and go on over the edge to raw ones.
import { expect, it } from 'vitest'
import { Cancel } from '../../../src/base/cancel.ts'
import { seededRng } from '../../../src/base/rng.ts'
import type { Aggregate } from '../../../src/history/downsampling/downsampled.ts'
import type { HistorySeries } from '../../../src/history/gathered-series.ts'
import { uploadBlock } from '../../../src/history/blocks/upload.ts'
import { labelsFromObject } from '../../../src/model/labels.ts'
import type { SampleColumns, SeriesSource } from '../../../src/model/samples.ts'
import { Budget, plan, runQuery } from '../../../src/promql/engine.ts'
import { promqlFeatures } from '../../../src/promql/features.ts'
import { parseExpr } from '../../../src/promql/parse/parse.ts'
import { newCompaction } from '../../../src/tsdb/block/meta.ts'
import { ulidFrom } from '../../../src/tsdb/block/ulid.ts'
import { BlockWriter } from '../../../src/tsdb/block/writer.ts'
import type { ChunkData } from '../../../src/tsdb/chunks/encode.ts'
import { downsample } from '../../support/buckets/downsample.ts'
import { HistoryWorld, hour } from '../../support/buckets/history.ts'
import { xorChunks, type Sample } from '../../support/tsdb/blocks.ts'

const external = labelsFromObject({ cluster: 'eu' })
const rng = seededRng(3)
/** A counter that is reset now and then, every 15 seconds; never at the edge of a window. */
const samples: Sample[] = []
for (let time = 7_000, value = 0; time < 24 * hour; time += 15_000) {
  value = rng.chance(0.002) ? 1 : value + rng.below(10)
  samples.push([time, value])
}
/** From here on there are only samples. */
const rawFromMs = 16 * hour

async function worldWith(isDownsampled: boolean): Promise<HistoryWorld> {
  const world = new HistoryWorld()
  const put = async (chunks: readonly ChunkData[], minTime: number, maxTime: number, resolutionMs: number): Promise<void> => {
    const ulid = ulidFrom(maxTime, `${resolutionMs}`)
    const writer = new BlockWriter(world.disk, '/blocks', ulid)
    writer.add(labelsFromObject({ __name__: 'x' }), chunks)
    const meta = writer.finish({ minTime, maxTime, compaction: newCompaction(ulid), shard: null })!
    await uploadBlock(world.bucket, world.disk, `/blocks/${ulid}`, meta, { labels: external, source: 'compactor', resolutionMs, nowMs: 0 })
  }
  const old = samples.filter(([time]) => time < rawFromMs)
  if (isDownsampled) await put(downsample(old, 300_000), 0, rawFromMs, 300_000)
  else await put(xorChunks(old), 0, rawFromMs, 0)
  await put(xorChunks(samples.filter(([time]) => time >= rawFromMs)), rawFromMs, 24 * hour, 0)
  return world
}

function sourceOf(all: readonly HistorySeries[]): SeriesSource {
  const read = (index: number, into: SampleColumns): void => {
    const { times, values, weights } = all[index]!
    into.clear()
    times.forEach((time, i) => {
      into.push(time, values[i]!)
      into.weigh(i, weights?.[i] ?? 1)
    })
  }
  return { select: () => ({ length: all.length, labels: (index) => all[index]!.labels, read }) }
}

async function valuesOf(query: string, aggregate: Aggregate, isDownsampled: boolean): Promise<number[]> {
  const reader = await (await worldWith(isDownsampled)).reader({ externalLabels: external, replicaLabels: [] })
  const selector = { matchers: [], startMs: 0, endMs: 24 * hour, lookedAt: null, resolutionMaxMs: 300_000, aggregate }
  const { series } = await reader.read({ selectors: [selector], ownUntilMs: 1e13, samplesMax: 1e9, timeoutMs: 1e6 }, new Cancel())
  const planned = plan(parseExpr(query, promqlFeatures(new Set())).expr!, {
    startMs: 2 * hour,
    endMs: 23 * hour,
    stepMs: hour,
    lookbackMs: 300_000,
    defaultSubqueryStepMs: 60_000,
    features: { delayedNameRemoval: false, useStartTimestamps: false, typeAndUnitLabels: false },
  })
  const budget = new Budget({ samplesMax: 1e9, deadlineMs: Infinity, nowMs: () => 0, isCanceled: () => false, pause: () => false })
  const { value } = runQuery(planned, sourceOf(series[0]!), budget)
  return value.kind === 'matrix' ? Array.from(value.vector.values.subarray(0, value.grid.steps)) : []
}

it.each<[string, Aggregate, number]>([
  ['count_over_time(x[2h])', 'average', 0],
  ['sum_over_time(x[2h])', 'average', 1e-9],
  ['avg_over_time(x[2h])', 'average', 1e-9],
  ['min_over_time(x[2h])', 'min', 0],
  ['max_over_time(x[2h])', 'max', 0],
  // the first and the last minutes of a range are guessed from its points
  ['increase(x[2h])', 'counter', 0.05],
])('%s', async (query, aggregate, tolerance) => {
  const [raw, coarse] = [await valuesOf(query, aggregate, false), await valuesOf(query, aggregate, true)]
  expect(raw).toHaveLength(22)
  raw.forEach((value, i) => expect(Math.abs(coarse[i]! - value)).toBeLessThanOrEqual(Math.abs(value) * tolerance))
})
