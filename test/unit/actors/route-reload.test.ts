// The schedule of alert groups after a reload that changes their route.
import { expect, it } from 'vitest'
import { paging, peer, route } from '../../support/alertmanager/paging.ts'

const team = { receiver: 'team', groupBy: ['alertname'] }

it('a shortened group_interval applies to existing groups', async () => {
  const world = paging()
  const before = peer(world, { route: route({ ...team, groupIntervalMs: 4 * 3_600_000 }) })
  before.post('Down')
  await world.clock.advance(100_000)
  const after = peer(world, { before, route: route({ ...team, groupIntervalMs: 300_000 }) })
  await before.dispatcher.stop(1_000)
  after.post('Down', { host: 'b' })
  await world.clock.advance(600_000)
  expect(world.told).toEqual([
    '30s firing Down (first notification)',
    '330s firing Down, firing Down{host=b} (new alerts added)',
  ])
})

it('a shortened group_wait applies to groups that are waiting', async () => {
  const world = paging()
  const before = peer(world, { route: route({ ...team, groupWaitMs: 1_800_000 }) })
  before.post('Down')
  await world.clock.advance(10_000)
  peer(world, { before, route: route({ ...team, groupWaitMs: 30_000 }) })
  await before.dispatcher.stop(1_000)
  await world.clock.advance(600_000)
  expect(world.told).toEqual(['30s firing Down (first notification)'])
})

/**
 * Reloads at 100s and 200s with these settings. A second alert joins after that. Returns the times of notifications.
 */
async function timesWith(setting: 'groupWaitMs' | 'groupIntervalMs', seconds: readonly number[]): Promise<string[]> {
  const world = paging()
  const [first, ...later] = seconds.map((value) => route({ ...team, [setting]: value * 1000 }))
  let current = peer(world, { route: first })
  current.post('Down')
  for (const next of later) {
    await world.clock.advance(100_000)
    const before = current
    current = peer(world, { before, route: next })
    await before.dispatcher.stop(1_000)
  }
  current.post('Down', { host: 'b' })
  await world.clock.advance(3_600_000)
  return world.told.map((text) => text.split(' ')[0]!).slice(0, setting === 'groupWaitMs' ? 1 : 2)
}

it.each([
  ['groupIntervalMs', [600, 600, 600], ['30s', '630s']],
  ['groupIntervalMs', [600, 600, 300], ['30s', '330s']],
  ['groupIntervalMs', [600, 600, 60], ['30s', '210s']],
  ['groupIntervalMs', [300, 3000, 3000], ['30s', '330s']],
  ['groupIntervalMs', [300, 3000, 1400], ['30s', '330s']],
  ['groupWaitMs', [600, 600, 600], ['600s']],
  ['groupWaitMs', [600, 600, 300], ['300s']],
  ['groupWaitMs', [600, 600, 30], ['200s']],
  ['groupWaitMs', [300, 3000, 1400], ['300s']],
] as const)('%s of %j seconds in successive configurations', async (setting, seconds, times) => {
  expect(await timesWith(setting, seconds)).toEqual(times)
})

it('a shortened group_interval applies to a group that continues its schedule after a restart', async () => {
  const world = paging()
  const slow = route({ ...team, groupIntervalMs: 4 * 3_600_000 })
  const stopped = peer(world, { route: slow })
  stopped.post('Down')
  await world.clock.advance(100_000)
  await stopped.dispatcher.stop(1_000)
  const before = peer(world, { route: slow })
  before.post('Down', {}, { startsIn: -100 })
  const after = peer(world, { before, route: route({ ...team, groupIntervalMs: 300_000 }) })
  await before.dispatcher.stop(1_000)
  after.post('Down', { host: 'b' })
  await world.clock.advance(600_000)
  expect(world.told).toEqual([
    '30s firing Down (first notification)',
    '330s firing Down, firing Down{host=b} (new alerts added)',
  ])
})
