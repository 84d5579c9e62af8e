// XOR chunks (encoding 1): Gorilla compression of float samples with millisecond times.
// Source: prometheus tsdb/docs/format/chunks.md, chunkenc/xor.go.
//
//   ┌ samples <u16 BE> │ t0 <varint> │ v0 <f64 BE> │ Δt1 <uvarint> │ v1 <xor> │ ΔΔt2 <varbit> │ v2 <xor> │ … │ zero bits up to a whole byte ┐
//
//   ΔΔt   0  none     10 + 14 bits     110 + 17     1110 + 20     1111 + 64
//   xor   0  same value     10 + bits within the window before     11 + leading zeros <5> + bit count <6> (0 = 64) + bits
//
// A value is stored as its XOR with the previous one. The window is the part of that XOR which is written, given by its
// numbers of leading and trailing zeros. ΔΔt is the change of the interval between samples.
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

function copyToScratch(chunk: Uint8Array): void {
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
/** The header is the number of samples, in 16 bits. */
const headerBytes = 2
const samplesMax = 0xffff

/** Number of samples in a chunk. Not for histograms with start times (encodings 5 and 6), which have it elsewhere. */
export function chunkSampleCount(chunk: Uint8Array): number {
  if (chunk.length < headerBytes) throw new PromhiveError('DECODE', `cannot decode chunk: it has ${chunk.length} bytes`)
  return (chunk[0]! << 8) | chunk[1]!
}

/**
 * Appends the samples of a chunk with times in [startMs, endMs] to `into`, and stops at the first later sample.
 * Throws PromhiveError DECODE if the chunk ends early or holds a time beyond ±2^51; `into` is then unchanged.
 * @param chunk only the data, without length, encoding byte and checksum.
 */
export function decodeXor(chunk: Uint8Array, startMs: number, endMs: number, into: SampleColumns): void {
  copyToScratch(chunk)
  decodeXorWithin(scratch, scratchView, 0, chunk.length, startMs, endMs, into)
}

/** The decoder's state after `samples` samples, for resuming. `position` counts bits from the end of the header. */
export type XorPlace = { samples: number; position: number; delta: number; leading: number; trailing: number }

/**
 * Like decodeXor, for a chunk that is followed by at least `lookAheadBytes` other bytes, whose content does not matter.
 * The chunk is the `length` bytes from `start` on, and `view` is a view of `bytes`.
 * @param place where an earlier call has stopped. Decoding continues there, and updates it. Unless it is at the chunk's
 * start, `into` must end with the last sample that was decoded.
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
  if (length < headerBytes) throw new PromhiveError('DECODE', `cannot decode chunk: it has ${length} bytes`)
  const count = (bytes[start]! << 8) | bytes[start + 1]!
  if (count === 0) return
  into.reserve(count)
  const lengthBefore = into.length
  const { times, bits } = into
  // Each sample is written at this index, which advances only if the sample is in the range
  let outIndex = lengthBefore

  const endBit = (start + length) * 8
  let byteIndex = start + headerBytes
  // In bits
  let position = byteIndex * 8
  let time = 0
  let delta = 0
  // The value, as its two 32-bit words. `bits` has them at 2 × index, the low one first
  let high = 0
  let low = 0
  // The window of significant bits. Like Prometheus' reader, this one starts with 0 and 0 until the first window is
  // read
  let leading = 0
  let trailing = 0

  // The loop below begins with this sample. The one before it is restored or decoded here
  const firstSample = place === null || place.samples === 0 ? 1 : place.samples
  if (place !== null && place.samples > 0) {
    ;({ delta, leading, trailing } = place)
    position += place.position
    byteIndex = position >>> 3
    time = times[outIndex - 1]!
    high = bits[outIndex * 2 - 1]! | 0
    low = bits[outIndex * 2 - 2]! | 0
  } else {
    // The first sample and the first delta begin and end at whole bytes.
    // The time is a varint in zig-zag form, where 0, 1, 2, 3, … stand for 0, −1, 1, −2, …
    let zigzag = 0
    for (let scale = 1; ; scale *= 128) {
      const byte = bytes[byteIndex++]!
      zigzag += (byte & 0x7f) * scale
      if (byte < 128) break
      if (byteIndex === start + headerBytes + timeBytesMax) throw decodeError('the first time is out of range')
    }
    const half = Math.floor(zigzag / 2)
    time = zigzag === half * 2 ? half : -half - 1
    high = view.getInt32(byteIndex)
    low = view.getInt32(byteIndex + 4)
    byteIndex += 8
    position = byteIndex * 8
    if (position > endBit)
      throw decodeError(`sample 0 of ${count} ends at bit ${position - start * 8} of ${length * 8}`)
    times[outIndex] = time
    bits[outIndex * 2] = low
    bits[outIndex * 2 + 1] = high
    if (time > endMs) return
    if (time >= startMs) outIndex++
  }

  samples: for (let i = firstSample; i < count; i++) {
    // The input's next bits, from the top, so this is negative if the next bit is 1. At least 25 of them are valid.
    // That is enough for a ΔΔt of up to 24 bits, after which it is read again for the up to 13 bits that begin a value
    let nextBits: number
    if (i === 1) {
      const deltaStart = byteIndex
      for (let scale = 1; ; scale *= 128) {
        const byte = bytes[byteIndex++]!
        delta += (byte & 0x7f) * scale
        if (byte < 128) break
        if (byteIndex === deltaStart + timeBytesMax) throw decodeError('the second time is out of range')
      }
      position = byteIndex * 8
      nextBits = view.getInt32(position >>> 3) << (position & 7)
    } else {
      nextBits = view.getInt32(position >>> 3) << (position & 7)
      if (nextBits >>> 30 === 0) {
        // A series with a steady interval and value takes two zero bits a sample. A whole run is handled at once.
        // It is long if at least 24 zero bits follow, and may then reach beyond this word.
        const isLong = nextBits >>> 8 === 0
        const zeros = isLong ? countZeroBits(view, position, endBit) : Math.clz32(nextBits)
        const runEnd = Math.min(count, i + (zeros >>> 1))
        position += (runEnd - i) * 2
        if (position > endBit)
          throw decodeError(`sample ${runEnd - 1} of ${count} ends at bit ${position - start * 8} of ${length * 8}`)
        const lastTime = time + (runEnd - i) * delta
        const endsByRangeEnd = delta >= 0 && lastTime <= endMs
        if (endsByRangeEnd && lastTime < startMs) {
          // The whole run is before the range
          time = lastTime
          i = runEnd
        } else if (isLong && endsByRangeEnd && time >= startMs && (high & exponentBits) !== exponentBits) {
          // The whole run is within the range. NaN is left to the loop below, which copies a staleness marker as bits
          outIndex = repeatLast(into, outIndex, runEnd - i, delta)
          time = lastTime
          i = runEnd
        }
        for (; i < runEnd; i++) {
          time += delta
          if (time > endMs) break samples
          times[outIndex] = time
          bits[outIndex * 2] = low
          bits[outIndex * 2 + 1] = high
          if (time >= startMs) outIndex++
        }
        // Undoes the increment of the outer loop
        i--
        continue
      }

      // ΔΔt. The prefix ends at its first zero bit. Bits above half of their range stand for a negative number
      if (nextBits >= 0) {
        position++
        nextBits <<= 1
      } else {
        if ((nextBits & (1 << 30)) === 0) {
          // 10, and 14 bits
          const raw = (nextBits << 2) >>> (32 - 14)
          delta += raw > 2 ** 13 ? raw - 2 ** 14 : raw
          position += 2 + 14
        } else if ((nextBits & (1 << 29)) === 0) {
          // 110, and 17 bits
          const raw = (nextBits << 3) >>> (32 - 17)
          delta += raw > 2 ** 16 ? raw - 2 ** 17 : raw
          position += 3 + 17
        } else if ((nextBits & (1 << 28)) === 0) {
          // 1110, and 20 bits
          const raw = (nextBits << 4) >>> (32 - 20)
          delta += raw > 2 ** 19 ? raw - 2 ** 20 : raw
          position += 4 + 20
        } else {
          // 1111, and 64 bits
          position += 4
          byteIndex = position >>> 3
          const shift = position & 7
          const upper = (view.getInt32(byteIndex) << shift) | (bytes[byteIndex + 4]! >>> (8 - shift))
          const lower = (view.getInt32(byteIndex + 4) << shift) | (bytes[byteIndex + 8]! >>> (8 - shift))
          delta += upper * 2 ** 32 + (lower >>> 0)
          position += 64
        }
        nextBits = view.getInt32(position >>> 3) << (position & 7)
      }
    }
    time += delta

    // The value. The prefix 0 leaves it unchanged
    if (nextBits >= 0) position++
    else {
      let windowSize: number
      if ((nextBits & (1 << 30)) === 0) {
        // 10: the window stays
        position += 2
        windowSize = 64 - leading - trailing
      } else {
        // 11: a new window, with 5 bits for its leading zeros and 6 for its size
        leading = (nextBits >>> 25) & 31
        windowSize = (nextBits >>> 19) & 63
        if (windowSize === 0) windowSize = 64
        trailing = 64 - leading - windowSize
        if (trailing < 0) throw decodeError(`value ${i} has ${leading} leading zeros and ${windowSize} bits`)
        position += 2 + 5 + 6
      }

      // Reads the bits of the window, and flips them in the value. One read gives at least 25 valid bits
      byteIndex = position >>> 3
      const shift = position & 7
      let firstWord = view.getInt32(byteIndex) << shift
      if (windowSize > 25) firstWord |= bytes[byteIndex + 4]! >>> (8 - shift)
      if (windowSize <= 32) {
        const part = firstWord >>> (32 - windowSize)
        if (trailing >= 32) high ^= part << (trailing - 32)
        else {
          low ^= part << trailing
          if (trailing > 0) high ^= part >>> (32 - trailing)
        }
      } else {
        const secondWord = (view.getInt32(byteIndex + 4) << shift) | (bytes[byteIndex + 8]! >>> (8 - shift))
        // The bits as a 64-bit number that starts at its top, shifted right by the leading zeros.
        // The end of the window cuts off what is below them
        const upper = leading === 0 ? firstWord : firstWord >>> leading
        let lower = leading === 0 ? secondWord : (secondWord >>> leading) | (firstWord << (32 - leading))
        if (trailing > 0) lower = (lower >>> trailing) << trailing
        high ^= upper
        low ^= lower
      }
      position += windowSize
    }

    if (position > endBit)
      throw decodeError(`sample ${i} of ${count} ends at bit ${position - start * 8} of ${length * 8}`)
    if (time > endMs) break
    times[outIndex] = time
    bits[outIndex * 2] = low
    bits[outIndex * 2 + 1] = high
    if (time >= startMs) outIndex++
  }

  const isTimeTooLarge = time > chunkTimeMax || time < -chunkTimeMax
  const isDeltaTooLarge = delta > 2 * chunkTimeMax || delta < -2 * chunkTimeMax
  if (isTimeTooLarge || isDeltaTooLarge) throw decodeError(`time ${time} is out of range`)

  if (place !== null) {
    place.samples = count
    place.position = position - (start + headerBytes) * 8
    place.delta = delta
    place.leading = leading
    place.trailing = trailing
  }
  into.length = outIndex
  if (into.histograms !== null) for (let i = lengthBefore; i < outIndex; i++) into.histograms[i] = null
  if (into.startTimes !== null) into.startTimes.fill(0, lengthBefore, outIndex)
}

/**
 * Whether all samples of a chunk have the same value and distance: only zero bits then follow the first distance. The
 * chunk is the bytes [start, end).
 */
export function isSteadyXor(bytes: Uint8Array, start: number, end: number): boolean {
  const count = (bytes[start]! << 8) | bytes[start + 1]!
  const firstValue = afterVarint(bytes, start + headerBytes, end)
  const codes = afterVarint(bytes, firstValue + Float64Array.BYTES_PER_ELEMENT, end)
  // The second sample takes one bit, and each further one two
  if (count < 2 || (end - codes) * 8 < 2 * count - 3) return false

  for (let i = codes; i < end; i++) if (bytes[i] !== 0) return false
  return true
}

function afterVarint(bytes: Uint8Array, start: number, end: number): number {
  let last = start
  while (last < end && bytes[last]! >= 128) last++
  return last + 1
}

/** The number of zero bits from `position` on. Stops counting soon after `end`. */
function countZeroBits(view: DataView, position: number, end: number): number {
  for (let wordPosition = position; ; wordPosition += 24) {
    const zeros = Math.min(24, Math.clz32(view.getInt32(wordPosition >>> 3) << (wordPosition & 7)))
    if (zeros < 24 || wordPosition >= end) return wordPosition + zeros - position
  }
}

/** Repeats the value of sample `outIndex − 1` at a steady interval. Returns the index after the new samples. */
function repeatLast({ times, values }: SampleColumns, outIndex: number, count: number, delta: number): number {
  const value = values[outIndex - 1]!
  const end = outIndex + count
  for (let time = times[outIndex - 1]!; outIndex < end; outIndex++) {
    time += delta
    times[outIndex] = time
    values[outIndex] = value
  }
  return end
}

function decodeError(why: string): PromhiveError {
  return new PromhiveError('DECODE', `cannot decode XOR chunk: ${why}`)
}

/** The encoder writes a single chunk, at the start of `output`. */
const encoderState = new XorStates(1)
const onlyChunk = 0
const chunkOffset = 0
let output = new Uint8Array(4096)

/**
 * Encodes samples [from, to) of the columns as one chunk, at most 65,535 samples. The staleness marker is written with
 * its exact bits.
 * @param times integers, in ms.
 * @param bits each value as two 32-bit words, the low one first.
 */
export function encodeXor(times: Float64Array, bits: Uint32Array, from: number, to: number): Uint8Array {
  return encodeXorView(times, bits, from, to).slice()
}

/** Like `encodeXor`, but returns a view that is valid until the next call of either function. */
export function encodeXorView(times: Float64Array, bits: Uint32Array, from: number, to: number): Uint8Array {
  assert(to - from <= samplesMax, 'XOR chunk is full')
  const neededBytes = (to - from + 1) * xorSampleBytesMax + headerBytes
  if (output.length < neededBytes) output = new Uint8Array(neededBytes)
  else output.fill(0, 0, encoderState.byteLength(onlyChunk))
  encoderState.clear(onlyChunk)

  for (let i = from; i < to;) {
    // The fast path takes as many samples as it can, and `appendXor` the one at which it has stopped
    const next = appendXorRun(
      encoderState,
      onlyChunk,
      output,
      chunkOffset,
      output.length,
      times,
      bits,
      i,
      to,
      chunkTimeMax,
    )
    if (next > i) {
      i = next
    } else {
      appendXor(encoderState, onlyChunk, output, chunkOffset, times, bits, i)
      i++
    }
  }
  return output.subarray(0, encoderState.byteLength(onlyChunk))
}
