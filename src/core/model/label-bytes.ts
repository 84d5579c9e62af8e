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
  let h = seed | 0
  let i = start
  for (const last = end - 4; i <= last; i += 4)
    h = mixWord(h, bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24))
  let k = 0
  for (let shift = 0; i < end; i++, shift += 8) k |= bytes[i]! << shift
  return finishHash(h, k, end - start) >>> 0
}

/** Like `hashBytes`, but faster for callers that have a view. The result is signed, so V8 need not allocate it. */
export function hashRange(view: DataView, start: number, end: number, seed: number): number {
  let h = seed | 0
  let i = start
  for (const last = end - 4; i <= last; i += 4) h = mixWord(h, view.getInt32(i, true))
  let k = 0
  for (let shift = 0; i < end; i++, shift += 8) k |= view.getUint8(i) << shift
  return finishHash(h, k, end - start)
}

function scramble(word: number): number {
  const k = Math.imul(word, 0xcc9e2d51)
  return Math.imul((k << 15) | (k >>> 17), 0x1b873593)
}

function mixWord(hash: number, word: number): number {
  const h = hash ^ scramble(word)
  return (Math.imul((h << 13) | (h >>> 19), 5) + (0xe6546b64 | 0)) | 0
}

/** @param rest the bytes after the last whole word. */
function finishHash(hash: number, rest: number, length: number): number {
  let h = hash ^ scramble(rest) ^ length
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return h ^ (h >>> 16)
}

/**
 * The hash that assigns a series to a shard.
 * It ignores `le` and `quantile`, so that all series of a classic histogram or summary are in the same shard, and a
 * replica tag, so that both servers of an HA pair write to the same log. That tag is a label with an empty name, which
 * says which of the two servers sent the series (replica-tag.ts).
 * The argument must contain exactly the canonical label bytes of the series.
 */
export function placementHash({ bytes, view, length: end }: ByteWriter): number {
  let h = 0
  let i = 0
  while (i < end) {
    const labelStart = i
    let length = bytes[i++]!
    if (length >= 0x80) {
      const more = readUvarintTail(bytes, i, length)
      length = more.value
      i = more.position
    }
    const nameStart = i
    // The name is empty, `le` or `quantile`
    const skip =
      length === 0 ||
      (length === 2 && bytes[nameStart] === 0x6c && bytes[nameStart + 1] === 0x65) ||
      (length === 8 && isQuantile(bytes, nameStart))
    i += length
    length = bytes[i++]!
    if (length >= 0x80) {
      const more = readUvarintTail(bytes, i, length)
      length = more.value
      i = more.position
    }
    i += length
    if (!skip) h = hashRange(view, labelStart, i, h)
  }
  return h >>> 0
}

function isQuantile(bytes: Uint8Array, at: number): boolean {
  for (let k = 0; k < 8; k++) if (bytes[at + k] !== quantile.charCodeAt(k)) return false
  return true
}
const quantile = 'quantile'

/** Reads the rest of a uvarint that has more than one byte. */
function readUvarintTail(bytes: Uint8Array, at: number, first: number): { value: number; position: number } {
  let value = first & 0x7f
  let scale = 128
  let position = at
  for (;;) {
    const byte = bytes[position++]!
    value += (byte & 0x7f) * scale
    if (byte < 0x80 || position >= bytes.length) return { value, position }
    scale *= 128
  }
}

/** End of the label that begins at `at`. */
export function labelEnd(bytes: Uint8Array, at: number): number {
  let i = at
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
