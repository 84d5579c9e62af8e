// A shard whose log was lost gets the deletions of that time again, from the ledgers of the other shards.
import { expect, it } from 'vitest'
import { PromhiveError } from '../../../src/base/errors.ts'
import { afterPromises } from '../../../src/ports/node/turn.ts'
import { simulatedClock } from '../../../src/ports/simulated/clock.ts'
import { descendsFrom, repeatLostDeletions } from '../../../src/replication/replicas/lost-deletions.ts'
import { ulidFrom } from '../../../src/tsdb/block/ulid.ts'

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
