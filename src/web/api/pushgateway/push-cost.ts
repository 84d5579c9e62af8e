// Estimates the memory for parsing a push. What storing it takes is counted afterwards, in
// src/ingest/pushgateway/push-memory.ts.
import protobuf from 'protobufjs/minimal.js'
import { weights } from '../../../core/base/memory/text-cost.ts'

/** The memory of one parsed metric family, without its series. */
const familyBytes = 600
/** The memory of one parsed series, without its labels. */
const seriesBytes = 400
/** 6 bytes for each byte of the text, plus the cost of a series for each line, and of a label for each `=`. */
const linesCost = weights(6, { '\n': seriesBytes, '=': 80 })
const lineFeed = 0x0a
const space = 0x20
const openBrace = 0x7b

/** Counts a new metric family for each line, unless it starts with the same `name{` as the previous line. */
export function pushedTextCost(text: Uint8Array): number {
  let bytes = linesCost(text)
  // `previous` and `line` are the offsets of two consecutive lines, and `i` is the common length of their names
  for (let previous = 0, line; (line = text.indexOf(lineFeed, previous) + 1) > 0; previous = line) {
    let i = 0
    while (text[line + i] === text[previous + i] && text[line + i]! > space && text[line + i] !== openBrace) i++
    if (i === 0 || text[line + i] !== openBrace || text[previous + i] !== openBrace) bytes += familyBytes
  }
  return bytes
}

/** The protobuf tag of the field `metric` in a MetricFamily. */
const metricTag = 0x22
/** Memory for each byte of protobuf. All metrics are kept, as labels and bytes, but only one is decoded at a time. */
const perByte = { kept: 10, decoded: 50 }

/** Counts the length-prefixed families and their metrics, without decoding them. */
export function pushedProtobufCost(body: Uint8Array): number {
  let bytes = perByte.kept * body.length
  let longestFieldBytes = 0
  try {
    for (const reader = protobuf.Reader.create(body); reader.pos < body.length; bytes += familyBytes) {
      for (const end = reader.uint32() + reader.pos; reader.pos < end;) {
        const start = reader.pos
        const tag = reader.uint32()
        // The lowest three bits of a tag are the wire type
        reader.skipType(tag & 7)
        if (tag === metricTag) bytes += seriesBytes
        longestFieldBytes = Math.max(longestFieldBytes, reader.pos - start)
      }
    }
  } catch {
    // The parser stops at the same place, and says why
  }
  return bytes + perByte.decoded * longestFieldBytes
}
