import { expect, it } from 'vitest'
import { decodeJsonText, decodeText } from '../../../../src/core/base/text-file.ts'

const text = 'café – 🐝 "Zürich"\r\n'
const utf16 = (bigEndian: boolean): Uint8Array => {
  const bytes = Buffer.from(`\ufeff${text}`, 'utf16le')
  return bigEndian ? bytes.swap16() : bytes
}

it.each<[string, Uint8Array]>([
  ['UTF-8', Buffer.from(text)],
  ['UTF-8 with a mark', Buffer.from(`\ufeff${text}`)],
  ['UTF-16 with a mark', utf16(false)],
  ['UTF-16 with a mark, big end first', utf16(true)],
])('%s', (_, bytes) => {
  expect([decodeText(bytes), decodeJsonText(bytes)]).toEqual([text, text])
})

// In JSON, each byte that is no text is shown as one U+FFFD, as in Go
it.each<[string, number, number, string]>([
  { name: 'Latin-1', latin1: 'a\nb: caf\xe9\n', line: 2, column: 7, shown: 'a\nb: caf\ufffd\n' },
  { name: 'a lone continuation byte', latin1: '\xc3\xa9\r\x80', line: 2, column: 1, shown: 'é\r\ufffd' },
  { name: 'a character cut by the end', latin1: '\xc3\xa9\xe2\x82', line: 1, column: 2, shown: 'é\ufffd\ufffd' },
  { name: 'a character cut by another', latin1: '\xe2\x82a', line: 1, column: 1, shown: '\ufffd\ufffda' },
  { name: 'an overlong form', latin1: '\xc0\xaf', line: 1, column: 1, shown: '\ufffd\ufffd' },
  { name: 'a surrogate', latin1: '\xed\xa0\x80', line: 1, column: 1, shown: '\ufffd\ufffd\ufffd' },
  {
    name: 'a code point beyond Unicode',
    latin1: '\xf4\x90\x80\x80',
    line: 1,
    column: 1,
    shown: '\ufffd\ufffd\ufffd\ufffd',
  },
  {
    name: 'longer overlong forms',
    latin1: '\xe0\x9f\xbf\xf0\x8f\xbf\xbf',
    line: 1,
    column: 1,
    shown: '\ufffd'.repeat(7),
  },
  { name: 'a byte after an emoji', latin1: '\xf0\x9f\x90\x9d\xff', line: 1, column: 3, shown: '🐝\ufffd' },
])('finds what is no UTF-8: $name', ({ latin1, line, column, shown }) => {
  const bytes = Buffer.from(latin1, 'latin1')
  expect(() => decodeText(bytes)).toThrow(expect.objectContaining({ code: 'CONFIG_INVALID', detail: { line, column } }))
  expect(decodeJsonText(bytes)).toBe(shown)
})

it('half a character of UTF-16 names the cause', () => {
  expect(() => decodeText(utf16(false).subarray(0, -1))).toThrow(
    'invalid UTF-16LE, which its byte-order mark names: save the file as UTF-8',
  )
})
