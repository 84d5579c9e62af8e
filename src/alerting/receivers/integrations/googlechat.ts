// Google Chat, an extension of Promhive.
import { always, bool, struct, type ValueOf } from '../../../schema/schema.ts'
import { groupHash, hook, post } from '../exchange.ts'
import { templated, webhookFields, webhookGiven } from '../fields.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { bytes } from '../size-limit.ts'

const section = struct(
  'googlechat.plain',
  { ...webhookFields, message: templated('googlechat.default.message'), threading: always(bool(), true) },
  webhookGiven,
)
type GoogleChatOptions = ValueOf<typeof section>

export const googlechat: Integration<GoogleChatOptions> = { section, open }

/** The limit of 32,000 bytes is for the whole message, with its thread. */
const textBytesMax = 31_000

/** @see https://developers.google.com/workspace/chat/quickstart/webhooks */
function open(options: GoogleChatOptions, deps: IntegrationDependencies): Send {
  return async ({ notification, texts, signal }) => {
    const url = new URL(hook(options, deps))
    const json: Record<string, unknown> = { text: texts.say(options.message, bytes(textBytesMax)) }
    if (options.threading) {
      // all messages about a group are in one thread
      json['thread'] = { threadKey: groupHash(notification) }
      url.searchParams.set('messageReplyOption', 'REPLY_MESSAGE_FALLBACK_TO_NEW_THREAD')
    }
    await post(deps.client, { url: url.href, json }, signal)
  }
}
