// Metrics of --enable-feature=query-cost: the cost of queries, and the number of queries that were refused because of
// it.
import { PromhiveError, queryFailureOf } from '../../core/base/errors.ts'
import type { HistogramMetric, MetricsRegistry, Numbers } from '../../core/base/metrics.ts'
import type { CostLimits } from './cost-limits.ts'
import type { SampleCounts } from '../shards/shared/query-protocol.ts'

const bucketCount = 12
/** The bounds of a histogram's buckets, each four times the previous one. */
const powersOfFour = (first: number): number[] => Array.from({ length: bucketCount }, (_, i) => first * 4 ** i)

export class CostMetrics {
  readonly #rejected: Numbers
  readonly #seriesTouched: HistogramMetric
  readonly #samplesRead: HistogramMetric

  constructor(metrics: MetricsRegistry) {
    this.#rejected = metrics.counter(
      'prometheus_engine_query_rejected_total',
      'The total number of queries rejected by cost guardrails, by reason.',
      ['reason'],
    )
    this.#seriesTouched = metrics.histogram(
      'prometheus_engine_query_series_touched',
      'The number of series touched by a query (per-selector sum, an upper bound on distinct series).',
      powersOfFour(1),
    )
    this.#samplesRead = metrics.histogram(
      'prometheus_engine_query_samples_read',
      'The number of samples read by a query.',
      powersOfFour(100),
    )
  }

  answered({ read, series }: Pick<SampleCounts, 'read' | 'series'>): void {
    this.#samplesRead.observe(read)
    this.#seriesTouched.observe(series)
  }

  /** @param timeoutMs timeout of the query. If the client has set it, it does not count as a limit of the server. */
  failed(thrown: unknown, limits: CostLimits, timeoutMs: number): void {
    if (!(thrown instanceof PromhiveError)) return
    const isTimeoutOfLimit = limits.durationMaxMs > 0 && timeoutMs === limits.durationMaxMs
    if (thrown.code === 'QUERY_COST_LIMIT')
      this.#rejected.labels(queryFailureOf(thrown) === 'seriesLimit' ? 'max_series' : 'max_samples_read').inc()
    else if (thrown.code === 'QUERY_TIMEOUT' && isTimeoutOfLimit) this.#rejected.labels('max_duration').inc()
  }
}
