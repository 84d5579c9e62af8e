// Rocket.Chat. Source: alertmanager notify/rocketchat.
import {
  address,
  always,
  bool,
  field,
  list,
  optional,
  struct,
  text,
  type Report,
  type ValueOf,
} from '../../../../core/schema/schema.ts'
import { jsonObject } from '../response.ts'
import { filled, post, secretOf } from '../exchange.ts'
import { SendFailure } from '../failure.ts'
import { atMostOne, commonFields, secretOrFile, templated, webUrl } from '../fields.ts'
import { need, or, orPair, type ReceiverGlobals } from '../global.ts'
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

const section = struct(
  'rocketchat.plain',
  {
    ...commonFields(false),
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
    short_fields: always(bool()),
    emoji: templated('rocketchat.default.emoji'),
    icon_url: templated('rocketchat.default.iconurl', address()),
    image_url: field(address()),
    thumb_url: field(address()),
    link_names: always(bool()),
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
  const id = orPair('token_id', 'token_id_file', entry, global.rocketchat_token_id, global.rocketchat_token_id_file)
  const token = orPair('token', 'token_file', entry, global.rocketchat_token, global.rocketchat_token_file)
  need(report, [id.token_id, id.token_id_file], 'no global Rocketchat TokenID set either inline or in a file')
  need(report, [token.token, token.token_file], 'no global Rocketchat Token set either inline or in a file')
  return { api_url: or(entry.api_url, global.rocketchat_api_url), ...id, ...token }
}

const titleMax = 1024
/** The default of a server's Message_MaxAllowedSize. */
const messageMax = 5000

function fullMessage(options: RocketchatOptions, texts: Texts): Record<string, unknown> {
  const attachment = filled({
    title: truncate(texts.title(options.title), titleMax),
    title_link: texts.extra(options.title_link),
    text: texts.say(options.text),
    image_url: texts.extra(options.image_url),
    thumb_url: texts.extra(options.thumb_url),
    color: texts.extra(options.color),
    fields: options.fields.map(({ title, value, short }) => ({
      short: short ?? options.short_fields,
      ...filled({ title: texts.title(title), value: texts.say(value) }),
    })),
    actions: options.actions.map(({ text, url, msg }) => ({
      ...filled({ type: 'button', text: texts.title(text), url: texts.extra(url) }),
      is_webview: false,
      ...filled({ msg: texts.say(msg) }),
      msg_in_chat_window: false,
    })),
  })
  return {
    text: texts.say(options.message_text, codeUnits(messageMax)),
    emoji: texts.extra(options.emoji),
    avatar: texts.extra(options.icon_url),
    attachments: [attachment],
  }
}

function open(options: RocketchatOptions, { client, files }: IntegrationDependencies): Send {
  return async ({ texts, plain, signal }) => {
    const channel = texts.fill(options.channel)
    const json = filled({ channel, ...(plain === null ? fullMessage(options, texts) : { text: plain.text() }) })
    const headers = {
      'X-Auth-Token': secretOf(options.token, options.token_file, files, 'token_file'),
      'X-User-Id': secretOf(options.token_id, options.token_id_file, files, 'token_id_file'),
    }
    const url = `${options.api_url.replace(/\/+$/, '')}/api/v1/chat.postMessage`
    const prefix = `channel "${channel}": `
    const response = await post(client, { url, json, headers }, signal, { prefix, limit: /error-too-many-requests/ })
    const reply = jsonObject(response.text)
    if (reply['success'] === true) return
    const isRefusal = typeof reply['success'] === 'boolean' || typeof reply['error'] === 'string'
    const why = isRefusal ? `error response from Rocketchat: ${String(reply['error'])}` : 'the answer is not JSON'
    throw new SendFailure(prefix + why, !isRefusal, 'clientError', { isContent: isRefusal })
  }
}
