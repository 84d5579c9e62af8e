// How /alerts stays quiet: the order of alerts, and which of them are one line.
import { expect, it } from 'vitest'
import {
  alertValue,
  countSharedLabels,
  linesOf,
  rowsOf,
  searchedText,
  compareLabels,
  differencesText,
} from '../../../../src/web/ui/pages/alerts/alert-rows.ts'
import { levelOf } from '../../../../src/web/ui/alerts/severity.ts'
import { activeFirst } from '../../../../src/web/ui/incidents/incident-text.ts'
import { matches } from '../../../../src/web/ui/text.ts'
import { shortened } from '../../../../src/web/ui/alerts/annotation-text.ts'

const alert = (labels, state = 'firing') => ({
  labels,
  annotations: {},
  state,
  activeAt: '2026-01-02T03:04:05Z',
  value: '1',
})
const rule = (...alerts) => ({ type: 'alerting', query: 'up == 0', duration: 300, annotations: {}, alerts })
const rows = (rules, sent = []) => rowsOf(rules, sent)

it('has the worst first, then what is pending, what wakes nobody, and what is silenced', () => {
  const labels = [
    { alertname: 'Silenced', severity: 'critical' },
    { alertname: 'Watchdog', severity: 'none' },
    { alertname: 'Warning', severity: 'warning' },
    { alertname: 'Unknown' },
    { alertname: 'Critical', severity: 'critical' },
  ]
  const silenced = { labels: labels[0], status: { silencedBy: ['1'], inhibitedBy: [], mutedBy: [] }, receivers: [] }
  const found = rows(
    [rule(...labels.map((one) => alert(one)), alert({ alertname: 'Pending', severity: 'critical' }, 'pending'))],
    [silenced],
  )
  expect(found.map((row) => row.alert.labels.alertname)).toEqual([
    'Critical',
    'Warning',
    'Unknown',
    'Pending',
    'Watchdog',
    'Silenced',
  ])
})

it('counts the time of a firing alert without the time for which it was pending', () => {
  const labels = { alertname: 'SiteDown' }
  const sent = { labels, startsAt: '2026-01-02T03:09:20Z', status: { silencedBy: [], inhibitedBy: [], mutedBy: [] } }
  const since = (state, known) =>
    new Date(rows([rule(alert(labels, state))], known)[0].sinceMs).toISOString().slice(11, 19)
  expect([since('firing', [sent]), since('firing', []), since('pending', [sent])]).toEqual([
    '03:09:20',
    '03:09:05',
    '03:04:05',
  ])
})

it.each([
  {
    name: 'quoted by a summary',
    annotations: { summary: '{{ $value | humanizePercentage }} fail' },
    quotesValue: true,
  },
  {
    name: 'not quoted by a description alone',
    annotations: { summary: 'Down', description: '{{ $value }}' },
    quotesValue: false,
  },
])('the value is $name', ({ annotations, quotesValue }) => {
  expect(rows([{ ...rule(alert({})), annotations }])[0].quotesValue).toBe(quotesValue)
})

it('lists firing incidents first, and each state by the start that is shown', () => {
  const incidents = [
    { id: 'pending', state: 'pending', startMs: 9, firedMs: null },
    { id: 'quick', state: 'resolved', startMs: 5, firedMs: 6 },
    { id: 'slow', state: 'resolved', startMs: 4, firedMs: 7 },
    { id: 'old', state: 'firing', startMs: 1, firedMs: 2 },
  ]
  expect(activeFirst(incidents).map(({ id }) => id)).toEqual(['old', 'pending', 'slow', 'quick'])
})

it('makes one line of more than three alerts of a name, unless they are to stand alone', () => {
  const disks = ['a', 'b', 'c', 'd'].map((device) =>
    alert({ alertname: 'DiskFull', host: device < 'c' ? '1' : '2', device, job: 'node' }),
  )
  const found = rows([rule(...disks, alert({ alertname: 'Down', host: '1' }), alert({ alertname: 'Down', host: '2' }))])
  expect(linesOf(found, { isGrouped: true }).map((line) => line.length)).toEqual([4, 1, 1])
  expect(linesOf(found, { isGrouped: false })).toHaveLength(6)
  expect(compareLabels(disks.map(({ labels }) => labels))).toEqual({
    common: { alertname: 'DiskFull', job: 'node' },
    differing: [
      ['host', 2],
      ['device', 4],
    ],
  })
})

it.each([
  ['critical', 'bad'],
  ['page', 'bad'],
  ['', 'bad'],
  ['warning', 'warning'],
  ['info', 'off'],
  ['none', 'off'],
])('severity %j is %s', (severity, level) => expect(levelOf({ severity })).toBe(level))

it.each([
  ['93.33333333333333% full', '93.33% full'],
  ['took 0.000123456789s', 'took 0.000123456789s'],
  ['at 10.0.12345.6, version 1.20231', 'at 10.0.12345.6, version 1.20231'],
  ['1234567.891234 bytes, -0.5555555555555556 left', '1234567.891234 bytes, -0.5556 left'],
  ['build 1.20231231235959 at 1700000000.123456', 'build 1.20231231235959 at 1700000000.123456'],
  ['at 52.520008, 13.404954', 'at 52.520008, 13.404954'],
])('%j is shown as %j', (text, shown) => expect(shortened(text)).toBe(shown))

it('tells which labels an alert shares with its siblings', () => {
  const all = ['a', 'b', 'c'].map((device) => ({
    alertname: 'DiskFull',
    severity: 'page',
    job: 'node',
    host: device < 'c' ? '1' : '2',
    device,
  }))
  expect(countSharedLabels(all[0], all)).toEqual([
    { name: 'job', value: 'node', count: 3 },
    { name: 'host', value: '1', count: 2 },
    { name: 'device', value: 'a', count: 1 },
  ])
})

it('names the first values in which alerts differ', () => {
  expect(differencesText([10, 2, 1, 3, 11].map((i) => ({ job: 'node', host: `db-${i}` })))).toBe(
    'host: db-1, db-2, db-3 and 2 more',
  )
})

it('reads infinite values', () => {
  expect(['+Inf', '-Inf', '1e+00'].map(alertValue)).toEqual([Infinity, -Infinity, 1])
})

it.each([
  ['job=node', true],
  ['job="node" full', true],
  ['job=db', false],
])('filters alerts by %s', (filter, expected) => {
  const row = { alert: { labels: { job: 'node', host: 'db' }, annotations: { summary: 'Full' } } }
  expect(matches(filter, searchedText(row))).toBe(expected)
})

it('takes the time of an alert from its incident', () => {
  const incident = (alertname, state, firedMs) => ({
    source: 'rule',
    labels: { alertname },
    state,
    startMs: 1_000,
    firedMs,
  })
  const rules = [rule(alert({ alertname: 'A' }), alert({ alertname: 'B' }, 'pending'))]
  const found = rowsOf(rules, [], [incident('A', 'firing', 7_000), incident('B', 'pending', null)])
  expect(found.map(({ sinceMs }) => sinceMs)).toEqual([7_000, 1_000])
})

it('has a row for a posted alert, but no second one for the alert of a rule', () => {
  const status = { silencedBy: [], inhibitedBy: [], mutedBy: [] }
  const posted = { alertname: 'Posted', severity: 'critical' }
  const sent = [posted, { alertname: 'Both' }, { alertname: 'Relabelled' }].map((labels) => ({ labels, status }))
  const incidents = [posted, { alertname: 'Both' }].map((labels) => ({ source: 'posted', labels, startMs: 1_000 }))
  const found = rowsOf([rule(alert({ alertname: 'Both' }), alert({ alertname: 'Own' }))], sent, incidents)
  expect(found[0]).toMatchObject({ alert: { labels: posted, state: 'firing' }, expr: null, sent: sent[0] })
  expect(found.map((row) => row.alert.labels.alertname).sort()).toEqual(['Both', 'Own', 'Posted'])
})
