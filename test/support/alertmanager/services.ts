// Mocks of the services that receivers call. Each applies the rules of the source that it names, and refuses what
// breaks them.
import type { ServiceAnswer } from './receiver.ts'

export type ServiceRequest = Readonly<{ method: string; url: URL; body: string }>

/** What a service has made of a request that it accepted. */
export type Delivery = Readonly<{
  /** Everything that people see. */
  text: string
  /** The channel, key or address, and the key of the incident or thread. */
  destination: string
  incident?: string
  mentionsEverybody?: boolean
}>

export type Service = Readonly<{
  respond: (request: ServiceRequest, deliver: (delivery: Delivery) => void) => ServiceAnswer
  /** Responses with which the service asks for another attempt. */
  temporary: readonly ServiceAnswer[]
}>

/** The fields of requests are whatever the code under test has sent. */
// oxlint-disable-next-line no-explicit-any
type Json = any
const parse = ({ body }: ServiceRequest): Json => JSON.parse(body)
const json = (status: number, body: object): ServiceAnswer => ({
  status,
  headers: { 'content-type': 'application/json' },
  text: JSON.stringify(body),
})
const textsOf = (value: unknown): string =>
  typeof value === 'object' && value !== null ? Object.values(value).map(textsOf).join('\n') : String(value ?? '')
const length = (text = ''): number => Array.from(text).length
const isBlank = (text = ''): boolean => text.trim() === ''
const isWebUrl = (text: string | undefined): boolean => text === undefined || /^https?:\/\/\S+$/.test(text)
/** The name of the first rule that is broken. */
const broken = (rules: Readonly<Record<string, boolean>>): string | undefined =>
  Object.keys(rules).find((name) => rules[name])
const outage: readonly ServiceAnswer[] = [{ status: 503 }, { status: 429 }]

/** github.com/PagerDuty/developer-docs, docs/events-API-v1 and docs/events-API-v2 */
const pagerduty = (): Service => ({
  temporary: [...outage, { status: 408 }],
  respond(request, deliver) {
    const event = parse(request)
    const isV1 = 'service_key' in event
    const { summary = event.description, source, severity } = event.payload ?? {}
    const error = broken({
      'the event is too large': Buffer.byteLength(request.body) > 512 << 10,
      'the summary is missing or too long': isBlank(summary) || length(summary) > 1024,
      "'payload.source' is missing": !isV1 && isBlank(source),
      "'payload.severity' is invalid": !isV1 && !['critical', 'error', 'warning', 'info'].includes(severity),
      'an image is not served by HTTPS': (event.images ?? []).some(({ src }: Json) => !src.startsWith('https://')),
    })
    if (error !== undefined)
      return json(400, { status: 'invalid event', message: 'Event object is invalid', errors: [error] })
    deliver({
      text: textsOf(event),
      destination: event.routing_key ?? event.service_key,
      incident: event.dedup_key ?? event.incident_key,
    })
    return json(isV1 ? 200 : 202, { status: 'success' })
  },
})

/** docs.opsgenie.com/docs/alert-api, and github.com/opsgenie/opsgenie-oas */
const opsgenie = (): Service => ({
  temporary: outage,
  respond(request, deliver) {
    const alert = parse(request)
    const isClose = request.url.pathname.endsWith('/close')
    const { tags = [], responders = [], details = {}, priority = 'P3' } = alert
    const error = broken({
      message: !isClose && (isBlank(alert.message) || length(alert.message) > 130),
      description: length(alert.description) > 15_000,
      source: length(alert.source) > 100,
      entity: length(alert.entity) > 512,
      details: length(Object.entries(details).flat().join('')) > 8000,
      tags: tags.length > 20 || tags.some((tag: string) => length(tag) > 50),
      priority: !/^P[1-5]$/.test(priority),
      responders: responders.some(({ id, name, username }: Json) => isBlank(id ?? name ?? username)),
    })
    if (error !== undefined)
      return json(422, { message: 'Request body is not processable.', errors: { [error]: 'is invalid' } })
    const destination = responders.map(({ name }: Json) => name).join()
    deliver({
      text: textsOf(alert),
      destination,
      incident: isClose ? request.url.pathname.split('/').at(-2) : alert.alias,
    })
    return json(202, { result: 'Request will be processed' })
  },
})

/** The REST endpoint integration guide and the incident fields glossary of Splunk On-Call */
const victorops = (): Service => ({
  temporary: outage,
  respond(request, deliver) {
    const alert = parse(request)
    if (!['CRITICAL', 'WARNING', 'INFO', 'RECOVERY'].includes(alert.message_type))
      return json(200, { result: 'failure', message: 'message_type' })
    deliver({ text: textsOf(alert), destination: request.url.pathname, incident: alert.entity_id })
    return json(200, { result: 'success' })
  },
})

/** docs.incident.io/api-reference/introduction; the size is that of Alertmanager's integration */
const incidentio = (): Service => ({
  temporary: outage,
  respond(request, deliver) {
    if (Buffer.byteLength(request.body) > 512 << 10)
      return json(413, { errors: [{ code: 'too_large', message: 'The payload is too large' }] })
    deliver({ text: textsOf(parse(request)), destination: request.url.pathname, incident: parse(request).groupKey })
    return json(202, {})
  },
})

/** Jira's responses as its clients quote them. The project requires `components`, and has renamed the priority High. */
const jira = (): Service => ({
  temporary: outage,
  respond(request, deliver) {
    if (request.url.pathname.includes('/search')) return json(200, { issues: [] })
    const { fields } = parse(request)
    const rules = {
      summary: isBlank(fields.summary) || fields.summary.length > 255 || /[\r\n]/.test(fields.summary),
      description: (fields.description ?? '').length > 32_767,
      labels: fields.labels.some((label: string) => /\s/.test(label)),
      priority: !['Urgent', 'Medium', 'Low'].includes(fields.priority?.name ?? 'Medium'),
      components: fields.components === undefined,
    }
    const errors = Object.entries(rules).flatMap(([name, isBroken]) =>
      isBroken ? [[name, 'The field is invalid.']] : [],
    )
    if (errors.length > 0) return json(400, { errorMessages: [], errors: Object.fromEntries(errors) })
    deliver({
      text: textsOf(fields),
      destination: fields.project.key,
      incident: fields.labels.find((label: string) => label.startsWith('ALERT{')),
    })
    return json(201, { key: 'OPS-1' })
  },
})

/** api.slack.com/methods/chat.postMessage and chat.update. @param messages by timestamp; a test may delete them */
export const slack = (messages = new Map<string, Json>()): Service => {
  let posted = 0
  return {
    temporary: [
      ...outage,
      ...['service_unavailable', 'fatal_error', 'request_timeout', 'ratelimited'].map((error) =>
        json(200, { ok: false, error }),
      ),
    ],
    respond(request, deliver) {
      const sent = parse(request)
      const isUpdate = request.url.pathname.endsWith('chat.update')
      const error = broken({
        message_not_found: isUpdate && !messages.has(sent.ts),
        cannot_reply_to_message: sent.thread_ts !== undefined && !messages.has(sent.thread_ts),
        no_text: isBlank(sent.text) && sent.attachments.length === 0,
        msg_too_long: isUpdate && length(sent.text) > 4000,
        // Slack does not publish this limit
        attachment_payload_limit_exceeded: JSON.stringify(sent.attachments).length > 100_000,
      })
      if (error !== undefined) return json(200, { ok: false, error })
      const ts = isUpdate ? sent.ts : `${++posted}.0`
      // an update keeps the fields that it omits
      messages.set(ts, { ...messages.get(ts), ...sent })
      const text = textsOf(messages.get(ts))
      const mentionsEverybody =
        /<!(channel|here|everyone)[>|]/.test(text) || (sent.link_names === true && /\B@(channel|here)\b/.test(text))
      deliver({ text, destination: sent.channel, mentionsEverybody })
      return json(200, { ok: true, channel: 'C1', ts })
    },
  }
}

/** developers.mattermost.com/integrate/webhooks/incoming */
const mattermost = (): Service => ({
  temporary: outage,
  respond(request, deliver) {
    const post = parse(request)
    if ((isBlank(post.text) && post.attachments === undefined) || !(post.type ?? 'custom_').startsWith('custom_'))
      return { status: 400 }
    const text = textsOf(post)
    deliver({
      text,
      destination: post.channel,
      mentionsEverybody: /\B@(channel|here|all)\b|<!(channel|here|all)>/i.test(text),
    })
    return { status: 200, text: 'ok' }
  },
})

/** github.com/RocketChat/Rocket.Chat, validateMessage in sendMessage.ts */
const rocketchat = (): Service => ({
  temporary: [...outage, json(400, { success: false, error: 'Slow down [error-too-many-requests]' })],
  respond(request, deliver) {
    const message = parse(request)
    const { fields = [], title_link, image_url, thumb_url } = message.attachments?.[0] ?? {}
    const error = broken({
      'Invalid attachment field, title and value is required': fields.some(
        ({ title, value }: Json) => !title || !value,
      ),
      'Invalid href value provided': ![title_link, image_url, thumb_url].every(isWebUrl),
    })
    if (error !== undefined) return json(400, { success: false, error })
    deliver({
      text: textsOf(message),
      destination: message.channel,
      mentionsEverybody: /\B@(all|here)\b/.test(message.text ?? ''),
    })
    return json(200, { success: true })
  },
})

/** github.com/discord/discord-api-docs, the resources Message and Webhook */
const discord = (): Service => ({
  temporary: outage,
  respond(request, deliver) {
    const message = parse(request)
    const { title, description } = message.embeds?.[0] ?? {}
    const error = broken({
      content: length(message.content) > 2000 || (isBlank(message.content) && message.embeds === undefined),
      embeds: length(title) > 256 || length(description) > 4096,
      username: /clyde|discord/i.test(message.username ?? ''),
    })
    if (error !== undefined) return json(400, { code: 50_035, message: 'Invalid Form Body', errors: { [error]: {} } })
    deliver({
      text: textsOf(message),
      destination: request.url.pathname,
      mentionsEverybody: /@(everyone|here)/.test(message.content),
    })
    return { status: 204 }
  },
})

const teamsError = (status: number): ServiceAnswer => ({
  status: 200,
  text: `Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error ${status} with ContextId 1`,
})
/** github.com/MicrosoftDocs/msteams-docs, connectors-using.md */
const teams = (): Service => ({
  temporary: [...outage, teamsError(429), teamsError(502)],
  respond(request, deliver) {
    if (Buffer.byteLength(request.body) > 28 << 10) return teamsError(413)
    deliver({ text: textsOf(parse(request)), destination: request.url.pathname })
    return { status: 200, text: '1' }
  },
})

/** developer.webex.com/docs/api/basics, and the table of response codes in its reference */
const webex = (): Service => ({
  temporary: [...outage, { status: 423, headers: { 'retry-after': '2' } }],
  respond(request, deliver) {
    const { markdown, text = markdown, roomId } = parse(request)
    if (isBlank(text) || Buffer.byteLength(text) > 7439) return json(400, { message: 'The text is empty or too long.' })
    deliver({ text, destination: roomId, mentionsEverybody: markdown?.includes('<@all>') })
    return json(200, {})
  },
})

const telegramError = (error_code: number, description: string, parameters = {}): ServiceAnswer =>
  json(error_code, { ok: false, error_code, description, parameters })
/** The Bot API's sendMessage and ResponseParameters. The group -1 has become the supergroup -1001. */
const telegram = (): Service => ({
  temporary: [{ status: 502 }, telegramError(429, 'Too Many Requests: retry after 2', { retry_after: 2 })],
  respond(request, deliver) {
    const { chat_id, text = '', parse_mode: mode } = parse(request)
    if (chat_id === '-1')
      return telegramError(400, 'Bad Request: group chat was upgraded to a supergroup chat', {
        migrate_to_chat_id: -1001,
      })
    const unescaped = text.replace(/\\./g, '')
    const isUnparsable =
      (mode === 'Markdown' && unescaped.split('_').length % 2 === 0) ||
      (mode === 'MarkdownV2' && /[-.=!]/.test(unescaped)) ||
      (mode === 'HTML' && /<(?!\/?(b|i|u|s|a|code|pre)\b)/.test(text))
    const shown = mode === 'HTML' ? text.replace(/<[^>]*>/g, '').replace(/&#?\w+;/g, '.') : text
    const error = broken({
      "can't parse entities": isUnparsable,
      'message text is empty': isBlank(shown),
      'message is too long': length(shown) > 4096,
    })
    if (error !== undefined) return telegramError(400, `Bad Request: ${error}`)
    deliver({ text, destination: chat_id })
    return json(200, { ok: true })
  },
})

/** pushover.net/api */
const pushover = (): Service => ({
  temporary: outage,
  respond({ url }, deliver) {
    const { message, title, priority, retry, expire, user = '', ...others } = Object.fromEntries(url.searchParams)
    const error = broken({
      message: isBlank(message) || length(message) > 1024,
      title: length(title) > 250,
      priority: !/^(-?[12]|0|)$/.test(priority ?? ''),
      retry: priority === '2' && Number(retry) < 30,
      expire: priority === '2' && Number(expire) > 10_800,
    })
    if (error !== undefined) return json(400, { status: 0, errors: [`${error} is invalid`] })
    deliver({ text: textsOf([title, message, others]), destination: `${user} ${others['device']}` })
    return json(200, { status: 1 })
  },
})

const snsError = (code: string): ServiceAnswer => ({
  status: 400,
  text: `<Error><Code>${code}</Code><Message>${code}</Message></Error>`,
})
/**
 * github.com/awsdocs/amazon-sns-developer-guide, fifo-message-dedup.md and sns-message-attributes.md. Ids never expire
 * here.
 */
const sns = (): Service => {
  const ids = new Set<string>()
  return {
    temporary: [{ status: 500 }, snsError('Throttled'), snsError('KMSThrottling')],
    respond({ body }, deliver) {
      const form = Object.fromEntries(new URLSearchParams(body))
      const { Message, Subject = '', TopicArn = '', MessageDeduplicationId: id = '', MessageGroupId = '' } = form
      const hasEmptyAttribute = Object.entries(form).some(
        ([name, value]) => name.startsWith('MessageAttributes') && value === '',
      )
      if (isBlank(Message) || hasEmptyAttribute || length(Subject) >= 100 || /\p{Cc}/u.test(Subject))
        return snsError('InvalidParameter')
      if (!ids.has(id)) deliver({ text: textsOf(form), destination: TopicArn, incident: MessageGroupId })
      ids.add(id)
      return { status: 200, text: '<PublishResponse/>' }
    },
  }
}

const errcode = (code: number): ServiceAnswer => json(200, { errcode: code, errmsg: `error ${code}` })
/** WeChat Work's table of global error codes */
const wechat = (): Service => ({
  temporary: [{ status: 502 }, errcode(-1), errcode(45_009)],
  respond(request, deliver) {
    if (request.method === 'GET') return json(200, { errcode: 0, access_token: 't' })
    const message = parse(request)
    const { content } = message[message.msgtype]
    if (isBlank(content)) return errcode(44_004)
    if (Buffer.byteLength(content) > 2048) return errcode(45_002)
    deliver({ text: content, destination: message.touser })
    return errcode(0)
  },
})

/** The error codes of DingTalk's custom robots. Links to unsafe.example are refused. */
const dingtalk = (): Service => ({
  temporary: [{ status: 503 }, errcode(-1), errcode(130_101), errcode(410_100), { status: 200, text: '<html>' }],
  respond(request, deliver) {
    const message = parse(request)
    const text = textsOf(message[message.msgtype])
    if (text.includes('//unsafe.example')) return errcode(430_101)
    deliver({
      text,
      destination: `${request.url.pathname} ${message.at.atMobiles}`,
      mentionsEverybody: message.at.isAtAll,
    })
    return errcode(0)
  },
})

/** developers.google.com/workspace/chat/format-messages */
const googlechat = (): Service => ({
  temporary: outage,
  respond(request, deliver) {
    const { text, thread } = parse(request)
    if (isBlank(text) || Buffer.byteLength(request.body) > 32_000)
      return json(400, { error: { status: 'INVALID_ARGUMENT' } })
    deliver({
      text,
      destination: request.url.pathname,
      incident: thread.threadKey,
      mentionsEverybody: text.includes('<users/all>'),
    })
    return json(200, {})
  },
})

const hook = { webhook_url: 'http://svc/hook' }
const sigv4 = { region: 'eu-west-1', access_key: 'a', secret_key: 's' }

/**
 * For each integration that uses HTTP, except webhooks: its service, and an entry of the configuration that leads
 * there.
 */
export const services = {
  pagerduty: [pagerduty, { url: 'http://svc/', routing_key: 'k' }],
  opsgenie: [opsgenie, { api_url: 'http://svc/', api_key: 'k', responders: [{ name: 'ops', type: 'team' }] }],
  victorops: [victorops, { api_url: 'http://svc/', api_key: 'k', routing_key: 'r' }],
  incidentio: [incidentio, { url: 'http://svc/io', alert_source_token: 't' }],
  jira: [
    jira,
    { api_url: 'http://svc/rest/api/2', project: 'OPS', issue_type: 'Bug', fields: { components: [{ name: 'db' }] } },
  ],
  slack: [slack, { app_url: 'http://svc/chat.postMessage', app_token: 't', channel: 'ops', link_names: true }],
  mattermost: [mattermost, { ...hook, channel: 'ops' }],
  rocketchat: [rocketchat, { api_url: 'http://svc', token: 't', token_id: 'i', channel: 'ops' }],
  discord: [discord, hook],
  msteams: [teams, hook],
  msteamsv2: [teams, hook],
  webex: [webex, { api_url: 'http://svc/', room_id: 'r', http_config: { authorization: { credentials: 'c' } } }],
  telegram: [telegram, { api_url: 'http://svc', bot_token: 'b', chat_id: 1 }],
  pushover: [pushover, { token: 't', user_key: 'u', device: 'phone' }],
  sns: [sns, { api_url: 'http://svc', sigv4, topic_arn: 'arn:alerts.fifo' }],
  wechat: [wechat, { api_url: 'http://svc/', api_secret: 's', corp_id: 'c', to_user: 'u' }],
  dingtalk: [dingtalk, { ...hook, at_mobiles: ['1'] }],
  googlechat: [googlechat, hook],
} as const satisfies Record<string, readonly [() => Service, object]>
