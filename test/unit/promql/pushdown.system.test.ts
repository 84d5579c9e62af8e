// Label functions and joins give the same series, annotations and errors on the shards as in the coordinator, and move
// fewer bytes.
import { expect, it } from 'vitest'
import { finishSteps } from '../../../src/core/base/steps.ts'
import { Explanation } from '../../../src/storage/query/explanation.ts'
import { decodePeerMessage, encodePeerMessage } from '../../../protocols/bus/peer-message.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import * as engine from '../../../src/promql/engine.ts'
import { allFeatures, parseExpr } from '../../../src/promql/parse/parse.ts'
import { parseSeriesDescription } from '../../../src/promql/promqltest/series-description.ts'
import { MemoryStorage } from '../../../src/promql/promqltest/storage.ts'

const { Budget, Evaluation, LeafSchedule, packLeafResult, pushdownSteps, runLeaf, unpackLeafResult } = engine
const budget = () => new Budget({ samplesMax: 1e7 })
const range = { startMs: 0, endMs: 900_000, stepMs: 90_000, lookbackMs: 100_000, defaultSubqueryStepMs: 60_000 }
const overTheWire = (message) => decodePeerMessage(encodePeerMessage(message).slice())

/** A source for each shard. Series know their age, as in a head, so that the order of results can be compared too. */
function shardsOf(lines: readonly string[], count: number, shardOf = (i: number) => i % count) {
  const storages = Array.from({ length: count }, () => new MemoryStorage())
  const ages = new Map()
  for (const [age, line] of lines.entries()) {
    const { labels, values } = parseSeriesDescription(line).value
    const storage = storages[shardOf(age)]
    ages.set(labels.join(), age)
    for (const [i, { omitted, value, histogram }] of values.entries())
      if (!omitted) storage.append(labels, i * 60_000, value, histogram)
  }
  return storages.map((storage) => ({
    select(query) {
      const set = storage.select(query)
      const ageOf = (i) => ages.get(set.labels(i).join())
      const order = Array.from({ length: set.length }, (_, i) => i).sort((a, b) => ageOf(a) - ageOf(b))
      return {
        length: set.length,
        labels: (i) => set.labels(order[i]),
        read: (i, into) => set.read(order[i], into),
        createdUs: (i) => ageOf(order[i]),
      }
    },
  }))
}

/** Runs a query in stages. The shards listed in `older` ignore pushdowns. */
function run(text: string, shards, { pushdownFromMs = -Infinity, fewSeriesMax, older = [], ...options } = {}) {
  const planned = engine.plan(parseExpr(text, allFeatures).expr, { ...range, ...options })
  const own = budget()
  const evaluation = new Evaluation(planned, own)
  const schedule = new LeafSchedule(planned, evaluation, own, { pushdownFromMs, fewSeriesMax })
  const explanation = new Explanation(planned, text)
  try {
    while (finishSteps(schedule.nextSteps()).length > 0) {
      explanation.noteStage(shards.length)
      for (const [i, staged] of schedule.stage.entries()) {
        const packed = shards.map((source, shard) => {
          const leaf = overTheWire(staged.leaf)
          const plain = runLeaf(leaf, source, budget())
          return overTheWire(
            packLeafResult(older.includes(shard) ? plain : finishSteps(pushdownSteps(leaf, plain, budget()))).message,
          )
        })
        explanation.noteRun(staged, shards.length, packed)
        schedule.provide(i, packed.map(unpackLeafResult))
      }
    }
    const { value, annotations, stats } = evaluation.result()
    const { warnings, infos } = annotations.print(text, 100)
    const series = value.kind === 'vector' ? engine.vectorSamplesOf(value) : engine.matrixSeries(value)
    // Prometheus promises no order among the groups of topk
    if (text.startsWith('topk')) series.sort((a, b) => a.labels.join().localeCompare(b.labels.join()))
    const cost = [stats.totalQueryableSamples, stats.samplesRead, stats.seriesTouched]
    return {
      outcome: { series, notes: [...warnings, ...infos].sort(), cost },
      plan: explanation.result(schedule.tasks),
      schedule,
    }
  } catch (thrown) {
    if (thrown.code !== 'PROMQL_EXECUTION') throw thrown
    return { outcome: { series: [], error: thrown.message }, schedule }
  }
}

/** `operation` for those on the shards, `[operation]` for those of the coordinator; from the root downwards. */
const placesOf = ({ operation, runsOn, inputs }) => [
  runsOn === 'shards' ? operation : `[${operation}]`,
  ...inputs.flatMap(placesOf),
]
const reasonsOf = ({ reason, inputs }) => [reason ?? [], ...inputs.map(reasonsOf)].flat()

it('gives the same series in the same order, annotations, statistics and errors as the coordinator', () => {
  const rng = seededRng(Number(process.env['SEED'] ?? 1))
  const pick = (...list) => list[rng.below(list.length)]
  // Small integers, so that sums are exact in any order. Some series end where others begin
  const floats = () =>
    pick(`${rng.below(9)}+${rng.below(5)}x15`, `${rng.below(9)}x5`, `_x9 ${rng.below(9)}+1x6`, '3 NaN 1 stale _ 4 0x9')
  const histograms = () =>
    pick('{{count:3 sum:4 buckets:[1 2]}}+{{count:2 sum:3 buckets:[1 1]}}x15', '1 2 3 {{count:1 sum:1 buckets:[1]}}x9')
  const lines = () => [
    ...Array.from(
      { length: 12 },
      (_, i) => `x{pod="p${i % 3}",c="${i >> 1}"${pick('', '', '', ',node="n0"')}} ${floats()}`,
    ),
    ...Array.from({ length: 4 }, (_, i) => `y{pod="p${i % 3}",c="${i + pick(0, 9, 9)}"} ${floats()}`),
    ...Array.from({ length: 6 }, (_, i) => `h{pod="p${i % 2}",c="${i}"} ${histograms()}`),
    ...(rng.chance(0.2) ? [`x{pod="p0",c="0",__type__="gauge"} ${floats()}`] : []),
    `info{pod="p0",node="n0"} 1x${pick(5, 5, 15)}`,
    'info{pod="p0",node="n1"} _x9 2x6',
    `info{pod="p1",node="n1"} ${floats()}`,
  ]
  const scalar = () => pick('0', '2', '-3', 'NaN', 'time()', 'scalar(info{pod="p1"})')
  const side = () =>
    pick('info', 'info', 'max by (pod) (info)', 'increase(info[2m])', 'sum by (pod) (h)', 'sum(y)', 'vector(2)', 'info @ 60', 'none', 'label_join(info, "pod", "", "c")', '(info > on () group_left vector(1))', 'increase({c="0"}[2m])', 'abs({c="0"})') // prettier-ignore
  const on = () => pick('on (pod)', 'on (pod)', 'on ()', 'on (pod, node)', 'ignoring (c, node)', 'on (__name__)')
  const operator = () => pick('*', '*', '+', '-', '>', '!=', '<= bool', '</')
  const include = () => pick('()', '()', '(node)', '(node)', '(c)', '(__name__)')
  const label = () => pick('"c"', '"node"', '"new"', '"new"', '"__name__"', '"pod"')
  const steps = [
    (of) =>
      `label_replace(${of}, ${label()}, ${pick('"$1"', '"n0"', '""', '"a$1"')}, ${label()}, ${pick('"(.*)"', '"(.*[01])"', '""')})`,
    (of) => `label_join(${of}, ${label()}, "-", ${label()}, ${label()})`,
    (of) => `(${of} ${operator()} ${on()} group_left ${include()} ${pick('', '', '', 'fill (1) ')}${side()})`,
    (of) => `(${of} ${operator()} ${on()} group_left ${include()} ${side()})`,
    (of) => `(${side()} ${operator()} ${on()} group_right ${include()} ${of})`,
    (of) => `(${of} ${pick('and', 'unless', 'unless', 'or', '*')} ${on()} ${side()})`,
    (of) => pick(`(${of} ${operator()} ${scalar()})`, `(${scalar()} ${operator()} ${of})`, `(-${of})`),
    (of) => pick(`abs(${of})`, `histogram_count(${of})`, `clamp(${of}, ${scalar()}, ${scalar()})`, `round(${of})`),
  ]
  const seen = { joined: 0, relabelled: 0, errors: 0, repeated: 0 }
  const count = process.env['LONG'] === '1' ? 10_000 : 300
  let shards
  for (let i = 0; i < count; i++) {
    if (i % 20 === 0)
      shards = shardsOf([...new Map(lines().map((line) => [line.split(' ')[0], line])).values()], 3, () => rng.below(3))
    const name = pick('x', 'x', 'x', 'h', '{__name__=~"x|y"}')
    let text = pick(
      name,
      name,
      `${name} offset 1m`,
      `increase(${name}[2m])`,
      `last_over_time(${name}[2m])`,
      `timestamp(${name})`,
    )
    for (let left = 1 + rng.below(3); left > 0; left--) text = pick(...steps)(text)
    const around = [
      'sum($)',
      'min by (node) ($)',
      'count without (c) ($)',
      'count by (__name__) ($)',
      'topk by (pod) (1, $)',
    ]
    text = pick(
      '$',
      '$',
      '$',
      ...around,
      'quantile(0.5, $)',
      'max_over_time($[3m:1m])',
      'max($) / count($)',
    ).replaceAll('$', () => text)
    // A label may not be in both on (…) and group_left (…)
    if (parseExpr(text, allFeatures).expr === null) continue
    const timeMs = rng.below(16) * 60_000
    const options = {
      features: { delayedNameRemoval: rng.chance(0.3), typeAndUnitLabels: rng.chance(0.3) },
      ...(rng.chance(0.5) && { startMs: timeMs, endMs: timeMs, stepMs: 0 }),
    }
    const wanted = run(text, shards, { ...options, pushdownFromMs: Infinity }).outcome
    const { outcome, schedule } = run(text, shards, { ...options, fewSeriesMax: 0, older: rng.chance(0.05) ? [1] : [] })
    expect(outcome, `${text} ${JSON.stringify(options)}`).toEqual(wanted)
    const pushed = wanted.series.length === 0 ? [] : schedule.tasks.flatMap(({ chain }) => chain?.links ?? [])
    if (pushed.some(({ operation }) => operation.matching)) seen.joined++
    if (pushed.some(({ operation }) => operation.strings?.length > 0)) seen.relabelled++
    if (schedule.tasks.some(({ kept }) => kept?.reason === 'equalLabels'))
      seen[wanted.error === undefined ? 'repeated' : 'errors']++
  }
  for (const [what, times] of Object.entries(seen)) expect(times, what).toBeGreaterThan(count / 60)
}, 600_000)

const containers = (count: number) =>
  Array.from({ length: count }, (_, i) => `cpu{pod="p${i % 10}",container="c${i}"} 0+${i}x15`)
const pods = (count: number) =>
  Array.from({ length: count }, (_, i) => `info{pod="p${i}",node="n${i % 2}",uid="u${i}"} 1x15`)
const join = 'sum by (node) (rate(cpu[2m]) * on (pod) group_left (node) info)'

it('sends a small side to the shards, and gets only aggregates and fingerprints back', () => {
  const shards = shardsOf([...containers(300), ...pods(10)], 3)
  const { plan } = run(join, shards)
  expect(placesOf(plan.root)).toEqual(['sum by (node)', '* on (pod) group_left (node)', 'rate[2m]', 'cpu', 'info'])
  expect(plan).toMatchObject({
    workers: 3,
    stages: 2,
    root: { toCoordinator: { series: 6 }, inputs: [{ toShards: { series: 30 } }] },
  })
  const plain = run(join, shards, { pushdownFromMs: Infinity }).plan
  expect(placesOf(plain.root)).toEqual(['[sum by (node)]', '[* on (pod) group_left (node)]', 'rate[2m]', 'cpu', 'info'])
  expect(plan.bytesToCoordinator + plan.bytesToShards).toBeLessThan(plain.bytesToCoordinator / 2)
})

it.each(['rate({side="1"}[2m])', 'abs({side="1"})', '-{side="1"}', 'sum(rate({side="1"}[2m]))'])(
  'reports equal labels in %s',
  (side) => {
    for (const count of [96, 97]) {
      const shards = shardsOf([...containers(count), 'a{pod="p0",side="1"} 0+1x15', 'b{pod="p0",side="1"} 0+1x15'], 3)
      expect(run(`cpu unless on (pod) ${side}`, shards).outcome.error).toBe(
        'vector cannot contain metrics with the same labelset',
      )
    }
  },
)

it.each([
  {
    name: 'is not pushed down for a few series',
    many: 96,
    few: 10,
    reasons: ['there are only a few series'],
    stages: 1,
  },
  { name: 'is pushed down for more', many: 97, few: 10, reasons: [], stages: 2 },
  { name: 'sends a small side to every worker', many: 300, few: 100, reasons: [], stages: 2 },
  {
    name: 'does not send a large side',
    many: 300,
    few: 101,
    reasons: ['the other side is too large to be sent to every worker'],
    stages: 2,
  },
])('a join on three shards $name', ({ many, few, reasons, stages }) => {
  const { plan } = run(join, shardsOf([...containers(many), ...pods(few)], 3))
  expect([reasonsOf(plan.root), plan.stages]).toEqual([reasons, stages])
})

it.each([
  [160, []],
  [180, ['the other side is too large to be sent to every worker']],
])('sends a side of %i series with 11,000 steps: %j', (few, reasons) => {
  const shards = shardsOf([...containers(200), ...pods(few)], 1)
  expect(reasonsOf(run('count(cpu and on (pod) info)', shards, { endMs: 11_000, stepMs: 1 }).plan.root)).toEqual(
    reasons,
  )
})

it.each([
  ['label_replace(x, "a", "", "a", ".*")', 'x{a="1"} 1x9', 'x{a="2"} 1x9'],
  ['label_replace(x, "b", "2", "b", "")', 'x{a="1"} 1x9', 'x{a="1",b="2"} 1x9'],
  ['sum(label_join(x, "a", ""))', 'x{a="1"} 1x9', 'x{a="2"} 1x9'],
  ['sum(abs({a="1"}))', 'x{a="1"} 1x9', 'y{a="1"} 1x9'],
])('%s fails for equal labels on one shard and on two', (text, ...lines) => {
  for (const count of [1, 2])
    expect(run(text, shardsOf(lines, count)).outcome.error).toBe('vector cannot contain metrics with the same labelset')
})

it('fails for two matches with equal labels on two shards, although the comparison drops both', () => {
  const shards = shardsOf(['x{a="1"} 1x9', 'x{a="2"} 1x9'], 2)
  const { error } = run('x > on () group_left (a) vector(5)', shards, { fewSeriesMax: 0 }).outcome
  expect(error).toBe('multiple matches for labels: grouping labels must ensure unique matches')
})

it('pushes nothing down with a leaf that reads older samples than the storage has', () => {
  const shards = shardsOf(containers(4), 2)
  const places = (pushdownFromMs) => placesOf(run('label_join(cpu, "a", "")', shards, { pushdownFromMs }).plan.root)
  expect(places(-99_999)).toEqual(['label_join', 'cpu'])
  expect(places(-99_998)).toEqual(['[label_join]', 'cpu'])
})
