// The timer and the queue of a route's groups.
import { expect, it, vi } from 'vitest'
import { paging, peer } from '../../support/alertmanager/paging.ts'

it('a new group does not wait for the timer of one that is due later', async () => {
  const world = paging()
  const { post } = peer(world)
  post('First')
  await world.clock.advance(60_000)
  post('Second')
  await world.clock.advance(600_000)
  expect(world.told).toEqual(['30s firing First (first notification)', '90s firing Second (first notification)'])
})

it('groups are flushed at their own times, in whichever order they arrive', async () => {
  const world = paging()
  const { post } = peer(world)
  const seconds = Array.from({ length: 28 }, (_, i) => ((i + 1) * 12) % 29)
  for (const due of seconds) post(`A${due}`, {}, { startsIn: due - 30 })
  await world.clock.advance(60_000)
  expect(world.told).toEqual(seconds.sort((a, b) => a - b).map((due) => `${due}s firing A${due} (first notification)`))
})

it('a flush on request restarts the schedule of its group, and leaves the others alone', async () => {
  const world = paging()
  const { post, dispatcher } = peer(world)
  post('First')
  post('Second')
  await world.clock.advance(10_000)
  const { key } = dispatcher.all()[1]
  const found = Promise.all([key, key, 'unknown'].map((one) => dispatcher.flushNow(one)))
  await world.clock.advance(30_000)
  post('Second', { host: 'b' })
  await world.clock.advance(600_000)
  expect(await found).toEqual([true, true, false])
  expect(world.told.map((text) => text.split(' ')[0])).toEqual(['10s', '30s', '310s'])
})

it('a stop waits for the running flush, and starts no other', async () => {
  const world = paging()
  const { post, dispatcher, pipeline } = peer(world)
  pipeline.flush = vi.fn(() => world.clock.sleep(5_000))
  post('Down')
  await world.clock.advance(30_000)
  const startMs = world.clock.nowMs()
  const waitedMs = dispatcher.stop(10_000).then(() => world.clock.nowMs() - startMs)
  await world.clock.advance(600_000)
  expect([await waitedMs, pipeline.flush.mock.calls.length]).toEqual([5_000, 1])
})
