// The routes that receive samples: remote write (/api/v1/write) and OTLP (/api/v1/otlp/v1/metrics).
import { otlpResponse, type OtlpOutcome } from '../../../../../protocols/otlp/response.ts'
import { PromhiveError } from '../../../../core/base/errors.ts'
import { limits } from '../../../../core/base/limits.ts'
import type { DeltaForwarder, WriteForwarder } from '../../../../ingest/receiver/forwarder.ts'
import { plainError, type ApiResponse } from '../../edge/envelope.ts'
import { decompress, readBody } from '../../edge/read-body.ts'
import { MemoryRefusal } from '../../edge/request-memory.ts'
import type { ApiRequest, Handler } from '../../edge/routes.ts'
import { LateSenders } from './late-senders.ts'
import { clientOf, senderAddress } from './request-source.ts'
import { reserveForOtlp, type OtlpBackend } from './reserved-otlp.ts'
import { decompressedLength, memoryPerByte, receiveReserved } from './reserved-write.ts'
import type { ApiRoute, Operation } from '../openapi-operation.ts'
import type { EdgeOf } from '../prometheus-edge.ts'
import type { BlindSpotsBackend } from '../rules/blind-spot-routes.ts'

type Edge = EdgeOf<
  Readonly<{
    otlp: OtlpBackend | null
    forwarder: WriteForwarder | null
    deltaForwarder: DeltaForwarder | null
    blindSpots: Pick<BlindSpotsBackend, 'noteSource'>
  }>
>

/**
 * For each path of Prometheus, the equivalent paths of Mimir, Thanos Receive and VictoriaMetrics. Their senders then
 * need to change only the host.
 */
const pathAliases: Readonly<Record<string, readonly string[]>> = {
  '/api/v1/write': [
    '/api/v1/push',
    '/api/v1/receive',
    '/prometheus/api/v1/write',
    '/insert/0/prometheus/api/v1/write',
    '/insert/:account/prometheus',
    '/insert/:account/prometheus/',
    '/insert/:account/prometheus/api/v1/write',
    '/insert/:account/prometheus/api/v1/push',
  ],
  '/api/v1/otlp/v1/metrics': [
    '/otlp/v1/metrics',
    '/api/v1/otlp',
    '/opentelemetry/v1/metrics',
    '/insert/:account/opentelemetry/v1/metrics',
  ],
}

export function writeRoutes(edge: Edge): ApiRoute[] {
  const mainRoutes = receivingRoutes(edge)
  // The aliases are left out of the OpenAPI document
  const aliasRoutes = mainRoutes.flatMap(({ openapi: _, ...route }) =>
    pathAliases[route.path]!.map((path) => ({ ...route, path })),
  )
  // `alsoAtRoot`: these paths also work without the route prefix
  return [...mainRoutes, ...aliasRoutes].map((route) => ({ ...route, alsoAtRoot: true }))
}

function receivingRoutes(edge: Edge): ApiRoute[] {
  const { receiver } = edge
  // Shows a notice about senders whose samples are refused as too old or out of order
  const lateSenders = new LateSenders(edge.notifications, edge.clock)
  const isOtlpEnabled = edge.options.enableOtlpReceiver && edge.backend.otlp !== null
  return [
    {
      methods: ['POST'],
      path: '/api/v1/write',
      right: 'ingest',
      forTenants: true,
      openapi: {
        tag: 'remote',
        id: 'remote-write',
        summary: 'Remote write, versions 1 and 2',
        description: 'Needs --web.enable-remote-write-receiver.',
        bodyTypes: ['application/x-protobuf'],
        response: { kind: 'nothing' },
        plainErrors: true,
      },
      ownBody: true,
      compress: false,
      handler: withPlainRefusals(async (request) => {
        const { header, scope, memory } = request
        if (receiver === null)
          return plainError(404, 'remote write receiver needs to be enabled with --web.enable-remote-write-receiver')
        const messageTypeOrRefusal = receiver.accept(header('content-type'), header('content-encoding'))
        if (typeof messageTypeOrRefusal !== 'string')
          return plainError(messageTypeOrRefusal.status, messageTypeOrRefusal.message)
        const messageType = messageTypeOrRefusal

        const body = await readBody(request, limits.remoteWriteCompressedBytesMax)
        if (body === null)
          return plainError(413, `request body exceeds the ${limits.remoteWriteCompressedBytesMax} bytes limit`)
        // The forwarder decompresses the body too, so a request that can never fit is refused first
        memory.expect(decompressedLength(body.bytes) * memoryPerByte)

        const write = { message: messageType, body: body.bytes, scope }
        const forwarded = (await edge.backend.forwarder?.forward(write, senderAddress(request))) ?? null
        if (forwarded !== null) body.release()
        const outcome = forwarded ?? (await receiveReserved(receiver, write, memory, body.release))
        const { status, message, lateRefusal, targetIds, written, retryAfterSeconds } = outcome
        lateSenders.note(request, lateRefusal)
        edge.backend.blindSpots.noteSource(clientOf(request), targetIds ?? [], status === 204)

        const headers: Record<string, string> = {}
        if (written !== null) {
          headers['X-Prometheus-Remote-Write-Samples-Written'] = String(written.samples)
          headers['X-Prometheus-Remote-Write-Histograms-Written'] = String(written.histograms)
          headers['X-Prometheus-Remote-Write-Exemplars-Written'] = String(written.exemplars)
        }
        if (retryAfterSeconds > 0) headers['Retry-After'] = String(retryAfterSeconds)
        if (status === 204) return { status, contentType: '', body: '', headers }
        return plainError(status, message, headers)
      }),
    },
    {
      methods: ['POST'],
      path: '/api/v1/otlp/v1/metrics',
      right: 'ingest',
      forTenants: true,
      ...(isOtlpEnabled && {
        openapi: {
          tag: 'otlp',
          id: 'otlp-write',
          summary: 'Metrics of OpenTelemetry',
          description: 'Needs --web.enable-otlp-receiver.',
          bodyTypes: ['application/x-protobuf', 'application/json'],
          response: { kind: 'protobuf', description: 'An ExportMetricsServiceResponse.' },
          plainErrors: true,
        } satisfies Operation,
      }),
      ownBody: true,
      compress: false,
      handler: async (request) => {
        const { header } = request
        const contentType = header('content-type').split(';')[0]!.trim().toLowerCase()
        const outcome = await receiveOtlp(edge, request, contentType, header('content-encoding').toLowerCase())
        lateSenders.note(request, outcome.lateRefusal)
        if (outcome.targetIds)
          edge.backend.blindSpots.noteSource(clientOf(request), outcome.targetIds, outcome.status === 200)

        const { contentType: responseType, body } = otlpResponse(outcome, contentType)
        const headers: Record<string, string> =
          outcome.retryAfterSeconds > 0 ? { 'Retry-After': String(outcome.retryAfterSeconds) } : {}
        return {
          status: outcome.status,
          contentType: responseType,
          body: typeof body === 'string' ? body : [body],
          headers,
        }
      },
    },
  ]
}

/** Reports a lack of memory as plain text instead of the API's JSON, like the other errors of remote write. */
function withPlainRefusals(handler: (request: ApiRequest) => Promise<ApiResponse>): Handler {
  return (request) =>
    handler(request).catch((thrown: unknown) => {
      if (thrown instanceof MemoryRefusal) return thrown.response()
      throw thrown
    })
}

async function receiveOtlp(
  { options, backend }: Edge,
  { raw, memory, scope }: ApiRequest,
  contentType: string,
  encoding: string,
): Promise<OtlpOutcome> {
  const refusal = (status: number, message: string): OtlpOutcome => ({
    status,
    message,
    rejected: 0,
    retryAfterSeconds: 0,
  })
  if (!options.enableOtlpReceiver || backend.otlp === null) {
    return refusal(404, 'otlp write receiver needs to be enabled with --web.enable-otlp-receiver')
  }
  if (encoding !== '' && encoding !== 'gzip' && encoding !== 'zstd')
    return refusal(415, `unsupported compression: ${encoding}. Only "gzip", "zstd" or no compression supported`)

  let bytes: Uint8Array
  try {
    const body = await readBody({ raw, memory }, limits.remoteWriteCompressedBytesMax)
    if (body === null)
      return refusal(413, `request body exceeds the ${limits.remoteWriteCompressedBytesMax} bytes limit`)
    bytes =
      encoding === ''
        ? body.bytes
        : await decompress(encoding, body.bytes, limits.remoteWriteDecompressedBytesMax, memory)
    await reserveForOtlp(memory, contentType, bytes)
  } catch (thrown) {
    if (!(thrown instanceof PromhiveError) || thrown.code === 'QUERY_CANCELED') throw thrown
    if (thrown.code === 'UNAVAILABLE') return { ...refusal(503, thrown.message), retryAfterSeconds: 1 }
    return refusal(thrown.code === 'TOO_LARGE' ? 413 : 400, thrown.message)
  }
  // Unlike in remote write, the body's buffer is not released for reuse: `receive` may read it until it resolves
  const forwarded = await backend.deltaForwarder?.forward({ contentType, body: bytes, scope })
  return forwarded ?? backend.otlp.receive(contentType, bytes, scope)
}
