// XXH64 with seed 0 (Yann Collet's public specification).
// Prometheus hashes label sets with it, and limit_ratio in PromQL depends on the result.
// 64-bit numbers are stored in two halves, which is several times faster than BigInt, and V8 needs megabytes less to
// compile it.
const prime1High = 0x9e3779b1
const prime1Low = 0x85ebca87
const prime2High = 0xc2b2ae3d
const prime2Low = 0x27d4eb4f
const prime3High = 0x165667b1
const prime3Low = 0x9e3779f9
const prime4High = 0x85ebca77
const prime4Low = 0xc2b2ae63
const prime5High = 0x27d4eb2f
const prime5Low = 0x165667c5

/** The halves of one 64-bit register. All functions below take it as their first operand, and put the result in it. */
let high = 0
let low = 0

function multiply(byHigh: number, byLow: number): void {
  // The full product of the low halves has 64 bits, so it is computed from pieces of 16 bits
  const low0 = low & 0xffff
  const low1 = low >>> 16
  const byLow0 = byLow & 0xffff
  const byLow1 = byLow >>> 16
  const cross1 = low1 * byLow0 + ((low0 * byLow0) >>> 16)
  const cross2 = low0 * byLow1 + (cross1 & 0xffff)
  const lowProductHigh = low1 * byLow1 + Math.floor(cross1 / 0x10000) + (cross2 >>> 16)

  high = (lowProductHigh + Math.imul(high, byLow) + Math.imul(low, byHigh)) | 0
  low = Math.imul(low, byLow)
}

function add(addendHigh: number, addendLow: number): void {
  const sum = (low >>> 0) + (addendLow >>> 0)
  high = (high + addendHigh + (sum > 0xffffffff ? 1 : 0)) | 0
  low = sum | 0
}

/** Rotates left. @param bits 1 to 31 */
function rotate(bits: number): void {
  const oldHigh = high
  high = (high << bits) | (low >>> (32 - bits))
  low = (low << bits) | (oldHigh >>> (32 - bits))
}

/** The specification's round, which mixes a word of the input into the register. */
function round(wordHigh: number, wordLow: number): void {
  const sumHigh = high
  const sumLow = low
  high = wordHigh
  low = wordLow
  multiply(prime2High, prime2Low)
  add(sumHigh, sumLow)
  rotate(31)
  multiply(prime1High, prime1Low)
}

function exclusiveOr(otherHigh: number, otherLow: number): void {
  high ^= otherHigh
  low ^= otherLow
}

/** Four accumulators: high, low, high, low, … */
const accumulators = new Int32Array(8)
/** Their initial values: prime1 + prime2, prime2, 0 and -prime1. */
const seeds = [0x60ea27ee, 0xadc0b5d6, prime2High, prime2Low, 0, 0, 0x61c8864e, 0x7a143579]
const rotations = [1, 7, 12, 18]

/** @returns an unsigned 64-bit number. */
export function xxhash64(bytes: Uint8Array): bigint {
  const { length } = bytes
  /** The 32 bits at an offset, little-endian. */
  const int32At = (offset: number): number =>
    bytes[offset]! | (bytes[offset + 1]! << 8) | (bytes[offset + 2]! << 16) | (bytes[offset + 3]! << 24)
  let offset = 0
  if (length >= 32) {
    // Each stripe of 32 bytes gives one word to each accumulator
    accumulators.set(seeds)
    while (offset + 32 <= length) {
      for (let i = 0; i < 8; i += 2, offset += 8) {
        high = accumulators[i]!
        low = accumulators[i + 1]!
        round(int32At(offset + 4), int32At(offset))
        accumulators[i] = high
        accumulators[i + 1] = low
      }
    }

    // Merges the accumulators into one number
    let sumHigh = 0
    let sumLow = 0
    for (let i = 0; i < 4; i++) {
      high = accumulators[2 * i]!
      low = accumulators[2 * i + 1]!
      rotate(rotations[i]!)
      add(sumHigh, sumLow)
      sumHigh = high
      sumLow = low
    }
    for (let i = 0; i < 8; i += 2) {
      high = low = 0
      round(accumulators[i]!, accumulators[i + 1]!)
      exclusiveOr(sumHigh, sumLow)
      multiply(prime1High, prime1Low)
      add(prime4High, prime4Low)
      sumHigh = high
      sumLow = low
    }
  } else {
    high = prime5High
    low = prime5Low
  }
  add(0, length)

  // Mixes in the remaining bytes: eight at a time, then four, then one at a time
  for (; offset + 8 <= length; offset += 8) {
    const hashHigh = high
    const hashLow = low
    high = low = 0
    round(int32At(offset + 4), int32At(offset))
    exclusiveOr(hashHigh, hashLow)
    rotate(27)
    multiply(prime1High, prime1Low)
    add(prime4High, prime4Low)
  }
  if (offset + 4 <= length) {
    const hashHigh = high
    const hashLow = low
    high = 0
    low = int32At(offset)
    multiply(prime1High, prime1Low)
    exclusiveOr(hashHigh, hashLow)
    rotate(23)
    multiply(prime2High, prime2Low)
    add(prime3High, prime3Low)
    offset += 4
  }
  for (; offset < length; offset++) {
    const hashHigh = high
    const hashLow = low
    high = 0
    low = bytes[offset]!
    multiply(prime5High, prime5Low)
    exclusiveOr(hashHigh, hashLow)
    rotate(11)
    multiply(prime1High, prime1Low)
  }

  // The final mix. Each `exclusiveOr` takes the register itself, shifted right by 33, 29 and 32 bits
  exclusiveOr(0, high >>> 1)
  multiply(prime2High, prime2Low)
  exclusiveOr(high >>> 29, (high << 3) | (low >>> 29))
  multiply(prime3High, prime3Low)
  exclusiveOr(0, high)
  return (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0)
}

/**
 * Prometheus' labels.Hash(): XXH64 over its encoding of labels, in which each name and value has its length in front:
 * one byte, or 255 and three bytes (little-endian) from 255 on.
 */
export function labelsHash(labels: readonly string[]): bigint {
  const parts: number[] = []
  const encoder = new TextEncoder()
  for (const text of labels) {
    const bytes = encoder.encode(text)
    if (bytes.length < 255) parts.push(bytes.length)
    else parts.push(255, bytes.length & 255, (bytes.length >> 8) & 255, (bytes.length >> 16) & 255)
    for (const byte of bytes) parts.push(byte)
  }
  return xxhash64(Uint8Array.from(parts))
}
