// Sends notifications to Slack. Source: alertmanager notify/slack.
import { Secret } from '../../../../core/base/secret.ts'
import {
  address,
  alwaysPrinted,
  bool,
  field,
  goDuration,
  list,
  optional,
  struct,
  text,
  type Report,
  type ValueOf,
} from '../../../../core/schema/schema.ts'
import type { ReceiverData } from '../../notification.ts'
import { type ReceiverResponse, jsonObject } from '../response.ts'
import { throwUnlessAccepted, requestedWaitMs, bearer, exchange, omitEmpty, readSecret } from '../exchange.ts'
import { SendFailure } from '../failure.ts'
import {
  atMostOne,
  attachmentField,
  commonFields,
  isGiven,
  secretOrFile,
  secretUrl,
  templated,
  webUrl,
} from '../fields.ts'
import { requireAny, orInherited, inheritSecret, type ReceiverGlobals, slackPostMessageUrl } from '../global.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { slackMarkup } from '../markup.ts'
import { bytes, characters, truncate } from '../size-limit.ts'
import type { Texts } from '../texts.ts'

const confirmation = struct(
  'slack.plain',
  { text: field(text()), title: field(text()), ok_text: field(text()), dismiss_text: field(text()) },
  {
    check(value, report) {
      if (value.text === '') report(null, 'missing text in Slack confirmation configuration')
    },
  },
)

const slackAction = struct(
  'slack.plain',
  {
    type: field(text()),
    text: field(text()),
    url: field(address()),
    style: field(text()),
    name: field(text()),
    value: field(text()),
    confirm: field(optional(confirmation)),
  },
  {
    check(value, report) {
      if (value.type === '') report(null, 'missing type in Slack action configuration')
      if (value.text === '') report(null, 'missing text in Slack action configuration')
      // A button with a URL is only a link, so its other options are dropped
      if (value.url !== '') return { ...value, name: '', value: '', confirm: null }
      if (value.name === '') report(null, 'missing name or url in Slack action configuration')
      return value
    },
  },
)

/** An entry of `slack_configs`. `slack.plain` is its type's name in error messages. */
const section = struct(
  'slack.plain',
  {
    ...commonFields({ sendsResolvedByDefault: false }),
    ...secretOrFile('api_url', secretUrl()),
    ...secretOrFile('app_token'),
    app_url: field(webUrl()),
    channel: field(text()),
    username: templated('slack.default.username'),
    color: templated('slack.default.color'),
    title: templated('slack.default.title'),
    title_link: templated('slack.default.titlelink'),
    pretext: templated('slack.default.pretext'),
    text: templated('slack.default.text'),
    message_text: field(text()),
    fields: field(list(attachmentField('Slack'), '[]*slack.SlackField')),
    short_fields: alwaysPrinted(bool()),
    footer: templated('slack.default.footer'),
    fallback: templated('slack.default.fallback'),
    callback_id: templated('slack.default.callbackid'),
    icon_emoji: templated('slack.default.iconemoji'),
    icon_url: templated('slack.default.iconurl', address()),
    image_url: field(address()),
    thumb_url: field(address()),
    link_names: alwaysPrinted(bool()),
    mrkdwn_in: field(list(text())),
    actions: field(list(slackAction, '[]*slack.SlackAction')),
    update_message: alwaysPrinted(bool()),
    post_updates_to_thread: alwaysPrinted(bool()),
    timeout: alwaysPrinted(goDuration()),
  },
  {
    check(value, report) {
      atMostOne(value, report, 'api_url', 'api_url_file')
      atMostOne(value, report, 'app_token', 'app_token_file')
      const hasToken = isGiven(value.app_token) || value.app_token_file !== ''
      if (hasToken && (isGiven(value.api_url) || value.api_url_file !== '')) {
        report(null, 'at most one of api_url/api_url_file & app_token/app_token_file must be configured')
      }
    },
  },
)
type SlackOptions = ValueOf<typeof section>

export const slack: Integration<SlackOptions> = {
  section,
  inherit,
  client: ({ app_token, app_token_file }, http) =>
    app_token.isEmpty && app_token_file === '' ? http : { ...http, ...bearer(app_token.reveal(), app_token_file) },
  markup: slackMarkup,
  open,
}

function inherit(entry: SlackOptions, global: ReceiverGlobals, report: Report): Partial<SlackOptions> {
  const app_url = orInherited(entry.app_url, global.slack_app_url)
  const hasAuthorization = entry.http_config !== null && entry.http_config.authorization !== null
  const inheritsToken = !hasAuthorization && !isGiven(entry.api_url)
  const token = inheritsToken
    ? inheritSecret('app_token', 'app_token_file', entry, global.slack_app_token, global.slack_app_token_file)
    : { app_token: entry.app_token, app_token_file: entry.app_token_file }
  const url = inheritSecret('api_url', 'api_url_file', entry, global.slack_api_url, global.slack_api_url_file)
  const hasToken = isGiven(token.app_token) || token.app_token_file !== ''

  requireAny(report, [app_url], 'no global Slack App URL set')
  requireAny(
    report,
    [url.api_url, url.api_url_file, token.app_token, token.app_token_file],
    'no Slack API URL nor App token set either inline or in a file',
  )
  // Only Slack's API can update messages. It is used with an app token, or if api_url is its chat.postMessage.
  for (const option of ['update_message', 'post_updates_to_thread'] as const) {
    if (!entry[option] || hasToken || url.api_url.reveal() === slackPostMessageUrl) continue
    report(option, `${option} can only be used with bot tokens. api_url must be set to ${slackPostMessageUrl}`)
  }

  if (!hasToken) return { app_url, ...token, ...url }
  if (hasAuthorization) report('http_config', "http authorization can't be set when using Slack App tokens")
  // the token is used with app_url, even if api_url is configured
  return { app_url, ...token, api_url: new Secret(app_url), api_url_file: '' }
}

const titleMax = 1024
/** Slack cuts a longer text without an error. */
const attachmentTextLimit = bytes(8000)
/** chat.postMessage cuts a longer text. */
const postedTextLimit = characters(40_000)
/** chat.update refuses a longer text. */
const updatedTextLimit = characters(4000)
/** How much of a response an error message quotes. */
const quotedLengthMax = 2_000

function slackAttachment(options: SlackOptions, texts: Texts): Record<string, unknown> {
  const fields = options.fields.map(({ title, value, short }) => ({
    ...omitEmpty({ title: texts.title(title), value: texts.body(value) }),
    short: short ?? options.short_fields,
  }))
  const actions = options.actions.map((action) =>
    omitEmpty({
      type: texts.optional(action.type),
      text: texts.title(action.text),
      url: texts.optional(action.url),
      style: texts.optional(action.style),
      name: texts.optional(action.name),
      value: texts.optional(action.value),
      confirm:
        action.confirm === null
          ? null
          : omitEmpty({
              text: texts.title(action.confirm.text),
              title: texts.title(action.confirm.title),
              ok_text: texts.optional(action.confirm.ok_text),
              dismiss_text: texts.optional(action.confirm.dismiss_text),
            }),
    }),
  )
  return {
    ...omitEmpty({
      title: truncate(texts.title(options.title), titleMax),
      title_link: texts.optional(options.title_link),
      pretext: texts.body(options.pretext),
    }),
    text: texts.body(options.text, attachmentTextLimit),
    fallback: texts.title(options.fallback),
    callback_id: texts.optional(options.callback_id),
    ...omitEmpty({
      fields,
      actions,
      image_url: texts.optional(options.image_url),
      thumb_url: texts.optional(options.thumb_url),
    }),
    footer: texts.optional(options.footer),
    ...omitEmpty({
      color: texts.optional(options.color),
      mrkdwn_in: options.mrkdwn_in.length === 0 ? ['fallback', 'pretext', 'text'] : options.mrkdwn_in,
    }),
  }
}

function fullMessage(options: SlackOptions, texts: Texts): Record<string, unknown> {
  return {
    ...omitEmpty({
      username: texts.optional(options.username),
      icon_emoji: texts.optional(options.icon_emoji),
      icon_url: texts.optional(options.icon_url),
      link_names: options.link_names,
      text: texts.body(options.message_text, options.update_message ? updatedTextLimit : postedTextLimit),
    }),
    attachments: [slackAttachment(options, texts)],
  }
}

/** Errors of Slack's API that are retried. @see https://api.slack.com/methods/chat.update#errors */
const temporaryErrors = [
  'service_unavailable', 'internal_error', 'fatal_error', 'request_timeout', 'update_failed',
  'external_channel_migrating', 'org_login_required', 'team_added_to_org',
] // prettier-ignore
/** Errors that refuse the content, so that plain text is tried. */
const contentErrors = [
  'invalid_attachments', 'too_many_attachments', 'attachment_payload_limit_exceeded', 'msg_too_long',
  'msg_blocks_too_long', 'no_text', 'invalid_blocks', 'invalid_payload', 'invalid_arguments',
] // prettier-ignore
/** The group's first message can no longer be edited or replied to. */
const lostMessageErrors = [
  'message_not_found', 'edit_window_closed', 'cant_update_message', 'is_inactive', 'is_archived', 'channel_not_found',
  'not_in_channel', 'cannot_reply_to_message', 'restricted_action_thread_locked',
  'restricted_action_non_threadable_channel',
] // prettier-ignore

/** A refusal with one of the `lostMessageErrors`. */
class LostMessage extends SendFailure {}

/**
 * If the notification log has the group's first message, `update_message` edits that message,
 * and `post_updates_to_thread` posts updates to its thread. If that message is lost, a new one takes its place.
 */
function open(options: SlackOptions, { client, files }: IntegrationDependencies): Send {
  return async ({ notification, texts, plain, signal, logger }) => {
    // What the group's last notification has stored in the notification log: the timestamp and channel that identify
    // its first Slack message, and that message's form
    const { threadTs, channelId, form } = notification.data
    // chat.update keeps the old text or attachments unless it gets empty ones. So the notification log records in
    // `form` whether the message is in plain form, and a full message that replaces a plain one clears its text.
    const message =
      plain === null
        ? { ...(form === 'plain' && { text: '' }), ...fullMessage(options, texts) }
        : { text: plain.text(), mrkdwn: false, attachments: [] }
    const isOrWasPlain = plain !== null || form === 'plain'
    const mustRecordForm = options.update_message && isOrWasPlain
    const newForm = plain === null ? 'full' : 'plain'

    const apiUrl = readSecret(options.api_url, options.api_url_file, files, 'api_url_file')
    const send = async (url: string, destination: Readonly<Record<string, string>>): Promise<ReceiverData | null> => {
      const json = { ...destination, ...message }
      const response = await exchange(client, { url, json, timeoutMs: options.timeout }, signal)
      const prefix = `channel "${destination['channel'] ?? ''}": `
      throwUnlessAccepted(response, { prefix })
      return sentMessage(response, prefix)
    }

    // The data that is returned below goes into the notification log; undefined leaves the log's data unchanged
    const refersToFirstMessage = options.update_message || options.post_updates_to_thread
    if (refersToFirstMessage && isNonEmptyText(threadTs) && isNonEmptyText(channelId)) {
      try {
        if (options.update_message)
          await send(apiUrl.replace(/chat\.postMessage$/, 'chat.update'), { channel: channelId, ts: threadTs })
        if (options.post_updates_to_thread) await send(apiUrl, { channel: channelId, thread_ts: threadTs })
        return mustRecordForm ? { ...notification.data, form: newForm } : undefined
      } catch (thrown) {
        if (!(thrown instanceof LostMessage)) throw thrown
        logger.warn(
          { aggrGroup: notification.groupKey, err: thrown.message },
          'Cannot follow up the first Slack message; posting a new one',
        )
      }
    }

    const channel = texts.required(options.channel)
    const messageId = await send(apiUrl, channel === '' ? {} : { channel })
    if (!refersToFirstMessage || messageId === null) return undefined
    return { ...notification.data, ...messageId, ...(mustRecordForm && { form: newForm }) }
  }
}

const isNonEmptyText = (value: unknown): value is string => typeof value === 'string' && value !== ''

function refusal(error: string, message: string, response: ReceiverResponse): SendFailure {
  const waitMs = requestedWaitMs(response)
  if (/^rate_?limited$/.test(error)) return new SendFailure(message, { retry: true, reason: 'rateLimited', waitMs })
  if (temporaryErrors.includes(error)) return new SendFailure(message, { retry: true, reason: 'serverError', waitMs })
  if (lostMessageErrors.includes(error)) return new LostMessage(message, { retry: false, reason: 'clientError' })
  return new SendFailure(message, { retry: false, reason: 'clientError', isContent: contentErrors.includes(error) })
}

/**
 * The channel and timestamp of a sent message, which only the API returns; webhooks answer `ok`.
 * Throws for refusals, which may have status 200, too.
 */
function sentMessage(response: ReceiverResponse, prefix: string): ReceiverData | null {
  const { text } = response
  const quoted = text.slice(0, quotedLengthMax)
  if (response.headers['content-type']?.startsWith('application/json') !== true) {
    if (text === 'ok') return null
    throw refusal(text, `${prefix}received an error response from Slack: ${quoted}`, response)
  }

  const reply = response.json
  if (reply['ok'] === undefined && reply['error'] === undefined) {
    throw new SendFailure(`${prefix}could not unmarshal JSON response "${quoted}"`, {
      retry: true,
      reason: 'clientError',
    })
  }
  if (reply['ok'] !== true) {
    const error = String(reply['error'])
    throw refusal(error, `${prefix}error response from Slack: ${error}`, response)
  }
  const { ts, channel } = jsonObject(response.unredactedText)
  return isNonEmptyText(ts) && isNonEmptyText(channel) ? { threadTs: ts, channelId: channel } : null
}
