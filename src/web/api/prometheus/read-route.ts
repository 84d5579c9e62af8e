// POST /api/v1/read: remote read, which responds with samples or chunks, depending on the client's first choice.
//
// The server's external labels are not stored, so they are taken out of the matchers and added to the results.
//
// Two memory limits apply. The request's body and its decoding count against `memory`, as for all HTTP requests. The
// response counts as query memory, in a `Reservation`. `reservation.handOver` runs a read and then releases what the
// storage reserved for it, so that the result is not counted twice when this file reserves memory to encode it.
import { chunkedContentType, encodeFrames, type ChunkedSeries } from '../../../../protocols/remote/read-chunks.ts'
import {
  decodeReadRequest,
  type ReadRequest,
  readRequestBytesMax,
  readResponseSteps,
  type ReadSeries,
  sortedWithExternal,
  withoutExternal,
} from '../../../../protocols/remote/read.ts'
import { appendAll } from '../../../core/base/append-all.ts'
import { ByteWriter } from '../../../core/base/bytes.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { Semaphore } from '../../../core/base/semaphore.ts'
import { inSlices } from '../../../core/base/slices.ts'
import type { Steps } from '../../../core/base/steps.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { type ApiResponse, plainError } from '../edge/envelope.ts'
import { readBody, type BodySource } from '../edge/read-body.ts'
import type { ApiRoute } from './openapi-operation.ts'
import { parsePartialResponse } from './parameters.ts'
import type { EdgeOf } from './prometheus-edge.ts'
import type { RawQuery, SeriesBackend } from './series-routes.ts'
import type { StatusBackend } from './status-routes.ts'
import { copiedBytes } from '../../../core/base/query-memory/estimate.ts'
import type { Reservation } from '../../../core/base/query-memory/reservation.ts'
import { reservedResponse } from './reserved-response.ts'
import { MemoryRefusal } from '../edge/request-memory.ts'
import { snappyLength } from '../../../../protocols/remote/snappy.ts'
import { checkPatterns } from '../../../core/model/matching.ts'
import type { PartialResponse } from '../../../../protocols/http/prometheus-responses.ts'

type Edge = EdgeOf<Readonly<{ series: SeriesBackend; status: StatusBackend }>>

/**
 * The semaphore that limits concurrent reads, and its metrics. The route is built again for each tenant, and all its
 * instances share them.
 */
export function readGate({ options, metrics }: Edge) {
  const currentReads = metrics.gauge(
    'prometheus_remote_read_handler_queries',
    'The current number of remote read queries that are either in execution or queued on the handler.',
  )
  const waitSeconds = metrics.histogram(
    'prometheus_remote_read_handler_gate_wait_duration_seconds',
    'How long a remote read request spent waiting for the concurrency gate, including requests canceled while waiting.',
    [0.001, 0.01, 0.1, 1, 10, 60],
  )
  return { currentReads, waitSeconds, semaphore: new Semaphore(options.remoteReadConcurrencyMax) }
}

export function readRoute(edge: Edge, { currentReads, waitSeconds, semaphore }: ReturnType<typeof readGate>): ApiRoute {
  const { clock } = edge
  return {
    methods: ['POST'],
    readsOnly: true,
    path: '/api/v1/read',
    right: 'read',
    forTenants: true,
    openapi: {
      tag: 'remote',
      id: 'remote-read',
      summary: 'Remote read',
      bodyTypes: ['application/x-protobuf'],
      response: { kind: 'protobuf', description: 'A prometheus.ReadResponse of samples, compressed with snappy.' },
      plainErrors: true,
    },
    ownBody: true,
    compress: false,
    handler: async ({ raw, memory, form, header, signal }) => {
      currentReads.inc()
      try {
        const startMs = clock.monotonicMs()
        const observeWait = (): void => waitSeconds.observe((clock.monotonicMs() - startMs) / 1000)
        const leaveGate = await semaphore.take(signal).finally(observeWait)
        try {
          const options = {
            skipsBucket: isThanosSidecar(header('user-agent')),
            partialResponse: parsePartialResponse(form),
          }
          return await respond(edge, { raw, memory }, options, signal)
        } catch (thrown) {
          return errorResponse(edge, thrown)
        } finally {
          leaveGate()
        }
      } finally {
        currentReads.inc(-1)
      }
    },
  }
}

/**
 * Requests of a Thanos sidecar skip the bucket. The sidecar serves local samples, and Thanos' store gateway serves the
 * bucket, so both would otherwise return the same history. The sidecar's time range does not prevent this: its older
 * releases ignore the time of the oldest local sample, and newer ones learn late that this time has moved.
 */
function isThanosSidecar(userAgent: string): boolean {
  return userAgent.startsWith('Thanos/')
}

/** Decodes the request, and responds in the first of the client's formats that is supported. */
async function respond(
  edge: Edge,
  { raw, memory }: BodySource,
  options: Readonly<{ skipsBucket: boolean; partialResponse: PartialResponse }>,
  signal: AbortSignal,
): Promise<ApiResponse> {
  const { backend } = edge
  const body = await readBody({ raw, memory }, readRequestBytesMax)
  if (body === null) return plainError(413, `request body exceeds the ${readRequestBytesMax} bytes limit`)

  let request: ReadRequest
  try {
    const decompressedBytes = snappyLength(body.bytes, readRequestBytesMax).length
    await memory.acquire(decompressedBytes * memoryPerByte)
    request = decodeReadRequest(body.bytes)
    // Throws if the regular expressions would take too much memory
    checkPatterns(request.queries.flatMap(({ matchers }) => matchers))
  } catch (thrown) {
    if (thrown instanceof PromhiveError && !(thrown instanceof MemoryRefusal)) return plainError(400, thrown.message)
    throw thrown
  } finally {
    body.release()
  }

  const responseType =
    request.accepted.length === 0
      ? samplesType
      : request.accepted.find((accepted) => accepted === samplesType || accepted === chunksType)
  if (responseType === undefined) {
    return plainError(
      400,
      `server does not support any of the requested response types: ${request.accepted.join(', ')}; supported: SAMPLES, STREAMED_XOR_CHUNKS`,
    )
  }

  const externalLabels = backend.status.externalLabels()
  const queries = request.queries.map((query) => ({
    ...query,
    matchers: withoutExternal(query.matchers, externalLabels),
    ...options,
  }))
  const adviceIfTooLarge = 'select fewer series, shorten the range'
  return reservedResponse(backend.series, signal, adviceIfTooLarge, async (reservation) => {
    if (responseType !== chunksType) return samplesResponse(edge, queries, externalLabels, reservation)
    const frames = await chunkFrames(edge, queries, externalLabels, reservation)
    return { status: 200, contentType: chunkedContentType, body: frames }
  })
}

/** Converts an expected failure to plain text, and throws all others. */
function errorResponse({ options }: Edge, thrown: unknown): ApiResponse {
  if (!(thrown instanceof PromhiveError)) throw thrown
  if (thrown instanceof MemoryRefusal) return thrown.response()
  // Chunks are limited by `bytesMax`. Samples are limited by their number, for which Prometheus has this message.
  if (thrown.code === 'TOO_LARGE') {
    const isAboutChunks = 'bytesMax' in thrown.detail
    return plainError(400, isAboutChunks ? thrown.message : `exceeded sample limit (${options.remoteReadSamplesMax})`)
  }
  return plainError(thrown.code === 'BAD_REQUEST' || thrown.code === 'QUERY_LIMIT' ? 400 : 500, thrown.message)
}

/** The bytes of memory for decoding one byte of a decompressed request that consists of short matchers. */
const memoryPerByte = 20

/** Frames are collected into parts of this size, each of which is encoded in one step. */
const partBytesMin = 256 << 10

/** Values of ReadRequest.ResponseType. */
const samplesType = 0
const chunksType = 1

async function samplesResponse(
  { backend, options, clock }: Edge,
  queries: readonly RawQuery[],
  externalLabels: Labels,
  reservation: Reservation,
): Promise<ApiResponse> {
  const results: (readonly ReadSeries[])[] = []
  for (const requestedQuery of queries) {
    const query = { ...requestedQuery, samplesMax: options.remoteReadSamplesMax }
    const found = await reservation.handOver(() => backend.series.samples(query, reservation))
    // Room for four copies: the samples, their message (twice, since it is copied as it grows), and the compressed one
    reservation.reserve(4 * copiedBytes(found))
    results.push(found)
  }
  const body = [await inSlices(readResponseSteps(results, externalLabels), clock)]
  return { status: 200, contentType: 'application/x-protobuf', body, headers: { 'Content-Encoding': 'snappy' } }
}

/** Encodes the chunks of series, which are sorted by their labels including the external ones. */
async function chunkFrames(
  { backend, options, clock }: Edge,
  queries: readonly RawQuery[],
  externalLabels: Labels,
  reservation: Reservation,
): Promise<Uint8Array[]> {
  const bodyParts: Uint8Array[] = []
  for (const [queryIndex, requestedQuery] of queries.entries()) {
    const query = { ...requestedQuery, bytesMax: options.responseBytesMax }
    const stored = await reservation.handOver(() => backend.series.chunks(query, reservation))
    // For the chunks and their frames
    reservation.reserve(2 * copiedBytes(stored))

    const found = sortedWithExternal(stored, externalLabels)
    appendAll(bodyParts, await inSlices(frameSteps(queryIndex, found, options.remoteReadFrameBytesMax), clock))
  }
  return bodyParts
}

function* frameSteps(queryIndex: number, found: readonly ChunkedSeries[], frameBytesMax: number): Steps<Uint8Array[]> {
  const parts: Uint8Array[] = []
  const frames = new ByteWriter()
  for (const series of found) {
    encodeFrames(queryIndex, series, frameBytesMax, frames)
    if (frames.length < partBytesMin) continue
    parts.push(frames.written().slice())
    frames.length = 0
    yield
  }
  return [...parts, frames.written()]
}
