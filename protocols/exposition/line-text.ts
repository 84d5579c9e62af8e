// Decodes texts of expositions, and describes problems with their position.
import { PromhiveError } from '../../src/core/base/errors.ts'
import { hiddenCharacter } from '../../src/core/base/hidden-characters.ts'
import { quote } from '../../src/core/model/labels.ts'

const LF = 10
const asciiMax = 127
/** The most bytes that a message quotes of a single token, and of an entry. */
const tokenExcerptBytes = 64
const entryExcerptBytes = 200
/** The most bytes of a line that are searched for an invisible character. */
const searchedBytesMax = 10_000
/** Below this length, a loop decodes ASCII faster than TextDecoder. */
const shortTextBytes = 24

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
  return quote(lenientUtf8.decode(bytes.subarray(start, Math.min(end, start + tokenExcerptBytes))))
}

/** Whether a byte of UTF-8 continues a character. */
const isContinuationByte = (byte: number): boolean => (byte & 0xc0) === 0x80

/** The line that contains an offset, or its first `searchedBytesMax` bytes. */
function lineAround(bytes: Uint8Array, offset: number): string {
  const start = offset === 0 ? 0 : bytes.lastIndexOf(LF, offset - 1) + 1
  const lineFeed = bytes.indexOf(LF, offset)
  const end = lineFeed < 0 ? bytes.length : lineFeed
  return lenientUtf8.decode(bytes.subarray(start, Math.min(end, start + searchedBytesMax)))
}

/** A scrape error with line, offset and the text around the problem. */
export function scrapeProblem(
  problem: string,
  bytes: Uint8Array,
  entryStart: number,
  problemOffset: number,
  place = wholeBody,
): PromhiveError {
  let line = place.line + 1
  const offset = place.offset + problemOffset
  for (let i = bytes.indexOf(LF); i >= 0 && i < problemOffset; i = bytes.indexOf(LF, i + 1)) line++

  // The excerpt reaches from the start of the entry to the end of the offending character
  const afterProblem = Math.max(problemOffset + 1, entryStart)
  let excerptEnd = Math.min(bytes.length, afterProblem, entryStart + entryExcerptBytes)
  while (excerptEnd < bytes.length && isContinuationByte(bytes[excerptEnd]!)) excerptEnd++
  const excerpt = quote(lenientUtf8.decode(bytes.subarray(entryStart, excerptEnd)))

  // An invisible character anywhere in the line is a likely cause, so the message names it
  const hint = hiddenCharacter(lineAround(bytes, problemOffset))
  const message = `${problem} while parsing: ${excerpt} (line ${line}, offset ${offset})${hint}`
  return new PromhiveError('SCRAPE', message, { line, offset })
}

/**
 * Decodes bytes[start, end), quickly if the text is short and ASCII. Throws PromhiveError SCRAPE if the bytes are not
 * UTF-8.
 */
export function decodeText(bytes: Uint8Array, start: number, end: number): string {
  if (end - start < shortTextBytes) {
    let text = ''
    let i = start
    for (; i < end; i++) {
      const byte = bytes[i]!
      if (byte > asciiMax) break
      text += String.fromCharCode(byte)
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
  return text.includes('\\') ? text.replace(/\\([\\"n])/g, (_, char: string) => (char === 'n' ? '\n' : char)) : text
}
