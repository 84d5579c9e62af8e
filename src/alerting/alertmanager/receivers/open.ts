// Starts the integrations of one entry of `receivers:`, and falls back to the plain form if a service refuses a
// message.
//
//   full message ──content refused, or a template fails──▶ plain form ──refused too──▶ the first failure
//
// A `Receiver` is one integration, such as `slack[0]`.
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { crc32c } from '../../../core/base/crc32c.ts'
import { messageOf } from '../../../core/base/errors.ts'
import { Secret } from '../../../core/base/secret.ts'
import { toHttpClientOptions } from '../../../core/schema/http-client.ts'
import { defaultHttpClientOptions } from '../../../core/model/http-options.ts'
import type { Fallback, Receiver, ReceiverData, SendResult } from '../notification.ts'
import { destinationDigests } from './destination-digest.ts'
import { SendFailure } from './failure.ts'
import { type AnyEntry, namedIntegrations } from './integrations.ts'
import type { Attempt, Integration, ReceiverDependencies, Send } from './dependencies.ts'
import { type Markup, noMarkup } from './markup.ts'
import { PlainForm } from './plain-form.ts'
import type { ReceiverOptions } from './receiver.ts'
import { Texts } from './texts.ts'

/** The names of integrations in metrics and in the notification log. */
export const integrationNames: readonly string[] = namedIntegrations.map(([name]) => name)

/** All integrations of one receiver. Nothing is sent, read or connected before the first notification. */
export function openReceivers(options: ReceiverOptions, deps: ReceiverDependencies): readonly Receiver[] {
  return namedIntegrations.flatMap(([name, integration]) => {
    const entries = options[`${name}_configs` as keyof ReceiverOptions] as readonly AnyEntry[]
    const destinations = destinationDigests(name, entries)
    return entries.map((entry, index) => ({
      ...openEntry(entry, index, name, integration, options.name, deps),
      destination: destinations[index]!,
    }))
  })
}

function openEntry(
  options: AnyEntry,
  index: number,
  name: string,
  integration: Integration<AnyEntry>,
  receiver: string,
  deps: ReceiverDependencies,
): Receiver {
  const logger = deps.logger.child({ receiver, integration: `${name}[${index}]` })
  const configuredHttp =
    options.http_config === undefined || options.http_config === null
      ? defaultHttpClientOptions
      : toHttpClientOptions(options.http_config)
  const httpOptions = integration.client?.(options, configuredHttp, deps.environment) ?? configuredHttp
  const client = deps.http.client(httpOptions, name)
  const send = integration.open(options, { ...deps, logger, client })
  const { markup = noMarkup, hasPlainForm = true } = integration
  return {
    integration: name,
    index,
    sendResolved: options.send_resolved,
    settingsDigest: digestOf(options),
    async send(notification, signal) {
      const texts = new Texts(notification, { templates: deps.templates, logger, markup, hasPlainForm })
      const attempt = { notification, texts, plain: null, signal, logger }
      try {
        if (hasPlainForm) return await sendOrFallBack(send, attempt, markup)
        return sentResult(await send(attempt))
      } catch (thrown) {
        return failedResult(thrown)
      }
    },
    close: () => client.close(),
  }
}

/** A checksum of an integration's settings. It includes secrets, because a new token often repairs a receiver. */
function digestOf(options: AnyEntry): number {
  const text = JSON.stringify(options, function (this: Record<string, unknown>, key, value: unknown) {
    // `value` is already the result of `toJSON`, so the secret is read from its parent
    const original = this[key]
    if (original instanceof Secret) return original.reveal()
    return typeof value === 'bigint' ? String(value) : value
  })
  return crc32c(utf8Bytes(text))
}

async function sendOrFallBack(send: Send, attempt: Attempt, markup: Markup): Promise<SendResult> {
  try {
    const data = await send(attempt)
    return sentResult(data, attempt.texts.fallback)
  } catch (thrown) {
    if (!(thrown instanceof SendFailure)) throw thrown
    const mayPlainFormHelp = thrown.isContent || thrown.reason === 'templateError'
    if (!mayPlainFormHelp) throw thrown

    const plain = new PlainForm(attempt.notification, markup, thrown)
    const data = await send({ ...attempt, plain }).catch((secondFailure: unknown) => {
      // If the plain form is refused too, the first refusal says more about the cause
      const isRefusedToo = secondFailure instanceof SendFailure && secondFailure.isContent
      throw isRefusedToo ? thrown : secondFailure
    })
    // Logs the fallback, and sets `texts.fallback`
    attempt.texts.fallBack({ reason: thrown.isContent ? 'refused' : 'templateError', message: thrown.message })
    return sentResult(data, attempt.texts.fallback)
  }
}

function sentResult(data: ReceiverData | void, fallback: Fallback | null = null): SendResult {
  return { kind: 'sent', ...(data !== undefined && { data }), ...(fallback !== null && { fallback }) }
}

function failedResult(thrown: unknown): SendResult {
  if (!(thrown instanceof SendFailure))
    return { kind: 'failed', retry: false, reason: 'other', message: messageOf(thrown) }
  const { retry, reason, message, unsure, waitMs, isRedirected } = thrown
  const isContent = thrown.isContent || reason === 'templateError'
  return {
    kind: 'failed',
    retry,
    reason,
    message,
    ...(unsure && { unsure }),
    ...(waitMs > 0 && { waitMs }),
    ...(isContent && { isContent }),
    ...(isRedirected && { isRedirected }),
  }
}
