// A patched JSON text has the new value, and the old bytes wherever the value is the same.
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { patched } from '../../../../src/web/dashboards/editing/json-patch.ts'

it.each([
  ['a value', '{"a" : 1.0, "b": "\\u003e", "c": 1}', { a: 1, b: '>', c: 2 }, '{"a" : 1.0, "b": "\\u003e", "c": 2}'],
  [
    'beside a long number',
    '{"id":12345678901234567890,"a":1}',
    { id: Number('12345678901234567890'), a: 2 },
    '{"id":12345678901234567890,"a":2}',
  ],
  ['the last of equal keys', '{"a":1,"a":2}', { a: 3 }, '{"a":1,"a":3}'],
  [
    'a new key',
    '{\n\t"a": [1, 2]\n}\n',
    { b: { c: 1 }, a: [1, 2] },
    '{\n\t"a": [1, 2],\n\t"b": {\n\t\t"c": 1\n\t}\n}\n',
  ],
  ['a new key on one line', '{"a":1}', { a: 1, b: { c: [1] } }, '{"a":1,"b":{"c":[1]}}'],
  ['a removed key', '{\n  "a": 1,\n  "b": 2.0\n}', { b: 2 }, '{\n  "b": 2.0\n}'],
  ['an inserted item', '[\r\n  1.0,\r\n  3.0\r\n]', [1, [2], 3], '[\r\n  1.0,\r\n  [\r\n    2\r\n  ],\r\n  3.0\r\n]'],
  ['a removed item', '\uFEFF[1.0, 2.0, 3.0] ', [1, 3], '\uFEFF[1.0, 3.0] '],
  ['an empty list', '{\n "a": []\n}', { a: [1] }, '{\n "a": [\n  1\n ]\n}'],
])('changes %s', (_, text, value, expected) => {
  expect(patched(text, value)).toBe(expected)
})

it('gives the new value for any two values', async () => {
  const key = fc.constantFrom('a', 'b', '"', '__proto__', 'constructor')
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 4, depthSize: 'large' },
      fc.constantFrom(null, 1, 'x', '}\n'),
      fc.array(tie('value'), { maxLength: 4 }),
      fc.dictionary(key, tie('value')),
    ),
  }))
  const sorted = (one) =>
    JSON.stringify(one, (_, inner) =>
      inner === null || typeof inner !== 'object' || Array.isArray(inner)
        ? inner
        : Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1))),
    )
  const isRight = (before, after, indent) =>
    sorted(JSON.parse(patched(JSON.stringify(before, null, indent), after))) === sorted(after)
  await fc.assert(fc.property(value, value, fc.constantFrom('', '  ', '\t'), isRight), { numRuns: 500 })
})

it('refuses more than 100 levels', () => {
  const nested = (depth) => `${'['.repeat(depth)}"[["${']'.repeat(depth)}`
  expect(patched(nested(100), 1)).toBe('1')
  expect(() => patched(nested(101), 1)).toThrow('deeper than 100 levels')
})
