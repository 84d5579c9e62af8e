// XOR chunks (encoding 1): Gorilla compression of float samples with millisecond times.
// Source: prometheus tsdb/docs/format/chunks.md, chunkenc/xor.go.
//
//   ┌ samples <u16 BE> │ t0 <varint> │ v0 <f64 BE> │ Δt1 <uvarint> │ v1 <xor> │ ΔΔt2 <varbit> │ v2 <xor> │ … │ zero bits up to a whole byte ┐
//
//   ΔΔt   0  none     10 + 14 bits     110 + 17     1110 + 20     1111 + 64
//   xor   0  same value     10 + bits within the window before     11 + leading zeros <5> + bit count <6> (0 = 64) + bits
import { assert } from '../../../core/base/assert.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { SampleColumns } from '../../../core/model/samples.ts'
import { appendXor, chunkTimeMax, XorStates, xorSampleBytesMax } from './xor-append.ts'
import { appendXorRun } from './xor-run.ts'

/**
 * Chunks at the end of their memory are copied into this buffer before decoding, so that the loop may read past their
 * end without a check. A sample has 145 bits at most.
 */
let scratch = new Uint8Array(4096)
let scratchView = new DataView(scratch.buffer)
/** Bytes that must follow a chunk for `decodeXorWithin`. */
export const lookAheadBytes = 32

function intoScratch(chunk: Uint8Array): void {
  if (chunk.length + lookAheadBytes > scratch.length) {
    scratch = new Uint8Array(chunk.length * 2 + lookAheadBytes)
    scratchView = new DataView(scratch.buffer)
  }
  scratch.set(chunk)
  scratch.fill(0, chunk.length, chunk.length + lookAheadBytes)
}

/** In the high word of a float; all are set for NaN and infinities. */
const exponentBits = 0x7ff00000

/** Times within ±2^51 take at most 8 bytes. */
const timeBytesMax = 8

/** Number of samples in a chunk. Not for histograms with start times (encodings 5 and 6), which have it elsewhere. */
export function chunkSampleCount(chunk: Uint8Array): number {
  if (chunk.length < 2) throw new PromhiveError('DECODE', `cannot decode chunk: it has ${chunk.length} bytes`)
  return (chunk[0]! << 8) | chunk[1]!
}

/**
 * Appends the samples of a chunk with times in [startMs, endMs] to `into`, and stops at the first later sample.
 * Throws PromhiveError DECODE if the chunk ends early or holds a time beyond ±2^51; `into` is then unchanged.
 * @param chunk only the data, without length, encoding byte and checksum.
 */
export function decodeXor(chunk: Uint8Array, startMs: number, endMs: number, into: SampleColumns): void {
  intoScratch(chunk)
  decodeXorWithin(scratch, scratchView, 0, chunk.length, startMs, endMs, into)
}

/** The decoder's state after `samples` samples, for resuming. `position` counts bits from the end of the header. */
export type XorPlace = { samples: number; position: number; delta: number; leading: number; trailing: number }

/**
 * Like decodeXor, for a chunk that is followed by at least `lookAheadBytes` other bytes, whose content does not matter.
 * `view` is a view of `bytes`.
 * @param place decoding continues there, and updates it. If it is not at the chunk's start, `into` ends with the last
 * sample before it.
 */
export function decodeXorWithin(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  length: number,
  startMs: number,
  endMs: number,
  into: SampleColumns,
  place: XorPlace | null = null,
): void {
  if (length < 2) throw new PromhiveError('DECODE', `cannot decode chunk: it has ${length} bytes`)
  const count = (bytes[start]! << 8) | bytes[start + 1]!
  if (count === 0) return
  into.reserve(count)
  const lengthBefore = into.length
  const { times, bits } = into
  // Each sample is written at index `n`, which advances only if the sample is in the range. `at` counts bytes, and
  // `position` bits. The value is kept as its two 32-bit words, `high` and `low`.
  let n = lengthBefore

  const end = (start + length) * 8
  let at = start + 2
  let position = at * 8
  let time = 0
  let delta = 0
  let high = 0
  let low = 0
  // The window of significant bits. Like Prometheus' reader, this one starts with 0 and 0 until the first window is
  // read
  let leading = 0
  let trailing = 0
  const next = place === null || place.samples === 0 ? 1 : place.samples
  if (place !== null && place.samples > 0) {
    ;({ delta, leading, trailing } = place)
    position += place.position
    at = position >>> 3
    time = times[n - 1]!
    high = bits[n * 2 - 1]! | 0
    low = bits[n * 2 - 2]! | 0
  } else {
    // The first sample and the first delta begin and end at whole bytes
    let zigzag = 0
    for (let scale = 1; ; scale *= 128) {
      const byte = bytes[at++]!
      zigzag += (byte & 0x7f) * scale
      if (byte < 128) break
      if (at === start + 2 + timeBytesMax) throw broken('the first time is out of range')
    }
    const half = Math.floor(zigzag / 2)
    time = zigzag === half * 2 ? half : -half - 1
    high = view.getInt32(at)
    low = view.getInt32(at + 4)
    at += 8
    position = at * 8
    if (position > end) throw broken(`sample 0 of ${count} ends at bit ${position - start * 8} of ${length * 8}`)
    times[n] = time
    bits[n * 2] = low
    bits[n * 2 + 1] = high
    if (time > endMs) return
    if (time >= startMs) n++
  }

  samples: for (let i = next; i < count; i++) {
    // Here, `window` is the input's next bits, from the top, so it is negative if the next bit is 1. At least 25 of
    // them are valid: the part for the time takes 24 at most, and the part for the value (13) is read anew if needed
    let window: number
    if (i === 1) {
      const from = at
      for (let scale = 1; ; scale *= 128) {
        const byte = bytes[at++]!
        delta += (byte & 0x7f) * scale
        if (byte < 128) break
        if (at === from + timeBytesMax) throw broken('the second time is out of range')
      }
      position = at * 8
      window = view.getInt32(position >>> 3) << (position & 7)
    } else {
      window = view.getInt32(position >>> 3) << (position & 7)
      if (window >>> 30 === 0) {
        // A series with a steady interval and value takes two bits a sample: handles a whole run of them at once.
        // At least 24 zero bits follow, so the run may reach beyond this word.
        const isLong = window >>> 8 === 0
        const zeros = isLong ? zeroBits(view, position, end) : Math.clz32(window)
        const last = Math.min(count, i + (zeros >>> 1))
        position += (last - i) * 2
        if (position > end)
          throw broken(`sample ${last - 1} of ${count} ends at bit ${position - start * 8} of ${length * 8}`)
        const lastTime = time + (last - i) * delta
        if (delta >= 0 && lastTime < startMs && lastTime <= endMs) {
          time = lastTime
          i = last
        } else if (
          isLong &&
          delta >= 0 &&
          time >= startMs &&
          lastTime <= endMs &&
          (high & exponentBits) !== exponentBits
        ) {
          // Not for NaN, because a staleness marker must be copied as bits
          n = repeatLast(into, n, last - i, delta)
          time = lastTime
          i = last
        }
        for (; i < last; i++) {
          time += delta
          if (time > endMs) break samples
          times[n] = time
          bits[n * 2] = low
          bits[n * 2 + 1] = high
          if (time >= startMs) n++
        }
        i--
        continue
      }
      if (window >= 0) {
        position++
        window <<= 1
      } else {
        if ((window & 0x40000000) === 0) {
          const raw = (window << 2) >>> 18
          delta += raw > 0x2000 ? raw - 0x4000 : raw
          position += 16
        } else if ((window & 0x20000000) === 0) {
          const raw = (window << 3) >>> 15
          delta += raw > 0x10000 ? raw - 0x20000 : raw
          position += 20
        } else if ((window & 0x10000000) === 0) {
          const raw = (window << 4) >>> 12
          delta += raw > 0x80000 ? raw - 0x100000 : raw
          position += 24
        } else {
          position += 4
          at = position >>> 3
          const shift = position & 7
          const upper = (view.getInt32(at) << shift) | (bytes[at + 4]! >>> (8 - shift))
          const lower = (view.getInt32(at + 4) << shift) | (bytes[at + 8]! >>> (8 - shift))
          delta += upper * 4294967296 + (lower >>> 0)
          position += 64
        }
        window = view.getInt32(position >>> 3) << (position & 7)
      }
    }
    time += delta

    if (window >= 0) position++
    else {
      let size: number
      if ((window & 0x40000000) === 0) {
        position += 2
        size = 64 - leading - trailing
      } else {
        leading = (window >>> 25) & 31
        size = (window >>> 19) & 63
        if (size === 0) size = 64
        trailing = 64 - leading - size
        if (trailing < 0) throw broken(`value ${i} has ${leading} leading zeros and ${size} bits`)
        position += 13
      }
      at = position >>> 3
      const shift = position & 7
      let first = view.getInt32(at) << shift
      if (size > 25) first |= bytes[at + 4]! >>> (8 - shift)
      if (size <= 32) {
        const part = first >>> (32 - size)
        if (trailing >= 32) high ^= part << (trailing - 32)
        else {
          low ^= part << trailing
          if (trailing > 0) high ^= part >>> (32 - trailing)
        }
      } else {
        const second = (view.getInt32(at + 4) << shift) | (bytes[at + 8]! >>> (8 - shift))
        // The bits as a 64-bit number that starts at its top, shifted right by the leading zeros.
        // The end of the window cuts off what is below them
        const upper = leading === 0 ? first : first >>> leading
        let lower = leading === 0 ? second : (second >>> leading) | (first << (32 - leading))
        if (trailing > 0) lower = (lower >>> trailing) << trailing
        high ^= upper
        low ^= lower
      }
      position += size
    }
    if (position > end) throw broken(`sample ${i} of ${count} ends at bit ${position - start * 8} of ${length * 8}`)
    if (time > endMs) break
    times[n] = time
    bits[n * 2] = low
    bits[n * 2 + 1] = high
    if (time >= startMs) n++
  }
  if (time > chunkTimeMax || time < -chunkTimeMax || delta > 2 * chunkTimeMax || delta < -2 * chunkTimeMax)
    throw broken(`time ${time} is out of range`)
  if (place !== null) {
    place.samples = count
    place.position = position - (start + 2) * 8
    place.delta = delta
    place.leading = leading
    place.trailing = trailing
  }
  into.length = n
  if (into.histograms !== null) for (let i = lengthBefore; i < n; i++) into.histograms[i] = null
  if (into.startTimes !== null) into.startTimes.fill(0, lengthBefore, n)
}

/** The number of zero bits from `position` on. Stops counting soon after `end`. */
function zeroBits(view: DataView, position: number, end: number): number {
  for (let at = position; ; at += 24) {
    const zeros = Math.min(24, Math.clz32(view.getInt32(at >>> 3) << (at & 7)))
    if (zeros < 24 || at >= end) return at + zeros - position
  }
}

/** Repeats the value of sample `n − 1` at a steady interval. Returns the index after the new samples. */
function repeatLast({ times, values }: SampleColumns, n: number, count: number, delta: number): number {
  const value = values[n - 1]!
  const end = n + count
  for (let time = times[n - 1]!; n < end; n++) {
    times[n] = time += delta
    values[n] = value
  }
  return end
}

function broken(why: string): PromhiveError {
  return new PromhiveError('DECODE', `cannot decode XOR chunk: ${why}`)
}

/** The encoder's state, for one chunk with the index 0. */
const encoding = new XorStates(1)
let output = new Uint8Array(4096)

/**
 * Encodes samples [from, to) of the columns as one chunk, at most 65,535 samples. The staleness marker is written with
 * its exact bits.
 *   times  Float64Array  ms, integers      bits  Uint32Array over the buffer of the values column
 */
export function encodeXor(times: Float64Array, bits: Uint32Array, from: number, to: number): Uint8Array {
  return encodeXorView(times, bits, from, to).slice()
}

/** Like `encodeXor`, but returns a view that is valid until the next call of either function. */
export function encodeXorView(times: Float64Array, bits: Uint32Array, from: number, to: number): Uint8Array {
  assert(to - from <= 0xffff, 'XOR chunk is full')
  const need = (to - from + 1) * xorSampleBytesMax + 2
  if (output.length < need) output = new Uint8Array(need)
  else output.fill(0, 0, encoding.byteLength(0))
  encoding.clear(0)
  for (let i = from; i < to;) {
    // The fast path takes as many samples as it can, and `appendXor` the one at which it has stopped
    const next = appendXorRun(encoding, 0, output, 0, output.length, times, bits, i, to, chunkTimeMax)
    if (next > i) i = next
    else appendXor(encoding, 0, output, 0, times, bits, i++)
  }
  return output.subarray(0, encoding.byteLength(0))
}
