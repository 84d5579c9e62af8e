// XOR2 chunks (encoding 4). They differ from XOR chunks: time and value share a prefix, staleness markers take a few
// bits, and samples may have start times.
// Source: prometheus tsdb/docs/format/chunks.md, chunkenc/xor2.go.
//
//   ┌ samples <u16 BE> │ start time header <u8> │ t0 <varint> │ v0 <f64 BE> │ Δt1 <uvarint> │ v1 <value> │ samples … ┐
//
//   sample   0 as before   10 ΔΔt = 0, changed value   110 ΔΔt <13>, value   1110 ΔΔt <20>, value   11110 ΔΔt <64>, value   11111 ΔΔt = 0, stale
//   value    0 as before   10 window as before   110 new window   111 stale          changed value   0 window as before   1 new window
//
// A changed value is stored as its XOR with the previous one. The window is the part of that XOR which is written,
// given by its numbers of leading and trailing zeros.
import { PromhiveError } from '../../../core/base/errors.ts'
import type { SampleColumns } from '../../../core/model/samples.ts'
import { isStaleAt, staleHigh, staleLow } from '../../../core/model/staleness.ts'
import { BitReader, BitWriter, highHalf } from './bits.ts'
import { StartTimes, StartTimesWriter } from './start-times.ts'
import { chunkTimeMax, putWindow, trailingZeros } from './xor-append.ts'
import { readWindow, readWithin, windowReserveBytes } from './xor-values.ts'
import { chunkSampleCount } from './xor.ts'

const headerBytes = 3
const startHeaderOffset = 2
/** The cases of `sample` in the table above, by the number of ones in their prefix. */
const samplePrefix = { changedValue: 1, time13Bits: 2, time20Bits: 3, time64Bits: 4, stale: 5 } as const

const reader = new BitReader()
const startTimesReader = new StartTimes()
/** The last value that was not a staleness marker, as its low and its high word. The next value is compared with it. */
const previousValue = new Uint32Array(2)
/** The decoder's window. The helpers of xor-values.ts work on lists of values, which here have only one. */
const leading = new Uint8Array(1)
const trailing = new Uint8Array(1)
const onlyValue = 0

/**
 * Appends the samples with times in [startMs, endMs]. Throws PromhiveError DECODE, after the samples before the damage
 * were appended.
 */
export function decodeXor2(chunk: Uint8Array, startMs: number, endMs: number, into: SampleColumns): void {
  const count = chunkSampleCount(chunk)
  if (count === 0) return
  reader.reset(chunk, headerBytes)
  startTimesReader.reset(chunk[startHeaderOffset]!)
  previousValue.fill(0)
  leading[onlyValue] = 0
  trailing[onlyValue] = 0
  into.reserve(count)

  let time = 0
  let delta = 0
  for (let i = 0; i < count; i++) {
    const timeBefore = time
    let isMarker = false
    if (i === 0) {
      reader.varint64()
      time = reader.signed()
      reader.bits64(64)
      const first = Uint32Array.of(reader.low, reader.high)
      isMarker = isStaleAt(first, onlyValue)
      if (!isMarker) previousValue.set(first)
    } else if (i === 1) {
      reader.uvarint64()
      delta = reader.signed()
      time += delta
      isMarker = readValue()
    } else {
      let ones = 0
      while (ones < samplePrefix.stale && reader.bit() === 1) ones++

      if (ones === samplePrefix.time13Bits) delta += readSigned(13)
      else if (ones === samplePrefix.time20Bits) delta += readSigned(20)
      else if (ones === samplePrefix.time64Bits) {
        reader.bits64(64)
        delta += reader.signed()
      }
      time += delta

      if (ones === samplePrefix.changedValue) {
        const hasNewWindow = reader.bit() === 1
        if (hasNewWindow) readWindow(reader, leading, trailing, onlyValue)
        readWithin(reader, previousValue, leading[onlyValue]!, trailing[onlyValue]!, onlyValue)
      } else if (ones === samplePrefix.stale) {
        isMarker = true
      } else if (ones >= samplePrefix.time13Bits) {
        isMarker = readValue()
      }
    }

    if (time > chunkTimeMax || time < -chunkTimeMax)
      throw new PromhiveError('DECODE', `cannot decode XOR2 chunk: time ${time} of sample ${i}`)
    startTimesReader.read(reader, i, time, timeBefore)
    if (time > endMs) return
    if (time < startMs) continue

    // The value is written as its two words, because a staleness marker's bits do not survive as a number
    const outIndex = into.length
    const placeholderValue = 0
    const noHistogram = null
    into.push(time, placeholderValue, noHistogram, startTimesReader.value)
    into.bits[outIndex * 2] = isMarker ? staleLow : previousValue[0]!
    into.bits[outIndex * 2 + 1] = isMarker ? staleHigh : previousValue[1]!
  }
}

function readSigned(width: number): number {
  const value = reader.bits(width)
  return value >= 2 ** (width - 1) ? value - 2 ** width : value
}

/** Reads a `value` of the table above into `previousValue`. Returns true for a staleness marker, which leaves it. */
function readValue(): boolean {
  if (reader.bit() === 0) return false
  if (reader.bit() === 1) {
    if (reader.bit() === 1) return true
    readWindow(reader, leading, trailing, onlyValue)
  }
  readWithin(reader, previousValue, leading[onlyValue]!, trailing[onlyValue]!, onlyValue)
  return false
}

/** In `#leading`: there is no window yet. */
const noWindow = 0xff
/** A window is written as 5 bits for its leading zeros, and 6 for its size. */
const windowBits = 5 + 6

/** The prefixes of a changed value that keeps the window or begins a new one, each with its length in bits. */
type ChangePrefixes = Readonly<{ same: number; sameBits: number; fresh: number; freshBits: number }>
const prefixesAfterTime: ChangePrefixes = { same: 0b10, sameBits: 2, fresh: 0b110, freshBits: 3 }
/** These begin with the sample's prefix, 10. */
const prefixesWithSteadyTime: ChangePrefixes = { same: 0b100, sameBits: 3, fresh: 0b101, freshBits: 3 }

/**
 * Encodes samples [from, to) of the columns as one chunk with their start times, at most 65,535 samples.
 * Writes the same bits as Prometheus, with one exception. From sample 127 on, Prometheus stores a start time even if
 * there is none, because one may yet be appended. That takes three bytes a sample, and a finished chunk need not do so.
 * The columns are those of encodeXor; startTimes null: no start time is known.
 */
export function encodeXor2(
  times: Float64Array,
  bits: Uint32Array,
  startTimes: Float64Array | null,
  from: number,
  to: number,
): Uint8Array {
  const writer = new BitWriter(headerBytes)
  const startTimesWriter = new StartTimesWriter()
  const window = new ValueWindow(writer)
  let delta = 0
  for (let i = from; i < to; i++) {
    const index = i - from
    const time = times[i]!
    const timeBefore = index === 0 ? 0 : times[i - 1]!
    const isMarker = isStaleAt(bits, i)
    const high = isMarker ? staleHigh : bits[i * 2 + 1]!
    const low = bits[i * 2]!
    if (index === 0) {
      writer.varint64(highHalf(time), time >>> 0)
      writer.put64(high, low, 64)
    } else if (index === 1) {
      delta = time - timeBefore
      writer.uvarint64(highHalf(delta), delta >>> 0)
      window.put(isMarker, high, low)
    } else {
      const deltaOfDelta = time - timeBefore - delta
      delta += deltaOfDelta
      if (deltaOfDelta === 0) window.putSteady(isMarker, high, low)
      else {
        if (deltaOfDelta >= -(2 ** 12) && deltaOfDelta <= 2 ** 12 - 1) {
          writer.put((0b110 << 13) | (deltaOfDelta & (2 ** 13 - 1)), 3 + 13)
        } else if (deltaOfDelta >= -(2 ** 19) && deltaOfDelta <= 2 ** 19 - 1) {
          writer.put((0b1110 << 20) | (deltaOfDelta & (2 ** 20 - 1)), 4 + 20)
        } else {
          writer.put(0b11110, 5)
          writer.put64(highHalf(deltaOfDelta), deltaOfDelta >>> 0, 64)
        }
        window.put(isMarker, high, low)
      }
    }
    if (!isMarker) window.keep(high, low)
    if (startTimes !== null) startTimesWriter.put(writer, index, time, timeBefore, startTimes[i]!)
  }

  const chunk = writer.written()
  chunk[0] = (to - from) >>> 8
  chunk[1] = (to - from) & 0xff
  chunk[startHeaderOffset] = startTimesWriter.header
  return chunk
}

/** The previous value, and the newest window of changed bits. */
class ValueWindow {
  readonly #writer: BitWriter
  #high = 0
  #low = 0
  #leading = noWindow
  #trailing = 0

  constructor(writer: BitWriter) {
    this.#writer = writer
  }

  /** Notes the value with which the next one is compared, as its two 32-bit words. */
  keep(high: number, low: number): void {
    this.#high = high
    this.#low = low
  }

  /** Writes a value whose time was written separately. */
  put(isMarker: boolean, high: number, low: number): void {
    if (isMarker) this.#writer.put(0b111, 3)
    else if (high >>> 0 === this.#high >>> 0 && low >>> 0 === this.#low >>> 0) this.#writer.put(0b0, 1)
    else this.#putChanged(high, low, prefixesAfterTime)
  }

  /** Writes a value whose time follows after the same interval as before. One prefix stands for both. */
  putSteady(isMarker: boolean, high: number, low: number): void {
    if (isMarker) this.#writer.put(0b11111, 5)
    else if (high >>> 0 === this.#high >>> 0 && low >>> 0 === this.#low >>> 0) this.#writer.put(0b0, 1)
    else this.#putChanged(high, low, prefixesWithSteadyTime)
  }

  #putChanged(high: number, low: number, { same, sameBits, fresh, freshBits }: ChangePrefixes): void {
    const xorHigh = high ^ this.#high
    const xorLow = low ^ this.#low
    let leading = Math.min(31, Math.clz32(xorHigh))
    let trailing = xorLow !== 0 ? trailingZeros(xorLow) : 32 + trailingZeros(xorHigh)
    const writer = this.#writer

    // The previous window is kept if the value fits it, and it wastes no more bits than a new window would cost
    const newWindowCost = windowBits + freshBits - sameBits
    const wastedBits = leading + trailing - this.#leading - this.#trailing
    const fits = this.#leading !== noWindow && leading >= this.#leading && trailing >= this.#trailing
    if (fits && wastedBits <= newWindowCost) writer.put(same, sameBits)
    else {
      if (this.#leading !== noWindow && !fits) {
        // If it is cheap, the new window also covers the previous one, because the next value may need those bits again
        const commonZeros = Math.min(leading, this.#leading) + Math.min(trailing, this.#trailing)
        if (leading + trailing - commonZeros <= newWindowCost >> 1) {
          leading = Math.min(leading, this.#leading)
          trailing = Math.min(trailing, this.#trailing)
        }
      }
      writer.put(fresh, freshBits)
      const size = 64 - leading - trailing
      writer.put((leading << 6) | (size & 63), windowBits)
      this.#leading = leading
      this.#trailing = trailing
    }

    writer.reserve(windowReserveBytes)
    writer.position = putWindow(
      writer.bytes,
      writer.position,
      xorHigh,
      xorLow,
      this.#trailing,
      64 - this.#leading - this.#trailing,
    )
  }
}
