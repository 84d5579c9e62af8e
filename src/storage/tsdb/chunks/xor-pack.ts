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
/** What a value costs if its window has no leading or trailing zeros: the prefix, and 64 bits. */
const fullValueBits = 2 + 64
/** The chunk's header is its number of samples. */
const headerBits = 16

// These arrays never grow, because V8 compiles quicker code for constant ones. Pages that are never written take no
// memory
const samplesMax = 0xffff
/** For each value that differs from the previous one: its index, and the two words of its XOR with that one. */
const changedIndexes = new Uint16Array(samplesMax + 1)
const xorHighs = new Int32Array(samplesMax)
const xorLows = new Int32Array(samplesMax)
/** The leading and trailing zeros of that XOR. `planRun` overwrites those of a run's first value with its window. */
const leading = new Uint8Array(samplesMax)
const trailing = new Uint8Array(samplesMax)
const output = new Uint8Array((samplesMax + 1) * xorSampleBytesMax)
const outputView = new DataView(output.buffer)

/**
 * Encodes samples [from, to) of the columns as one chunk, at most 65,535 samples. The staleness marker is written with
 * its exact bits. The result depends only on the samples.
 * @param times rising integers, in ms.
 * @param bits each value as two 32-bit words, the low one first.
 */
export function packXor(times: Float64Array, bits: Uint32Array, from: number, to: number): Uint8Array {
  const count = to - from
  assert(count > 0 && count <= samplesMax, 'an XOR chunk holds 1 to 65535 samples')
  assert(times[to - 1]! <= chunkTimeMax && times[from]! >= -chunkTimeMax, 'time is too large for a chunk')
  const changedCount = collectChanges(bits, from, to)

  output[0] = count >>> 8
  output[1] = count & 0xff
  let position = putVarint64(output, headerBits, highHalf(times[from]!), times[from]! >>> 0)
  position = putBits64(output, position, highAt(bits, from), bits[from * 2]!, 64)
  position = putSamples(position, times, from, count, changedCount)

  const length = (position + 7) >>> 3
  const chunk = output.slice(0, length)
  output.fill(0, 0, length)
  return chunk
}

/** Writes all samples but the first, from bit `start` on. Returns the position after them. */
function putSamples(start: number, times: Float64Array, from: number, count: number, changedCount: number): number {
  let position = start
  let delta = 0
  // Indexes into the lists of changed values: the next one to write, and the first one of the next run
  let nextChange = 0
  let runEnd = 0
  let windowSize = 0
  let windowLeading = 0
  for (let i = 1, previousTime = times[from]!; i < count; i++) {
    const time = times[from + i]!
    const newDelta = time - previousTime
    previousTime = time
    // An unchanged interval and an unchanged value are a zero bit each, which needs no write
    if (newDelta === delta && i > 1) {
      position++
    } else {
      if (i === 1) position = putUvarint64(output, position, highHalf(newDelta), newDelta >>> 0)
      else position = putDeltaOfDelta(output, position, newDelta - delta)
      delta = newDelta
    }
    if (changedIndexes[nextChange] !== i) {
      position++
      continue
    }

    // The prefix 10 keeps the window. The prefix 11 begins a new one, with its leading zeros (5 bits) and size (6).
    let prefix = 0b10
    let prefixBits = 2
    if (nextChange === runEnd) {
      runEnd = planRun(nextChange, changedCount)
      windowLeading = leading[nextChange]!
      windowSize = 64 - windowLeading - trailing[nextChange]!
      prefix = (0b11 << 11) | (windowLeading << 6) | (windowSize & 63)
      prefixBits = 2 + 5 + 6
    }

    // `upper` is the first 32 bits from the window's start. The low word is shifted in two steps, because a shift by 32
    // does nothing. Behind the window, the XOR has only zeros, so whole words can be written
    const low = xorLows[nextChange]!
    const upper = (xorHighs[nextChange]! << windowLeading) | ((low >>> 1) >>> (31 - windowLeading))
    putWord(position, (prefix << (32 - prefixBits)) | (upper >>> prefixBits))
    if (prefixBits + windowSize > 32) {
      putWord(position + 32, upper << (32 - prefixBits))
      putWord(position + 32 + prefixBits, low << windowLeading)
    }
    position += prefixBits + windowSize
    nextChange++
  }
  return position
}

/** Writes 32 bits, where there are only zeros so far. */
function putWord(position: number, word: number): void {
  const byteIndex = position >>> 3
  outputView.setInt32(byteIndex, (output[byteIndex]! << 24) | (word >>> (position & 7)))
  output[byteIndex + 4] = word << (8 - (position & 7))
}

/** `Math.min` without a branch, which the processor could not predict. */
function smaller(a: number, b: number): number {
  return (b + ((a - b) & ((a - b) >> 31))) | 0
}

/** Plans the run from the changed value `first` on, and stores its window at that index. Returns the run's end. */
function planRun(first: number, changedCount: number): number {
  // The window of the run so far, and what its values cost. All costs are in bits
  let runLeading = 64
  let runTrailing = 64
  let runCost = 0
  let end = first
  while (end < changedCount) {
    let groupEnd = end + groupLength < changedCount ? end + groupLength : changedCount
    let groupLeading = 64
    let groupTrailing = 64
    // The cost if each value of the group gets a window of its own
    let separateCost = 0
    for (let i = end; i < groupEnd; i++) {
      groupLeading = smaller(groupLeading, leading[i]!)
      groupTrailing = smaller(groupTrailing, trailing[i]!)
      separateCost += windowBits + fullValueBits - leading[i]! - trailing[i]!
    }
    const groupCost = windowBits + (groupEnd - end) * (fullValueBits - groupLeading - groupTrailing)
    if (separateCost < groupCost) {
      // The values have little in common, so the first one is a group of its own
      groupEnd = end + 1
      groupLeading = leading[end]!
      groupTrailing = trailing[end]!
    }

    // The cost if the group begins a new run, and if it joins this one
    const newRunCost = runCost + windowBits + (groupEnd - end) * (fullValueBits - groupLeading - groupTrailing)
    groupLeading = smaller(groupLeading, runLeading)
    groupTrailing = smaller(groupTrailing, runTrailing)
    const joinedCost = (groupEnd - first) * (fullValueBits - groupLeading - groupTrailing)
    if (end > first && joinedCost > newRunCost) break

    runLeading = groupLeading
    runTrailing = groupTrailing
    runCost = joinedCost
    end = groupEnd
  }
  leading[first] = runLeading
  trailing[first] = runTrailing
  return end
}

/** Records every changed value, and returns their number. */
function collectChanges(bits: Uint32Array, from: number, to: number): number {
  let changedCount = 0
  let highBefore = highAt(bits, from) | 0
  let lowBefore = bits[from * 2]! | 0
  for (let i = from + 1; i < to; i++) {
    const valueLow = bits[i * 2]! | 0
    // `highAt` restores the exact bits of a staleness marker
    const valueHigh = valueLow === staleLow ? highAt(bits, i) | 0 : bits[i * 2 + 1]! | 0
    const high = highBefore ^ valueHigh
    const low = lowBefore ^ valueLow
    if ((high | low) === 0) continue
    highBefore = valueHigh
    lowBefore = valueLow
    changedIndexes[changedCount] = i - from
    xorHighs[changedCount] = high
    xorLows[changedCount] = low
    // The format allows at most 31 leading zeros
    leading[changedCount] = Math.clz32(high | 1)
    trailing[changedCount] = low !== 0 ? trailingZeros(low) : 32 + trailingZeros(high)
    changedCount++
  }
  // Ends the list: no later sample has the index 0
  changedIndexes[changedCount] = 0
  return changedCount
}

/** Writes a change of the interval, with the prefix 10, 110, 1110 or 1111 for 14, 17, 20 or 64 bits. */
function putDeltaOfDelta(bytes: Uint8Array, position: number, deltaOfDelta: number): number {
  if (deltaOfDelta >= 1 - 2 ** 13 && deltaOfDelta <= 2 ** 13)
    return putBits(bytes, position, (0b10 << 14) | (deltaOfDelta & (2 ** 14 - 1)), 2 + 14)
  if (deltaOfDelta >= 1 - 2 ** 16 && deltaOfDelta <= 2 ** 16)
    return putBits(bytes, position, (0b110 << 17) | (deltaOfDelta & (2 ** 17 - 1)), 3 + 17)
  if (deltaOfDelta >= 1 - 2 ** 19 && deltaOfDelta <= 2 ** 19)
    return putBits(bytes, position, (0b1110 << 20) | (deltaOfDelta & (2 ** 20 - 1)), 4 + 20)
  return putBits64(bytes, putBits(bytes, position, 0b1111, 4), highHalf(deltaOfDelta), deltaOfDelta >>> 0, 64)
}
