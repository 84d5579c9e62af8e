import { expect, it } from 'vitest'
import { labelValue, type Labels } from '../../../src/core/model/labels.ts'
import { missingHeartbeatNote } from '../../../src/server/blind-spots/missing-heartbeat.ts'
import { configurationOf } from '../../../src/simulation/configuration.ts'

/** The note of a server whose routes take only alerts with the label `site`. */
function noteOf(rule: object, main: object = { global: { external_labels: { site: 'a' } } }): string | undefined {
  const { loaded } = configurationOf(
    {
      '/prometheus.yml': JSON.stringify({ rule_files: ['/rules.yml'], ...main }),
      '/rules.yml': JSON.stringify({ groups: [{ name: 'g', rules: [rule] }] }),
    },
    [],
  )
  const routes = { reachesIntegration: (labels: Labels) => labelValue(labels, 'site') !== '' }
  return missingHeartbeatNote(loaded, routes, 0)?.message
}

it.each([
  { alert: 'Watchdog', expr: 'vector(1)' },
  { alert: 'DeadMansSwitch', expr: 'count(up) > 0' },
  { alert: 'PrometheusAlertmanagerE2eDeadManSwitch', expr: 'vector(1)' },
])('$alert is a heartbeat', (rule) => {
  expect(noteOf(rule)).toBeUndefined()
})

it.each([
  { alert: 'HeartbeatMissing', expr: 'absent(beats)' },
  { record: 'Watchdog', expr: 'vector(1)' },
])('%j is none', (rule) => {
  expect(noteOf(rule)).toMatch(/^There is no heartbeat.*promhive notify add --heartbeat=URL$/)
})

it('routes the labels that the Alertmanager would get', () => {
  const rule = { alert: 'Watchdog', expr: 'vector(1)', labels: { site: 'a' } }
  expect(noteOf(rule, {})).toBeUndefined()
  const alerting = { alert_relabel_configs: [{ action: 'labeldrop', regex: 'site' }] }
  expect(noteOf(rule, { alerting })).toContain('Watchdog is sent nowhere')
})
