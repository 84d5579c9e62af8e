// Encodes spans for OpenTelemetry's protocol. Source: opentelemetry-proto trace/v1/trace.proto,
// collector/trace/v1/trace_service.proto.
import type { SpanAttributes, SpanKind, SpanValue } from '../../src/core/base/span.ts'
import { protoFile } from '../proto-file.ts'

/** A finished span. Times are in nanoseconds since the epoch. */
export type EndedSpan = Readonly<{
  traceId: string
  id: string
  /** '' for the first span of a trace. */
  parentId: string
  name: string
  kind: SpanKind
  startNs: bigint
  endNs: bigint
  attributes: SpanAttributes
  /** Null if the operation succeeded. */
  error: string | null
}>

// The numbers of OpenTelemetry's enums SpanKind and StatusCode
const kinds: Readonly<Record<SpanKind, number>> = { internal: 1, server: 2, client: 3 }
const statusError = 2
/** Marks spans of sampled traces. */
const sampledFlag = 1

const requestType = protoFile(`
  message ExportTraceServiceRequest { ResourceSpans resource_spans = 1; }
  message ResourceSpans { Resource resource = 1; ScopeSpans scope_spans = 2; }
  message Resource { repeated KeyValue attributes = 1; }
  message ScopeSpans { Scope scope = 1; repeated Span spans = 2; }
  message Scope { string name = 1; }
  message Span {
    bytes trace_id = 1; bytes id = 2; bytes parent_id = 4; string name = 5; int32 kind = 6; fixed64 start_ns = 7; fixed64 end_ns = 8;
    repeated KeyValue attributes = 9; Status status = 15; fixed32 flags = 16;
  }
  message Status { string message = 2; int32 code = 3; }
  message KeyValue { string key = 1; AnyValue value = 2; }
  message AnyValue { oneof kind { string text = 1; bool flag = 2; int64 integer = 3; double float = 4; } }
`)('ExportTraceServiceRequest')

export function encodeSpans(resource: SpanAttributes, scope: string, spans: readonly EndedSpan[]): Uint8Array {
  const scopeSpans = { scope: { name: scope }, spans: spans.map(spanMessage) }
  return requestType.encode({ resourceSpans: { resource: { attributes: keyValues(resource) }, scopeSpans } })
}

const spanMessage = (span: EndedSpan): object => ({
  ...span,
  traceId: Buffer.from(span.traceId, 'hex'),
  id: Buffer.from(span.id, 'hex'),
  parentId: Buffer.from(span.parentId, 'hex'),
  kind: kinds[span.kind],
  attributes: keyValues(span.attributes),
  status: span.error === null ? null : { message: span.error, code: statusError },
  flags: sampledFlag,
})

const keyValues = (attributes: SpanAttributes): object[] =>
  Object.entries(attributes).map(([key, value]) => ({ key, value: anyValue(value) }))

function anyValue(value: SpanValue): object {
  if (typeof value === 'string') return { text: value }
  if (typeof value === 'boolean') return { flag: value }
  return Number.isSafeInteger(value) ? { integer: value } : { float: value }
}
