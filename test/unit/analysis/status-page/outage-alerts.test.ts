import { expect, it } from 'vitest'
import { outageAlertNames } from '../../../../src/analysis/availability/maintenance/coverage.ts'
import { outageAlerts } from '../../../../src/analysis/status-page/outage-alerts.ts'
import { sourcesOf } from '../../../../src/server/status-page/sources.ts'

const { labelEffect } = sourcesOf({ backend: {} })

it.each([
  ['SiteDown', {}, {}, 'firing'],
  ['Own', { annotations: ['promhive_target_down', 'true'] }, {}, 'firing'],
  ['Own', { query: 'probe_success == 0' }, {}, 'firing'],
  ['Own', { query: 'up == 0' }, {}, undefined],
  ['PortDown', { query: 'probe_success == 0' }, {}, 'firing'],
  ['Own', { query: 'up == 0', annotations: ['promhive_target_down', 'true'] }, {}, undefined],
  ['Own', { query: 'healthy == 0' }, {}, undefined],
  ['CertificateExpiresSoon', {}, {}, undefined],
  ['TargetDown', { annotations: ['promhive_target_down', 'true'] }, {}, undefined],
  ['SiteDown', {}, { owner: ['team', 'a'] }, undefined],
  ['SiteDown', {}, { pausedUntilMs: 1 }, undefined],
])('the alert %s with %j in a group with %j is %s for a probe', (name, rule, group, expected) => {
  const alerts = [{ labels: ['instance', 'shop', 'job', 'sites'], state: 'firing' }]
  const alertOf = outageAlerts(
    [{ ...group, rules: [{ kind: 'alerting', name, query: 'up', labels: [], annotations: [], alerts, ...rule }] }],
    [],
    labelEffect,
  )
  const searchIn = (job) => ({
    name: { job, instance: 'shop', distinctions: [] },
    namesakes: { own: [[]], others: [] },
    metric: 'probe_success',
    alertNames: outageAlertNames.probe,
  })
  expect(alertOf(searchIn('sites'))).toBe(expected)
  expect(alertOf(searchIn('other'))).toBeUndefined()
})

const name = ['instance', 'db', 'job', 'node']
const withTeam = (team: string) => (team === '' ? name : [...name, 'team', team])

/** An alert of a series of the team `ofSeries`, from a rule that sets the team `ofRule` unless that is null. */
function firing(query: string, ofSeries: string, ofRule: string | null) {
  const overriddenLabels = ofRule !== null && ofSeries !== '' ? ['team', ofSeries] : undefined
  const alerts = [{ labels: withTeam(ofRule ?? ofSeries), overriddenLabels, state: 'firing' }]
  const labels = ofRule === null ? [] : ['team', ofRule]
  return outageAlerts(
    [
      {
        rules: [{ kind: 'alerting', name: 'TargetDown', query, labels, annotations: [], alerts }],
      },
    ],
    [],
    labelEffect,
  )
}

it.each([
  ['', '', 'ops', 'firing'],
  ['shop', 'shop', 'ops', 'firing'],
  ['shop', 'shop', '', 'firing'],
  ['', 'ops', null, undefined],
  ['shop', 'ops', null, undefined],
  ['shop', 'ops', 'shop', undefined],
])(
  'beside a removed namesake of ops, for the team %j, a series of %j and a rule for %j are %s',
  (team, ofSeries, ofRule, expected) => {
    const search = { name: { job: 'node', instance: 'db', distinctions: [] }, metric: 'up', alertNames: ['TargetDown'] }
    const alertOf = firing('up == 0', ofSeries, ofRule)
    expect(alertOf({ ...search, namesakes: { own: [withTeam(team)], others: [withTeam('ops')] } })).toBe(expected)
  },
)

const relabelled = 'label_replace(up == 0, "team", "blue", "", "")'

const aggregated = 'min by (job, instance) (up) == 0'

it.each([
  [['red', 'blue'], 'up == 0', 'blue', null, [undefined, 'firing']],
  [['red', 'blue'], 'up == 0', 'blue', 'blue', [undefined, 'firing']],
  [['red', 'blue'], 'up == 0', 'blue', 'red', [undefined, 'firing']],
  [['red', 'blue'], 'up == 0', 'blue', '', [undefined, 'firing']],
  [['', 'blue'], 'up == 0', 'blue', '', [undefined, 'firing']],
  [['', 'blue'], 'up == 0', '', null, ['firing', undefined]],
  [['', 'blue'], 'up == 0', '', 'blue', ['firing', undefined]],
  [['', 'blue'], aggregated, '', null, ['ambiguous', 'ambiguous']],
  [['red', 'blue'], aggregated, '', 'red', ['ambiguous', 'ambiguous']],
  [['red', 'blue'], 'instance:up:min == 0', '', null, ['ambiguous', 'ambiguous']],
  [['blue'], aggregated, '', null, ['firing']],
  [['red', 'blue'], relabelled, 'blue', null, ['ambiguous', 'ambiguous']],
  [['red', 'blue'], 'up == 0 or absent(up)', 'blue', null, [undefined, 'firing']],
])('of the teams %j, %s with a series of %j and a rule for %j is %j', (teams, query, ofSeries, ofRule, expected) => {
  const alertOf = firing(query, ofSeries, ofRule)
  const states = teams.map((team) =>
    alertOf({
      name: { job: 'node', instance: 'db', distinctions: [{ name: 'team', value: team }] },
      namesakes: { own: [withTeam(team)], others: teams.filter((other) => other !== team).map(withTeam) },
      metric: 'up',
      alertNames: ['TargetDown'],
    }),
  )
  expect(states).toEqual(expected)
})
