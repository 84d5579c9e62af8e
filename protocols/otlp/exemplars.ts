// Reads the exemplars of OpenTelemetry's data points. Their protobuf fields are:
//
//   Exemplar   2 time   3 double   4 span   5 trace   6 int   7 attributes*
//
// The code compares tags, which are the field number * 8 + the wire type. `reader.span()` reads the length of a field,
// and returns its end.
// Source: opentelemetry/proto/metrics/v1/metrics.proto.
import { labelsFrom, type Labels } from '../../src/core/model/labels.ts'
import type { ProtoReader } from '../remote/protobuf.ts'
import { readAttribute, type Attribute } from './attributes.ts'
import { readFixed, readMs } from './points.ts'

export type PointExemplar = Readonly<{ labels: Labels; value: number; timeMs: number }>

/** OpenMetrics' limit for the labels of an exemplar. Above it, only the ids of trace and span are kept. */
const charactersMax = 128

/** Reads all exemplars of a data point in [start, end), in their order. */
export function readExemplars(reader: ProtoReader, start: number, end: number, tagOfExemplar: number): PointExemplar[] {
  const before = reader.at
  const out: PointExemplar[] = []
  reader.at = start
  while (reader.at < end) {
    const tag = reader.tag()
    if (tag === tagOfExemplar) out.push(readExemplar(reader))
    else reader.skip(tag)
  }
  reader.at = before
  return out
}

function readExemplar(reader: ProtoReader): PointExemplar {
  const outer = reader.end
  const stop = reader.span()
  reader.end = stop
  let value = 0
  let timeMs = 0
  const ids: Attribute[] = []
  const attributes: Attribute[] = []
  while (reader.at < stop) {
    const tag = reader.tag()
    if (tag === 0x11) timeMs = readMs(reader)
    else if (tag === 0x19) value = reader.double()
    else if (tag === 0x31) value = readFixed(reader, 'signed')
    else if (tag === 0x22 || tag === 0x2a) {
      const id = readId(reader)
      // An id that is empty or all zeros means that there is none
      if (!/^0*$/.test(id)) ids.push([tag === 0x22 ? 'span_id' : 'trace_id', id])
    } else if (tag === 0x3a) attributes.push(readAttribute(reader))
    else reader.skip(tag)
  }
  reader.end = outer
  // the ids of trace and span replace attributes of the same names
  const all = [...attributes.filter(([name]) => !ids.some(([id]) => id === name)), ...ids]
  const characters = all.reduce((sum, [name, text]) => sum + Array.from(name).length + Array.from(text).length, 0)
  return { labels: labelsFrom(characters <= charactersMax ? all : ids), value, timeMs }
}

function readId(reader: ProtoReader): string {
  const stop = reader.span()
  const id = Array.from(reader.bytes.subarray(reader.at, stop), (byte) => byte.toString(16).padStart(2, '0')).join('')
  reader.at = stop
  return id
}
