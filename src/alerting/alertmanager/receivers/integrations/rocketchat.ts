// Sends notifications to Rocket.Chat. Source: alertmanager notify/rocketchat.
import {
  address,
  alwaysPrinted,
  bool,
  field,
  list,
  optional,
  struct,
  text,
  type Report,
  type ValueOf,
} from '../../../../core/schema/schema.ts'
import { omitEmpty, post, readSecret } from '../exchange.ts'
import { SendFailure } from '../failure.ts'
import { atMostOne, commonFields, secretOrFile, templated, webUrl } from '../fields.ts'
import { requireAny, orInherited, inheritSecret, type ReceiverGlobals } from '../global.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { markdown } from '../markup.ts'
import { codeUnits, truncate } from '../size-limit.ts'
import type { Texts } from '../texts.ts'

// In Alertmanager, the fields of these two structs have no YAML names, so the keys are the Go names in lower case
const rocketchatField = struct('rocketchat.RocketchatAttachmentField', {
  short: field(optional(bool())),
  title: field(text()),
  value: field(text()),
})

const rocketchatAction = struct('rocketchat.RocketchatAttachmentAction', {
  type: field(text()),
  text: field(text()),
  url: field(address()),
  imageurl: field(address()),
  iswebview: field(bool()),
  webviewheightratio: field(text()),
  msg: field(text()),
  msginchatwindow: field(bool()),
  msgprocessingtype: field(text()),
})

/** An entry of `rocketchat_configs`. `rocketchat.plain` is its type's name in error messages. */
const section = struct(
  'rocketchat.plain',
  {
    ...commonFields({ sendsResolvedByDefault: false }),
    api_url: field(webUrl()),
    ...secretOrFile('token_id'),
    ...secretOrFile('token'),
    channel: field(text()),
    color: field(text(), '{{ if eq .Status "firing" }}red{{ else }}green{{ end }}'),
    title: templated('rocketchat.default.title'),
    title_link: templated('rocketchat.default.titlelink'),
    text: templated('rocketchat.default.text'),
    message_text: field(text()),
    fields: field(list(rocketchatField, '[]*rocketchat.RocketchatAttachmentField')),
    short_fields: alwaysPrinted(bool()),
    emoji: templated('rocketchat.default.emoji'),
    icon_url: templated('rocketchat.default.iconurl', address()),
    image_url: field(address()),
    thumb_url: field(address()),
    link_names: alwaysPrinted(bool()),
    actions: field(list(rocketchatAction, '[]*rocketchat.RocketchatAttachmentAction')),
  },
  {
    check(value, report) {
      atMostOne(value, report, 'token', 'token_file')
      atMostOne(value, report, 'token_id', 'token_id_file')
    },
  },
)
type RocketchatOptions = ValueOf<typeof section>

export const rocketchat: Integration<RocketchatOptions> = { section, inherit, markup: markdown, open }

function inherit(entry: RocketchatOptions, global: ReceiverGlobals, report: Report): Partial<RocketchatOptions> {
  const tokenId = inheritSecret(
    'token_id',
    'token_id_file',
    entry,
    global.rocketchat_token_id,
    global.rocketchat_token_id_file,
  )
  const token = inheritSecret('token', 'token_file', entry, global.rocketchat_token, global.rocketchat_token_file)
  requireAny(
    report,
    [tokenId.token_id, tokenId.token_id_file],
    'no global Rocketchat TokenID set either inline or in a file',
  )
  requireAny(report, [token.token, token.token_file], 'no global Rocketchat Token set either inline or in a file')
  return { api_url: orInherited(entry.api_url, global.rocketchat_api_url), ...tokenId, ...token }
}

const titleMax = 1024
/** The default of a server's Message_MaxAllowedSize. */
const messageMax = 5000

function fullMessage(options: RocketchatOptions, texts: Texts): Record<string, unknown> {
  const attachment = omitEmpty({
    title: truncate(texts.title(options.title), titleMax),
    title_link: texts.optional(options.title_link),
    text: texts.body(options.text),
    image_url: texts.optional(options.image_url),
    thumb_url: texts.optional(options.thumb_url),
    color: texts.optional(options.color),
    fields: options.fields.map(({ title, value, short }) => ({
      short: short ?? options.short_fields,
      ...omitEmpty({ title: texts.title(title), value: texts.body(value) }),
    })),
    actions: options.actions.map(({ text, url, msg }) => ({
      ...omitEmpty({ type: 'button', text: texts.title(text), url: texts.optional(url) }),
      is_webview: false,
      ...omitEmpty({ msg: texts.body(msg) }),
      msg_in_chat_window: false,
    })),
  })
  return {
    text: texts.body(options.message_text, codeUnits(messageMax)),
    emoji: texts.optional(options.emoji),
    avatar: texts.optional(options.icon_url),
    attachments: [attachment],
  }
}

function open(options: RocketchatOptions, { client, files }: IntegrationDependencies): Send {
  return async ({ texts, plain, signal }) => {
    const channel = texts.required(options.channel)
    const json = omitEmpty({ channel, ...(plain === null ? fullMessage(options, texts) : { text: plain.text() }) })
    const headers = {
      'X-Auth-Token': readSecret(options.token, options.token_file, files, 'token_file'),
      'X-User-Id': readSecret(options.token_id, options.token_id_file, files, 'token_id_file'),
    }
    const url = `${options.api_url.replace(/\/+$/, '')}/api/v1/chat.postMessage`
    const prefix = `channel "${channel}": `
    // `limit` recognizes Rocket.Chat's rate limit by the body of the response
    const response = await post(client, { url, json, headers }, signal, { prefix, limit: /error-too-many-requests/ })

    const reply = response.json
    if (reply['success'] === true) return
    const isRefusal = typeof reply['success'] === 'boolean' || typeof reply['error'] === 'string'
    const why = isRefusal ? `error response from Rocketchat: ${String(reply['error'])}` : 'the answer is not JSON'
    // After a refusal, `isContent` makes the caller try the simpler message
    throw new SendFailure(prefix + why, { retry: !isRefusal, reason: 'clientError', isContent: isRefusal })
  }
}
