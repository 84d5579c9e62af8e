// Windows that peers calculate with different time zone data. The other peer is played by the test.
import { beforeEach, expect, it } from 'vitest'
import { recordOf } from '../../../../../protocols/alertmanager/schedule.ts'
import { encodeSilence } from '../../../../../protocols/alertmanager/silence.ts'
import { occurrenceId } from '../../../../../protocols/http/schedules.ts'
import {
  expiredVersion,
  toMeshSilence,
  createOccurrence,
} from '../../../../../src/alerting/alertmanager/schedules/occurrences.ts'
import { promisesOnly, simulatedClock } from '../../../../../src/core/ports/simulated/clock.ts'
import { dayMs, openSchedulingPeer, scheduleDraft } from '../../../../support/alertmanager/schedules.ts'
import { hourMs } from '../../../../support/alertmanager/shared-state.ts'

const mondayMs = Date.UTC(2027, 0, 4)
const id = '1f0c2a9e-77b1-8c3d-9a10-000000000000'
let clock, peer

beforeEach(async () => {
  clock = simulatedClock(mondayMs, promisesOnly())
  peer = await openSchedulingPeer(clock)
})

async function receive(...versions): Promise<void> {
  peer.silences.merge(Buffer.concat(versions.map(encodeSilence)), false)
  await clock.settle()
}

/** A daily schedule at 04:00, and the first occurrence of a peer for which it starts at `otherHour`. */
function scheduleOf(hours: number, otherHour: number, timezone = 'UTC') {
  const timing = { cron: '0 4 * * *', durationMs: hours * hourMs, firstDay: '2027-01-04', timezone }
  const schedule = { ...scheduleDraft(timing), id, createdAtMs: mondayMs }
  const startMs = mondayMs + otherHour * hourMs
  const other = createOccurrence(schedule, { startMs, endMs: startMs + schedule.durationMs })
  return {
    record: toMeshSilence(recordOf(schedule), mondayMs + 99 * dayMs),
    other: toMeshSilence(other, mondayMs + 9 * dayMs),
  }
}

/** The hours in whose middle the peer mutes. */
async function mutedHours(count: number): Promise<number[]> {
  const hours = []
  for (let hour = 0; hour < count; hour++) {
    await clock.advance(mondayMs + (hour + 0.5) * hourMs - clock.nowMs())
    if (peer.mutes()) hours.push(hour)
  }
  return hours
}

it.each([
  [1, 3, [3, 4]],
  [1, 5, [4, 5]],
  [3, 5, [4, 5, 6, 7]],
])("keeps the other peer's window of %i hours at %i, and warns", async (hours, otherHour, wanted) => {
  const { record, other } = scheduleOf(hours, otherHour)
  await receive(record, other)
  expect((await peer.schedules.list())[0].warnings).toEqual([expect.stringContaining('time zone data')])
  expect(await mutedHours(12)).toEqual(wanted)
})

it.each([
  [3, 26],
  [5, 27],
])("leaves a break that the other peer's window at %i would fill", async (otherHour, breakHour) => {
  const { record, other } = scheduleOf(23, otherHour)
  await receive(record, other)
  const hours = await mutedHours(30)
  expect([breakHour - 1, breakHour, 28].map((hour) => hours.includes(hour))).toEqual([true, false, true])
})

it('shows no skip if release 0.9 has replaced its occurrence, and creates no further ones', async () => {
  const { record, other } = scheduleOf(2, 5)
  await receive(record)
  await receive(expiredVersion(peer.silences.version(occurrenceId(id, mondayMs + 4 * hourMs)), mondayMs), other)
  expect((await peer.schedules.list())[0]).toMatchObject({
    skipped: [],
    next: [{ silenceId: other.silence.id }, {}, {}],
  })
  expect(peer.silences.count()).toEqual({ active: 0, pending: 1, expired: 1 })
  expect(await mutedHours(12)).toEqual([5, 6])
})

it('skips both occurrences of a window', async () => {
  const { record, other } = scheduleOf(2, 5)
  await receive(record, other)
  await peer.schedules.skip(id, { kind: 'next' })
  expect(await mutedHours(30)).toEqual([28, 29])
})

it("skips the current window while only the other peer's occurrence is left", async () => {
  const { record, other } = scheduleOf(1, 5)
  await receive(record, other)
  await clock.advance(5.25 * hourMs)
  await peer.schedules.skip(id, { kind: 'next' })
  expect([peer.mutes(), (await peer.schedules.list())[0].next[0].state]).toEqual([false, 'pending'])
})

it('keeps a window skipped that was skipped before the data changed', async () => {
  const { record, other } = scheduleOf(2, 5)
  await receive(record, expiredVersion(other, mondayMs))
  expect(await mutedHours(30)).toEqual([28, 29])
})

it('runs a stored schedule whose zone tzdata lacks, and names the zone in use', async () => {
  await receive(scheduleOf(1, 0, 'BST').record)
  expect((await peer.schedules.list())[0].warnings).toEqual([expect.stringContaining('taken for Asia/Dhaka')])
  expect(await mutedHours(24)).toEqual([22])
})
