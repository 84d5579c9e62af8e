// A shard whose log was lost gets the deletions of that time again, from the ledgers of the other shards.
import { expect, it, vi } from 'vitest'
import { PromhiveError } from '../../../src/core/base/errors.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { afterPromises } from '../../../src/core/ports/node/turn.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { descendsFrom, repeatLostDeletions } from '../../../src/replication/replicas/lost-deletions.ts'
import { ulidFrom } from '../../../src/storage/tsdb/block/ulid.ts'

const nowMs = 1.7e12
const hourMs = 3_600_000

/**
 * Returns when a deletion that was requested at `requestedMs` is repeated. `newestMs` is the time of the replica's
 * newest sample.
 */
async function repeats({ requestedMs = nowMs, newestMs = nowMs, wantedMs = Infinity, failure = null }) {
  const clock = simulatedClock(nowMs, afterPromises)
  const ledger = [{ endMs: 5 }, { endMs: 5, matchers: [], request: { id: ulidFrom(requestedMs, 'a'), endMs: 5 } }]
  const timesMs = []
  const appendDeletion = async ({ isRepeat }) => {
    if (failure !== null && clock.monotonicMs() < 5_000) throw failure
    if (isRepeat) timesMs.push(clock.monotonicMs())
  }
  const workers = { modulusOf: () => 2, requestOwner: async () => ({ toMs: newestMs }) }
  const deps = { workers, holders: { requestAll: async () => [{ ledger }] }, appender: { appendDeletion }, clock }
  await Promise.all([repeatLostDeletions(deps, 0, 1, () => clock.monotonicMs() < wantedMs), clock.advance(hourMs)])
  return timesMs
}

it.each([
  [
    'less than an hour before the newest sample',
    { newestMs: nowMs - hourMs, requestedMs: nowMs - 2 * hourMs + 1 },
    [2_000],
  ],
  ['an hour before the newest sample', { newestMs: nowMs - hourMs, requestedMs: nowMs - 2 * hourMs }, []],
  ['just now, although samples are in the future', { newestMs: nowMs + 2 * hourMs }, [2_000]],
  ['by a node whose clock is ahead', { requestedMs: nowMs + 9_999 }, [2_000]],
  ['after the new log began', { requestedMs: nowMs + 10_000 }, []],
  ['before the replica was dropped', { wantedMs: 1_000 }, []],
  ['before an outage of NATS', { failure: new PromhiveError('UNAVAILABLE', 'NATS is down') }, [12_000]],
])('repeats a deletion at most once that was requested %s', async (_, given, expected) => {
  expect(await repeats(given)).toEqual(expected)
})

it('does not hide a bug', async () => {
  await expect(repeats({ failure: new Error('a bug') })).rejects.toThrow('a bug')
})

it('repeats deletions for a shard and for its later children, and not while it splits', () => {
  expect([0, 1, 2, 3].filter(descendsFrom(1, { modulusOf: () => 2 }))).toEqual([1, 3])
  expect(() => descendsFrom(1, { modulusOf: () => null })).toThrow('splitting')
})

it.each([
  { name: 'is complete if new samples are later', oldestMs: 21, deleted: [10, 19, 20] },
  { name: 'spares a new sample at its end', oldestMs: 20, deleted: [10, 19] },
  { name: 'ends before the oldest new sample', oldestMs: 11, deleted: [10] },
  { name: 'deletes nothing if a new sample is at its start', oldestMs: 10, deleted: [] },
  { name: 'is unchanged for a shard that will ignore it', oldestMs: 10, isApplied: true, deleted: [10, 19, 20] },
])('the repeat of a deletion from 10 to 20 $name', async ({ oldestMs, isApplied = false, deleted }) => {
  const clock = simulatedClock(nowMs, afterPromises)
  const range = { startMs: 10, endMs: 20 }
  const deletion = { ...range, matchers: [], request: { ...range, id: ulidFrom(nowMs, 'a') } }
  const otherShard = { ledger: [deletion] }
  const ownShard = { ledger: [], since: { oldestMs, ledger: isApplied ? [deletion] : [] } }
  const requestAll = vi.fn().mockResolvedValue([otherShard, ownShard])
  const appendDeletion = vi.fn()
  const workers = { modulusOf: () => 2, requestOwner: async () => ({ toMs: nowMs }) }
  const deps = { workers, holders: { requestAll }, appender: { appendDeletion }, clock, logger: silentLogger }

  const firstOffset = 1_000
  await Promise.all([repeatLostDeletions(deps, 0, firstOffset, () => true), clock.advance(hourMs)])

  const [{ startMs, endMs, request }] = appendDeletion.mock.lastCall
  expect([9, 10, 19, 20, 21].filter((timeMs) => startMs <= timeMs && timeMs <= endMs)).toEqual(deleted)
  expect(startMs).toBeLessThanOrEqual(endMs)
  expect(request).toEqual(deletion.request)

  // The first record of the new log counts as new too
  const questions = requestAll.mock.calls.map(([, question]) => question)
  expect(questions).toContainEqual({ since: { shard: 0, offset: firstOffset - 1 } })
})

it.each([
  { downMs: 5_000, endsMs: [14], warning: 'were written since' },
  { downMs: Infinity, endsMs: [], warning: 'Cannot check for deletions' },
])('spares new samples of a shard that is unavailable for $downMs ms', async ({ downMs, endsMs, warning }) => {
  const clock = simulatedClock(nowMs, afterPromises)
  const range = { startMs: 10, endMs: 20 }
  const otherShard = { ledger: [{ ...range, matchers: [], request: { ...range, id: ulidFrom(nowMs, 'a') } }] }
  const requestAll = async (_operation, _question, _signal, gaps) => {
    if (clock.monotonicMs() > downMs) return [otherShard, { since: { oldestMs: 15, ledger: [] } }]
    gaps?.lacksAll(0)
    return [otherShard]
  }
  const [appendDeletion, warn] = [vi.fn(), vi.fn()]
  const workers = { modulusOf: () => 2, requestOwner: async () => ({ toMs: nowMs }) }
  const deps = { workers, holders: { requestAll }, appender: { appendDeletion }, clock, logger: { warn } }

  await Promise.all([repeatLostDeletions(deps, 0, 1, () => true), clock.advance(hourMs)])
  expect(appendDeletion.mock.calls.map(([{ endMs }]) => endMs)).toEqual(endsMs)
  expect(warn.mock.calls.map(([, message]) => message)).toEqual([expect.stringContaining(warning)])
})
