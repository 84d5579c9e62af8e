// Limits the number and duration of current calls, and counts them. Unary calls and streams have separate limits.
// Source: alertmanager api/connect/connect.go.
import type { MetricsRegistry } from '../../../../core/base/metrics.ts'
import type { EdgeClock } from '../../edge/routes.ts'

/** Times are in milliseconds and sizes in bytes; 0 for no separate limit. */
export type RpcLimits = Readonly<{
  /** The number of unary calls that may run at once. */
  unaryMax: number
  /** The number of streams that may be open at once. */
  streamsMax: number
  /** The time limit of a unary call. */
  timeoutMs: number
  /** The maximum time between two messages of a stream. */
  streamIdleMs: number
  streamLifetimeMs: number
  /** The maximum size of one received message. */
  readBytesMax: number
  /** The maximum size of one sent message. */
  sendBytesMax: number
  /** The maximum size of the request body of a unary call. */
  bodyBytesMax: number
}>

export type CallName = Readonly<{ service: string; name: string; isStream: boolean }>
/** The metrics of one procedure. */
type Metrics = Readonly<{
  running: Cell
  refused: Cell
  /** Counts the calls that exceed their time limit; null for streams. */
  late: Cell | null
  ended: (outcome: string, seconds: number) => void
}>
/** One series of a counter or gauge. */
type Cell = ReturnType<ReturnType<MetricsRegistry['counter']>['labels']>

/** Ends a call with an error. */
export type Abort = (
  code: 'Canceled' | 'DeadlineExceeded' | 'ResourceExhausted' | 'Unavailable',
  message: string,
) => void
export type Call = Readonly<{
  /** Restarts the idle time of a stream, after a message. */
  touch: () => void
  /** Must be called once. @param outcome `ok`, or the error's code, such as `not_found`. */
  finish: (outcome: string) => void
}>
/** Begins a call, or aborts it at once and returns null. */
export type Admit = (abort: Abort) => Call | null

/**
 * @param closing aborts when the server begins to stop: current calls are cancelled, and new ones rejected.
 * @returns a function that registers the metrics of a procedure and returns its `Admit`.
 */
export function callLimiter(
  limits: RpcLimits,
  { clock, metrics }: Readonly<{ clock: EdgeClock; metrics: MetricsRegistry }>,
  closing: AbortSignal,
): (name: CallName) => Admit {
  const metricsOf = callMetrics(metrics)
  const unary = new Set<Abort>()
  const streams = new Set<Abort>()
  closing.addEventListener('abort', () => {
    for (const abort of [...unary, ...streams]) abort('Canceled', 'context canceled')
  })
  return ({ service, name, isStream }) => {
    const { running, refused, late, ended } = metricsOf(service, name, isStream)
    const [calls, callsMax] = isStream ? [streams, limits.streamsMax] : [unary, limits.unaryMax]
    return (abort) => {
      if (closing.aborted) {
        abort('Unavailable', 'connect API is shutting down')
        return null
      }
      if (calls.size >= callsMax) {
        refused.inc()
        abort('ResourceExhausted', `maximum concurrent ${isStream ? 'streams' : 'unary RPCs'} reached`)
        return null
      }
      const expire = (): void => {
        late?.inc()
        abort('DeadlineExceeded', 'context deadline exceeded')
      }
      const expireAfter = (delayMs: number) => (delayMs > 0 ? clock.after(delayMs, expire) : null)
      const startMs = clock.monotonicMs()
      const idleMs = isStream ? limits.streamIdleMs : 0
      const lifetime = expireAfter(isStream ? limits.streamLifetimeMs : limits.timeoutMs)
      let idle = expireAfter(idleMs)
      calls.add(abort)
      running.inc()
      return {
        touch() {
          idle?.cancel()
          if (calls.has(abort)) idle = expireAfter(idleMs)
        },
        finish(outcome) {
          idle?.cancel()
          lifetime?.cancel()
          calls.delete(abort)
          running.inc(-1)
          ended(outcome, (clock.monotonicMs() - startMs) / 1000)
        },
      }
    }
  }
}

function callMetrics(metrics: MetricsRegistry): (service: string, name: string, isStream: boolean) => Metrics {
  const labels = ['service', 'procedure']
  const start = 'alertmanager_api_connect_'
  const unary = {
    running: metrics.gauge(
      `${start}unary_requests_in_flight`,
      'Current number of admitted Connect API unary RPCs.',
      labels,
    ),
    refused: metrics.counter(
      `${start}unary_concurrency_limit_exceeded_total`,
      'Total number of Connect API unary RPCs rejected because the concurrency limit was reached.',
      labels,
    ),
    durations: metrics.histogram(
      `${start}unary_request_duration_seconds`,
      'Duration of Connect API unary RPCs.',
      [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
      [...labels, 'outcome'],
    ),
  }
  const late = metrics.counter(
    `${start}unary_deadline_exceeded_total`,
    'Total number of Connect API unary RPCs whose configured server timeout expired, independent of the final RPC outcome.',
    labels,
  )
  const streams = {
    running: metrics.gauge(
      `${start}stream_requests_in_flight`,
      'Current number of admitted Connect API streams.',
      labels,
    ),
    refused: metrics.counter(
      `${start}stream_concurrency_limit_exceeded_total`,
      'Total number of Connect API streams rejected because the concurrency limit was reached.',
      labels,
    ),
    durations: metrics.histogram(
      `${start}stream_lifetime_seconds`,
      'Lifetime of Connect API streams.',
      Array.from({ length: 14 }, (_, i) => 2 ** i),
      [...labels, 'outcome'],
    ),
  }
  return (service, name, isStream) => {
    const { running, refused, durations } = isStream ? streams : unary
    return {
      running: running.labels(service, name),
      refused: refused.labels(service, name),
      late: isStream ? null : late.labels(service, name),
      ended: (outcome, seconds) => durations.labels(service, name, outcome).observe(seconds),
    }
  }
}
