// The metrics of the query service. Those named `prometheus_engine_*` are the same as in Prometheus.
import type { MetricsRegistry, Numbers } from '../../core/base/metrics.ts'
import { CostMetrics } from './cost-metrics.ts'
import { PhaseMetrics } from './query-phases.ts'

export class QueryMetrics {
  /** The queries that run or wait. */
  readonly currentQueries: Numbers
  /** The durations of the four phases of a query. */
  readonly queued: PhaseMetrics
  readonly prepared: PhaseMetrics
  readonly evaluated: PhaseMetrics
  readonly sorted: PhaseMetrics
  readonly samplesTotal: Numbers
  readonly samplesRead: Numbers
  /** Null if the feature query-cost is off. */
  readonly cost: CostMetrics | null
  readonly partialResponses: Numbers

  constructor(
    metrics: MetricsRegistry,
    { concurrencyMax, hasCostFeature }: Readonly<{ concurrencyMax: number; hasCostFeature: boolean }>,
  ) {
    this.currentQueries = metrics.gauge(
      'prometheus_engine_queries',
      'The current number of queries being executed or waiting.',
    )
    metrics
      .gauge('prometheus_engine_queries_concurrent_max', 'The max number of concurrent queries.')
      .set(concurrencyMax)

    const quantiles = [0.5, 0.9, 0.99]
    const durations = metrics.summary('prometheus_engine_query_duration_seconds', 'Query timings', quantiles, ['slice'])
    const bucketBounds = [0.01, 0.1, 1, 10]
    const histograms = metrics.histogram(
      'prometheus_engine_query_duration_histogram_seconds',
      'The duration of various parts of PromQL query execution.',
      bucketBounds,
      ['slice'],
    )
    const phase = (name: string): PhaseMetrics => new PhaseMetrics(durations, histograms, name)
    this.queued = phase('queue_time')
    this.prepared = phase('prepare_time')
    this.evaluated = phase('inner_eval')
    this.sorted = phase('result_sort')

    this.samplesTotal = metrics.counter(
      'prometheus_engine_query_samples_total',
      'The total number of samples loaded by all queries (full window per step for range-vector).',
    )
    this.samplesRead = metrics.counter(
      'prometheus_engine_query_samples_read_total',
      'The total number of samples read by all queries (only new points per step for range-vector).',
    )
    this.cost = hasCostFeature ? new CostMetrics(metrics) : null
    this.partialResponses = metrics.counter(
      'promhive_partial_responses_total',
      'Queries that could not read all samples, those of rules included.',
    )
  }
}
