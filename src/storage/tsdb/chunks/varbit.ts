// Numbers of variable width in histogram chunks. A number is written in the first of these widths that fits it; the
// prefix says which.
// Source: chunkenc/varbit.go.
//
//   0  zero     10 + 3 bits   110 + 6   1110 + 9   11110 + 12   111110 + 18   1111110 + 25   11111110 + 56   11111111 + 64
//
// Signed numbers of n bits run from −2^(n−1) + 1 to 2^(n−1), unsigned ones from 0 to 2^n − 1.
//
// `ones` is the number of ones in a prefix. A number is small if it has at most four. It then has 3 × `ones` bits, and
// takes 4 × `ones` + 1 with its prefix.
import { highHalf, type BitReader, type BitWriter } from './bits.ts'

const widths = [3, 6, 9, 12, 18, 25, 56] as const
/** The largest signed number of each width. */
const signedMaxima = Float64Array.from(widths, (width) => 2 ** (width - 1))

const smallOnesMax = 4
/** The fast paths for small numbers read three bytes at once. */
const wordReadBits = 24

/** @param value an integer within ±2^53. */
export function putVarbitInt(writer: BitWriter, value: number): void {
  if (value === 0) {
    writer.put(0b0, 1)
    return
  }
  for (let widthIndex = 0; widthIndex < widths.length; widthIndex++) {
    const signedMax = signedMaxima[widthIndex]!
    if (value > -signedMax && value <= signedMax) return putWithWidth(writer, widthIndex, value)
  }
  putWithWidth(writer, widths.length, value)
}

/** @param value an integer from 0 to 2^53. */
export function putVarbitUint(writer: BitWriter, value: number): void {
  if (value === 0) {
    writer.put(0b0, 1)
    return
  }
  for (let widthIndex = 0; widthIndex < widths.length; widthIndex++)
    if (value < 2 * signedMaxima[widthIndex]!) return putWithWidth(writer, widthIndex, value)
  putWithWidth(writer, widths.length, value)
}

/** Writes a number with the width at `widthIndex` of `widths`; the index after the last stands for 64 bits. */
function putWithWidth(writer: BitWriter, widthIndex: number, value: number): void {
  const width = widths[widthIndex] ?? 64
  const ones = widthIndex + 1
  // These ones, and a zero
  const prefix = (2 << ones) - 2
  // The fast path: prefix and number fit into 32 bits
  if (width <= 25) {
    const valueBits = value & ((1 << width) - 1)
    return writer.put((prefix << width) | valueBits, ones + 1 + width)
  }
  writer.put(widthIndex === widths.length ? 0b1111_1111 : prefix, 8)
  writer.put64(highHalf(value), value >>> 0, width)
}

/** Reads a number's bits into the halves of the reader. Returns their count; 0 for the number zero. */
function readWithPrefix(reader: BitReader): number {
  let ones = 0
  while (ones < 8 && reader.bit() === 1) ones++
  if (ones === 0) {
    reader.high = 0
    reader.low = 0
    return 0
  }
  const width = ones === 8 ? 64 : widths[ones - 1]!
  reader.bits64(width)
  return width
}

/** Exact within ±2^53, rounded beyond. */
export function readVarbitInt(reader: BitReader): number {
  const { bytes, position } = reader
  if (position + wordReadBits > reader.end) return readAnyInt(reader)
  const word = wordAt(bytes, position)
  const ones = Math.clz32(~word)
  if (ones > smallOnesMax) return readAnyInt(reader)
  reader.position = position + ones * 4 + 1
  return smallValue(word, ones)
}

/** A 32-bit word whose top bits are those from `position` on. At least 17 of them are valid. */
function wordAt(bytes: Uint8Array, position: number): number {
  const byteIndex = position >>> 3
  return ((bytes[byteIndex]! << 24) | (bytes[byteIndex + 1]! << 16) | (bytes[byteIndex + 2]! << 8)) << (position & 7)
}

/** The small signed number at the top of a word. */
function smallValue(word: number, ones: number): number {
  const range = 1 << (ones * 3)
  const bits = (word >>> (31 - ones * 4)) & (range - 1)
  // Bits above half of the range stand for a negative number. The mask is then all ones, which avoids a branch
  const negativeMask = (range - bits * 2) >> 31
  return bits - (negativeMask & range)
}

function readAnyInt(reader: BitReader): number {
  const width = readWithPrefix(reader)
  if (width === 0) return 0
  const low = reader.low >>> 0
  if (width === 64) return reader.high * 2 ** 32 + low
  // Bits above half of the range stand for a negative number
  if (width === 56) {
    // The high half has 24 of the bits
    const isNegative = reader.high > 2 ** 23 || (reader.high === 2 ** 23 && low > 0)
    const signedHigh = isNegative ? reader.high - 2 ** 24 : reader.high
    return signedHigh * 2 ** 32 + low
  }
  return low > 1 << (width - 1) ? low - (1 << width) : low
}

/** Exact up to 2^53, rounded beyond. */
export function readVarbitUint(reader: BitReader): number {
  readWithPrefix(reader)
  return reader.unsigned()
}

// The buckets of a histogram mostly change by little. The next two functions handle numbers of up to 12 bits, which
// take at most 17 with their prefix, without a branch that depends on the number: the processor could not predict it.

const smallMax = 1 << 11
/** The code of each small number, at the index number + smallMax − 1: its prefix and bits << 5 | their length. */
const smallCodes = new Int32Array(2 * smallMax)
// Shorter codes come later, and overwrite the longer ones of the same number
for (let ones = smallOnesMax; ones >= 0; ones--) {
  const range = 1 << (ones * 3)
  const prefix = (2 << ones) - 2
  const codeLength = ones * 4 + 1
  for (let bits = 0; bits < range; bits++) {
    const value = bits * 2 > range ? bits - range : bits
    smallCodes[value + smallMax - 1] = ((prefix * range + bits) << 5) | codeLength
  }
}

/** Writes the first `count` values as `putVarbitInt` does. */
export function putVarbitInts(writer: BitWriter, values: Float64Array, count: number): void {
  for (let i = 0; i < count;) {
    // A small number takes at most 3 bytes, and the last write is a whole word
    writer.reserve((count - i) * 3 + 3)
    const { view } = writer
    const codes = smallCodes
    let { position } = writer
    // The lowest bits of this word are those written last. Each number rewrites the incomplete byte from them
    let word = view.getUint8(position >>> 3) >> (8 - (position & 7))
    for (; i < count; i++) {
      const value = values[i]!
      const isSmall = value > -smallMax && value <= smallMax
      if (!isSmall) break
      const code = codes[(value | 0) + smallMax - 1]!
      const codeLength = code & 31
      word = (word << codeLength) | (code >> 5)
      view.setInt32(position >>> 3, word << (32 - codeLength - (position & 7)))
      position += codeLength
    }
    writer.position = position

    // The fast loop has stopped at a large number
    if (i < count) {
      putVarbitInt(writer, values[i]!)
      i++
    }
  }
}

/** Reads a signed number for each of sums[from, to), and adds it. */
export function addVarbitInts(reader: BitReader, sums: Float64Array, from: number, to: number): void {
  const { bytes, end } = reader
  for (let i = from; i < to;) {
    let { position } = reader
    for (; i < to && position + wordReadBits <= end; i++) {
      const word = wordAt(bytes, position)
      const ones = Math.clz32(~word)
      if (ones > smallOnesMax) break
      position += ones * 4 + 1
      sums[i]! += smallValue(word, ones)
    }
    reader.position = position

    // The fast loop has stopped at a large number, or near the end of the data
    if (i < to) {
      sums[i]! += readAnyInt(reader)
      i++
    }
  }
}
