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
const changeBits = xorSampleBytesMax * 8

/**
 * Appends samples [from, to) of the columns to chunk i, and writes the same bits as `appendXor`. Appends nothing to a
 * chunk with fewer than two samples. Stops at a sample that is not newer than the previous one, is at or after `endMs`,
 * is NaN or infinite, or whose interval has changed by more than eight seconds.
 * @param base the chunk's first byte in `bytes`. @param size of its range, in bytes; those behind the chunk are zero.
 * @returns the index of the first sample that was not appended; if the range is too small for that sample, the
 * bitwise complement of the index.
 */
export function appendXorRun(
  states: XorStates,
  i: number,
  bytes: Uint8Array,
  base: number,
  size: number,
  times: Float64Array,
  bits: Uint32Array,
  from: number,
  to: number,
  endMs: number,
): number {
  const count = states.counts[i]!
  if (count < 2) return from
  const start = base * 8
  const limit = start + size * 8
  let at = start + states.positions[i]!
  let lastMs = states.times[i]!
  let delta = states.deltas[i]!
  let lastHigh = states.values[i * 2]!
  let lastLow = states.values[i * 2 + 1]!
  let window = states.windows[i]!
  let isFull = false
  let k = from
  for (; k < to; k++) {
    const time = times[k]!
    const high = bits[k * 2 + 1]!
    const low = bits[k * 2]!
    const step = time - lastMs
    const change = step - delta
    if (!(step > 0 && time < endMs && change >= -0x1fff && change <= 0x2000) || (high & 0x7ff00000) === 0x7ff00000)
      break
    const changeHigh = lastHigh ^ high
    const changeLow = lastLow ^ low
    // A sample with the same interval and value is two zero bits, which need no write
    const isSteady = change === 0 && (changeHigh | changeLow) === 0
    isFull = at + (isSteady ? 2 : changeBits) > limit
    if (isFull) break
    lastMs = time
    if (isSteady) {
      at += 2
      continue
    }
    if (change === 0) at++
    else {
      delta = step
      // The prefix 10, and the change of the interval in 14 bits
      put(bytes, at, 0x8000 | (change & 0x3fff), 16)
      at += 16
    }
    if ((changeHigh | changeLow) === 0) {
      at++
      continue
    }
    lastHigh = high
    lastLow = low
    let leading = Math.min(31, Math.clz32(changeHigh))
    let trailing = changeLow !== 0 ? trailingZeros(changeLow) : 32 + trailingZeros(changeHigh)
    // The prefix 10 keeps the window. The prefix 11 begins a new one, with its leading zeros (5 bits) and size (6).
    if (window !== noWindow && leading >= window >>> 8 && trailing >= (window & 0xff)) {
      leading = window >>> 8
      trailing = window & 0xff
      put(bytes, at, 2, 2)
      at += 2
    } else {
      window = (leading << 8) | trailing
      put(bytes, at, 0x1800 | (leading << 6) | ((64 - leading - trailing) & 63), 13)
      at += 13
    }
    // the changed bits, moved to the left end of 64 bits, and from there to the right by the bits that the first byte
    // has already
    const upper = leading === 0 ? changeHigh : (changeHigh << leading) | (changeLow >>> (32 - leading))
    const lower = changeLow << leading
    const used = at & 7
    let byte = at >>> 3
    bytes[byte] = bytes[byte]! | (upper >>> (24 + used))
    bytes[++byte] = upper >>> (16 + used)
    bytes[++byte] = upper >>> (8 + used)
    bytes[++byte] = upper >>> used
    bytes[++byte] = (upper << (8 - used)) | (lower >>> (24 + used))
    bytes[++byte] = lower >>> (16 + used)
    bytes[++byte] = lower >>> (8 + used)
    bytes[++byte] = lower >>> used
    bytes[++byte] = lower << (8 - used)
    at += 64 - leading - trailing
  }
  if (k > from) {
    const next = count + k - from
    states.counts[i] = next
    bytes[base] = next >>> 8
    bytes[base + 1] = next
    states.positions[i] = at - start
    states.times[i] = lastMs
    states.deltas[i] = delta
    states.values[i * 2] = lastHigh
    states.values[i * 2 + 1] = lastLow
    states.windows[i] = window
  }
  return isFull ? ~k : k
}

/** Writes up to 25 bits, and zeros up to the end of the fourth byte. */
function put(bytes: Uint8Array, position: number, value: number, count: number): void {
  const at = position >>> 3
  const word = value << (32 - count - (position & 7))
  bytes[at] = bytes[at]! | (word >>> 24)
  bytes[at + 1] = word >>> 16
  bytes[at + 2] = word >>> 8
  bytes[at + 3] = word
}
