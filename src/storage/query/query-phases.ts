// Reports how long the phases of a query have taken, as metrics and as spans of a trace.
import type { HistogramMetric, SummaryMetric } from '../../core/base/metrics.ts'
import type { Span } from '../../core/base/span.ts'
import type { LoggedQuery } from './query-log.ts'

/**
 * Records the duration of one phase of queries, in both a summary and a histogram. The histogram's series only appears
 * with the first query.
 */
export class PhaseMetrics {
  readonly #duration: ReturnType<SummaryMetric['labels']>
  readonly #histograms: HistogramMetric
  readonly #name: string
  #histogram: ReturnType<HistogramMetric['labels']> | null = null

  constructor(durations: SummaryMetric, histograms: HistogramMetric, name: string) {
    this.#duration = durations.labels(name)
    this.#histograms = histograms
    this.#name = name
  }

  observe(ms: number): void {
    this.#duration.observe(ms / 1000)
    this.#histogram ??= this.#histograms.labels(this.#name)
    this.#histogram.observe(ms / 1000)
  }
}

/** Adds a span for each part of a query, with Prometheus' names. */
export function traceQuery(
  span: Span,
  query: string,
  startMs: number,
  endMs: number,
  timings: LoggedQuery['timings'],
): void {
  const { queuedMs, prepareMs, evalMs, sortMs } = timings
  // `past` adds a child span that has already ended. The phases are shown one after the other from the start
  const querySpan = span.past('promqlExec', startMs, endMs, { query })
  const phases = { promqlExecQueue: queuedMs, promqlPrepare: prepareMs, promqlInnerEval: evalMs, promqlSort: sortMs }
  let phaseStartMs = startMs
  for (const [name, durationMs] of Object.entries(phases)) {
    if (durationMs > 0) {
      querySpan.past(name, phaseStartMs, phaseStartMs + durationMs)
      phaseStartMs += durationMs
    }
  }
}
