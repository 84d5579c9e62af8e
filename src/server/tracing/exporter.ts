// Sends spans to a collector in batches, with OpenTelemetry's protocol over HTTP or gRPC.
// Spans that the collector does not accept in time are dropped:
// traces may be late or incomplete, and nothing waits for them.
//
//   ended span ─▶ queue ─ 512 spans, or 5 s ─▶ request ─▶ accepted
//                                               └─ busy, unreachable ─▶ retried for a minute ─▶ dropped
import { encodeSpans, type EndedSpan } from '../../../protocols/otlp/spans.ts'
import { Cancel } from '../../core/base/cancel.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { SpanAttributes } from '../../core/base/span.ts'
import type { TracingOptions } from '../../config/storage-config.ts'
import { defaultHttpClientOptions, defaultTlsOptions } from '../../core/model/http-options.ts'
import { redactUrl } from '../../core/model/net/url.ts'
import type { Clock, Timer } from '../../core/ports/clock.ts'
import type { Http, HttpClient } from '../../core/ports/http.ts'
import { nextWaitMs } from '../../core/base/back-off.ts'

export type ExporterDependencies = Readonly<{
  clock: Clock
  http: Http
  logger: Logger
  /** Describes the program that has made the spans. */
  resource: SpanAttributes
  gzip: (bytes: Uint8Array) => Promise<Uint8Array>
  counts: ExportCounts
}>

export type ExportCounts = Readonly<{ sent: (count: number) => void; lost: (count: number) => void }>

/** Limits as in OpenTelemetry's batch processor and exporters. */
const batchMax = 512
const queueMax = 2_048
const batchEveryMs = 5_000
const timeoutMsDefault = 10_000
const firstWaitMs = 5_000
const waitMsMax = 30_000
const triedForMsMax = 60_000
const responseBytesMax = 1 << 20
/** The instrumentation scope: OpenTelemetry's name for the library that has made the spans. */
const scope = 'promhive'

/** HTTP statuses after which a request is repeated. */
const busyStatuses: ReadonlySet<number> = new Set([429, 502, 503, 504])
/**
 * gRPC codes after which a request is repeated: cancelled, deadline exceeded, aborted, out of range, unavailable, data
 * loss.
 */
const busyCodes: ReadonlySet<string> = new Set(['1', '4', '10', '11', '14', '15'])

type Failure = Readonly<{ why: string; mayRetry: boolean }>

export class SpanExporter {
  readonly #options: TracingOptions
  readonly #deps: ExporterDependencies
  readonly #client: HttpClient
  /** Aborts requests once the deadline of `close` has passed. */
  readonly #over = new Cancel()
  #queue: EndedSpan[] = []
  #timer: Timer | null = null
  #sending: Promise<void> | null = null
  /** Whether the failure has been logged. It is logged once, until a request succeeds. */
  #isFailing = false
  #isClosing = false
  /** Ends the pause before the next attempt. */
  #wake = (): void => {}

  constructor(options: TracingOptions, deps: ExporterDependencies) {
    this.#options = options
    this.#deps = deps
    this.#client = deps.http.client({
      ...defaultHttpClientOptions,
      ...(options.insecure ? { http2Clear: options.clientType === 'grpc' } : { tls: options.tls ?? defaultTlsOptions }),
      // As in OpenTelemetry's own exporters. HTTP/2 without TLS cannot use a proxy
      proxyFromEnvironment: !(options.insecure && options.clientType === 'grpc'),
    })
  }

  add(span: EndedSpan): void {
    if (this.#isClosing || this.#queue.length >= queueMax) return this.#deps.counts.lost(1)
    this.#queue.push(span)
    this.#schedule()
  }

  /** Sends the remaining spans, with a single attempt and within `deadlineMs`. */
  async close(deadlineMs: number): Promise<void> {
    this.#isClosing = true
    this.#timer?.cancel()
    this.#wake()
    const deadline = this.#deps.clock.after(deadlineMs, () => this.#over.cancel())
    while (this.#sending !== null || this.#queue.length > 0) {
      this.#send()
      await this.#sending
    }
    deadline.cancel()
    await this.#client.close()
  }

  #schedule(): void {
    if (this.#queue.length >= batchMax) this.#send()
    else if (this.#queue.length > 0 && !this.#isClosing)
      this.#timer ??= this.#deps.clock.after(batchEveryMs, () => this.#send())
  }

  #send(): void {
    if (this.#sending !== null) return
    this.#timer?.cancel()
    this.#timer = null
    const batch = this.#queue.splice(0, batchMax)
    if (batch.length === 0) return
    this.#sending = this.#deliver(batch).then(() => {
      this.#sending = null
      this.#schedule()
    })
  }

  /** Never rejects. */
  async #deliver(batch: readonly EndedSpan[]): Promise<void> {
    const { clock, logger, counts, resource } = this.#deps
    const body = encodeSpans(resource, scope, batch)
    const startedMs = clock.monotonicMs()
    for (let waitMs = firstWaitMs; ; waitMs = nextWaitMs(waitMs, waitMsMax)) {
      const failure = await this.#post(body).catch((thrown: unknown): Failure => ({
        why: messageOf(thrown),
        mayRetry: true,
      }))
      if (failure === null) {
        if (this.#isFailing) logger.info({ endpoint: redactUrl(this.#options.endpoint) }, 'traces are sent again')
        this.#isFailing = false
        return counts.sent(batch.length)
      }
      if (!this.#isFailing) {
        this.#isFailing = true
        logger.warn({ endpoint: redactUrl(this.#options.endpoint), err: failure.why }, 'traces cannot be sent')
      }
      const isLate = clock.monotonicMs() - startedMs + waitMs > triedForMsMax
      if (!failure.mayRetry || isLate || this.#isClosing) return counts.lost(batch.length)
      await new Promise<void>((resolve) => {
        const timer = clock.after(waitMs, resolve)
        this.#wake = () => {
          timer.cancel()
          resolve()
        }
      })
    }
  }

  async #post(message: Uint8Array): Promise<Failure | null> {
    const { clientType, endpoint, insecure, headers, compression, timeoutMs } = this.#options
    const isPacked = compression === 'gzip'
    const packed = isPacked ? await this.#deps.gzip(message) : message
    const isGrpc = clientType === 'grpc'
    const path = isGrpc ? '/opentelemetry.proto.collector.trace.v1.TraceService/Export' : '/v1/traces'
    const own = isGrpc
      ? { 'content-type': 'application/grpc', te: 'trailers', ...(isPacked && { 'grpc-encoding': 'gzip' }) }
      : { 'content-type': 'application/x-protobuf', ...(isPacked && { 'content-encoding': 'gzip' }) }
    const response = await this.#client.request({
      method: 'POST',
      url: `${insecure ? 'http' : 'https'}://${endpoint}${path}`,
      headers: { ...headers, ...own },
      body: isGrpc ? framed(packed, isPacked) : packed,
      timeoutMs: timeoutMs === 0 ? timeoutMsDefault : timeoutMs,
      bodyBytesMax: responseBytesMax,
      compression: false,
      signal: this.#over,
    })
    const { status } = response
    if (status < 200 || status > 299)
      return { why: `the collector answers with status ${status}`, mayRetry: busyStatuses.has(status) }
    // The gRPC code '0' means success. Over plain HTTP, the status has already shown that
    const code = isGrpc ? response.headers['grpc-status'] : '0'
    if (code === '0') return null
    const said = response.headers['grpc-message'] ?? ''
    return {
      why:
        code === undefined
          ? 'the collector does not speak gRPC'
          : `the collector answers with gRPC code ${code}: ${said}`,
      mayRetry: busyCodes.has(code ?? ''),
    }
  }
}

/** Frames a message for gRPC: whether it is compressed, its length, and the message. */
function framed(message: Uint8Array, isPacked: boolean): Uint8Array {
  const out = new Uint8Array(5 + message.length)
  out[0] = isPacked ? 1 : 0
  new DataView(out.buffer).setUint32(1, message.length)
  out.set(message, 5)
  return out
}
