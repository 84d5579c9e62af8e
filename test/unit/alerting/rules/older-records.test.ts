// Which alerts a rule takes over from the series of an earlier program. Times are in minutes.
import { expect, it } from 'vitest'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { staleNaN } from '../../../../src/core/model/staleness.ts'
import { allFeatures } from '../../../../src/promql/parse/parse.ts'
import { ruleSettings } from '../../../../src/alerting/rules/environment.ts'
import { olderRecord } from '../../../../src/alerting/rules/older-records.ts'
import { defaultRuleFlags } from '../../../../src/alerting/rules/options.ts'
import { openRules } from '../../../../src/alerting/rules/rule-state.ts'
import { vectorOf } from '../../../support/rules.ts'

const minute = 60_000
const queryOffsetMs = 7
const labels = ['a', '1', 'alertname', 'A']

/**
 * An alert with `for: 10m` has been active since minute 50. Its series end at `last`, and its expression has a result
 * at `seen`.
 */
function recordOf({
  now = 100,
  last = [60],
  stale = -1,
  seen = last,
  keepFiringForMs = 0,
  stored = [],
  lacksAlerts = false,
  lacks,
}) {
  const flags = { ...defaultRuleFlags, resendDelayMs: 2 * minute }
  const rules = [
    { kind: 'alert', name: 'A', expr: 'x', forMs: 10 * minute, keepFiringForMs, labels: [], annotations: [] },
  ]
  const [rule] = finishSteps(openRules({ labels: [], rules }, { features: allFeatures, flags }))
  const selectLast = async (_, startMs) => {
    const times = last.map((at) => at * minute - queryOffsetMs).filter((timeMs) => timeMs >= startMs)
    const values = new Float64Array(times.length).fill(50 * 60).fill(staleNaN, stale, stale + 1)
    return { times, values, labels: times.map(() => ['__name__', 'ALERTS_FOR_STATE', ...labels]) }
  }
  const query = async (_, timeMs) => ({
    ...(seen.includes((timeMs + queryOffsetMs) / minute) ? vectorOf([{ a: '1' }, 1]) : vectorOf()),
    lacks,
  })
  const evaluation = {
    ...ruleSettings([], queryOffsetMs),
    timeMs: now * minute,
    intervalMs: minute,
    limit: 0,
    query,
    monotonicMs: () => 0,
  }
  return olderRecord(rule, evaluation, stored, { selectLast, flags, ownAlertmanager: { lacksAlerts } })
}

it.each([
  [{}, ['firing']],
  [{ last: [59] }, ['pending']],
  [{ seen: [59] }, ['firing']],
  [{ seen: [50] }, []],
  [{ seen: [50], keepFiringForMs: 1 }, ['firing']],
  [{ now: 200 }, []],
  [{ now: 200, lacksAlerts: true }, ['firing']],
  [{ now: 119, last: [59], lacksAlerts: true }, ['pending']],
  [{ now: 120, last: [59], lacksAlerts: true }, []],
  [{ last: [59, 60], stale: 1 }, []],
  [{ last: [60, 59], stale: 1 }, ['firing']],
  [{ last: [60, 60], stale: 0 }, ['firing']],
])('%j leaves the alerts %j', async (given, states) => {
  expect((await recordOf(given)).alerts.map(({ state }) => state)).toEqual(states)
})

it.each([
  { name: 'those of its series', stored: [], fired: 60, seen: 60 },
  {
    name: 'those of the Alertmanager, if it has the alert',
    stored: [{ labels, annotations: [], activeAtMs: 50 * minute, firedAtMs: 61 * minute, seenAtMs: 70 * minute }],
    fired: 61,
    seen: 70,
  },
])('the times of an alert are $name', async ({ stored, fired, seen }) => {
  const alert = { activeAtMs: 50 * minute, firedAtMs: fired * minute, validUntilMs: (seen + 6) * minute }
  expect(await recordOf({ stored })).toMatchObject({ slotMs: seen * minute, isComplete: true, alerts: [alert] })
})

it('a partial result makes the record incomplete', async () => {
  expect(await recordOf({ seen: [], lacks: ['shard down'] })).toMatchObject({
    slotMs: 60 * minute,
    isComplete: false,
    alerts: [],
  })
})
