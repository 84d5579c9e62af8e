// LZW as Go's compress/lzw writes it, with the least significant bits first and 8-bit literals: memberlist compresses
// messages with it.
import { PromhiveError } from '../../src/core/base/errors.ts'
import { ByteWriter } from '../../src/core/base/bytes.ts'

// Codes below 256 are literal bytes. These two codes reset the table, and end the message.
const clearCode = 256
const endCode = 257
// The number of bits in a code. It grows as the table fills
const widthMin = 9
const widthMax = 12
const codeMax = (1 << widthMax) - 1

/** @throws PromhiveError DECODE, TOO_LARGE */
export function expandLzw(bytes: Uint8Array, bytesMax: number): Uint8Array {
  const out = new ByteWriter(Math.min(bytes.length * 3 + 64, bytesMax))
  // A code stands for an earlier text and the byte after it. Both are already in the output: the tables give their
  // start and joint length.
  const startByCode = new Uint32Array(1 << widthMax)
  const lengthByCode = new Uint32Array(1 << widthMax)
  let width = widthMin
  let highestCode = endCode
  // Input that has been read but not yet used, and the number of its bits
  let bitBuffer = 0
  let bitCount = 0
  let offset = 0

  for (;;) {
    while (bitCount < width) {
      if (offset >= bytes.length) throw new PromhiveError('DECODE', 'cannot expand message: unexpected end')
      bitBuffer |= bytes[offset++]! << bitCount
      bitCount += 8
    }
    const code = bitBuffer & ((1 << width) - 1)
    bitBuffer >>>= width
    bitCount -= width

    if (code === endCode) return out.written()
    if (code === clearCode) {
      width = widthMin
      highestCode = endCode
      continue
    }

    const textStart = out.length
    if (code < clearCode) out.u8(code)
    else if (code <= highestCode) {
      const start = startByCode[code]!
      const length = lengthByCode[code]!
      out.reserve(length)
      // byte by byte, because the text of the newest code ends with the first byte that this loop writes
      for (let i = 0; i < length; i++) out.bytes[textStart + i] = out.bytes[start + i]!
      out.length += length
    } else throw new PromhiveError('DECODE', `cannot expand message: invalid code ${code}`)
    if (out.length > bytesMax)
      throw new PromhiveError('TOO_LARGE', `decompressed message is larger than the limit of ${bytesMax} bytes`)

    // The next code stands for this text and the byte after it. A full table is not changed any more
    if (highestCode === codeMax) continue
    highestCode++
    if (highestCode === 1 << width && width < widthMax) width++
    startByCode[highestCode] = textStart
    lengthByCode[highestCode] = out.length - textStart + 1
  }
}
