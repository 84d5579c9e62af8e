// A page gets through: whole Alertmanagers notify mocks that apply the rules of their services.
import { describe, expect, it } from 'vitest'
import { integrationNames } from '../../../../src/alerting/alertmanager/receivers/open.ts'
import { scopedDecisions } from '../../../../src/web/api/alertmanager/scoped-backend.ts'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { Scope } from '../../../../src/core/model/scope.ts'
import type { Mail, OutgoingMail } from '../../../../src/core/ports/mail.ts'
import { notification, notifiedAlert } from '../../../support/alertmanager/notification.ts'
import { receiversOf, serviceWorld, settled } from '../../../support/alertmanager/receiver.ts'
import { serviceRig, type ServiceName } from '../../../support/alertmanager/service-rig.ts'
import { services, slack } from '../../../support/alertmanager/services.ts'

type Rig = Awaited<ReturnType<typeof serviceRig>>
const names = Object.keys(services) as ServiceName[]
const web1 = { instance: 'web1' }
const link = 'http://am/#/alerts?receiver=team'
const plainDecision = expect.stringMatching(/^sent: first notification, as plain text after: ./)

function fallbacks({ metrics }: Rig): Record<string, number> {
  const family = metrics.families().find(({ name }) => name === 'promhive_alertmanager_notification_fallbacks_total')!
  return Object.fromEntries(
    family.samples.filter(({ value }) => value > 0).map(({ labels, value }) => [labels.join(' '), value]),
  )
}

it('every integration has a mock', () =>
  expect([...names, 'email', 'webhook'].sort()).toEqual(integrationNames.toSorted()))

it.each(names)('%s: a temporary refusal is retried before the next flush, with the full message', async (name) => {
  for (const refusal of services[name][0]().temporary) {
    const rig = await serviceRig(name)
    rig.next.push(refusal)
    await rig.fire(web1, {}, 10)
    expect(rig.decisions().slice(1), JSON.stringify(refusal)).toEqual([
      expect.stringMatching(/^failed/),
      'sent: first notification',
    ])
    expect([rig.deliveries.length, fallbacks(rig)]).toEqual([1, {}])
  }
})

describe('the plain form', () => {
  const missing = '{{ .CommonLabels.missing }}'
  const huge = { dump: 'x'.repeat(600_000) }
  const status = (status: number, text = '') => [{ status, text }]

  // A row without a broken rule has a scripted refusal, because we know of no content that passes our limits and is
  // refused
  const refused: [ServiceName, entry: object, annotations?: Record<string, string>, scripted?: ReturnType<typeof status>][] = [
    ['pagerduty', { description: missing }],
    ['pagerduty', { images: [{ src: 'http://grafana/panel.png' }] }],
    ['pagerduty', { routing_key: null, service_key: 'k', description: missing }],
    ['opsgenie', { priority: 'critical', tags: `db,${'t'.repeat(60)}` }],
    ['opsgenie', { responders: [{ name: 'ops', type: 'team' }, { name: missing, type: 'team' }] }],
    ['opsgenie', { details: { dump: '{{ .CommonAnnotations.dump }}' } }, huge],
    ['victorops', {}, {}, status(200, '{"result":"failure","message":"Invalid field"}')],
    ['incidentio', {}, huge],
    ['jira', { priority: 'High' }],
    ['jira', { labels: ['data base'] }],
    ['slack', { pretext: '{{ .CommonAnnotations.dump }}' }, huge],
    ['slack', {}, {}, status(400, 'invalid_attachments')],
    ['mattermost', { type: 'alert' }],
    ['rocketchat', { fields: [{ title: 'Team', value: missing }] }],
    ['rocketchat', { title_link: 'see the wiki' }],
    ['discord', { username: 'Discord alerts' }],
    ['msteams', {}, {}, status(400, 'Summary or Text is required.')],
    ['msteamsv2', {}, {}, status(200, 'Microsoft Teams endpoint returned HTTP error 400')],
    ['webex', { message: missing }],
    ['telegram', { message: missing }],
    ['pushover', { priority: 'critical' }],
    ['pushover', { retry: '10s', expire: '24h' }],
    ['sns', { attributes: { team: missing } }],
    ['wechat', { message: missing, message_type: 'markdown' }],
    ['dingtalk', {}, { runbook: 'https://unsafe.example/' }],
    ['googlechat', { message: missing }],
  ] // prettier-ignore

  it('is tested for every service', () => expect(new Set(refused.map(([name]) => name))).toEqual(new Set(names)))

  it.each(refused)(
    '%s gets it once, in the place of a refused message (row %#)',
    async (name, entry, annotations = {}, scripted = []) => {
      const usual = await serviceRig(name)
      const rig = await serviceRig(name, entry)
      rig.next.push(...scripted)
      await usual.fire(web1)
      await rig.fire(web1, annotations, 200)
      const [{ destination, incident }] = usual.deliveries as [Rig['deliveries'][0]]
      expect(rig.deliveries).toEqual([
        expect.objectContaining({ destination, ...(incident !== undefined && { incident }) }),
      ])
      // incident.io makes the text and the link from the alerts itself
      const parts =
        name === 'incidentio'
          ? ['firing', 'Down', 'web1', 'http://am']
          : ['[FIRING:1]', 'alertname=Down', 'instance=web1', link]
      for (const part of parts) expect(rig.deliveries[0]!.text).toContain(part)
      expect(rig.decisions()).toContainEqual(plainDecision)
      expect(fallbacks(rig)).toEqual({ [`integration ${name} reason refused`]: 1 })
      expect(rig.errors).toEqual(['The full notification could not be sent; plain text was sent instead'])
    },
  )

  it.each(names)('%s accepts it for a large group with long labels and control characters', async (name) => {
    const labels = Object.fromEntries(
      Array.from({ length: 60 }, (_, i) => [`a${i}`, `<b>_\n\u0000😀${'ü'.repeat(300)}`]),
    )
    const alerts = Array.from({ length: 30 }, (_, i) => notifiedAlert({ labels: { ...labels, instance: `web${i}` } }))
    const [open, entry] = services[name]
    const good = { status: 200, text: '{"access_token":"t","issues":[]}' }
    const refusal = { status: 400, text: '' }
    const first = { jira: [good, refusal, good], wechat: [good, { status: 200, text: '{"errcode":45002}' }] }[
      name as string
    ] ?? [refusal]
    const { clock, requests, parts } = serviceWorld([...first, good], ['svc', 'api.pushover.net'])
    await settled(
      clock,
      receiversOf({ [`${name}_configs`]: [entry] }, {}, parts)[0]!.send(notification({ alerts }), new Cancel()),
    )
    expect(requests).toHaveLength(first.length + 1)
    const { line, body } = requests.at(-1)!
    const texts: string[] = []
    open().respond({ method: 'POST', url: new URL(line.split(' ')[1]!), body }, ({ text }) => texts.push(text))
    expect(texts).toEqual([
      expect.stringMatching(name === 'incidentio' ? /firing.*Down/s : /FIRING:30.*Down.*http:\/\/am\/#\/alerts/s),
    ])
  })

  it('resolves the incident that it has opened', async () => {
    const rig = await serviceRig('pagerduty', { images: [{ src: 'http://grafana/panel.png' }], severity: 'critical' })
    await rig.fire(web1)
    await rig.resolve(web1)
    const [opened, closed] = rig.deliveries
    expect([opened!.text, closed!.text]).toEqual([
      expect.stringMatching(/trigger.*critical/s),
      expect.stringContaining('resolve\n'),
    ])
    expect(closed!.incident).toBe(opened!.incident)
  })

  it('keeps the attributes by which subscriptions of SNS filter', async () => {
    const rig = await serviceRig('sns', { attributes: { team: missing, host: '{{ .CommonLabels.instance }}' } })
    await rig.fire(web1)
    expect(rig.bodies.at(-1)).toMatch(/entry\.1\.Name=host&[^&]*&[^&]*StringValue=web1&MessageDedup/)
  })

  const mistake = '{{ .Nothing }}'
  it.each<[ServiceName, object]>([
    ['slack', { text: mistake }],
    ['slack', { title: mistake }],
    ['pagerduty', { description: mistake }],
    ['jira', { labels: [mistake] }],
    ['opsgenie', { responders: [{ name: mistake, type: 'team' }] }],
    ['sns', { attributes: { [mistake]: 'x' } }],
    ['dingtalk', { at_mobiles: [mistake] }],
    ['telegram', { message: mistake }],
  ])('%s gets it if a template fails: %j', async (name, entry) => {
    const rig = await serviceRig(name, entry)
    await rig.fire(web1)
    for (const part of ['[FIRING:1]', 'Down', 'instance=web1', link]) expect(rig.deliveries[0]!.text).toContain(part)
    expect(rig.decisions()).toContainEqual(expect.stringMatching(/^sent: .*as plain text after: .*Nothing/))
    expect(fallbacks(rig)).toEqual({ [`integration ${name} reason templateError`]: 1 })
  })

  it('goes nowhere if the template of the destination fails', async () => {
    const rig = await serviceRig('slack', { channel: mistake })
    await rig.fire()
    expect([rig.bodies, rig.decisions().at(-1)]).toEqual([
      [],
      expect.stringMatching(/^failed: cannot execute template/),
    ])
  })

  it.each<[ServiceName | 'webhook', object, ReturnType<typeof status>]>([
    ['webhook', { url: 'http://svc/' }, status(400)],
    ['webhook', { url: 'http://svc/' }, status(408)],
    ['pagerduty', {}, status(401)],
    ['discord', {}, status(404)],
    ['slack', {}, status(200, 'channel_not_found')],
    ['dingtalk', {}, status(200, '{"errcode":400101}')],
    ['jira', {}, status(400, 'the search is invalid')],
  ])('%s does not get it, nor a retry (row %#)', async (name, entry, scripted) => {
    const rig = await serviceRig(name, entry)
    rig.next.push(...scripted)
    await rig.fire({}, {}, 30)
    expect([rig.bodies.length, rig.decisions().at(-1)]).toEqual([1, expect.stringMatching(/^failed/)])
  })

  it('leaves the first refusal as the reason if it is refused too, and is retried after a temporary failure', async () => {
    const rig = await serviceRig('discord', { username: 'Discord' })
    rig.next.push(...status(400, 'first'), ...status(400, 'second'), ...status(400), ...status(503))
    await rig.fire()
    expect(rig.decisions().slice(1)).toEqual([
      'failed: unexpected status code 400: first',
      'failed: unexpected status code 503',
      plainDecision,
    ])
  })
})

it.each([
  ['page', 'error'],
  ['Critical\n', 'critical'],
  ['info', 'info'],
])('PagerDuty gets the full event for the severity %j, with %s', async (severity, sent) => {
  const rig = await serviceRig('pagerduty', { severity: '{{ .CommonLabels.severity }}' })
  await rig.fire({ severity })
  expect(rig.bodies.map((body) => JSON.parse(body).payload)).toMatchObject([
    { severity: sent, custom_details: { num_firing: 1 } },
  ])
})

it('Jira never gets an issue without its security level', async () => {
  const rig = await serviceRig('jira', { fields: { security: { name: 'Staff' }, team: 'db' } })
  rig.next.push(
    { status: 200, text: '{}' },
    { status: 400, text: '{"errors":{"security":"invalid","team":"invalid"}}' },
  )
  await rig.fire({}, {}, 5)
  expect(Object.keys(JSON.parse(rig.bodies[3]!).fields)).toEqual([
    'description',
    'issuetype',
    'labels',
    'project',
    'security',
    'summary',
  ])
})

it('Jira gets a summary of one line', async () => {
  const rig = await serviceRig('jira')
  await rig.fire({ error: 'exit status 1\r\nsee the log' })
  expect([rig.deliveries[0]!.text, fallbacks(rig)]).toEqual([
    expect.stringContaining('[FIRING:1] Down (exit status 1 see the log)'),
    {},
  ])
})

it.each([
  { parse_mode: 'Markdown' },
  { parse_mode: 'MarkdownV2' },
  { message: '<br>{{ template "telegram.default.message" . }}' },
])('Telegram gets the whole text without formatting if it refuses the markup: %j', async (entry) => {
  const rig = await serviceRig('telegram', entry)
  await rig.fire({ job: 'node_exporter' }, { summary: 'a < b' })
  expect(rig.deliveries).toMatchObject([{ text: expect.stringMatching(/job = node_exporter.*summary = a < b/s) }])
  expect([rig.bodies.length, fallbacks(rig)]).toEqual([2, { 'integration telegram reason refused': 1 }])
})

it('Telegram: a group that has become a supergroup is still notified', async () => {
  const rig = await serviceRig('telegram', { chat_id: -1 })
  await rig.fire()
  expect(rig.deliveries).toMatchObject([{ destination: '-1001' }])
})

describe('Slack', () => {
  it.each(['update_message', 'post_updates_to_thread'])(
    'with %s, a deleted message is replaced, and the new one followed',
    async (key) => {
      const messages = new Map()
      const rig = await serviceRig('slack', { [key]: true }, { service: slack(messages) })
      await rig.fire(web1)
      messages.clear()
      await rig.fire({ instance: 'db1' })
      await rig.fire({ instance: 'db2' })
      const targets = rig.bodies
        .map((body) => JSON.parse(body))
        .map(({ channel, ts, thread_ts }) => ts ?? thread_ts ?? channel)
      expect([targets, rig.deliveries.length]).toEqual([['ops', '1.0', 'ops', '2.0'], 3])
    },
  )

  it('an update leaves nothing of a message in the other form', async () => {
    const rig = await serviceRig('slack', { update_message: true, pretext: '{{ .CommonAnnotations.dump }}' })
    await rig.fire(web1)
    await rig.fire(web1, { dump: 'x'.repeat(200_000) }, 0)
    await rig.fire({ instance: 'db1' }, { dump: 'x'.repeat(200_000) })
    await rig.fire({ instance: 'db2' })
    const counts = rig.deliveries.map(({ text }) => [...new Set(text.match(/FIRING:\d/g))])
    expect([counts, fallbacks(rig)]).toEqual([
      [['FIRING:1'], ['FIRING:2'], ['FIRING:3']],
      { 'integration slack reason refused': 1 },
    ])
  })
})

describe('a FIFO topic of SNS', () => {
  it('delivers updates, repeats, resolutions, and an alert that fires again', async () => {
    const rig = await serviceRig('sns', { message: 'always the same' }, { route: { repeat_interval: '90s' } })
    await rig.fire(web1, {}, 300)
    await rig.resolve(web1)
    await rig.fire(web1, {}, 5)
    await rig.fire({ instance: 'db1' })
    expect([rig.bodies.length, rig.deliveries.length]).toEqual([6, 6])
  })

  it('gets the same id from a retry and from a peer, and another one from another entry', async () => {
    const { clock, requests, parts } = serviceWorld([{ status: 200 }], ['svc'])
    const entry = { ...services.sns[1], message: '{{ now }} {{ .ExternalURL }}' }
    const [one, other] = receiversOf({ sns_configs: [entry, services.sns[1]] }, {}, parts)
    await settled(clock, one!.send(notification(), new Cancel()))
    await settled(clock, one!.send(notification({ externalUrl: 'http://peer', nowMs: 1 }), new Cancel()))
    await settled(clock, other!.send(notification(), new Cancel()))
    const [first, again, third] = requests.map(({ body }) => new URLSearchParams(body).get('MessageDeduplicationId'))
    expect([again === first, third === first]).toEqual([true, false])
  })
})

describe('markup in labels', () => {
  const path = '<!channel> <!here|x> @channel @all @here @everyone <@all> <users/all>'
  const subject = '{{ template "__subject" . }}'
  const list = '{{ template "__text_alert_list" .Alerts }}'

  it.each<[ServiceName, key: string, template: string]>([
    ['slack', 'text', list],
    ['mattermost', 'text', '{{ template "mattermost.default.text" . }}'],
    ['rocketchat', 'message_text', subject],
    ['discord', 'content', subject],
    ['webex', 'message', list],
    ['googlechat', 'message', '{{ template "googlechat.default.message" . }}'],
  ])('%s: nobody is mentioned by default templates, or by plain text', async (name, key, template) => {
    const rigs = await Promise.all(
      [template, '{{ .Nothing }}', template].map((text) => serviceRig(name, { [key]: text })),
    )
    rigs[2]!.next.push({ status: 400 })
    for (const rig of rigs) {
      await rig.fire({ path, '@all': 'name' })
      expect(rig.deliveries).toMatchObject([{ text: expect.stringContaining('everyone') }])
      expect(rig.deliveries[0]!.mentionsEverybody).toBeFalsy()
    }
  })

  it("users' own templates, and annotations in Alertmanager's, may mention and format", async () => {
    const own = await serviceRig('slack', { text: '{{ .CommonLabels.notify }}' })
    await own.fire({ notify: '<!here>' })
    expect(own.deliveries).toMatchObject([{ mentionsEverybody: true }])
    const rig = await serviceRig('mattermost')
    await rig.fire(
      { owner: 'ops@all.example', query: 'a*b <c> @allison' },
      { summary: '**down**, @channel [wiki](http://wiki)' },
    )
    for (const part of ['ops@all.example', 'a*b <c> @allison', '**down**, @channel [wiki](http://wiki)'])
      expect(rig.deliveries[0]!.text).toContain(part)
  })

  it('jira: only annotations have wiki markup', async () => {
    const rig = await serviceRig('jira')
    await rig.fire({ path: '[a|http://b] \\[~ann] {code}' }, { summary: '[wiki|http://wiki]' })
    expect(rig.deliveries[0]!.text).toContain('path = \\[a|http://b] \\\u200b\\[~ann] \\{code}')
    expect(rig.deliveries[0]!.text).toContain('summary = [wiki|http://wiki]')
  })

  const value =
    '<https://example.org|Runbook> [Runbook](https://example.org) *a* node_exporter a < b http://kibana/?_g=*'
  it.each<[ServiceName, string]>([
    [
      'googlechat',
      '<·https://example.org|Runbook> [Runbook](https://example.org) ·*·a·*· node_exporter a < b http://kibana/?_g=*',
    ],
    [
      'dingtalk',
      '\\<https://example.org|Runbook> \\[Runbook\\](https://example.org) \\*a\\* node_exporter a < b http://kibana/?_g=*',
    ],
  ])('%s shows labels and annotations as text', async (name, expected) => {
    const rig = await serviceRig(name)
    await rig.fire({ path: value }, { summary: value })
    const text = rig.deliveries[0]!.text.replaceAll('\u200b', '·')
    for (const field of ['path', 'summary']) expect(text).toContain(`${field} = ${expected}`)
  })

  it.each<[ServiceName, string]>([
    ['slack', '&lt;https://example.org|Runbook&gt; [Runbook](https://example.org) *a* node_exporter a &lt; b'],
    ...(['mattermost', 'rocketchat', 'discord', 'msteamsv2'] as const).map((name): [ServiceName, string] => [
      name,
      '<·https://example.org|Runbook> [Runbook]·(https://example.org) *a* node_exporter a < b',
    ]),
  ])('%s: a label hides no link behind a text', async (name, expected) => {
    const rig = await serviceRig(name)
    await rig.fire({ path: value })
    expect(rig.deliveries[0]!.text.replaceAll('\u200b', '·')).toContain(expected)
    expect(rig.deliveries[0]!.text).not.toContain('<https')
  })
})

describe('mail', () => {
  /** A server whose replies to RCPT and to the data are codes. It fails as the adapter does in its own tests. */
  async function mailRig(rcpt: (address: string) => number, entry = {}, route = {}, data = (_: OutgoingMail) => 250) {
    const got: string[] = []
    const mails: OutgoingMail[] = []
    const mail: Mail = {
      async send(one) {
        const {
          2: accepted = [],
          4: deferred = [],
          5: refused = [],
        } = Object.groupBy(one.to.split(', '), (to) => Math.floor(rcpt(to) / 100))
        if (accepted.length === 0)
          throw new PromhiveError('UNAVAILABLE', 'no recipients', { recipients: { refused, deferred } })
        if (data(one) !== 250) throw new PromhiveError('UNAVAILABLE', 'Message failed', { isContent: data(one) >= 500 })
        mails.push(one)
        got.push(
          ...accepted.map(
            (to) => `${to} ${/FIRING:\d|RESOLVED/.exec(Object.fromEntries(one.headers)['Subject']!)![0]}`,
          ),
        )
        return { refused, deferred }
      },
    }
    const rig = await serviceRig(
      'email',
      { smarthost: 'mail:25', from: 'am@x', to: 'archive@x, oncall@x', ...entry },
      { mail, route },
    )
    return { ...rig, got, mails }
  }

  it.each([1, 12])(
    'a recipient that is deferred %d times gets the mail, and the other one gets it once',
    async (times) => {
      const rig = await mailRig((to) => (to === 'oncall@x' && times-- > 0 ? 451 : 250))
      await rig.fire({}, {}, 300)
      expect(rig.got).toEqual(['archive@x FIRING:1', 'oncall@x FIRING:1'])
      expect(rig.mails[1]!.headers).toContainEqual(['To', 'archive@x, oncall@x'])
      expect(rig.decisions()).toContain('failed: the mail server has deferred oncall@x')
    },
  )

  it.each([[[550]], [[451, 550]]])('the replies %j are final', async (replies) => {
    const rig = await mailRig((to) => (to === 'oncall@x' ? (replies.shift() ?? 250) : 250))
    await rig.fire({}, {}, 300)
    expect([rig.got, rig.errors]).toEqual([['archive@x FIRING:1'], ['The mail server refused some of the recipients']])
  })

  const fullMailbox = (to: string): number => (to === 'oncall@x' ? 452 : 250)

  it('a full mailbox does not keep changes, repeats or the resolution from the others', async () => {
    const rig = await mailRig(fullMailbox, {}, { repeat_interval: '10m' })
    await rig.fire(web1)
    await rig.fire({ instance: 'db1' }, {}, 700)
    expect(rig.got).toEqual(['archive@x FIRING:1', 'archive@x FIRING:2', 'archive@x FIRING:2'])
    await rig.resolve(web1)
    await rig.resolve({ instance: 'db1' })
    expect(rig.got.slice(3)).toEqual(['archive@x FIRING:1', 'archive@x RESOLVED'])
  })

  it('those who have the resolution are notified if the alert fires again while another recipient is deferred', async () => {
    let isFull = false
    const rig = await mailRig((to) => (isFull ? fullMailbox(to) : 250))
    await rig.fire(web1)
    isFull = true
    await rig.resolve(web1)
    await rig.fire(web1, {}, 300)
    expect(rig.got.slice(2)).toEqual(['archive@x RESOLVED', 'archive@x FIRING:1'])
  })

  it('a recipient that is deferred for an hour is given up', async () => {
    const rig = await mailRig(fullMailbox, {}, { group_interval: '10m' })
    await rig.fire({}, {}, 4000)
    expect([rig.got, rig.decisions().at(-1)]).toEqual([['archive@x FIRING:1'], 'sent: first notification'])
    expect(rig.errors.at(-1)).toContain('giving up')
  })

  it.each([
    ['the server refuses the content', {}, 554],
    ['the template of a header fails', { headers: { 'X-Team': '{{ .Nothing }}' } }, 250],
  ])('is plain if %s', async (_, entry, reply) => {
    const threading = { enabled: true, thread_by_date: 'none' }
    const rig = await mailRig(
      () => 250,
      { ...entry, threading },
      {},
      ({ html }) => (html === '' ? 250 : reply),
    )
    await rig.fire(web1)
    expect(rig.got).toEqual(['archive@x FIRING:1', 'oncall@x FIRING:1'])
    expect(rig.mails[0]!.text).toContain(`firing: alertname=Down, instance=web1\n${link}\n`)
    expect(rig.mails[0]!.headers.map(([name]) => name)).toEqual(['Subject', 'To', 'From', 'References', 'In-Reply-To'])
    expect(rig.decisions()).toContainEqual(plainDecision)
  })
})

it.each([
  { name: 'a notification sent as plain text', refusals: 1, kind: 'sent', shown: 'first notification, as plain text' },
  { name: 'a failed notification', refusals: 2, kind: 'failed', shown: '' },
])('only those who may see all alerts get the error of $name', async ({ refusals, kind, shown }) => {
  const rig = await serviceRig('googlechat')
  rig.next.push(...Array.from({ length: refusals }, () => ({ status: 400, text: 'invalid text: zebra' })))
  await rig.fire({ team: 'shop' }, {}, 0)
  await rig.fire({ team: 'bank', customer: 'zebra' }, {}, 5)
  const seenBy = (teams: string): string[] =>
    [...scopedDecisions(rig.allDecisions(), new Scope([{ name: 'team', kind: '=~', value: teams }]))].flatMap(
      ([, decisions]) => decisions.flatMap((decision) => (decision.kind === kind ? decision.why : [])),
    )
  expect([seenBy('shop'), seenBy('shop|bank')]).toEqual([[shown], [expect.stringContaining('zebra')]])
})
