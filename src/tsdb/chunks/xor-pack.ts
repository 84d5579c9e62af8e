// Encodes XOR chunks (encoding 1) in fewer bits, for blocks, which are written once.
// The format is that of src/tsdb/chunks/xor.ts, so every reader of it can read the chunks.
// The difference is when a value begins a new window of significant bits. Appending code does not know the next values, and keeps a window
// as long as values fit it. Here all values are known, so they are divided into runs that cost few bits.
//
//   a run of k changed values with one window of w bits   11 + 11 bits + w for the first, 10 + w for each other: 11 + k × (2 + w) bits
//
// Groups of three values are joined to runs as long as that saves bits.
// Planning the runs of a whole chunk would save another percent, and take more time.
import { assert } from '../../base/assert.ts'
import { highAt } from '../../model/staleness.ts'
import { highHalf, putBits, putBits64, putUvarint64, putVarint64 } from './bits.ts'
import { chunkTimeMax, putWindow, trailingZeros, xorSampleBytesMax } from './xor-append.ts'

const groupLength = 3
const windowBits = 11

let capacity = 512
/** For each value that differs from the previous one: its index, and the difference. */
let changes = new Uint16Array(capacity + 1)
let highs = new Uint32Array(capacity)
let lows = new Uint32Array(capacity)
/** Zeros around the difference. At the first value of a run, those around all of its differences. */
let leading = new Uint8Array(capacity)
let trailing = new Uint8Array(capacity)
let output = new Uint8Array(4096)

/**
 * Encodes samples [from, to) of the columns as one chunk, at most 65,535 samples. The staleness marker is written with its exact bits.
 * The result depends only on the samples.
 *   times  Float64Array  ms, rising integers      bits  Uint32Array over the buffer of the values column
 */
export function packXor(times: Float64Array, bits: Uint32Array, from: number, to: number): Uint8Array {
  const count = to - from
  assert(count > 0 && count <= 0xffff, 'an XOR chunk holds 1 to 65535 samples')
  assert(times[to - 1]! <= chunkTimeMax && times[from]! >= -chunkTimeMax, 'time is too large for a chunk')
  reserve(count)
  const changed = gather(bits, from, to)
  output[0] = count >>> 8
  output[1] = count & 0xff
  let at = putVarint64(output, 16, highHalf(times[from]!), times[from]! >>> 0)
  at = putBits64(output, at, highAt(bits, from), bits[from * 2]!, 64)
  at = putSamples(output, at, times, from, count, changed)
  const length = (at + 7) >>> 3
  const chunk = output.slice(0, length)
  output.fill(0, 0, length)
  return chunk
}

/** Writes all samples but the first. */
function putSamples(out: Uint8Array, start: number, times: Float64Array, from: number, count: number, changed: number): number {
  let at = start
  let delta = 0
  let next = 0
  /** The next changed value with which a run begins, and the window of the current run. */
  let runEnd = 0
  let size = 0
  let zerosBehind = 0
  for (let i = 1; i < count; i++) {
    const step = times[from + i]! - times[from + i - 1]!
    if (step === delta && i > 1) at++
    else {
      at = i === 1 ? putUvarint64(out, at, highHalf(step), step >>> 0) : putDelta(out, at, step - delta)
      delta = step
    }
    if (changes[next] !== i) {
      at++
      continue
    }
    const high = highs[next]!
    const low = lows[next]!
    if (next === runEnd) {
      runEnd = planRun(next, changed)
      zerosBehind = trailing[next]!
      size = 64 - leading[next]! - zerosBehind
      at = putBits(out, at, 0x1800 | (leading[next]! << 6) | (size & 63), 13)
      at = putWindow(out, at, high, low, zerosBehind, size)
    } else if (size > 30) at = putWindow(out, putBits(out, at, 2, 2), high, low, zerosBehind, size)
    else {
      // Most values: the two bits and the window at once
      const part =
        zerosBehind === 0 ? low : zerosBehind < 32 ? (low >>> zerosBehind) | (high << (32 - zerosBehind)) : high >>> (zerosBehind - 32)
      at = putBits(out, at, (2 << size) | part, size + 2)
    }
    next++
  }
  return at
}

/** Finds the run that begins with a changed value, and leaves its window there. Returns its end. */
function planRun(first: number, changed: number): number {
  const lead = leading
  const trail = trailing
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
      if (lead[i]! < own) own = lead[i]!
      if (trail[i]! < ownBehind) ownBehind = trail[i]!
      single += windowBits + 66 - lead[i]! - trail[i]!
    }
    if (single < windowBits + (next - end) * (66 - own - ownBehind)) {
      // The values have little in common, so the first one is a group of its own
      next = end + 1
      own = lead[end]!
      ownBehind = trail[end]!
    }
    const apart = bits + windowBits + (next - end) * (66 - own - ownBehind)
    if (zeros < own) own = zeros
    if (zerosBehind < ownBehind) ownBehind = zerosBehind
    const joined = (next - first) * (66 - own - ownBehind)
    if (end > first && joined > apart) break
    zeros = own
    zerosBehind = ownBehind
    bits = joined
    end = next
  }
  lead[first] = zeros
  trail[first] = zerosBehind
  return end
}

function reserve(count: number): void {
  if (count > capacity) {
    capacity = count * 2
    changes = new Uint16Array(capacity + 1)
    highs = new Uint32Array(capacity)
    lows = new Uint32Array(capacity)
    leading = new Uint8Array(capacity)
    trailing = new Uint8Array(capacity)
  }
  const need = count * xorSampleBytesMax + 2
  if (output.length < need) output = new Uint8Array(need)
}

/** Records every changed value, and returns their number. */
function gather(bits: Uint32Array, from: number, to: number): number {
  let n = 0
  let highBefore = highAt(bits, from)
  for (let i = from + 1; i < to; i++) {
    if (bits[i * 2] === bits[i * 2 - 2] && bits[i * 2 + 1] === bits[i * 2 - 1]) continue
    const valueHigh = highAt(bits, i)
    const high = highBefore ^ valueHigh
    const low = bits[i * 2]! ^ bits[i * 2 - 2]!
    // Two staleness markers may differ in their quiet bit
    if ((high | low) === 0) continue
    highBefore = valueHigh
    changes[n] = i - from
    highs[n] = high
    lows[n] = low
    leading[n] = Math.min(31, Math.clz32(high))
    trailing[n] = low !== 0 ? trailingZeros(low) : 32 + trailingZeros(high)
    n++
  }
  changes[n] = 0
  return n
}

function putDelta(bytes: Uint8Array, at: number, change: number): number {
  if (change >= -0x1fff && change <= 0x2000) return putBits(bytes, at, 0x8000 | (change & 0x3fff), 16)
  if (change >= -0xffff && change <= 0x10000) return putBits(bytes, at, 0xc0000 | (change & 0x1ffff), 20)
  if (change >= -0x7ffff && change <= 0x80000) return putBits(bytes, at, 0xe00000 | (change & 0xfffff), 24)
  return putBits64(bytes, putBits(bytes, at, 15, 4), highHalf(change), change >>> 0, 64)
}
