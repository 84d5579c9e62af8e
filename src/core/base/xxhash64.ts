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

/** The current number, which all functions below change. */
let high = 0
let low = 0

function multiply(byHigh: number, byLow: number): void {
  const a = low & 0xffff
  const b = low >>> 16
  const c = byLow & 0xffff
  const d = byLow >>> 16
  const middle = b * c + ((a * c) >>> 16)
  const other = a * d + (middle & 0xffff)
  // The upper half of the product of the low halves, plus the products of a low and a high half
  high = (b * d + Math.floor(middle / 0x10000) + (other >>> 16) + Math.imul(high, byLow) + Math.imul(low, byHigh)) | 0
  low = Math.imul(low, byLow)
}
function add(moreHigh: number, moreLow: number): void {
  const sum = (low >>> 0) + (moreLow >>> 0)
  high = (high + moreHigh + (sum > 0xffffffff ? 1 : 0)) | 0
  low = sum | 0
}
/** @param by 1 to 31 */
function rotate(by: number): void {
  const before = high
  high = (high << by) | (low >>> (32 - by))
  low = (low << by) | (before >>> (32 - by))
}
/** Adds a word to the number, which is an accumulator. */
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
  const half = (at: number): number =>
    bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
  let at = 0
  if (length >= 32) {
    accumulators.set(seeds)
    for (; at + 32 <= length;) {
      for (let i = 0; i < 8; i += 2, at += 8) {
        high = accumulators[i]!
        low = accumulators[i + 1]!
        round(half(at + 4), half(at))
        accumulators[i] = high
        accumulators[i + 1] = low
      }
    }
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
  for (; at + 8 <= length; at += 8) {
    const hashHigh = high
    const hashLow = low
    high = low = 0
    round(half(at + 4), half(at))
    exclusiveOr(hashHigh, hashLow)
    rotate(27)
    multiply(prime1High, prime1Low)
    add(prime4High, prime4Low)
  }
  if (at + 4 <= length) {
    const hashHigh = high
    const hashLow = low
    high = 0
    low = half(at)
    multiply(prime1High, prime1Low)
    exclusiveOr(hashHigh, hashLow)
    rotate(23)
    multiply(prime2High, prime2Low)
    add(prime3High, prime3Low)
    at += 4
  }
  for (; at < length; at++) {
    const hashHigh = high
    const hashLow = low
    high = 0
    low = bytes[at]!
    multiply(prime5High, prime5Low)
    exclusiveOr(hashHigh, hashLow)
    rotate(11)
    multiply(prime1High, prime1Low)
  }
  exclusiveOr(0, high >>> 1) // with the number itself, shifted right by 33 bits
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
