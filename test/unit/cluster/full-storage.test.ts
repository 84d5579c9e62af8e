import { expect, it } from 'vitest'
import { FullStorage } from '../../../cluster/nats/full-storage.ts'

it('reports a lack of storage until writes are no longer rejected, and ignores other rejections', () => {
  let nowMs = 0
  const storage = new FullStorage('full', { monotonicMs: () => nowMs })
  storage.noteRejection('wrong last sequence: 3')
  expect(storage.reason).toBeNull()
  storage.noteRejection('insufficient resources')
  nowMs += 9_000
  expect(storage.reason).toBe('insufficient resources')
  nowMs += 2_000
  expect(storage.reason).toBeNull()
})
