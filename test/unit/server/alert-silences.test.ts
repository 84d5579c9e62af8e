import { expect, it } from 'vitest'
import { silencesOfAlerts } from '../../../src/server/alertmanager/alert-silences.ts'

it.each([
  { users: 'the same users', alertmanager: () => null, expected: [['silence']] },
  { users: 'users of its own', alertmanager: null, expected: [[]] },
])('names the silences $expected of an Alertmanager with $users', ({ alertmanager, expected }) => {
  const deps = {
    alertmanager,
    clock: { nowMs: () => 1 },
    loaded: () => ({ config: { alerting: { externalLabels: [], alertRelabelConfigs: [] } } }),
    matchingSilences: () => [{ id: 'silence', comment: '', startsAtMs: 0, endsAtMs: 2, updatedAtMs: 0 }],
  }
  expect(silencesOfAlerts(deps, [['alertname', 'Down']])).toEqual(expected)
})
