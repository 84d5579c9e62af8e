// Decodes quoted strings of PromQL.

import { quote } from '../../core/model/labels.ts'

const simpleEscapes: Readonly<Record<string, string>> = {
  a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v', '\\': '\\', "'": "'", '"': '"',
} // prettier-ignore

/** A byte that is no part of a valid character becomes the lone surrogate with this code plus the byte. */
const invalidByteBase = 0xdc00

/**
 * The value of a string literal that the lexer has accepted, with its quotes: '…' and "…" have escapes, `…` has none.
 * `\xff` and `\377` are bytes, which are decoded as UTF-8. A byte that is no part of a valid character becomes a lone
 * surrogate, U+DC80…U+DCFF. The value is then not well-formed, so it is refused as a label name or value, and it prints
 * as `\xff` again.
 * @see prometheus/util/strutil Unquote
 */
export function unquoteString(literal: string): string {
  const inner = literal.slice(1, -1)
  if (literal[0] === '`' || !inner.includes('\\')) return inner

  // The groups are the digits of \xff, \377, \uffff and \Uffffffff, and the character of any other escape
  const escape = /\\(?:x([0-9a-fA-F]{2})|([0-7]{3})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([\s\S]))/g
  let bytes: number[] = []
  let out = ''
  let offset = 0
  const flushBytes = (): void => {
    if (bytes.length > 0) out += decodeBytes(bytes)
    bytes = []
  }
  for (let match = escape.exec(inner); match !== null; match = escape.exec(inner)) {
    const [, hex, octal, shortUnicode, longUnicode, simple] = match
    // Neighbouring bytes may form one character, so they are collected until something else follows
    const isByte = hex !== undefined || octal !== undefined
    const followsPlainText = match.index > offset
    if (followsPlainText || !isByte) flushBytes()
    out += inner.slice(offset, match.index)
    offset = escape.lastIndex

    if (hex !== undefined) bytes.push(parseInt(hex, 16))
    else if (octal !== undefined) bytes.push(parseInt(octal, 8) & 0xff)
    else if (simple !== undefined) out += simpleEscapes[simple] ?? simple
    else out += String.fromCodePoint(parseInt(shortUnicode ?? longUnicode!, 16))
  }
  flushBytes()
  return out + inner.slice(offset)
}

function decodeBytes(bytes: readonly number[]): string {
  let out = ''
  for (let offset = 0; offset < bytes.length;) {
    const length = sequenceLength(bytes[offset]!)
    const char = length === null ? null : decodeSequence(bytes.slice(offset, offset + length))
    out += char ?? String.fromCharCode(invalidByteBase + bytes[offset]!)
    offset += char === null ? 1 : length!
  }
  return out
}

/** Number of bytes of a UTF-8 character, from its first byte; null if no character begins with this byte. */
function sequenceLength(firstByte: number): number | null {
  if (firstByte < 0x80) return 1
  if (firstByte < 0xc2) return null
  if (firstByte < 0xe0) return 2
  if (firstByte < 0xf0) return 3
  return firstByte < 0xf5 ? 4 : null
}

function decodeSequence(bytes: readonly number[]): string | null {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(Uint8Array.from(bytes))
  } catch {
    return null
  }
}

/** A character as Go's %q prints it: `'a'`, `'\''`, `'\n'`, `'�'` for the end of the text (null). */
export function quoteChar(char: string | null): string {
  if (char === null) return "'\ufffd'"
  if (char === "'") return "'\\''"
  if (char === '"') return `'"'`
  return `'${quote(char).slice(1, -1)}'`
}

/** A character as Go's %#U prints it: `U+0027 '''`. */
export function describeCodePoint(char: string): string {
  const code = char.codePointAt(0)!
  const name = `U+${code.toString(16).toUpperCase().padStart(4, '0')}`
  return isPrintable(char) ? `${name} '${char}'` : name
}

/** Letters, marks, numbers, punctuation, symbols and the space. */
function isPrintable(char: string): boolean {
  return /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u.test(char)
}
