// Targets and rule groups that users pause: until when, and what survives.
import { expect, it, vi } from 'vitest'
import { Pauses } from '../../../actors/runtime/pauses.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { MemoryDisk } from '../../support/tsdb/memory-disk.ts'

const parts = () => ({
  disk: new MemoryDisk(),
  clock: simulatedClock(1_000_010),
  dataDirectory: '/data',
  logger: silentLogger,
})
const order = (orderedMs, forMs, one = 'u', of = 'job') => ({
  kind: 'target',
  of,
  one,
  untilMs: orderedMs + forMs,
  orderedMs,
})

it.each([
  // orders in the order of their arrival; until when the target is paused
  [[], 0],
  [[order(1_000_000, 500)], 1_000_500],
  [[order(900_000, 500)], 0],
  [[order(1_000_000, 500, 'other')], 0],
  [[order(1_000_000, 500, '')], 1_000_500],
  [[order(1_000_000, 500, ''), order(1_000_001, 0)], 0],
  [[order(1_000_001, 0), order(1_000_000, 500)], 0],
  [[order(1_000_000, 500), order(1_000_001, 900, '')], 1_000_901],
  [[order(1_000_000, 500), order(1_000_000, 0)], 0],
])('%j: %i', (orders, until) => {
  const given = parts()
  const pauses = new Pauses(given)
  for (const one of orders) pauses.take([one])
  expect(pauses.untilMs('target', 'job', 'u')).toBe(until)
  // after a restart, and on a node that learns of them later
  expect(new Pauses(given).untilMs('target', 'job', 'u')).toBe(until)
  const other = new Pauses(parts())
  other.take([...pauses.orders.values()].toReversed())
  expect(other.untilMs('target', 'job', 'u')).toBe(until)
  expect(pauses.untilMs('group', 'job', 'u')).toBe(0)
})

it('ends, and is forgotten a week later', async () => {
  const { clock, ...rest } = parts()
  const pauses = new Pauses({ clock, ...rest })
  pauses.take([order(1_000_000, 500)])
  await clock.advance(490)
  expect(pauses.untilMs('target', 'job', 'u')).toBe(0)
  await clock.advance(8 * 86_400_000)
  pauses.take([order(clock.nowMs(), 500, 'next')])
  expect([...pauses.orders.values()].map(({ one }) => one)).toEqual(['next'])
})

it('begins without pauses where the file is damaged', () => {
  const given = parts()
  given.disk.write('/data/promhive/pauses.json', new TextEncoder().encode('[{'))
  expect(new Pauses(given).orders.size).toBe(0)
})

it('writes an order that comes again after a failed write', () => {
  const given = parts()
  const pauses = new Pauses(given)
  vi.spyOn(given.disk, 'rename').mockImplementationOnce(() => {
    throw new Error('no space left on device')
  })
  expect(() => pauses.take([order(1_000_000, 500)])).toThrow('no space')
  pauses.take([order(1_000_000, 500)])
  expect(new Pauses(given).untilMs('target', 'job', 'u')).toBe(1_000_500)
})
