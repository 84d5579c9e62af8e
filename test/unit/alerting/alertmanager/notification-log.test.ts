import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { hourMs, notification, openNotifications } from '../../../support/alertmanager/shared-state.ts'

const { receiver } = notification('')

it('knows the last notification until it is over, and a little longer', async () => {
  const clock = simulatedClock(1e12)
  const log = openNotifications(clock)
  expect(log.lookUp('g', receiver)).toBe(null)
  await log.record({ ...notification('g', [2n ** 64n - 1n, 3n]), data: { ts: 'a', n: 7n, x: 1 } }, 2 * hourMs)
  expect(log.lookUp('g', receiver)).toEqual({
    ...notification('g', [2n ** 64n - 1n, 3n]),
    data: { ts: 'a', n: 7n, x: 1 },
    sentAtMs: 1e12,
    sentMonotonicMs: 0,
    expiresAtMs: 1e12 + 2 * hourMs,
  })
  expect(log.lookUp('g', { ...receiver, index: 1 })).toBe(null)
  await log.record(notification('g', [5n]), 2 * hourMs)
  expect(log.lookUp('g', receiver)!.firing).toEqual(BigUint64Array.of(5n))
  // peers may let it end before its group is looked at again
  await clock.advance(2 * hourMs)
  expect(log.lookUp('g', receiver)).not.toBe(null)
  await clock.advance(hourMs / 4)
  expect(log.lookUp('g', receiver)).toBe(null)
})

it('the newest entry wins on every peer, also where a clock is ahead', async () => {
  const clock = simulatedClock(1e12)
  const ahead = simulatedClock(1e12 + 60_000)
  const here = openNotifications(clock)
  const there = openNotifications(ahead)
  await there.record(notification('g', [1n]), hourMs)
  here.merge(there.encode(), false)
  await here.record(notification('g', [2n]), hourMs) // sent later, by a clock that is behind
  there.merge(here.encode(), false)
  for (const log of [here, there]) expect(log.lookUp('g', receiver)!.firing).toEqual(BigUint64Array.of(2n))
  const said: number[] = []
  here.broadcast = (data) => void said.push(data.length)
  here.merge(there.encode(), true)
  expect(said).toEqual([]) // nothing new: nothing to pass on
  here.merge(Buffer.from('0a0b0c', 'hex'), true)
})

it('outlives a crash, a torn last record, and a disk that fails', async () => {
  const clock = simulatedClock(1e12)
  const disk = simulatedDisk(seededRng(3))
  const log = openNotifications(clock, disk)
  for (const group of ['a', 'b', 'c']) await log.record(notification(group), hourMs)
  disk.crash()
  const size = disk.stat('/data/nflog').sizeBytes
  disk.write('/data/nflog', Buffer.concat([disk.read('/data/nflog'), disk.read('/data/nflog').subarray(0, 30)]))
  const again = openNotifications(clock, disk)
  expect(disk.stat('/data/nflog').sizeBytes).toBe(size)
  disk.failing = (verb) => (verb === 'write' || verb === 'sync' ? 'input/output error' : null)
  await again.record(notification('d'), hourMs)
  expect(again.lookUp('d', receiver)).not.toBe(null)
  disk.failing = null
  await again.record(notification('e'), hourMs)
  await again.close()
  const last = openNotifications(clock, disk)
  expect(['a', 'b', 'c', 'd', 'e'].filter((group) => last.lookUp(group, receiver) === null)).toEqual([])
})

it('a damaged message costs what lies behind it, which is kept aside', async () => {
  const clock = simulatedClock(1e12)
  const disk = simulatedDisk(seededRng(3))
  const log = openNotifications(clock, disk)
  for (const group of ['a', 'b', 'c']) await log.record(notification(group), hourMs)
  const size = disk.stat('/data/nflog').sizeBytes / 3
  disk.damage('/data/nflog', size + 1, Uint8Array.of(7, 7, 7))
  const after = openNotifications(clock, disk)
  expect(['a', 'b', 'c'].filter((group) => after.lookUp(group, receiver) !== null)).toEqual(['a'])
  expect(disk.stat('/data/nflog.damaged').sizeBytes).toBe(2 * size)
})

it('keeps the entries behind a length that points past the end, also after a later crash', async () => {
  const clock = simulatedClock(1e12)
  const disk = simulatedDisk(seededRng(3))
  const log = openNotifications(clock, disk)
  for (const group of ['a', 'b', 'c']) await log.record(notification(group), hourMs)
  const size = disk.stat('/data/nflog').sizeBytes / 3
  disk.damage('/data/nflog', size, Uint8Array.of(0xff, 0x7f))
  const bytes = [...disk.read('/data/nflog')]
  openNotifications(clock, disk)
  disk.write('/data/nflog', Uint8Array.of(...bytes.slice(0, size), 50, 10))
  openNotifications(clock, disk)
  expect([...disk.read('/data/nflog.damaged')]).toEqual(bytes.slice(size))
  expect([...disk.read('/data/nflog.damaged.2')]).toEqual([50, 10])
})

it('an entry of a clock that was a year ahead does not hold back later notifications', async () => {
  const yearMs = 365 * 24 * hourMs
  const clock = simulatedClock(1e12 + yearMs)
  const here = openNotifications(clock)
  const there = openNotifications(clock)
  await here.record(notification('g', [1n]), hourMs)
  const future = here.encode()
  there.merge(future, false)
  clock.jumpWall(-yearMs)
  // The process that sent it knows its age. For one that reads it later, it is as old as can be.
  expect(here.lookUp('g', receiver)).toMatchObject({ firing: BigUint64Array.of(1n), sentMonotonicMs: 0 })
  const later = openNotifications(clock)
  later.merge(future, false)
  expect(later.lookUp('g', receiver)).toMatchObject({ firing: BigUint64Array.of(1n), sentMonotonicMs: -1e12 })
  await here.record(notification('g', [2n]), hourMs)
  there.merge(here.encode(), false)
  here.merge(future, false)
  for (const log of [here, there])
    expect(log.lookUp('g', receiver)).toMatchObject({ firing: BigUint64Array.of(2n), sentAtMs: 1e12 })
})
