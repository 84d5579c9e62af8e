import { expect, it } from 'vitest'
import { StateRegistry } from '../../../cluster/shared-state/registry.ts'
import { silentLogger as logger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { promisesOnly, simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { SignOutStore, signOutsMax } from '../../../src/server/sign-outs.ts'
import { memoryHive } from '../../support/hive/state-peers.ts'

function setUp(clock = simulatedClock(0, promisesOnly())) {
  const disk = simulatedDisk(seededRng(1))
  return { clock, disk, open: () => new SignOutStore({ clock, disk, logger, path: '/data/sign-outs.json' }) }
}

it('remembers a sign-out until its cookie expires', async () => {
  const { clock, open } = setUp()
  open().add('a1', 1_000.5)
  expect([open().has('a1'), open().has('b2')]).toEqual([true, false])
  await clock.advance(1_002)
  open().add('b2', 2_000)
  expect([open().has('a1'), open().has('b2')]).toEqual([false, true])
})

it('reaches the disk of another node at once', async () => {
  const { clock, hives } = memoryHive(2)
  const nodes = hives.map((hive) => {
    const { open } = setUp(clock)
    const store = open()
    const registry = new StateRegistry(hive, clock)
    registry.register(store.records)
    registry.start()
    return { store, open }
  })
  await clock.advance(0)

  const id = '0123456789abcdef0123456789abcdef'
  nodes[0].store.add(id, 1_800_000_000_000)
  await clock.advance(0)
  expect(nodes[1].open().has(id)).toBe(true)
})

it('holds while the disk is full, and is stored afterwards', async () => {
  const { clock, disk, open } = setUp()
  const store = open()
  disk.failing = () => 'ENOSPC'
  store.add('a1', 60_000)
  expect(store.has('a1')).toBe(true)
  await clock.advance(5_000)
  disk.failing = null
  await clock.advance(5_000)
  expect(open().has('a1')).toBe(true)
})

it('forgets those that expire first when it is full', () => {
  const store = setUp().open()
  store.records.put(Array.from({ length: signOutsMax }, (_, i) => ({ id: `${i}`, untilMs: i + 1 })))
  store.add('ff', 1e6)
  expect(['0', '1', 'ff'].map((id) => store.has(id))).toEqual([false, true, true])
})
