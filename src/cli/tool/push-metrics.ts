// `push metrics`: sends text expositions as remote write requests. Source: prometheus cmd/promtool/metrics.go.
import snappy from 'snappyjs'
import { seriesOf } from '../../../protocols/remote/from-exposition.ts'
import { encodeWriteV1, encodeWriteV2 } from '../../../protocols/remote/write-encode.ts'
import { doubledWaitMs } from '../../core/base/back-off.ts'
import { messageOf } from '../../core/base/errors.ts'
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

type Protocol = Readonly<{ encode: typeof encodeWriteV1; contentType: string; version: string }>

/** The two versions of remote write, by the value of --protobuf_message. */
const protocols: Readonly<Record<string, Protocol>> = {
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
  const fail = (problem: unknown): ExitCode => {
    io.printError(`  FAILED: ${messageOf(problem)}`)
    return exitCodes.failure
  }
  const protocol = protocols[options.protobufMessage]
  if (protocol === undefined) {
    const [v1, v2] = Object.keys(protocols)
    return fail(`invalid protobuf message ${JSON.stringify(options.protobufMessage)}, must be ${v1} or ${v2}`)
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
    const compressed = snappy.compress(protocol.encode(series, metadata))
    await sendWithRetries(client, url, compressed, { ...options, protocol }, io)
  }

  try {
    if (files.length === 0) {
      const body = await io.readStdin()
      io.print('Parsing standard input')
      await push(body)
      io.print('  SUCCESS: metrics pushed to remote write.')
      return exitCodes.success
    }

    let exitCode: ExitCode = exitCodes.success
    for (const file of files) {
      try {
        const body = io.readBytes(file)
        io.print(`Parsing metrics file ${file}`)
        await push(body)
        io.print(`  SUCCESS: metrics file ${file} pushed to remote write.`)
      } catch (thrown) {
        exitCode = fail(thrown)
      }
    }
    return exitCode
  } catch (thrown) {
    return fail(thrown)
  } finally {
    await client.close()
  }
}

type SendOptions = Pick<PushOptions, 'headers' | 'timeoutMs'> & Readonly<{ protocol: Protocol }>

/** Repeats a request after errors that may be temporary: no connection, 429, 5xx. */
async function sendWithRetries(
  client: HttpClient,
  url: string,
  body: Uint8Array,
  { headers, timeoutMs, protocol }: SendOptions,
  io: PushIo,
): Promise<void> {
  for (let attempt = 0; ; attempt++) {
    const request = {
      method: 'POST' as const,
      url,
      headers: {
        'Content-Encoding': 'snappy',
        'Content-Type': protocol.contentType,
        'X-Prometheus-Remote-Write-Version': protocol.version,
        ...(attempt > 0 ? { 'Retry-Attempt': String(attempt) } : {}),
        ...headers,
      },
      body,
      timeoutMs,
      bodyBytesMax: 1 << 20,
    }
    const mayRetry = attempt < retriesMax
    const waitMs = doubledWaitMs({ firstMs: firstRetryMs, maxMs: longestRetryMs }, attempt)

    let response: HttpResponse
    try {
      response = await client.request(request)
    } catch (thrown) {
      if (!mayRetry) throw thrown instanceof Error ? thrown : new Error(String(thrown))
      await io.sleep(waitMs)
      continue
    }

    const { status } = response
    if (status >= 200 && status <= 299) return checkConfirmation(response, protocol.version)
    const isTemporary = status === 429 || status >= 500
    if (!isTemporary || !mayRetry)
      throw new Error(`server returned HTTP status ${statusText(status)}: ${new TextDecoder().decode(response.body)}`)

    // A header that is missing, or is not a number, adds no wait
    const retryAfterSeconds = Number(response.headers['retry-after']) || 0
    await io.sleep(waitMs + Math.min(retryAfterSeconds * 1000, retryAfterMaxMs))
  }
}

/** Version 2.0 receivers report what they have written. A receiver that does not may have ignored the request. */
function checkConfirmation({ headers }: HttpResponse, version: string): void {
  if (version !== '2.0.0') return
  const samples = headers['x-prometheus-remote-write-samples-written']
  const histograms = headers['x-prometheus-remote-write-histograms-written']
  const exemplars = headers['x-prometheus-remote-write-exemplars-written']
  const isConfirmed = samples !== undefined || Number(histograms) > 0 || Number(exemplars) > 0
  if (isConfirmed) return

  throw new Error(
    'sent v2 request; got 2xx, but the answer does not confirm that anything was written; assuming failure e.g. the target only supports prometheus.WriteRequest',
  )
}
