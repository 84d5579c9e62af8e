// What each integration sends over the wire, and what it makes of the answer.
import { expect, it } from 'vitest'
import type { Notification, SendResult } from '../../../../src/alerting/alertmanager/notification.ts'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { notification, notifiedAlert } from '../../../support/alertmanager/notification.ts'
import { receiversOf, serviceWorld, settled } from '../../../support/alertmanager/receiver.ts'
import type { Request, ServiceAnswer } from '../../../support/alertmanager/receiver.ts'

type More = { told?: Partial<Notification>; global?: object; files?: Record<string, string> }
const hosts = [
  'svc',
  'api.pushover.net',
  'events.pagerduty.com',
  'slack.com',
  'sns.eu-west-1.amazonaws.com',
  'sts.eu-west-1.amazonaws.com',
]

async function send(
  receiver: object,
  answers: readonly ServiceAnswer[],
  more: More = {},
): Promise<{ result: SendResult; requests: Request[] }> {
  const { clock, requests, parts } = serviceWorld(answers, hosts, more.files)
  const [one] = receiversOf(receiver, more.global ?? {}, parts)
  return { result: await settled(clock, one!.send(notification(more.told), new Cancel())), requests }
}

/** An answer that every service takes for a success. */
const good = {
  status: 200,
  headers: { 'content-type': 'application/json' },
  text: '{"ok":true,"success":true,"errcode":0,"access_token":"at","issues":[]}',
}
const resolved = { alerts: [notifiedAlert({ status: 'resolved', endsAt: '2026-01-02T03:10:00Z' })] }
const sigv4 = { region: 'eu-west-1', access_key: 'a', secret_key: 's' }
const receivers: Record<string, object> = {
  webhook: {
    url: 'http://svc/{{ .Status }}',
    max_alerts: 1,
    http_config: { basic_auth: { username: 'u', password: 'p' } },
  },
  pagerduty: {
    routing_key: '{{ "k" }}',
    url: 'http://svc/pd',
    severity: 'critical',
    images: [{ src: 'i' }, { alt: 'no source' }],
    details: { own: { deep: '{{ len .Alerts }}' } },
  },
  opsgenie: {
    api_key: 'k',
    api_url: 'http://svc/og',
    update_alerts: true,
    tags: 'a,b,',
    details: { d: '{{ .Status }}' },
    responders: [
      { name: 'x,y', type: 'teams' },
      { id: '{{ .CommonLabels.none }}', type: '{{ .CommonLabels.none }}' },
      { username: 'u', type: 'user' },
    ],
  },
  wechat: { api_url: 'http://svc/wx', api_secret: 's', corp_id: 'c', to_user: 'u', message_type: 'markdown' },
  slack: {
    api_url: 'http://svc/slack',
    channel: '#{{ .GroupLabels.alertname }}',
    fields: [{ title: 't', value: 'v' }],
    short_fields: true,
    actions: [{ type: 'button', text: 'x', url: 'u', confirm: { text: 'sure?' } }],
  },
  victorops: { api_key: 'k', api_url: 'http://svc/vo', routing_key: 'r s', custom_fields: { team: '{{ .Receiver }}' } },
  pushover: { token: 't', user_key: 'u', ttl: '1m', html: true },
  sns: { topic_arn: 'arn:x.fifo', sigv4, attributes: { a: 'b' } },
  telegram: { api_url: 'http://svc', bot_token: 'b', chat_id: -5, message_thread_id: 7 },
  discord: { webhook_url: 'http://svc/discord', username: 'am' },
  webex: { api_url: 'http://svc/webex', room_id: 'r', http_config: { authorization: { credentials: 'c' } } },
  msteams: { webhook_url: 'http://svc/teams' },
  msteamsv2: { webhook_url: 'http://svc/teams' },
  jira: {
    api_url: 'http://svc/rest/api/2',
    project: 'P',
    issue_type: 'Bug',
    labels: ['z'],
    fields: { customfield_1: { value: '{{ .Status }}' } },
  },
  rocketchat: {
    api_url: 'http://svc',
    token: 't',
    token_id: 'i',
    channel: 'c',
    message_text: '{{ .Status }}',
    actions: [{ text: 'x', msg: 'y' }],
  },
  mattermost: {
    webhook_url: 'http://svc/mm',
    channel: 'c',
    priority: { priority: 'Urgent', requested_ack: true },
    props: { card: 'x' },
  },
  incidentio: { url: 'http://svc/io', alert_source_token: 't', metadata: { team: '{{ .Receiver }}' } },
  dingtalk: { webhook_url: 'http://svc/ding?access_token=x', secret: 's', at_mobiles: ['1'] },
  googlechat: { webhook_url: 'http://svc/gc?key=k' },
}

/** Update the file with `npx vitest run -u` and read the difference: services see it too. */
it('every integration sends what its service takes', async () => {
  let out = ''
  for (const [name, options] of Object.entries(receivers)) {
    for (const told of [{}, resolved]) {
      const { result, requests } = await send({ [`${name}_configs`]: [options] }, [good], { told })
      expect(result, name).toEqual({ kind: 'sent' })
      out += `# ${name}: ${told === resolved ? 'resolved' : 'firing'}\n`
      for (const { line, headers, body } of requests) {
        const shown = Object.entries(headers).filter(
          ([header]) => header !== 'user-agent' && header !== 'accept-encoding',
        )
        out += `${line}\n${shown.map(([header, value]) => `${header}: ${value}\n`).join('')}${body.endsWith('\n') || body === '' ? body : `${body}\n`}\n`
      }
    }
  }
  await expect(out).toMatchFileSnapshot('http-receivers.snapshot')
})

const failed = (retry: boolean, reason: string, message: string): object => ({ kind: 'failed', retry, reason, message })
const refusedContent = (reason: string, message: string): object => ({
  ...failed(false, reason, message),
  isContent: true,
})
const hook = { webhook_configs: [{ url: 'http://svc/' }] }
const slack = { slack_configs: [{ api_url: 'http://svc/', channel: 'c' }] }

it.each<[string, object, ServiceAnswer, object]>([
  ['5xx is tried again', hook, { status: 503, text: 'busy' }, failed(true, 'serverError', 'unexpected status code 503: busy')],
  ['4xx is not tried again', hook, { status: 404 }, failed(false, 'clientError', 'unexpected status code 404')],
  ['a limit is, after the wait that is asked for', hook, { status: 429, headers: { 'retry-after': '7' } }, { ...failed(true, 'rateLimited', 'unexpected status code 429'), waitMs: 7_000 }],
  ['… until a time by the clock of the service', { discord_configs: [{ webhook_url: 'http://svc/' }] }, { status: 429, headers: { date: 'Thu, 01 Jan 2015 00:00:00 GMT', 'retry-after': 'Thu, 01 Jan 2015 00:00:02 GMT' } }, { ...failed(true, 'rateLimited', 'unexpected status code 429'), waitMs: 2_000 }],
  ['Slack: a limit with 200', slack, { ...good, headers: { ...good.headers, 'retry-after': '30' }, text: '{"ok":false,"error":"ratelimited"}' }, { ...failed(true, 'rateLimited', 'channel "c": error response from Slack: ratelimited'), waitMs: 30_000 }],
  ['Teams: a limit with 200', { msteams_configs: [{ webhook_url: 'http://svc/' }] }, { status: 200, text: 'Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error 429 with ContextId x' }, failed(true, 'rateLimited', 'Microsoft Teams takes no more messages for now')],
  ['Telegram: a limit in words', { telegram_configs: [{ api_url: 'http://svc', bot_token: 'b', chat_id: 1 }] }, { status: 429, text: '{"ok":false,"error_code":429,"description":"Too Many Requests","parameters":{"retry_after":5}}' }, { ...failed(true, 'rateLimited', 'telegram: Too Many Requests (429)'), waitMs: 5_000 }],
  ['Rocket.Chat: a limit with 400', { rocketchat_configs: [{ api_url: 'http://svc', token: 't', token_id: 'i', channel: 'c' }] }, { status: 400, text: '[error-too-many-requests]' }, failed(true, 'rateLimited', 'channel "c": unexpected status code 400: [error-too-many-requests]')],
  ['SNS: a limit with 400', { sns_configs: [{ topic_arn: 'a', sigv4 }] }, { status: 400, text: '<Code>Throttling</Code><Message>slow</Message>' }, failed(true, 'rateLimited', 'unexpected status code 400: slow')],
  ['a response that quotes the secret URL', { webhook_configs: [{ url: 'http://svc/secret?key=k' }] }, { status: 404, text: 'no /secret?key=k, no /secret' }, failed(false, 'clientError', 'unexpected status code 404: no <redacted>, no <redacted>')],
  ['a wrong password is not', hook, { status: 401 }, failed(false, 'authError', 'unexpected status code 401')],
  ['a host that is not there is tried again', { webhook_configs: [{ url: 'http://nobody/secret' }] }, good, failed(true, 'requestError', 'Post "<redacted>": dial tcp nobody: connect: connection refused')],
  ['no answer in time too', { webhook_configs: [{ url: 'http://svc/', timeout: '50ms' }] }, { status: 200, delayMs: 100 }, { ...failed(true, 'requestError', 'Post "<redacted>": context deadline exceeded: configured timeout reached (50ms)'), unsure: true }],
  ['… from Telegram either', { telegram_configs: [{ api_url: 'http://svc', bot_token: 'b', chat_id: 1, timeout: '50ms' }] }, { status: 200, delayMs: 100 }, { ...failed(true, 'requestError', 'Post "<redacted>": context deadline exceeded: configured timeout reached (50ms)'), unsure: true }],
  ['a URL without a file', { webhook_configs: [{ url_file: '/none' }] }, good, failed(false, 'fileReadError', 'read url_file: open /none: no such file or directory')],
  ['a URL with a mistake', { webhook_configs: [{ url: 'http://svc/{{ .X }}' }] }, good, refusedContent('templateError', 'cannot execute template: template: :1:14: executing "" at <.X>: can\'t evaluate field X in type *template.Data')],
  ['PagerDuty: the limit of its first API', { pagerduty_configs: [{ service_key: 'k' }] }, { status: 403 }, failed(true, 'rateLimited', 'unexpected status code 403')],
  ['PagerDuty says what is wrong', { pagerduty_configs: [{ routing_key: 'k', url: 'http://svc/' }] }, { status: 400, text: '{"message":"invalid","errors":["a","b"]}' }, refusedContent('clientError', 'unexpected status code 400: invalid: a,b')],
  ['Slack refuses with 200', slack, { ...good, text: '{"ok":false,"error":"channel_not_found"}' }, failed(false, 'clientError', 'channel "c": error response from Slack: channel_not_found')],
  ['… or as plain text', slack, { status: 200, text: 'no_text' }, refusedContent('clientError', 'channel "c": received an error response from Slack: no_text')],
  ['… and takes with ok', slack, { status: 200, text: 'ok' }, { kind: 'sent' }],
  ['Telegram is always tried again', { telegram_configs: [{ api_url: 'http://svc', bot_token: 'b', chat_id: 1 }] }, { status: 403, text: '{"ok":false,"error_code":403,"description":"Forbidden"}' }, failed(true, 'authError', 'telegram: Forbidden (403)')],
  ['Rocket.Chat refuses with 200', { rocketchat_configs: [{ api_url: 'http://svc', token: 't', token_id: 'i', channel: 'c' }] }, { ...good, text: '{"success":false,"error":"no room"}' }, refusedContent('clientError', 'channel "c": error response from Rocketchat: no room')],
  ['DingTalk has a limit', { dingtalk_configs: [{ webhook_url: 'http://svc/' }] }, { ...good, text: '{"errcode":130101,"errmsg":"too fast"}' }, failed(true, 'rateLimited', 'error response from DingTalk: too fast (130101)')],
  ['incident.io says what is wrong', { incidentio_configs: [{ url: 'http://svc/', alert_source_token: 't' }] }, { status: 422, text: '{"message":"m","errors":["a"]}' }, refusedContent('clientError', 'unexpected status code 422: m: a')],
  ['SNS says what is wrong', { sns_configs: [{ topic_arn: 'a', sigv4 }] }, { status: 403, text: '<ErrorResponse><Error><Code>X</Code><Message>bad key</Message></Error></ErrorResponse>' }, failed(false, 'authError', 'unexpected status code 403: bad key')],
])('%s', async (_, receiver, answer, expected) => expect((await send(receiver, [answer])).result).toEqual(expected)) // prettier-ignore

it('a notification that nobody wants any more ends at once', async () => {
  const { clock, parts } = serviceWorld([{ status: 200, delayMs: 10_000 }], hosts)
  const signal = new Cancel()
  const work = receiversOf(hook, {}, parts)[0]!.send(notification(), signal)
  await clock.advance(10)
  signal.cancel()
  expect(await settled(clock, work)).toMatchObject({ kind: 'failed', reason: 'contextCanceled' })
  expect(clock.nowMs()).toBeLessThan(Date.parse('2026-01-02T04:00:01Z'))
})

it('a payload of the user keeps its types', async () => {
  const payload = {
    '{{ .Status }}': '{{ .GroupLabels.alertname }}',
    count: '{{ len .Alerts }}',
    list: ['{{ .Alerts.Resolved | toJson }}', { deep: true }],
    text: 'x:',
    day: '2026-01-02',
  }
  const { requests } = await send({ webhook_configs: [{ url: 'http://svc/', payload }] }, [good])
  expect(requests[0]!.body).toBe(
    '{"count":2,"day":"2026-01-02","firing":"Down","list":[[],{"deep":true}],"text":{"x":null}}\n',
  )
})

it.each([
  ['123456789012345678', '123456789012345678'],
  ['{"b": 123456789012345678, "a": "x: y"}', '{"a":"x: y","b":123456789012345678}'],
  ['a: [123456789012345678]', '{"a":[123456789012345678]}'],
  ['1: a', '{}'],
  ['yes', 'true'],
  ['2026-01-02', '"2026-01-02"'],
  ['"q"', '"q"'],
  ['"123"', '"123"'],
  ['123', '123'],
  ["'q'", `"'q'"`],
  ['a: b: c', '"a: b: c"'],
  ['%x', '"%x"'],
  ['', 'null'],
])('a payload text %s becomes %s', async (text, json) => {
  const { requests } = await send({ webhook_configs: [{ url: 'http://svc/', payload: [text] }] }, [good])
  expect(requests[0]!.body).toBe(`[${json}]\n`)
})

it('a mistake in a text does not cost the page', async () => {
  const { result, requests } = await send(
    {
      slack_configs: [{ api_url: 'http://svc/', channel: 'c', text: '{{ template "nothing" . }}', color: '{{ .X }}' }],
    },
    [good],
  )
  expect(result).toMatchObject({ kind: 'sent', fallback: { reason: 'templateError' } })
  const [{ text, color }] = (JSON.parse(requests[0]!.body) as { attachments: [{ text: string; color?: string }] })
    .attachments
  expect(color).toBeUndefined()
  expect(text).toBe(`[FIRING:2] alertname=Down
firing: alertname=Down, instance=a
  summary: a &lt; b
firing: alertname=Down, instance=b
http://am/#/alerts?receiver=team%5C.a

This is plain text because the template of the message has a mistake: template: :1:12: executing "" at &lt;{{template "nothing" .}}&gt;: template "nothing" not defined`)
})

it("a mistake in a webhook's payload becomes text without a link", async () => {
  const { result, requests } = await send(
    { webhook_configs: [{ url: 'http://svc/', payload: ['{{ .X }}'] }] },
    [good],
    { told: resolved },
  )
  expect(result).toEqual({ kind: 'sent' })
  expect(requests[0]!.body).toContain(
    '"[RESOLVED] alertname=Down\\nresolved: alertname=Down\\n\\nThis is plain text because',
  )
})

it('Slack changes the message it sent before', async () => {
  const options = { slack_configs: [{ channel: 'c', update_message: true }] }
  const global = { slack_app_token: 'tok' }
  const first = await send(options, [{ ...good, text: '{"ok":true,"channel":"C1","ts":"1.2"}' }], { global })
  expect(first.result).toEqual({ kind: 'sent', data: { threadTs: '1.2', channelId: 'C1' } })
  expect(first.requests[0]).toMatchObject({
    line: 'POST https://slack.com/api/chat.postMessage',
    headers: { authorization: 'Bearer tok' },
  })
  const second = await send(options, [good], { global, told: { data: { threadTs: '1.2', channelId: 'C1' } } })
  expect(second.requests[0]!.line).toBe('POST https://slack.com/api/chat.update')
  expect(JSON.parse(second.requests[0]!.body)).toMatchObject({ channel: 'C1', ts: '1.2' })
})

it('Slack: what is new is said in the thread of the first message, which may change too', async () => {
  const told = { data: { threadTs: '1.2', channelId: 'C1' } }
  const run = async (options: object, more: More): Promise<unknown[]> => {
    const { requests, result } = await send(
      { slack_configs: [{ channel: 'c', ...options }] },
      [{ ...good, text: '{"ok":true,"channel":"C1","ts":"9.9"}' }],
      { global: { slack_app_token: 'tok' }, ...more },
    )
    const places = requests.map(({ line, body }) => {
      const { channel, ts, thread_ts } = JSON.parse(body) as Record<string, string>
      return `${line.slice(-11)} ${channel} ${ts} ${thread_ts}`
    })
    return [...places, (result as { data?: unknown }).data]
  }
  const threaded = { post_updates_to_thread: true }
  expect(await run(threaded, {})).toEqual(['postMessage c undefined undefined', { threadTs: '9.9', channelId: 'C1' }])
  expect(await run(threaded, { told })).toEqual(['postMessage C1 undefined 1.2', undefined])
  expect(await run({ ...threaded, update_message: true }, { told })).toEqual([
    'chat.update C1 1.2 undefined',
    'postMessage C1 undefined 1.2',
    undefined,
  ])
})

it.each([
  [`<a href="${'x'.repeat(5_000)}">link</a> &lt;b&gt;`, true],
  ['&lt;'.repeat(4_096), true],
  ['x'.repeat(4_097), false],
  [`<a href="${'x'.repeat(33_000)}">link</a>`, false],
])('Telegram counts what people see: %.20s… is sent as it is: %s', async (message, whole) => {
  const { requests } = await send(
    { telegram_configs: [{ api_url: 'http://svc', bot_token: 'b', chat_id: 1, message }] },
    [good],
  )
  expect((JSON.parse(requests[0]!.body) as { text: string }).text === message).toBe(whole)
})

it('Jira: an issue is found, updated and moved', async () => {
  const options = {
    api_url: 'http://svc/rest/api/3',
    project: 'P',
    issue_type: 'Bug',
    reopen_transition: 'Reopen',
    resolve_transition: 'Done',
    reopen_duration: '1h',
    wont_fix_resolution: "Won't",
    summary: { enable_update: false },
  }
  const found = (key: string): ServiceAnswer => ({
    ...good,
    text: `{"issues":[{"key":"P-1","fields":{"status":{"name":"x","statusCategory":{"key":"${key}"}}}}]}`,
  })
  const transitions = { ...good, text: '{"transitions":[{"id":"1","name":"Done"},{"id":"2","name":"Reopen"}]}' }
  const run = (status: string, told: Partial<Notification>): ReturnType<typeof send> =>
    send({ jira_configs: [options] }, [found(status), { status: 204 }, transitions, { status: 204 }], { told })
  const again = await run('done', {})
  expect(again.requests.map(({ line }) => line.replace('http://svc/rest/api/3', ''))).toEqual([
    'POST /search',
    'PUT /issue/P-1',
    'GET /issue/P-1/transitions',
    'POST /issue/P-1/transitions',
  ])
  expect(JSON.parse(again.requests[0]!.body)).toMatchObject({
    jql: expect.stringContaining(
      `(resolution is EMPTY or resolution != "Won't") and (resolutiondate is EMPTY OR resolutiondate >= -60m) and project="P"`,
    ) as string,
  })
  const { fields } = JSON.parse(again.requests[1]!.body) as { fields: Record<string, { type?: string }> }
  expect([fields['summary'], fields['description']!.type]).toEqual([undefined, 'doc'])
  expect(again.requests[3]!.body).toBe('{"transition":{"id":"2"}}\n')
  expect((await run('new', resolved)).requests[3]!.body).toBe('{"transition":{"id":"1"}}\n')
  expect((await run('new', {})).requests).toHaveLength(2)
})

it('WeChat: a token is kept until it has expired', async () => {
  const { clock, requests, parts } = serviceWorld(
    [good, good, { ...good, text: '{"errcode":42001,"errmsg":"expired"}' }, good, good],
    hosts,
  )
  const [one] = receiversOf({ wechat_configs: [{ api_url: 'http://svc/', api_secret: 's', corp_id: 'c' }] }, {}, parts)
  const once = (): Promise<SendResult> => settled(clock, one!.send(notification(), new Cancel()))
  expect([await once(), await once(), await once()]).toMatchObject([
    { kind: 'sent' },
    { retry: true, message: 'expired' },
    { kind: 'sent' },
  ])
  expect(requests.map(({ line }) => line.split(/[/?]/)[3])).toEqual([
    'gettoken',
    'message',
    'message',
    'gettoken',
    'message',
  ])
})

const session = (key: string): string =>
  `<Credentials><AccessKeyId>${key}</AccessKeyId><SecretAccessKey>T</SecretAccessKey><SessionToken>U</SessionToken></Credentials>`
const assumed = `<AssumeRoleResponse><AssumeRoleResult>${session('R')}</AssumeRoleResult></AssumeRoleResponse>`
const identified = `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult>${session('W')}</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`
const awsFiles = {
  '/token': 'jwt',
  '/h/.aws/credentials':
    '[a]\naws_access_key_id=X\naws_secret_access_key=y\n[b]\naws_access_key_id = P\naws_secret_access_key = q=\n',
}

/** Who the requests are signed by, in AWS' own order of looking. */
it.each<[string, object, Record<string, string>, string, string[]]>([
  ['keys of the environment', {}, { AWS_ACCESS_KEY_ID: 'E', AWS_SECRET_ACCESS_KEY: 'F' }, '', ['sns E', 'sns E']],
  [
    'a role, assumed once',
    { role_arn: 'arn:role' },
    { AWS_ACCESS_KEY_ID: 'E', AWS_SECRET_ACCESS_KEY: 'F' },
    assumed,
    ['sts E', 'sns R', 'sns R'],
  ],
  ['a profile', { profile: 'b' }, { HOME: '/h' }, '', ['sns P', 'sns P']],
  [
    'the role of a pod',
    {},
    { AWS_WEB_IDENTITY_TOKEN_FILE: '/token', AWS_ROLE_ARN: 'arn:pod' },
    identified,
    ['sts -', 'sns W', 'sns W'],
  ],
  [
    'the role of a container',
    {},
    { AWS_CONTAINER_CREDENTIALS_FULL_URI: 'http://svc/me' },
    '{"AccessKeyId":"C","SecretAccessKey":"d","Token":"t"}',
    ['svc -', 'sns C', 'sns C'],
  ],
])('SNS: %s', async (_, own, environment, login, expected) => {
  const { clock, requests, parts } = serviceWorld(
    [login === '' ? good : { status: 200, text: login }, good],
    hosts,
    awsFiles,
  )
  const sigv4 = { region: 'eu-west-1', ...own }
  await parts.clouds.aws() // virtual time does not wait for an import
  const [one] = receiversOf({ sns_configs: [{ phone_number: '+1', sigv4 }] }, {}, { ...parts, environment })
  for (let i = 0; i < 2; i++)
    expect(await settled(clock, one!.send(notification(), new Cancel()))).toEqual({ kind: 'sent' })
  const signer = ({ line, headers }: Request): string =>
    `${/\/\/(\w+)/.exec(line)![1]!} ${/=(\w)\//.exec(headers['authorization'] ?? '=-/')?.[1] ?? '-'}`
  expect(requests.map(signer)).toEqual(expected)
})

it('SNS: a profile that is not there', async () => {
  const { clock, parts } = serviceWorld([good], hosts, awsFiles)
  const [one] = receiversOf(
    { sns_configs: [{ phone_number: '+1', sigv4: { region: 'eu-west-1', profile: 'd' } }] },
    {},
    parts,
  )
  expect(await settled(clock, one!.send(notification(), new Cancel()))).toMatchObject({
    message: 'cannot log in to AWS: failed to get shared config profile, d',
  })
})

it('VictorOps: the whole routing key is part of the path', async () => {
  const { requests } = await send(
    { victorops_configs: [{ api_key: 'k', api_url: 'http://svc/', routing_key: '#ops?' }] },
    [good],
  )
  expect(requests[0]!.line).toContain('/k/%23ops%3F')
})

const secret = 'AAHdqTcvCH1vGWJxfSeofSAs0K5PALDsaw'
const secretUrl = `http://svc/hooks/T0/${secret}`
/** Each of these has the secret in its URL. */
const withSecretInUrl: Record<string, object> = {
  telegram: { api_url: 'http://svc', bot_token: `123:${secret}`, chat_id: 1 },
  webhook: { url: `http://svc/?a=1&token=x%2B${secret}` },
  slack: { api_url: secretUrl, channel: 'c' },
  discord: { webhook_url: secretUrl },
  msteams: { webhook_url: secretUrl },
  msteamsv2: { webhook_url: `http://svc/run?sp=%2Frun&sig=${secret}` },
  mattermost: { webhook_url: secretUrl },
  googlechat: { webhook_url: `http://svc/?key=k&token=${secret}` },
  dingtalk: { webhook_url: `http://svc/send?access_token=${secret}` },
  victorops: { api_url: 'http://svc/vo', api_key: secret, routing_key: 'r' },
  wechat: { api_url: 'http://svc/', api_secret: secret, corp_id: 'c' },
  rocketchat: { api_url: secretUrl, token: 't', token_id: 'i', channel: 'c' },
  jira: { api_url: secretUrl, project: 'p', issue_type: 'Bug' },
  incidentio: { url: secretUrl, alert_source_token: 't' },
  pagerduty: { url: secretUrl, routing_key: 'k' },
}

it.each(Object.entries(withSecretInUrl))('%s quotes no secret of its URL from a response', async (name, options) => {
  const said = `delivery failed: no route /bot123%3A${secret}/x`
  const fields = { description: said, error: said, errmsg: said, message: said, errors: [said] }
  const json = JSON.stringify({ ok: false, success: false, errcode: -1, result: 'failure', ...fields })
  // The repeated secret is cut wherever a message is shortened
  const texts = [json, json.replaceAll('/', '\\/'), said, `<p>${`${secret} `.repeat(100)}`]
  const results: SendResult[] = []
  for (const status of [200, 400, 404, 502])
    for (const text of texts)
      for (const headers of [{}, good.headers])
        results.push((await send({ [`${name}_configs`]: [options] }, [{ status, headers, text }])).result)

  expect(JSON.stringify(results)).toContain('<redacted>')
  expect(JSON.stringify(results)).not.toContain(secret.slice(0, 4))
})

it('redaction changes no response into a failure', async () => {
  const receiver = { dingtalk_configs: [{ webhook_url: 'http://svc/?a=errcode&b=12345' }] }
  expect((await send(receiver, [{ status: 200, text: '{"errcode":0,"id":12345}' }])).result).toEqual({ kind: 'sent' })
})

it('an invalid URL from a file is not quoted', async () => {
  const files = { '/url': `svc/hooks\n"${secret}` }
  const { result } = await send({ webhook_configs: [{ url_file: '/url' }] }, [good], { files })
  expect(result.kind).toBe('failed')
  expect(JSON.stringify(result)).not.toContain(secret)
})
