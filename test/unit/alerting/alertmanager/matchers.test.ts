import { expect, it } from 'vitest'
import {
  printMatchers,
  readMatcher,
  readMatchers,
  sortMatchers,
  type MatcherMode,
} from '../../../../src/alerting/alertmanager/matching/matchers.ts'

/** Text, then what it means in each mode: printed, or the problem behind a !. A single entry holds for all. */
const rows: readonly (readonly [string, Partial<Record<MatcherMode, string>> | string])[] = [
  ['', '{}'],
  ['{}', '{}'],
  ['a=b', '{a="b"}'],
  ['{a="b",c=~"d|e",f!=g,h!~i}', '{a="b",c=~"d|e",f!="g",h!~"i"}'],
  [' a = "b" , ', '{a="b"}'],
  ['a="x,y\\"z"', '{a="x,y\\"z"}'],
  ['a=""', '{a=""}'],
  ['a=', { classic: '{a=""}', 'utf8-strict': '!end of input: expected label value', fallback: '{a=""}' }],
  [
    'a=x y',
    {
      classic: '{a="x y"}',
      'utf8-strict': '!4:5: unexpected y: expected a comma or close brace',
      fallback: '{a="x y"}',
    },
  ],
  ['Σ="x y"', { classic: '!bad matcher format: Σ="x y"', 'utf8-strict': '{Σ="x y"}', fallback: '{Σ="x y"}' }],
  ['"a b"=c', { classic: '!bad matcher format: "a b"=c', 'utf8-strict': '{"a b"="c"}', fallback: '{"a b"="c"}' }],
  ['a="\\d"', { classic: '{a="\\\\d"}', 'utf8-strict': '!2:6: "\\d": invalid input', fallback: '{a="\\\\d"}' }],
  // a tab to one, two characters to the other: what the older syntax says holds
  ['a="\\t"', { classic: '{a="\\\\t"}', 'utf8-strict': '{a="\t"}', fallback: '{a="\\\\t"}' }],
  ['a=~"("', '!error parsing regexp: missing closing ): `(`'],
  ['{a=b', { classic: '{a="b"}', 'utf8-strict': '!0:4: end of input: expected close brace', fallback: '{a="b"}' }],
  ['a', { classic: '!bad matcher format: a', 'utf8-strict': "!end of input: expected an operator such as '=', '!=', '=~' or '!~'", fallback: '!bad matcher format: a' }], // prettier-ignore
  [
    'a!b',
    {
      classic: '!bad matcher format: a!b',
      'utf8-strict': "!1:2: !: expected one of '=~'",
      fallback: '!bad matcher format: a!b',
    },
  ],
  ['a="b', { classic: '!matcher value contains unescaped double quote: "b', 'utf8-strict': '!2:4: "b: missing end "', fallback: '!matcher value contains unescaped double quote: "b' }], // prettier-ignore
]

it.each(rows)('%s', (text, expected) => {
  for (const mode of ['classic', 'utf8-strict', 'fallback'] as const) {
    const { matchers, problem } = readMatchers(text, mode)
    expect(matchers === null ? `!${problem}` : printMatchers(matchers), mode).toBe(
      typeof expected === 'string' ? expected : expected[mode],
    )
  }
})

it('says where the two syntaxes differ', () => {
  expect(readMatchers('a="b"', 'fallback').warning).toBeNull()
  expect(readMatchers('a=x y', 'fallback').warning).toContain('write them as {a="x y"}')
  expect(readMatchers('a="\\t"', 'fallback').warning).toContain('the classic syntax, which holds')
})

it('a filter is one matcher, without braces', () => {
  expect(readMatcher('{a=b}', 'fallback').problem).toBe('unexpected open or close brace: {a=b}')
  expect(readMatcher('', 'fallback').problem).toBe('bad matcher format: ')
  // one matcher to the older syntax
  expect(printMatchers(readMatcher('a=b,c=d', 'fallback').matchers!)).toBe('{a="b,c=d"}')
  expect(readMatcher('a=b,c=d', 'utf8-strict').problem).toBe('expected 1 matcher, found 2')
})

it('sorts by name, value and kind, as group keys need it', () => {
  expect(printMatchers(sortMatchers(readMatchers('b=1,a!=2,a=2,a=~1', 'fallback').matchers!))).toBe(
    '{a=~"1",a="2",a!="2",b="1"}',
  )
})
