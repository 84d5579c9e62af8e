import { expect, it } from 'vitest'
import { outageAlertNames } from '../../../../src/analysis/availability/maintenance/coverage.ts'
import { checkStatus, outageAlerts, serviceState } from '../../../../src/analysis/status-page/states.ts'

const target = { intervalMs: 60_000, timeoutMs: 10_000 }

/** A character for each minute up to now: a success, a failure (x), the end of the series ($) or no sample (_). */
function seriesOf(minutes: string) {
  const values = { '.': 1, x: 0, $: NaN }
  const samples = minutes
    .split('')
    .flatMap((char, index) => (char === '_' ? [] : [[(index + 1 - minutes.length) * 60_000, values[char]]]))
  return { times: Float64Array.from(samples, ([ms]) => ms), values: Float64Array.from(samples, ([, value]) => value) }
}

it.each([
  ['a success', '...', undefined, false, 'up'],
  ['a failure before its alert fires', '.xxxxxxxx', 'pending', false, 'up'],
  ['a firing alert, even between failures', '.xx.', 'firing', false, 'down'],
  ['a short failure without a rule', '..xxx', undefined, false, 'up'],
  ['a long failure without a rule', '.xxxxxx', undefined, false, 'down'],
  ['an alert that is missing while its rule moves', '.xx', undefined, true, 'down'],
  ['only failures, as after a long stop', 'xx', 'pending', false, 'unknown'],
  ['a recovery', 'xx.', undefined, true, 'up'],
  ['a check that cannot run', '..$', undefined, false, 'unknown'],
  ['one missed check', '..__', undefined, false, 'up'],
  ['an old result', '..___', undefined, false, 'unknown'],
  ['no result', '_', undefined, false, 'unknown'],
  ['changed labels', '.$ _.', undefined, false, 'up'],
])('%s', (_, minutes, alert, wasDown, expected) => {
  const facts = { target, series: minutes.split(' ').map(seriesOf), alert, wasDown, observedSinceMs: -Infinity }
  expect(checkStatus(facts, 0).state).toBe(expected)
})

it.each([
  ['.xxx', undefined, 'unknown'],
  ['.xxx', 'pending', 'unknown'],
  ['.xxx', 'firing', 'down'],
  ['.xx.', undefined, 'up'],
  ['...x', 'pending', 'up'],
])('a server that has started 30 s ago shows %s with the alert %s as %s', (minutes, alert, expected) => {
  const facts = { target, series: [seriesOf(minutes)], alert, wasDown: false, observedSinceMs: -30_000 }
  expect(checkStatus(facts, 0).state).toBe(expected)
})

it.each([
  ['SiteDown', {}, {}, 'firing'],
  ['Own', { annotations: ['promhive_target_down', 'true'] }, {}, 'firing'],
  ['CertificateExpiresSoon', {}, {}, undefined],
  ['TargetDown', { annotations: ['promhive_target_down', 'true'] }, {}, undefined],
  ['SiteDown', {}, { owner: ['team', 'a'] }, undefined],
  ['SiteDown', {}, { pausedUntilMs: 1 }, undefined],
])('the alert %s with %j in a group with %j is %s for a probe', (name, rule, group, expected) => {
  const alerts = [{ labels: ['instance', 'shop', 'job', 'sites'], state: 'firing' }]
  const alertOf = outageAlerts(
    [{ ...group, rules: [{ kind: 'alerting', name, labels: [], annotations: [], alerts, ...rule }] }],
    [],
  )
  expect(alertOf({ job: 'sites', instance: 'shop', distinctions: [] }, outageAlertNames.probe)).toBe(expected)
  expect(alertOf({ job: 'other', instance: 'shop', distinctions: [] }, outageAlertNames.probe)).toBeUndefined()
})

it.each([
  [[], ['team', 'ops'], 'firing'],
  [['team', 'shop'], ['team', 'ops'], 'firing'],
  [['team', 'shop'], ['team', '{{ $labels.owner }}'], 'firing'],
  [[], [], undefined],
  [['team', 'shop'], ['severity', 'critical'], undefined],
])('for a failing target with %j, an alert of the team ops from a rule with %j is %s', (ofTarget, labels, expected) => {
  const name = ['instance', 'db', 'job', 'node']
  const alerts = [{ labels: [...name, 'team', 'ops'], state: 'firing' }]
  const alertOf = outageAlerts(
    [{ rules: [{ kind: 'alerting', name: 'TargetDown', labels, annotations: [], alerts }] }],
    [],
  )
  const check = { job: 'node', instance: 'db', distinctions: [] }
  expect(alertOf(check, ['TargetDown'], [...name, ...ofTarget], true)).toBe(expected)
})

it.each([
  ['up up', 'up'],
  ['up unknown', 'unknown'],
  ['down unknown', 'partial'],
  ['down down', 'down'],
  ['down* up', 'maintenance'],
  ['up* down', 'partial'],
])('a service with the checks %s, * in maintenance, is %s', (checks, expected) => {
  const facts = checks.split(' ').map((text) => ({ state: text.replace('*', ''), isInMaintenance: text.includes('*') }))
  expect(serviceState(facts)).toBe(expected)
})
