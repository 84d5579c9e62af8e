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
function changesOf(lines: string[], { shards = 1, isOlder = false, isGrouped = false, match = [], limit = 0 } = {}) {
  const storages = Array.from({ length: shards }, () => new MemoryStorage())
  for (const [i, line] of lines.entries()) {
    const { labels, values } = parseSeriesDescription(line)
    for (const [k, { omitted, value, histogram }] of values.entries())
      if (!omitted) storages[i % shards].append(labels, (k + 1) * minuteMs, histogram?.sum ?? value, histogram)
  }

  const selectors = match.map((text) => parseMetricSelector(text).matchers)
  const { query, ranking, timeMs } = changesQuery({ ...times, selectors, isGrouped })
  const grid = { startMs: timeMs, endMs: timeMs, stepMs: 0, lookbackMs: 5 * minuteMs }
  const request = { query, ranking, limit, form: 'json', promql: promqlFeatures([]), ...grid }
  const budget = new Budget({ samplesMax: 1e6 })
  const results = planOf(request, () => {}).leaves.flatMap(({ leaf }) =>
    storages.map((storage) => {
      const result = runLeaf(isOlder ? { ...leaf, comparison: undefined } : leaf, storage, budget)
      return unpackLeafResult(packLeafResult(result).message)
    }),
  )
  return finishSteps(changesSteps(request, ranking, results, budget))
}

function sentencesOf(lines: string[], options = {}) {
  const changes = changesOf(lines, options)
  const text = (value: number) => String(Number(value.toPrecision(2)))
  return changes.result.map(
    (one) => `${one.metric.__name__} ${changeSentence(one, changes, text)}${one.group ? ` (${one.group.series})` : ''}`,
  )
}

const alternating = (low: number, high: number, pairs: number) => `${low} ${high} `.repeat(pairs)
const busier = '0+60x29 2340+600x9'
const slower = ['wait_sum 0+6x29 234+60x9', 'wait_count 0+60x39']

// prettier-ignore
const rows: [title: string, lines: string[], sentences: string[]][] = [
  ['a gauge that jumps', ['load 2x29 95x9'], ['load rose from 2 to 95']],
  ['a gauge that drops', ['up 1x29 0x9'], ['up fell from 1 to 0']],
  ['a jump just before the end', ['queue 1x38 50'], ['queue rose from 1 to as much as 50']],
  ['a ramp', ['free 100x29 90-10x9'], ['free fell from 100 to as little as 0']],
  ['a constant', ['size 7x39'], []],
  ['a tiny change of a steady gauge', ['size 1000x29 1010x9'], []],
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
  // Older nodes return no staleness markers
  if (!lines[0].endsWith('stale')) expect(sentencesOf(lines, { shards: 2, isOlder: true })).toEqual(sentences)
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
