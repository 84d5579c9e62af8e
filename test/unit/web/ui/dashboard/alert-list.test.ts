import { expect, it } from 'vitest'
import { dashboardOf } from '../../../../../src/web/dashboards/dashboard.ts'
import { ruleOf, selectAlerts } from '../../../../../src/web/ui/dashboard/panels/alert-filter.ts'

const alerts = [
  { labels: { alertname: 'Slow', job: 'web' }, state: 'pending', activeAt: '2026-01-01T00:00:00Z' },
  {
    labels: { alertname: 'WebDown', job: 'web', severity: 'critical' },
    state: 'firing',
    activeAt: '2026-01-03T00:00:00Z',
  },
  { labels: { alertname: 'NodeDown', job: 'node.1' }, state: 'firing', activeAt: '2026-01-02T00:00:00Z' },
]

function listedBy(panel) {
  const [{ options }] = dashboardOf({ panels: [{ type: 'alertlist', ...panel }] }, { uid: 'a', folder: '' }).panels
  return selectAlerts(alerts, options.alertList).map(ruleOf).join(' ')
}

it.each([
  { filter: '', listed: 'NodeDown Slow WebDown' },
  { filter: '{job="web"}', listed: 'Slow WebDown' },
  { filter: 'job=web', listed: 'Slow WebDown' },
  { filter: 'job=~"node.*"', listed: 'NodeDown' },
  { filter: 'job!~"node.*"', listed: 'Slow WebDown' },
  { filter: 'job=~"node|x"', listed: '' },
  { filter: 'job=~"(node\\\\.1|x)", team=""', listed: 'NodeDown' },
  { filter: '{job="web', listed: 'NodeDown Slow WebDown' },
])('the labels $filter select $listed', ({ filter, listed }) => {
  expect(listedBy({ options: { alertName: '', alertInstanceLabelFilter: filter } })).toBe(listed)
})

it.each([
  { name: 'a part of the name', options: { alertName: 'down' }, listed: 'NodeDown WebDown' },
  { name: 'name and labels', options: { alertName: 'Down', alertInstanceLabelFilter: 'job="web"' }, listed: 'WebDown' },
  { name: 'only firing', options: { stateFilter: { firing: true, pending: false } }, listed: 'NodeDown WebDown' },
  { name: 'only pending', options: { stateFilter: { firing: false, pending: true } }, listed: 'Slow' },
  { name: 'descending names', options: { sortOrder: 2 }, listed: 'WebDown Slow NodeDown' },
  { name: 'importance', options: { sortOrder: 3 }, listed: 'WebDown NodeDown Slow' },
  { name: 'the oldest first', options: { sortOrder: 4 }, listed: 'Slow NodeDown WebDown' },
  { name: 'the newest first', options: { sortOrder: 5 }, listed: 'WebDown NodeDown Slow' },
  { name: 'a state of Grafana 7', stateFilter: ['alerting'], listed: 'NodeDown WebDown' },
  { name: 'no state of Grafana 7', stateFilter: [], nameFilter: 'slow', listed: 'Slow' },
])('an alert list applies $name', ({ listed, ...panel }) => {
  expect(listedBy(panel)).toBe(listed)
})
