// Filters that somebody adds: a matcher in every selector, and nowhere else.
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { allFeatures, parseExpr } from '../../../../../src/promql/parse/parse.ts'
import { selectorsOf } from '../../../../../src/promql/parse/edit.ts'
import { printExpr } from '../../../../../src/promql/print.ts'
import { marksOf } from '../../../../../src/web/ui/dashboard/annotations.ts'
import { withMatchers } from '../../../../../src/web/ui/dashboard/variables/filtered-expressions.ts'
import { matchersOf, printFilter, readFilter } from '../../../../../src/web/ui/dashboard/variables/filters.ts'
import { promqlTree } from '../../../../support/promql/trees.ts'

it.each([
  ['up', 'up{a="b"}'],
  ['up{}', 'up{a="b"}'],
  ['up{job="x",}', 'up{job="x",a="b"}'],
  ['sum by (job) (rate(m{c=~"}"}[5m:1m])) / on(job) group_left(x) n offset 5m', 'sum by (job) (rate(m{c=~"}", a="b"}[5m:1m])) / on(job) group_left(x) n{a="b"} offset 5m'],
  ['count without (l) (m) > bool 1e3', 'count without (l) (m{a="b"}) > bool 1e3'],
  ['m and {__name__="n"} or Inf # x', 'm{a="b"} and {__name__="n", a="b"} or Inf # x'],
  ['label_replace(m, "x", "$1", "y", "(m)")', 'label_replace(m{a="b"}, "x", "$1", "y", "(m)")'],
])('%s', (expr, expected) => { expect(withMatchers(expr, 'a="b"')).toBe(expected) }) // prettier-ignore

/** Names that are keywords elsewhere: nobody has such metrics. */
const odd = /\b(sum|by|start|step|fill|offset|anchored|smoothed)\b/

it('every selector of any expression has it', async () => {
  await fc.assert(
    fc.property(promqlTree(4), (tree) => {
      const text = printExpr(tree)
      const { expr } = parseExpr(text, allFeatures)
      fc.pre(
        expr !== null &&
          !selectorsOf(expr)
            .flat()
            .some(({ name, value }) => name === '__name__' && odd.test(value)),
      )
      const after = parseExpr(withMatchers(text, 'extra="b"'), allFeatures).expr
      expect([text, after === null]).toEqual([text, false])
      const without = selectorsOf(after).map((matchers) => matchers.filter(({ name }) => name !== 'extra'))
      expect(without).toEqual(selectorsOf(expr))
      expect(
        selectorsOf(after).every((matchers) => matchers.some(({ name, value }) => name === 'extra' && value === 'b')),
      ).toBe(true)
    }),
    { seed: 28, numRuns: 300 },
  )
})

it.each([
  ['job|=|node', 'job="node"'],
  ['job|=~|a__gfp__b,a or b', 'job=~"a|b"'],
  ['job|=__gfp__|a.b|c', 'job=~"a\\\\.b|c"'],
  ['a.b|!=|"', '"a.b"!="\\""'],
  ['job', ''],
  ['job|<|5', ''],
])('the address %s', (text, expected) => {
  expect(matchersOf([text])).toBe(expected)
  const filter = readFilter(text)
  if (filter !== null) expect(readFilter(printFilter(filter))).toEqual(filter)
})

const annotation = { name: 'Deploy', color: 'red', title: '', text: '{{version}}', hasTimeAsValue: false }
const points = (...values) => [{ metric: { version: '2' }, values }]
it.each([
  ['samples above zero that follow each other', {}, points([10, '1'], [20, '3'], [30, '0'], [50, '1']), [[10_000, 20_000], [50_000, 50_000]]],
  ['values that are times', { hasTimeAsValue: true }, points([10, '5000'], [20, '5000'], [30, '25000']), [[5_000, 5_000], [25_000, 25_000]]],
])('marks are made of %s', (_, more, series, times) => {
  const marks = marksOf({ ...annotation, ...more }, series, 10_000)
  expect(marks.map(({ fromMs, toMs }) => [fromMs, toMs])).toEqual(times)
  expect(marks[0].text).toBe('Deploy: 2')
}) // prettier-ignore
