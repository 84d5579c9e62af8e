// Reads the exemplars of OpenTelemetry's data points.
// `reader.at` is the reader's offset.
// Source: opentelemetry/proto/metrics/v1/metrics.proto.
import { labelsFrom, type Labels } from '../../src/core/model/labels.ts'
import type { ProtoReader } from '../remote/protobuf.ts'
import { readAttribute, type Attribute } from './attributes.ts'
import { readFixed, readMs } from './points.ts'
import { exemplarTag } from './tags.ts'

export type PointExemplar = Readonly<{ labels: Labels; value: number; timeMs: number }>

/** OpenMetrics' limit for the labels of an exemplar. Above it, only the ids of trace and span are kept. */
const charactersMax = 128

/** Reads all exemplars of a data point in [start, end), in their order. The kind of data point decides their tag. */
export function readExemplars(
  reader: ProtoReader,
  start: number,
  end: number,
  exemplarFieldTag: number,
): PointExemplar[] {
  const savedOffset = reader.at
  const out: PointExemplar[] = []
  reader.at = start
  while (reader.at < end) {
    const tag = reader.tag()
    if (tag === exemplarFieldTag) out.push(readExemplar(reader))
    else reader.skip(tag)
  }
  reader.at = savedOffset
  return out
}

function readExemplar(reader: ProtoReader): PointExemplar {
  const outerEnd = reader.end
  const end = reader.readFieldEnd()
  reader.end = end
  let value = 0
  let timeMs = 0
  const ids: Attribute[] = []
  const attributes: Attribute[] = []
  while (reader.at < end) {
    const tag = reader.tag()
    if (tag === exemplarTag.time) timeMs = readMs(reader)
    else if (tag === exemplarTag.double) value = reader.double()
    else if (tag === exemplarTag.int) value = readFixed(reader, 'signed')
    else if (tag === exemplarTag.spanId || tag === exemplarTag.traceId) {
      const id = readId(reader)
      // An id that is empty or all zeros means that there is none
      if (!/^0*$/.test(id)) ids.push([tag === exemplarTag.spanId ? 'span_id' : 'trace_id', id])
    } else if (tag === exemplarTag.attribute) attributes.push(readAttribute(reader))
    else reader.skip(tag)
  }
  reader.end = outerEnd

  // The ids of trace and span replace attributes of the same names
  const otherAttributes = attributes.filter(([name]) => !ids.some(([idName]) => idName === name))
  const pairs = [...otherAttributes, ...ids]
  const characters = pairs.reduce((sum, [name, text]) => sum + Array.from(name).length + Array.from(text).length, 0)
  return { labels: labelsFrom(characters <= charactersMax ? pairs : ids), value, timeMs }
}

/** Reads the bytes of an id as hexadecimal digits. */
function readId(reader: ProtoReader): string {
  const end = reader.readFieldEnd()
  const id = reader.bytes.subarray(reader.at, end).toHex()
  reader.at = end
  return id
}
