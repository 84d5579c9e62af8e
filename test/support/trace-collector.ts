// A collector of traces, by HTTP or by gRPC without TLS; messages are read with the public schema's fields and
// protobufjs.
import { createServer as createHttp, type IncomingMessage, type ServerResponse } from 'node:http'
import { createServer as createHttp2, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { gunzipSync } from 'node:zlib'
import protobuf from 'protobufjs'

// opentelemetry-proto 1.x, as far as it is looked at here
const schema = protobuf
  .parse(
    `
  syntax = "proto3";
  message AnyValue { oneof value { string string_value = 1; bool bool_value = 2; int64 int_value = 3; double double_value = 4; } }
  message KeyValue { string key = 1; AnyValue value = 2; }
  message Resource { repeated KeyValue attributes = 1; }
  message Scope { string name = 1; }
  message Status { string message = 2; int32 code = 3; }
  message Span {
    bytes trace_id = 1; bytes span_id = 2; bytes parent_span_id = 4; string name = 5; int32 kind = 6;
    fixed64 start_time_unix_nano = 7; fixed64 end_time_unix_nano = 8; repeated KeyValue attributes = 9; Status status = 15; fixed32 flags = 16;
  }
  message ScopeSpans { Scope scope = 1; repeated Span spans = 2; }
  message ResourceSpans { Resource resource = 1; repeated ScopeSpans scope_spans = 2; }
  message Request { repeated ResourceSpans resource_spans = 1; }
`,
  )
  .root.lookupType('Request')

export type CollectedSpan = Readonly<{
  service: string
  traceId: string
  id: string
  parentId: string
  name: string
  kind: number
  startMs: number
  endMs: number
  attributes: Readonly<Record<string, unknown>>
  error: string | null
}>

export type Collector = Readonly<{
  address: string
  spans: CollectedSpan[]
  /** Headers of all requests. */
  requests: Readonly<Record<string, unknown>>[]
  /** What the next requests are answered with, instead of being taken: statuses of HTTP, or codes of gRPC. */
  refusals: number[]
  close: () => void
}>

type RawSpan = Readonly<{
  traceId: Buffer
  spanId: Buffer
  parentSpanId?: Buffer
  name: string
  kind: number
  startTimeUnixNano: number
  endTimeUnixNano: number
  attributes: Attributes
  status?: { message: string }
}>
type Attributes = { key: string; value: Record<string, unknown> }[]

function read(bytes: Uint8Array): CollectedSpan[] {
  const plain = schema.toObject(schema.decode(bytes), { longs: Number, bytes: Buffer, arrays: true }) as {
    resourceSpans: { resource: { attributes: Attributes }; scopeSpans: { spans: RawSpan[] }[] }[]
  }
  const object = (list: Attributes) => Object.fromEntries(list.map(({ key, value }) => [key, Object.values(value)[0]]))
  return plain.resourceSpans.flatMap(({ resource, scopeSpans }) =>
    scopeSpans.flatMap(({ spans }) =>
      spans.map((span) => ({
        service: String(object(resource.attributes)['service.name']),
        traceId: span.traceId.toString('hex'),
        id: span.spanId.toString('hex'),
        parentId: span.parentSpanId?.toString('hex') ?? '',
        name: span.name,
        kind: span.kind,
        startMs: span.startTimeUnixNano / 1e6,
        endMs: span.endTimeUnixNano / 1e6,
        attributes: object(span.attributes),
        error: span.status === undefined ? null : span.status.message,
      })),
    ),
  )
}

export async function traceCollector(kind: 'http' | 'grpc'): Promise<Collector> {
  const spans: CollectedSpan[] = []
  const requests: Readonly<Record<string, unknown>>[] = []
  const refusals: number[] = []
  const server = kind === 'http' ? createHttp() : createHttp2()
  if (kind === 'http') {
    const answer = async (request: IncomingMessage, response: ServerResponse) => {
      requests.push({ ...request.headers, ':path': request.url })
      const parts: Buffer[] = []
      for await (const part of request) parts.push(part as Buffer)
      const refusal = request.url === '/v1/traces' ? refusals.shift() : 400
      if (refusal !== undefined) return response.writeHead(refusal).end('busy')
      const body = Buffer.concat(parts)
      spans.push(...read(request.headers['content-encoding'] === 'gzip' ? gunzipSync(body) : body))
      response.writeHead(200, { 'content-type': 'application/x-protobuf' }).end()
    }
    server.on('request', (request, response) => void answer(request, response))
  } else {
    const answer = async (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => {
      requests.push({ ...headers })
      const parts: Buffer[] = []
      for await (const part of stream) parts.push(part as Buffer)
      const message = Buffer.concat(parts)
      const refusal = refusals.shift()
      // an answer without a message has its status in front
      if (refusal !== undefined) {
        return stream.respond(
          { ':status': 200, 'content-type': 'application/grpc', 'grpc-status': refusal, 'grpc-message': 'not%20now' },
          { endStream: true },
        )
      }
      const body = message.subarray(5)
      if (message.readUInt32BE(1) !== body.length) throw new Error('the length of the message is wrong')
      spans.push(...read(message[0] === 1 ? gunzipSync(body) : body))
      stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true })
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
      stream.end(Buffer.alloc(5))
    }
    server.on('stream', (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void answer(stream, headers))
  }
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  return { address: `127.0.0.1:${port}`, spans, requests, refusals, close: () => void server.close() }
}
