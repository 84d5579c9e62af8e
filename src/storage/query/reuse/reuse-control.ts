// The main thread's part in the reuse of steps (query-reuse.ts): it decides which queries count as the same, counts
// their outcomes, and turns reuse off if a check fails. A repeated range query takes its older steps from its previous
// result. In a check, it evaluates them anyway, and compares them with that result.
import type { Logger } from '../../../core/base/logger.ts'
import type { MetricsRegistry, Numbers } from '../../../core/base/metrics.ts'
import type { FinalResponse, QueryRequest } from '../../shards/shared/query-protocol.ts'

export class ReuseControl {
  readonly #logger: Logger
  readonly #enabled: Numbers
  readonly #steps: Numbers
  readonly #checks: Numbers
  #isOn: boolean

  constructor({ metrics, logger, isOn }: Readonly<{ metrics: MetricsRegistry; logger: Logger; isOn: boolean }>) {
    this.#logger = logger
    this.#isOn = isOn
    this.#enabled = metrics.gauge(
      'promhive_query_reuse_enabled',
      'Whether range queries reuse the steps of earlier ones: 0 with --no-query.reuse-steps, and after a failed check.',
    )
    this.#enabled.set(isOn ? 1 : 0)
    this.#steps = metrics.counter(
      'promhive_query_reuse_steps_total',
      'Steps of the range queries that were allowed to reuse steps, by whether they were reused or evaluated.',
      ['result'],
    )
    this.#checks = metrics.counter(
      'promhive_query_reuse_checks_total',
      'Range queries that were evaluated in full to check their reusable steps, by whether these were equal.',
      ['result'],
    )
    for (const result of ['reused', 'evaluated']) this.#steps.labels(result)
    for (const result of ['equal', 'different']) this.#checks.labels(result)
  }

  /** Lets a range query reuse steps. Its key has all that their values depend on, besides the samples. */
  allow(request: QueryRequest): QueryRequest {
    const { query, startMs, stepMs, lookbackMs, defaultSubqueryStepMs, promql, scope, external, bucket } = request
    if (!this.#isOn || stepMs === 0) return request

    // Steps are never moved, so only ranges with the same alignment can share them. The second `%` is for a negative
    // start
    const alignmentMs = ((startMs % stepMs) + stepMs) % stepMs
    const settings = [
      stepMs,
      alignmentMs,
      lookbackMs,
      defaultSubqueryStepMs,
      promql.useStartTimestamps,
      scope,
      external,
      bucket,
    ]
    return { ...request, reuseKey: JSON.stringify(settings) + query }
  }

  record({ query, startMs, endMs, stepMs }: QueryRequest, response: FinalResponse): void {
    const outcome = 'reuse' in response ? response.reuse : undefined
    if (outcome === undefined) return

    const allSteps = Math.floor((endMs - startMs) / stepMs) + 1
    const reusedSteps = outcome.kind === 'reused' ? outcome.steps : 0
    this.#steps.labels('reused').inc(reusedSteps)
    this.#steps.labels('evaluated').inc(allSteps - reusedSteps)
    if (outcome.kind === 'confirmed') this.#checks.labels('equal').inc()
    if (outcome.kind !== 'different') return

    this.#checks.labels('different').inc()
    this.#isOn = false
    this.#enabled.set(0)
    this.#logger.error(
      { query, startMs, endMs, stepMs, series: outcome.series, timeMs: outcome.timeMs },
      'BUG: a reusable step differs from its new evaluation: no steps are reused until the next start',
    )
  }
}

/** The worker that coordinates a query with this key, and so keeps its steps. */
export function workerOfKey(key: string, workers: number): number {
  // A hash in the manner of FNV-1a. Its lowest byte is dropped
  const fnvPrime = 0x01000193
  let hash = 0
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), fnvPrime)
  return (hash >>> 8) % workers
}
