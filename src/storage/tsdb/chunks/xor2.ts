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
import { readWindow, readWithin } from './xor-values.ts'
import { chunkSampleCount } from './xor.ts'

const headerBytes = 3
const reader = new BitReader()
const starts = new StartTimes()
/** The last value that was not a staleness marker. The next value is compared with it. */
const base = new Uint32Array(2)
const leading = new Uint8Array(1)
const trailing = new Uint8Array(1)

/**
 * Appends the samples with times in [startMs, endMs]. Throws PromhiveError DECODE, after the samples before the damage
 * were appended.
 */
export function decodeXor2(chunk: Uint8Array, startMs: number, endMs: number, into: SampleColumns): void {
  const count = chunkSampleCount(chunk)
  if (count === 0) return
  reader.reset(chunk, headerBytes)
  starts.reset(chunk[2]!)
  base.fill(0)
  leading[0] = 0
  trailing[0] = 0
  into.reserve(count)
  let time = 0
  let delta = 0
  for (let i = 0; i < count; i++) {
    const timeBefore = time
    let stale = false
    if (i === 0) {
      reader.varint64()
      time = reader.signed()
      reader.bits64(64)
      const first = Uint32Array.of(reader.low, reader.high)
      stale = isStaleAt(first, 0)
      if (!stale) base.set(first)
    } else if (i === 1) {
      reader.uvarint64()
      delta = reader.signed()
      time += delta
      stale = readValue()
    } else {
      // The number of ones in the prefix selects a case of `sample` in the table above
      let ones = 0
      while (ones < 5 && reader.bit() === 1) ones++
      if (ones === 2) delta += readSigned(13)
      else if (ones === 3) delta += readSigned(20)
      else if (ones === 4) {
        reader.bits64(64)
        delta += reader.signed()
      }
      time += delta
      if (ones === 1) {
        if (reader.bit() === 1) readWindow(reader, leading, trailing, 0)
        readWithin(reader, base, leading[0]!, trailing[0]!, 0)
      } else if (ones === 5) stale = true
      else if (ones > 1) stale = readValue()
    }
    if (time > chunkTimeMax || time < -chunkTimeMax)
      throw new PromhiveError('DECODE', `cannot decode XOR2 chunk: time ${time} of sample ${i}`)
    starts.read(reader, i, time, timeBefore)
    if (time > endMs) return
    if (time < startMs) continue
    const n = into.length
    into.push(time, 0, null, starts.value)
    into.bits[n * 2] = stale ? staleLow : base[0]!
    into.bits[n * 2 + 1] = stale ? staleHigh : base[1]!
  }
}

function readSigned(width: number): number {
  const value = reader.bits(width)
  return value >= 2 ** (width - 1) ? value - 2 ** width : value
}

/** Reads a value into `base`. Returns true for the staleness marker, which leaves `base` unchanged. */
function readValue(): boolean {
  if (reader.bit() === 0) return false
  if (reader.bit() === 1) {
    if (reader.bit() === 1) return true
    readWindow(reader, leading, trailing, 0)
  }
  readWithin(reader, base, leading[0]!, trailing[0]!, 0)
  return false
}

/** In `#leading`: there is no window yet. */
const noWindow = 0xff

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
  const starting = new StartTimesWriter()
  const window = new ValueWindow(writer)
  let delta = 0
  for (let i = from; i < to; i++) {
    const index = i - from
    const time = times[i]!
    const timeBefore = index === 0 ? 0 : times[i - 1]!
    const stale = isStaleAt(bits, i)
    const high = stale ? staleHigh : bits[i * 2 + 1]!
    const low = bits[i * 2]!
    if (index === 0) {
      writer.varint64(highHalf(time), time >>> 0)
      writer.put64(high, low, 64)
    } else if (index === 1) {
      delta = time - timeBefore
      writer.uvarint64(highHalf(delta), delta >>> 0)
      window.put(stale, high, low)
    } else {
      const change = time - timeBefore - delta
      delta += change
      if (change === 0) window.putSteady(stale, high, low)
      else {
        if (change >= -4096 && change <= 4095) writer.put(0xc000 | (change & 0x1fff), 16)
        else if (change >= -524_288 && change <= 524_287) writer.put(0xe00000 | (change & 0xfffff), 24)
        else {
          writer.put(0x1e, 5)
          writer.put64(highHalf(change), change >>> 0, 64)
        }
        window.put(stale, high, low)
      }
    }
    if (!stale) window.keep(high, low)
    if (startTimes !== null) starting.put(writer, index, time, timeBefore, startTimes[i]!)
  }
  const chunk = writer.written()
  chunk[0] = (to - from) >>> 8
  chunk[1] = (to - from) & 0xff
  chunk[2] = starting.header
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
  put(stale: boolean, high: number, low: number): void {
    if (stale) this.#writer.put(7, 3)
    else if (high >>> 0 === this.#high >>> 0 && low >>> 0 === this.#low >>> 0) this.#writer.put(0, 1)
    else this.#change(high, low, 2, 2, 6, 3)
  }
  /** Writes a value whose time follows after the same interval as before. One prefix stands for both. */
  putSteady(stale: boolean, high: number, low: number): void {
    if (stale) this.#writer.put(31, 5)
    else if (high >>> 0 === this.#high >>> 0 && low >>> 0 === this.#low >>> 0) this.#writer.put(0, 1)
    else this.#change(high, low, 4, 3, 5, 3)
  }
  /**
   * Writes a changed value. `reuse` is the prefix that keeps the window, and `fresh` that for a new one, each with its
   * length in bits.
   */
  #change(high: number, low: number, reuse: number, reuseBits: number, fresh: number, freshBits: number): void {
    const changeHigh = high ^ this.#high
    const changeLow = low ^ this.#low
    let leading = Math.min(31, Math.clz32(changeHigh))
    let trailing = changeLow !== 0 ? trailingZeros(changeLow) : 32 + trailingZeros(changeHigh)
    const writer = this.#writer
    // A new window costs 11 bits and a longer prefix. The previous window is kept if its unused bits cost no more
    const price = 11 + freshBits - reuseBits
    const needless = leading + trailing - this.#leading - this.#trailing
    const fits = this.#leading !== noWindow && leading >= this.#leading && trailing >= this.#trailing
    if (fits && needless <= price) writer.put(reuse, reuseBits)
    else {
      if (this.#leading !== noWindow && !fits) {
        // If it is cheap, the new window also covers the previous one, because the next value may need those bits again
        const both = Math.min(leading, this.#leading) + Math.min(trailing, this.#trailing)
        if (leading + trailing - both <= price >> 1) {
          leading = Math.min(leading, this.#leading)
          trailing = Math.min(trailing, this.#trailing)
        }
      }
      writer.put(fresh, freshBits)
      writer.put((leading << 6) | ((64 - leading - trailing) & 63), 11)
      this.#leading = leading
      this.#trailing = trailing
    }
    writer.reserve(12)
    writer.position = putWindow(
      writer.bytes,
      writer.position,
      changeHigh,
      changeLow,
      this.#trailing,
      64 - this.#leading - this.#trailing,
    )
  }
}
