// A fenced process takes no more writes, and exits only when the samples that it holds are safe.
import { expect, it } from 'vitest'
import { seededRng } from '../../../src/core/base/rng.ts'
import { afterPromises } from '../../../src/core/ports/node/turn.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { isSealed } from '../../../src/storage/data-directory/sealed-blocks.ts'
import { fencedExit } from '../../../src/replication/writing/fenced-exit.ts'
import { publisherEpochs } from '../../../src/storage/shards/shared/publishers.ts'
import { recordingLogger } from '../../support/hive/recorded-lines.ts'

const publisher = 3 * publisherEpochs + 7
const alias = 1.5 * 2 ** 19 * publisherEpochs + 7

/**
 * A process with two shards, a replica of shard 0, and one record that is still in the appender. `saved` has what has
 * reached NATS or the sealed blocks. Earlier steps take longer than later ones, so a step that is not awaited is
 * overtaken.
 */
function running(fence = null) {
  const clock = simulatedClock(1.7e12, afterPromises)
  const disk = simulatedDisk(seededRng(1))
  const logger = recordingLogger()
  const world = {
    queued: ['record'],
    unacked: [],
    saved: [],
    publisher,
    refusal: null,
    natsBackMs: 0,
    tableBackMs: 0,
    replayedMs: 0,
  }
  const isPast = (ms) => clock.monotonicMs() >= ms
  const handlers = new Set<() => void>()
  const membership = {
    fence,
    table: { rows: [{}, {}] },
    onChange: (handler) => (handlers.add(handler), () => handlers.delete(handler)),
    refresh: async () => (isPast(world.tableBackMs) ? world.onRefresh?.() : Promise.reject(new Error('NATS is down'))),
  }
  const appender = {
    publisher,
    shards: 2,
    fence: (why) => (world.refusal = why),
    async drain() {
      const records = world.queued.splice(0).map((name) => `${name} by ${world.publisher}`)
      await clock.sleep(30)
      world.unacked.push(...records)
    },
  }
  const hiveLog = {
    resendAs: (other) => clock.sleep(40).then(() => (world.publisher = other)),
    isFlushed: async () => isPast(world.natsBackMs) && world.saved.push(...world.unacked.splice(0)) >= 0,
    writer: (shard) => ({ unapplied: async () => (shard === 1 ? [...world.unacked] : []) }),
  }
  const workers = {
    holds: (shard) => shard === 0,
    positionOf: (shard) => (shard === 0 && isPast(world.replayedMs) ? { log: 1, offset: 5 } : null),
    requestOwner: (_, __, { records }) => clock.sleep(20).then(() => world.saved.push(...records)),
    snapshotTo: (_, skipsHead) => clock.sleep(10).then(() => world.saved.push(skipsHead ? 'blocks' : 'replicas')),
  }
  const append = (shard, _, id) =>
    clock.sleep(10).then(() => (world.saved.push(`end of ${shard} by ${id.publisher}`), { kind: 'ok' }))
  const parts = {
    membership,
    appender,
    hiveLog,
    workers,
    log: { append },
    disk,
    clock,
    logger,
    random: { next: () => 0.5 },
  }
  const exit = fencedExit({ ...parts, dataDirectory: '/data', origin: async () => null })
  const exited = exit.then((kind) => ({
    kind,
    atMs: clock.monotonicMs(),
    saved: [...world.saved],
    isSealed: isSealed(disk, '/data'),
  }))
  const change = (to) => ((membership.fence = to), handlers.forEach((handler) => handler()))
  const end = async (kind) => (
    change({ kind, why: kind }),
    await clock.advance(5_000),
    Promise.race([exited, Promise.resolve('still running')])
  )
  return { ...parts, world, handlers, change, end }
}

it('refuses writes from the moment at which it is fenced, also if that was before it began to watch', () => {
  const { world, handlers, change } = running()
  change(null)
  expect(world.refusal).toBeNull()
  change({ kind: 'superseded', why: 'a newer process runs' })
  expect([world.refusal, handlers.size]).toEqual(['a newer process runs', 0])
  expect(running({ kind: 'displaced', why: 'an older hive runs' }).world.refusal).toBe('an older hive runs')
})

const ends = [0, 1].map((shard) => `end of ${shard} by ${alias + 1}`)

it.each([
  ['at once', {}, 80],
  ['when NATS accepts them', { natsBackMs: 1_000 }, 1_140],
  ['when it has read the table again', { tableBackMs: 500 }, 610],
])('a superseded process resends its records under an alias, and exits %s', async (_, state, atMs) => {
  const { world, end } = running()
  Object.assign(world, state)
  expect(await end('superseded')).toEqual({
    kind: 'superseded',
    atMs,
    saved: [`record by ${alias}`, ...ends],
    isSealed: false,
  })
})

it('a superseded process also resends its records to the child of a split that it did not know of', async () => {
  const { world, appender, end } = running()
  world.onRefresh = () => appender.shards === 2 && (appender.shards++, world.queued.push('copy'))
  expect((await end('superseded')).saved).toEqual([`record by ${alias}`, `copy by ${alias}`, ...ends])
})

it('a superseded process does not exit while a split is pending', async () => {
  const { membership, end } = running()
  membership.table.split = { from: 2, to: 4 }
  expect(await end('superseded')).toBe('still running')
})

it.each([
  [0, 80],
  [1_000, 1_080],
])('a displaced process seals its records and its replica, which is replayed after %i ms', async (replayedMs, atMs) => {
  const { world, logger, end } = running()
  world.replayedMs = replayedMs
  expect(await end('displaced')).toEqual({
    kind: 'displaced',
    atMs,
    saved: [`record by ${publisher}`, 'replicas'],
    isSealed: true,
  })
  expect(logger.lines).toEqual([])
})

it('a displaced process retries until it has sealed its samples, and logs each reason once', async () => {
  const { disk, clock, logger, end } = running()
  disk.failing = () => (clock.monotonicMs() < 1_000 ? 'disk full' : clock.monotonicMs() < 2_000 ? 'I/O error' : null)
  expect(await end('displaced')).toMatchObject({ atMs: 2_080, isSealed: true })
  expect(logger.lines.map(({ err }) => err.split(': ').at(-1))).toEqual(['disk full', 'I/O error'])
})
