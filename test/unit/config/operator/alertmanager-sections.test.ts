// What an AlertmanagerConfig adds to alertmanager.yml.
import { expect, it } from 'vitest'
import { parseAlertmanagerConfig } from '../../../../src/config/alertmanager/alertmanager-config.ts'
import { alertmanagerSections } from '../../../../src/config/operator/alertmanager-sections.ts'
import { withSections } from '../../../../src/server/alertmanager/kubernetes-configs.ts'

const assets = {
  secret({ name, key }) {
    if (name === 'none') throw new Error('Secret shop/none does not exist')
    return `http://${name}/${key}`
  },
  configMap: ({ name, key }) => `${name}/${key}`,
}
const secret = { name: 's', key: 'k' }
const sections = (spec, isEnforced = true) =>
  alertmanagerSections({ namespace: 'shop', name: 'team', spec }, isEnforced, assets)
const receiver = (kind, entry) =>
  sections({ route: { receiver: 'r' }, receivers: [{ name: 'r', [kind]: [entry] }] }).receivers[0]

it('routes see alerts of their namespace, and let them go on', () => {
  const route = {
    receiver: 'r',
    groupBy: ['job'],
    groupWait: '1s',
    matchers: [{ name: 'a', value: 'x|y', regex: true }],
    muteTimeIntervals: ['night'],
    routes: [{ receiver: 'b', matchers: [{ name: 'a.b', value: '"', matchType: '!=' }] }],
  }
  expect(JSON.parse(JSON.stringify(sections({ route }).routes))).toEqual([
    {
      receiver: 'shop/team/r', group_by: ['job'], group_wait: '1s', matchers: ['a=~"x|y"', 'namespace="shop"'], continue: true, mute_time_intervals: ['shop/team/night'],
      routes: [{ receiver: 'shop/team/b', matchers: ['"a.b"!="\\""'], routes: [] }],
    },
  ]) // prettier-ignore
  expect(sections({ route }, false).routes[0].matchers).toEqual(['a=~"x|y"'])
  const inhibitRules = [
    { sourceMatch: [{ name: 's', value: '1' }], targetMatch: [{ name: 'namespace', value: 'shop' }], equal: ['job'] },
  ]
  expect(sections({ inhibitRules }).inhibitRules).toEqual([
    { source_matchers: ['s="1"', 'namespace="shop"'], target_matchers: ['namespace="shop"'], equal: ['job'] },
  ])
})

it.each([
  ['slackConfigs', { apiURL: secret, titleLink: 'x', text: '', fields: [{ title: 'a', value: 'b' }] }, { api_url: 'http://s/k', title_link: 'x', fields: [{ title: 'a', value: 'b' }] }],
  ['discordConfigs', { apiURL: secret }, { webhook_url: 'http://s/k' }],
  ['webhookConfigs', { urlSecret: secret, httpConfig: { proxyURL: 'http://p', authorization: { credentials: secret } } }, { url: 'http://s/k', http_config: { proxy_url: 'http://p', authorization: { type: 'Bearer', credentials: 'http://s/k' } } }],
  ['pagerdutyConfigs', { routingKey: secret, details: [{ key: 'aB', value: 'c' }], pagerDutyLinkConfigs: [{ href: 'h', alt: 't' }] }, { routing_key: 'http://s/k', details: { aB: 'c' }, links: [{ href: 'h', text: 't' }] }],
  ['emailConfigs', { to: 'a@b', html: '', requireTLS: false, headers: [{ key: 'Subject', value: 's' }], tlsConfig: { ca: { configMap: secret } } }, { to: 'a@b', html: '', require_tls: false, headers: { Subject: 's' }, tls_config: { ca: 's/k' } }],
  ['snsConfigs', { topicARN: 't', attributes: { someKey: 'v' }, sigv4: { accessKey: secret, roleArn: 'r' } }, { topic_arn: 't', attributes: { someKey: 'v' }, sigv4: { access_key: 'http://s/k', role_arn: 'r' } }],
])('%s have the names of the file', (kind, entry, expected) => {
  expect(receiver(kind, entry)).toEqual({ name: 'shop/team/r', [kind.replace('Configs', '_configs')]: [expected] })
}) // prettier-ignore

it('says where a Secret is missing', () => {
  const entry = { apiURL: { name: 'none', key: 'k' } }
  expect(() => receiver('slackConfigs', entry)).toThrow(
    'receivers[0].slackConfigs[0]: apiURL: Secret shop/none does not exist',
  )
})

it('stands before what the file says', () => {
  const file = `
route: { receiver: own, routes: [{ receiver: own, matchers: [a=b] }] }
receivers: [{ name: own }]
mute_time_intervals: [{ name: weekend, time_intervals: [{ weekdays: [sunday] }] }]`
  const added = sections({
    route: { receiver: 'r', muteTimeIntervals: ['night'] },
    receivers: [{ name: 'r', slackConfigs: [{ apiURL: secret, channel: '#c' }] }],
    muteTimeIntervals: [{ name: 'night', timeIntervals: [{ times: [{ startTime: '22:00', endTime: '23:00' }], weekdays: ['Monday'], daysOfMonth: [{ start: 1, end: 5 }], months: ['January:march'], years: ['2026'] }] }],
  }) // prettier-ignore
  const { config, problems } = parseAlertmanagerConfig(withSections(file, [added]), 'a.yml')
  expect(problems).toEqual([])
  expect(config.route.routes.map((route) => route.receiver)).toEqual(['shop/team/r', 'own'])
  expect([...config.timeIntervals.keys()].toSorted()).toEqual(['shop/team/night', 'weekend'])
  expect(withSections(file, [])).toBe(file)
})
