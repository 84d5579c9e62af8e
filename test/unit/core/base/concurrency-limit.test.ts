import { setImmediate } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { inParallel } from '../../../../src/core/base/concurrency-limit.ts'

it('takes an item from the list only when a task can start, so that a long list costs no memory', async () => {
  const taken = []
  const items = []
  for (let i = 0; i < 5; i++) Object.defineProperty(items, i, { get: () => (taken.push(i), i) })
  const gate = Promise.withResolvers()
  const done = []
  const working = inParallel(items, 2, (item) => gate.promise.then(() => done.push(item)))
  await setImmediate()
  expect(taken).toEqual([0, 1])
  gate.resolve()
  await working
  expect(done).toEqual([0, 1, 2, 3, 4])
})

it('starts no task after a failure, and rejects when the running tasks have ended', async () => {
  const events = []
  const work = async (item) => {
    if (item === 1) throw new Error('failed')
    await setImmediate()
    events.push(item)
  }
  await inParallel([0, 1, 2, 3], 2, work).catch(({ message }) => events.push(message))
  expect(events).toEqual([0, 'failed'])
})
