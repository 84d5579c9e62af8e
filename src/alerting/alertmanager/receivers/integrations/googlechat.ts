// Sends notifications to Google Chat. This integration is an extension of Promhive.
// `plain` is a simpler message (../plain-form.ts). It is set only after the full one was refused or could not be built.
// `texts` expands templates, and gives the alerts as plain text if one fails.
import { alwaysPrinted, bool, struct, type ValueOf } from '../../../../core/schema/schema.ts'
import { bodyBytes, groupHash, webhookUrlOf, post } from '../exchange.ts'
import { templated, webhookFields, webhookGiven } from '../fields.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { googleChatMarkup } from '../markup.ts'

/** An entry of `googlechat_configs`. `googlechat.plain` is its type's name in error messages. */
const section = struct(
  'googlechat.plain',
  { ...webhookFields, message: templated('googlechat.default.message'), threading: alwaysPrinted(bool(), true) },
  webhookGiven,
)
type GoogleChatOptions = ValueOf<typeof section>

export const googlechat: Integration<GoogleChatOptions> = { section, markup: googleChatMarkup, open }

/** @see https://developers.google.com/workspace/chat/quickstart/webhooks */
function open(options: GoogleChatOptions, deps: IntegrationDependencies): Send {
  return async ({ notification, texts, plain, signal }) => {
    const url = new URL(webhookUrlOf(options, deps))
    // all messages about a group are in one thread
    const thread = options.threading && { thread: { threadKey: groupHash(notification) } }
    if (options.threading) url.searchParams.set('messageReplyOption', 'REPLY_MESSAGE_FALLBACK_TO_NEW_THREAD')
    const bodyOf = (text: string): object => ({ text, ...thread })
    // Google Chat's limit of 32,000 bytes applies to the whole request
    const json = bodyOf(plain?.text() ?? texts.body(options.message, bodyBytes(32_000, bodyOf)))
    await post(deps.client, { url: url.href, json }, signal)
  }
}
