// Decodes text files of users. Editors on Windows and old spreadsheets may save other encodings than UTF-8.
// An encoding that is named by a byte-order mark is decoded. Without a mark, the text must be UTF-8, because guessing
// could change it.
import { invalidUtf8 } from './byte-ranges.ts'
import { PromhiveError } from './errors.ts'

const utf8 = new TextDecoder('utf-8', { fatal: true })
const lineFeed = 0x0a
const carriageReturn = 0x0d

/**
 * Decodes UTF-8, or UTF-16 with a byte-order mark. The result has no mark.
 * @throws PromhiveError CONFIG_INVALID with `line` and `column` of the first invalid bytes.
 */
export function decodeText(bytes: Uint8Array): string {
  const utf16Text = decodeUtf16(bytes)
  if (utf16Text !== null) return utf16Text
  try {
    return utf8.decode(bytes)
  } catch {
    const invalidOffset = invalidUtf8(bytes, 0, bytes.length)
    const before = bytes.subarray(0, invalidOffset)
    const lineStart = Math.max(before.lastIndexOf(lineFeed), before.lastIndexOf(carriageReturn)) + 1
    const line = utf8.decode(before).split(/\r\n?|\n/).length
    const column = utf8.decode(before.subarray(lineStart)).length + 1
    throw new PromhiveError(
      'CONFIG_INVALID',
      `invalid UTF-8 (byte 0x${bytes[invalidOffset]!.toString(16)}): save the file as UTF-8`,
      { line, column },
    )
  }
}

/** Encodes the new text of a file like its `original` content, with the same byte-order mark. The default is UTF-8. */
export function encodeTextLike(original: Uint8Array | null, text: string): Uint8Array {
  const marked = `\ufeff${text}`
  const encoding = original && markedEncoding(original)
  if (encoding === 'utf-16le') return Buffer.from(marked, 'utf16le')
  if (encoding === 'utf-16be') return Buffer.from(marked, 'utf16le').swap16()
  const hasUtf8Mark = original?.[0] === 0xef && original[1] === 0xbb && original[2] === 0xbf
  return Buffer.from(hasUtf8Mark ? marked : text)
}

/** Decodes a file with JSON. */
export const decodeJsonText = (bytes: Uint8Array): string => decodeUtf16(bytes) ?? decodeUtf8LikeGo(bytes)

/** Replaces each invalid byte by U+FFFD. TextDecoder gives fewer of them, and so other labels than Prometheus has. */
export function decodeUtf8LikeGo(bytes: Uint8Array): string {
  try {
    return utf8.decode(bytes)
  } catch {
    // Invalid bytes are replaced one by one
  }
  const parts: string[] = []
  for (let from = 0; from < bytes.length;) {
    const invalidOffset = invalidUtf8(bytes, from, bytes.length)
    parts.push(utf8.decode(bytes.subarray(from, invalidOffset)))
    if (invalidOffset < bytes.length) parts.push('\ufffd')
    from = invalidOffset + 1
  }
  return parts.join('')
}

/** Parses JSON like Go: a half of a surrogate pair becomes U+FFFD. Throws the errors of JSON.parse. */
export function parseJsonText(text: string): unknown {
  const value: unknown = JSON.parse(text)
  const hasEscapedSurrogate = /\\u[dD][89a-fA-F]/.test(text)
  return hasEscapedSurrogate ? replaceLoneSurrogates(value) : value
}

function replaceLoneSurrogates(value: unknown): unknown {
  if (typeof value === 'string') return value.toWellFormed()
  if (Array.isArray(value)) return value.map(replaceLoneSurrogates)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [key.toWellFormed(), replaceLoneSurrogates(inner)]),
  )
}

/** The variant of UTF-16 that a byte-order mark names; null without such a mark. */
function markedEncoding(bytes: Uint8Array): string | null {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return 'utf-16le'
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return 'utf-16be'
  return null
}

/** Null without the byte-order mark of UTF-16. */
export function decodeUtf16(bytes: Uint8Array): string | null {
  const encoding = markedEncoding(bytes)
  if (encoding === null) return null
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes)
  } catch (thrown) {
    throw new PromhiveError(
      'CONFIG_INVALID',
      `invalid ${encoding.toUpperCase()}, which its byte-order mark names: save the file as UTF-8`,
      {},
      thrown,
    )
  }
}
