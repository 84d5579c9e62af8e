// The parts of the checks of selectors that need no server. test/sim/empty-selectors.test.ts has the rest.
import { expect, it } from 'vitest'
import { SelectorChecks } from '../../../../actors/rule-group/selector-checks.ts'
import { nearNames } from '../../../../protocols/http/similar-names.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { allFeatures } from '../../../../src/promql/parse/parse.ts'
import { selectorReads } from '../../../../src/storage/query/selector-reads.ts'
import { readExpression } from '../../../../src/alerting/rules/expression.ts'
import { exactName, needOf, unmet } from '../../../../src/alerting/rules/selectors/needs.ts'
import { renamedNames } from '../../../../src/alerting/rules/selectors/renamed-names.ts'

it.each([
  ['no > 1', ['no 0']],
  ['yes / on () group_left no and no2', ['no 0', 'no2 0']],
  ['topk(scalar(no), yes)', ['no 0']],
  ['max_over_time(rate(no[5m] offset 1m)[1h:])', ['no 66']],
  ['no or no2', ['no 0', 'no2 0']],
  ['no unless no2', ['no 0']],
  ['no + fill_right (0) no2', ['no 0']],
  ['no + fill_left (0) yes', []],
  ['no or yes', []],
  ['no > 1 or absent(no)', []],
  ['sum(no) or vector(0)', []],
  ['info(yes, {a="b"})', []],
  ['no @ 5', []],
  ['{__name__="ALERTS"}', []],
])('%s lacks %j', (text, expected) => {
  const need = needOf(readExpression(text, allFeatures).expr)
  const lacking = unmet(need, ({ matchers, reachMs }) =>
    exactName(matchers) === 'yes' ? null : `${exactName(matchers)} ${reachMs / 60_000}`,
  )
  expect(lacking).toEqual(expected)
})

it.each([
  ['node_cpu', ['node_cpu_seconds_total']],
  ['http_requests_total', ['http_request_total', 'http_server_requests_total']],
  ['up', []],
])('%s may have become %j', (name, expected) => {
  const names = [
    'http_server_requests_total',
    'http_request_total',
    'http_responses_total',
    'node_cpu_seconds_total',
    'exporter_up',
    'up',
  ]
  expect(renamedNames(name, names)).toEqual(expected)
})

it('suggests names with up to a sixth of the letters inserted, removed or changed, at either end, nearest first', () => {
  const near = ['abcdefghijk', 'cdefghijkl', 'xxabcdefghijkl', 'abcdefghijklxx', 'bcdefghijklx', 'abxdefghixkl']
  const far = ['defghijkl', 'cdefghijklxx', 'xxabcdefghij', 'axcdexghijxl', 'lkjihgfedcba']
  expect(nearNames('abcdefghijkl', [...far, ...near.slice(1), near[0]])).toEqual(near)
})

it.each([
  { length: 256, suggestions: 1 },
  { length: 257, suggestions: 0 },
  { length: 20_000, suggestions: 0 },
])('a name of $length characters gets $suggestions suggestions', ({ length, suggestions }) => {
  expect(renamedNames('a'.padEnd(length, 'x'), ['b'.padEnd(length, 'x')])).toHaveLength(suggestions)
})

/** Checks the rule `missing` on a storage without series. @returns its empty selectors, and the number of reads. */
async function checked({
  lacks = [],
  readsRemote = false,
  minutes = 5,
  nativeAsClassic = false,
  hasSeries = () => false,
}) {
  const clock = simulatedClock(1.7e12)
  let reads = 0
  const list = async (selection, read) => (
    reads++,
    read.note({ lacks }),
    selection.matchers.some(hasSeries) ? ['x'] : []
  )
  const queryable = { series: list, labelTexts: (_, ...request) => list(...request) }
  const checks = new SelectorChecks({
    reads: (signal) => selectorReads(queryable, signal),
    readsRemote: () => readsRemote,
    lookbackMs: 300_000,
    features: { ...allFeatures, nativeAsClassic },
    clock,
    logger: silentLogger,
    metrics: new MetricsRegistry(),
  })
  const rules = Array.from({ length: 50 }, (_, i) => ({ kind: 'record', name: `r${i}`, expr: `missing_count > ${i}` }))
  const groups = [{ name: 'g', file: 'f', rules }]
  checks.configure({ groups, intervalMs: 30_000, queryOffsetMs: 0 }, groups)
  checks.start()
  await clock.advance(minutes * 60_000)
  checks.stop()
  return {
    reasons: checks.withEmptySelectors({ rules }, groups[0]).rules[0].emptySelectors?.map(({ reason }) => reason),
    reads,
  }
}

it('marks nothing for series that cannot be read, may be on another server, or are native histograms', async () => {
  const hasSeries = (selector) => exactName(selector) === 'missing'
  expect((await checked({ hasSeries })).reasons).toEqual(['unknown'])
  for (const options of [{ lacks: ['a shard is down'] }, { readsRemote: true }, { nativeAsClassic: true, hasSeries }])
    expect((await checked(options)).reasons).toBeUndefined()
})

it('reads four times in an hour for a selector with series, however many rules have it', async () => {
  expect(await checked({ minutes: 60, hasSeries: () => true })).toEqual({ reasons: undefined, reads: 4 })
})
