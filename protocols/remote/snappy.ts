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
import { finishSteps, type Steps } from '../../src/core/base/steps.ts'

// The kinds of elements. A copy is named after the number of bytes that follow its tag.
const literalKind = 0
const copy1Kind = 1
const copy2Kind = 2
const copy4Kind = 3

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
  const wordReadEnd = end - decodeSlackBytes // eight bytes may be read up to here …
  const wordWriteEnd = out.length - decodeSlackBytes // … and written up to here
  const cursor = { read: 0, written: 0 }
  // In this file, `s` is the offset in the source, and `d` the offset in the destination
  let s = body
  let d = 0
  while (s < end) {
    cursor.read = s
    cursor.written = d
    decodeShortElements(from, end, to, length, cursor)
    s = cursor.read
    d = cursor.written

    // Decodes the one element at which the fast path has stopped
    const tag = block[s++]!
    const kind = tag & 3
    let count: number
    let offset: number
    if (kind === copy2Kind) {
      if (s + 2 > end) throw corrupt(`ends inside a copy at offset ${s}`)
      count = (tag >>> 2) + 1
      offset = from.getUint16(s, true)
      s += 2
    } else if (kind === literalKind) {
      count = tag >>> 2
      if (count >= 60) {
        const lengthBytes = count - 59
        if (s + lengthBytes > end) throw corrupt(`ends inside a literal's length at offset ${s}`)
        count = 0
        for (let k = 0; k < lengthBytes; k++) count += block[s + k]! * 2 ** (8 * k)
        s += lengthBytes
      }
      count++
      if (count > end - s || count > length - d) {
        throw corrupt(`literal of ${count} bytes at offset ${s}: ${end - s} left, room for ${length - d}`)
      }
      if (count > 64) out.set(block.subarray(s, s + count), d)
      else if (s + count <= wordReadEnd && d + count <= wordWriteEnd) {
        for (let k = 0; k < count; k += 8) to.setBigInt64(d + k, from.getBigInt64(s + k, true), true)
      } else for (let k = 0; k < count; k++) out[d + k] = block[s + k]!
      s += count
      d += count
      continue
    } else if (kind === copy1Kind) {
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
    // A copy may overlap its source. If the offset is below eight, only `offset` bytes of each 8-byte word have been
    // written yet, so the next word begins after those.
    if (d + count <= wordWriteEnd) {
      const step = Math.min(offset, 8)
      for (let k = 0; k < count; k += step) to.setBigInt64(d + k, to.getBigInt64(d - offset + k, true), true)
    } else for (let k = 0; k < count; k++) out[d + k] = out[d - offset + k]!
    d += count
  }
  if (d !== length) throw corrupt(`holds ${d} bytes and claims ${length}`)
  return d
}

/**
 * The fast path: decodes literals of up to 16 bytes and copies from at least 8 bytes back, and advances the cursor. It
 * stops before any other element and near the end of either buffer, so at least one byte of the block is left. It moves
 * 16 or 64 bytes whatever an element's length, because the processor cannot predict the end of a loop. Later elements
 * overwrite the surplus.
 */
function decodeShortElements(
  from: DataView,
  end: number,
  to: DataView,
  length: number,
  cursor: { read: number; written: number },
): void {
  // Leaves room to read a tag, 16 bytes and the next tag, and to write the longest copy
  const readMax = end - 18
  const writtenMax = length - 64
  // `| 0` proves to V8 that the offsets are integers. Without it, the loop takes 1.7 times as long
  let s = cursor.read | 0
  let d = cursor.written | 0
  while (s <= readMax && d <= writtenMax) {
    // The lowest byte of the word is the tag. The head of this file shows its bits.
    const word = from.getInt32(s, true)
    const kind = word & 3
    const count = kind === copy1Kind ? ((word >>> 2) & 7) + 4 : ((word >>> 2) & 63) + 1
    if (kind === literalKind) {
      if (count > 16) break
      copy16(from, s + 1, to, d)
      s += 1 + count
    } else {
      const offset = kind === copy1Kind ? ((word & 0xe0) << 3) | ((word >>> 8) & 0xff) : (word >>> 8) & 0xffff
      if (kind === copy4Kind || offset < 8 || offset > d) break
      const source = d - offset
      copy16(to, source, to, d)
      if (count > 16) {
        copy16(to, source + 16, to, d + 16)
        copy16(to, source + 32, to, d + 32)
        copy16(to, source + 48, to, d + 48)
      }
      s += 1 + kind // these two kinds equal the number of bytes after the tag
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
/** A shorter fragment is written as one literal. */
const searchedBytesMin = 17
const tableBits = 14
/** By the hash of four bytes: where they last occurred in the current fragment. */
const lastPositions = new Uint16Array(1 << tableBits)

/**
 * Encodes like the reference encoder: fragments of 64 KiB, greedy matches through a table of 4-byte hashes. Takes O(n).
 * The result has its own memory.
 */
export function encodeSnappy(bytes: Uint8Array): Uint8Array {
  const roomBytes = encodedBytesMax(bytes)
  if (roomBytes > scratchBytesMax) return finishSteps(encodeSnappySteps(bytes))
  // `scratch` is reused, because allocating zeroed memory for each block would take a tenth of the encoding time
  if (roomBytes > scratch.length) scratch = new Uint8Array(Math.min(scratchBytesMax, roomBytes * 2))
  return finishSteps(encodeInto(bytes, scratch)).slice()
}

/** Like `encodeSnappy`, for blocks of many megabytes. */
export function encodeSnappySteps(bytes: Uint8Array): Steps<Uint8Array> {
  return encodeInto(bytes, new Uint8Array(encodedBytesMax(bytes)))
}

/** The reference encoder's bound for the size of its output. */
const encodedBytesMax = ({ length }: Uint8Array): number => 32 + length + Math.ceil(length / 6)

const scratchBytesMax = 1 << 20
let scratch = new Uint8Array(0)

function* encodeInto(bytes: Uint8Array, out: Uint8Array): Steps<Uint8Array> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  let d = 0
  // The uncompressed length, as a uvarint
  let remaining = bytes.length
  while (remaining >= 0x80) {
    out[d++] = (remaining & 0x7f) | 0x80
    remaining = Math.floor(remaining / 128)
  }
  out[d++] = remaining
  for (let from = 0; from < bytes.length; from += fragmentBytes) {
    if (from > 0) yield
    d = encodeFragment(bytes, view, from, Math.min(bytes.length, from + fragmentBytes), out, d)
  }
  return out.subarray(0, d)
}

const hashSlot = (word: number): number => Math.imul(word, 0x1e35a7bd) >>> (32 - tableBits)

/** Encodes src[from, to) at out[at], and returns the offset after it, as `putLiteral` and `putCopy` do. */
function encodeFragment(
  src: Uint8Array,
  view: DataView,
  from: number,
  to: number,
  out: Uint8Array,
  at: number,
): number {
  if (to - from < searchedBytesMin) return putLiteral(src, from, to, out, at)
  lastPositions.fill(0)
  let d = at
  let literalStart = from
  let s = from + 1
  const searchEnd = to - 15 // so that 4-byte loads and the next probe stay inside
  // While nothing matches, the step through the source grows by one byte after every 32 misses
  let skip = 32
  while (s <= searchEnd) {
    const word = view.getInt32(s, true)
    const slot = hashSlot(word)
    const candidate = from + lastPositions[slot]!
    lastPositions[slot] = s - from
    if (candidate >= s || view.getInt32(candidate, true) !== word) {
      s += skip++ >>> 5
      continue
    }

    // Four bytes match. Writes the literal before them, and extends the match by eight bytes at a time, then by one.
    if (s > literalStart) d = putLiteral(src, literalStart, s, out, d)
    const distance = s - candidate
    s += 4
    while (
      s + 8 <= to &&
      view.getInt32(s, true) === view.getInt32(s - distance, true) &&
      view.getInt32(s + 4, true) === view.getInt32(s + 4 - distance, true)
    )
      s += 8
    while (s < to && src[s] === src[s - distance]) s++
    const matchStart = candidate + distance
    d = putCopy(distance, s - matchStart, out, d)

    literalStart = s
    skip = 32
    if (s <= searchEnd) lastPositions[hashSlot(view.getInt32(s - 1, true))] = s - 1 - from
  }
  return putLiteral(src, literalStart, to, out, d)
}

function putLiteral(src: Uint8Array, from: number, to: number, out: Uint8Array, at: number): number {
  // The tag holds the length − 1. The values 60 and 61 mean that it is in the next one or two bytes.
  const encodedLength = to - from - 1
  let d = at
  if (encodedLength < 0) return d
  if (encodedLength < 60) out[d++] = encodedLength << 2
  else if (encodedLength < 256) {
    out[d++] = 60 << 2
    out[d++] = encodedLength
  } else {
    out[d++] = 61 << 2
    out[d++] = encodedLength & 0xff
    out[d++] = encodedLength >>> 8
  }
  if (encodedLength < 64) for (let i = from; i < to; i++) out[d++] = src[i]!
  else {
    out.set(src.subarray(from, to), d)
    d += encodedLength + 1
  }
  return d
}

function putCopy(offset: number, length: number, out: Uint8Array, at: number): number {
  let d = at
  let remaining = length
  while (remaining > 0) {
    // One element copies at most 64 bytes, and must leave either nothing or at least 4, the shortest copy
    let count = remaining
    if (remaining > 68) count = 64
    else if (remaining > 64) count = remaining - 4

    const fitsCopy1 = count >= 4 && count < 12 && offset < 2048
    if (fitsCopy1) {
      out[d++] = ((offset >>> 8) << 5) | ((count - 4) << 2) | copy1Kind
      out[d++] = offset & 0xff
    } else {
      out[d++] = ((count - 1) << 2) | copy2Kind
      out[d++] = offset & 0xff
      out[d++] = offset >>> 8
    }
    remaining -= count
  }
  return d
}
