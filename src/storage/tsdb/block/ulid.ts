// Names of blocks. A ULID has 48 bits for the time and 80 other bits, in 26 letters of Crockford's base 32.
// Here the other bits are a hash of the block's sources. So nodes that cut or compact the same data give the block the
// same name, and so does a node that repeats this after a crash.
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { hashBytes } from '../../../core/model/label-bytes.ts'

const alphabet = '0123456789ABCDEFGHJKMNPQRSTVWXYZ'

export function isUlid(text: string): boolean {
  return /^[0-7][0-9A-HJKMNP-TV-Z]{25}$/.test(text)
}

/** The time in the first ten letters, in ms. */
export function ulidTimeMs(ulid: string): number {
  let time = 0
  for (const letter of ulid.slice(0, 10)) time = time * 32 + alphabet.indexOf(letter)
  return time
}

/** Writes a number in this many letters, so that names are sorted like the numbers. */
function letters(number: number, count: number): string {
  let out = ''
  let left = Math.min(Math.max(0, Math.floor(number)), 32 ** count - 1)
  for (let i = 0; i < count; i++) {
    out = alphabet[left % 32]! + out
    left = Math.floor(left / 32)
  }
  return out
}

/** @param identity distinguishes the block from others with the same time. */
export function ulidFrom(timeMs: number, identity: string): string {
  let out = letters(Math.min(timeMs, 2 ** 48 - 1), 10)
  const bytes = utf8Bytes(identity)
  // Four hashes with different seeds give four letters each, of 5 bits a letter
  for (let part = 0; part < 4; part++) {
    const hash = hashBytes(bytes, 0, bytes.length, 0x9e3779b9 * (part + 1))
    for (let i = 0; i < 4; i++) out += alphabet[(hash >>> (i * 5)) & 31]
  }
  return out
}

/**
 * The name of a block that a shard cuts from its head.
 * @param kind distinguishes blocks that may be cut from the same window: samples in order, stale series.
 * @param sequence how often a block of this kind has been cut.
 */
export function blockUlid(
  shard: number,
  windowStartMs: number,
  windowEndMs: number,
  kind: string,
  sequence: number,
): string {
  return ulidFrom(windowEndMs, `head ${shard} ${windowStartMs} ${windowEndMs} ${kind} ${sequence}`)
}

/**
 * The name of a block with the late samples up to the record at `offset`. Names follow the order of the log: of two
 * samples with the same time, the first one counts.
 * Its letters are: 10 for the end of the window, 10 for the offset, 2 for the shard, and 4 of a hash.
 */
export function lateBlockUlid(shard: number, windowStartMs: number, windowEndMs: number, offset: number): string {
  const time = letters(windowEndMs, 10)
  const rest = ulidFrom(0, `${windowStartMs} out of order`).slice(-4)
  return time + letters(offset, 10) + letters(shard, 2) + rest
}

/**
 * A new name for a copy of a block. It keeps the letters that determine the block's precedence over overlapping blocks.
 * Those are the first 20; the last 6 become a hash of `identity`.
 */
export function derivedUlid(ulid: string, identity: string): string {
  return ulid.slice(0, 20) + ulidFrom(0, `${ulid} ${identity}`).slice(20)
}

/** The ten letters with the log offset in a name from `lateBlockUlid`. They sort like the offsets. */
export function logPlaceOf(lateUlid: string): string {
  return lateUlid.slice(10, 20)
}

/** What `logPlaceOf` returns for imported and repaired blocks, which are not from the log. */
export const beforeAllPlaces = letters(0, 10)

/** Comes after every `logPlaceOf`. */
export const afterAllPlaces = '~'

/** The name of a block that is compacted from others. */
export function compactedUlid(maxTimeMs: number, parents: readonly string[]): string {
  return ulidFrom(maxTimeMs, `compacted ${[...parents].sort().join(' ')}`)
}
