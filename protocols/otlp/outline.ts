// Finds the positions of resources, their scopes and their metrics in an ExportMetricsServiceRequest.
// Fields may be in any order, so all positions are found before any data is read.
//
//   request   1 ResourceMetrics*  { 1 Resource { 1 attributes* }   2 ScopeMetrics* }
//   scope     ScopeMetrics        { 1 Scope { 1 name  2 version  3 attributes* }   2 Metric*   3 schema URL }
//
// These are protobuf field numbers. The code compares tags: 0x0a, 0x12 and 0x1a are the fields 1, 2 and 3.
// `reader.span()` reads the length of a field, and returns its end.
// Source: opentelemetry/proto/metrics/v1/metrics.proto.
import type { ProtoReader } from '../remote/protobuf.ts'
import { readAttributes } from './attributes.ts'
import type { ScopeText } from './series-labels.ts'

/** [start, end) in the message. */
export type Range = Readonly<{ start: number; end: number }>

export type ResourceOutline = Readonly<{ message: Range; scopes: readonly ScopeOutline[] }>
export type ScopeOutline = Readonly<{
  message: Range
  schemaUrl: Range
  /** Start and end of each metric, in turn. */
  metrics: readonly number[]
}>

const nowhere: Range = { start: 0, end: 0 }

/** Throws PromhiveError DECODE. */
export function readOutline(reader: ProtoReader): ResourceOutline[] {
  const resources: ResourceOutline[] = []
  eachField(reader, reader.end, (tag) => {
    if (tag === 0x0a) resources.push(readResource(reader))
    else skipOther(reader, tag, 1)
  })
  return resources
}

function readResource(reader: ProtoReader): ResourceOutline {
  let message = nowhere
  const scopes: ScopeOutline[] = []
  eachField(reader, reader.span(), (tag) => {
    if (tag === 0x0a) message = readRange(reader)
    else if (tag === 0x12) scopes.push(readScope(reader))
    else skipOther(reader, tag, 2)
  })
  return { message, scopes }
}

function readScope(reader: ProtoReader): ScopeOutline {
  let message = nowhere
  let schemaUrl = nowhere
  const metrics: number[] = []
  eachField(reader, reader.span(), (tag) => {
    if (tag === 0x0a) message = readRange(reader)
    else if (tag === 0x12) {
      const end = reader.span()
      metrics.push(reader.at, end)
      reader.at = end
    } else if (tag === 0x1a) schemaUrl = readRange(reader)
    else skipOther(reader, tag, 3)
  })
  return { message, schemaUrl, metrics }
}

/** Reads the name, version and attributes of an instrumentation scope. */
export function readScopeText(reader: ProtoReader, { message, schemaUrl }: ScopeOutline): ScopeText {
  const textOf = ({ start, end }: Range): string => utf8.decode(reader.bytes.subarray(start, end))
  let name = nowhere
  let version = nowhere
  const before = { at: reader.at, end: reader.end }
  reader.at = message.start
  eachField(reader, message.end, (tag) => {
    if (tag === 0x0a) name = readRange(reader)
    else if (tag === 0x12) version = readRange(reader)
    else reader.skip(tag)
  })
  reader.at = before.at
  reader.end = before.end
  return {
    name: textOf(name),
    version: textOf(version),
    schemaUrl: textOf(schemaUrl),
    attributes: readAttributes(reader, message.start, message.end, 3),
  }
}

/** Calls `read` for each field up to `end`. `read` must leave the reader after the field. */
export function eachField(reader: ProtoReader, end: number, read: (tag: number) => void): void {
  const outer = reader.end
  reader.end = end
  while (reader.at < end) read(reader.tag())
  reader.end = outer
}

export function readRange(reader: ProtoReader): Range {
  const end = reader.span()
  const start = reader.at
  reader.at = end
  return { start, end }
}

/** Skips an unknown field. One with a number up to `fieldsKnown` only gets here if its wire type is wrong. */
function skipOther(reader: ProtoReader, tag: number, fieldsKnown: number): void {
  if (tag >>> 3 <= fieldsKnown) throw reader.wrongType(tag)
  reader.skip(tag)
}

const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })
