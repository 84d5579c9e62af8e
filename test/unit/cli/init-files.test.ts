import { expect, it } from 'vitest'
import { templateData } from '../../../src/alerting/alertmanager/templates/data.ts'
import { openTemplates } from '../../../src/alerting/alertmanager/templates/templates.ts'
import { sampleNotification } from '../../../src/cli/amtool/templates.ts'
import { askForDestinations, destinationsOf } from '../../../src/cli/init/destinations.ts'
import { alertmanagerFile } from '../../../src/cli/init/alertmanager-file.ts'
import { serveFlags } from '../../../src/cli/init/setup.ts'
import { parseAlertmanagerConfig } from '../../../src/config/alertmanager/alertmanager-config.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'

it('gives Slack the summary of each alert', () => {
  const { config } = parseAlertmanagerConfig(
    alertmanagerFile(destinationsOf({ slack: 'http://127.0.0.1:1/' })),
    'alertmanager.yml',
  )
  const { templates } = openTemplates([], simulatedClock(0))
  const { text } = templates.text(config.receivers[0].slack_configs[0].text, templateData(sampleNotification(0)))
  expect(text).toBe('firing: a.example.com does not answer\nresolved: b.example.com does not answer\n')
})

it.each([
  ['slack', ['title', 'fallback', 'text'], '&lt;!channel&gt; &amp; [a](http://b)'],
  ['msteamsv2', ['title'], '<!channel> & [a] (http://b)'],
])('%s shows the markup of a label as text, also within a summary', (name, keys, expected) => {
  const url = 'http://127.0.0.1:1/'
  const value = '<!channel> & [a](http://b)'
  const { config } = parseAlertmanagerConfig(
    alertmanagerFile(destinationsOf({ slack: url, teams: url })),
    'alertmanager.yml',
  )
  const { templates } = openTemplates([], simulatedClock(0))
  const sample = sampleNotification(0)
  for (const annotations of [[], ['summary', value]]) {
    const data = templateData({
      ...sample,
      alerts: [{ ...sample.alerts[0], labels: ['instance', value], annotations }],
    })
    for (const key of keys)
      expect(templates.text(config.receivers[0][`${name}_configs`][0][key], data).text).toContain(expected)
  }
})

it('names machine and fault in each title, and gives PagerDuty the severity', () => {
  const url = 'http://127.0.0.1:1/'
  const destinations = destinationsOf({
    email: 'a@example.org',
    slack: url,
    discord: url,
    teams: url,
    pagerduty: 'key',
  })
  const [receiver] = parseAlertmanagerConfig(alertmanagerFile(destinations), 'alertmanager.yml').config.receivers
  const { templates } = openTemplates([], simulatedClock(0))
  const sample = sampleNotification(0)
  const [firing, resolved] = sample.alerts
  const fill = (text, ...alerts) => templates.text(text, templateData({ ...sample, alerts })).text
  const [pager] = receiver.pagerduty_configs
  const titles = ['slack', 'discord', 'msteamsv2'].map((name) => receiver[`${name}_configs`][0].title)
  for (const title of [...titles, receiver.email_configs[0].headers.Subject, pager.description]) {
    expect(fill(title, resolved, firing)).toBe('[FIRING] a.example.com does not answer')
    expect(fill(title, resolved, resolved)).toBe('[RESOLVED] b.example.com does not answer (1 of 2 alerts)')
    expect(fill(title, { ...firing, labels: ['alertname', 'Hot', 'instance', 'db'], annotations: [] })).toBe(
      '[FIRING] Hot db',
    )
  }
  const labelSets = [['severity', 'critical'], ['severity', 'warning'], ['severity', 'page'], []]
  expect(labelSets.map((labels) => fill(pager.severity, { ...firing, labels }))).toEqual([
    'critical',
    'warning',
    'error',
    'error',
  ])
})

it.each([
  ['mail:25', 'mail:25'],
  ['2001:db8::25', '[2001:db8::25]:587'],
  ['[2001:db8::25]', '[2001:db8::25]:587'],
  ['[2001:db8::25]:465', '[2001:db8::25]:465'],
])('takes the mail server %s as %s', async (server, smarthost) => {
  const lines = ['email', 'a@example.org', server]
  const ask = async (_, otherwise = '') => lines.shift() ?? otherwise
  const [{ options }] = await askForDestinations({ ask, askSecret: ask }, new Map())
  expect(options.smarthost).toBe(smarthost)
})

it('keeps the answers of a failed attempt', async () => {
  const answers = new Map()
  const attempt = async (...lines) => {
    const ask = async (_, otherwise = '') => lines.shift() || otherwise
    return (await askForDestinations({ ask, askSecret: ask }, answers))[0].options
  }
  const first = await attempt('email', 'a@example.org', 'typo', 'kim', 'secret')
  expect(await attempt('', '', 'mail')).toEqual({ ...first, smarthost: 'mail:587', auth_password: 'secret' })
  expect(await attempt('', 'b@example.org', '', '-')).toEqual({
    to: 'b@example.org',
    from: 'b@example.org',
    smarthost: 'mail:587',
  })
})

it.each([
  {
    name: 'on loopback takes silences',
    address: '127.0.0.1:9090',
    externalUrl: 'http://127.0.0.1:9090',
    password: null,
    takesSilences: true,
  },
  {
    name: 'behind a proxy takes no silences without a password',
    address: '127.0.0.1:9090',
    externalUrl: 'https://proxy.example',
    password: null,
    takesSilences: false,
  },
  {
    name: 'on the network takes no silences without a password',
    address: ':9090',
    externalUrl: 'http://monitor:9090',
    password: null,
    takesSilences: false,
  },
  {
    name: 'with a password takes silences',
    address: ':9090',
    externalUrl: 'http://monitor:9090',
    password: 'secret',
    takesSilences: true,
  },
])('a server $name', ({ address, externalUrl, password, takesSilences }) => {
  const flags = serveFlags({ address, externalUrl, password, alertmanagerAddress: '127.0.0.1:9093' }, '.').flat()
  expect(flags.includes('--web.enable-silences')).toBe(takesSilences)
  expect(flags.includes('--web.enable-target-editing')).toBe(takesSilences)
  expect(flags).toContain('--alertmanager.silences.send-resolved')
  expect(flags).toContain('--alertmanager.notify.retry-for=72h')
})

it.each([
  { name: 'on for a service with a password', isService: true, password: 'secret', count: 3 },
  { name: 'off without a password', isService: true, password: null, count: 0 },
  { name: 'limited to dashboards without a service', isService: false, password: 'secret', count: 1 },
  { name: 'off without a service and a password', isService: false, password: null, count: 0 },
])('backups and editing are $name', ({ isService, password, count }) => {
  const flags = serveFlags(
    { isService, password, address: ':1', externalUrl: 'http://a', alertmanagerAddress: ':2' },
    '.',
  ).flat()
  expect(flags.filter((flag) => /-api$|dashboard-editing$/.test(flag))).toHaveLength(count)
})

it("links to the alert in the title, or to the list if it is another server's", () => {
  const { config } = parseAlertmanagerConfig(
    alertmanagerFile(destinationsOf({ slack: 'http://127.0.0.1:1/' })),
    'alertmanager.yml',
  )
  const { templates } = openTemplates([], simulatedClock(0))
  const sample = { ...sampleNotification(0), externalUrl: 'http://a/graphs', receiver: 'team' }
  const linkOf = (generatorUrl) => {
    const alerts = [
      sample.alerts[1],
      { ...sample.alerts[0], labels: ['alertname', 'Down', 'instance', 'b?c=1&d e'], generatorUrl },
    ]
    return templates.text(config.receivers[0].slack_configs[0].title_link, templateData({ ...sample, alerts })).text
  }
  expect(linkOf('http://a/graphs/graph?g0.expr=up')).toBe(
    `http://a/graphs/alert?alertname=Down&instance=b%3Fc%3D1%26d+e&__at=${sample.alerts[0].startsAt.ms}`,
  )
  expect(linkOf('http://other/graph?g0.expr=up')).toBe('http://a/graphs/#/alerts?receiver=team')
})

it.each([
  ['discord', 'message'],
  ['msteamsv2', 'text'],
])('begins the message for %s with a link to the incident', (integration, key) => {
  const file = alertmanagerFile([{ integration, options: { webhook_url: 'http://127.0.0.1:1/' } }])
  const template = parseAlertmanagerConfig(file, 'alertmanager.yml').config.receivers[0][`${integration}_configs`][0][
    key
  ]
  const sample = { ...sampleNotification(0), externalUrl: 'http://a' }
  const alerts = [
    { ...sample.alerts[0], labels: ['alertname', 'Down (eu)'], generatorUrl: 'http://a/graph?g0.expr=up' },
  ]
  const { text } = openTemplates([], simulatedClock(0)).templates.text(template, templateData({ ...sample, alerts }))
  expect(text.split('\n')[0]).toBe(
    `[Open the incident](http://a/alert?alertname=Down+%28eu%29&__at=${alerts[0].startsAt.ms})`,
  )
  expect(text).toContain('Alerts Firing')
})

it('the status hides the topic of ntfy', () => {
  const file = alertmanagerFile(destinationsOf({ ntfy: 'http://127.0.0.1:1/k3q9x7v2' }))
  const { yaml } = parseAlertmanagerConfig(file, 'alertmanager.yml').config
  expect([file.includes('k3q9x7v2'), yaml.includes('k3q9x7v2')]).toEqual([true, false])
  expect(yaml).toContain('topic: <secret>')
})
