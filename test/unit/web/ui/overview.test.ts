// The headline, the services and the changes of the overview.
import { expect, it } from 'vitest'
import { alertChanges } from '../../../../src/web/ui/pages/overview/alert-changes.ts'
import { tag } from '../../../../src/web/ui/pages/overview/combined-query.ts'
import { headlineOf, teamHeadlineOf } from '../../../../src/web/ui/pages/overview/headline.ts'
import { servicesOf, sourcesOf } from '../../../../src/web/ui/pages/overview/service-rows.ts'
import { targetChanges } from '../../../../src/web/ui/pages/overview/target-changes.ts'

const well = {
  data: 'reliable',
  alerts: [],
  rules: { total: 2, failing: 0, unevaluated: 0 },
  targets: { total: 3, down: 0, unknown: 0 },
  sites: { noun: 'site', total: 0, down: 0, missing: 0 },
  blindSpots: 0,
  machinesMissing: 0,
  nodesUnresponsive: 0,
}
const noRules = { ...well.rules, total: 0 }

it.each([
  [{}, 'good: No alerts firing, all targets up'],
  [{ rules: noRules, sites: { ...well.sites, total: 1 } }, 'good: All targets and sites up'],
  [{ rules: noRules, targets: { ...well.targets, total: 0 } }, 'off: No targets or alerts yet'],
  [{ data: 'loading' }, 'off: Checking …'],
  [{ data: 'uncertain' }, 'warning: The state is unknown: some data is missing or outdated'],
  [{ data: 'uncertain', alerts: ['bad'] }, 'bad: 1 alert firing. Some data is missing or outdated'],
  [{ alerts: ['warning', 'suppressed'] }, 'warning: 2 alerts firing'],
  [{ alerts: ['warning'], targets: { ...well.targets, down: 2 } }, 'bad: 1 alert firing, 2 targets down'],
  [{ sites: { noun: 'site', total: 2, down: 1, missing: 1 } }, 'bad: 1 site down, 1 site without data'],
  [{ nodesUnresponsive: 1, rules: { ...well.rules, failing: 1 } }, 'bad: 1 node unresponsive, 1 rule failing'],
  [{ blindSpots: 2 }, 'bad: 2 blind spots'],
  [{ machinesMissing: 1_200 }, 'warning: 1,200 machines without data'],
  [{ targets: { ...well.targets, unknown: 1 } }, 'off: 1 target not scraped yet'],
  [{ rules: { ...well.rules, unevaluated: 2 } }, 'off: 2 rules not evaluated yet'],
])('has a headline for %j', (change, expected) => {
  const { level, text } = headlineOf({ ...well, ...change })
  expect(`${level}: ${text}`).toBe(expected)
})

it.each([
  [{}, {}, 'good: Team shop: No alerts firing, all targets up'],
  [{}, { alerts: ['bad'] }, 'warning: Team shop: No alerts firing, all targets up. Without a team: 1 alert firing'],
  [{ blindSpots: 1 }, {}, 'bad: Team shop: 1 blind spot'],
  [{ blindSpots: 1 }, { machinesMissing: 2 }, 'bad: Team shop: 1 blind spot. Without a team: 2 machines without data'],
])('has a headline for a team with %j, and %j without a team', (change, withoutTeam, expected) => {
  const { level, text } = teamHeadlineOf('shop', { ...well, ...change }, { ...well, ...withoutTeam })
  expect(`${level}: ${text}`).toBe(expected)
})

it('takes the status from the metric that has it, and spares jobs with very many series', () => {
  const duration = 'http_request_duration_seconds'
  const sources = sourcesOf([
    'http_requests_total',
    `${duration}_bucket`,
    `${duration}_count`,
    'grpc_server_handled_total',
    'http_client_requests_total',
  ])
  const sample = (name, job, value, labels = {}) => ({
    metric: { [tag]: name, job, ...labels },
    value: [0, String(value)],
  })
  const services = servicesOf(sources, [
    sample('http_requests_total', 'plain', 7),
    sample('http_requests_total', 'web', 100),
    sample(duration, 'web', 98, { status: '404' }),
    sample(duration, 'web', 2, { status: '5xx' }),
    sample('grpc_server_handled_total', 'large', 3, { grpc_code: 'OK' }),
    sample('grpc_server_handled_total', 'large', 1, { grpc_code: 'Unavailable' }),
    sample('series grpc_server_handled_total', 'large', 2_001),
    sample('http_client_requests_total', 'sender', 1),
  ])
  expect(
    services.map((one) => [one.job, one.perSecond, one.errorShare, one.level, Object.keys(one.expressions)]),
  ).toEqual([
    ['large', 4, 0.25, 'bad', []],
    ['web', 100, 0.02, 'warning', ['rate', 'errors', 'latency']],
    ['plain', 7, null, 'good', ['rate']],
  ])
})

it('lists alerts that begin together once, and leaves out what is outside of the range or never fired', () => {
  const minuteMs = 60_000
  const incident = (instance, fired, end, endReason = 'resolved') => ({
    id: instance,
    labels: { alertname: 'Down', instance },
    firedMs: fired === null ? null : fired * minuteMs,
    endMs: end === null ? null : end * minuteMs,
    endReason,
  })
  const incidents = [
    incident('a', 1, 15),
    incident('b', 20, 70),
    incident('c', 21, 30, 'unknown'),
    incident('d', 40, null),
    incident('e', null, 50),
  ]
  const changes = alertChanges(incidents, { startMs: 10 * minuteMs, endMs: 60 * minuteMs }).sort(
    (a, b) => a.atMs - b.atMs,
  )
  expect(changes.map(({ atMs, text, detail }) => `${atMs / minuteMs} ${text}: ${detail}`)).toEqual([
    '15 resolved: a · after 14 min',
    '21 started firing: 2 alerts',
    '30 ended: c · after 9 min',
    '40 started firing: d',
  ])
})

it.each([
  ['critical', 'good'],
  ['none', 'off'],
])('shows the end of an alert with the severity %s as %s', (severity, level) => {
  const incident = { id: 'a', labels: { alertname: 'A', severity }, firedMs: 1, endMs: 20, endReason: 'resolved' }
  expect(alertChanges([incident], { startMs: 10, endMs: 30 })).toMatchObject([{ text: 'resolved', level }])
})

it('joins processes that start together, but not the starts of one process', () => {
  const event = (minute, instance, job, text = 'started') => ({
    atMs: minute * 60_000,
    text: `${instance} (${job}) ${text}`,
    labels: { instance, job },
    level: 'off',
  })
  const events = [
    event(1, 'a', 'node'),
    event(2, 'b', 'shop'),
    event(2, 'c', 'node', 'booted'),
    event(10, 'a', 'node'),
    event(11, 'a', 'node'),
  ]
  expect(targetChanges(events).map(({ subject, text, detail }) => `${subject} ${text}: ${detail}`)).toEqual([
    'c booted: node',
    'a started: node',
    'a started: node',
    '2 processes started: node, shop',
  ])
})
