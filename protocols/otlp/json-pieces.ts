// Parses the JSON of a large OTLP request lazily, in pieces of about 32 KiB. All its objects together would take ten
// times the memory of the text, whereas those of one piece are soon garbage-collected.
//
// A small value is parsed at once. A large object or array stays text (`Unparsed`), and is split at its commas while
// the caller iterates over it.
import { PromhiveError } from '../../src/core/base/errors.ts'

const pieceBytes = 32 << 10
/** How deeply large values may be nested. The attributes of a data point are at level 10. */
const levelsMax = 20
const quote = 0x22
const comma = 0x2c
const colon = 0x3a
const backslash = 0x5c
const openBracket = 0x5b
const closeBracket = 0x5d
const openBrace = 0x7b
const closeBrace = 0x7d
const utf8 = new TextDecoder('utf-8')

/**
 * The length of each large object or array that has been scanned, by its offset in the buffer. Without it, each level
 * of nesting would scan the whole text again.
 */
type LargeLengths = Map<number, number>

const invalid = (reason: string): PromhiveError =>
  new PromhiveError('DECODE', `cannot read the request as JSON: ${reason}`)
/** Whether a byte may surround a value: white space, a control character, or a byte of UTF-8's byte order mark. */
const isSpace = (byte: number): boolean => byte <= 0x20 || byte === 0xef || byte === 0xbb || byte === 0xbf

/** Matches the end of a member's name and its value, if the value is an integer of 16 or more digits. */
const longIntegerMember = /(?<!\\)"\s*:\s*(-?\d{16,})(?=\s*[,}\]])/g
/** A quick test for the above. Most senders quote their times. */
const longInteger = /:\s*-?\d{16}/

function parse(text: string): unknown {
  try {
    // Times in nanoseconds have more digits than JavaScript's numbers can hold. Quoting them keeps all digits.
    return JSON.parse(longInteger.test(text) ? text.replace(longIntegerMember, '":"$1"') : text)
  } catch (thrown) {
    throw invalid((thrown as Error).message)
  }
}

/**
 * Returns a JSON value whose large objects and arrays may still be `Unparsed`, so callers must read it with `membersOf`
 * and `itemsOf`. All three functions throw PromhiveError DECODE.
 */
export function parseInPieces(bytes: Uint8Array, level = 0, largeLengths: LargeLengths = new Map()): unknown {
  const text = bytes.subarray(
    bytes.findIndex((byte) => !isSpace(byte)),
    bytes.findLastIndex((byte) => !isSpace(byte)) + 1,
  )
  const isObjectOrArray = text[0] === openBrace || text[0] === openBracket
  if (text.length <= pieceBytes || !isObjectOrArray) return parse(utf8.decode(text))
  if (level > levelsMax) throw invalid(`a value of ${text.length} bytes is nested more than ${levelsMax} levels deep`)
  return new Unparsed(text, level, largeLengths)
}

export const isUnparsed = (value: unknown): boolean => value instanceof Unparsed

export function isJsonObject(parsed: unknown): parsed is Readonly<Record<string, unknown>> {
  return typeof parsed === 'object' && parsed !== null && !Array.isArray(parsed)
}

/** Null unless the value is an object. */
export function membersOf(value: unknown): Iterable<[string, unknown]> | null {
  if (value instanceof Unparsed) return value.isArray ? null : value.pieces().flatMap((piece) => Object.entries(piece))
  return isJsonObject(value) ? Object.entries(value) : null
}

/** Null unless the value is an array. */
export function itemsOf(value: unknown): Iterable<unknown> | null {
  if (value instanceof Unparsed) return value.isArray ? value.pieces().flatMap((piece) => piece as unknown[]) : null
  return Array.isArray(value) ? value : null
}

/** A large object or array. */
class Unparsed {
  readonly isArray: boolean
  readonly #content: Uint8Array
  readonly #level: number
  readonly #largeLengths: LargeLengths

  constructor(text: Uint8Array, level: number, largeLengths: LargeLengths) {
    this.isArray = text[0] === openBracket
    this.#content = text.subarray(1, -1)
    this.#level = level
    this.#largeLengths = largeLengths
    if (text.at(-1) !== (this.isArray ? closeBracket : closeBrace))
      throw invalid('unexpected end of an object or array')
  }

  /**
   * Splits this object or array into smaller ones, in order. Each has either many small members or one large member.
   */
  *pieces(): Generator<object, undefined> {
    const content = this.#content
    // The members from `pieceStart` on have not been yielded yet
    let pieceStart = 0
    let memberStart = 0
    while (memberStart <= content.length) {
      const memberEnd = nextSeparator(content, memberStart, comma, this.#largeLengths)
      const isLargeMember = memberEnd - memberStart > pieceBytes
      const isPieceFull = memberEnd - pieceStart > pieceBytes
      if (isLargeMember) {
        // First the small members before it, without their last comma
        yield this.#parseMembers(content.subarray(pieceStart, Math.max(0, memberStart - 1)))
        yield this.#wrapLargeMember(content.subarray(memberStart, memberEnd))
        pieceStart = memberEnd + 1
      } else if (isPieceFull || memberEnd === content.length) {
        yield this.#parseMembers(content.subarray(pieceStart, memberEnd))
        pieceStart = memberEnd + 1
      }
      memberStart = memberEnd + 1
    }
  }

  #parseMembers(members: Uint8Array): object {
    return parse(this.isArray ? `[${utf8.decode(members)}]` : `{${utf8.decode(members)}}`) as object
  }

  /** Returns an object or array with only this member, whose value is again parsed lazily. */
  #wrapLargeMember(member: Uint8Array): object {
    if (this.isArray) return [parseInPieces(member, this.#level + 1, this.#largeLengths)]
    const colonOffset = nextSeparator(member, 0, colon, this.#largeLengths)
    // The name is parsed with a dummy value, which resolves its escapes
    const [name] = Object.keys(parse(`{${utf8.decode(member.subarray(0, colonOffset))}:0}`) as object)
    return { [name!]: parseInPieces(member.subarray(colonOffset + 1), this.#level + 1, this.#largeLengths) }
  }
}

/** For `nextSeparator`: where each open object or array begins. Deeper levels are not recorded. */
const openOffsets = new Int32Array(levelsMax)

/** The offset of the next separator outside of strings, objects and arrays; the length if there is none. */
function nextSeparator(text: Uint8Array, start: number, separator: number, largeLengths: LargeLengths): number {
  let depth = 0
  for (let i = start; i < text.length; i++) {
    const byte = text[i]
    if (byte === quote) {
      // Skip to the end of the string. A backslash escapes the byte after it
      i++
      while (i < text.length && text[i] !== quote) i += text[i] === backslash ? 2 : 1
    } else if (byte === openBrace || byte === openBracket) {
      const knownLength = depth === 0 ? largeLengths.get(text.byteOffset + i) : undefined
      if (knownLength !== undefined) i += knownLength - 1
      else openOffsets[depth++] = i
    } else if (byte === closeBrace || byte === closeBracket) {
      const openOffset = openOffsets[--depth] ?? i
      if (i - openOffset > pieceBytes) largeLengths.set(text.byteOffset + openOffset, i + 1 - openOffset)
    } else if (byte === separator && depth === 0) return i
  }
  if (depth !== 0) throw invalid('unexpected end of an object or array')
  return text.length
}
