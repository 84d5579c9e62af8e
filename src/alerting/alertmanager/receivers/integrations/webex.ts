// Sends notifications to a Webex room: as Markdown, or as plain text (`plain`) if that message was refused.
// Source: alertmanager notify/webex.
// `texts` expands templates. If one fails, `required` throws, and `body` gives the alerts as plain text.
import { alwaysPrinted, field, type Report, struct, text, type ValueOf } from '../../../../core/schema/schema.ts'
import { omitEmpty, post } from '../exchange.ts'
import { commonFields, templated, webUrl } from '../fields.ts'
import { need, or, type ReceiverGlobals } from '../global.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { markdown, withoutMentions } from '../markup.ts'
import { bytes } from '../size-limit.ts'

/** An entry of `webex_configs`. `webex.plain` is its type's name in error messages. */
const section = struct(
  'webex.plain',
  {
    ...commonFields({ sendsResolvedByDefault: true }),
    api_url: field(webUrl()),
    message: templated('webex.default.message'),
    room_id: alwaysPrinted(text()),
  },
  {
    check(value, report) {
      if (value.room_id === '') report(null, 'missing room_id on webex_config')
      if (value.http_config === null || value.http_config.authorization === null) {
        report(null, 'missing webex_configs.http_config.authorization')
      }
    },
  },
)
type WebexOptions = ValueOf<typeof section>

export const webex: Integration<WebexOptions> = { section, inherit, markup: markdown, open }

function inherit(entry: WebexOptions, global: ReceiverGlobals, report: Report): Partial<WebexOptions> {
  const api_url = or(entry.api_url, global.webex_api_url)
  need(report, [api_url], 'no global Webex URL set')
  return { api_url }
}

function open(options: WebexOptions, { client }: IntegrationDependencies): Send {
  return async ({ texts, plain, signal }) => {
    // Webex accepts messages of up to 7,439 bytes
    const content =
      plain === null
        ? { markdown: texts.body(options.message, bytes(7439)) }
        : { text: plain.text({ escape: withoutMentions }) }
    const json = { ...content, ...omitEmpty({ roomId: texts.required(options.room_id) }) }
    // 423: the room is locked for a moment
    await post(client, { url: options.api_url, json }, signal, { temporary: [408, 423] })
  }
}
