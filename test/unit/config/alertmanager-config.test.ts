import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import {
  parseAlertmanagerConfig,
  type AlertmanagerConfig,
} from '../../../src/config/alertmanager/alertmanager-config.ts'
import { printProblem } from '../../../src/core/schema/problem.ts'

const parse = (yaml: string): AlertmanagerConfig => {
  const { config, problems } = parseAlertmanagerConfig(yaml, 'am.yml')
  expect(problems.map(printProblem)).toEqual([])
  return config!
}
const problems = (yaml: string): string[] => parseAlertmanagerConfig(yaml, 'am.yml').problems.map(printProblem)

const minimal = 'route: {receiver: a}\nreceivers: [{name: a}]\n'

it('prints what it has read, defaults and all, without secrets', () => {
  const config = parse(`
global: { slack_api_url: 'http://slack/secret' }
route:
  receiver: a
  group_by: [alertname]
  routes:
  - { matchers: ['c=~"d|e"', a="b"], group_wait: 10s, continue: true, mute_time_intervals: [nights] }
inhibit_rules: [{ source_match: {a: b}, target_match_re: {c: 'd.*'}, equal: [e] }]
time_intervals:
- name: nights
  time_intervals: [{ times: [{start_time: '00:00', end_time: '06:00'}], weekdays: ['monday:friday', Sunday], days_of_month: ['-3:-1'], months: [june], years: [2026], location: Europe/Berlin }]
receivers:
- name: a
  slack_configs: [{ channel: '#a' }]
`)
  expect(config.yaml).not.toContain('http://slack')
  expect(config.yaml).toContain(`route:
  receiver: a
  group_by:
  - alertname
  continue: false
  routes:
  - matchers:
    - a="b"
    - c=~"d|e"
    mute_time_intervals:
    - nights
    continue: true
    group_wait: 10s
inhibit_rules:
- source_match:
    a: b
  target_match_re:
    c: d.*
  equal:
  - e
`)
  expect(config.yaml).toContain(`time_intervals:
- name: nights
  time_intervals:
  - times:
    - start_time: "00:00"
      end_time: "06:00"
    weekdays: ['monday:friday', sunday]
    days_of_month: ['-3:-1']
    months: ["6"]
    years: ["2026"]
    location: Europe/Berlin
`)
  expect(parse(config.yaml.replace('<secret>', 'http://x/y')).yaml).toBe(config.yaml)
})

it('the way a route inherits is kept: not set, none, all', () => {
  const { route } = parse(`
route: { receiver: a, group_by: [b], routes: [{}, {group_by: []}, {group_by: ['...']}, {group_by: null}] }
receivers: [{name: a}]`)
  expect(route.routes.map(({ groupBy }) => groupBy)).toEqual([null, [], 'all', null])
})

it.each([
  ['', 'am.yml:1:1: no route provided in config'],
  ['receivers: [{name: a}]', 'am.yml:1:1: route: no routes provided'],
  ['route: {}\nreceivers: [{name: a}]', 'am.yml:1:8: route: root route must specify a default receiver'],
  ['route: {receiver: b}\nreceivers: [{name: a}]', 'am.yml:1:9: route.receiver: undefined receiver "b" used in route'],
  [
    'route: {receiver: a, matchers: [a=b]}\nreceivers: [{name: a}]',
    'am.yml:1:22: route.matchers: root route must not have any matchers',
  ],
  [
    'route: {receiver: a, continue: true}\nreceivers: [{name: a}]',
    'am.yml:1:22: route.continue: cannot have continue in root route',
  ],
  [
    'route: {receiver: a, routes: [{active_time_intervals: [x]}]}\nreceivers: [{name: a}]',
    'am.yml:1:56: route.routes[0].active_time_intervals[0]: undefined time interval "x" used in route',
  ],
  [
    'route: {receiver: a, routes: [{matchers: [a]}]}\nreceivers: [{name: a}]',
    'am.yml:1:43: route.routes[0].matchers[0]: bad matcher format: a',
  ],
  [
    'route: {receiver: a, group_by: [b, b]}\nreceivers: [{name: a}]',
    'am.yml:1:36: route.group_by[1]: duplicated label "b" in group_by',
  ],
  [
    'route: {receiver: a, group_interval: 0s}\nreceivers: [{name: a}]',
    'am.yml:1:22: route.group_interval: group_interval cannot be zero',
  ],
  [
    'route: {receiver: a}\nreceivers: [{name: a}, {name: a}]',
    'am.yml:2:25: receivers[1].name: notification config name "a" is not unique',
  ],
  [`${minimal}extra: 1`, 'am.yml:3:1: extra: field extra not found in type config.plain'],
  [`${minimal}time_intervals: [{name: x, time_intervals: [{months: ['0']}]}]`, 'am.yml:3:55: time_intervals[0].time_intervals[0].months[0]: 0 is not a valid month: out of range'], // prettier-ignore
  [`${minimal}event_recorder: {stdout_outputs: [{name: a}, {name: a}]}`, 'am.yml:3:18: event_recorder.stdout_outputs: event_recorder output name "a" is duplicated for type stdout'], // prettier-ignore
  [`${minimal}time_intervals: [{name: x, time_intervals: [{weekdays: [fri]}]}]`, 'am.yml:3:57: time_intervals[0].time_intervals[0].weekdays[0]: fri is not a valid weekday'], // prettier-ignore
  [`${minimal}time_intervals: [{name: x, time_intervals: [{location: Mars}]}]`, 'am.yml:3:56: time_intervals[0].time_intervals[0].location: unknown time zone Mars: use a name such as Europe/Berlin'], // prettier-ignore
])('%s', (yaml, problem) => {
  expect(problems(yaml)).toEqual([problem])
})

it('warns of settings that do not do what they seem to', () => {
  const { warnings } = parse(`
route:
  receiver: a
  group_interval: 10m
  repeat_interval: 15m
  routes: [{matchers: [a=b], continue: true, group_by: [x]}, {matchers: [a=b], group_by: [y]}, {matchers: [a=x y], receiver: b}]
receivers: [{name: a}, {name: b}]`)
  expect(warnings).toEqual([
    expect.stringContaining('write them as {a="x y"}'),
    'am.yml:3:3: notifications repeat every 1200s, not every 900s: groups are looked at once in a group_interval of 600s',
    expect.stringContaining('they share one entry in the notification log'),
  ])
})

it('reads where events go', () => {
  const { eventOutputs, yaml } = parse(`${minimal}event_recorder:
  file_outputs: [{path: events.jsonl}, {name: audit, path: audit.jsonl}]
  stdout_outputs: [{name: console}]
  kafka_outputs: [{name: k, brokers: ['a:9092', b], topic: events}, {name: l, brokers: [c], topic: t, format: protobuf, acks: all, compression: zstd, tls_config: {server_name: c}}]
  webhook_outputs: [{url: 'http://a/?key=b'}, {url: 'http://c', batch: true, batch_max_events: 5, timeout: 1s}]`)
  expect(yaml).not.toContain('key=b')
  expect(eventOutputs).toMatchObject({
    files: [
      { name: '', path: 'events.jsonl' },
      { name: 'audit', path: 'audit.jsonl' },
    ],
    stdouts: ['console'],
    kafkas: [
      {
        name: 'k',
        brokers: ['a:9092', 'b'],
        topic: 'events',
        clientId: 'alertmanager',
        format: 'json',
        acks: 'leader',
        compression: 'none',
        bufferSize: 1024,
        tls: null,
      },
      { name: 'l', format: 'protobuf', acks: 'all', compression: 'zstd', tls: { serverName: 'c' } },
    ],
    webhooks: [
      { url: 'http://a/?key=b', timeoutMs: 10_000, workers: 4, attemptsMax: 3, retryMs: 500, batch: null },
      { url: 'http://c', timeoutMs: 1_000, batch: { eventsMax: 5, bytesMax: 1 << 20, waitMs: 100 } },
    ],
  })
  expect(
    problems(
      `${minimal}event_recorder: {webhook_outputs: [{url: 'http://a', batch_max_events: 5}, {}], file_outputs: [{}]}`,
    ),
  ).toEqual([
    expect.stringContaining('event_recorder webhook batch settings require batch: true'),
    expect.stringContaining('event_recorder webhook output requires a url'),
    expect.stringContaining('event_recorder file output requires a path'),
  ])
  expect(
    problems(
      `${minimal}event_recorder: {kafka_outputs: [{name: a, brokers: [''], acks: some, compression: rar}, {brokers: ['']}]}`,
    ),
  ).toEqual([
    expect.stringContaining('unknown value "some", must be one of none, leader, all'),
    expect.stringContaining('unknown value "rar"'),
    expect.stringContaining('event_recorder kafka output requires a name'),
    expect.stringContaining('event_recorder kafka output requires a topic'),
    expect.stringContaining('event_recorder kafka output requires brokers'),
  ])
})

it('the configuration of the documentation can be used as it stands', () => {
  const page = readFileSync(new URL('../../../docs/alertmanager.md', import.meta.url), 'utf8')
  const { receivers, warnings } = parse(/```yaml\n(global:[^]*?)```/.exec(page)![1]!)
  expect([receivers.map(({ name }) => name), warnings]).toEqual([['team', 'on-call'], []])
})

it('refuses an empty range of times', () => {
  const intervals =
    "time_intervals: [{ name: n, time_intervals: [{ times: [{ start_time: '09:00', end_time: '09:00' }] }] }]"
  expect(problems(minimal + intervals)).toEqual([expect.stringContaining('start time cannot be equal')])
})

it.each(['match_re', 'source_match_re', 'target_match_re'])('%s needs an expression, which may be empty', (key) => {
  const problemsWith = (value: string) => {
    const [routes, rules] = key === 'match_re' ? [`{${key}: {a: ${value}}}`, ''] : ['', `{${key}: {a: ${value}}}`]
    const text = `route: {receiver: r, routes: [${routes}]}\nreceivers: [{name: r}]\ninhibit_rules: [${rules}]`
    return parseAlertmanagerConfig(text, 'alertmanager.yml').problems.map(({ message }) => message)
  }
  for (const value of ['', '~', 'null'])
    expect(problemsWith(value)).toEqual([expect.stringContaining('invalid regexp value')])
  expect(problemsWith("''")).toEqual([])
})
