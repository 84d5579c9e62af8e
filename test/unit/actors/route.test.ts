// The timer and the queue of a route's groups.
import { expect, it } from 'vitest'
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
