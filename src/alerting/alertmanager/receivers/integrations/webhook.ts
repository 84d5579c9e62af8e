// Webhooks: the notification as JSON, or a custom payload. Source: alertmanager notify/webhook.
import {
  always,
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
import { jsonText, post, secretOf } from '../exchange.ts'
import { SendFailure } from '../failure.ts'
import { commonFields, oneOfBoth, secretUrl } from '../fields.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { fillStructure } from '../payload.ts'

const section = struct(
  'webhook.plain',
  {
    ...commonFields(true),
    url: field(secretUrl({ templates: true })),
    url_file: always(filePath()),
    max_alerts: always(uint('uint64')),
    timeout: always(goDuration()),
    payload: field(anything(true)),
  },
  { check: (value, report) => oneOfBoth(value, report, 'url', 'url_file') },
)
type WebhookOptions = ValueOf<typeof section>

export const webhook: Integration<WebhookOptions> = { section, hasPlainForm: false, open }

/**
 * The body for webhooks: the templates' data and three more keys.
 * @param cut number of omitted alerts
 * @param listedMax maximum number of alerts in the body
 */
export function webhookMessage(
  notification: Notification,
  version: string,
  cut: number,
  listedMax = Infinity,
  more: object = {},
): string {
  return jsonText({
    ...plainData(notification, listedMax),
    version,
    groupKey: notification.groupKey,
    truncatedAlerts: cut,
    ...more,
  })
}

/** The notification with at most `max` alerts; 0 for all. */
export function firstAlerts(notification: Notification, max: number): { truncated: Notification; cut: number } {
  const cut = max === 0 ? 0 : Math.max(0, notification.alerts.length - max)
  return { truncated: cut === 0 ? notification : { ...notification, alerts: notification.alerts.slice(0, max) }, cut }
}

function open(options: WebhookOptions, { client, files }: IntegrationDependencies): Send {
  return async ({ notification, texts: all, signal }) => {
    const { truncated, cut } = firstAlerts(notification, options.max_alerts)
    const texts = all.about(truncated)
    const body =
      options.payload === null ? webhookMessage(truncated, '4', cut) : jsonText(fillStructure(options.payload, texts))
    const url = texts.fill(secretOf(options.url, options.url_file, files, 'url_file'))
    if (url === '') throw new SendFailure('webhook URL is empty after templating', false, 'configError')
    await post(client, { url, body, timeoutMs: options.timeout }, signal, { temporary: [] })
  }
}
