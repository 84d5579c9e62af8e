// A text that is parsed in pieces gives the same value as JSON.parse.
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { itemsOf, membersOf, parseInPieces } from '../../../../protocols/otlp/json-pieces.ts'

function whole(value) {
  const items = itemsOf(value)
  const members = membersOf(value)
  if (items !== null) return Array.from(items, whole)
  return members === null ? value : Object.fromEntries(Array.from(members, ([name, inner]) => [name, whole(inner)]))
}
const read = (text) => whole(parseInPieces(Buffer.from(text)))
const marks = '",:]}ü{[\\'

it('wherever the pieces end', async () => {
  const leaf = fc.constantFrom(null, 1, marks, marks.repeat(1_000), marks.repeat(3_000))
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      leaf,
      fc.array(tie('value'), { maxLength: 5 }),
      fc.dictionary(fc.string(), tie('value'), { maxKeys: 5 }),
    ),
  }))
  const isSame = (given, indent) =>
    JSON.stringify(read(`\ufeff${JSON.stringify(given, null, indent)}\r\n`)) === JSON.stringify(given)
  await fc.assert(fc.property(value, fc.nat(1), isSame), { seed: 1, numRuns: 60 })
})

it('keeps all digits of times', () => {
  const text = `[${Array(5_000).fill('{"t":1700000000123456789}').join()}]`
  expect(read(text).map(({ t }) => t)).toEqual(Array(5_000).fill('1700000000123456789'))
})

it('refuses a text that is cut off, doubled or nested deeply', () => {
  const text = JSON.stringify({ a: [{ b: Array.from({ length: 3_000 }, () => ({ c: marks })) }] })
  const cut = Array.from({ length: 30 }, (_, i) => text.slice(0, -1 - i))
  for (const wrong of [...cut, '', `${text}\n${text}`, '['.repeat(30) + text + ']'.repeat(30)])
    expect(() => read(wrong)).toThrow('cannot read the request as JSON')
})
