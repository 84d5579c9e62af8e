import { expect, it } from 'vitest'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { Semaphore } from '../../../../src/core/base/semaphore.ts'

it('a task that is already cancelled does not wait', async () => {
  const semaphore = new Semaphore(0)
  const signal = new Cancel()
  signal.cancel()
  await expect(semaphore.take(signal)).rejects.toMatchObject({ code: 'QUERY_CANCELED' })
})

it('a cancellation that also releases a permit loses no other waiting task', async () => {
  const semaphore = new Semaphore(1)
  const signal = new Cancel()
  signal.addEventListener('abort', await semaphore.take())
  const cancelled = semaphore.take(signal).then((release) => release())
  const other = semaphore.run(() => Promise.resolve('ran'))
  signal.cancel()
  await cancelled
  expect(await other).toBe('ran')
})
