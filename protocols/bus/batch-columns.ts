// The compact format of a write batch's columns. A scraped sample takes three to nine bytes instead of twenty, so there
// is less to checksum, write and store. A write batch is one record of a shard's log. It has a column each for the
// samples' values, times and refs, the numbers that stand for their series.
//
//   runs     a column of integers as arithmetic sequences: uvarint count, varint (first − last of the previous run),
//            and varint step if count > 1.
//            The refs of a scrape are one run, because they were assigned in succession; so are its times,
//            and those of a series in a backfill.
//   values   a tag of four bits per value, two in a byte, then the data that the tags require (little-endian, integers
//            signed):
//
//     tag     the data is                                                                     bytes of data
//     0       nothing: the value has the same bits as the previous one (0.0 at the start)     0
//     1 … 5   the difference from the previous value if that is an integer too, else from 0   1, 2, 3, 4, 6
//     6 … 10  the value as an integer                                                         1, 2, 3, 4, 6
//     11, 12  the difference from the previous value, in hundredths                           2, 4
//     13      the value in hundredths                                                         4
//     14      the value in thousandths                                                        4
//     15      the value's bits                                                                8
//
// Every value is decoded to the same bits; values for which this is impossible are written as their bits.
import { unZigZag, type ByteWriter } from '../../src/core/base/bytes.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'

// The tags of the table above. An integer's tag is the first of its group, plus the index of its size in `integerBytes`
const repeatedTag = 0
const firstIntegerDeltaTag = 1
const firstIntegerTag = 6
const hundredthsDelta16Tag = 11
const hundredthsDelta32Tag = 12
const hundredthsTag = 13
const thousandthsTag = 14
const rawBitsTag = 15
const tagMask = 0xf

/** The upper 32 bits of −0, as a signed integer. */
const negativeZeroHigh = -0x80000000
/** The weight of the eighth byte of a varint, which is the last that this format uses. */
const varintScaleMax = 2 ** 49

/** Integers up to this size stay exact in a float64 even after one is subtracted from another and zig-zag encoded. */
const exactIntegerMax = 2 ** 50

/**
 * Appends column[0, n) as runs.
 * @returns false, without appending, if the column contains fractions or the runs would need more than `bytesMax`.
 */
export function packRuns(column: Uint32Array | Float64Array, n: number, out: ByteWriter, bytesMax: number): boolean {
  const start = out.length
  let previous = 0
  for (let i = 0; i < n;) {
    const first = column[i]!
    let step = 0
    let end = i + 1
    if (end < n) {
      step = column[end]! - first
      let last = column[end]!
      end++
      while (end < n && column[end]! - last === step) last = column[end++]!
      // If the run has only two numbers and more follow, it is cheaper to leave its second number to the next run
      if (end === i + 2 && end < n) {
        end = i + 1
        step = 0
      }
    }

    const difference = first - previous
    const isExact = isExactInteger(first) && isExactInteger(step) && isExactInteger(column[end - 1]!)
    if (!isExact || out.length - start > bytesMax) {
      out.length = start
      return false
    }
    out.uvarint(end - i)
    out.varint(difference)
    if (end - i > 1) out.varint(step)
    previous = column[end - 1]!
    i = end
  }
  if (out.length - start <= bytesMax) return true
  out.length = start
  return false
}

function isExactInteger(value: number): boolean {
  return Math.trunc(value) === value && value <= exactIntegerMax && value >= -exactIntegerMax && !Object.is(value, -0)
}

/**
 * Fills column[0, n) from runs in bytes[offset, end). Throws PromhiveError STORAGE_CORRUPT if these are not exactly n
 * numbers.
 */
export function unpackRuns(
  bytes: Uint8Array,
  offset: number,
  end: number,
  column: Uint32Array | Float64Array,
  n: number,
): void {
  const reader = { bytes, offset, end }
  let previous = 0
  for (let i = 0; i < n;) {
    const count = readUvarint(reader)
    let value = previous + readVarint(reader)
    const step = count > 1 ? readVarint(reader) : 0
    if (count < 1 || count > n - i) throw corrupt('a run is longer than its column')
    for (const to = i + count; i < to; i++) {
      column[i] = value
      value += step
    }
    previous = value - step
  }
  if (reader.offset !== end) throw corrupt(`${end - reader.offset} bytes behind the runs`)
}

type VarintReader = { readonly bytes: Uint8Array; offset: number; readonly end: number }

function readUvarint(reader: VarintReader): number {
  const { bytes, end } = reader
  let value = 0
  let scale = 1
  while (reader.offset < end && scale <= varintScaleMax) {
    const byte = bytes[reader.offset++]!
    value += (byte & 0x7f) * scale
    if (byte < 0x80) return value
    scale *= 128
  }
  throw corrupt('a number does not end')
}

function readVarint(reader: VarintReader): number {
  return unZigZag(readUvarint(reader))
}

const integerBytes = [1, 2, 3, 4, 6] as const
/** The last column of the table at the head of this file. */
const dataBytesByTag = Uint8Array.from([0, ...integerBytes, ...integerBytes, 2, 4, 4, 4, 8])

/**
 * Appends the tags of values[0, n), and then their data. `bits` is the same memory as `values`, with the low and the
 * high half of each. This loop runs for every sample, so its steps are not divided into functions.
 */
export function packValues(values: Float64Array, bits: Uint32Array, n: number, out: ByteWriter): void {
  const tagBytes = (n + 1) >> 1
  out.reserve(tagBytes + n * 8 + 8) // The worst case, and room for a write that is wider than its value
  const { bytes, view } = out
  const tagsOffset = out.length
  bytes.fill(0, tagsOffset, tagsOffset + tagBytes)
  let offset = tagsOffset + tagBytes
  let previous = 0
  let previousInteger = 0
  let previousLow = 0
  let previousHigh = 0
  for (let i = 0; i < n; i++) {
    // signed, because V8 would make objects for the larger unsigned numbers until it has fully optimized this loop
    const low = bits[i * 2]! | 0
    const high = bits[i * 2 + 1]! | 0
    // The tag of a repeated value is 0, which the `fill` above has written
    if (low === previousLow && high === previousHigh) continue
    previousLow = low
    previousHigh = high

    const value = values[i]!
    let tag = rawBitsTag
    const isInteger = Math.floor(value) === value && value <= exactIntegerMax && value >= -exactIntegerMax
    // An integer would turn −0 into 0
    if (isInteger && high !== negativeZeroHigh) {
      // Write the difference or the value itself, whichever is closer to 0
      let integer = value - previousInteger
      tag = firstIntegerDeltaTag
      const valueMagnitude = value < 0 ? -value : value
      const deltaMagnitude = integer < 0 ? -integer : integer
      if (valueMagnitude <= deltaMagnitude) {
        integer = value
        tag = firstIntegerTag
      }
      previousInteger = value

      // Use the first size of `integerBytes` that can hold it
      if (integer >= -0x80 && integer < 0x80) bytes[offset++] = integer
      else if (integer >= -0x8000 && integer < 0x8000) {
        view.setInt16(offset, integer, true)
        offset += 2
        tag += 1
      } else if (integer >= -0x800000 && integer < 0x800000) {
        view.setInt32(offset, integer, true) // The next value overwrites the fourth byte
        offset += 3
        tag += 2
      } else if (integer >= -0x80000000 && integer < 0x80000000) {
        view.setInt32(offset, integer, true)
        offset += 4
        tag += 3
      } else if (integer >= -0x800000000000 && integer < 0x800000000000) {
        const upper = Math.floor(integer / 0x100000000)
        view.setUint32(offset, integer - upper * 0x100000000, true)
        view.setInt16(offset + 4, upper, true)
        offset += 6
        tag += 4
      } else tag = rawBitsTag
    } else {
      previousInteger = 0
      const hundredths = Math.round(value * 100)
      const isInRange = hundredths <= exactIntegerMax && hundredths >= -exactIntegerMax
      if (hundredths / 100 === value && isInRange && hundredths !== 0) {
        const difference = hundredths - toHundredths(previous)
        if (difference >= -0x8000 && difference < 0x8000) {
          view.setInt16(offset, difference, true)
          offset += 2
          tag = hundredthsDelta16Tag
        } else if (hundredths >= -0x80000000 && hundredths < 0x80000000) {
          view.setInt32(offset, hundredths, true)
          offset += 4
          tag = hundredthsTag
        } else if (difference >= -0x80000000 && difference < 0x80000000) {
          view.setInt32(offset, difference, true)
          offset += 4
          tag = hundredthsDelta32Tag
        }
      } else {
        const thousandths = Math.round(value * 1000)
        const fitsInt32 = thousandths >= -0x80000000 && thousandths < 0x80000000
        if (thousandths / 1000 === value && thousandths !== 0 && fitsInt32) {
          view.setInt32(offset, thousandths, true)
          offset += 4
          tag = thousandthsTag
        }
      }
    }

    if (tag === rawBitsTag) {
      view.setUint32(offset, low, true)
      view.setUint32(offset + 4, high, true)
      offset += 8
    }
    previous = value
    // A value with an even index has the low four bits of its byte, and the next value has the high four
    const tagShift = (i & 1) << 2
    bytes[tagsOffset + (i >> 1)]! |= tag << tagShift
  }
  out.length = offset
}

/** A value in hundredths; 0 if it is too large or not a number. */
function toHundredths(value: number): number {
  const hundredths = Math.round(value * 100)
  return hundredths <= exactIntegerMax && hundredths >= -exactIntegerMax ? hundredths : 0
}

/**
 * Fills values[0, n) from bytes[from, end); `bits` is the same memory as `values`.
 * Throws PromhiveError STORAGE_CORRUPT if these are not exactly n values.
 */
export function unpackValues(
  bytes: Uint8Array,
  from: number,
  end: number,
  values: Float64Array,
  bits: Uint32Array,
  n: number,
): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const tagBytes = (n + 1) >> 1
  if (from + tagBytes > end) throw corrupt('values without tags')
  let offset = from + tagBytes
  let dataBytes = 0
  for (let i = 0; i < n; i++) {
    const tagShift = (i & 1) << 2
    const tag = (bytes[from + (i >> 1)]! >> tagShift) & tagMask
    dataBytes += dataBytesByTag[tag]!
  }
  if (offset + dataBytes !== end) throw corrupt(`values take ${dataBytes} bytes, not ${end - offset}`)

  let previous = 0
  let low = 0
  let high = 0
  for (let i = 0; i < n; i++) {
    const tagShift = (i & 1) << 2
    const tag = (bytes[from + (i >> 1)]! >> tagShift) & tagMask
    if (tag === repeatedTag) {
      // Copied as bits, because a staleness marker is a NaN whose exact bits a JavaScript number may not preserve
      bits[i * 2] = low
      bits[i * 2 + 1] = high
      continue
    }
    if (tag === rawBitsTag) {
      low = view.getInt32(offset, true)
      high = view.getInt32(offset + 4, true)
      bits[i * 2] = low
      bits[i * 2 + 1] = high
      offset += 8
      previous = values[i]!
      continue
    }

    let value: number
    const isInteger = tag < hundredthsDelta16Tag
    if (isInteger) {
      const size = dataBytesByTag[tag]!
      if (size === 1) value = view.getInt8(offset)
      else if (size === 2) value = view.getInt16(offset, true)
      else if (size === 3) value = view.getUint16(offset, true) + view.getInt8(offset + 2) * 0x10000
      else if (size === 4) value = view.getInt32(offset, true)
      else value = view.getUint32(offset, true) + view.getInt16(offset + 4, true) * 0x100000000
      offset += size
      const isDelta = tag < firstIntegerTag
      if (isDelta) {
        const followsInteger =
          Math.floor(previous) === previous && previous <= exactIntegerMax && previous >= -exactIntegerMax
        value += followsInteger ? previous : 0
      }
    } else if (tag === hundredthsDelta16Tag) {
      value = (toHundredths(previous) + view.getInt16(offset, true)) / 100
      offset += 2
    } else {
      const integer = view.getInt32(offset, true)
      offset += 4
      if (tag === thousandthsTag) value = integer / 1000
      else if (tag === hundredthsDelta32Tag) value = (toHundredths(previous) + integer) / 100
      else value = integer / 100
    }
    values[i] = value
    previous = value
    low = bits[i * 2]! | 0
    high = bits[i * 2 + 1]! | 0
  }
}

export function corrupt(reason: string): PromhiveError {
  return new PromhiveError('STORAGE_CORRUPT', `cannot decode write batch: ${reason}`)
}
