// Sends notifications to incident.io. Source: alertmanager notify/incidentio.
// `plain` is a simpler message (../plain-form.ts). It is set only after the full one was refused or could not be built.
// `texts` expands templates. If one fails, `optional` gives '', and `title` and `body` give the alerts as plain text.
import {
  alwaysPrinted,
  field,
  filePath,
  goDuration,
  map,
  struct,
  text,
  uint,
  type ValueOf,
} from '../../../../core/schema/schema.ts'
import { jsonObject } from '../response.ts'
import { bearer, post, secretOf } from '../exchange.ts'
import { atMostOne, commonFields, isGiven, oneOfBoth, secretOrFile, webUrl } from '../fields.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { plainAlertsMax, shortened } from '../plain-form.ts'
import { mostThatFit } from '../size-limit.ts'
import { firstAlerts, webhookMessage } from './webhook.ts'
import { utf8Length } from '../../../../core/base/bytes.ts'

/** An entry of `incidentio_configs`. `incidentio.plain` is its type's name in error messages. */
const section = struct(
  'incidentio.plain',
  {
    ...commonFields({ sendsResolvedByDefault: true }),
    url: alwaysPrinted(webUrl()),
    url_file: alwaysPrinted(filePath()),
    ...secretOrFile('alert_source_token'),
    max_alerts: alwaysPrinted(uint('uint64')),
    timeout: alwaysPrinted(goDuration()),
    metadata: field(map(text())),
  },
  {
    check(value, report) {
      oneOfBoth(value, report, 'url', 'url_file')
      atMostOne(value, report, 'alert_source_token', 'alert_source_token_file')
      const hasToken = isGiven(value.alert_source_token) || value.alert_source_token_file !== ''
      const http = value.http_config
      if (http !== null && http.authorization !== null && hasToken) {
        report(
          null,
          'cannot specify alert_source_token or alert_source_token_file when using http_config.authorization',
        )
      }
      if (http !== null && http.authorization === null && !hasToken) {
        report(
          null,
          'at least one of alert_source_token, alert_source_token_file or http_config.authorization must be configured',
        )
      }
    },
  },
)
type IncidentIoOptions = ValueOf<typeof section>

export const incidentio: Integration<IncidentIoOptions> = {
  section,
  client: ({ alert_source_token: token, alert_source_token_file: file }, http) =>
    token.isEmpty && file === '' ? http : { ...http, ...bearer(token.reveal(), file) },
  open,
}

const incidentBytesMax = 512 * 1024

/** The reasons in the body of an error response, for the error message. */
function incidentDetails(_: number, body: string): string {
  const { message, error, errors } = jsonObject(body)
  const textOf = (one: unknown): string => String((one as Readonly<{ message?: unknown }> | null)?.message ?? one)
  return [message, error, Array.isArray(errors) ? errors.map(textOf).join(', ') : '']
    .filter((part) => typeof part === 'string' && part !== '')
    .join(': ')
}

function open(options: IncidentIoOptions, { client, files, logger }: IntegrationDependencies): Send {
  return async ({ notification, texts: all, plain, signal }) => {
    // `max_alerts: 0` means all alerts. `truncatedAlerts` is the number of those that are left out.
    const { notification: truncated, truncatedAlerts } =
      plain === null
        ? firstAlerts(notification, options.max_alerts)
        : firstAlerts(plain.notification, Math.min(options.max_alerts || Infinity, plainAlertsMax))
    const texts = all.forAlertsOf(truncated)
    // the plain form keeps the metadata, by which incident.io may route the alert
    const valueOf = (template: string): string =>
      plain === null ? texts.optional(template) : shortened(texts.optional(template))
    const written = Object.entries(options.metadata).sort(([a], [b]) => (a < b ? -1 : 1))
    const metadata =
      written.length === 0 ? {} : { metadata: Object.fromEntries(written.map(([name, text]) => [name, valueOf(text)])) }
    let body = webhookMessage({ notification: truncated, version: '1', truncatedAlerts, moreKeys: metadata })
    if (utf8Length(body) > incidentBytesMax) {
      // The body is too large, so it lists only as many alerts as fit: firing ones first, and at least one
      const alerts = truncated.alerts.toSorted((a, b) => Number(b.status === 'firing') - Number(a.status === 'firing'))
      const listing = (count: number): string =>
        webhookMessage({
          notification: { ...truncated, alerts },
          version: '1',
          truncatedAlerts: truncatedAlerts + alerts.length - count,
          listedAlertsMax: count,
          moreKeys: metadata,
        })
      const listed = Math.max(
        1,
        mostThatFit(alerts.length - 1, (count) => utf8Length(listing(count)) <= incidentBytesMax),
      )
      body = listing(listed)
      logger.warn(
        { alerts: alerts.length, sent: listed, max_size: incidentBytesMax },
        'Some alerts are omitted because of the size limit of incident.io',
      )
    }
    const url = secretOf(options.url, options.url_file, files, 'url_file')
    await post(client, { url, body, timeoutMs: options.timeout }, signal, { details: incidentDetails })
  }
}
