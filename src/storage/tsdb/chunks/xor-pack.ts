// Encodes XOR chunks (encoding 1) in fewer bits, for blocks, which are written once.
// The format is that of src/storage/tsdb/chunks/xor.ts, so every reader of it can read the chunks.
//
// A value is stored as its XOR with the previous one, within a window of significant bits. The only difference to
// appending is when a new window begins. Appending code does not know the next values, and keeps a window as long as
// values fit it. Here all values are known, so they are divided into runs that share a window and cost few bits.
//
// A run of k changed values with a window of w bits takes 11 + k × (2 + w) bits: 11 for the window, and a prefix of two
// bits for each value.
//
// Groups of three values are joined to runs as long as that saves bits.
// Planning the runs of a whole chunk would save another percent, and take more time.
import { assert } from '../../../core/base/assert.ts'
import { highAt, staleLow } from '../../../core/model/staleness.ts'
import { highHalf, putBits, putBits64, putUvarint64, putVarint64 } from './bits.ts'
import { chunkTimeMax, trailingZeros, xorSampleBytesMax } from './xor-append.ts'

/** The changed values in a group. */
const groupLength = 3
/** What a new window costs. */
const windowBits = 11

// These arrays never grow, because V8 compiles quicker code for constant ones. Pages that are never written take no
// memory
const samplesMax = 0xffff
/** For each value that differs from the previous one: its index, and the difference. */
const changes = new Uint16Array(samplesMax + 1)
const highs = new Int32Array(samplesMax)
const lows = new Int32Array(samplesMax)
/** Zeros around the difference. At the first value of a run, those around all of its differences. */
const leading = new Uint8Array(samplesMax)
const trailing = new Uint8Array(samplesMax)
const output = new Uint8Array((samplesMax + 1) * xorSampleBytesMax)
const outputView = new DataView(output.buffer)

/**
 * Encodes samples [from, to) of the columns as one chunk, at most 65,535 samples. The staleness marker is written with
 * its exact bits. The result depends only on the samples.
 *   times  Float64Array  ms, rising integers      bits  Uint32Array over the buffer of the values column
 */
export function packXor(times: Float64Array, bits: Uint32Array, from: number, to: number): Uint8Array {
  const count = to - from
  assert(count > 0 && count <= samplesMax, 'an XOR chunk holds 1 to 65535 samples')
  assert(times[to - 1]! <= chunkTimeMax && times[from]! >= -chunkTimeMax, 'time is too large for a chunk')
  const changed = gather(bits, from, to)
  output[0] = count >>> 8
  output[1] = count & 0xff
  let at = putVarint64(output, 16, highHalf(times[from]!), times[from]! >>> 0)
  at = putBits64(output, at, highAt(bits, from), bits[from * 2]!, 64)
  at = putSamples(at, times, from, count, changed)
  const length = (at + 7) >>> 3
  const chunk = output.slice(0, length)
  output.fill(0, 0, length)
  return chunk
}

/** Writes all samples but the first, from bit `start` on. `changed` is the result of `gather`. Returns the end. */
function putSamples(start: number, times: Float64Array, from: number, count: number, changed: number): number {
  let at = start
  let delta = 0
  let next = 0
  /** The next changed value with which a run begins, and the window of the current run. */
  let runEnd = 0
  let size = 0
  let zeros = 0
  for (let i = 1, before = times[from]!; i < count; i++) {
    const time = times[from + i]!
    const step = time - before
    before = time
    if (step === delta && i > 1) at++
    else {
      at = i === 1 ? putUvarint64(output, at, highHalf(step), step >>> 0) : putDelta(output, at, step - delta)
      delta = step
    }
    if (changes[next] !== i) {
      at++
      continue
    }
    // The prefix 10 keeps the window. The prefix 11 begins a new one, with its leading zeros (5 bits) and size (6).
    let header = 2
    let headerBits = 2
    if (next === runEnd) {
      runEnd = planRun(next, changed)
      zeros = leading[next]!
      size = 64 - zeros - trailing[next]!
      header = 0x1800 | (zeros << 6) | (size & 63)
      headerBits = 13
    }
    // Behind the window, the difference has only zeros, so whole words can be written
    const low = lows[next]!
    const upper = (highs[next]! << zeros) | ((low >>> 1) >>> (31 - zeros))
    putWord(at, (header << (32 - headerBits)) | (upper >>> headerBits))
    if (headerBits + size > 32) {
      putWord(at + 32, upper << (32 - headerBits))
      putWord(at + 32 + headerBits, low << zeros)
    }
    at += headerBits + size
    next++
  }
  return at
}

/** Writes 32 bits, where there are only zeros so far. */
function putWord(position: number, word: number): void {
  const at = position >>> 3
  outputView.setInt32(at, (output[at]! << 24) | (word >>> (position & 7)))
  output[at + 4] = word << (8 - (position & 7))
}

/** `Math.min` without a branch, which the processor could not predict. */
function smaller(a: number, b: number): number {
  return (b + ((a - b) & ((a - b) >> 31))) | 0
}

/** Plans the run from the changed value `first` on, and stores its window at that index. Returns the run's end. */
function planRun(first: number, changed: number): number {
  // The leading and trailing zeros of the run so far; `own` are those of the next group. A value costs 66 bits less its
  // window's zeros: 64, and the prefix.
  let zeros = 64
  let zerosBehind = 64
  let bits = 0
  let end = first
  while (end < changed) {
    let next = end + groupLength < changed ? end + groupLength : changed
    let own = 64
    let ownBehind = 64
    let single = 0
    for (let i = end; i < next; i++) {
      own = smaller(own, leading[i]!)
      ownBehind = smaller(ownBehind, trailing[i]!)
      single += windowBits + 66 - leading[i]! - trailing[i]!
    }
    if (single < windowBits + (next - end) * (66 - own - ownBehind)) {
      // The values have little in common, so the first one is a group of its own
      next = end + 1
      own = leading[end]!
      ownBehind = trailing[end]!
    }
    // The cost if the group begins a new run, and if it joins this one
    const apart = bits + windowBits + (next - end) * (66 - own - ownBehind)
    own = smaller(own, zeros)
    ownBehind = smaller(ownBehind, zerosBehind)
    const joined = (next - first) * (66 - own - ownBehind)
    if (end > first && joined > apart) break
    zeros = own
    zerosBehind = ownBehind
    bits = joined
    end = next
  }
  leading[first] = zeros
  trailing[first] = zerosBehind
  return end
}

/** Records every changed value, and returns their number. */
function gather(bits: Uint32Array, from: number, to: number): number {
  let n = 0
  let highBefore = highAt(bits, from) | 0
  let lowBefore = bits[from * 2]! | 0
  for (let i = from + 1; i < to; i++) {
    const valueLow = bits[i * 2]! | 0
    const valueHigh = valueLow === staleLow ? highAt(bits, i) | 0 : bits[i * 2 + 1]! | 0
    const high = highBefore ^ valueHigh
    const low = lowBefore ^ valueLow
    if ((high | low) === 0) continue
    highBefore = valueHigh
    lowBefore = valueLow
    changes[n] = i - from
    highs[n] = high
    lows[n] = low
    // The format allows at most 31 leading zeros
    leading[n] = Math.clz32(high | 1)
    trailing[n] = low !== 0 ? trailingZeros(low) : 32 + trailingZeros(high)
    n++
  }
  // Ends the list: no later sample has the index 0
  changes[n] = 0
  return n
}

/** Writes a change of the interval, with the prefix 10, 110, 1110 or 1111 for 14, 17, 20 or 64 bits. */
function putDelta(bytes: Uint8Array, at: number, change: number): number {
  if (change >= -0x1fff && change <= 0x2000) return putBits(bytes, at, 0x8000 | (change & 0x3fff), 16)
  if (change >= -0xffff && change <= 0x10000) return putBits(bytes, at, 0xc0000 | (change & 0x1ffff), 20)
  if (change >= -0x7ffff && change <= 0x80000) return putBits(bytes, at, 0xe00000 | (change & 0xfffff), 24)
  return putBits64(bytes, putBits(bytes, at, 15, 4), highHalf(change), change >>> 0, 64)
}
