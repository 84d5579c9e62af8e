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
const retryDurationMsMax = 60_000
const responseBytesMax = 1 << 20
/** The instrumentation scope: OpenTelemetry's name for the library that has made the spans. */
const scope = 'promhive'

/** HTTP statuses after which a request is repeated. */
const retryableStatuses: ReadonlySet<number> = new Set([429, 502, 503, 504])
const grpcOk = '0'
/**
 * gRPC codes after which a request is repeated: cancelled, deadline exceeded, aborted, out of range, unavailable, data
 * loss.
 */
const retryableGrpcCodes: ReadonlySet<string> = new Set(['1', '4', '10', '11', '14', '15'])

type Failure = Readonly<{ why: string; mayRetry: boolean }>

export class SpanExporter {
  readonly #options: TracingOptions
  readonly #deps: ExporterDependencies
  readonly #client: HttpClient
  /** Aborts requests once the deadline of `close` has passed. */
  readonly #abort = new Cancel()
  #queue: EndedSpan[] = []
  #timer: Timer | null = null
  #sending: Promise<void> | null = null
  /** Whether the failure has been logged. It is logged once, until a request succeeds. */
  #isFailing = false
  #isClosing = false
  /** Ends the pause before the next attempt. */
  #endRetryWait = (): void => {}

  constructor(options: TracingOptions, deps: ExporterDependencies) {
    this.#options = options
    this.#deps = deps
    const isGrpcWithoutTls = options.insecure && options.clientType === 'grpc'
    this.#client = deps.http.client({
      ...defaultHttpClientOptions,
      ...(options.insecure ? { http2Clear: isGrpcWithoutTls } : { tls: options.tls ?? defaultTlsOptions }),
      // OpenTelemetry's own exporters use the environment's proxy too. HTTP/2 without TLS cannot use a proxy
      proxyFromEnvironment: !isGrpcWithoutTls,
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
    this.#endRetryWait()
    const deadline = this.#deps.clock.after(deadlineMs, () => this.#abort.cancel())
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
      const isLate = clock.monotonicMs() - startedMs + waitMs > retryDurationMsMax
      if (!failure.mayRetry || isLate || this.#isClosing) return counts.lost(batch.length)

      await new Promise<void>((resolve) => {
        const timer = clock.after(waitMs, resolve)
        this.#endRetryWait = () => {
          timer.cancel()
          resolve()
        }
      })
    }
  }

  async #post(message: Uint8Array): Promise<Failure | null> {
    const { clientType, endpoint, insecure, headers, compression, timeoutMs } = this.#options
    const isCompressed = compression === 'gzip'
    const payload = isCompressed ? await this.#deps.gzip(message) : message
    const isGrpc = clientType === 'grpc'
    const path = isGrpc ? '/opentelemetry.proto.collector.trace.v1.TraceService/Export' : '/v1/traces'
    const protocolHeaders = isGrpc
      ? { 'content-type': 'application/grpc', te: 'trailers', ...(isCompressed && { 'grpc-encoding': 'gzip' }) }
      : { 'content-type': 'application/x-protobuf', ...(isCompressed && { 'content-encoding': 'gzip' }) }

    const response = await this.#client.request({
      method: 'POST',
      url: `${insecure ? 'http' : 'https'}://${endpoint}${path}`,
      headers: { ...headers, ...protocolHeaders },
      body: isGrpc ? grpcFrame(payload, isCompressed) : payload,
      timeoutMs: timeoutMs === 0 ? timeoutMsDefault : timeoutMs,
      bodyBytesMax: responseBytesMax,
      compression: false,
      signal: this.#abort,
    })

    const { status } = response
    if (status < 200 || status > 299)
      return { why: `the collector answers with status ${status}`, mayRetry: retryableStatuses.has(status) }
    if (!isGrpc) return null

    const code = response.headers['grpc-status']
    if (code === grpcOk) return null
    if (code === undefined) return { why: 'the collector does not speak gRPC', mayRetry: false }
    const grpcMessage = response.headers['grpc-message'] ?? ''
    return {
      why: `the collector answers with gRPC code ${code}: ${grpcMessage}`,
      mayRetry: retryableGrpcCodes.has(code),
    }
  }
}

/** Frames a message for gRPC: one byte for whether it is compressed, four for its length, and then the message. */
function grpcFrame(message: Uint8Array, isCompressed: boolean): Uint8Array {
  const headerBytes = 5
  const frame = new Uint8Array(headerBytes + message.length)
  frame[0] = isCompressed ? 1 : 0
  new DataView(frame.buffer).setUint32(1, message.length)
  frame.set(message, headerBytes)
  return frame
}
