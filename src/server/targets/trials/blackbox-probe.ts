// Probes a web site through the blackbox exporter, as the server will.
// A direct request would prove little, because the exporter has its own trusted certificates, IP version and accepted
// statuses.
import { messageOf } from '../../../core/base/errors.ts'
import type { ScrapeJob } from '../../../config/scrape-config.ts'
import type { Http } from '../../../core/ports/http.ts'
import { defaultBlackboxAddress } from '../jobs.ts'

export type SiteCheck = Readonly<{ isUp: boolean; detail: string }>

/** The request waits this much longer than the probe may take, so that the exporter can report a timeout. */
const timeoutMarginMs = 5_000
const quotedCharactersMax = 100
/** Matches the quoted `err` of an error line in the log of a probe. */
const loggedError = /level=error .*?\berr="((?:[^"\\]|\\.)*)"/i

export async function checkSite(site: string, { options }: ScrapeJob, http: Http): Promise<SiteCheck> {
  const { relabelRules, scheme, metricsPath, params, timeoutMs } = options
  // The job's last rule that sets `__address__` names the blackbox exporter
  const exporter =
    relabelRules.findLast(({ targetLabel }) => targetLabel === '__address__')?.replacement ?? defaultBlackboxAddress
  // With `debug`, the log of the probe precedes its metrics
  const query = new URLSearchParams({ module: params['module']?.[0] ?? 'http_2xx', target: site, debug: 'true' })

  const client = http.client(options.http)
  try {
    const { status, body } = await client.request({
      method: 'GET',
      url: `${scheme}://${exporter}${metricsPath}?${query.toString()}`,
      headers: { 'X-Prometheus-Scrape-Timeout-Seconds': String(timeoutMs / 1000) },
      timeoutMs: timeoutMs + timeoutMarginMs,
      bodyBytesMax: 1 << 20,
    })
    const text = new TextDecoder().decode(body)
    if (/^probe_success /m.test(text)) return summarizeProbe(text)
    const excerpt = JSON.stringify(text.trim().slice(0, quotedCharactersMax))
    return { isUp: false, detail: `${exporter} has made no probe: HTTP status ${status}, ${excerpt}` }
  } catch (thrown) {
    const advice =
      'On Debian or Ubuntu: sudo apt-get install prometheus-blackbox-exporter\n' +
      'With an expected status, such as 200, or a keyword, the server checks the site itself.'
    const problem = `the blackbox exporter at ${exporter}, which probes web sites, does not respond`
    return { isUp: false, detail: `${problem}: ${messageOf(thrown)}\n${advice}` }
  } finally {
    await client.close()
  }
}

/** Summarizes the exporter's response. A missing metric counts as 0: no HTTP response, or no certificate. */
function summarizeProbe(text: string): SiteCheck {
  const valueOf = (metric: string): number => {
    const [, value] = new RegExp(`^${metric} (.+)$`, 'm').exec(text) ?? []
    return Number(value ?? 0)
  }
  const status = valueOf('probe_http_status_code')
  // A module that accepts any certificate has no verified chain, and reports a negative time for it
  const chainSeconds = valueOf('probe_ssl_last_chain_expiry_timestamp_seconds')
  const expirySeconds = chainSeconds > 0 ? chainSeconds : valueOf('probe_ssl_earliest_cert_expiry')
  const certificate = expirySeconds === 0 ? '' : `, certificate valid until ${printDay(expirySeconds)}`
  if (valueOf('probe_success') === 1) return { isUp: true, detail: `HTTP status ${status}${certificate}` }

  const hasResponded = status !== 0
  const [, escapedError] = loggedError.exec(text) ?? []
  const error = escapedError?.replaceAll('\\"', '"')
  const response = hasResponded ? `HTTP status ${status}` : 'no response'
  const hint =
    !hasResponded && valueOf('probe_ip_protocol') === 6
      ? '\nThe probe used IPv6. For IPv4, set `preferred_ip_protocol: ip4` in its module.'
      : ''
  return { isUp: false, detail: `${error ?? response}${hint}` }
}

const printDay = (unixSeconds: number): string =>
  new Date(unixSeconds * 1000).toISOString().slice(0, 'yyyy-mm-dd'.length)
