import { expect, it } from 'vitest'
import { readPushedText } from '../../../../protocols/exposition/families.ts'
import { PushStore } from '../../../../src/ingest/pushgateway/store.ts'

const group = (job, instance = 'a') => new Map(Object.entries({ instance, job }))
const open = (bytesMax = 1 << 20) => new PushStore(() => null, true, undefined, bytesMax)
function push(store, labels, count, nowMs = 1) {
  const text = Array.from({ length: count }, (_, i) => `m{i="${i}",job="other"} 1\n`).join('')
  return store.push(labels, readPushedText(Buffer.from(text)), false, nowMs)
}
function fill(store, jobOf) {
  expect(() => {
    for (let i = 0; i < 10_000; i++) push(store, group(jobOf(i), `${i}`), 1)
  }).toThrow('all pushed metrics would need more than the 1 MiB')
}

it('keeps the metrics of a group that cannot grow, and records the failure', () => {
  const store = open()
  const { families } = push(store, group('a'), 500)
  expect(() => push(store, group('a'), 1_500, 2)).toThrow(expect.objectContaining({ code: 'TOO_LARGE' }))
  expect(store.find(group('a'))).toMatchObject({ families, pushedMs: 1, failedMs: 2 })
})

it('replaces a restored group that is over the limit by one of the same size', () => {
  const store = open()
  store.restore(push(open(Infinity), group('a'), 2_000))
  expect(push(store, group('a'), 2_000, 2).pushedMs).toBe(2)
  expect(() => push(store, group('a'), 2_001)).toThrow('memory limit')
})

it('replaces a histogram whose counts have risen, in a store that is full', () => {
  const store = open()
  const histogram = (count) =>
    readPushedText(Buffer.from(`# TYPE h histogram\nh_bucket{le="+Inf"} ${count}\nh_count ${count}\nh_sum 1\n`))
  store.push(group('a', 'first'), histogram(1), false, 1)
  fill(store, () => 'a')
  store.restore(push(open(), group('a', 'restored'), 10))
  expect(store.push(group('a', 'first'), histogram(1e9), false, 2).pushedMs).toBe(2)
})

it('leaves room for a small job when another has invented too many groups', () => {
  const store = open()
  fill(store, () => 'careless')
  expect(push(store, group('backup'), 2).pushedMs).toBe(1)
})

it('does not grow by the groups of refused pushes', () => {
  const store = open()
  fill(store, (i) => `job${i}`)
  for (let i = 0; i < 100; i++) expect(() => push(store, group(`late${i}`), 5)).toThrow('memory limit')
  expect(store.bytes).toBeLessThanOrEqual(1 << 20)
})

it('frees the memory of deleted groups', () => {
  const store = open()
  push(store, group('a'), 100)
  const { bytes } = store
  push(store, group('b'), 100)
  store.delete(group('b'))
  expect(store.bytes).toBe(bytes)
  store.wipe()
  expect(store.bytes).toBe(0)
})
