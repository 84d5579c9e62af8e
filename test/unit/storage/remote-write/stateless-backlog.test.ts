// After a restart, a stateless endpoint knows the types of its backlog only when the targets have been scraped again.
import { expect, it } from 'vitest'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { sending, url } from '../../../support/storage/sending.ts'

const entry = { url, protobuf_message: 'io.prometheus.write.v2.Request', mode: 'stateless' }

/**
 * A new endpoint resumes with a request to repeat and a backlog of `m` and `other`, and no target has reported metadata
 * yet.
 */
async function restarted(other: string) {
  const gauge = [{ family: 'm', type: 'gauge' }]
  let metadata = gauge
  const world = sending({ metadata: async () => metadata })
  await world.apply(entry)
  world.isDown = () => true
  world.builder.announce(1, labelBytes(['__name__', other]))
  for (const value of [1, 2]) {
    world.builder.add(1, world.clock.nowMs(), 0)
    await world.append(value)
  }
  metadata = []
  await world.apply({ ...entry, remote_timeout: '10s' })
  world.isDown = () => false
  return { world, scrape: () => void (metadata = gauge) }
}

it('sends the backlog as soon as its targets have been scraped, without waiting for a type of `up`', async () => {
  const { world, scrape } = await restarted('up')
  await world.clock.advance(60_000)
  scrape()
  await world.append(3)
  expect(world.values()).toEqual([1, 2, 3])
  await world.stop()
})

it('waits 90 seconds in all for a series that never gets a type', async () => {
  const { world, scrape } = await restarted('untyped')
  scrape()
  await world.clock.advance(90_000)
  await world.append(3)
  expect(world.values()).toEqual([1, 2, 3])
  await world.stop()
})

it('keeps the backlog if it is stopped while it waits', async () => {
  const { world, scrape } = await restarted('up')
  await world.apply({ ...entry, remote_timeout: '20s' })
  scrape()
  await world.append(3)
  await world.stop()
  expect(world.values()).toEqual([1, 2, 3])
})
