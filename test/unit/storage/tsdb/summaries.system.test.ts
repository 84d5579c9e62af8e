// Functions over long windows read summaries in place of chunks. Results, annotations and statistics must equal those
// of decoding.
import { expect, it, vi } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { staleHigh, staleLow } from '../../../../src/core/model/staleness.ts'
import { Budget, plan, runQuery } from '../../../../src/promql/engine.ts'
import { promqlFeatures } from '../../../../src/promql/features.ts'
import { parseExpr } from '../../../../src/promql/parse/parse.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../../src/storage/tsdb/block/reader.ts'
import { idleTrimsMax, SummaryCache } from '../../../../src/storage/tsdb/block/summary-cache.ts'
import { fallsMax } from '../../../../src/storage/tsdb/block/summary.ts'
import { encodeChunks } from '../../../../src/storage/tsdb/chunks/encode.ts'
import { staleHistogram } from '../../../../src/storage/tsdb/chunks/histogram.ts'
import { convertBlock } from '../../../../src/storage/tsdb/compact/convert.ts'
import { compactBlocks } from '../../../../src/storage/tsdb/compact/merge.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { mergedSource } from '../../../../src/storage/tsdb/query/merged-source.ts'
import { repetitions } from '../../../support/long-tests.ts'
import { writeBlock } from '../../../support/tsdb/blocks.ts'
import { appendFloat, halves } from '../../../support/tsdb/floats.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'

const stepMs = 600_000
const overTime = ['absent', 'count', 'last', 'max', 'min', 'present', 'sum'].map((name) => `${name}_over_time`)
const functions = ['rate', 'increase', 'resets', 'changes', 'delta', 'irate', ...overTime]

function storage(cacheBytes, isDense = false) {
  const disk = new MemoryDisk()
  disk.makeDirectory('/data')
  const cache = Object.assign(new PageCache(1 << 20), { summaries: new SummaryCache(cacheBytes) })
  const head = new Head(new ChunkStore(disk, () => '/chunks', 8 << 20), {
    samplesPerChunk: 120,
    chunkRangeMs: 1_000 * stepMs,
  })
  const blocks = []
  const open = ({ ulid }) => BlockReader.open(disk, cache, `/data/${ulid}`)
  const partOf = (block) => ({
    minTime: block.meta.minTime,
    maxTime: block.meta.maxTime - 1,
    select: block.selectCompiled.bind(block),
  })
  const source = mergedSource(head, () => blocks.map(partOf))
  const counts = { omitted: 0 }

  function answer(query, timeMs, withSummaries, useStartTimestamps = false) {
    const features = { ...promqlFeatures(new Set()), useStartTimestamps }
    const times = { startMs: timeMs, endMs: timeMs, stepMs: 0, lookbackMs: 300_000, defaultSubqueryStepMs: stepMs }
    const select = (given) => {
      const set = source.select(withSummaries ? given : { ...given, summary: null })
      const read = (index, into) => {
        set.read(index, into)
        if (withSummaries) counts.omitted += into.omitted
      }
      return { length: set.length, labels: (index) => set.labels(index), read }
    }
    const planned = plan(parseExpr(query, features).expr, { ...times, features })
    const { value, stats, annotations } = runQuery(planned, { select }, new Budget({ samplesMax: 1e9 }))
    const { labels, values, histograms, length } = value.vector
    const bits = new BigUint64Array(values.buffer, values.byteOffset, length).join()
    return JSON.stringify({ labels, bits, histograms, stats, notes: annotations.print(query, 10) })
  }

  function compact(at) {
    const old = blocks.slice(at, at + 2)
    blocks.splice(at, 2, open(finishSteps(compactBlocks(disk, '/data', old, undefined, 'xor', 200))))
    for (const block of old) block.close()
  }
  function add(rows, range) {
    const plain = open(writeBlock(disk, '/data', rows, range))
    blocks.push(isDense ? open(finishSteps(convertBlock(disk, '/data', plain))) : plain)
  }
  return { cache: cache.summaries, head, blocks, counts, answer, compact, add }
}

const pick = (rng, list) => list[rng.below(list.length)]
const counter = (rng, last) => (rng.chance(0.08) ? rng.below(3) / 7 : last + (rng.below(3) * 1e3 ** rng.below(4)) / 3)

/** Each gives a series' next value from its last one. The last three also get what their names say. */
const shapes = {
  counter,
  constant: () => 1,
  gauge: (rng) => rng.below(100) / 3 - 10,
  zeros: (rng) => pick(rng, [0, -0]),
  infinite: (rng) => (rng.chance(0.05) ? pick(rng, [Infinity, -Infinity]) : pick(rng, [0, -0, 1])),
  nan: (rng) => (rng.chance(0.05) ? NaN : rng.below(3)),
  stale: counter,
  histograms: counter,
  starts: counter,
}

function randomRow(rng, shape, fromStep, toStep) {
  const chunks = []
  for (let step = fromStep, value = 0; step < toStep;) {
    const columns = new SampleColumns()
    const isSpecial = rng.chance(0.15)
    for (const end = Math.min(toStep, step + 1 + rng.below(10)); step < end; step += rng.chance(0.1) ? 2 : 1) {
      value = shapes[shape](rng, value)
      const histogram = isSpecial && shape === 'histograms' ? { ...staleHistogram, sum: value, count: 0 } : null
      columns.push(step * stepMs, value, histogram, isSpecial && shape === 'starts' ? step * stepMs - 1 : 0)
      if (shape === 'stale' && rng.chance(isSpecial ? 1 : 0.2))
        columns.bits.set([staleLow, staleHigh], (columns.length - 1) * 2)
    }
    chunks.push(...encodeChunks(columns))
  }
  return { labels: { __name__: 'm', shape }, samples: [], chunks }
}

const runs = [...Array.from({ length: repetitions(9) }, (_, seed) => [seed, 'plain']), [0, 'dense'], [1, 'dense']]

it.each(runs)('summaries equal decoding, seed %i, %s blocks', (seed, format) => {
  const rng = seededRng(seed)
  const cacheBytes = seed % 3 === 2 ? 6_000 : 1 << 20
  const { cache, head, blocks, counts, answer, compact, add } = storage(cacheBytes, format === 'dense')
  const names = Object.keys(shapes)
  const addBlock = (fromStep, toStep, some) => {
    const rows = some.map((shape) => randomRow(rng, shape, fromStep, toStep))
    add(rows, { minTime: fromStep * stepMs, maxTime: toStep * stepMs })
  }
  for (let step = 0; step < 120; step += 30)
    addBlock(
      step,
      step + 30,
      names.filter(() => rng.chance(0.9)),
    )
  for (const shape of names) {
    const bytes = labelBytes(labelsFromObject({ __name__: 'm', shape }))
    const series = head.series(bytes, 0, bytes.length, 0)
    for (let step = 120; step < 130; step++) appendFloat(head, series, step * stepMs, halves(shapes[shape](rng, step)))
  }
  head.index()
  const events = [
    (step) =>
      blocks.forEach((block) => block.delete([equals('shape', pick(rng, names))], step * stepMs, (step + 5) * stepMs)),
    (step, round) => addBlock(step, step + 7 + round, ['gauge', pick(rng, ['counter', 'stale'])]),
    (step) => head.outOfOrder.insert(0, rng.below(names.length), step * stepMs, { high: 1, low: 1, histogram: null }),
    () => blocks.length > 1 && compact(rng.below(blocks.length - 1)),
    () => Array.from({ length: idleTrimsMax + rng.below(2) }, () => cache.trim()),
  ]
  const windows = [20, 65, 140].map((steps) => `[${steps * stepMs}ms]`)
  for (let round = 0; round < 10; round++) {
    const range = `${pick(rng, ['m', 'm', 'm{shape!="counter"}'])}${pick(rng, windows)}${pick(rng, ['', '', ' offset 3h'])}`
    let timeMs = (40 + rng.below(90)) * stepMs
    for (const func of functions) {
      // The window moves as that of a rule does, with its bounds on samples and next to them
      timeMs += pick(rng, [0, 0, 1, -1, stepMs])
      const query = `${func}(${range})`
      const usesStarts = rng.chance(0.5)
      const wanted = answer(query, timeMs, false, usesStarts)
      for (const use of ['first', 'second'])
        expect(answer(query, timeMs, true, usesStarts), `${query}, ${use} use`).toBe(wanted)
    }
    expect(cache.bytes).toBeLessThanOrEqual(cacheBytes)
    events[(seed + round) % events.length](rng.below(120), round)
  }
  expect(counts.omitted).toBeGreaterThan(500)
  for (const block of blocks) block.close()
  expect(cache.bytes).toBe(0)
})

it.each([
  { falls: 0, omitted: 998 },
  { falls: fallsMax, omitted: 998 - 2 * fallsMax },
  { falls: fallsMax + 1, omitted: 0 },
])(
  'a repeated rate over $falls resets omits $omitted of 1,000 samples, until it is no longer used',
  ({ falls, omitted }) => {
    const { cache, blocks, counts, answer, add } = storage(1 << 20)
    add([
      {
        labels: { __name__: 'm' },
        samples: Array.from({ length: 1_000 }, (_, i) => [i * stepMs, i <= falls * 10 ? i % 10 : i]),
      },
    ])
    const first = answer('rate(m[30d])', 1_000 * stepMs, true)
    expect(counts.omitted).toBe(omitted)
    const decode = vi.spyOn(blocks[0].chunks, 'decode')
    expect(answer('rate(m[30d])', 1_000 * stepMs, true)).toBe(first)
    expect(decode.mock.calls.length === 0).toBe(omitted > 0)
    for (let i = 0; i < idleTrimsMax; i++) cache.trim()
    expect(cache.bytes).toBeGreaterThan(0)
    cache.trim()
    expect(cache.bytes).toBe(0)
  },
)
