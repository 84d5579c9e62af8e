// The query log (`global.query_log_file`): a line of JSON for each query, in the format of Prometheus 3. A reload opens
// the file again, so that rotated files work. Writing never delays a query. Lines that the disk cannot take are dropped
// and counted.
import type { Logger } from '../../core/base/logger.ts'
import type { MetricsRegistry, Numbers } from '../../core/base/metrics.ts'
import { alertTimeText } from '../../alerting/notifier/payload.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { LineFile, OpenLineFile } from '../../core/ports/line-file.ts'
import type { QueryOrigin } from '../../alerting/rules/querying.ts'
import type { SampleCounts } from '../shards/shared/query-protocol.ts'

export type QueryLogDependencies = Readonly<{
  clock: Clock
  logger: Logger
  metrics: MetricsRegistry
  open: OpenLineFile
}>

/** A query that has ended. */
export type LoggedQuery = Readonly<{
  query: string
  startMs: number
  endMs: number
  /** 0 for an instant query. */
  stepMs: number
  /** Null if the query was successful. */
  error: string | null
  timings: Readonly<{ queuedMs: number; prepareMs: number; evalMs: number; sortMs: number }>
  samples: SampleCounts
  origin: QueryOrigin | null
}>

/** Interval between messages about lost lines in the program's own log. */
const warnEveryMs = 60_000

export class QueryLog {
  readonly #deps: QueryLogDependencies
  readonly #enabled: Numbers
  readonly #failures: Numbers
  #file: LineFile | null = null
  #warnedAtMs = -Infinity

  constructor(deps: QueryLogDependencies) {
    this.#deps = deps
    this.#enabled = deps.metrics.gauge('prometheus_engine_query_log_enabled', 'State of the query log.')
    this.#failures = deps.metrics.counter(
      'prometheus_engine_query_log_failures_total',
      'The number of query log failures.',
    )
  }

  get isOn(): boolean {
    return this.#file !== null
  }

  /**
   * Opens a file without using it yet, so that a configuration can be rejected if this throws. Returns null for ''.
   */
  open(path: string): LineFile | null {
    return path === '' ? null : this.#deps.open(path, (lines, reason) => this.#noteLostLines(lines, reason))
  }

  /** Switches to this file; null turns the log off. The previous file is closed once its lines have been written. */
  async use(file: LineFile | null): Promise<void> {
    const previous = this.#file
    this.#file = file
    this.#enabled.set(file === null ? 0 : 1)
    await previous?.close()
  }

  write(logged: LoggedQuery): void {
    this.#file?.write(formatLine(logged, this.#deps.clock.nowMs()))
  }

  #noteLostLines(lines: number, reason: string): void {
    this.#failures.inc(lines)
    const nowMs = this.#deps.clock.monotonicMs()
    if (nowMs - this.#warnedAtMs < warnEveryMs) return
    this.#warnedAtMs = nowMs
    this.#deps.logger.warn({ lines, err: reason }, 'lines of the query log are lost')
  }
}

/** Formats a line with the members in Prometheus' order. Without a trace, its identifiers are zeros. */
function formatLine(
  { query, startMs, endMs, stepMs, error, timings, samples, origin }: LoggedQuery,
  nowMs: number,
): string {
  // Leaves out the fields of the origin that Prometheus' log does not have
  const { span, unsynced: _unsynced, requester: _requester, ...shownOrigin } = origin ?? {}
  const { queuedMs, prepareMs, evalMs, sortMs } = timings
  const evaluatedMs = prepareMs + evalMs + sortMs
  const { total, read, peak, series, perStep } = samples
  const stepPoints = (counts: Float64Array): [number, number][] =>
    Array.from(counts, (count, step) => [(startMs + step * stepMs) / 1000, count])
  // Go writes the fraction of a second without trailing zeros
  const time = alertTimeText(nowMs).replace(/\.?0+Z$/, 'Z')

  return JSON.stringify({
    time,
    level: 'INFO',
    source: 'query-log.ts',
    msg: 'promql query logged',
    params: { end: alertTimeText(endMs), query, start: alertTimeText(startMs), step: Math.trunc(stepMs / 1000) },
    ...(error === null ? {} : { error }),
    stats: {
      timings: {
        evalTotalTime: evaluatedMs / 1000,
        resultSortTime: sortMs / 1000,
        queryPreparationTime: prepareMs / 1000,
        innerEvalTime: evalMs / 1000,
        execQueueTime: queuedMs / 1000,
        execTotalTime: (queuedMs + evaluatedMs) / 1000,
      },
      samples: {
        ...(perStep === null ? {} : { totalQueryableSamplesPerStep: stepPoints(perStep.total) }),
        totalQueryableSamples: total,
        ...(perStep === null ? {} : { samplesReadPerStep: stepPoints(perStep.read) }),
        samplesRead: read,
        seriesTouched: series,
        peakSamples: peak,
      },
    },
    spanID: span?.id ?? '0000000000000000',
    traceID: span?.traceId ?? '00000000000000000000000000000000',
    ...shownOrigin,
  })
}
