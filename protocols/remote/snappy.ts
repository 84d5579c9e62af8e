// The Snappy block format, which remote write and remote read use: no framing, no checksum.
//
//   ┌ uncompressed length <uvarint, 32 bits> │ element … ┐
//   element: tag byte, low 2 bits its kind
//     00 literal   length−1 in the upper 6 bits; 60..63: in the next 1..4 bytes (little-endian); then the bytes
//     01 copy      length 4..11 in bits 2..4, offset 11 bits: bits 5..7 and the next byte
//     10 copy      length 1..64 in the upper 6 bits, offset in the next 2 bytes
//     11 copy      the same with 4 bytes
//
// Source: google/snappy format_description.txt. This code is for hot paths and for all decoding: snappyjs allocates
// memory for every result, and does not check that a block holds as many bytes as it claims.
// test/unit/protocols/remote/snappy.test.ts compares the two.
import { PromhiveError } from '../../src/core/base/errors.ts'

/** The most output bytes per input byte: a 3-byte copy produces 64. A block that claims a larger output is invalid. */
const outputPerInputMax = 64 / 3

/**
 * Reads the length that the block claims, and checks it against the limit and against the block's size,
 * so that a false length allocates no memory.
 * @returns length: bytes after decoding; body: offset of the first element. Throws PromhiveError DECODE, or TOO_LARGE
 * above `bytesMax`.
 */
export function snappyLength(block: Uint8Array, bytesMax: number): { length: number; body: number } {
  let length = 0
  let scale = 1
  let at = 0
  for (;;) {
    if (at === block.length) throw corrupt(`ends inside its length, after ${at} bytes`)
    const byte = block[at++]!
    length += (byte & 0x7f) * scale
    if (byte < 0x80) break
    scale *= 128
    if (at === 5) throw corrupt('length is more than 32 bits')
  }
  if (length > 0xffffffff) throw corrupt('length is more than 32 bits')
  if (length > bytesMax) {
    throw new PromhiveError('TOO_LARGE', `snappy: decoded length ${length} exceeds limit ${bytesMax}`, {
      length,
      bytesMax,
    })
  }
  if (length > (block.length - at) * outputPerInputMax) {
    throw corrupt(`claims ${length} bytes, which ${block.length - at} bytes cannot hold`)
  }
  return { length, body: at }
}

/**
 * The additional bytes that `out` should have after the decoded length, so that eight bytes can be copied at a time up
 * to the end.
 */
export const decodeSlackBytes = 7

/**
 * Decodes a block into `out` from offset 0. `out` must have room for the claimed length and must not share memory with
 * `block`. Bytes of `out` after the length may be overwritten.
 * @returns the number of bytes written, always the claimed length. Throws PromhiveError DECODE if the block is corrupt.
 */
export function decodeSnappy(block: Uint8Array, body: number, length: number, out: Uint8Array): number {
  const end = block.length
  const from = new DataView(block.buffer, block.byteOffset, end)
  const to = new DataView(out.buffer, out.byteOffset, out.length)
  const wideSource = end - decodeSlackBytes // eight bytes may be read up to here …
  const wideTarget = out.length - decodeSlackBytes // … and written up to here
  const cursor = { read: 0, written: 0 }
  // In this file, `s` is the offset in the source, and `d` the offset in the destination
  let s = body
  let d = 0
  while (s < end) {
    cursor.read = s
    cursor.written = d
    decodeUsual(from, end, to, length, cursor)
    s = cursor.read
    d = cursor.written
    const tag = block[s++]!
    const kind = tag & 3
    let count: number
    let offset: number
    if (kind === 2) {
      if (s + 2 > end) throw corrupt(`ends inside a copy at offset ${s}`)
      count = (tag >>> 2) + 1
      offset = from.getUint16(s, true)
      s += 2
    } else if (kind === 0) {
      count = tag >>> 2
      if (count >= 60) {
        const extra = count - 59
        if (s + extra > end) throw corrupt(`ends inside a literal's length at offset ${s}`)
        count = 0
        for (let k = 0; k < extra; k++) count += block[s + k]! * 2 ** (8 * k)
        s += extra
      }
      count++
      if (count > end - s || count > length - d) {
        throw corrupt(`literal of ${count} bytes at offset ${s}: ${end - s} left, room for ${length - d}`)
      }
      if (count > 64) out.set(block.subarray(s, s + count), d)
      else if (s + count <= wideSource && d + count <= wideTarget) {
        for (let k = 0; k < count; k += 8) to.setBigInt64(d + k, from.getBigInt64(s + k, true), true)
      } else for (let k = 0; k < count; k++) out[d + k] = block[s + k]!
      s += count
      d += count
      continue
    } else if (kind === 1) {
      if (s >= end) throw corrupt(`ends inside a copy at offset ${s}`)
      count = ((tag >>> 2) & 7) + 4
      offset = ((tag >>> 5) << 8) | block[s++]!
    } else {
      if (s + 4 > end) throw corrupt(`ends inside a copy at offset ${s}`)
      count = (tag >>> 2) + 1
      offset = from.getUint32(s, true)
      s += 4
    }
    if (offset === 0 || offset > d || count > length - d) {
      throw corrupt(
        `copy of ${count} bytes from ${offset} back at offset ${s}: ${d} bytes so far, room for ${length - d}`,
      )
    }
    // a word may only repeat written bytes: if the offset is below eight, only `offset` bytes of each word are valid,
    // and the next word begins after them
    if (d + count <= wideTarget) {
      const step = Math.min(offset, 8)
      for (let k = 0; k < count; k += step) to.setBigInt64(d + k, to.getBigInt64(d - offset + k, true), true)
    } else for (let k = 0; k < count; k++) out[d + k] = out[d - offset + k]!
    d += count
  }
  if (d !== length) throw corrupt(`holds ${d} bytes and claims ${length}`)
  return d
}

/**
 * The fast path: decodes short literals and copies of written words, and advances the cursor. It stops before any other
 * element and near the end of either buffer, so at least one byte of the block is left. It moves a fixed number of
 * bytes, because the processor cannot predict the end of a loop. Later elements overwrite the surplus.
 */
function decodeUsual(
  from: DataView,
  end: number,
  to: DataView,
  length: number,
  cursor: { read: number; written: number },
): void {
  const readMax = end - 18
  const writtenMax = length - 64
  // `| 0` proves to V8 that the offsets are integers. Without it, the loop takes 1.7 times as long
  let s = cursor.read | 0
  let d = cursor.written | 0
  while (s <= readMax && d <= writtenMax) {
    const word = from.getInt32(s, true)
    const kind = word & 3
    const count = kind === 1 ? ((word >>> 2) & 7) + 4 : ((word >>> 2) & 63) + 1
    if (kind === 0) {
      if (count > 16) break
      copy16(from, s + 1, to, d)
      s += 1 + count
    } else {
      const offset = kind === 1 ? ((word & 0xe0) << 3) | ((word >>> 8) & 0xff) : (word >>> 8) & 0xffff
      if (kind === 3 || offset < 8 || offset > d) break
      const source = d - offset
      copy16(to, source, to, d)
      if (count > 16) {
        copy16(to, source + 16, to, d + 16)
        copy16(to, source + 32, to, d + 32)
        copy16(to, source + 48, to, d + 48)
      }
      s += 1 + kind
    }
    d += count
  }
  cursor.read = s
  cursor.written = d
}

/**
 * Copies two 8-byte words in turn, so the ranges may overlap if the target begins at least eight bytes after the
 * source. Optimized code creates no BigInt.
 */
const copy16 = (from: DataView, source: number, to: DataView, target: number): void => {
  to.setBigInt64(target, from.getBigInt64(source, true), true)
  to.setBigInt64(target + 8, from.getBigInt64(source + 8, true), true)
}

/** Decodes a whole block into new memory. */
export function unsnappy(block: Uint8Array, bytesMax: number): Uint8Array {
  const { length, body } = snappyLength(block, bytesMax)
  const out = new Uint8Array(length + decodeSlackBytes)
  decodeSnappy(block, body, length, out)
  return out.subarray(0, length)
}

function corrupt(why: string): PromhiveError {
  return new PromhiveError('DECODE', `snappy: corrupt input: block ${why}`)
}

const fragmentBytes = 65_536
const tableBits = 14
/** By the hash of four bytes: where they last occurred in the current fragment. */
const table = new Uint16Array(1 << tableBits)

/**
 * Encodes like the reference encoder: fragments of 64 KiB, greedy matches through a table of 4-byte hashes. Takes O(n).
 * The result has its own memory.
 */
export function encodeSnappy(bytes: Uint8Array): Uint8Array {
  const most = 32 + bytes.length + Math.ceil(bytes.length / 6)
  if (most > roomBytesMax) return encodeInto(bytes, new Uint8Array(most))
  // `room` is a reused buffer: allocating zeroed memory for each block would take a tenth of the encoding time
  if (most > room.length) room = new Uint8Array(Math.min(roomBytesMax, most * 2))
  return encodeInto(bytes, room).slice()
}

const roomBytesMax = 1 << 20
let room = new Uint8Array(0)

function encodeInto(bytes: Uint8Array, out: Uint8Array): Uint8Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  let d = 0
  let n = bytes.length
  while (n >= 0x80) {
    out[d++] = (n & 0x7f) | 0x80
    n = Math.floor(n / 128)
  }
  out[d++] = n
  for (let from = 0; from < bytes.length; from += fragmentBytes) {
    d = encodeFragment(bytes, view, from, Math.min(bytes.length, from + fragmentBytes), out, d)
  }
  return out.subarray(0, d)
}

const slotOf = (word: number): number => Math.imul(word, 0x1e35a7bd) >>> (32 - tableBits)

function encodeFragment(
  src: Uint8Array,
  view: DataView,
  from: number,
  to: number,
  out: Uint8Array,
  at: number,
): number {
  if (to - from < 17) return putLiteral(src, from, to, out, at)
  table.fill(0)
  let d = at
  let literal = from
  let s = from + 1
  const last = to - 15 // so that 4-byte loads and the next probe stay inside
  let skip = 32
  while (s <= last) {
    const word = view.getInt32(s, true)
    const slot = slotOf(word)
    const candidate = from + table[slot]!
    table[slot] = s - from
    if (candidate >= s || view.getInt32(candidate, true) !== word) {
      s += skip++ >>> 5 // steps become larger while nothing matches
      continue
    }
    if (s > literal) d = putLiteral(src, literal, s, out, d)
    const back = s - candidate
    s += 4
    while (
      s + 8 <= to &&
      view.getInt32(s, true) === view.getInt32(s - back, true) &&
      view.getInt32(s + 4, true) === view.getInt32(s + 4 - back, true)
    )
      s += 8
    while (s < to && src[s] === src[s - back]) s++
    d = putCopy(back, s - candidate - back, out, d)
    literal = s
    skip = 32
    if (s <= last) table[slotOf(view.getInt32(s - 1, true))] = s - 1 - from
  }
  return putLiteral(src, literal, to, out, d)
}

function putLiteral(src: Uint8Array, from: number, to: number, out: Uint8Array, at: number): number {
  const n = to - from - 1
  let d = at
  if (n < 0) return d
  if (n < 60) out[d++] = n << 2
  else if (n < 256) {
    out[d++] = 60 << 2
    out[d++] = n
  } else {
    out[d++] = 61 << 2
    out[d++] = n & 0xff
    out[d++] = n >>> 8
  }
  if (n < 64) for (let i = from; i < to; i++) out[d++] = src[i]!
  else {
    out.set(src.subarray(from, to), d)
    d += n + 1
  }
  return d
}

function putCopy(offset: number, length: number, out: Uint8Array, at: number): number {
  let d = at
  let left = length
  while (left > 0) {
    // the rest must be at least 4, the shortest copy
    const n = left > 68 ? 64 : left > 64 ? left - 4 : left
    if (n >= 4 && n < 12 && offset < 2048) {
      out[d++] = ((offset >>> 8) << 5) | ((n - 4) << 2) | 1
      out[d++] = offset & 0xff
    } else {
      out[d++] = ((n - 1) << 2) | 2
      out[d++] = offset & 0xff
      out[d++] = offset >>> 8
    }
    left -= n
  }
  return d
}
