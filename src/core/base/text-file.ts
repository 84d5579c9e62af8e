// Decodes text files of users. Editors on Windows and old spreadsheets may save other encodings than UTF-8.
// An encoding that is named by a byte-order mark is decoded. Without a mark, the text must be UTF-8, because guessing
// could change it.
import { invalidUtf8 } from './byte-ranges.ts'
import { PromhiveError } from './errors.ts'

const utf8 = new TextDecoder('utf-8', { fatal: true })

/**
 * Decodes UTF-8, or UTF-16 with a byte-order mark. The result has no mark.
 * @throws PromhiveError CONFIG_INVALID with `line` and `column` of the first invalid bytes.
 */
export function decodeText(bytes: Uint8Array): string {
  const wide = decodeUtf16(bytes)
  if (wide !== null) return wide
  try {
    return utf8.decode(bytes)
  } catch {
    const at = invalidUtf8(bytes, 0, bytes.length)
    const before = bytes.subarray(0, at)
    const lineStart = Math.max(before.lastIndexOf(0x0a), before.lastIndexOf(0x0d)) + 1
    const line = utf8.decode(before).split(/\r\n?|\n/).length
    const column = utf8.decode(before.subarray(lineStart)).length + 1
    throw new PromhiveError(
      'CONFIG_INVALID',
      `invalid UTF-8 (byte 0x${bytes[at]!.toString(16)}): save the file as UTF-8`,
      { line, column },
    )
  }
}

/** Decodes JSON. Like Go, replaces each invalid byte by U+FFFD. */
export function decodeJsonText(bytes: Uint8Array): string {
  const wide = decodeUtf16(bytes)
  if (wide !== null) return wide
  try {
    return utf8.decode(bytes)
  } catch {
    // Invalid bytes are replaced one by one
  }
  const parts: string[] = []
  for (let from = 0; from < bytes.length;) {
    const bad = invalidUtf8(bytes, from, bytes.length)
    parts.push(utf8.decode(bytes.subarray(from, bad)))
    if (bad < bytes.length) parts.push('\ufffd')
    from = bad + 1
  }
  return parts.join('')
}

/** Parses JSON like Go: a half of a surrogate pair becomes U+FFFD. Throws the errors of JSON.parse. */
export function parseJsonText(text: string): unknown {
  const value: unknown = JSON.parse(text)
  return /\\u[dD][89a-fA-F]/.test(text) ? wellFormed(value) : value
}

function wellFormed(value: unknown): unknown {
  if (typeof value === 'string') return value.toWellFormed()
  if (Array.isArray(value)) return value.map(wellFormed)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key.toWellFormed(), wellFormed(inner)]))
}

/** Null without the byte-order mark of UTF-16. */
export function decodeUtf16(bytes: Uint8Array): string | null {
  const name =
    bytes[0] === 0xff && bytes[1] === 0xfe ? 'utf-16le' : bytes[0] === 0xfe && bytes[1] === 0xff ? 'utf-16be' : null
  if (name === null) return null
  try {
    return new TextDecoder(name, { fatal: true }).decode(bytes)
  } catch (thrown) {
    throw new PromhiveError(
      'CONFIG_INVALID',
      `invalid ${name.toUpperCase()}, which its byte-order mark names: save the file as UTF-8`,
      {},
      thrown,
    )
  }
}
