import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { dayMs, hourMs } from '../../../../src/core/base/time/units.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import {
  delayDefaultRetention,
  recordNeededRetention,
  RestoredRetention,
  retentionToBackUp,
} from '../../../../src/storage/retention/restored-retention.ts'
import { unlimitedRetention, writeRetentionFile } from '../../../../src/storage/retention/stated-retention.ts'

const record = '/data/retention/stated.json'

function restored(days: number | null) {
  const disk = simulatedDisk(seededRng(1))
  disk.makeDirectory('/data/retention')
  if (days !== null) writeRetentionFile(disk, record, { ...unlimitedRetention, timeMs: days * dayMs })
  const time = { wallMs: 0, runningMs: 0 }
  const clock = { nowMs: () => time.wallMs, monotonicMs: () => time.runningMs }
  const start = () => new RestoredRetention({ disk, clock, logger: silentLogger, dataDirectory: '/data' })
  return { disk, time, start }
}

it.each([
  [90, 15, true],
  [0, 15, true],
  [90, 90, false],
  [90, 0, false],
  [null, 15, false],
])('a backup with %s days, started with %s days, waits: %s', (before, now, waits) => {
  const { disk, start } = restored(before)
  const retention = start()
  expect([retention.check(now * dayMs), retention.notice !== null, disk.exists(record)]).toEqual([waits, waits, waits])
})

it('waits for 48 hours of running time, across restarts, and anew for another retention', () => {
  const { disk, time, start } = restored(90)
  const runFor = (hours: number, days: number): boolean => {
    time.wallMs += 30 * dayMs
    const retention = start()
    retention.check(days * dayMs)
    time.runningMs += hours * hourMs
    return retention.check(days * dayMs)
  }
  expect([runFor(47, 30), runFor(40, 15), runFor(7, 15)]).toEqual([true, true, true])
  expect(retentionToBackUp(disk, '/data')).toBe(record)
  expect([runFor(1, 15), disk.list('/data')]).toEqual([false, []])
  expect(retentionToBackUp(disk, '/data')).toBe('/data/promhive/retention.json')
})

it('waits if the record is damaged', () => {
  const { disk, start } = restored(1)
  disk.write(record, Uint8Array.of(1))
  expect(start().check(15 * dayMs)).toBe(true)
})

it.each([
  [14.9, false],
  [15, true],
])('an older backup whose blocks end %s days apart waits with 15 days: %s', (days, waits) => {
  const { disk, start } = restored(null)
  recordNeededRetention(disk, '/data', [{ maxTime: 0 }, { maxTime: days * dayMs }])
  expect(start().check(15 * dayMs)).toBe(waits)
})

it.each([
  { lastDays: 90, blockDays: [], waits: true },
  { lastDays: 0, blockDays: [], waits: true },
  { lastDays: 15, blockDays: [0, 400], waits: false },
  { lastDays: 7, blockDays: [], waits: false },
  { lastDays: null, blockDays: [0, 700], waits: true },
  { lastDays: null, blockDays: [0, 14.9], waits: false },
  { lastDays: null, blockDays: [], waits: false },
])('the default after $lastDays days, with blocks $blockDays, waits: $waits', ({ lastDays, blockDays, waits }) => {
  const { disk, start } = restored(null)
  disk.makeDirectory('/data/promhive')
  if (lastDays !== null)
    writeRetentionFile(disk, '/data/promhive/retention.json', { ...unlimitedRetention, timeMs: lastDays * dayMs })
  const blocks = blockDays.map((days) => ({ maxTime: days * dayMs }))
  delayDefaultRetention({ disk, dataDirectory: '/data', logger: silentLogger }, 15 * dayMs, () => blocks)
  expect([disk.exists(record), start().check(15 * dayMs)]).toEqual([waits, waits])
})
