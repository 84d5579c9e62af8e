// LZW as Go's compress/lzw writes it, with the least significant bits first and 8-bit literals: memberlist compresses
// messages with it.
import { PromhiveError } from '../../src/core/base/errors.ts'
import { ByteWriter } from '../../src/core/base/bytes.ts'

// Codes below 256 are literal bytes. These two codes reset the table, and end the message.
const clear = 256
const end = 257
const widthMax = 12

/** @throws PromhiveError DECODE, TOO_LARGE */
export function expandLzw(bytes: Uint8Array, bytesMax: number): Uint8Array {
  const out = new ByteWriter(Math.min(bytes.length * 3 + 64, bytesMax))
  // A code stands for an earlier text and the byte after it. Both are already in the output: the tables give their
  // start and joint length.
  const startOf = new Uint32Array(1 << widthMax)
  const lengthOf = new Uint32Array(1 << widthMax)
  // The bits of each code, and the highest code in the tables
  let width = 9
  let highest = end
  // Input that has been read but not yet used, and the number of its bits
  let bits = 0
  let held = 0
  let at = 0
  for (;;) {
    while (held < width) {
      if (at >= bytes.length) throw new PromhiveError('DECODE', 'cannot expand message: unexpected end')
      bits |= bytes[at++]! << held
      held += 8
    }
    const code = bits & ((1 << width) - 1)
    bits >>>= width
    held -= width
    if (code === end) return out.written()
    if (code === clear) {
      width = 9
      highest = end
      continue
    }
    const from = out.length
    if (code < clear) out.u8(code)
    else if (code <= highest) {
      const start = startOf[code]!
      const length = lengthOf[code]!
      out.reserve(length)
      // byte by byte, because the text of the newest code ends with the first byte that this loop writes
      for (let i = 0; i < length; i++) out.bytes[from + i] = out.bytes[start + i]!
      out.length += length
    } else throw new PromhiveError('DECODE', `cannot expand message: invalid code ${code}`)
    if (out.length > bytesMax)
      throw new PromhiveError('TOO_LARGE', `decompressed message is larger than limit (${bytesMax})`)
    // the next code stands for this text and the byte after it; a full table is not changed any more
    if (highest === (1 << widthMax) - 1) continue
    highest++
    if (highest === 1 << width && width < widthMax) width++
    startOf[highest] = from
    lengthOf[highest] = out.length - from + 1
  }
}
