// Webhooks: the notification as JSON, or a custom payload. Source: alertmanager notify/webhook.
import {
  alwaysPrinted,
  anything,
  field,
  filePath,
  goDuration,
  struct,
  uint,
  type ValueOf,
} from '../../../../core/schema/schema.ts'
import type { Notification } from '../../notification.ts'
import { plainData } from '../../templates/data.ts'
import { jsonText, post, readSecret } from '../exchange.ts'
import { SendFailure } from '../failure.ts'
import { commonFields, exactlyOne, secretUrl } from '../fields.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { expandStructure } from '../payload.ts'

const payload = anything({ keepsLargeIntegers: true })

/** ntfy takes its topic in the payload. Whoever knows a public topic can read its notifications and send false ones. */
function withHiddenTopic(value: unknown): unknown {
  const hasTopic = typeof value === 'object' && value !== null && 'topic' in value
  return hasTopic ? { ...value, topic: '<secret>' } : value
}

/** An entry of `webhook_configs`. `webhook.plain` is its type's name in error messages. */
const section = struct(
  'webhook.plain',
  {
    ...commonFields({ sendsResolvedByDefault: true }),
    url: field(secretUrl({ templates: true })),
    url_file: alwaysPrinted(filePath()),
    max_alerts: alwaysPrinted(uint('uint64')),
    timeout: alwaysPrinted(goDuration()),
    payload: field({ ...payload, print: (value) => payload.print(withHiddenTopic(value)) }),
  },
  { check: (value, report) => exactlyOne(value, report, 'url', 'url_file') },
)
type WebhookOptions = ValueOf<typeof section>

/** Programs read these requests, so a refused one is not sent again as plain text (`hasPlainForm`). */
export const webhook: Integration<WebhookOptions> = { section, hasPlainForm: false, open }

type WebhookMessage = Readonly<{
  notification: Notification
  /** The version of the body's format. */
  version: string
  /** The number of alerts that the body leaves out. */
  truncatedAlerts: number
  /** The body lists at most this many alerts. By default it lists all. */
  listedAlertsMax?: number
  moreKeys?: object
}>

/** The body for webhooks: the templates' data and three more keys. */
export function webhookMessage(message: WebhookMessage): string {
  const { notification, version, truncatedAlerts, listedAlertsMax = Infinity, moreKeys } = message
  return jsonText({
    ...plainData(notification, listedAlertsMax),
    version,
    groupKey: notification.groupKey,
    truncatedAlerts,
    ...moreKeys,
  })
}

/** The notification with at most `max` alerts, or with all if that is 0, and the number of those that it leaves out. */
export function firstAlerts(
  whole: Notification,
  max: number,
): Pick<WebhookMessage, 'notification' | 'truncatedAlerts'> {
  if (max === 0 || whole.alerts.length <= max) return { notification: whole, truncatedAlerts: 0 }
  return { notification: { ...whole, alerts: whole.alerts.slice(0, max) }, truncatedAlerts: whole.alerts.length - max }
}

function open(options: WebhookOptions, { client, files, isHeartbeat = false }: IntegrationDependencies): Send {
  return async (attempt) => {
    const { notification, truncatedAlerts } = firstAlerts(attempt.notification, options.max_alerts)
    const texts = attempt.texts.forAlertsOf(notification)
    const body =
      options.payload === null
        ? webhookMessage({ notification, version: '4', truncatedAlerts })
        : jsonText(expandStructure(options.payload, texts))

    const url = texts.required(readSecret(options.url, options.url_file, files, 'url_file'))
    if (url === '')
      throw new SendFailure('webhook URL is empty after templating', { retry: false, reason: 'configError' })

    // As in Alertmanager, no status of 4xx but 429 is retried
    await post(client, { url, body, timeoutMs: options.timeout, isHeartbeat }, attempt.signal, { temporary: [] })
  }
}
