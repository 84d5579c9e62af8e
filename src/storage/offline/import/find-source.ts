// Finds out how a server offers its samples, by requesting a series that does not exist.
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { metricNameLabel } from '../../../core/model/labels.ts'
import { equals } from '../../../core/model/matcher.ts'
import type { DownloadDependencies } from './download.ts'
import { ExportSource } from './export-source.ts'
import { isRefusal, statusOf } from './failures.ts'
import { RemoteReadSource } from './remote-read-source.ts'
import type { SourceAddress } from './source-api.ts'
import type { Source } from './source.ts'

const noSeries = [equals(metricNameLabel, 'no_such_metric_import_probe')]
const probeRangeMs = 1000
/** Not Found, Method Not Allowed and Not Implemented. */
const unknownEndpointStatuses = [404, 405, 501]

/** The address of the API, from the URL of a server or of one of its endpoints. */
export function addressOf(url: string, search: string): SourceAddress {
  return { base: url.replace(/\/api\/v1\/(export|read)$/, ''), search }
}

/**
 * Throws CONFIG_INVALID if the server has neither protocol, and the error of a request if it cannot tell now.
 * @param url without a query, which is in `search`.
 */
export async function findSource(
  url: string,
  search: string,
  nowMs: number,
  deps: DownloadDependencies,
): Promise<Source> {
  const address = addressOf(url, search)
  const readUrl = url.endsWith('/read') ? url : `${address.base}/api/v1/read`
  const candidates = new Map<string, Source>()
  const namesReadEndpoint = readUrl === url
  if (!namesReadEndpoint) candidates.set(`${address.base}/api/v1/export`, new ExportSource(address, deps))
  candidates.set(readUrl, new RemoteReadSource(readUrl + search, deps))

  const problems: string[] = []
  const failures: unknown[] = []
  for (const [endpoint, source] of candidates) {
    try {
      await source.read(noSeries, { startMs: nowMs - probeRangeMs, endMs: nowMs }, () => {})
      return source
    } catch (thrown) {
      if (!showsMissingProtocol(thrown)) failures.push(thrown)
      const [firstLine] = messageOf(thrown).split('\n')
      problems.push(`  ${endpoint}: ${firstLine!}`)
    }
  }

  // A gateway may forbid an endpoint that it does not know, so such a failure is thrown only if no endpoint has worked
  if (failures.length > 0) throw failures[0]

  const advice = 'A cluster of VictoriaMetrics needs the path /select/0/prometheus, and Mimir /prometheus.'
  const lines = [`${url} has neither VictoriaMetrics' export nor remote read:`, ...problems, advice]
  throw new PromhiveError('CONFIG_INVALID', lines.join('\n'))
}

/** Whether the failure of a request shows that the endpoint does not speak the protocol. */
function showsMissingProtocol(thrown: unknown): boolean {
  const isOtherContent = thrown instanceof PromhiveError && thrown.code === 'DECODE'
  const status = statusOf(thrown)
  const isUnknownEndpoint = status !== null && unknownEndpointStatuses.includes(status)
  return isOtherContent || isRefusal(thrown) || isUnknownEndpoint
}
