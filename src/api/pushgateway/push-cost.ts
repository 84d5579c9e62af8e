// Estimates the memory for parsing a push. What storing it takes is counted afterwards, in
// src/pushgateway/push-memory.ts.
import protobuf from 'protobufjs/minimal.js'
import { weights } from '../../base/memory/text-cost.ts'

const familyBytes = 600
const seriesBytes = 400
const linesCost = weights(6, { '\n': seriesBytes, '=': 80 })
const lineFeed = 0x0a
const space = 0x20
const openBrace = 0x7b

/** A line may begin a family, unless it has the name of the previous line. */
export function pushedTextCost(text: Uint8Array): number {
  let bytes = linesCost(text)
  for (let previous = 0, line; (line = text.indexOf(lineFeed, previous) + 1) > 0; previous = line) {
    let i = 0
    while (text[line + i] === text[previous + i] && text[line + i]! > space && text[line + i] !== openBrace) i++
    if (i === 0 || text[line + i] !== openBrace || text[previous + i] !== openBrace) bytes += familyBytes
  }
  return bytes
}

const metricTag = 0x22
/** Metrics are decoded one at a time, and kept as labels and bytes. */
const perByte = { kept: 10, decoded: 50 }

export function pushedProtobufCost(body: Uint8Array): number {
  let bytes = perByte.kept * body.length
  let longest = 0
  try {
    for (const reader = protobuf.Reader.create(body); reader.pos < body.length; bytes += familyBytes) {
      for (const end = reader.uint32() + reader.pos; reader.pos < end;) {
        const start = reader.pos
        const tag = reader.uint32()
        reader.skipType(tag & 7)
        if (tag === metricTag) bytes += seriesBytes
        longest = Math.max(longest, reader.pos - start)
      }
    }
  } catch {
    // The parser stops at the same place, and says why
  }
  return bytes + perByte.decoded * longest
}
