// Checks a web page: its status, and that it contains a keyword.
import type { HttpClientOptions } from '../../core/model/http-options.ts'
import { quote } from '../../core/model/labels.ts'
import { isRedirect } from '../../core/ports/http-request.ts'
import { probePhases, type PageProbe, type ProbeLimits } from '../../core/ports/prober.ts'
import type { HttpCheck } from './definition.ts'
import { KeywordSearch } from './keyword.ts'
import type { CheckPorts } from './ports.ts'
import {
  describeCertificate,
  down,
  notRun,
  probeMetrics,
  up,
  verdictOfFailure,
  type CheckMetric,
  type CheckResult,
  type Verdict,
} from './result.ts'
import { readSecrets, withoutQuotations } from './secrets.ts'
import { statusItems } from './statuses.ts'

/** A longer page, such as a download or a stream, is judged by its beginning. */
export const pageBytesMax = 10 << 20
const pathLengthMax = 200
const textMissing = 'text missing'

export async function checkPage(
  check: HttpCheck,
  { prober, readSecretFile }: CheckPorts,
  options: HttpClientOptions,
  limits: ProbeLimits,
): Promise<CheckResult> {
  const { value: secrets, problem } = readSecrets(check, readSecretFile)
  if (problem !== null) return { ...notRun('invalid settings', problem), metrics: [] }

  const search = check.keyword === '' ? null : new KeywordSearch(check.keyword)
  const probe = await prober.get(
    {
      ...secrets,
      options,
      isInsecure: check.isInsecure,
      // A redirect that is expected is the result
      followsRedirects: !check.statuses.some(isRedirect),
      bodyBytesMax: pageBytesMax,
      readBody: search && ((bytes, contentType) => search.read(bytes, contentType)),
    },
    limits,
  )

  const verdict = judge(check, probe, search)
  // The expiry of only the first servers on the way would pass for a renewal of the last one's certificate
  const hasMissedServer = probe.redirects > 0 && probe.response === null
  const metrics: CheckMetric[] = [
    ...probeMetrics(hasMissedServer ? { ...probe, handshakes: [] } : probe),
    ...pageMetrics(probe),
    ['probe_failed_due_to_regex', verdict.cause === textMissing ? 1 : 0],
  ]
  return { ...verdict, metrics }
}

function judge(check: HttpCheck, probe: PageProbe, search: KeywordSearch | null): Verdict {
  const { statuses, keyword, secretFile } = check
  const { status = 0, bodyBytes = 0 } = probe.response ?? {}
  const isExpected = statuses.length === 0 ? status >= 200 && status < 300 : statuses.includes(status)

  // The status of an error page says more than the failure of its body
  const failure = verdictOfFailure(probe)
  if (failure !== null && (isExpected || status < 400))
    return secretFile === '' ? failure : { ...failure, detail: withoutQuotations(failure.detail) }
  if (!isExpected) return down(`status ${status}`, `expected ${describeStatuses(statuses)}`)

  const otherPage = otherPageOf(check, probe)
  const redirect = otherPage === null ? '' : ` after a redirect to ${otherPage}`
  const seen = `HTTP status ${status}${redirect}`
  if (search === null)
    return {
      ...up(seen + describeCertificate(probe)),
      ...(otherPage !== null && { warning: redirectWarning(otherPage) }),
    }
  if (search.end()) return up(`${seen}, keyword found${describeCertificate(probe)}`)
  const searched = bodyBytes > pageBytesMax ? `the first ${pageBytesMax >> 20} MiB` : `the ${bodyBytes} bytes`
  return down(textMissing, `${quote(keyword)} is not in ${searched} of the page${redirect}`)
}

const describeStatuses = (statuses: readonly number[]): string =>
  statusItems(statuses).join(' or ').replaceAll('-', ' to ') || '200 to 299'

/** Where redirects have led, without what may be secret; null if that is only another spelling of the address. */
function otherPageOf({ address, secretFile }: HttpCheck, { response }: PageProbe): string | null {
  if (response === null) return null
  const last = new URL(response.url)
  const pageOf = ({ host, pathname }: URL): string => host.replace(/^www\./, '') + pathname.replace(/\/$/, '')
  if (pageOf(last) === pageOf(new URL(address))) return null

  // A site can repeat a secret of the check in the path, and some put a session after a semicolon
  const path = secretFile === '' ? last.pathname.split(';', 1)[0]!.slice(0, pathLengthMax) : '/…'
  return last.origin + path
}

const redirectWarning = (page: string): string =>
  `The check ends at ${page}. If that is a login page, the check stays up while the site behind it is down. ` +
  'Then check a path that needs no login, such as /health, and give a keyword that the login page does not have.'

function pageMetrics({ response, redirects, phasesMs }: PageProbe): CheckMetric[] {
  const contentLength = Number(response === null ? 0 : (response.headers['content-length'] ?? -1))
  const metrics: CheckMetric[] = [
    ['probe_http_status_code', response?.status ?? 0],
    ['probe_http_redirects', redirects],
    ['probe_http_ssl', response?.isSecure === true ? 1 : 0],
    ['probe_http_version', response?.httpVersion ?? 0],
    ['probe_http_content_length', Number.isFinite(contentLength) ? contentLength : -1],
    ['probe_http_uncompressed_body_length', response?.bodyBytes ?? 0],
  ]
  for (const phase of probePhases)
    metrics.push(['probe_http_duration_seconds', phasesMs[phase] / 1000, ['phase', phase]])

  const modifiedMs = Date.parse(response?.headers['last-modified'] ?? '')
  if (!Number.isNaN(modifiedMs)) metrics.push(['probe_http_last_modified_timestamp_seconds', modifiedMs / 1000])
  return metrics
}
