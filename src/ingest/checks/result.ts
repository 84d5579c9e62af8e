// The result of a check, and its metrics in Prometheus' text format, from which a scrape stores them like any others.
import { checkMetrics, type CheckKind } from '../../../protocols/http/checks.ts'
import { appendAll } from '../../core/base/append-all.ts'
import { smallest } from '../../core/base/extremes.ts'
import { localCauses, type Probe, type Validity } from '../../core/ports/prober.ts'

export type CheckResult = Readonly<{
  /** `error`: this server could not run the check, which says nothing about what it checks. */
  state: 'up' | 'down' | 'error'
  /** A few words from a fixed list, because they become a label; '' while the state is `up`. */
  cause: string
  /** What was seen, as a line for people. */
  detail: string
  /** The measurements, without the metrics that follow from `state` and `cause`. */
  metrics: readonly CheckMetric[]
  /** The response time, if it is not the duration of the whole check. */
  responseMs?: number
  /** Why a check that is up may not show an outage, for the person who adds it. */
  warning?: string
}>
export type Verdict = Omit<CheckResult, 'metrics'>

export type CheckMetric = readonly [
  name: CheckMetricName,
  value: number,
  label?: readonly [name: string, value: string],
]

/** The names that begin with `probe_` are those of the blackbox exporter, for which dashboards and rules exist. */
export const checkMetricHelp = {
  probe_success: 'Whether the check has succeeded.',
  probe_duration_seconds: 'How long the check took; for a successful ping, its round trip.',
  probe_dns_lookup_time_seconds: 'How long the lookup of names took.',
  probe_ip_protocol: 'The version of IP that was used: 4 or 6, or 0 if no address was reached.',
  probe_http_status_code: 'The status of the last response, or 0 if there was none.',
  probe_http_duration_seconds: 'How long each phase took, summed over all redirects.',
  probe_http_redirects: 'The number of redirects that were followed.',
  probe_http_ssl: 'Whether the last response came over TLS.',
  probe_http_version: 'The version of HTTP of the last response.',
  probe_http_content_length: 'The Content-Length of the last response, or -1 if it had none.',
  probe_http_uncompressed_body_length: 'How many bytes of the body were read.',
  probe_http_last_modified_timestamp_seconds: 'The Last-Modified of the last response.',
  probe_failed_due_to_regex: 'Whether the check has failed because the keyword is missing.',
  probe_ssl_earliest_cert_expiry: 'When the first of the certificates that were sent expires.',
  probe_ssl_last_chain_expiry_timestamp_seconds: 'When the first certificate of the verified chain expires.',
  [checkMetrics.certificateLifetime]: 'The whole lifetime of the certificate that expires first in the verified chain.',
  probe_tls_version_info: 'The version of TLS of the last connection.',
  probe_icmp_duration_seconds: 'How long the lookup and the round trip of a ping took.',
  [checkMetrics.info]: 'The kind of the check.',
  [checkMetrics.error]: 'Whether the server could not run the check. There is no probe_success then.',
  [checkMetrics.cause]: 'Why the check fails or cannot run.',
  [checkMetrics.deadline]: 'When the cron job counts as late.',
  [checkMetrics.postponed]: 'How much later the deadline is because the server was down.',
  [checkMetrics.missed]: 'The deadline of the newest run that the late cron job has not reported.',
  [checkMetrics.nextRun]: 'From when a report of the late cron job belongs to its next run.',
  [checkMetrics.lastReport]: 'When the cron job has last reported.',
  [checkMetrics.lastSuccess]: 'When the cron job has last reported success.',
} as const
export type CheckMetricName = keyof typeof checkMetricHelp

export const up = (detail: string): Verdict => ({ state: 'up', cause: '', detail })
export const down = (cause: string, detail: string): Verdict => ({ state: 'down', cause, detail })
export const notRun = (cause: string, detail: string): Verdict => ({ state: 'error', cause, detail })

/** An error may quote a URL of any length to which a site has redirected. */
const detailLengthMax = 2_500

/** Null if the probe has not failed. */
export function verdictOfFailure({ failure }: Probe): Verdict | null {
  if (failure === null) return null
  const isLocal = localCauses.some((cause) => cause === failure.cause)
  const detail = failure.detail.slice(0, detailLengthMax).toWellFormed()
  return isLocal ? notRun(failure.cause, detail) : down(failure.cause, detail)
}

/** The metrics that all probes have. */
export function probeMetrics(probe: Probe): CheckMetric[] {
  const { phasesMs, ip, handshakes } = probe
  const ipVersion = ip.includes(':') ? 6 : 4
  const metrics: CheckMetric[] = [
    ['probe_dns_lookup_time_seconds', phasesMs.resolve / 1000],
    ['probe_ip_protocol', ip === '' ? 0 : ipVersion],
  ]
  const certificate = firstToExpire(probe)
  if (certificate === null) return metrics

  return [
    ...metrics,
    ['probe_ssl_earliest_cert_expiry', smallest(handshakes.flatMap(({ expiriesMs }) => expiriesMs)) / 1000],
    ['probe_ssl_last_chain_expiry_timestamp_seconds', certificate.endMs / 1000],
    [checkMetrics.certificateLifetime, (certificate.endMs - certificate.startMs) / 1000],
    ['probe_tls_version_info', 1, ['version', handshakes.at(-1)!.version]],
  ]
}

/** For the end of a `detail`; '' without TLS. */
export function describeCertificate(probe: Probe): string {
  const expiryMs = firstToExpire(probe)?.endMs
  return expiryMs === undefined ? '' : `, certificate valid until ${new Date(expiryMs).toISOString().slice(0, 10)}`
}

/** Visitors need the certificate of each server on the way of the redirects. */
function firstToExpire({ handshakes }: Probe): Validity | null {
  const candidates = handshakes.flatMap((handshake) => handshake.firstToExpire ?? [])
  return candidates.toSorted((a, b) => a.endMs - b.endMs)[0] ?? null
}

/** @param kind null if even that is invalid. */
export function printCheckMetrics(kind: CheckKind | null, { state, cause, metrics }: CheckResult): string {
  const all: CheckMetric[] = [[checkMetrics.error, state === 'error' ? 1 : 0]]
  if (kind !== null) all.push([checkMetrics.info, 1, ['kind', kind]])
  if (state !== 'error') appendAll(all, [['probe_success', state === 'up' ? 1 : 0], ...metrics])
  if (state !== 'up') all.push([checkMetrics.cause, 1, ['cause', cause]])

  let text = ''
  let previousName = ''
  for (const [name, value, label] of all) {
    if (name !== previousName) text += `# HELP ${name} ${checkMetricHelp[name]}\n# TYPE ${name} gauge\n`
    previousName = name
    // No label has text from outside, so none needs escapes
    text += label === undefined ? `${name} ${value}\n` : `${name}{${label[0]}="${label[1]}"} ${value}\n`
  }
  return text
}
