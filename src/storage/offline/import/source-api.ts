// Requests to the HTTP API of a source, which VictoriaMetrics, Prometheus and Mimir take in the same form.
import { printMatcher } from '../../../promql/print.ts'
import type { DownloadRequest } from './download.ts'
import type { Selector } from './source.ts'
import type { TimeRange } from './time-ranges.ts'

/** `base` is the URL before `/api/v1/`. `search` is empty or begins with `?`; it may select a tenant. */
export type SourceAddress = Readonly<{ base: string; search: string }>

export function printSelector(selector: Selector): string {
  return `{${selector.map((matcher) => printMatcher(matcher)).join(',')}}`
}

/** The range is widened to whole seconds, because servers round fractions differently. */
export function apiRequest(
  { base, search }: SourceAddress,
  path: string,
  { selector, range }: Readonly<{ selector: Selector; range: TimeRange }>,
  more: Readonly<Record<string, string>> = {},
): DownloadRequest {
  const parameters = new URLSearchParams({
    'match[]': printSelector(selector),
    start: String(Math.floor(range.startMs / 1000)),
    end: String(Math.ceil(range.endMs / 1000)),
    ...more,
  })
  const url = `${base}/api/v1/${path}${search === '' ? '?' : `${search}&`}${parameters.toString()}`
  return { method: 'GET', url, headers: { 'accept-encoding': 'gzip' } }
}
