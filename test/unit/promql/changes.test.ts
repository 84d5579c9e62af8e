// "What changed": which series stand out, and how they are described. Each series has a sample per minute, 30 in the
// baseline and 10 in the range.
import { describe, expect, it } from 'vitest'
import { changeSentence } from '../../../protocols/http/changes.ts'
import { finishSteps } from '../../../src/core/base/steps.ts'
import { promqlFeatures } from '../../../src/promql/features.ts'
import { comparisonOf } from '../../../src/promql/changes/comparison.ts'
import { Budget, packLeafResult, runLeaf, unpackLeafResult } from '../../../src/promql/engine.ts'
import { parseMetricSelector } from '../../../src/promql/parse/parse.ts'
import { parseSeriesDescription } from '../../../src/promql/promqltest/series-description.ts'
import { MemoryStorage } from '../../../src/promql/promqltest/storage.ts'
import { changesQuery, changesSteps } from '../../../src/storage/query/changes-query.ts'
import { planOf } from '../../../src/storage/query/query-plans.ts'

const minuteMs = 60_000
const times = { baselineMs: 30 * minuteMs, startMs: 30 * minuteMs, endMs: 40 * minuteMs }

/** @param lines series as in promqltest, where `1x29` is 30 samples. `shards` get them in turn. */
function changesOf(
  lines: string[],
  { shards = 1, isGrouped = false, match = [], limit = 0, declared = [], lastTargets = [] } = {},
) {
  const storages = Array.from({ length: shards }, () => new MemoryStorage())
  for (const [i, line] of lines.entries()) {
    const { labels, values } = parseSeriesDescription(line).value
    for (const [k, { omitted, value, histogram }] of values.entries())
      if (!omitted) storages[i % shards].append(labels, (k + 1) * minuteMs, histogram?.sum ?? value, histogram)
  }

  const selectors = match.map((text) => parseMetricSelector(text).matchers)
  const declarations = declared.map(([metric, type, job = null]) => ({ metric, type, job }))
  const { query, ranking, timeMs } = changesQuery({
    ...times,
    selectors,
    isGrouped,
    declarations,
    lastTargets,
    comparesBuckets: true,
  })
  const grid = { startMs: timeMs, endMs: timeMs, stepMs: 0, lookbackMs: 5 * minuteMs }
  const request = { query, ranking, limit, form: 'json', promql: promqlFeatures([]), ...grid }
  const budget = new Budget({ samplesMax: 1e6 })
  const results = planOf(request, () => {}).leaves.flatMap(({ leaf }) =>
    storages.map((storage) => {
      const result = runLeaf(leaf, storage, budget)
      return unpackLeafResult(packLeafResult(result).message)
    }),
  )
  return finishSteps(changesSteps(request, ranking, results, budget))
}

function sentencesOf(lines: string[], options = {}) {
  const changes = changesOf(lines, options)
  const value = (one: number) => String(Number(one.toPrecision(2)))
  const formats = { value, bound: String, time: (ms: number) => `minute ${Math.round(ms / minuteMs)}` }
  return changes.result.map(
    (one) =>
      `${one.metric.__name__} ${changeSentence(one, changes, formats)}${one.group ? ` (${one.group.series})` : ''}`,
  )
}

const alternating = (low: number, high: number, pairs: number) => `${low} ${high} `.repeat(pairs)
const busier = '0+60x29 2340+600x9'
const slower = ['wait_sum 0+6x29 234+60x9', 'wait_count 0+60x39']
const steady = ['wait_sum 0+6x39', 'wait_count 0+60x39']
/** Has all 60 observations of a minute in the baseline, and `perMinute` in the range. */
const bucket = (le: number, perMinute: number) => `wait_bucket{le="${le}"} 0+60x29 ${1740 + perMinute}+${perMinute}x9`
const native = (quick: number, slow: number) =>
  `{{count:${quick + slow} sum:${quick + slow} buckets:[${quick} 0 ${slow}]}}`

// prettier-ignore
const rows: [title: string, lines: string[], sentences: string[]][] = [
  ['a gauge that jumps', ['load 2x29 95x9'], ['load rose from 2 to 95']],
  ['a gauge that drops', ['up 1x29 0x9'], ['up fell from 1 to 0']],
  ['a jump just before the end', ['queue 1x38 50'], ['queue rose from 1 to as much as 50']],
  ['a ramp', ['free 100x29 90-10x9'], ['free fell from 100 to as little as 0']],
  ['a constant', ['size 7x39'], []],
  ['a tiny change of a steady gauge', ['size 1000x29 1010.5x9', 'size_bytes 1000x29 1010x9'], []],
  ['a step within the range', ['wait 54x32 120 217x5'], ['wait rose from 54 to 220 at about minute 35']],
  ['a step that has passed', ['wait 5x31 20x4 5x2'], ['wait rose from 5 to 20 at about minute 33, until about minute 38']],
  ['a count that rises twice', ['silences 0x30 1x2 2x5'], ['silences rose from 0 to 2']],
  ['a first OOM kill', ['oom_kill 0x33 1x5'], ['oom_kill rose from 0 to 1 at about minute 35']],
  ['a later OOM kill', ['oom_kill 40x33 41x5'], ['oom_kill rose from 40 to 41 at about minute 35']],
  ['one of very many', ['oom_kill 40000x33 40001x5'], ['oom_kill rose by 1 from 40000 at about minute 35']],
  ['a gauge that goes on varying', [`noise ${alternating(1, 99, 20)}`], []],
  ['a gauge that begins to vary', [`noise 50x29 ${alternating(1, 99, 5)}`], ['noise fell from 50 to as little as 1']],
  ['values that are not finite', ['ratio 1x14 NaN Inf 1x12 9x4 NaN 9x3'], ['ratio rose from 1 to 9']],
  ['the largest float', ['limit 5x29 1.7e308x9'], []],

  ['a steady counter', ['sent_total 0+60x39'], []],
  ['a counter that is reset', ['sent_total 6000+60x33 60+60x5'], []],
  ['a counter that speeds up', ['sent_total 0+60x29 2340+600x9'], ['sent_total the rate rose from 1 to 10']],
  ['a counter that stops', ['sent_total 0+60x29 1740x9'], ['sent_total the rate fell from 1 to 0']],
  ['a counter without its suffix', ['pgfault 1000000+120x29 1004680+1200x9'], ['pgfault the rate rose from 2 to 20']],
  ['such a counter at a reboot', ['pgfault 1000000+120x33 120+120x5'], []],
  ['a gauge that rose and then falls', ['threads 100+2x29 20x9'], ['threads fell from 130 to 20']],
  ['a gauge named like a counter', [`handles_total ${alternating(10, 9, 15)} 90x9`], ['handles_total rose from 9.5 to 90']],
  ['a size that only grows', ['heap_bytes 100+1x29 500x9'], ['heap_bytes rose from 110 to 500']],
  ['a gauge named like a count', ['thread_count 50x29 200x9'], ['thread_count rose from 50 to 200']],

  ['a classic histogram', [...slower, 'wait_bucket{le="1"} 0+60x29 1740x9'], ['wait the mean rose from 0.1 to 1']],
  ['a summary', [...slower, 'wait{quantile="0.9"} 0.2x29 3x9'], ['wait the mean rose from 0.1 to 1']],
  ['more observations', ['wait_sum 0+6x29 234+60x9', 'wait_count 0+60x29 2340+600x9'], ['wait observations rose from 1 to 10']],
  ['a histogram with all parts', ['wait_sum 0+6x29 234+60x9', `wait_count ${busier}`, `wait_bucket{le="+Inf"} ${busier}`], ['wait observations rose from 1 to 10']],
  ['one without a sum', [`wait_count ${busier}`, `wait_bucket{le="+Inf"} ${busier}`], ['wait_count the rate rose from 1 to 10']],
  ['one with only buckets', [`wait_bucket{le="1"} ${busier}`, `wait_bucket{le="+Inf"} ${busier}`], ['wait_bucket the rate rose from 1 to 10']],
  ['a native histogram that is reset', ['wait {{sum:600 count:6000}}+{{sum:6 count:60}}x33 {{sum:6 count:60}}+{{sum:6 count:60}}x5'], []],
  ['a steady histogram', ['wait_sum 0+6x39', 'wait_count 0+60x39'], []],
  ['a native histogram', ['wait {{sum:0 count:0}}+{{sum:6 count:60}}x29 {{sum:234 count:1800}}+{{sum:60 count:60}}x9'], ['wait the mean rose from 0.1 to 1']],

  ['a few slow requests', [...steady, bucket(0.1, 57), bucket(0.2, 57), bucket(1, 60)], ['wait the share above 0.2 rose from 0 to 0.05']],
  ['too few to tell', [...steady, bucket(0.2, 59.5), bucket(1, 60)], []],
  ['a bound that the usual request has just crossed', [...steady, bucket(0.1, 0), bucket(0.2, 60)], []],
  ['slow requests of a native histogram', [`wait ${native(60, 0)}+${native(60, 0)}x29 ${native(1857, 3)}+${native(57, 3)}x9`], ['wait the share above 2 rose from 0 to 0.05']],
  ['the high quantile of a summary', [...steady, 'wait{quantile="0.99"} 0.2x29 0.4x9', 'wait{quantile="1"} 1x29 3x9'], ['wait rose from 0.2 to 0.4']],
  ['a recorded rate of buckets', ['wait:rate5m{le="1"} 1x29 9x9'], []],

  ['a new series', ['errors_total _x32 0+60x7'], ['errors_total began, at 1']],
  ['a series that began just before', ['size _x29 4x10'], ['size began, at 4']],
  ['a series that began long before', ['size _x10 4x29'], []],
  ['a series that is marked stale', ['size 4x37 stale'], ['size stayed at about 4, then it ended']],
  ['a series that falls silent', ['size 4x29'], ['size ended, after 4']],
  ['a series that ended long before', ['size 4x9 stale'], []],
  ['a late last sample', ['size 4x37'], []],

  ['an uptime that restarts', ['running 5000+60x31 10+60x7', 'process_uptime_seconds_total 0+60x31 0x7'], []],
  ['a countdown that is renewed', ['valid_seconds 5000-60x31 9000000-60x7'], []],
  ['a timestamp that is set', ['last_success_timestamp_seconds 0x29 1800000000x9'], []],
  ['a lag that begins to follow the clock', ['lag 0x29 60+60x9'], ['lag rose from 0 to as much as 600']],
  ['a CPU that ceases to be idle', ['idle_seconds_total 0+60x29 1743+3x9'], ['idle_seconds_total the rate fell from 1 to 0.05']],
  ['the series of alerts', ['ALERTS _x32 1x7', 'ALERTS_FOR_STATE _x32 5x7'], []],
]

it.each(rows)('%s', (_, lines, sentences) => {
  expect(sentencesOf(lines)).toEqual(sentences)
  expect(sentencesOf(lines, { shards: 3 })).toEqual(sentences)
})

// prettier-ignore
it.each([
  ['counter', 'ifInErrors 40000x29 41800+1800x9', ['ifInErrors the rate rose from 0 to 30']],
  ['counter', 'in_bytes 8e11+60x29 800000003000+1260x9', ['in_bytes the rate rose from 1 to 21']],
  ['counter', 'idle 0+60x29 1743+3x9', ['idle the rate fell from 1 to 0.05']],
  ['counter', `alloc_bytes ${alternating(10, 8, 15)} 90x9`, ['alloc_bytes rose from 9 to 90']],
  ['gauge', 'workers_total 6x29 0x9', ['workers_total fell from 6 to 0']],
  ['gauge', 'replicas_total 3x29 1x9', ['replicas_total fell from 3 to 1']],
  ['gauge', 'size 1000x29 1010x9', []],
  ['gauge', 'files 1000+1x29 1039+10x9', []],
])('follows the declared type %s of %s', (type, line, sentences) => {
  const [name, ...values] = line.split(' ')
  expect(sentencesOf([line], { declared: [[name, type]] })).toEqual(sentences)
  expect(sentencesOf([`${name}{__type__="${type}"} ${values.join(' ')}`])).toEqual(sentences)
})

it('follows each job if jobs declare different types', () => {
  const declared = ['gauge', 'counter'].map((type) => ['workers', type, type])
  const lines = ['workers{job="gauge"} 100+1x29 139+10x9', 'workers{job="counter"} 100+1x29 139+10x9']
  expect(changesOf(lines, { declared }).result.map(({ metric, quantity }) => [metric.job, quantity])).toEqual([
    ['counter', 'rate'],
    ['gauge', 'value'],
  ])
})

it("follows a sender's type for jobs that have declared none", () => {
  const declared = [
    ['workers_total', 'gauge'],
    ['workers_total', 'counter', 'scraped'],
  ]
  const lines = ['workers_total{job="written"} 6x29 0x9', 'workers_total{job="scraped"} 6x29 0x9']
  expect(sentencesOf(lines, { declared })).toEqual(['workers_total fell from 6 to 0'])
})

describe('the ranking', () => {
  const lines = ['new _x32 1x7', 'doubled 5x29 10x9', 'from_nothing 0x29 3x9', 'same 1x39']

  it('has the highest score first', () => {
    const { result, compared } = changesOf(lines)
    expect(result.map(({ metric, score, before, during }) => [metric.__name__, score, before, during])).toEqual([
      ['from_nothing', expect.closeTo(20), 0, 3],
      ['doubled', expect.closeTo(10), 5, 10],
      ['new', 3, null, 1],
    ])
    expect(compared).toBe(4)
  })

  it("has the monitoring's own targets last, but not others of their job", () => {
    const all = ['own{job="pods", instance="a"} 0x29 9x9', 'db{job="pods", instance="b"} 5x29 10x9']
    const { result } = changesOf(all, { lastTargets: [{ job: 'pods', instance: 'a' }], isGrouped: true })
    expect(result.map(({ metric, isOfMonitoring }) => [metric.__name__, isOfMonitoring])).toEqual([
      ['db', undefined],
      ['own', true],
    ])
  })

  it('has one row for a new version, above small changes', () => {
    const versions = ['a', 'b'].flatMap((instance) => [
      `build_info{instance="${instance}", revision="x", version="1.41"} 1x32 stale`,
      `build_info{instance="${instance}", revision="y", version="1.42"} _x33 1x6`,
    ])
    expect(sentencesOf([...versions, 'size 10x29 13x9'], { isGrouped: true })).toEqual([
      'build_info the label version changed from "1.41" to "1.42" at about minute 34 (2)',
      'size rose from 10 to 13',
    ])
  })

  it('has a spike last, unless it is at the end of the range', () => {
    const { result } = changesOf(['passed 0x33 9 0x4', 'going_on 0x38 9', 'lasted 0x33 9 9 0x3'])
    expect(result.map(({ metric, score }) => `${metric.__name__} ${score.toFixed(1)}`)).toEqual([
      'lasted 8.9',
      'going_on 6.3',
      'passed 3.0',
    ])
  })

  it('applies the limit, and lists a series of several selectors once', () => {
    const { result, total } = changesOf(lines, { match: ['doubled', '{__name__=~"doubled|new"}'], limit: 1 })
    expect([result.map(({ metric }) => metric.__name__), total]).toEqual([['doubled'], 2])
  })

  it('does not count a series with too few samples as compared', () => {
    expect(changesOf(['rare 1 _x35 9'])).toMatchObject({ result: [], compared: 0 })
  })

  it('groups CPUs by their direction, and the series of a target that has gone', () => {
    const cpus = Array.from({ length: 64 }, (_, cpu) => [
      `cpu{job="node", cpu="${cpu}", mode="user"} 2x29 95x9`,
      `cpu{job="node", cpu="${cpu}", mode="idle"} 98x29 50x9`,
    ])
    const gone = ['a', 'b', 'c', 'd'].map((name) => `${name}{job="shop"} 1x29 stale`)
    const all = [...cpus.flat(), ...gone]
    expect(sentencesOf(all, { isGrouped: true })).toEqual([
      'cpu rose from 2 to 95 (64)',
      'cpu fell from 98 to 50 (64)',
      'a ended, after 1 (4)',
    ])
    expect(changesOf(all, { isGrouped: true }).result[0].group.labels).toEqual({
      __name__: 'cpu',
      job: 'node',
      mode: 'user',
    })
  })
})

it('has steps in the range and in the baseline, however their lengths differ', () => {
  for (const [rangeMs, baselineMs] of [
    [1, 10_000],
    [300_000, 1_800_000],
    [1_000_000, 1_000],
  ]) {
    const { steps, baselineSteps } = comparisonOf({ startMs: 0, endMs: rangeMs, baselineMs })
    expect([baselineSteps >= 8, steps > baselineSteps, steps <= 11_000]).toEqual([true, true, true])
  }
})
