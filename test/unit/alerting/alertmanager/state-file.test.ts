// Silences and the notification log on a disk that cannot be written.
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk, type SimulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import {
  draft,
  hourMs,
  notification,
  openNotifications,
  openSilences,
} from '../../../support/alertmanager/shared-state.ts'

const down = labelsFromObject({ alertname: 'Down' })
const ids = (silences) => silences.map(({ id }) => id).sort()

const faults: Record<string, (disk: SimulatedDisk) => void> = {
  'full, without a spare file,': (disk) => {
    disk.remove('/data/silences.spare')
    disk.setFree(20)
  },
  'read-only': (disk) => (disk.failing = (verb) => (verb === 'read' ? null : 'read-only file system')),
  unreadable: (disk) => (disk.failing = () => 'input/output error'),
}
function repair(disk: SimulatedDisk): void {
  disk.setFree(1e9)
  disk.failing = null
}

it.each(Object.keys(faults).flatMap((fault) => [[fault, 'before'], [fault, 'after']]))(
  'on a disk that becomes %s %s the start, silences take effect, and are saved once it works again',
  async (fault, when) => {
    const clock = simulatedClock(1e12)
    const disk = simulatedDisk(seededRng(1))
    const old = await openSilences(clock, { disk }).set(draft(clock))
    const problems: (string | null)[] = []
    if (when === 'before') faults[fault]!(disk)
    const silences = openSilences(clock, { seed: 2, file: { disk, path: '/data/silences', onProblem: (one) => problems.push(one) } })
    faults[fault]!(disk)
    let broadcasts = 0
    silences.broadcast = () => broadcasts++

    const added = await silences.set(draft(clock))
    const ended = await silences.set(draft(clock))
    await silences.expire(ended)
    await clock.advance(60_000)
    const isOldKnown = !(fault === 'unreadable' && when === 'before')
    expect(ids(silences.matching(down))).toEqual((isOldKnown ? [old, added] : [added]).sort())
    expect(broadcasts).toBe(3)
    expect(problems).toEqual([expect.stringContaining('/data/silences')])

    repair(disk)
    await clock.advance(5_000)
    expect(problems.slice(1)).toEqual([null])
    const later = await silences.set(draft(clock))
    disk.crash()
    expect(ids(openSilences(clock, { disk }).matching(down))).toEqual([old, added, later].sort())
  },
) // prettier-ignore

it('silences that are made and ended on a full disk outlast a crash', async () => {
  const clock = simulatedClock(1e12)
  const disk = simulatedDisk(seededRng(1))
  const silences = openSilences(clock, { disk })
  const old = await silences.set(draft(clock))
  disk.setFree(0)
  const added = await silences.set(draft(clock))
  await clock.advance(1_000)
  await silences.expire(old)
  await clock.advance(1_000)
  disk.crash()
  expect(ids(openSilences(clock, { disk }).matching(down))).toEqual([added])
})

it('a data directory that cannot be created is created later', async () => {
  const clock = simulatedClock(1e12)
  const disk = simulatedDisk(seededRng(1))
  faults['read-only']!(disk)
  const log = openNotifications(clock, disk)
  const sent = notification('a')
  await log.record(sent, hourMs)
  repair(disk)
  await clock.advance(5_000)
  disk.crash()
  expect(openNotifications(clock, disk).lookUp('a', sent.receiver)).not.toBe(null)
})

it('a failed rewrite leaves no file behind', async () => {
  const clock = simulatedClock(1e12)
  const disk = simulatedDisk(seededRng(1))
  const silences = openSilences(clock, { disk })
  await silences.set(draft(clock))
  disk.setFree(20)
  await silences.close()
  expect(disk.list('/data')).toEqual(['silences', 'silences.spare'])
})

it('a start removes an unfinished message from the end of the file', async () => {
  const clock = simulatedClock(1e12)
  const disk = simulatedDisk(seededRng(1))
  await openSilences(clock, { disk }).set(draft(clock))
  const complete = [...disk.read('/data/silences')]
  disk.write('/data/silences', Uint8Array.from([...complete, ...complete.slice(0, 20)]))
  openSilences(clock, { disk })
  expect([...disk.read('/data/silences')]).toEqual(complete)
})

it.each([
  ['silences', openSilences, (state, clock) => state.set(draft(clock))],
  ['notifications', openNotifications, (state) => state.record(notification('a'), hourMs)],
])('%s keep no view of the buffer that they were read from', async (_, open, add) => {
  const clock = simulatedClock(1e12)
  const here = open(clock)
  const there = open(clock)
  await add(there, clock)
  const received = Buffer.from(there.encode())
  here.merge(received, false)
  received.fill(0)
  expect(here.encode()).toEqual(there.encode())
})
