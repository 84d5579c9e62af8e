// A log is trimmed by one node, and only up to the first record that any replica still needs.
import { expect, it } from 'vitest'
import { abandonedMs, housekeepingEveryMs, lostMs } from '../../../actors/membership/timers.ts'
import { embeddedBus } from '../../../cluster/embedded/bus.ts'
import { afterPromises } from '../../../src/core/ports/node/turn.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { trimLogs } from '../../../src/replication/writing/trimming.ts'

/** Nodes 1 to 3 need the offsets in `needs` of a log that begins at 10. Returns what they do in their second round. */
async function actions(row, needs, { fenced = 0, stopped = 0, downMs = {} } = {}) {
  const clock = simulatedClock(1.7e12, afterPromises)
  const bus = embeddedBus(clock)
  const done = []
  for (const number of [1, 2, 3]) {
    const table = { rows: [{ learning: [], ...row }] }
    const membership = {
      number,
      table,
      fence: number === fenced ? {} : null,
      sinceHeartbeatMs: (node) => downMs[node] ?? 0,
    }
    const trim = async (_, before) => done.push(`${number} trims to ${before}`)
    const log = { first: () => 10, trim, refresh: async () => done.push(`${number} refreshes`) }
    const stop = trimLogs({ bus, clock, membership, log, needed: () => needs[number - 1] })
    if (number === stopped) stop()
  }
  await clock.advance(housekeepingEveryMs)
  done.length = 0
  await clock.advance(housekeepingEveryMs)
  return done
}

const unverified = { ready: [1, 2], verified: [] }

// prettier-ignore
it.each([
  ['the lowest offset of the in-sync replicas', { ready: [2, 1] }, [20, 30, 5], {}, ['1 refreshes', '2 trims to 20']],
  ['what a learner needs', { ready: [1], learning: [3] }, [20, 5, 11], {}, ['1 trims to 11']],
  ['nothing if the first record is needed', { ready: [1, 2] }, [20, 10], {}, []],
  ['nothing until each replica has reported', { ready: [1, 2] }, [20, undefined], {}, []],
  ['nothing by the report of a fenced process', { ready: [1, 2] }, [20, 30], { fenced: 2 }, []],
  ['nothing while its first node is down', { ready: [1, 2] }, [20, 30], { stopped: 1 }, []],
  ['nothing that a listed node may need when it returns', { ready: [1, 2] }, [20], { downMs: { 2: lostMs - 1 } }, []],
  ['without a lost node that stays listed', { ready: [1, 2] }, [20], { downMs: { 2: lostMs } }, ['1 trims to 20']],
  ['nothing while that node is being replaced', { ready: [1, 2], learning: [3] }, [20, undefined, 20], { downMs: { 2: lostMs } }, []],
  ['nothing for ten minutes if that node awaits a verification', unverified, [20], { downMs: { 2: abandonedMs - 1 } }, []],
  ['without that node afterwards', unverified, [20], { downMs: { 1: abandonedMs, 2: abandonedMs } }, ['1 trims to 20']],
])('trims %s', async (_, row, needs, events, expected) => {
  expect(await actions(row, needs, events)).toEqual(expected)
})

it('trims the log of its only replica without waiting for its own message', async () => {
  const clock = simulatedClock(1.7e12, afterPromises)
  const trimmed = []
  const membership = { number: 1, table: { rows: [{ ready: [1], learning: [] }] }, fence: null }
  const log = { first: () => 1, trim: async (_, before) => trimmed.push(before) }
  trimLogs({ bus: embeddedBus(clock), clock, membership, log, needed: () => 20 })
  await clock.advance(housekeepingEveryMs)
  expect(trimmed).toEqual([20])
})
