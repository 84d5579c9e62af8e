// Starts the integrations of one entry of `receivers:`.
import type { Cancellation } from '../../base/cancel.ts'
import { messageOf } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import { toHttpClientOptions } from '../../schema/http-client.ts'
import { defaultHttpClientOptions } from '../../model/http-options.ts'
import type { Notification, Receiver, SendResult } from '../notification.ts'
import type { Templates } from '../templates/templates.ts'
import { SendFailure } from './failure.ts'
import { type AnyEntry, namedIntegrations } from './integrations.ts'
import type { Integration, ReceiverDependencies, Send } from './dependencies.ts'
import type { ReceiverOptions } from './receiver.ts'
import { Texts } from './texts.ts'

/** The names of integrations in metrics and in the notification log. */
export const integrationNames: readonly string[] = namedIntegrations.map(([name]) => name)

/** All integrations of one receiver. Nothing is sent, read or connected before the first notification. */
export function openReceivers(options: ReceiverOptions, deps: ReceiverDependencies): readonly Receiver[] {
  return namedIntegrations.flatMap(([name, integration]) =>
    (options[`${name}_configs` as keyof ReceiverOptions] as readonly AnyEntry[]).map((entry, index) =>
      openOne(entry, index, name, integration, options.name, deps),
    ),
  )
}

function openOne(
  options: AnyEntry,
  index: number,
  name: string,
  integration: Integration<AnyEntry>,
  receiver: string,
  deps: ReceiverDependencies,
): Receiver {
  const logger = deps.logger.child({ receiver, integration: `${name}[${index}]` })
  const written =
    options.http_config === undefined || options.http_config === null ? defaultHttpClientOptions : toHttpClientOptions(options.http_config)
  const client = deps.http.client(integration.client?.(options, written, deps.environment) ?? written, name)
  const send = integration.open(options, { ...deps, logger, client })
  return {
    integration: name,
    index,
    sendResolved: options.send_resolved,
    send: (notification, signal) => attempt(send, notification, signal, deps.templates, logger),
    close: () => client.close(),
  }
}

async function attempt(
  send: Send,
  notification: Notification,
  signal: Cancellation,
  templates: Templates,
  logger: Logger,
): Promise<SendResult> {
  try {
    const data = await send({ notification, texts: new Texts(notification, templates, logger), signal, logger })
    return data === undefined ? { kind: 'sent' } : { kind: 'sent', data }
  } catch (thrown) {
    if (thrown instanceof SendFailure) {
      const { retry, reason, message, unsure, waitMs } = thrown
      return { kind: 'failed', retry, reason, message, ...(unsure && { unsure }), ...(waitMs > 0 && { waitMs }) }
    }
    return { kind: 'failed', retry: false, reason: 'other', message: messageOf(thrown) }
  }
}
