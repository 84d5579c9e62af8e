// For programs that cannot be scraped: sends the metrics of a registry to a Pushgateway, or to a Prometheus by remote
// write.
import snappy from 'snappyjs'
import { messageOf } from '../core/base/errors.ts'
import { labelsFrom } from '../core/model/labels.ts'
import type { MetricType } from '../core/model/metadata.ts'
import { encodeWriteV1, type SentMetadata } from '../../protocols/remote/write-encode.ts'
import type { MetricRegistry } from './client/registry.ts'
import { doubledWaitMs, retry } from '../core/base/back-off.ts'

export type SendOptions = Readonly<{
  headers?: Readonly<Record<string, string>>
  /** For basic authentication. */
  user?: Readonly<{ name: string; password: string }>
  timeoutMs?: number
  /** Replaces the global `fetch`, for example to use a proxy or certificates. */
  fetch?: typeof fetch
}>

const noResponseStatus = 0
/** An error message shows at most this many characters of the response. */
const shownResponseLengthMax = 500

async function send(
  method: string,
  url: string,
  body: Uint8Array | null,
  headers: Record<string, string>,
  options: SendOptions,
): Promise<void> {
  const { user, timeoutMs = 10_000 } = options
  if (user !== undefined) {
    const credentials = Buffer.from(`${user.name}:${user.password}`).toString('base64')
    headers['Authorization'] = `Basic ${credentials}`
  }

  let response: Response
  try {
    const signal = AbortSignal.timeout(timeoutMs)
    const init: RequestInit = { method, headers: { ...headers, ...options.headers }, signal, redirect: 'error' }
    response = await (options.fetch ?? fetch)(url, body === null ? init : { ...init, body: new Uint8Array(body) })
  } catch (thrown) {
    const cause = thrown instanceof Error && thrown.cause !== undefined ? thrown.cause : thrown
    throw new SendError(`cannot ${method} ${url}: ${messageOf(cause)}`, noResponseStatus, thrown)
  }

  const text = await response.text().catch(() => '')
  if (response.ok) return
  const shownText = text.trim().slice(0, shownResponseLengthMax)
  throw new SendError(`cannot ${method} ${url}: ${response.status} ${shownText}`, response.status)
}

/** `status` is 0 if there was no response. */
export class SendError extends Error {
  override readonly name = 'SendError'
  readonly status: number
  constructor(message: string, status: number, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.status = status
  }
}

/** Pushes the metrics of a batch job to a Pushgateway, from which they are scraped after the job has ended. */
export class Pusher {
  readonly #registry: MetricRegistry
  readonly #url: string
  readonly #options: SendOptions
  /** @param options `grouping`: labels in addition to `job` that identify the group. */
  constructor(
    registry: MetricRegistry,
    options: SendOptions & Readonly<{ url: string; job: string; grouping?: Readonly<Record<string, string>> }>,
  ) {
    if (options.job === '') throw new TypeError('cannot push without the name of a job')
    this.#registry = registry
    this.#options = options
    const labels = [['job', options.job] as const, ...Object.entries(options.grouping ?? {})]
    const baseUrl = options.url.replace(/\/+$/, '')
    const groupPath = labels.map(([name, value]) => pathPart(name, value)).join('')
    this.#url = `${baseUrl}/metrics${groupPath}`
  }
  /** Replaces all metrics of the group. */
  push(): Promise<void> {
    return this.#send('PUT')
  }
  /** Replaces only metrics with the same names. */
  add(): Promise<void> {
    return this.#send('POST')
  }
  delete(): Promise<void> {
    const noBody = null
    const noHeaders = {}
    return send('DELETE', this.#url, noBody, noHeaders, this.#options)
  }
  async #send(method: string): Promise<void> {
    const { body, errors } = await this.#registry.expose({ format: 'protobuf' })
    if (errors.length > 0) throw errors[0]!
    const type = 'application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited'
    await send(method, this.#url, body, { 'Content-Type': type }, this.#options)
  }
}

/** Encodes a value for a path. Values that a path cannot contain are written as base64. */
function pathPart(name: string, value: string): string {
  if (value === '') return `/${name}@base64/=`
  const changesPath = value.includes('/') || value === '.' || value === '..'
  return changesPath
    ? `/${name}@base64/${Buffer.from(value).toString('base64url')}`
    : `/${name}/${encodeURIComponent(value)}`
}

const retriesMax = 5
const backOff = { firstMs: 100 }

function isRetryable(thrown: unknown): boolean {
  if (!(thrown instanceof SendError)) return false
  return thrown.status === noResponseStatus || thrown.status === 429 || thrown.status >= 500
}

/** Sends the metrics of a registry by remote write (1.0), once or repeatedly. Native buckets are not sent. */
export class RemoteWriter {
  readonly #registry: MetricRegistry
  readonly #options: SendOptions & Readonly<{ url: string; labels?: Readonly<Record<string, string>> }>
  #timer: NodeJS.Timeout | null = null
  #sending: Promise<void> = Promise.resolve()
  /** @param options `labels` for all series, such as `job` and `instance`. */
  constructor(
    registry: MetricRegistry,
    options: SendOptions & Readonly<{ url: string; labels?: Readonly<Record<string, string>> }>,
  ) {
    this.#registry = registry
    this.#options = options
  }

  /** Sends the present values. Retries if the receiver is busy or unreachable. */
  async write(): Promise<void> {
    const { url, labels = {} } = this.#options
    const nowMs = Date.now()
    const samples = await this.#registry.samples()

    const familiesByName = new Map(samples.map(({ family }) => [family.name, family]))
    const metadata = Array.from(familiesByName.values(), ({ name, help, kind, unit }): SentMetadata => ({
      family: name,
      type: metricTypeOfKind(kind),
      help,
      unit,
    }))
    const series = samples.map(({ family, name, labels: pairs, value, timeMs }) => {
      const labelsByName = new Map([...Object.entries(labels), ['__name__', name] as const])
      for (let i = 0; i < pairs.length; i += 2) labelsByName.set(pairs[i]!, pairs[i + 1]!)
      // A sample without a time of its own has 0
      return { labels: labelsFrom(labelsByName), family: family.name, value, timeMs: timeMs === 0 ? nowMs : timeMs }
    })

    const body = snappy.compress(encodeWriteV1(series, metadata))
    const headers = {
      'Content-Type': 'application/x-protobuf',
      'Content-Encoding': 'snappy',
      'X-Prometheus-Remote-Write-Version': '0.1.0',
    }
    return retry(
      { sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)) },
      () => send('POST', url, body, { ...headers }, this.#options),
      (thrown, failures) => (isRetryable(thrown) && failures < retriesMax ? doubledWaitMs(backOff, failures) : null),
    )
  }

  /** Writes every `intervalMs`. A write that takes longer delays the next one. Does not keep the process alive. */
  start(intervalMs: number, onError: (error: unknown) => void): void {
    this.#timer ??= setTimeout(() => {
      this.#sending = this.write().catch(onError)
      void this.#sending.finally(() => {
        const isStopped = this.#timer === null
        if (isStopped) return
        this.#timer = null
        this.start(intervalMs, onError)
      })
    }, intervalMs).unref()
  }
  /** Stops after one last write. */
  async stop(): Promise<void> {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    await this.#sending
    await this.write()
  }
}

function metricTypeOfKind(kind: string): MetricType {
  return kind === 'untyped' ? 'unknown' : (kind as MetricType)
}
