// Names of blocks. A ULID has 48 bits for the time and 80 other bits, in 26 letters of Crockford's base 32.
// Here the other bits are a hash of the block's sources. So nodes that cut or compact the same data give the block the
// same name, and so does a node that repeats this after a crash.
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { hashBytes } from '../../../core/model/label-bytes.ts'

const alphabet = '0123456789ABCDEFGHJKMNPQRSTVWXYZ'

const timeLetters = 10
const timeMsMax = 2 ** 48 - 1
/** A block of late samples has a log offset after its time, and then its shard. */
const offsetLetters = 10
const shardLetters = 2
/** The letters that determine which of two overlapping blocks wins. */
const precedenceLetters = timeLetters + offsetLetters
/** For ULIDs of which only letters of the hash are used. */
const anyTimeMs = 0
/** Multiples of this number are the seeds of the hashes. */
const seedStep = 0x9e3779b9

export function isUlid(text: string): boolean {
  return /^[0-7][0-9A-HJKMNP-TV-Z]{25}$/.test(text)
}

/** The time in the first ten letters, in ms. */
export function ulidTimeMs(ulid: string): number {
  let time = 0
  for (const letter of ulid.slice(0, timeLetters)) time = time * 32 + alphabet.indexOf(letter)
  return time
}

/** Writes a number in this many letters, so that names are sorted like the numbers. */
function toLetters(number: number, count: number): string {
  let out = ''
  let remaining = Math.min(Math.max(0, Math.floor(number)), 32 ** count - 1)
  for (let i = 0; i < count; i++) {
    out = alphabet[remaining % 32]! + out
    remaining = Math.floor(remaining / 32)
  }
  return out
}

/** @param identity distinguishes the block from others with the same time. */
export function ulidFrom(timeMs: number, identity: string): string {
  let out = toLetters(Math.min(timeMs, timeMsMax), timeLetters)
  const bytes = utf8Bytes(identity)
  // Four hashes with different seeds give four letters each, of 5 bits a letter
  for (let part = 0; part < 4; part++) {
    const hash = hashBytes(bytes, 0, bytes.length, seedStep * (part + 1))
    for (let i = 0; i < 4; i++) out += alphabet[(hash >>> (i * 5)) & 31]
  }
  return out
}

/**
 * The name of a block that a shard cuts from its head.
 * @param kind distinguishes blocks that may be cut from the same window: samples in order, stale series.
 * @param sequence distinguishes repeated cuts of the same kind and window, such as by their log offset.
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
  const time = toLetters(windowEndMs, timeLetters)
  const hashLetters = ulidFrom(anyTimeMs, `${windowStartMs} out of order`).slice(-4)
  return time + toLetters(offset, offsetLetters) + toLetters(shard, shardLetters) + hashLetters
}

/**
 * A new name for a copy of a block. It keeps the letters that determine the block's precedence over overlapping blocks.
 * The remaining ones become a hash of `identity`.
 */
export function derivedUlid(ulid: string, identity: string): string {
  const hashLetters = ulidFrom(anyTimeMs, `${ulid} ${identity}`).slice(precedenceLetters)
  return ulid.slice(0, precedenceLetters) + hashLetters
}

/** The name to try next for a block whose name is taken. It has the same precedence. */
export function nextUlid(takenUlid: string): string {
  return derivedUlid(takenUlid, '')
}

/** A block's place in the log: the letters of the offset in a name from `lateBlockUlid`. They sort like offsets. */
export function logPlaceOf(lateUlid: string): string {
  return lateUlid.slice(timeLetters, precedenceLetters)
}

/** In the name of a block, in place of a log offset. It makes the block's samples win over all late samples. */
export const offsetBeforeLog = 0

/** What `logPlaceOf` returns for imported and repaired blocks, which are not from the log. */
export const beforeAllPlaces = toLetters(offsetBeforeLog, offsetLetters)

/** Comes after every `logPlaceOf`. */
export const afterAllPlaces = '~'

/** The name of a block that is compacted from others. */
export function compactedUlid(maxTimeMs: number, parents: readonly string[]): string {
  return ulidFrom(maxTimeMs, `compacted ${[...parents].sort().join(' ')}`)
}
