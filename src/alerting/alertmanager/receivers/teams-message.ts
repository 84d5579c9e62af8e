// Sends a message to Microsoft Teams, whose connectors report failures in the body of a response with status 200.
// Source: https://learn.microsoft.com/microsoftteams/platform/webhooks-and-connectors/how-to/connectors-using
import type { HttpClient } from '../../../core/ports/http.ts'
import { throwUnlessAccepted, contentStatuses, exchange, jsonText, failureReasonOf } from './exchange.ts'
import { SendFailure } from './failure.ts'
import type { Attempt } from './dependencies.ts'
import { markdown, type Markup, withoutNamedLinks } from './markup.ts'
import { utf8Length } from '../../../core/base/bytes.ts'

/**
 * Teams documents 28 KB, but measures a message after converting it, which can add a fifth. A workflow responds with
 * 202 before it posts the card, so the sender never learns that it was too large. The margin is therefore wide, for
 * both integrations, because either may have the URL of a workflow.
 */
const messageBytesMax = 20_000
/** The room for the text is never reduced below this. */
const textBytesMin = 2_000
/** How much of a response an error message quotes. */
const quotedLengthMax = 200

/** Labels need no protection against mentions, because text alone cannot mention anybody in Teams. */
export const teamsMarkup: Markup = { ...markdown, label: withoutNamedLinks }

/**
 * Throws SendFailure unless the message was delivered. The attempt's `plain` is a text without templates. It is set
 * after the full message was refused or could not be built, and then replaces the template.
 * @param template the template of the message's text
 * @param message puts the text into the JSON of a card
 */
export async function sendToTeams(
  client: HttpClient,
  url: string,
  template: string,
  message: (text: string) => object,
  { texts, plain, signal }: Attempt,
): Promise<void> {
  const sizeOf = (text: string): number => utf8Length(jsonText(text))
  const emptyMessageBytes = utf8Length(jsonText(message('')))
  let max = Math.max(messageBytesMax - emptyMessageBytes, textBytesMin)

  for (;;) {
    // Teams ignores a single line break
    const text = plain?.text({ lineBreak: '\n\n' }) ?? texts.body(template, { max, sizeOf })
    const response = await exchange(client, { url, json: message(text) }, signal)
    const [, statusInBody] = /\bHTTP error (\d{3})\b/.exec(response.errorBody) ?? []

    // A templated text that was too large is sent again with half the size
    max = Math.floor(sizeOf(text) / 2)
    const isTooLarge = response.status === 413 || statusInBody === '413'
    const canShrink = plain === null && max >= textBytesMin
    if (isTooLarge && canShrink) continue

    throwUnlessAccepted(response)
    if (statusInBody === '429')
      throw new SendFailure('Microsoft Teams takes no more messages for now', { retry: true, reason: 'rateLimited' })
    if (statusInBody !== undefined) {
      const reason = failureReasonOf(Number(statusInBody))
      // Microsoft asks to retry 412, which reports concurrent changes of a conversation
      const retry = reason === 'serverError' || statusInBody === '412'
      throw new SendFailure(`Microsoft Teams did not deliver the message: HTTP error ${statusInBody}`, {
        retry,
        reason,
        isContent: contentStatuses.includes(Number(statusInBody)),
      })
    }
    if (/\bdelivery failed\b/i.test(response.errorBody))
      throw new SendFailure(response.errorBody.slice(0, quotedLengthMax), { retry: true })
    return
  }
}
