// Single events in the life of a schedule. test/sim/schedules.test.ts draws them for a year.
import { beforeEach, expect, it } from 'vitest'
import { readRecord, recordOf } from '../../../../../protocols/alertmanager/schedule.ts'
import { encodeSilence } from '../../../../../protocols/alertmanager/silence.ts'
import { occurrenceId } from '../../../../../protocols/http/schedules.ts'
import { toMeshSilence } from '../../../../../src/alerting/alertmanager/schedules/occurrences.ts'
import { checkRoom } from '../../../../../src/alerting/alertmanager/schedules/schedule-limits.ts'
import { equals } from '../../../../../src/core/model/matcher.ts'
import { promisesOnly, simulatedClock } from '../../../../../src/core/ports/simulated/clock.ts'
import { seededRng } from '../../../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../../../src/core/ports/simulated/disk.ts'
import { dayMs, openSchedulingPeer, scheduleDraft, StockSilences } from '../../../../support/alertmanager/schedules.ts'
import { hourMs } from '../../../../support/alertmanager/shared-state.ts'

const mondayMs = Date.UTC(2027, 0, 4)
const sundayMs = mondayMs + 6 * dayMs + 2 * hourMs
const weekMs = 7 * dayMs
let clock, peer, stock

beforeEach(async () => {
  clock = simulatedClock(mondayMs, promisesOnly())
  peer = await openSchedulingPeer(clock)
  stock = new StockSilences(clock)
})

/** Sets the clock, and lets the timers of a quarter of an hour run, which include the garbage collection. */
async function reach(ms: number): Promise<void> {
  clock.jumpWall(ms - clock.nowMs() - hourMs / 4)
  await clock.advance(hourMs / 4)
}

async function exchange(a, b): Promise<void> {
  for (let round = 0; round < 2; round++) {
    const [ofA, ofB] = [a.encode(), b.encode()]
    a.merge(ofB, false)
    b.merge(ofA, false)
    await clock.settle()
  }
}

it('mutes exactly during its windows, also after the clock was set ahead or back', async () => {
  await peer.schedules.add(scheduleDraft())
  const seen = []
  for (const weeks of [0, 5, 3])
    for (const offsetMs of [-1, 0, 2 * hourMs - 1, 2 * hourMs]) {
      await reach(sundayMs + weeks * weekMs + offsetMs)
      seen.push(peer.mutes())
    }
  expect(seen).toEqual([0, 1, 2].flatMap(() => [false, true, true, false]))
})

it('mutes at once if it is added during a window, and shows only occurrences as silences', async () => {
  await reach(sundayMs + hourMs)
  const { id, next } = await peer.schedules.add(scheduleDraft())
  expect(next.map(({ state }) => state)).toEqual(['active', 'pending', 'pending'])
  expect([...peer.silences.all()].map(({ id, startsAtMs }) => [id, startsAtMs])).toEqual([
    [next[0].silenceId, sundayMs + hourMs],
    [next[1].silenceId, sundayMs + weekMs],
  ])
  expect(peer.silences.get(id)).toBeNull()
  await peer.schedules.end(id)
  expect([peer.silences.count(), await peer.schedules.list()]).toEqual([{ active: 0, pending: 0, expired: 2 }, []])
})

it('keeps a window skipped that a stock peer has expired and forgotten, also on a new peer', async () => {
  await peer.schedules.add(scheduleDraft())
  await exchange(peer.silences, stock)
  stock.expire(stock.unexpired()[0])
  await exchange(peer.silences, stock)

  await reach(sundayMs)
  const fresh = await openSchedulingPeer(clock)
  await exchange(peer.silences, fresh.silences)
  await exchange(fresh.silences, stock)
  expect([peer.mutes(), fresh.mutes(), stock.mutes()]).toEqual([false, false, false])
  await reach(sundayMs + weekMs)
  expect([peer.mutes(), fresh.mutes(), stock.mutes()]).toEqual([true, true, true])
})

it('keeps a window skipped that is edited later on a partitioned peer', async () => {
  const { id } = await peer.schedules.add(scheduleDraft())
  await exchange(peer.silences, stock)
  await peer.schedules.skip(id, { kind: 'next' })
  await reach(sundayMs)
  stock.edit(stock.unexpired()[0], { comment: 'edited' })
  await exchange(peer.silences, stock)
  expect([peer.mutes(), stock.mutes()]).toEqual([false, false])
})

it('skips a distant window, but no time at which none starts', async () => {
  const { id } = await peer.schedules.add(scheduleDraft())
  await expect(peer.schedules.skip(id, { kind: 'start', startMs: sundayMs + hourMs })).rejects.toThrow(
    'none of the next 100 windows',
  )
  await peer.schedules.skip(id, { kind: 'start', startMs: sundayMs + 60 * weekMs })
  const seen = []
  for (const weeks of [59, 60, 61]) seen.push(await reach(sundayMs + weeks * weekMs).then(() => peer.mutes()))
  expect(seen).toEqual([true, false, true])
})

it.each([
  ['longer', [-5, 50], [0, 2]],
  ['shorter', [1, 1.5], [1, 1.5]],
  ['to another day', [24, 26], null],
])('confines an occurrence that a stock peer has edited: %s', async (_, [start, end], wanted) => {
  await peer.schedules.add(scheduleDraft())
  await exchange(peer.silences, stock)
  const [occurrence] = stock.unexpired()
  stock.edit(occurrence, { startsAtMs: sundayMs + start * hourMs, endsAtMs: sundayMs + end * hourMs })
  await exchange(peer.silences, stock)
  const kept = stock.unexpired().find(({ id }) => id === occurrence.id)
  expect(kept ? [kept.startsAtMs, kept.endsAtMs].map((ms) => (ms - sundayMs) / hourMs) : null).toEqual(wanted)
})

it('replaces an occurrence by an ordinary silence if a user of this peer extends it', async () => {
  await peer.schedules.add(scheduleDraft())
  await reach(sundayMs)
  const [occurrence] = peer.silences.all()
  expect(await peer.silences.set({ ...occurrence, comment: 'edited' })).toBe(occurrence.id)
  expect(await peer.silences.set({ ...occurrence, endsAtMs: sundayMs + 3 * hourMs })).not.toBe(occurrence.id)
  await reach(sundayMs + 2.5 * hourMs)
  expect(peer.mutes()).toBe(true)
})

it('names the silence that still mutes a skipped window', async () => {
  const { id } = await peer.schedules.add(scheduleDraft())
  await reach(sundayMs)
  const [occurrence] = peer.silences.all()
  const longerId = await peer.silences.set({ ...occurrence, endsAtMs: sundayMs + 3 * hourMs })
  await peer.silences.set({ ...occurrence, id: '', matcherSets: [[equals('instance', 'db-2')]] })
  const window = { state: 'skipped', stillMutedBy: [longerId] }
  expect((await peer.schedules.skip(id, { kind: 'next' })).windows).toMatchObject([window])
  expect((await peer.schedules.list())[0].next).toMatchObject([window, { stillMutedBy: [] }, { stillMutedBy: [] }])
})

it('stays ended beside a backup that is almost a year old, on a peer that has joined since', async () => {
  const { id } = await peer.schedules.add(scheduleDraft())
  const backup = peer.silences.encode()
  await peer.schedules.end(id)
  await reach(sundayMs + 50 * weekMs)
  const [fresh, restored] = [await openSchedulingPeer(clock), await openSchedulingPeer(clock)]
  await exchange(peer.silences, fresh.silences)
  restored.silences.merge(backup, false)
  await clock.settle()
  expect(restored.mutes()).toBe(true)

  await exchange(restored.silences, fresh.silences)
  expect([restored.mutes(), fresh.mutes(), await restored.schedules.list()]).toEqual([false, false, []])
})

it('forgets an ended schedule after a year, also one that release 0.9 would keep whole and for ever', async () => {
  const { id } = await peer.schedules.add(scheduleDraft())
  await peer.schedules.end(id)
  const oldId = '1f0c2a9e-77b1-8c3d-9a10-000000000000'
  const record = recordOf({ ...scheduleDraft(), id: oldId, createdAtMs: mondayMs })
  const old = toMeshSilence({ ...record, comment: 'Promhive schedule, ended' }, Date.UTC(2250, 0))
  peer.silences.merge(encodeSilence(old), false)
  await clock.settle()
  await exchange(peer.silences, stock)
  expect(stock.all().map(({ silence }) => silence.matcherSets[0].length)).toEqual([1, 1, 1])

  await reach(mondayMs + 368 * dayMs)
  expect([[...peer.silences.versions()], stock.all()]).toEqual([[], []])
})

it('has room for a large schedule that is replaced often', async () => {
  const small = await openSchedulingPeer(clock, { memoryBytesMax: 2_000_000 })
  const matchers = [equals('instance', 'x'.repeat(5_000))]
  for (let round = 0; round < 50; round++)
    await small.schedules.end((await small.schedules.add(scheduleDraft({ matchers }))).id)
  await small.schedules.add(scheduleDraft({ matchers }))
  await expect(small.schedules.add(scheduleDraft({ matchers }))).rejects.toThrow(
    '2 running ones, and 0.1 MiB for 50 ended ones',
  )
})

it('warns that a change is not saved while the disk fails', async () => {
  const disk = simulatedDisk(seededRng(1))
  const own = await openSchedulingPeer(clock, { disk })
  const { id, warnings } = await own.schedules.add(scheduleDraft())
  expect(warnings).toEqual([])

  disk.failing = () => 'input/output error'
  const notSaved = { warnings: [expect.stringContaining('not saved')] }
  expect(await own.schedules.skip(id, { kind: 'next' })).toMatchObject(notSaved)
  expect(await own.schedules.end(id)).toMatchObject(notSaved)
  expect(await own.schedules.list()).toEqual([])
  expect(await own.schedules.add(scheduleDraft())).toMatchObject(notSaved)
})

it('skips all windows of a day in its time zone, and lists them however distant', async () => {
  const { id } = await peer.schedules.add(scheduleDraft({ cron: '0 2,23 * * *', timezone: 'Asia/Tokyo' }))
  await peer.schedules.skip(id, { kind: 'day', day: '2027-01-21' })
  const [{ skipped }] = await peer.schedules.list()
  expect(skipped.map(({ startMs }) => startMs)).toEqual([Date.UTC(2027, 0, 20, 17), Date.UTC(2027, 0, 21, 14)])
})

it('leaves nothing behind after its last day', async () => {
  await peer.schedules.add(scheduleDraft({ lastDay: '2027-01-10' }))
  await reach(sundayMs + 2 * hourMs)
  expect(await peer.schedules.list()).toEqual([])
  await reach(sundayMs + 2 * weekMs)
  expect([...peer.silences.versions()]).toEqual([])
})

it('keeps few of the silences of a frequent schedule', async () => {
  await peer.schedules.add(scheduleDraft({ cron: '* * * * *', durationMs: 30_000 }))
  await clock.advance(hourMs)
  expect(peer.silences.count()).toEqual({ active: 1, pending: 1, expired: 10 })
})

it('stops creating silences for a client that expires them all, and mutes again after those windows', async () => {
  await peer.schedules.add(scheduleDraft())
  for (let round = 0; round < 20; round++) {
    await Promise.all(Array.from(peer.silences.all(), ({ id }) => peer.silences.expire(id)))
    await clock.settle()
  }
  expect(peer.silences.count()).toEqual({ active: 0, pending: 0, expired: 3 })
  const seen = []
  for (const weeks of [0, 1, 2, 3]) seen.push(await reach(sundayMs + weeks * weekMs).then(() => peer.mutes()))
  expect(seen).toEqual([false, false, false, true])
})

it('keeps few of the silences of a frequent schedule if a client expires each', async () => {
  await peer.schedules.add(scheduleDraft({ cron: '* * * * *', durationMs: 30_000 }))
  for (let minute = 0; minute < 40; minute++) {
    await peer.silences.expire(occurrenceId((await peer.schedules.list())[0].id, clock.nowMs()))
    await clock.advance(60_000)
  }
  expect(peer.silences.count()).toEqual({ active: 1, pending: 1, expired: 10 })
})

it('leaves room for an ordinary silence, which past windows would take', async () => {
  const limited = await openSchedulingPeer(clock, { silencesMax: 10 })
  await limited.schedules.add(scheduleDraft({ cron: '@hourly', durationMs: 60_000 }))
  await clock.advance(12 * hourMs)
  const [occurrence] = limited.silences.all()
  const draft = { ...occurrence, id: '', startsAtMs: null, endsAtMs: clock.nowMs() + hourMs }
  for (let added = 0; added < 8; added++) await limited.silences.set(draft)
  await expect(limited.silences.set(draft)).rejects.toThrow('exceeded maximum number of silences: 10')
})

it('reads the record as it was first stored, and ignores one that it cannot read', async () => {
  const schedule = { ...scheduleDraft(), id: '1f0c2a9e-77b1-8c3d-9a10-000000000000', createdAtMs: 1 }
  const record = recordOf(schedule)
  expect(record.comment).toBe(
    'Promhive schedule: {"cron":"0 2 * * SUN","durationMs":7200000,"timezone":"UTC","comment":"backup","createdAtMs":1}',
  )
  expect(readRecord(record)).toEqual({ kind: 'running', schedule })
  peer.silences.merge(encodeSilence(toMeshSilence({ ...record, comment: 'Promhive schedule: []' }, sundayMs)), false)
  expect([await peer.schedules.list(), [...peer.silences.all()]]).toEqual([[], []])
})

it('lists a schedule whose time zone this peer lacks, and mutes nothing for it', async () => {
  const id = '1f0c2a9e-77b1-8c3d-9a10-000000000000'
  const record = recordOf({ ...scheduleDraft({ timezone: 'Mars/Olympus' }), id, createdAtMs: 1 })
  peer.silences.merge(encodeSilence(toMeshSilence(record, sundayMs)), false)
  expect([await peer.schedules.list(), [...peer.silences.all()]]).toMatchObject([[{ id, next: [] }], []])
  await peer.schedules.end(id)
  expect(await peer.schedules.list()).toEqual([])
})

it('refuses what a silence would be refused for, and what costs too much', async () => {
  const small = await openSchedulingPeer(clock, { memoryBytesMax: 150_000 })
  const add = (more) => small.schedules.add(scheduleDraft(more))
  await expect(add({ matchers: [equals('a', '')] })).rejects.toThrow('must not match the empty string')
  await expect(add({ comment: 'x'.repeat(9_000) })).rejects.toThrow('limit: 8192 bytes')
  const { id } = await add({})
  await expect(add({})).rejects.toThrow('the schedules of an Alertmanager would need more')
  await small.schedules.end(id)
  await add({})
})

it('updates many schedules with the same times', async () => {
  const instances = Array.from({ length: 21 }, (_, i) => `db-${i}`)
  for (const [i, instance] of instances.entries()) {
    const id = `${String(i).padStart(8, '0')}-77b1-8c3d-9a10-000000000000`
    const record = recordOf({ ...scheduleDraft({ matchers: [equals('instance', instance)] }), id, createdAtMs: 1 })
    peer.silences.merge(encodeSilence(toMeshSilence(record, sundayMs + 9 * weekMs)), false)
  }
  await reach(sundayMs + weekMs)
  expect(instances.filter((instance) => peer.mutes(instance))).toEqual(instances)
})

it.each([
  [99, true, 'a', null],
  [100, true, 'a', 'a tenant may have at most 100 schedules'],
  [100, true, 'b', null],
  [500, true, 'b', 'an Alertmanager may have at most 500 schedules'],
  [2_000, false, 'a', 'a tenant may have at most 2000 schedules, including ended ones'],
])('with %i schedules of a (running: %s), judges one of %s', (count, isRunning, team, why) => {
  const recordFor = (name) =>
    toMeshSilence(recordOf({ ...scheduleDraft({ matchers: [equals('team', name)] }), id: 'x', createdAtMs: 1 }), 1)
  const others = Array(count).fill({ mesh: recordFor('a'), memoryBytes: 3_000, isRunning })
  const check = () => checkRoom(recordFor(team), others, { tenantLabel: 'team', memoryBytesMax: Infinity })
  if (why === null) expect(check).not.toThrow()
  else expect(check).toThrow(why)
})
