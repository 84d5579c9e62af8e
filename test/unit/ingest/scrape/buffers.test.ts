import { expect, it } from 'vitest'
import { BufferPool } from '../../../../src/ingest/scrape/buffers.ts'

it.each([
  [1 << 19, true],
  [1 << 21, false],
])('an idle layout of %i bytes is kept for many scrapes: %s', (bytes, isKept) => {
  const pool = new BufferPool()
  const [busy, ...idle] = [pool.take(), pool.take(), pool.take()]
  for (const { scratch } of [busy, ...idle]) scratch.newLayout.reserve(1, bytes)
  const hasMemory = () => [busy, ...idle].map(({ scratch }) => scratch.newLayout.bytes.length >= bytes)
  for (const buffers of idle) pool.give(buffers)
  expect(hasMemory()).toEqual([true, true, true])
  for (let i = 0; i < 256; i++) pool.give(pool.take())
  expect(hasMemory()).toEqual([true, isKept, isKept])
})
