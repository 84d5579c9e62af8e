// The fast path for appending to an open XOR chunk: successive samples of one series, with the chunk's state in local
// variables. `appendXor` (xor-append.ts) handles the samples at which it stops.
//
// xor.ts has the format. A value is two 32-bit words, `high` and `low`, and is stored as its XOR with the previous one.
// The window is the part of that XOR which is written: its leading zeros << 8 | its trailing zeros.
import { noWindow, trailingZeros, xorSampleBytesMax, type XorStates } from './xor-append.ts'

/**
 * The free bits that a chunk must have for a sample that differs from the one before.
 * This includes the bytes behind the sample that are set to zero.
 */
const changedSampleBits = xorSampleBytesMax * 8
/** In the high word of a float; all are set for NaN and infinities. */
const exponentBits = 0x7ff00000

/**
 * Appends samples [from, to) of the columns to a chunk, and writes the same bits as `appendXor`. Appends nothing to a
 * chunk with fewer than two samples. Stops at a sample that is not newer than the previous one, is at or after `endMs`,
 * is NaN or infinite, or whose interval has changed by more than eight seconds.
 * @param chunk its index in `states`.
 * @param chunkOffset the chunk's first byte in `bytes`.
 * @param capacityBytes the room for the chunk there. The bytes behind what is written must be zero.
 * @returns the index of the first sample that was not appended; if there is no room for that sample, the bitwise
 * complement of the index.
 */
export function appendXorRun(
  states: XorStates,
  chunk: number,
  bytes: Uint8Array,
  chunkOffset: number,
  capacityBytes: number,
  times: Float64Array,
  bits: Uint32Array,
  from: number,
  to: number,
  endMs: number,
): number {
  const count = states.counts[chunk]!
  if (count < 2) return from

  const startBit = chunkOffset * 8
  const limitBit = startBit + capacityBytes * 8
  let position = startBit + states.positions[chunk]!
  let lastMs = states.times[chunk]!
  let delta = states.deltas[chunk]!
  let lastHigh = states.values[chunk * 2]!
  let lastLow = states.values[chunk * 2 + 1]!
  let window = states.windows[chunk]!

  let isFull = false
  let index = from
  for (; index < to; index++) {
    const time = times[index]!
    const high = bits[index * 2 + 1]!
    const low = bits[index * 2]!
    const newDelta = time - lastMs
    const deltaOfDelta = newDelta - delta
    const isTimeAccepted = newDelta > 0 && time < endMs
    const fits14Bits = deltaOfDelta >= 1 - 2 ** 13 && deltaOfDelta <= 2 ** 13
    const isFiniteValue = (high & exponentBits) !== exponentBits
    if (!isTimeAccepted || !fits14Bits || !isFiniteValue) break

    const xorHigh = lastHigh ^ high
    const xorLow = lastLow ^ low
    // A sample with the same interval and value is two zero bits, which need no write
    const isSteady = deltaOfDelta === 0 && (xorHigh | xorLow) === 0
    isFull = position + (isSteady ? 2 : changedSampleBits) > limitBit
    if (isFull) break
    lastMs = time
    if (isSteady) {
      position += 2
      continue
    }

    // The time. An unchanged interval is a zero bit
    if (deltaOfDelta === 0) position++
    else {
      delta = newDelta
      // The prefix 10, and the change of the interval in 14 bits
      putUpTo25Bits(bytes, position, (0b10 << 14) | (deltaOfDelta & (2 ** 14 - 1)), 2 + 14)
      position += 2 + 14
    }

    // The value. An unchanged one is a zero bit
    if ((xorHigh | xorLow) === 0) {
      position++
      continue
    }
    lastHigh = high
    lastLow = low
    // The format allows at most 31 leading zeros
    let leading = Math.min(31, Math.clz32(xorHigh))
    let trailing = xorLow !== 0 ? trailingZeros(xorLow) : 32 + trailingZeros(xorHigh)
    // The prefix 10 keeps the window. The prefix 11 begins a new one, with its leading zeros (5 bits) and size (6).
    if (window !== noWindow && leading >= window >>> 8 && trailing >= (window & 0xff)) {
      leading = window >>> 8
      trailing = window & 0xff
      putUpTo25Bits(bytes, position, 0b10, 2)
      position += 2
    } else {
      window = (leading << 8) | trailing
      const windowSize = 64 - leading - trailing
      putUpTo25Bits(bytes, position, (0b11 << 11) | (leading << 6) | (windowSize & 63), 2 + 5 + 6)
      position += 2 + 5 + 6
    }

    // `upper` and `lower` are the XOR without the window's leading zeros. These 64 bits are spread over nine bytes,
    // after the bits that the first byte already has. Behind the window, they are all zero
    const upper = leading === 0 ? xorHigh : (xorHigh << leading) | (xorLow >>> (32 - leading))
    const lower = xorLow << leading
    const usedBits = position & 7
    let byteIndex = position >>> 3
    bytes[byteIndex] = bytes[byteIndex]! | (upper >>> (24 + usedBits))
    bytes[++byteIndex] = upper >>> (16 + usedBits)
    bytes[++byteIndex] = upper >>> (8 + usedBits)
    bytes[++byteIndex] = upper >>> usedBits
    bytes[++byteIndex] = (upper << (8 - usedBits)) | (lower >>> (24 + usedBits))
    bytes[++byteIndex] = lower >>> (16 + usedBits)
    bytes[++byteIndex] = lower >>> (8 + usedBits)
    bytes[++byteIndex] = lower >>> usedBits
    bytes[++byteIndex] = lower << (8 - usedBits)
    position += 64 - leading - trailing
  }

  // Stores the state, and the number of samples in the chunk's header
  if (index > from) {
    const newCount = count + index - from
    states.counts[chunk] = newCount
    bytes[chunkOffset] = newCount >>> 8
    bytes[chunkOffset + 1] = newCount
    states.positions[chunk] = position - startBit
    states.times[chunk] = lastMs
    states.deltas[chunk] = delta
    states.values[chunk * 2] = lastHigh
    states.values[chunk * 2 + 1] = lastLow
    states.windows[chunk] = window
  }
  return isFull ? ~index : index
}

/** Writes up to 25 bits, and zeros up to the end of the fourth byte. */
function putUpTo25Bits(bytes: Uint8Array, position: number, value: number, count: number): void {
  const byteIndex = position >>> 3
  const word = value << (32 - count - (position & 7))
  bytes[byteIndex] = bytes[byteIndex]! | (word >>> 24)
  bytes[byteIndex + 1] = word >>> 16
  bytes[byteIndex + 2] = word >>> 8
  bytes[byteIndex + 3] = word
}
