// Gives the two query engines that a trial compares the same interface: Promhive's (ours) and Prometheus' (theirs). A
// trial runs Promhive beside a Prometheus. Both engines return the field `data` of the query API, and take a `stepMs`
// of 0 as an instant query.
import { trialPath } from '../../../protocols/http/trial.ts'
import type { Cancellation } from '../../core/base/cancel.ts'
import { releasePages } from '../../core/base/memory/shared-pages.ts'
import type { QueryService } from '../../storage/query/query-service.ts'
import type { Evaluator, QueryRange } from './comparing/expressions.ts'
import type { Prometheus } from './source/prometheus.ts'

/** @param isComparison whether it reads only the samples of Prometheus. */
export function ourEngine(
  queries: QueryService,
  { isComparison }: Readonly<{ isComparison: boolean }>,
  signal: Cancellation,
): Evaluator {
  // Null leaves a setting at the server's default, and a `limit` of 0 means none
  const defaults = {
    timeoutMs: null,
    limit: 0,
    lookbackMs: null,
    stats: 'none',
    useStartTimestamps: null,
    cost: null,
  } as const
  const origin = { clientIp: '', method: 'GET', path: trialPath }
  return async (query, range) => {
    const input = { ...defaults, query, origin, partialResponse: false, bucket: { isComparison } }
    const isInstant = range.stepMs === 0
    const { data } = isInstant
      ? await queries.instant({ ...input, timeMs: range.endMs }, signal)
      : await queries.range({ ...input, ...range, asColumns: false }, signal)
    // `data` is JSON in pages of shared memory, which must be returned after use
    const json = Buffer.concat(data).toString()
    releasePages(data)
    return JSON.parse(json) as unknown
  }
}

export function theirEngine(prometheus: Prometheus, signal: Cancellation): Evaluator {
  const seconds = (ms: number): string => String(ms / 1000)
  return (query, { startMs, endMs, stepMs }) => {
    if (stepMs === 0) return prometheus.get('query', { query, time: seconds(endMs) }, signal)
    const parameters = { query, start: seconds(startMs), end: seconds(endMs), step: seconds(stepMs) }
    return prometheus.get('query_range', parameters, signal)
  }
}

export const atInstant = (timeMs: number): QueryRange => ({ startMs: timeMs, endMs: timeMs, stepMs: 0 })
