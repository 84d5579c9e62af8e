// A join whose selector has been narrowed gives the same bits, annotations and errors as the plain one, in one worker
// and in stages. The series are in real heads and blocks, because these decide whether narrowing is safe.
import { expect, it } from 'vitest'
import { seededRng } from '../../../src/core/base/rng.ts'
import { finishSteps } from '../../../src/core/base/steps.ts'
import { labelBytes } from '../../../src/core/model/label-bytes.ts'
import { labelsToObject } from '../../../src/core/model/labels.ts'
import { SampleColumns } from '../../../src/core/model/samples.ts'
import * as engine from '../../../src/promql/engine.ts'
import { promqlFeatures } from '../../../src/promql/features.ts'
import { allFeatures, parseExpr } from '../../../src/promql/parse/parse.ts'
import { parseSeriesDescription } from '../../../src/promql/promqltest/series-description.ts'
import { Explanation } from '../../../src/storage/query/explanation.ts'
import { PageCache } from '../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../src/storage/tsdb/block/reader.ts'
import { encodeChunks } from '../../../src/storage/tsdb/chunks/encode.ts'
import { ChunkStore } from '../../../src/storage/tsdb/head/chunk-store.ts'
import { Head } from '../../../src/storage/tsdb/head/head.ts'
import { mergedSource } from '../../../src/storage/tsdb/query/merged-source.ts'
import { writeBlock } from '../../support/tsdb/blocks.ts'
import { appendFloat, halves } from '../../support/tsdb/floats.ts'
import { MemoryDisk } from '../../support/tsdb/memory-disk.ts'

const range = { startMs: 0, endMs: 720_000, stepMs: 90_000, lookbackMs: 100_000, defaultSubqueryStepMs: 60_000 }
const newBudget = () => new engine.Budget({ samplesMax: 1e7 })

/** Samples are a minute apart. Those before `headFromMs` are in a block. */
function sourceOf(lines: readonly string[], headFromMs = 0) {
  const disk = new MemoryDisk()
  const head = new Head(new ChunkStore(disk, () => '/chunks', 1 << 20, () => {}), { samplesPerChunk: 4, chunkRangeMs: 1e7 }) // prettier-ignore
  const rows = []
  for (const { labels, values } of lines.map((line) => parseSeriesDescription(line).value)) {
    const bytes = labelBytes(labels)
    const series = head.series(bytes, 0, bytes.length, 0)
    const old = new SampleColumns()
    for (const [i, { omitted, value, histogram }] of values.entries()) {
      if (omitted) continue
      if (i * 60_000 < headFromMs) old.push(i * 60_000, value, histogram)
      else if (histogram !== null) head.appendHistogram(series, i * 60_000, histogram, -Infinity)
      else appendFloat(head, series, i * 60_000, halves(value))
    }
    if (old.length > 0)
      rows.push({ labels: labelsToObject(labels), samples: [], chunks: encodeChunks(old, 0, old.length) })
  }
  if (rows.length === 0) return mergedSource(head, () => [])

  disk.makeDirectory('/data')
  const { ulid } = writeBlock(disk, '/data', rows, { minTime: 0, maxTime: headFromMs })
  const block = BlockReader.open(disk, new PageCache(1 << 20), `/data/${ulid}`)
  const part = {
    minTime: 0,
    maxTime: headFromMs - 1,
    select: (...given) => block.selectCompiled(...given),
    outline: (matchers) => block.outlineCompiled(matchers),
  }
  return mergedSource(head, () => [part])
}

/** With several sources, the query runs in stages. */
function run(text: string, sources, { narrows, ...options }) {
  const plan = engine.plan(parseExpr(text, allFeatures).expr, { ...range, ...options })
  const budget = newBudget()
  const evaluation = new engine.Evaluation(plan, budget)
  const narrowing = narrows ? new engine.Narrowing(plan, evaluation, budget) : null
  const matchers = narrowing?.matchers ?? new Map()
  try {
    if (sources.length === 1) finishSteps(engine.leavesSteps(plan, evaluation, sources[0], budget, narrowing))
    else
      runStages(
        new engine.LeafSchedule(plan, evaluation, budget, { pushdownFromMs: -Infinity, narrowing, fewSeriesMax: 8 }),
        sources,
      )
    const { value, annotations, stats } = evaluation.result()
    const series = value.kind === 'vector' ? engine.vectorSamplesOf(value) : engine.matrixSeries(value)
    const explained = new Explanation(plan, text).result([], matchers)
    return { outcome: { series, ...annotations.print(text, 100) }, matchers, stats, explained }
  } catch (thrown) {
    if (thrown.code !== 'PROMQL_EXECUTION') throw thrown
    return { outcome: { error: thrown.message }, matchers }
  }
}

function runStages(schedule, sources) {
  while (finishSteps(schedule.nextSteps()).length > 0) {
    for (const [i, { leaf }] of schedule.stage.entries()) {
      const results = sources.map((source) => {
        const budget = newBudget()
        const result = finishSteps(engine.pushdownSteps(leaf, engine.runLeaf(leaf, source, budget), budget))
        const isNarrowable = leaf.checksNarrowing === true && engine.narrowableSeries(leaf, source, budget) !== null
        return { ...result, isNarrowable }
      })
      schedule.provide(i, results)
    }
  }
}

const histograms = '{{count:3 sum:4 buckets:[1 2]}}+{{count:2 sum:3 buckets:[1 1]}}'
const pods = (name: string, values: (i: number) => string) =>
  Array.from({ length: 40 }, (_, i) => `${name}{pod="p${i >> 1}",c="${i % 2}",zone="z${i % 3}"} ${values(i)}`)
const everyday = [
  ...pods('x_total', (i) => `${i}+0.1x12`),
  'info{pod="p1",node="a"} 1x12',
  'info{pod="p2",node="a"} 1x12',
  'info{pod="p3",node="b"} 1x12',
]
const join = 'rate(x_total[3m]) * on (rack, pod) group_left (node) info{node="a"}'

it.each([0, 360_000])('reads only the series that can match, and explains that, with blocks up to %i', (headFromMs) => {
  const { matchers, stats, explained } = run(join, [sourceOf(everyday, headFromMs)], { narrows: true })
  expect([...matchers.values()]).toEqual([{ name: 'pod', kind: '=~', value: 'p1|p2' }])
  expect(stats.seriesTouched).toBe(4 + 2)
  expect(explained.root.inputs[0].inputs[0]).toMatchObject({ operation: 'x_total', narrowedBy: 'pod=~"p1|p2"' })
})

it('makes no pattern of very long values, which may be too large to compile', () => {
  const long = ['a', 'b'].map((letter) => `info{pod="${letter.repeat(20_000)}",node="a"} 1x12`)
  const { outcome, matchers } = run(join, [sourceOf([...everyday, ...long])], { narrows: true })
  expect(outcome.series).toHaveLength(4)
  expect(matchers.size).toBe(0)
})

it.each([
  ['a histogram in an open chunk', [`x_total{pod="q"} _x9 1 2 ${histograms}x1`], 'mix of histograms and floats'],
  ['a histogram in a full chunk', [`x_total{pod="q"} _x5 ${histograms}x1 1 2 3`], 'mix of histograms and floats'],
  ['a histogram in a block', [`x_total{pod="q"} ${histograms}x1 1 2 3`], 'mix of histograms and floats'],
  ['a twin with a type', ['x_total{pod="q"} 1x12', 'x_total{pod="q",__type__="counter"} 1x12'], 'same labelset'],
  ['duplicates on the other side', ['info{pod="q",node="a",i="1"} _x20', 'info{pod="r",node="a",i="1"} 1x3', 'info{pod="r",node="a",i="2"} 1x3'], 'found duplicate series'], // prettier-ignore
])('keeps what Prometheus says about %s, although these series match nothing', (_, lines, text) => {
  const { outcome, matchers } = run(join, [sourceOf([...everyday, ...lines], 360_000)], { narrows: true })
  expect(JSON.stringify(outcome)).toContain(text)
  expect(matchers.size).toBe(0)
})

it.each([
  ['quantile_over_time(2, x_total[3m])', 'quantile value should be'],
  ['double_exponential_smoothing(x_total[3m], 2, 0.5)', 'invalid smoothing factor'],
  ['(x_total </ 1)', 'incompatible sample types'],
  ['rate(gauge[3m])', 'might not be a counter'],
])('keeps what Prometheus says about %s, although no series matches', (many, text) => {
  const source = sourceOf([...everyday, ...pods('gauge', () => '1x12'), 'lonely{pod="q"} 1x12'])
  const { outcome } = run(`${many} * on (pod) group_left lonely`, [source], { narrows: true })
  expect(JSON.stringify(outcome)).toContain(text)
})

it('gives the same series in the same order, and the same annotations and errors, as the plain join', () => {
  const rng = seededRng(Number(process.env['SEED'] ?? 1))
  const pick = (...list) => list[rng.below(list.length)]
  const rarely = (...lines) => (rng.chance(0.15) ? lines : [])
  const floats = () =>
    pick(`${rng.below(9)}+0.${rng.below(9)}x12`, `_x6 ${rng.below(9)}+1.1x6`, '3 NaN 1 stale _ 4 0x6')
  // The pods p0 to p2 match, and the trouble is with others
  const lines = () => [
    ...pods('x_total', () => (rng.chance(0.01) ? '1x3' : floats())),
    ...pods('gauge', (i) => (i < 6 ? pick('1', floats()) : floats())),
    ...rarely(`x_total{pod="p9",c="2"} ${pick('1 2 3', '_x6 1 2')} ${histograms}x${pick(1, 6)} 1 2`),
    ...rarely(`gauge{pod="p9",c="2"} ${histograms}x12`),
    ...rarely(`x_total{pod="p9",c="0",zone="z0",${pick('__type__', '__unit__')}="a"} ${floats()}`),
    ...rarely(
      'x_total{pod="a.b|c",c="0"} 1+1x12',
      'x_total{pod="aXb",c="0"} 1+1x12',
      'info{pod="a.b|c",node="n0"} 1x12',
    ),
    ...rarely('x_total{c="0"} 1+1x12', 'info{node="n0"} 1x12'),
    ...rarely('info{pod="gone",node="n0"} 1x12', 'info{pod="gone",node="n1"} 1x12'),
    `info{pod="p0",node="n0",zone="z0"} 1x${pick(3, 3, 3, 12)}`,
    'info{pod="p0",node="n1",zone="z1"} _x8 2x4',
    `info{pod="p1",node="n1",zone="z2"} ${floats()}`,
    `info{pod="p2",node="n0"} ${pick('1x12', '1x12', `${histograms}x12`)}`,
  ]
  const metric = () => (rng.chance(0.1) ? '{zone=~".+",c!=""}' : pick('x_total', 'x_total', 'x_total', 'gauge'))
  const leaf = () =>
    rng.chance(0.1)
      ? pick(`quantile_over_time(2, ${metric()}[3m])`, `avg_over_time(${metric()}[3m] anchored)`)
      : pick(metric(), `${metric()} offset 1m`, `timestamp(${metric()})`, `rate(${metric()}[3m])`, `increase(${metric()}[3m])`, `${pick('irate', 'delta', 'deriv', 'max_over_time', 'last_over_time')}(${metric()}[3m])`) // prettier-ignore
  const changed = (of) => pick(of, of, of, of, of, `(${of} * 8)`, `(${of} > 1)`, `abs(${of})`, `(${of} </ 1)`, `label_replace(${of}, "pod", "p1", "pod", "p9")`) // prettier-ignore
  const grouped = (of) => pick(of, of, of, `sum by (pod, c) (${of})`, `max without (c) (${of})`, `avg by (zone) (${of})`, `sum without (pod) (${of})`, `topk by (pod) (1, ${of})`) // prettier-ignore
  const other = () =>
    pick('info', 'info{node="n0"}', 'info{pod="p1"}', 'max by (pod, zone) (info)', 'increase(info[2m])', 'info @ 60', 'none', '(info > on () group_left vector(0))', 'label_replace(info, "pod", "p7", "node", "n1")', '(gauge and on (pod) info{pod="p1"})', 'abs({pod="p1"})') // prettier-ignore
  const on = () => pick('on (pod)', 'on (pod)', 'on (pod)', 'on (pod)', 'on (pod)', 'on (pod, zone)', 'on (pod, zone)', 'on (zone)', 'on (pod, __name__)', 'ignoring (c, node, zone)') // prettier-ignore
  const operator = () => pick('*', '*', '/', '>', '<= bool')
  const joined = (many) =>
    pick(
      `${many} ${operator()} ${on()} group_left ${pick('()', '(node)', '(node)', '(c)')} ${other()}`,
      `${many} ${operator()} ${on()} group_left (node) ${pick('', '', 'fill (1) ')}${other()}`,
      `${other()} ${operator()} ${on()} group_right (node) ${many}`,
      `${many} ${pick('and', 'and', 'unless', 'or', '*')} ${on()} ${other()}`,
    )
  const query = () => {
    const many = grouped(changed(leaf()))
    const one = joined(many)
    return pick(one, one, `sum by (node) (${one})`, `(${one}) or ${many}`, `(${one}) + on () group_left sum(${other()})`, `max_over_time((${one})[3m:1m])`) // prettier-ignore
  }

  const seen = { narrowed: 0, inStages: 0, errors: 0, annotated: 0 }
  for (let round = 0; round < (process.env['LONG'] === '1' ? 300 : 12); round++) {
    const all = lines()
    const headFromMs = pick(0, 360_000)
    const shards = round % 3 === 2 ? 2 : 1
    const sources = Array.from({ length: shards }, (_, shard) =>
      sourceOf(
        all.filter((_, i) => i % shards === shard),
        headFromMs,
      ),
    )
    for (let i = 0; i < 25; i++) {
      const text = query()
      const options = {
        ...pick({}, {}, { startMs: 540_000, endMs: 540_000, stepMs: 0 }),
        features: promqlFeatures(pick([], [], [], [], ['promql-delayed-name-removal'], ['type-and-unit-labels'])),
      }
      const { outcome, matchers } = run(text, sources, { ...options, narrows: true })
      expect(outcome, `${text} in round ${round}`).toEqual(run(text, sources, { ...options, narrows: false }).outcome)
      if (matchers.size > 0) seen[shards === 1 ? 'narrowed' : 'inStages']++
      if (outcome.error !== undefined) seen.errors++
      else if (outcome.warnings.length + outcome.infos.length > 0) seen.annotated++
    }
  }
  for (const [what, count] of Object.entries(seen)) expect(count, what).toBeGreaterThan(5)
})
