// POST /api/v1/read: remote read, which responds with samples or chunks, depending on the client's first choice.
//
// The server's external labels are not stored, so they are taken out of the matchers and added to the results.
//
// Two memory limits apply. The request's body and its decoding count against `memory`, as for all HTTP requests. The
// response counts as query memory, in a `Reservation`. `reservation.handOver` runs a read and then releases what the
// storage reserved for it, so that the result is not counted twice when this file reserves memory to encode it.
import { chunkedContentType, encodeFrames } from '../../../../protocols/remote/read-chunks.ts'
import {
  decodeReadRequest,
  encodeReadResponse,
  type ReadRequest,
  readRequestBytesMax,
  type ReadSeries,
  withExternal,
  withoutExternal,
} from '../../../../protocols/remote/read.ts'
import { ByteWriter } from '../../../core/base/bytes.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { Semaphore } from '../../../core/base/semaphore.ts'
import { compareLabels, type Labels } from '../../../core/model/labels.ts'
import { type ApiResponse, plainError } from '../edge/envelope.ts'
import { readBody, type BodySource } from '../edge/read-body.ts'
import type { ApiRoute } from './openapi-operation.ts'
import type { EdgeOf } from './prometheus-edge.ts'
import type { RawQuery, SeriesBackend } from './series-routes.ts'
import type { StatusBackend } from './status-routes.ts'
import { copiedBytes } from '../../../core/base/query-memory/estimate.ts'
import type { Reservation } from '../../../core/base/query-memory/reservation.ts'
import { reservedResponse } from './reserved-response.ts'
import { MemoryRefusal } from '../edge/request-memory.ts'
import { snappyLength } from '../../../../protocols/remote/snappy.ts'
import { checkPatterns } from '../../../core/model/matching.ts'

type Edge = EdgeOf<Readonly<{ series: SeriesBackend; status: StatusBackend }>>

/**
 * The limit for concurrent reads (`places`) and its metrics. The route is built again for each tenant, and all its
 * instances share them.
 */
export function readGate({ options, metrics }: Edge) {
  const queries = metrics.gauge(
    'prometheus_remote_read_handler_queries',
    'The current number of remote read queries that are either in execution or queued on the handler.',
  )
  const waits = metrics.histogram(
    'prometheus_remote_read_handler_gate_wait_duration_seconds',
    'How long a remote read request spent waiting for the concurrency gate, including requests canceled while waiting.',
    [0.001, 0.01, 0.1, 1, 10, 60],
  )
  return { queries, waits, places: new Semaphore(options.remoteReadConcurrencyMax) }
}

export function readRoute(edge: Edge, { queries, waits, places }: ReturnType<typeof readGate>): ApiRoute {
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
      takes: ['application/x-protobuf'],
      response: { kind: 'protobuf', description: 'A prometheus.ReadResponse of samples, compressed with snappy.' },
      plainErrors: true,
    },
    ownBody: true,
    compress: false,
    handler: async ({ raw, memory, header, signal }) => {
      queries.inc()
      try {
        const startMs = clock.monotonicMs()
        const leaveGate = await places.take(signal).finally(() => waits.observe((clock.monotonicMs() - startMs) / 1000))
        try {
          return await respond(edge, { raw, memory }, header('user-agent'), signal)
        } catch (thrown) {
          return errorResponse(edge, thrown)
        } finally {
          leaveGate()
        }
      } finally {
        queries.inc(-1)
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
  userAgent: string,
  signal: AbortSignal,
): Promise<ApiResponse> {
  const { backend } = edge
  const body = await readBody({ raw, memory }, readRequestBytesMax)
  if (body === null) return plainError(413, `request body exceeds the ${readRequestBytesMax} bytes limit`)

  let request: ReadRequest
  try {
    await memory.acquire(snappyLength(body.bytes, readRequestBytesMax).length * memoryPerByte)
    request = decodeReadRequest(body.bytes)
    // Throws if the regular expressions would take too much memory
    checkPatterns(request.queries.flatMap(({ matchers }) => matchers))
  } catch (thrown) {
    if (thrown instanceof PromhiveError && !(thrown instanceof MemoryRefusal)) return plainError(400, thrown.message)
    throw thrown
  } finally {
    body.release()
  }

  const type =
    request.accepted.length === 0
      ? samplesType
      : request.accepted.find((one) => one === samplesType || one === chunksType)
  if (type === undefined) {
    return plainError(
      400,
      `server does not support any of the requested response types: ${request.accepted.join(', ')}; supported: SAMPLES, STREAMED_XOR_CHUNKS`,
    )
  }

  const external = backend.status.externalLabels()
  const queries = request.queries.map((query) => ({
    ...query,
    matchers: withoutExternal(query.matchers, external),
    skipsBucket: isThanosSidecar(userAgent),
  }))
  // The text is the advice in the error if the response does not fit into memory
  return reservedResponse(backend.series, signal, 'select fewer series, shorten the range', async (reservation) =>
    type === chunksType
      ? {
          status: 200,
          contentType: chunkedContentType,
          body: await chunkFrames(edge, queries, external, reservation),
        }
      : samplesResponse(edge, queries, external, reservation),
  )
}

/** Converts an expected failure to plain text, and throws all others. */
function errorResponse({ options }: Edge, thrown: unknown): ApiResponse {
  if (!(thrown instanceof PromhiveError)) throw thrown
  if (thrown instanceof MemoryRefusal) return thrown.response()
  // Chunks are limited by `bytesMax`. Samples are limited by their number, for which Prometheus has this message.
  if (thrown.code === 'TOO_LARGE') {
    return plainError(
      400,
      'bytesMax' in thrown.detail ? thrown.message : `exceeded sample limit (${options.remoteReadSamplesMax})`,
    )
  }
  return plainError(thrown.code === 'BAD_REQUEST' || thrown.code === 'QUERY_LIMIT' ? 400 : 500, thrown.message)
}

/** The bytes of memory for decoding one byte of a decompressed request that consists of short matchers. */
const memoryPerByte = 20

/** Values of ReadRequest.ResponseType. */
const samplesType = 0
const chunksType = 1

async function samplesResponse(
  { backend, options }: Edge,
  queries: readonly RawQuery[],
  external: Labels,
  reservation: Reservation,
): Promise<ApiResponse> {
  const results: (readonly ReadSeries[])[] = []
  for (const wanted of queries) {
    const query = { ...wanted, samplesMax: options.remoteReadSamplesMax }
    const found = await reservation.handOver(() => backend.series.samples(query, reservation))
    // Room for four copies: the samples, their message (twice, since it is copied as it grows), and the compressed one
    reservation.reserve(4 * copiedBytes(found))
    results.push(found)
  }
  const body = [encodeReadResponse(results, external)]
  return { status: 200, contentType: 'application/x-protobuf', body, headers: { 'Content-Encoding': 'snappy' } }
}

/** Encodes series, sorted by their labels including the external ones. */
async function chunkFrames(
  { backend, options }: Edge,
  queries: readonly RawQuery[],
  external: Labels,
  reservation: Reservation,
): Promise<Uint8Array[]> {
  const out: Uint8Array[] = []
  for (const [i, wanted] of queries.entries()) {
    const query = { ...wanted, bytesMax: options.responseBytesMax }
    const stored = await reservation.handOver(() => backend.series.chunks(query, reservation))
    // For the chunks and their frames
    reservation.reserve(2 * copiedBytes(stored))

    const found = stored.map((one) => ({ ...one, labels: withExternal(one.labels, external) }))
    found.sort((a, b) => compareLabels(a.labels, b.labels))

    const frames = new ByteWriter(1 << 16)
    for (const one of found) {
      encodeFrames(i, one, options.remoteReadFrameBytesMax, frames)
      if (frames.length < options.remoteReadFrameBytesMax) continue
      out.push(frames.written().slice())
      frames.length = 0
    }
    out.push(frames.written())
  }
  return out
}
