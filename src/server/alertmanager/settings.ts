// Settings of an Alertmanager that follow from its command line.
import { hostname } from 'node:os'
import { PromhiveError } from '../../core/base/errors.ts'
import { redactUrl } from '../../core/model/net/url.ts'
import type { AlertmanagerFeature, AlertmanagerFlags } from '../../config/alertmanager/alertmanager-flags.ts'
import { parseHttpUrl } from '../../core/ports/http-url.ts'
import type { AlertmanagerOptions } from '../../../actors/alertmanager/alertmanager.ts'

export type AlertmanagerSettings = Readonly<{
  flags: AlertmanagerFlags
  features: ReadonlySet<AlertmanagerFeature>
  /** Without a trailing slash. */
  dataDirectory: string
  /** `/` or `/alertmanager`, without a trailing slash. */
  routePrefix: string
  options: AlertmanagerOptions
  /** The memory limit of the process; Infinity: none. */
  limitBytes: number
}>

/** Room for about 400,000 alerts. */
const alertsBytesMax = 1 << 30

/**
 * @param memoryBytes how much of the process's memory alerts may take by default.
 * @param limitBytes the memory limit of the process.
 * @throws PromhiveError CONFIG_INVALID if the external URL is invalid.
 */
export function alertmanagerSettings(
  flags: AlertmanagerFlags,
  features: ReadonlySet<AlertmanagerFeature>,
  memoryBytes = Infinity,
  limitBytes = Infinity,
): AlertmanagerSettings {
  const externalUrl = externalUrlOf(flags)
  const prefix = flags['web.route-prefix'] === '' ? parseHttpUrl(externalUrl)!.pathname : flags['web.route-prefix']
  return {
    flags,
    features,
    limitBytes,
    dataDirectory: flags['storage.path'].replace(/(?<=.)\/+$/, ''),
    routePrefix: `/${prefix.replace(/^\/+|\/+$/g, '')}`,
    options: {
      matcherMode: features.has('classic-mode')
        ? 'classic'
        : features.has('utf8-strict-mode')
          ? 'utf8-strict'
          : 'fallback',
      externalUrl,
      peerTimeoutMs: flags['cluster.peer-timeout'],
      startDelayMs: flags['dispatch.start-delay'],
      sweepIntervalMs: flags['alerts.gc-interval'],
      alertsPerNameMax: flags['alerts.per-alertname-limit'],
      alertsBytesMax: flags['alerts.max-memory'] || Math.min(alertsBytesMax, memoryBytes),
      sendsSilencedResolved: flags['silences.send-resolved'],
      mutedInLog: features.has('muted-alerts-in-nflog'),
      groupKeysInMetrics: features.has('group-key-in-metrics'),
      alertNamesInMetrics: features.has('alert-names-in-metrics'),
    },
  }
}

function externalUrlOf(flags: AlertmanagerFlags): string {
  const given = flags['web.external-url']
  const port = /:(\d+)$/.exec(flags['web.listen-address'][0] ?? '')?.[1] ?? '9093'
  const url = parseHttpUrl(given === '' ? `http://${hostname()}:${port}` : given)
  if (url === null)
    throw new PromhiveError('CONFIG_INVALID', `cannot use --web.external-url=${redactUrl(given)}: it is not a URL`)
  if (url.protocol !== 'http:' && url.protocol !== 'https:') {
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot use --web.external-url=${redactUrl(given)}: its scheme is neither http nor https`,
    )
  }
  return url.href.replace(/\/+$/, '')
}
