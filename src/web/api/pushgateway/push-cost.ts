// Estimates the memory for parsing a push. What storing it takes is counted afterwards, in
// src/ingest/pushgateway/push-memory.ts.
import protobuf from 'protobufjs/minimal.js'
import { weights } from '../../../core/base/memory/text-cost.ts'

/** The memory of one parsed metric family, without its series. */
const familyBytes = 600
/** The memory of one parsed series, without its labels. */
const seriesBytes = 400
/** The memory of one parsed label, without its text. */
const labelBytes = 80
const bytesPerTextByte = 6
/** Estimates the memory of a text from its length, its lines (series) and its `=` signs (labels). */
const linesCost = weights(bytesPerTextByte, { '\n': seriesBytes, '=': labelBytes })

const lineFeed = 0x0a
const space = 0x20
const openBrace = 0x7b

/** Counts a new metric family for each line, unless it starts with the same `name{` as the previous line. */
export function pushedTextCost(text: Uint8Array): number {
  let bytes = linesCost(text)
  // The offsets of two consecutive lines. `line` becomes 0 when there is no further line feed
  let previous = 0
  let line = text.indexOf(lineFeed) + 1
  while (line > 0) {
    // Skips what the names of both lines have in common. A name ends at whitespace or `{`
    let i = 0
    while (text[line + i] === text[previous + i] && text[line + i]! > space && text[line + i] !== openBrace) i++
    const isSameFamily = i > 0 && text[line + i] === openBrace && text[previous + i] === openBrace
    if (!isSameFamily) bytes += familyBytes

    previous = line
    line = text.indexOf(lineFeed, previous) + 1
  }
  return bytes
}

/** The protobuf tag of the field `metric` in a MetricFamily. */
const metricTag = 0x22
/** The lowest three bits of a tag are the wire type. */
const wireTypeMask = 0b111
/** Memory for each byte of protobuf. All metrics are kept, as labels and bytes, but only one is decoded at a time. */
const perByte = { kept: 10, decoded: 50 }

/** Counts the length-prefixed families and their metrics, without decoding them. */
export function pushedProtobufCost(body: Uint8Array): number {
  let bytes = perByte.kept * body.length
  let longestFieldBytes = 0
  try {
    const reader = protobuf.Reader.create(body)
    while (reader.pos < body.length) {
      const familyLength = reader.uint32()
      const familyEnd = reader.pos + familyLength
      while (reader.pos < familyEnd) {
        const fieldStart = reader.pos
        const tag = reader.uint32()
        reader.skipType(tag & wireTypeMask)
        if (tag === metricTag) bytes += seriesBytes
        longestFieldBytes = Math.max(longestFieldBytes, reader.pos - fieldStart)
      }
      bytes += familyBytes
    }
  } catch {
    // The body is malformed. The parser will stop at the same place, and report the error
  }
  return bytes + perByte.decoded * longestFieldBytes
}
