// Decodes texts of expositions, and describes problems with their position.
import { PromhiveError } from '../../src/core/base/errors.ts'
import { hiddenCharacter } from '../../src/core/base/hidden-characters.ts'
import { quote } from '../../src/core/model/labels.ts'

const LF = 10
const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
const lenientUtf8 = new TextDecoder('utf-8', { ignoreBOM: true })

/** Converts each byte to one character. */
export function latin1Text(bytes: Uint8Array, start: number, end: number): string {
  let text = ''
  for (let i = start; i < end; i++) text += String.fromCharCode(bytes[i]!)
  return text
}

/** The number of lines and bytes before a part of a body. */
export type TextPlace = Readonly<{ line: number; offset: number }>
export const wholeBody: TextPlace = { line: 0, offset: 0 }

/** At most 64 bytes of the body in quotes, for messages. Invisible characters are escaped. */
export function quotedPart(bytes: Uint8Array, start: number, end: number): string {
  return quote(lenientUtf8.decode(bytes.subarray(start, Math.min(end, start + 64))))
}

/** A scrape error with line, offset and the text around the problem. */
export function scrapeProblem(
  problem: string,
  bytes: Uint8Array,
  entryStart: number,
  at: number,
  place = wholeBody,
): PromhiveError {
  let line = place.line + 1
  const offset = place.offset + at
  for (let i = bytes.indexOf(LF); i >= 0 && i < at; i = bytes.indexOf(LF, i + 1)) line++
  let end = Math.min(bytes.length, Math.max(at + 1, entryStart), entryStart + 200)
  while (end < bytes.length && (bytes[end]! & 0xc0) === 0x80) end++ // to the end of the character
  const excerpt = quote(lenientUtf8.decode(bytes.subarray(entryStart, end)))
  const lineEnd = bytes.indexOf(LF, at)
  const lineStart = at === 0 ? 0 : bytes.lastIndexOf(LF, at - 1) + 1
  // The whole line is searched for an invisible character, which the message then names as a likely cause
  const whole = lenientUtf8.decode(
    bytes.subarray(lineStart, Math.min(lineEnd < 0 ? bytes.length : lineEnd, lineStart + 10_000)),
  )
  return new PromhiveError(
    'SCRAPE',
    `${problem} while parsing: ${excerpt} (line ${line}, offset ${offset})${hiddenCharacter(whole)}`,
    {
      line,
      offset,
    },
  )
}

/**
 * Decodes bytes[start, end), quickly if the text is short and ASCII. Throws PromhiveError SCRAPE if the bytes are not
 * UTF-8.
 */
export function decodeText(bytes: Uint8Array, start: number, end: number): string {
  if (end - start < 24) {
    let text = ''
    let i = start
    for (; i < end; i++) {
      const c = bytes[i]!
      if (c >= 128) break
      text += String.fromCharCode(c)
    }
    if (i === end) return text
  }
  try {
    return strictUtf8.decode(bytes.subarray(start, end))
  } catch {
    throw scrapeProblem('text is not valid UTF-8', bytes, start, start)
  }
}

/** Like decodeText, but resolves `\\`, `\"` and `\n`; other backslashes are kept. */
export function decodeEscaped(bytes: Uint8Array, start: number, end: number): string {
  const text = decodeText(bytes, start, end)
  return text.includes('\\') ? text.replace(/\\([\\"n])/g, (_, c: string) => (c === 'n' ? '\n' : c)) : text
}
