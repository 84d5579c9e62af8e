import { expect, it } from 'vitest'
import type { QueryPart } from '../../../../protocols/http/query-parts.ts'
import { parseExpr } from '../../../../src/promql/parse/parse.ts'
import { queryParts } from '../../../../src/storage/query/query-parts.ts'

const features = {
  experimentalFunctions: false,
  binopFillModifiers: false,
  delayedNameRemoval: false,
  printsUnquotedNames: false,
}
const partsOf = (text: string) => queryParts(parseExpr(text, features).expr!)
const outline = ({ name, type, parts }: QueryPart): string =>
  `${name}:${type[0]}${parts.length === 0 ? '' : `(${parts.map(outline).join(' ')})`}`

it.each([
  ['up', 'up:v'],
  ['sum by (job) (rate(x{a="b"}[5m] offset 1m))', 'sum by (job):v(rate:v(x{a="b"}[5m] offset 1m:m))'],
  ['topk(3, (x))', 'topk 3:v(x:v)'],
  ['a / on (b) c > 5', '> 5:v(/ on (b):v(a:v c:v))'],
  ['max_over_time((a - b)[1h:5m])', 'max_over_time:v([1h:5m]:m(-:v(a:v b:v)))'],
])('%s is calculated from %s', (text, parts) => {
  expect(outline(partsOf(text).whole)).toBe(parts)
})

it.each([
  ['up == 0', { text: 'up', operator: '==', threshold: 0 }],
  ['(5 * 1024 ^ 2 < (free))', { text: '(free)', operator: '>', threshold: 5 * 1024 ** 2 }],
  ['x > -1', { text: 'x', operator: '>', threshold: -1 }],
  ['x > y', null],
  ['x > bool 1', null],
  ['x > 1 and y', null],
])('%s compares %o', (text, comparison) => {
  expect(partsOf(text).comparison).toEqual(comparison)
})
