// The caches of a thread, each with a working set that fits and one of ten times its size.
import { afterEach, beforeEach, expect, it } from 'vitest'
import { memoryBudget } from '../../../../src/core/base/memory/memory-budget.ts'
import { CacheAllowance, limitThreadCaches, threadCaches } from '../../../../src/core/base/memory/thread-caches.ts'
import { JsonBytes } from '../../../../src/core/model/json-bytes.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { labelTexts } from '../../../../src/core/model/label-texts.ts'
import { compileMatcher, compileMatchers } from '../../../../src/core/model/matching.ts'
import { compileRegex } from '../../../../src/core/model/regex.ts'
import { BodyMemory } from '../../../../src/core/ports/body-buffer.ts'
import { compileRelabel } from '../../../../src/ingest/relabel/relabel.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { knownSelections } from '../../../../src/storage/tsdb/head/known-selections.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'

const { compiled, results } = threadCaches
const textBytesMax = labelTexts.bytesMax
const range = (length) => Array.from({ length }, (_, i) => i)

beforeEach(() => {
  compiled.bytesMax = 200_000
  results.bytesMax = labelTexts.bytesMax = threadCaches.spareBytesMax = 4000
  threadCaches.labelValueBytesMax = 1000
})
afterEach(() => {
  limitThreadCaches(memoryBudget(Infinity), 1)
  labelTexts.bytesMax = textBytesMax
})

it('caches that share an allowance stay within it together, and skip very large entries', () => {
  const allowance = new CacheAllowance(10_000)
  const caches = [new Map(), new Map()]
  const sizes = range(1000).map((i) => {
    allowance.keep(caches[i % 2], `${1000 + i}`, i, 32)
    return caches[0].size + caches[1].size
  })
  expect(sizes).toEqual(range(1000).map((i) => (i % 100) + 1))
  expect([allowance.keep(caches[0], 'large', 1, 2000), caches[0].size]).toEqual([1, 50])
})

it('a small memory limit makes them small', () => {
  limitThreadCaches(memoryBudget(256 << 20), 1)
  expect(
    compiled.bytesMax +
      results.bytesMax +
      threadCaches.selections.bytesMax +
      threadCaches.labelValueBytesMax +
      threadCaches.spareBytesMax,
  ).toBeLessThan(9 << 20)
})

it.each([
  ['patterns', 100, (i) => compileRegex(`a{${i}}b`)],
  ['matchers', 2000, (i) => compileMatcher({ name: 'a', kind: '=~', value: `a|b${i}` })],
])('compiled %s are kept until there are too many', (_, count, compile) => {
  const first = compile(0)
  expect(compile(0)).toBe(first)
  range(count).forEach(compile)
  expect(compile(0)).not.toBe(first)
})

it.each([10, 600])('matchers and relabelling stay right with %d values', (count) => {
  const matcher = compileMatcher({ name: 'a', kind: '=~', value: '\\d*[05]' })
  const rule = {
    action: 'replace',
    sourceLabels: ['a'],
    separator: ';',
    regex: '\\d*(\\d)',
    targetLabel: 'b',
    replacement: '$1',
  }
  const relabel = compileRelabel([rule])
  const values = [...range(count), ...range(count)]
  const found = values.map((i) => [matcher.matches(`${i}`), relabel.apply(['a', `${i}`])[3]])
  expect(found).toEqual(values.map((i) => [i % 5 === 0, `${i % 10}`]))
  expect(results.bytes).toSatisfy((bytes) => bytes > 0 && bytes <= results.bytesMax)
})

function headOf(count) {
  const head = new Head(new ChunkStore(new MemoryDisk(), () => '/chunks'), { samplesPerChunk: 10, chunkRangeMs: 1000 })
  for (const bytes of range(count).map((i) => labelBytes(['a', `${i}`])))
    head.series(bytes, 0, bytes.length, 0, head.count)
  return head
}

it.each([20, 400])('label values, label sets and their texts stay right with %d series', (count) => {
  const { knownLabels } = headOf(count)
  const first = knownLabels.of(0)
  const series = [...range(count), ...range(count), ...range(count)]
  const out = new JsonBytes(() => new Uint8Array(1 << 14))
  for (const labels of series.map((one) => knownLabels.of(one))) out.labels(labels)
  expect(new TextDecoder().decode(out.copy())).toBe(series.map((i) => `{"a":"${i}"}`).join(''))
  expect(knownLabels.of(0) === first).toBe(count === 20)
})

it.each([50, 700])('selections stay right with %d long selectors', (count) => {
  const selections = knownSelections(headOf(10))
  const matchersOf = (i) => [
    { name: 'a', kind: '=', value: `${i % 10}` },
    { name: 'b', kind: '!=', value: `${i}`.padEnd(4000) },
  ]
  const find = (i) => selections.find(compileMatchers(matchersOf(i)), false)
  const first = find(0)
  expect(range(count).map((i) => [...find(i).series])).toEqual(range(count).map((i) => [i % 10]))
  expect(find(0) === first).toBe(count === 50)
})

it('spare buffers follow the limit of the thread', () => {
  const memory = new BodyMemory()
  for (const piece of range(40).map(() => memory.take(1000))) memory.give(piece, 1000)
  expect(memory.spareBytes).toBe(4000)
})

it('a selection outlasts new series of other metrics, and follows those of its own', () => {
  const head = headOf(0)
  const add = (name, a) => {
    const bytes = labelBytes(['__name__', name, 'a', a])
    return head.series(bytes, 0, bytes.length, 0, head.seriesCreated)
  }
  const find = (kind) => knownSelections(head).find(compileMatchers([{ name: '__name__', kind, value: 'm' }]), false)
  const expectValues = (...values) => {
    for (const kind of ['=', '=~'])
      expect(Array.from(find(kind).series, (series) => head.labels(series)[3])).toEqual(values)
  }
  expectValues()
  const first = add('m', '1')
  const selection = find('=')
  add('other', '1')
  expect(find('=')).toBe(selection)
  add('m', '2')
  expectValues('1', '2')
  head.removeSeries(new Set([first]))
  add('other', '2')
  add('m', '3')
  expectValues('2', '3')
})
