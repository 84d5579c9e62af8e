// Numbers of variable width in histogram chunks. A number is written in the first of these widths that fits it; the
// prefix says which.
// Source: chunkenc/varbit.go.
//
//   0  zero     10 + 3 bits   110 + 6   1110 + 9   11110 + 12   111110 + 18   1111110 + 25   11111110 + 56   11111111 + 64
//
// Signed numbers of n bits run from −2^(n−1) + 1 to 2^(n−1), unsigned ones from 0 to 2^n − 1.
import { highHalf, type BitReader, type BitWriter } from './bits.ts'

const widths = [3, 6, 9, 12, 18, 25, 56] as const
/** The largest signed number of each width. */
const tops = Float64Array.from(widths, (width) => 2 ** (width - 1))

/** @param value an integer within ±2^53. */
export function putVarbitInt(writer: BitWriter, value: number): void {
  if (value === 0) {
    writer.put(0, 1)
    return
  }
  for (let row = 0; row < widths.length; row++) {
    const top = tops[row]!
    if (value > -top && value <= top) return putRow(writer, row, value)
  }
  putRow(writer, widths.length, value)
}

/** @param value an integer from 0 to 2^53. */
export function putVarbitUint(writer: BitWriter, value: number): void {
  if (value === 0) {
    writer.put(0, 1)
    return
  }
  for (let row = 0; row < widths.length; row++) if (value < 2 * tops[row]!) return putRow(writer, row, value)
  putRow(writer, widths.length, value)
}

/** Writes a number with the width at index `row` of `widths`; the index after the last stands for 64 bits. */
function putRow(writer: BitWriter, row: number, value: number): void {
  const width = widths[row] ?? 64
  // `row` + 1 ones, and a zero
  const prefix = (2 << (row + 1)) - 2
  // The fast path: prefix and number fit into 32 bits
  if (width <= 25) return writer.put((prefix << width) | (value & ((1 << width) - 1)), row + 2 + width)
  writer.put(row === widths.length ? 0xff : prefix, 8)
  writer.put64(highHalf(value), value >>> 0, width)
}

/** Reads a number's bits into the halves of the reader. Returns their count; 0 for the number zero. */
function readRow(reader: BitReader): number {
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
  // The fast path below reads three bytes at once, and handles numbers of up to 12 bits
  if (position + 24 > reader.end) return readAnyInt(reader)
  const word = wordAt(bytes, position)
  const ones = Math.clz32(~word)
  if (ones > 4) return readAnyInt(reader)
  reader.position = position + ones * 4 + 1
  return smallValue(word, ones)
}

/** A word that begins with the next 17 bits or more. */
function wordAt(bytes: Uint8Array, position: number): number {
  const at = position >>> 3
  return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8)) << (position & 7)
}

/** The signed number at the top of a word, whose prefix has at most four ones. */
function smallValue(word: number, ones: number): number {
  const size = 1 << (ones * 3)
  const bits = (word >>> (31 - ones * 4)) & (size - 1)
  // Subtracts `size` if the bits exceed half of it, which stands for a negative number; without a branch
  return bits - (((size - bits * 2) >> 31) & size)
}

function readAnyInt(reader: BitReader): number {
  const width = readRow(reader)
  if (width === 0) return 0
  const low = reader.low >>> 0
  if (width === 64) return reader.high * 4294967296 + low
  if (width === 56) {
    const negative = reader.high > 0x800000 || (reader.high === 0x800000 && low > 0)
    return (negative ? reader.high - 0x1000000 : reader.high) * 4294967296 + low
  }
  return low > 1 << (width - 1) ? low - (1 << width) : low
}

/** Exact up to 2^53, rounded beyond. */
export function readVarbitUint(reader: BitReader): number {
  readRow(reader)
  return reader.unsigned()
}

// The buckets of a histogram mostly change by little. The next two functions handle numbers of up to 12 bits, which
// take at most 17 with their prefix, without a branch that depends on the number: the processor could not predict it.

const smallMax = 1 << 11
/** By number + smallMax − 1: its bits with the prefix, shifted left by 5, and their count. */
const smallCodes = new Int32Array(2 * smallMax)
for (let ones = 4; ones >= 0; ones--) {
  const size = 1 << (ones * 3)
  const prefix = (2 << ones) - 2
  for (let bits = 0; bits < size; bits++)
    smallCodes[(bits * 2 > size ? bits - size : bits) + smallMax - 1] = ((prefix * size + bits) << 5) | (ones * 4 + 1)
}

/** Writes the first `count` values as `putVarbitInt` does. */
export function putVarbitInts(writer: BitWriter, values: Float64Array, count: number): void {
  for (let i = 0; i < count;) {
    writer.reserve((count - i) * 3 + 3)
    const { view } = writer
    const codes = smallCodes
    let { position } = writer
    /** Ends with the bits that were written last. */
    let word = view.getUint8(position >>> 3) >> (8 - (position & 7))
    for (; i < count; i++) {
      const value = values[i]!
      if (!(value > -smallMax && value <= smallMax)) break
      const code = codes[(value | 0) + smallMax - 1]!
      word = (word << (code & 31)) | (code >> 5)
      view.setInt32(position >>> 3, word << (32 - (code & 31) - (position & 7)))
      position += code & 31
    }
    writer.position = position
    if (i < count) putVarbitInt(writer, values[i++]!)
  }
}

/** Reads a signed number for each of sums[from, to), and adds it. */
export function addVarbitInts(reader: BitReader, sums: Float64Array, from: number, to: number): void {
  const { bytes, end } = reader
  for (let i = from; i < to;) {
    let { position } = reader
    for (; i < to && position + 24 <= end; i++) {
      const word = wordAt(bytes, position)
      const ones = Math.clz32(~word)
      if (ones > 4) break
      position += ones * 4 + 1
      sums[i]! += smallValue(word, ones)
    }
    reader.position = position
    if (i < to) sums[i++]! += readAnyInt(reader)
  }
}
