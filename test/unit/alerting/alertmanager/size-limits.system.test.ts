// Notifications that are too long for their service, and failures that services report with status 200.
import { expect, it } from 'vitest'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { notification, notifiedAlert } from '../../../support/alertmanager/notification.ts'
import { receiversOf, serviceWorld, settled } from '../../../support/alertmanager/receiver.ts'

const good = {
  status: 200,
  headers: { 'content-type': 'application/json' },
  text: '{"ok":true,"success":true,"errcode":0,"access_token":"t"}',
}
const alertsOf = (count, padding = 20, status = 'firing') =>
  Array.from({ length: count }, (_, i) =>
    notifiedAlert({
      status,
      labels: { instance: `host-${i}.` },
      annotations: { note: `${i} <ü😀${'x'.repeat(padding)}` },
    }),
  )

async function send(name, options, alerts, responses = [good]) {
  const { clock, requests, parts } = serviceWorld(responses, ['svc', 'api.pushover.net'])
  const [receiver] = receiversOf({ [`${name}_configs`]: [options] }, {}, parts)
  const result = await settled(clock, receiver!.send(notification({ alerts }), new Cancel()))
  const { line, body } = requests.at(-1)!
  const form = new URLSearchParams(body === '' ? line.split('?')[1] : body)
  return { result, requests, body, sent: body.startsWith('{') ? JSON.parse(body) : Object.fromEntries(form) }
}

const characters = (text) => Array.from(text).length
const bytes = (text) => Buffer.byteLength(text)
const listed = (text) => new Set(text.match(/host-\d+\./g)).size
const omitted = (text) => Number(/and (\d+) more alerts?/.exec(text)?.[1])
const list = '{{ template "__text_alert_list" .Alerts }}'
const hook = { webhook_url: 'http://svc/' }
const telegram = { api_url: 'http://svc', bot_token: 'b', chat_id: 1 }
const sns = { api_url: 'http://svc', sigv4: { region: 'eu-west-1', access_key: 'a', secret_key: 's' } }
const jira = { project: 'P', issue_type: 'Bug' }

// Without a function for the text, the limit is for the whole body
it.each([
  ['telegram', telegram, 4096, (text) => characters(text.replace(/&\w+;/g, '.')), (sent) => sent.text],
  ['telegram', { ...telegram, parse_mode: 'Markdown' }, 4096, characters, (sent) => sent.text],
  ['discord', hook, 4096, characters, (sent) => sent.embeds[0].description],
  ['discord', { ...hook, content: list }, 2000, characters, (sent) => sent.content],
  ['slack', { api_url: 'http://svc/', text: list }, 8000, bytes, (sent) => sent.attachments[0].text],
  ['slack', { api_url: 'http://svc/', message_text: list }, 40_000, characters, (sent) => sent.text],
  ['msteams', hook, 20_000, bytes],
  ['msteamsv2', hook, 20_000, bytes],
  ['mattermost', { ...hook, attachments: [{ title: 't' }] }, 16_383, characters, (sent) => sent.text],
  ['mattermost', hook, 760_000, characters],
  ['rocketchat', { api_url: 'http://svc', token: 't', token_id: 'i', message_text: list }, 5000, characters, (sent) => sent.text],
  ['webex', { api_url: 'http://svc', room_id: 'r', http_config: { authorization: { credentials: 'c' } } }, 7439, bytes, (sent) => sent.markdown],
  ['googlechat', hook, 32_000, bytes, (sent) => sent.text],
  ['dingtalk', { ...hook, at_mobiles: ['1'] }, 20_000, bytes, (sent) => sent.markdown.text],
  ['wechat', { api_url: 'http://svc/', api_secret: 's', corp_id: 'c' }, 2048, bytes, (sent) => sent.text.content],
  ['pushover', { token: 't', user_key: 'u' }, 1024, characters, (sent) => sent.message],
  ['pushover', { token: 't', user_key: 'u', html: true }, 1024, characters, (sent) => sent.message],
  ['opsgenie', { api_key: 'k', api_url: 'http://svc/' }, 15_000, characters, (sent) => sent.description],
  ['victorops', { api_key: 'k', api_url: 'http://svc/', routing_key: 'r' }, 20_480, characters, (sent) => sent.state_message],
  ['jira', { ...jira, api_url: 'http://svc/rest/api/2' }, 32_767, characters, (sent) => sent.fields.description],
  ['sns', { ...sns, phone_number: '+1' }, 1600, bytes, (sent) => sent.Message],
  ['sns', { ...sns, topic_arn: 'a' }, 262_144, bytes, (sent) => sent.Message],
  ['pagerduty', { routing_key: 'k', url: 'http://svc/' }, 512_000, bytes],
])('%s sends the alerts that fit, and the number of the others (row %#)', async (name, options, max, sizeOf, textOf?) => {
  const { result, sent, body } = await send(name, options, alertsOf(120, Math.ceil(max / 100)))
  const text = textOf?.(sent) ?? body
  expect(result).toEqual({ kind: 'sent' })
  expect(sizeOf(text)).toBeLessThanOrEqual(max)
  expect(sizeOf(text)).toBeGreaterThan(max * 0.8)
  expect(listed(text) + omitted(text)).toBe(120)
}) // prettier-ignore

it('incident.io gets the alerts that fit, and the number of the others', async () => {
  const { sent, body } = await send(
    'incidentio',
    { url: 'http://svc/', alert_source_token: 't', max_alerts: 110 },
    alertsOf(120, 6000),
  )
  expect(bytes(body)).toBeLessThanOrEqual(512 << 10)
  expect(bytes(body)).toBeGreaterThan(500 << 10)
  expect(sent.alerts.length + sent.truncatedAlerts).toBe(120)
})

it('firing alerts come first, and counts and common labels are those of the whole group', async () => {
  const message = `{{ template "__subject" . }} {{ len .Alerts }} {{ range slice .Alerts 0 50 }}{{ .Status }} {{ .Annotations.note }}{{ end }}`
  const { sent } = await send('telegram', { ...telegram, message }, [
    ...alertsOf(3, 3000, 'resolved'),
    ...alertsOf(117, 3000),
  ])
  expect(sent.text).toMatch(/^\[FIRING:117\] Down {2}120 firing 0 &lt;ü😀x{3000}\n\nand 119 more alerts$/u)
})

it.each([
  ['HTML', '{{ range .Alerts }}<b>{{ .Annotations.note }}</b>{{ end }}', 'HTML', /^(&lt;)+…\n\nand 1 more alert$/],
  ['Markdown', '{{ range .Alerts }}*{{ .Annotations.note }}*{{ end }}', undefined, /^\*<+…\n\nand 1 more alert$/],
  ['HTML', '<b>{{ .CommonAnnotations.note }}</b>', 'HTML', /^(&lt;)+…$/],
])(
  'a single alert that is too long is cut without broken markup: %s %s',
  async (parse_mode, message, sentMode, text) => {
    const alert = notifiedAlert({ annotations: { note: '<'.repeat(5000) } })
    const { sent } = await send('telegram', { ...telegram, parse_mode, message }, [alert, alert])
    expect(sent.text).toMatch(text)
    expect([sent.parse_mode, characters(sent.text.replaceAll('&lt;', '<'))]).toEqual([sentMode, 4096])
  },
)

it('the plain text for a broken template fits too, and still names the mistake', async () => {
  const { sent } = await send('telegram', { ...telegram, message: '{{ .Nothing }}' }, alertsOf(120, 1000))
  expect(sent.text).toMatch(/^<pre>\[FIRING:120\].*host-2\..*and 117 more.*Nothing.*<\/pre>$/s)
})

it('a group beyond the output limit of templates is no mistake of the template', async () => {
  const { sent } = await send(
    'victorops',
    { api_key: 'k', api_url: 'http://svc/', routing_key: 'r' },
    alertsOf(500, 9000),
  )
  expect([listed(sent.state_message), omitted(sent.state_message)]).toEqual([2, 498])
})

it("a description in Jira's document format stays a document", async () => {
  const paragraph = '{"type":"paragraph","content":[{"type":"text","text":{{ toJson $a.Annotations.note }}}]}'
  const description = `{"type":"doc","version":1,"content":[{{ range $i, $a := .Alerts }}{{ if $i }},{{ end }}${paragraph}{{ end }}]}`
  const { sent } = await send('jira', { ...jira, api_url: 'http://svc/rest/api/3', description }, alertsOf(120, 10_000))
  const texts = sent.fields.description.content.map(({ content }) => content[0].text.slice(0, 19))
  expect(texts).toEqual([
    expect.stringMatching(/^0 /),
    expect.stringMatching(/^1 /),
    expect.stringMatching(/^2 /),
    'and 117 more alerts',
  ])
})

it('SNS gets a subject of one line and fewer than 100 characters', async () => {
  const { sent } = await send('sns', { ...sns, topic_arn: 'a', subject: `a\n${'b'.repeat(200)}` }, alertsOf(1))
  expect(sent.Subject).toBe(`a ${'b'.repeat(94)}...`)
})

const teamsError = (error) => ({ status: 200, text: `Webhook message delivery failed with error: ${error}` })
const teamsStatus = (status) =>
  teamsError(`Microsoft Teams endpoint returned HTTP error ${status} with ContextId tcid=1`)

it.each([
  ['msteams', hook, teamsStatus(413), { retry: false, reason: 'clientError', message: expect.stringContaining('413') }],
  ['msteamsv2', hook, teamsStatus(413), { retry: false, reason: 'clientError' }],
  ['msteamsv2', hook, teamsStatus(429), { retry: true, reason: 'rateLimited' }],
  ['msteams', hook, teamsStatus(403), { retry: false, reason: 'authError' }],
  ['msteams', hook, teamsStatus(502), { retry: true, reason: 'serverError' }],
  ['msteams', hook, teamsError('A task was canceled.'), { retry: true, message: expect.stringContaining('canceled') }],
  ['victorops', { api_key: 'k', api_url: 'http://svc/', routing_key: 'r' }, { status: 200, text: '{"result":"failure","message":"Missing fields"}' }, { message: expect.stringContaining('Missing fields') }],
])('%s: a failure with status 200 is no delivery (row %#)', async (name, options, response, expected) => {
  expect((await send(name, options, alertsOf(120), [response])).result).toMatchObject({ kind: 'failed', ...expected })
}) // prettier-ignore

it.each([teamsStatus(413), { status: 413 }])(
  'a message that Teams finds too large is sent again with fewer alerts (%#)',
  async (refusal) => {
    const { result, requests, sent } = await send('msteams', hook, alertsOf(120), [refusal, { status: 200, text: '1' }])
    expect([result, requests.length]).toEqual([{ kind: 'sent' }, 2])
    expect(listed(sent.text) + omitted(sent.text)).toBe(120)
    expect(listed(sent.text)).toBeLessThanOrEqual(60)
  },
)

const escaped = '<"😀\n'.repeat(20)
const longTitle = '<'.repeat(30_000)

it.each([
  ['dingtalk', { ...hook, at_mobiles: ['1'] }, 20_000, ({ body }) => bytes(body)],
  ['dingtalk', { ...hook, title: longTitle }, 20_000, ({ body }) => bytes(body)],
  ['googlechat', hook, 32_000, ({ body }) => bytes(body)],
  ['msteams', { ...hook, title: longTitle, summary: longTitle }, 20_000, ({ body }) => bytes(body)],
  ['msteamsv2', { ...hook, title: longTitle }, 20_000, ({ body }) => bytes(body)],
  [
    'rocketchat',
    { api_url: 'http://svc', token: 't', token_id: 'i', message_text: list },
    5000,
    ({ sent }) => sent.text.length,
  ],
  ['jira', { ...jira, api_url: 'http://svc/rest/api/2' }, 32_767, ({ sent }) => sent.fields.description.length],
  [
    'jira',
    { ...jira, api_url: 'http://svc/rest/api/3' },
    32_767,
    ({ sent }) => JSON.stringify(sent.fields.description).length,
  ],
  [
    'jira',
    { ...jira, api_url: 'http://svc/rest/api/2', summary: '😀'.repeat(200) },
    255,
    ({ sent }) => sent.fields.summary.length,
  ],
])('%s keeps its limit with escaped characters, emoji and long titles (row %#)', async (name, options, max, sizeOf) => {
  const alerts = Array.from({ length: 200 }, (_, i) => notifiedAlert({ annotations: { note: i + escaped } }))
  const size = sizeOf(await send(name, options, alerts))
  expect(size).toBeLessThanOrEqual(max)
  expect(size).toBeGreaterThan(max * 0.9)
})

it.each(['Markdown', 'MarkdownV2'])(
  'Telegram does not get the plain text for a broken template as %s',
  async (parse_mode) => {
    const modeOf = async (message) =>
      (await send('telegram', { ...telegram, parse_mode, message }, alertsOf(1))).sent.parse_mode
    expect([await modeOf('{{ .Status }}'), await modeOf('{{ .Nothing }}')]).toEqual([parse_mode, undefined])
  },
)

it('PagerDuty gets its required fields although their templates are broken', async () => {
  const broken = { severity: '{{ .Nothing }}', source: '{{ .Nothing }}' }
  const { sent } = await send('pagerduty', { routing_key: 'k', url: 'http://svc/', ...broken }, alertsOf(1))
  expect(sent.payload).toMatchObject({ severity: 'error', source: 'Alertmanager' })
})

it("an outage of WeChat's token service is retried, and not reported as a wrong secret", async () => {
  const { result } = await send('wechat', { api_url: 'http://svc/', api_secret: 's', corp_id: 'c' }, alertsOf(1), [
    { status: 502 },
  ])
  expect(result).toMatchObject({ retry: true, reason: 'serverError' })
})
