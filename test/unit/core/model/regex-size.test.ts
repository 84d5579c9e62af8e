import { afterEach, expect, it } from 'vitest'
import { compileLimit } from '../../../../src/core/base/memory/client-memory.ts'
import { compileMatcher } from '../../../../src/core/model/matching.ts'
import { compileRegex } from '../../../../src/core/model/regex.ts'
import { expansionBytes, regexBytes } from '../../../../src/core/base/memory/regex-size.ts'

afterEach(() => void (compileLimit.bytesMax = Infinity))

it.each([
  ['a{100}', 100],
  ['(ab|c){100}', 600],
  ['((a{10})b){10}', 160],
  ['[)]{100}', 100],
  ['\\){100}', 100],
  ['a{0,100}', 200],
  ['\\p{Greek}[\\pL\\pN]', 150],
])('%s weighs about as much as %i wildcards', (source, length) => {
  expect(regexBytes(source) / regexBytes('.'.repeat(length))).toBeCloseTo(1, 1)
})

it('finds no expansion in an ordinary rule', () => {
  expect(
    expansionBytes('- alert: a\n  expr: sum(rate(m{code=~"5.."}[5m])) > 1\n  annotations: {a: "{{ $value }} :-)"}'),
  ).toBe(0)
})

it('limits patterns, except those of the configuration', () => {
  compileLimit.bytesMax = 100_000
  expect(() => compileRegex('z{999}')).toThrow('the 0.1 MiB that the memory limit (GOMEMLIMIT) allows')
  expect(compileRegex('z{998}', { isTrusted: true }).test('z'.repeat(998))).toBe(true)
})

it('does not make a thousand copies of a long text', () => {
  const text = 'a'.repeat(3_000)
  const matcher = compileMatcher({ name: 'a', kind: '=~', value: `[0-9][0-9][0-9]${text}` })
  expect([matcher.setMatches, matcher.matches(`123${text}`), matcher.matches(`12${text}`)]).toEqual([null, true, false])
})
