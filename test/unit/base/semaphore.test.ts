import { expect, it } from 'vitest'
import { Cancel } from '../../../src/base/cancel.ts'
import { Semaphore } from '../../../src/base/semaphore.ts'

it('a task that is already cancelled does not wait', async () => {
  const [semaphore, signal] = [new Semaphore(0), new Cancel()]
  signal.cancel()
  await expect(semaphore.take(signal)).rejects.toMatchObject({ code: 'QUERY_CANCELED' })
})

it('a cancellation that also releases a permit loses no other waiting task', async () => {
  const [semaphore, signal] = [new Semaphore(1), new Cancel()]
  signal.addEventListener('abort', await semaphore.take())
  const cancelled = semaphore.take(signal).then((release) => release())
  const other = semaphore.run(() => Promise.resolve('ran'))
  signal.cancel()
  await cancelled
  expect(await other).toBe('ran')
})
