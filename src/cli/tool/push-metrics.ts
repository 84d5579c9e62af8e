// `push metrics`: sends text expositions as remote write requests. Source: prometheus cmd/promtool/metrics.go.
import snappy from 'snappyjs'
import { seriesOf } from '../../../protocols/remote/from-exposition.ts'
import { encodeWriteV1, encodeWriteV2 } from '../../../protocols/remote/write-encode.ts'
import { doubledWaitMs } from '../../core/base/back-off.ts'
import { messageOf } from '../../core/base/errors.ts'
import { decodeJsonText } from '../../core/base/text-file.ts'
import type { Http, HttpClient, HttpResponse } from '../../core/ports/http.ts'
import { statusText } from '../../ingest/scrape/status-text.ts'
import { serverOf } from './api-client.ts'
import { exitCodes, type CheckIo, type ExitCode } from './check/io.ts'

export type PushOptions = Readonly<{
  url: string
  /** Appended to the path of the URL. */
  path: string
  protobufMessage: string
  labels: Readonly<Record<string, string>>
  headers: Readonly<Record<string, string>>
  timeoutMs: number
  httpConfigFile: string
}>
export type PushIo = CheckIo &
  Readonly<{ readBytes(path: string): Uint8Array; http: Http; nowMs(): number; sleep(ms: number): Promise<void> }>

/** The two versions of remote write, by the value of --protobuf_message. */
const messages: Readonly<
  Record<string, Readonly<{ encode: typeof encodeWriteV1; contentType: string; version: string }>>
> = {
  'prometheus.WriteRequest': { encode: encodeWriteV1, contentType: 'application/x-protobuf', version: '0.1.0' },
  'io.prometheus.write.v2.Request': {
    encode: encodeWriteV2,
    contentType: 'application/x-protobuf;proto=io.prometheus.write.v2.Request',
    version: '2.0.0',
  },
}

const retriesMax = 10
const firstRetryMs = 1_000
const longestRetryMs = 10_000
const retryAfterMaxMs = 300_000

/** Sends each file or, if none are given, standard input. An error does not prevent the others from being sent. */
export async function pushMetrics(files: readonly string[], options: PushOptions, io: PushIo): Promise<ExitCode> {
  const failed = (why: unknown): ExitCode => {
    io.printError(`  FAILED: ${messageOf(why)}`)
    return exitCodes.failure
  }
  const message = messages[options.protobufMessage]
  if (message === undefined) {
    const [v1, v2] = Object.keys(messages)
    return failed(`invalid protobuf message ${JSON.stringify(options.protobufMessage)}, must be ${v1} or ${v2}`)
  }
  let client: HttpClient
  let url: string
  try {
    const server = serverOf(options, io)
    client = io.http.client(server.options)
    url = `${server.base}/${options.path.replace(/^\/+/, '')}`
  } catch (thrown) {
    io.printError(messageOf(thrown))
    return exitCodes.failure
  }
  const push = async (body: Uint8Array): Promise<void> => {
    const { series, metadata } = seriesOf(body, options.labels, io.nowMs())
    await send(client, url, snappy.compress(message.encode(series, metadata)), { ...options, message }, io)
  }
  try {
    if (files.length === 0) {
      const body = await io.readStdin()
      io.print('Parsing standard input')
      await push(body)
      io.print('  SUCCESS: metrics pushed to remote write.')
      return exitCodes.success
    }
    let code: ExitCode = exitCodes.success
    for (const file of files) {
      try {
        const body = io.readBytes(file)
        io.print(`Parsing metrics file ${file}`)
        await push(body)
        io.print(`  SUCCESS: metrics file ${file} pushed to remote write.`)
      } catch (thrown) {
        code = failed(thrown)
      }
    }
    return code
  } catch (thrown) {
    return failed(thrown)
  } finally {
    await client.close()
  }
}

type Sending = Pick<PushOptions, 'headers' | 'timeoutMs'> & Readonly<{ message: (typeof messages)[string] }>

/** Repeats a request after errors that may be temporary: no connection, 429, 5xx. */
async function send(
  client: HttpClient,
  url: string,
  body: Uint8Array,
  { headers, timeoutMs, message }: Sending,
  io: PushIo,
): Promise<void> {
  for (let attempt = 0; ; attempt++) {
    const request = {
      method: 'POST' as const,
      url,
      headers: {
        'Content-Encoding': 'snappy',
        'Content-Type': message.contentType,
        'X-Prometheus-Remote-Write-Version': message.version,
        ...(attempt > 0 ? { 'Retry-Attempt': String(attempt) } : {}),
        ...headers,
      },
      body,
      timeoutMs,
      bodyBytesMax: 1 << 20,
    }
    // A failed connection is retried like a response with status 5xx
    const response = await client
      .request(request)
      .catch((thrown: unknown) => (thrown instanceof Error ? thrown : new Error(String(thrown))))
    if (!(response instanceof Error) && response.status >= 200 && response.status <= 299)
      return check(response, message.version)
    const isTemporary = response instanceof Error || response.status === 429 || response.status >= 500
    if (!isTemporary || attempt >= retriesMax) {
      throw response instanceof Error
        ? response
        : new Error(`server returned HTTP status ${statusText(response.status)}: ${decodeJsonText(response.body)}`)
    }
    const retryAfterMs = response instanceof Error ? 0 : (Number(response.headers['retry-after'] ?? 0) || 0) * 1000
    const waitMs = doubledWaitMs({ firstMs: firstRetryMs, maxMs: longestRetryMs }, attempt)
    await io.sleep(waitMs + Math.min(retryAfterMs, retryAfterMaxMs))
  }
}

/** Version 2.0 receivers report what they have written. A receiver that does not may have ignored the request. */
function check({ headers }: HttpResponse, version: string): void {
  if (version !== '2.0.0') return
  const samples = headers['x-prometheus-remote-write-samples-written']
  const histograms = headers['x-prometheus-remote-write-histograms-written']
  const exemplars = headers['x-prometheus-remote-write-exemplars-written']
  if (samples !== undefined || [samples, histograms, exemplars].some((count) => Number(count ?? 0) > 0)) return
  throw new Error(
    'sent v2 request; got 2xx, but the answer does not confirm that anything was written; assuming failure e.g. the target only supports prometheus.WriteRequest',
  )
}
