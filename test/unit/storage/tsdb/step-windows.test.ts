// Blocks skip the samples between the windows of a query's steps. Results, annotations and statistics must not show it.
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { counterReset } from '../../../../src/core/model/histogram.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { staleNaN } from '../../../../src/core/model/staleness.ts'
import { Budget, matrixSeries, plan, runQuery } from '../../../../src/promql/engine.ts'
import { promqlFeatures } from '../../../../src/promql/features.ts'
import { parseExpr } from '../../../../src/promql/parse/parse.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../../src/storage/tsdb/block/reader.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { encodeChunks } from '../../../../src/storage/tsdb/chunks/encode.ts'
import { staleHistogram } from '../../../../src/storage/tsdb/chunks/histogram.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { mergedSource } from '../../../../src/storage/tsdb/query/merged-source.ts'
import { filteredPart, hashFilterOf } from '../../../../src/storage/shards/worker/foreign-blocks.ts'
import { readAll, writeBlock } from '../../../support/tsdb/blocks.ts'
import { appendFloat, halves } from '../../../support/tsdb/floats.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'
import { repetitions } from '../../../support/long-tests.ts'

const blockMs = 400
const kinds = ['steady', 'counter', 'wild', 'histogram', 'mixed', 'starts']

function histogramOf(count) {
  const buckets = { positiveSpans: [{ offset: 0, length: 1 }], positiveBuckets: Float64Array.of(count) }
  return { ...staleHistogram, ...buckets, count, sum: count / 2, counterReset: counterReset.unknown }
}

/** Times are so close to each other that many samples lie exactly on the bounds of windows and chunks. */
function chunksOf(rng, kind, startMs) {
  const samples = new SampleColumns()
  let count = 0
  for (
    let time = startMs + rng.below(9);
    time < startMs + blockMs;
    time += kind === 'steady' ? 2 : 1 + rng.below(rng.chance(0.1) ? 40 : 4)
  ) {
    count = rng.chance(0.05) ? 1 : count + rng.below(3)
    const isHistogram = kind === 'histogram' || (kind === 'mixed' && time % 100 < 30)
    if (kind === 'steady') samples.push(time, Math.floor(time / 90))
    else if (rng.chance(0.08)) samples.push(time, staleNaN, isHistogram ? staleHistogram : null)
    else if (isHistogram) samples.push(time, count / 2, histogramOf(count))
    else if (kind === 'wild') samples.push(time, [NaN, Infinity, -0, 0, rng.next()][rng.below(5)])
    else samples.push(time, count, null, kind === 'starts' ? time - (time % 50) : 0)
  }
  const chunks = []
  for (let from = 0, to = 0; from < samples.length; from = to)
    chunks.push(...encodeChunks(samples, from, (to = Math.min(samples.length, from + 1 + rng.below(40)))))
  return chunks
}

/**
 * Three blocks in a row, one that overlaps two of them, and a head. Some have deletions, or belong to a shard that has
 * split.
 */
function sourceOf(rng) {
  const disk = new MemoryDisk()
  const cache = new PageCache(1 << 20)
  const parts = [0, blockMs, 2 * blockMs, blockMs / 2].map((minTime, i) => {
    const rows = kinds.map((kind) => ({
      labels: { __name__: 'm', kind },
      samples: [],
      chunks: chunksOf(rng, kind, minTime),
    }))
    const kept = rows.filter((_, k) => k === i || rng.chance(i < 3 ? 0.9 : 0.4))
    const { ulid } = writeBlock(disk, '/data', kept, { minTime, maxTime: minTime + blockMs, ulid: ulidFrom(i, '') })
    const block = BlockReader.open(disk, cache, `/data/${ulid}`)
    for (let n = rng.below(3), fromMs = minTime; n > 0; n--)
      block.hide([], (fromMs += rng.below(150)), fromMs + rng.below(70))
    const part = { block, minTime, maxTime: minTime + blockMs - 1, select: block.selectCompiled.bind(block) }
    return rng.chance(0.2) ? filteredPart(part, hashFilterOf([{ id: 0, modulus: 2 }], 1)) : part
  })
  const head = new Head(new ChunkStore(disk, () => '/chunks', 1 << 20), { samplesPerChunk: 8, chunkRangeMs: blockMs })
  const bytes = labelBytes(['__name__', 'm', 'kind', 'counter'])
  for (let time = 3 * blockMs - 50; time < 3.5 * blockMs; time += 3)
    appendFloat(head, head.series(bytes, 0, bytes.length, 0), time, halves(time))
  return mergedSource(head, () => parts)
}

const rangeFunctions =
  `rate increase delta irate idelta resets changes deriv sum_over_time avg_over_time count_over_time min_over_time
  max_over_time last_over_time first_over_time present_over_time stddev_over_time mad_over_time ts_of_max_over_time`.split(
    /\s+/,
  )
const queries = [
  ...rangeFunctions.map((name) => `${name}(m[RANGE])`),
  'm',
  'm offset 37ms',
  'm offset -21ms',
  'm @ 0.7',
  'timestamp(m)',
  'count(m)',
  'sum(m)',
  'm smoothed',
  'histogram_count(m)',
  'quantile_over_time(0.3, m[RANGE])',
  'predict_linear(m[RANGE], 1)',
  'rate(m[RANGE] offset 13ms)',
  'rate(m[RANGE] @ 0.5)',
  'histogram_count(rate(m[RANGE]))',
  'max_over_time(m[200ms:70ms])',
  'sum_over_time(rate(m[RANGE])[200ms:90ms])',
  'increase(m{kind="counter"}[RANGE] anchored)',
  'rate(m{kind="counter"}[RANGE] smoothed)',
]

it.each(Array.from({ length: repetitions(12) }, (_, seed) => seed))(
  'seed %i: queries give what they give with all samples',
  (seed) => {
    const rng = seededRng(seed)
    const source = sourceOf(rng)
    const features = promqlFeatures([
      'promql-experimental-functions',
      ...(seed % 2 === 0 ? ['use-start-timestamps'] : []),
    ])
    const samplesRead = { skipping: 0, plain: 0 }
    for (const template of queries) {
      const stepMs = 20 + rng.below(120)
      // Windows that just overlap, touch or leave a gap, and narrow ones
      const widthMs = rng.chance(0.3) ? stepMs - 1 + rng.below(3) : 1 + rng.below(stepMs / 2)
      const query = template.replace('RANGE', `${widthMs}ms`)
      const startMs = rng.below(500) - 100
      const times = {
        startMs,
        endMs: startMs + 400 + rng.below(900),
        stepMs,
        lookbackMs: widthMs,
        defaultSubqueryStepMs: 60,
      }
      const run = (mode) => {
        const select = (given) => {
          const set = source.select(mode === 'plain' ? { ...given, windows: null } : given)
          const read = (index, into) => (set.read(index, into), (samplesRead[mode] += into.length))
          return { length: set.length, labels: (index) => set.labels(index), read }
        }
        const planned = plan(parseExpr(query, features).expr, { ...times, features })
        const { value, stats, annotations } = runQuery(planned, { select }, new Budget({ samplesMax: 1e9 }))
        // Hints about counter resets are not part of a response
        const text = JSON.stringify(matrixSeries(value), (key, one) =>
          key === 'counterReset' ? 0 : typeof one === 'number' ? print(one) : one,
        )
        return { text, stats, notes: annotations.print(query, 100) }
      }
      expect(run('skipping'), `${query} ${JSON.stringify(times)}`).toEqual(run('plain'))
    }
    expect(samplesRead.skipping).toBeLessThan(samplesRead.plain * 0.9)
  },
)

const print = (number) => (Object.is(number, -0) ? '-0' : String(number))

it('reads ranges within one chunk and across two, after a filter and a deletion', () => {
  const disk = new MemoryDisk()
  const rows = [3, 4, 5, 20].map((perChunk) => ({
    labels: { perChunk: String(perChunk) },
    samples: Array.from({ length: 20 }, (_, time) => [time, time * perChunk]),
    perChunk,
  }))
  const { ulid } = writeBlock(disk, '/data', rows)
  for (let startMs = 0; startMs < 20; startMs++) {
    const block = BlockReader.open(disk, new PageCache(0), `/data/${ulid}`)
    const set = block
      .select({ matchers: [], startMs, endMs: startMs + 2 })
      .filtered((ref) => block.labelsOf(ref)[1] !== '3')
    block.hide([], 9, 9)
    const isWanted = ([time]) => time >= startMs && time <= startMs + 2 && time !== 9
    const wanted = rows.slice(1).map(({ perChunk, samples }) => [`{perChunk="${perChunk}"}`, samples.filter(isWanted)])
    expect(readAll(set)).toEqual(Object.fromEntries(wanted))
  }
})

it('keeps every sample of a window, and no chunk between two windows', () => {
  const disk = new MemoryDisk()
  const samples = Array.from({ length: 100 }, (_, i) => [i - 30, i < 60 ? 1 : i])
  const { ulid } = writeBlock(disk, '/data', [{ labels: { a: 'b' }, samples, perChunk: 20 }])
  const block = BlockReader.open(disk, new PageCache(0), `/data/${ulid}`)
  for (let firstEndMs = -40; firstEndMs < 10; firstEndMs++) {
    for (const widthMs of [0, 1, 7, 25]) {
      const windows = { firstEndMs, stepMs: 46, widthMs }
      const found = readAll(
        block.select({ matchers: [], startMs: firstEndMs - widthMs, endMs: firstEndMs + 92, windows }),
      )
      const wanted = samples.filter(([time]) =>
        [0, 46, 92].some((k) => time <= firstEndMs + k && time >= firstEndMs + k - widthMs),
      )
      expect(found['{a="b"}'], JSON.stringify(windows)).toEqual(wanted)
    }
  }
})
