// Canonical label bytes: a label set as a byte string. Two byte strings are equal exactly if the label sets are.
//
//   ┌ name length <uvarint> │ name <UTF-8> │ value length <uvarint> │ value <UTF-8> ┐ … per label, in byte order of the names
//
// Series are sent to the storage, looked up, and assigned to shards in this form.
// So neither scraping nor remote write needs JavaScript strings for a series that is already known.
import { ByteReader, ByteWriter } from '../base/bytes.ts'
import { limits } from '../base/limits.ts'
import { PromhiveError } from '../base/errors.ts'
import type { Labels } from './labels.ts'

/** Appends the canonical bytes of a label set. */
export function encodeLabels(labels: Labels, into: ByteWriter): void {
  for (const part of labels) into.text(part)
}

export function labelBytes(labels: Labels): Uint8Array {
  const writer = new ByteWriter(labels.length * 16)
  encodeLabels(labels, writer)
  return writer.written()
}

/** Throws PromhiveError DECODE if the bytes are not canonical label bytes within the limits. */
export function decodeLabels(bytes: Uint8Array): Labels {
  if (bytes.length > limits.labelBytesPerSeriesMax) {
    throw new PromhiveError(
      'DECODE',
      `cannot decode labels: ${bytes.length} bytes, limit ${limits.labelBytesPerSeriesMax}`,
    )
  }
  const reader = new ByteReader(bytes)
  const out: string[] = []
  while (reader.remaining() > 0) out.push(reader.text())
  if (out.length % 2 !== 0) throw new PromhiveError('DECODE', 'cannot decode labels: a name without a value')
  return out
}

/**
 * MurmurHash3 (x86, 32 bits) of bytes[start, end). Source: Austin Appleby's public-domain MurmurHash3.
 * @returns an unsigned 32-bit number.
 */
export function hashBytes(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  let state = seed | 0
  let i = start
  for (const last = end - 4; i <= last; i += 4)
    state = mixWord(state, bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24))
  let tail = 0
  for (let shift = 0; i < end; i++, shift += 8) tail |= bytes[i]! << shift
  return finishHash(state, tail, end - start) >>> 0
}

/** Like `hashBytes`, but faster for callers that have a view. The result is signed, so V8 need not allocate it. */
export function hashRange(view: DataView, start: number, end: number, seed: number): number {
  let state = seed | 0
  let i = start
  for (const last = end - 4; i <= last; i += 4) state = mixWord(state, view.getInt32(i, true))
  let tail = 0
  for (let shift = 0; i < end; i++, shift += 8) tail |= view.getUint8(i) << shift
  return finishHash(state, tail, end - start)
}

function scramble(word: number): number {
  const mixed = Math.imul(word, 0xcc9e2d51)
  return Math.imul((mixed << 15) | (mixed >>> 17), 0x1b873593)
}

function mixWord(hash: number, word: number): number {
  const state = hash ^ scramble(word)
  return (Math.imul((state << 13) | (state >>> 19), 5) + (0xe6546b64 | 0)) | 0
}

/** @param tail the bytes after the last whole word. */
function finishHash(hash: number, tail: number, length: number): number {
  let state = hash ^ scramble(tail) ^ length
  state = Math.imul(state ^ (state >>> 16), 0x85ebca6b)
  state = Math.imul(state ^ (state >>> 13), 0xc2b2ae35)
  return state ^ (state >>> 16)
}

const letterL = 0x6c
const letterE = 0x65
const quantile = 'quantile'

/** Reused by each call of `hashOfLabels`. */
const hashedBytes = new ByteWriter(1024)

/** The `placementHash` of a label set. */
export function hashOfLabels(labels: Labels): number {
  hashedBytes.length = 0
  encodeLabels(labels, hashedBytes)
  return placementHash(hashedBytes)
}

/**
 * The hash that assigns a series to a shard.
 * It ignores `le` and `quantile`, so that all series of a classic histogram or summary are in the same shard, and a
 * replica tag, so that both servers of an HA pair write to the same log. That tag is a label with an empty name, which
 * says which of the two servers sent the series (replica-tag.ts).
 * The argument must contain exactly the canonical label bytes of the series.
 */
export function placementHash({ bytes, view, length: end }: ByteWriter): number {
  let state = 0
  let i = 0
  while (i < end) {
    const labelStart = i
    // Most lengths take one byte, and are read here without a call
    let length = bytes[i++]!
    if (length >= 0x80) {
      const longLength = readUvarintTail(bytes, i, length)
      length = longLength.value
      i = longLength.position
    }
    const nameStart = i
    // The name is empty, `le` or `quantile`
    const isIgnored =
      length === 0 ||
      (length === 2 && bytes[nameStart] === letterL && bytes[nameStart + 1] === letterE) ||
      (length === quantile.length && isQuantile(bytes, nameStart))
    i += length

    // Skips the value
    length = bytes[i++]!
    if (length >= 0x80) {
      const longLength = readUvarintTail(bytes, i, length)
      length = longLength.value
      i = longLength.position
    }
    i += length
    if (!isIgnored) state = hashRange(view, labelStart, i, state)
  }
  return state >>> 0
}

function isQuantile(bytes: Uint8Array, start: number): boolean {
  for (let k = 0; k < quantile.length; k++) if (bytes[start + k] !== quantile.charCodeAt(k)) return false
  return true
}

/** Reads the rest of a uvarint that has more than one byte. */
function readUvarintTail(bytes: Uint8Array, start: number, firstByte: number): { value: number; position: number } {
  let value = firstByte & 0x7f
  let scale = 128
  let position = start
  for (;;) {
    const byte = bytes[position++]!
    value += (byte & 0x7f) * scale
    if (byte < 0x80 || position >= bytes.length) return { value, position }
    scale *= 128
  }
}

/** End of the label that begins at `start`. */
export function labelEnd(bytes: Uint8Array, start: number): number {
  let i = start
  // Skips the name and then the value. Each begins with its length as a uvarint
  for (let part = 0; part < 2; part++) {
    let length = 0
    let scale = 1
    for (;;) {
      const byte = bytes[i++]!
      length += (byte & 0x7f) * scale
      if (byte < 0x80) break
      scale *= 128
    }
    i += length
  }
  return i
}

/** FNV-1a (64 bits) as 16 hexadecimal digits. Calculates in two 32-bit halves: the prime is 2^40 + 0x1b3. */
export function fnv1a(bytes: Uint8Array): string {
  let high = 0xcbf29ce4
  let low = 0x84222325
  for (const byte of bytes) {
    low = (low ^ byte) >>> 0
    const product = low * 0x1b3
    high = (high * 0x1b3 + (low << 8) + Math.floor(product / 2 ** 32)) >>> 0
    low = product >>> 0
  }
  return high.toString(16).padStart(8, '0') + low.toString(16).padStart(8, '0')
}
