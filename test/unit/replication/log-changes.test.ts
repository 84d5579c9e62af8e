// Who begins a new log for a shard whose log is lost, while no node with an in-sync replica answers.
import { expect, it } from 'vitest'
import { LogChanges } from '../../../src/replication/replicas/log-changes.ts'
import { PromhiveError } from '../../../src/base/errors.ts'
import { simulatedClock } from '../../../src/ports/simulated/clock.ts'

const away = () => Promise.reject(new PromhiveError('UNAVAILABLE', 'no answer'))

it.each([
  ['in-sync replica', { ready: [1, 2], learning: [] }, true],
  ['replica that is dropped while it is saved', { ready: [1, 2], learning: [] }, false],
  ['replica that was to be made anew', { ready: [2], learning: [1] }, true],
  // what in-sync ones have from before its beginning would be lost
  ['partial replica', { ready: [2, 3], learning: [], partial: [1] }, false],
])('a %s: %j begins one: %s', async (replica, row, isWanted) => {
  const clock = simulatedClock()
  let changed = row
  const membership = {
    number: 1,
    table: { rows: [row], nodes: [], revision: 1 },
    isPartitioned: false,
    isAlive: () => false,
    changeLogs: async (_shard, step) => void (changed = step(changed) ?? changed),
  }
  const log = { refresh: async () => ({ first: 1, end: 0 }), isThere: async () => false }
  const logger = { debug: () => {}, warn: () => {} }
  let isDropped = false
  const save = async () => ((isDropped = replica.includes('dropped')), true)
  const parts = { membership, log, clock, logger, random: { next: () => 0 }, request: away, save }
  const changes = new LogChanges({ ...parts, discardedTo: () => 0, ackedTo: () => 0, newestMs: async () => 0, isTorn: () => false })
  void changes.continueLog(0, { log: 1, offset: 50 }, () => isDropped)
  await clock.advance(300_000)
  changes.stop()
  expect(changed.logs?.map(({ base, owed }) => [base, owed.nodes])).toEqual(
    isWanted ? [[50, row.ready.filter((node) => node !== 1)]] : undefined,
  )
})

// The table names a new log that continues this replica, but NATS has no stream for it.
it.each([
  ['the other replica has not read from it', [1, 2], { log: 1, offset: 50 }, true],
  ['the other replica has read from it', [1, 2], { log: 2 ** 32, offset: 2 ** 32 + 5 }, false],
  ['the other replica is down', [1, 2], null, false],
  ['the response is just in time', [1, 2], { log: 1, offset: 50, delayMs: 1_000 }, true],
  ['the response is too old', [1, 2], { log: 1, offset: 50, delayMs: 1_001 }, false],
  ['this node is partitioned', [1, 2], { log: 1, offset: 50 }, false],
  ['this node is a learner', [2], { log: 1, offset: 50 }, false],
])('creates the stream of a new log if %s: %j', async (title, ready, position, isCreated) => {
  const clock = simulatedClock()
  const row = { ready, learning: ready.includes(1) ? [] : [1], logs: [{ first: 2 ** 32, base: 50 }] }
  const isPartitioned = title.includes('partitioned')
  const membership = { number: 1, table: { rows: [row], nodes: [], revision: 1 }, isPartitioned, isAlive: () => false }
  const created = []
  const log = { refresh: async () => ({ first: 1, end: 0 }), isThere: async () => false, restart: async (_, first) => created.push(first) }
  const request =
    position === null ? away : () => clock.sleep(position.delayMs ?? 1).then(() => ({ applied: [0], acked: [0], places: [position] }))
  const parts = { membership, log, clock, request, ackedTo: () => 0, begins: async () => {}, joined: () => {} }
  const changes = new LogChanges(parts)
  void changes.continueLog(0, { log: 1, offset: 50 }, () => false)
  await clock.advance(1_500)
  changes.stop()
  expect(created).toEqual(isCreated ? [2 ** 32] : [])
})
