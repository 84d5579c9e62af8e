// When selectors are checked, and for which rules their findings count. test/sim/empty-selectors.test.ts tests the
// diagnoses.
import { afterEach, expect, it, vi } from 'vitest'
import { SelectorChecks } from '../../../../actors/rule-group/selector-checks.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { allFeatures } from '../../../../src/promql/parse/parse.ts'
import { vanishedMetricsName } from '../../../../src/alerting/rules/selectors/needs.ts'
import { SelectorWatch } from '../../../../src/alerting/rules/selectors/selector-watch.ts'
import { loggerInto, metricValues } from '../../../support/observed.ts'

const groupOf = (exprs, { name = 'r', owner } = {}) => ({
  name: 'g',
  file: 'f',
  owner,
  rules: exprs.map((expr) => ({ kind: 'record', name, expr })),
})
const vanished = { selector: 'm', vanished: { metric: 'm' } }

afterEach(() => void vi.restoreAllMocks())

/** By default, the first round is at 12 s, rounds are 1 s apart, and a selector is checked once in 15 s. */
function start(group, { others = [], intervalMs = 100, readsRemote = false, diagnoses = false } = {}) {
  const clock = simulatedClock(0)
  const metrics = new MetricsRegistry()
  const lines = []
  const finding = vi.spyOn(SelectorWatch.prototype, 'finding').mockReturnValue(null)
  const check = vi.spyOn(SelectorWatch.prototype, 'check').mockImplementation(async function (_, nowMs, periodMs) {
    this.dueMs = nowMs + periodMs
    return diagnoses
  })
  const checks = new SelectorChecks({
    reads: () => ({}),
    readsRemote: () => readsRemote,
    isWaived: () => false,
    lookbackMs: 300,
    features: allFeatures,
    clock,
    metrics,
    logger: loggerInto(lines),
  })
  const configure = (...own) => checks.configure({ groups: [...own, ...others], intervalMs, queryOffsetMs: 20 }, own)
  configure(group)
  checks.start()
  return {
    checks,
    clock,
    check,
    finding,
    lines,
    configure,
    published: () => metricValues(metrics, vanishedMetricsName),
  }
}

it.each([
  { name: 'have a lower bound', intervalMs: 100, firstMs: 12_000, periodMs: 15_000 },
  { name: 'follow the interval', intervalMs: 5_000, firstMs: 30_000, periodMs: 150_000 },
  { name: 'have an upper bound', intervalMs: 60_000, firstMs: 130_000, periodMs: 900_000 },
])('the times of checks $name', async ({ intervalMs, firstMs, periodMs }) => {
  const { clock, check, configure } = start(groupOf(['m']), { intervalMs })
  await clock.advance(firstMs)
  configure(groupOf(['m > 1']))
  await clock.advance(periodMs)
  const roundMs = periodMs / 15
  expect(check.mock.calls.map(([, nowMs]) => nowMs)).toEqual([firstMs, firstMs + periodMs - (firstMs % roundMs)])
})

it.each([
  [true, 100],
  [false, 101],
])('limits only the diagnoses of a round: %s', async (diagnoses, count) => {
  const { clock, check } = start(groupOf(Array.from({ length: 101 }, (_, i) => `m${i}`)), { diagnoses })
  await clock.advance(12_000)
  expect(check).toHaveBeenCalledTimes(count)
})

it.each([
  { name: 'warns of a bug, and goes on', error: new Error('bug'), stops: false, levels: ['warn', 'warn'] },
  {
    name: 'goes on quietly without storage',
    error: new PromhiveError('UNAVAILABLE', 'away'),
    stops: false,
    levels: ['debug', 'debug'],
  },
  { name: 'ends when it is stopped', error: new Error('aborted'), stops: true, levels: ['debug'] },
])('$name', async ({ error, stops, levels }) => {
  const { checks, clock, check, lines } = start(groupOf(['m', 'n']))
  check.mockImplementation(async () => {
    if (stops) checks.stop()
    throw error
  })
  await clock.advance(12_000)
  expect([lines.map(({ level }) => level), clock.pending]).toEqual([levels, stops ? 0 : 1])
})

it.each([
  ['', 'a', 'm', true],
  ['a', '', 'm', true],
  ['a', 'a', 'm', true],
  ['a', 'b', 'm', false],
  ['', '', 'other', false],
])('for tenant %j, a rule of %j named %s records its metric: %s', async (reader, writer, name, isRecorded) => {
  const ownerOf = (team) => (team === '' ? undefined : ['team', team])
  const { clock, finding } = start(groupOf(['rate(m[4s])'], { owner: ownerOf(reader) }), {
    others: [groupOf(['x'], { name, owner: ownerOf(writer) })],
  })
  await clock.advance(12_000)
  expect(finding.mock.calls).toEqual([[12_000 - 4_000 - 300 - 20, isRecorded]])
})

it.each([
  { name: 'that vanished is marked and published', found: vanished, readsRemote: true, marks: 1, series: 1 },
  { name: 'is not marked if it may be remote', found: { selector: 'm' }, readsRemote: true, marks: 0, series: 0 },
  { name: 'that never matched is only marked', found: { selector: 'm' }, readsRemote: false, marks: 1, series: 0 },
])('a selector $name', async ({ found, readsRemote, marks, series }) => {
  const group = groupOf(['m + m'])
  const { checks, clock, finding, configure, published, lines } = start(group, { readsRemote })
  await clock.advance(12_000)
  finding.mockReturnValue(found)
  await clock.advance(15_000)
  expect(checks.withEmptySelectors(group, group).rules[0].emptySelectors).toEqual(marks === 0 ? undefined : [found])
  expect(await published()).toEqual(series === 0 ? {} : { ' f;g r m': 1 })
  configure()
  await clock.advance(1_000)
  expect([await published(), checks.withEmptySelectors(group, group), lines]).toEqual([{}, group, []])
})

it('a round checks what is due within half a round, the most overdue first', async () => {
  const { clock, check } = start(groupOf(['a', 'b', 'c']))
  await clock.advance(12_000)
  const watches = [...check.mock.contexts]
  for (const [i, dueMs] of [13_501, 13_500, 13_000].entries()) watches[i].dueMs = dueMs
  await clock.advance(1_000)
  expect(check.mock.contexts.slice(3)).toEqual([watches[2], watches[1]])
})
