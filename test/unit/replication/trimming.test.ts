// A log is trimmed by one node, and only up to the first record that any replica still needs.
import { expect, it } from 'vitest'
import { abandonedMs, housekeepingEveryMs, lostMs } from '../../../actors/membership/timers.ts'
import { embeddedBus } from '../../../cluster/embedded/bus.ts'
import { afterPromises } from '../../../src/core/ports/node/turn.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { trimLogs } from '../../../src/replication/writing/trimming.ts'

const freeBytes = 4_000
const roomy = { bytes: 999, usedShare: 0.49 }

/**
 * Nodes 1 to 3 need the offsets in `needs` of a log that begins at 10. Returns what they do in their second round.
 * `usages` has the log's usage in each round; null if NATS does not respond.
 */
async function actions(
  row,
  needs,
  { fenced = 0, stopped = 0, downMs = {}, replaceAfterMs = lostMs, draining = 0, usages = [roomy, roomy] } = {},
) {
  const clock = simulatedClock(1.7e12, afterPromises)
  const bus = embeddedBus(clock)
  const done = []
  let round = 0
  for (const number of [1, 2, 3]) {
    const nodes = [1, 2, 3].map((node) => ({ number: node, state: node === draining ? 'draining' : 'member' }))
    const table = { nodes, rows: [{ learning: [], ...row }] }
    const membership = {
      number,
      table,
      fence: number === fenced ? {} : null,
      sinceHeartbeatMs: (node) => downMs[node] ?? 0,
      absentMs: (node) => downMs[node] ?? 0,
      replaceAfterMs,
      isAlive: (node) => !(node in downMs),
      diskOf: (node) => ({ freeBytes: node in downMs ? 0 : freeBytes }),
    }
    const trim = async (_, before) => done.push(`${number} trims to ${before}`)
    const usage = async () => usages[round] ?? Promise.reject(new Error('no response'))
    const log = { first: () => 10, trim, usage, refresh: async () => done.push(`${number} refreshes`) }
    const stop = trimLogs({ bus, clock, membership, log, needed: () => needs[number - 1] })
    if (number === stopped) stop()
  }
  await clock.advance(housekeepingEveryMs)
  done.length = 0
  round++
  await clock.advance(housekeepingEveryMs)
  return done
}

const unverified = { ready: [1, 2], verified: [] }
const replaceAfterMs = 10 * lostMs
const awaited = { replaceAfterMs, downMs: { 2: replaceAfterMs - 1 } }
const halfFull = { ...roomy, usedShare: 0.5 }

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
  ['nothing while the hive waits for a node', { ready: [1, 2] }, [20], awaited, []],
  ['without that node after the wait', { ready: [1, 2] }, [20], { replaceAfterMs, downMs: { 2: replaceAfterMs } }, ['1 trims to 20']],
  ['nothing while it is then replaced', unverified, [20], { replaceAfterMs, downMs: { 2: replaceAfterMs + lostMs } }, []],
  ['without it once it is drained', { ready: [1, 2] }, [20], { ...awaited, draining: 2 }, ['1 trims to 20']],
  ['without it once the log is half full', { ready: [1, 2] }, [20], { ...awaited, usages: [roomy, halfFull] }, ['1 trims to 20']],
  ['by the next node then, if it was the first', { ready: [2, 1] }, [20], { ...awaited, stopped: 2, usages: [roomy, halfFull] }, ['1 trims to 20']],
  ['without it from then on', { ready: [1, 2] }, [20], { ...awaited, usages: [halfFull, roomy] }, ['1 trims to 20']],
  ['without it once disks are short of space', { ready: [1, 2] }, [20], { ...awaited, usages: [roomy, { ...roomy, bytes: freeBytes / 4 }] }, ['1 trims to 20']],
  ['nothing while the usage of the log is unknown', { ready: [1, 2] }, [20], { ...awaited, usages: [null, null] }, []],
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
