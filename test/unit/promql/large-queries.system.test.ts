// The cost of a query within the limits grows with its length. These queries would take minutes if it grew with the
// square.
import { expect, it } from 'vitest'
import { ThreadMemory } from '../../../src/core/base/query-memory/account.ts'
import { Budget, matrixSeries, plan, runQuery, vectorSamplesOf } from '../../../src/promql/engine.ts'
import { allFeatures, parseExpr } from '../../../src/promql/parse/parse.ts'
import { prettyExpr } from '../../../src/promql/pretty.ts'
import { parseTestHistogram } from '../../../src/promql/promqltest/series-description.ts'
import { MemoryStorage } from '../../../src/promql/promqltest/storage.ts'
import { queryParts } from '../../../src/storage/query/query-parts.ts'

const joined = (count, operand, separator) => Array.from({ length: count }, (_, i) => operand(i)).join(separator)
/** Chains in parentheses, which are joined by the same operator. */
const chains = (count, length, operand, operator = '+') =>
  joined(count, (chain) => `(${joined(length, (i) => operand(chain * length + i), operator)})`, operator)
const tree = (text) => parseExpr(text, allFeatures).expr
const instant = { startMs: 0, endMs: 0, stepMs: 0, lookbackMs: 300_000, defaultSubqueryStepMs: 60_000 }

it('finds the label that is in both lists of a join', () => {
  const labels = (prefix) => joined(70_000, (i) => prefix + i, ',')
  const { problems } = parseExpr(`a + on (${labels('l')},both) group_left (${labels('m')},both) b`, allFeatures)
  expect(problems.map(({ message }) => message)).toEqual(['label "both" must not occur in ON and GROUP clause at once'])
})

it('adds long chains of numbers', () => {
  const { value } = runQuery(
    plan(tree(chains(40, 900, String)), instant),
    new MemoryStorage(),
    new Budget({ samplesMax: 1e6 }),
  )
  expect(value.value).toBe((35_999 * 36_000) / 2)
})

it.each([
  { count: 1, length: 20, isEachMeasured: true },
  { count: 10, length: 200, isEachMeasured: false },
])('measures the memory of $count × $length selectors', ({ count, length, isEachMeasured }) => {
  const storage = new MemoryStorage()
  for (let i = 0; i < count * length; i++) storage.append(['__name__', `m${i}`, 'i', `${i}`], 0, i, null)
  const pool = { charge: () => true, discharge() {}, clientBytes: Infinity, setup: { workers: 1 } }
  const memory = new ThreadMemory(pool).open(1)
  // Stands for a query that is large enough to be measured
  const heldBytes = 1 << 20
  const settle = memory.settle.bind(memory)
  memory.reserve(heldBytes)
  let measures = 0
  memory.settle = (bytes) => (measures++, settle(heldBytes + bytes))
  const planned = plan(tree(chains(count, length, (i) => `m${i}`, ' or ')), instant)
  const { value } = runQuery(planned, storage, new Budget({ samplesMax: 1e6, memory }))
  expect(vectorSamplesOf(value).map((sample) => sample.value)).toEqual([...Array(count * length).keys()])
  expect(measures >= count * length).toBe(isEachMeasured)
})

it.each([
  { operators: 40, pushedDown: 40 },
  { operators: 100, pushedDown: 95 },
])('gives a leaf $pushedDown of $operators scalars with 11,000 steps', ({ operators, pushedDown }) => {
  const storage = new MemoryStorage()
  storage.append(['__name__', 'm'], 0, 5, null)
  const planned = plan(tree(`m${' + 1'.repeat(operators)}`), { ...instant, endMs: 10_999, stepMs: 1 })
  expect(planned.leaves.map(({ leaf }) => leaf.operations.length)).toEqual([pushedDown])
  const [{ values }] = matrixSeries(runQuery(planned, storage, new Budget({ samplesMax: 1e6 })).value)
  expect([values.length, new Set(values)]).toEqual([11_000, new Set([5 + operators])])
})

it('pushes a few operations down with a long subquery, and those after a subquery that is too long', () => {
  const { leaves } = plan(
    tree('max_over_time(sum(x * 8 / (1024 * 1024))[30d:15s]) or max_over_time((y > 0)[30d:1s]) or z * 8'),
    instant,
  )
  expect(leaves.map(({ leaf }) => leaf.operations.length)).toEqual([2, 0, 1])
})

it.each([
  { operators: 300, pushedDown: 1 },
  { operators: 400, pushedDown: 0 },
])('gives a leaf $pushedDown scalars that have $operators operators and 11,000 steps', ({ operators, pushedDown }) => {
  const storage = new MemoryStorage()
  storage.append(['__name__', 'm'], 0, 5, null)
  const planned = plan(tree(`m + (time()${' + 1'.repeat(operators)})`), { ...instant, endMs: 10_999, stepMs: 1 })
  expect(planned.leaves.map(({ leaf }) => leaf.operations.length)).toEqual([pushedDown])
  const [{ values }] = matrixSeries(runQuery(planned, storage, new Budget({ samplesMax: 1e6 })).value)
  expect([values[0], values[10_000]]).toEqual([5 + operators, 15 + operators])
})

it('ends arithmetic on scalars over many steps at the deadline', () => {
  const planned = plan(tree(`max_over_time((m * (${chains(3, 100, () => 'time()')}))[12d:1s])`), instant)
  let polls = 0
  const budget = new Budget({ samplesMax: 1e8, deadlineMs: 10, nowMs: () => polls++ })
  expect(() => runQuery(planned, new MemoryStorage(), budget)).toThrow('query timed out')
})

it('reserves computed histograms at once, also among many selectors', () => {
  const storage = new MemoryStorage()
  const { histogram } = parseTestHistogram(`{{count:160 sum:1 buckets:[${'1 '.repeat(160)}]}}`).value
  for (let i = 0; i < 400; i++) storage.append(['__name__', 'h', 'i', `${i}`], 0, 0, histogram)
  let chargedBytes = 0
  let peakBytes = 0
  const pool = {
    charge: (_, bytes) => (peakBytes = Math.max(peakBytes, (chargedBytes += bytes))),
    discharge: (_, bytes) => (chargedBytes -= bytes),
    clientBytes: Infinity,
    setup: { workers: 1 },
  }
  const products = joined(20, (i) => `{__name__=~"h"} * ${i + 2}`, ' or (') + ')'.repeat(19)
  const planned = plan(tree(`${chains(1, 900, (i) => `e${i}`, ' or ')} or (${products})`), instant)
  runQuery(planned, storage, new Budget({ samplesMax: 1e8, memory: new ThreadMemory(pool).open(1) }))
  expect(peakBytes).toBeGreaterThan(20 * 400 * 160 * 8)
})

it('formats long chains, unless the text would be too large', () => {
  const lines = prettyExpr(tree(chains(10, 900, () => 'm'))).split('\n')
  expect(lines.join('').replaceAll(' ', '')).toBe(chains(10, 900, () => 'm'))
  expect(() => prettyExpr(tree(chains(50, 900, () => 'm')))).toThrow('the text would exceed 33554432 characters')
})

it('lists the parts of a long chain, unless their texts would be too large', () => {
  const withSelectorOf = (length) => tree(`m{a="${'x'.repeat(length)}"}${' or m'.repeat(100)}`)
  expect(queryParts(withSelectorOf(300_000)).whole.parts).toHaveLength(2)
  expect(() => queryParts(withSelectorOf(340_000))).toThrow('the text would exceed 33554432 characters')
})
