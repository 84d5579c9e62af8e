import { expect, it } from 'vitest'
import { takeSlices } from '../../../../src/core/base/slices.ts'
import { appendSteps } from '../../../../src/ingest/scrape/append-steps.ts'
import { BatchBuilder } from '../../../../src/ingest/scrape/batch.ts'

it('a large append that is cancelled closes its transaction, and leaves no rejection unhandled', async () => {
  const batch = new BatchBuilder()
  for (let i = 0; i < 100_000; i++) batch.push(i, 1)
  const parts = []
  const append = (part) => {
    parts.push(part)
    return Promise.reject(new Error('the log is full'))
  }
  let nowMs = 0
  const clock = { monotonicMs: () => (nowMs += 10), sleep: () => new Promise((resolve) => setImmediate(resolve)) }
  expect(await takeSlices(appendSteps({ append }, batch.batch(), []), clock, () => false)).toBe(null)
  expect(parts.map(({ transaction }) => transaction.isOpen)).toEqual([false, false])
})
