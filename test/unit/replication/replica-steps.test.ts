// The steps in which a node copies, replaces and drops a replica. None begins before the previous one has succeeded, so
// a replica is never in-sync before it is complete, nor dropped before others have its records. shard-replicas.test.ts
// covers which work is selected.
import { expect, it } from 'vitest'
import { housekeepingEveryMs, slowRetryMs } from '../../../actors/membership/timers.ts'
import { modulusOf } from '../../../protocols/bus/shard-numbers.ts'
import { afterPromises } from '../../../src/core/ports/node/turn.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { ShardReplicas } from '../../../src/replication/replicas/shard-replicas.ts'
import { KnownLosses } from '../../../src/storage/shards/main/known-losses.ts'
import { recordingLogger } from '../../support/hive/recorded-lines.ts'

const second = 2 ** 32
const current = { log: 1, offset: 50 }
const defaults = {
  end: 50,
  until: 50,
  alive: [1, 2, 3],
  responsive: [1, 3],
  full: [],
  isPartial: false,
  fits: true,
  admits: true,
}

/**
 * Node 2, with `replica` of shard 0. `steps` lists what it begins to do; each step takes 10 ms, and the one at
 * `failsAt` fails. `end` is the end of the log, and `until` that of the source's replica.
 */
function node(row, replica?, given = {}) {
  const clock = simulatedClock(1.7e12, afterPromises)
  const logger = recordingLogger()
  const world = { ...defaults, ...given, held: structuredClone(given.held ?? [replica]) }
  const table = {
    rows: [{ learning: [], partial: [], ...row }],
    nodes: [1, 2, 3].map((number) => ({ number, state: number === given.drained ? 'left' : 'member' })),
    copies: given.copies ?? 1,
    ...given.table,
  }
  const steps = []
  const handlers = new Set<() => void>()
  const step = async (name, effect?) => {
    const isFailing = steps.push(name) - 1 === world.failsAt
    await clock.sleep(10)
    if (isFailing) throw new Error(`cannot ${name}`)
    return effect?.()
  }
  const changeRow = (change) => {
    Object.assign(table.rows[0], change(table.rows[0]))
    for (const handler of handlers) handler()
  }
  const others = (nodes) => nodes.filter((one) => one !== 2)
  const demoted = ({ ready }) => (ready.includes(2) ? { ready: others(ready), learning: [2] } : null)
  const membership = {
    number: 2,
    table,
    isPartitioned: given.isPartitioned ?? false,
    isAlive: (one) => world.alive.includes(one),
    diskOf: (one) => (world.full.includes(one) ? { freeBytes: 0, replicas: [] } : undefined),
    onChange: (handler) => (handlers.add(handler), () => handlers.delete(handler)),
    promote: () => step('promote', () => changeRow(({ ready }) => ({ ready: [...ready, 2], learning: [] }))),
    demote: () => step('demote', () => changeRow(demoted)),
    dropPartial: () => step('yield', () => changeRow(() => ({ partial: [] }))),
    changeRow: (_, change) => step('table', () => changeRow(change)),
  }
  const open = (log = table.rows[0].logs?.at(-1).first ?? 1) =>
    (world.held[0] = { log, offset: world.end, ...world.opened })
  const workers = {
    losses: new KnownLosses(),
    headBytes: 0,
    holds: (shard) => world.held[shard] !== undefined,
    positionOf: (shard) => (world.held[shard]?.isOpening ? null : (world.held[shard] ?? world.stale ?? null)),
    receivedTo: (shard) => world.held[shard]?.offset ?? 0,
    modulusOf: (shard) =>
      world.held[shard]?.isSplitting ? null : (world.held[shard]?.modulus ?? modulusOf(shard, table.rows.length)),
    awaitsSplit: () => world.awaitsSplit ?? false,
    hold: (_, log) => step('open', () => open(log)),
    drop: (_, keepsBlocks) => step(keepsBlocks ? 'drop head' : 'drop all', () => (world.held[0] = undefined)),
    followAgain: () => step('follow'),
    requestAbout: async () => [world.isPartial ? [[0, 1]] : []],
  }
  const fetchReplica = async (_, from, clear, reusesBlocks) => {
    await step(`${reusesBlocks ? 'fetch' : 'fetch all'} from ${from}`)
    await clear()
    return { until: world.until, release: () => step('release') }
  }
  const request = async (to, { kind, offsets }) => {
    if (kind === 'scrub') return step('scrub')
    if (!world.responsive.includes(to) || offsets[0] > (world.othersEnd ?? Infinity)) throw new Error('not in sync')
  }
  const fetcher = { progress: new Map(), fetchReplica, clear: () => (world.isCleared = true) }
  const hiveLog = {
    status: { refresh: async () => ({ end: world.end }) },
    forget: () => (world.isForgotten = true),
    writer: () => ({ hasResent: () => world.hasResent }),
  }
  const handOver = async (_, offset, isWanted) =>
    step(
      `hand over after ${offset}`,
      () => ((world.wasWanted = isWanted()), { samples: 1, fromMs: 1_000, toMs: 2_000 }),
    )
  const log = { end: () => world.end, refresh: () => step('refresh'), exists: async () => true }
  const diskRoom = { admits: () => world.admits, fitsAfterCopy: async () => world.fits }
  const parts = { membership, workers, fetcher, hiveLog, log, handOver, diskRoom, clock, logger }
  const replicas = new ShardReplicas({ ...parts, peers: { request }, isTorn: () => false })
  if (given.isOutdated) replicas.renew(0)
  const after = async (waitMs = slowRetryMs - 1) => (await clock.advance(waitMs), steps.splice(0))
  return { ...parts, world, replicas, handlers, changeRow, after, row: table.rows[0] }
}

const opening = ['refresh', 'open', 'release']
const copying = ['fetch from 1', ...opening, 'promote']
const replacing = ['refresh', 'drop head', 'open', 'release', 'promote']
const renewing = ['scrub', 'fetch from 1', ...replacing]
const learner = { ready: [1, 3], learning: [2] }
const outdated = { isOutdated: true }
const gone = { records: 12, fromMs: 0, toMs: 5_000 }
const lostLog = { ready: [1], logs: [{ first: second, base: 40, gone, owed: { nodes: [2] } }] }
const diverged = (ready, nodes) => ({ ready, logs: [{ first: second, base: 40, gone, stray: { nodes, base: 45 } }] })
const inSecond = { log: second, offset: second + 5 }

// prettier-ignore
it.each([
  ['a new replica', learner, undefined, {}, copying],
  ['a learner’s partial replica', learner, current, { isPartial: true }, ['scrub', 'fetch all from 1', ...replacing]],
  ['an outdated replica', { ready: [1, 2] }, current, outdated, ['demote', 'table', ...renewing]],
  [
    'an outdated partial replica', { ready: [1, 2] }, current, { ...outdated, isPartial: true },
    ['demote', 'table', 'scrub', 'fetch all from 1', ...replacing],
  ],
  ['an unassigned replica of a lost log', lostLog, current, outdated, ['hand over after 40', 'table', 'table', 'drop all']],
  ['a diverged replica', diverged([1, 2], [2]), inSecond, {}, ['demote', 'hand over after 40', 'table', 'table', 'table', ...renewing]],
  ['a missing partial replica', { ready: [4], partial: [2] }, undefined, {}, ['open']],
  ['a spare partial replica', { ready: [1], partial: [2] }, current, {}, ['yield', 'drop all']],
  ['a replica that lacks records of its source', learner, undefined, { until: 51 }, ['fetch from 1', ...opening, 'drop head']],
  ['a replica that does not fit', learner, undefined, { fits: false }, ['fetch from 1', ...opening, 'drop all']],
])('%s takes its steps in order, and none after a failure', async (_, row, replica, given, expected) => {
  expect(await node(row, replica, given).after()).toEqual(expected)
  for (const [failsAt, name] of expected.entries()) {
    const { after, logger } = node(row, replica, { ...given, failsAt })
    // Until the files are in place, the fetcher releases the transfer itself
    const cleanUp = name === 'open' ? expected.filter((one) => one === 'release') : []
    expect(await after()).toEqual([...expected.slice(0, failsAt + 1), ...cleanUp])
    expect(logger.lines.flatMap(({ err }) => err ?? [])).toEqual(name === 'yield' ? [] : [`cannot ${name}`])
  }
})

// prettier-ignore
it.each([
  ['fetches from a live node', learner, undefined, { alive: [3] }, ['fetch from 3', ...copying.slice(1)]],
  ['prefers a source with free space', learner, undefined, { full: [1] }, ['fetch from 3', ...copying.slice(1)]],
  ['fetches nothing while all sources are down', learner, undefined, { alive: [2] }, []],
  ['fetches nothing without room', learner, undefined, { admits: false }, ['table']],
  ['needs no room for a replica that it has', learner, current, { admits: false, fits: false }, ['promote']],
  ['keeps a replica that does not fit if no other one responds', learner, undefined, { fits: false, responsive: [] }, copying],
  ['does not promote a replica of a replaced log', learner, undefined, { opened: { log: second } }, copying.slice(0, -1)],
  ['does not yield to a replica that is down', { ready: [1], partial: [2] }, current, { alive: [2] }, []],
  ['keeps an unassigned replica with records that the log lacks', { ready: [1] }, current, { end: 49 }, []],
  ['keeps an unassigned replica while the shard has too few', { ready: [1] }, current, { copies: 2 }, []],
  ['keeps an outdated one too', { ready: [1] }, current, { ...outdated, copies: 2 }, ['table']],
  ['counts no replica that is down', { ready: [1, 3] }, current, { copies: 2, alive: [1, 2] }, []],
  ['counts no replica that has not caught up', { ready: [1, 3] }, current, { copies: 2, responsive: [1] }, []],
  ['drops it when the shard has enough', { ready: [1, 3] }, current, { copies: 2 }, ['drop all']],
  ['drops it after a drain', { ready: [1] }, current, { copies: 2, drained: 2 }, ['drop all']],
  ['continues an outdated replica that is the only in-sync one', { ready: [2] }, current, outdated, ['follow']],
  ['continues an outdated replica as a partial one', { ready: [4], partial: [2] }, current, outdated, ['follow']],
  ['does not yield to a replica that is behind the log', { ready: [1], partial: [2] }, current, { end: 60, othersEnd: 59 }, []],
  ['does not yield to a replica that is behind its own', { ready: [1], partial: [2] }, current, { end: 0, othersEnd: 49 }, []],
  ['yields to any in-sync replica', { ready: [1, 3], partial: [2] }, current, { responsive: [3] }, ['yield', 'drop all']],
  ['does not replace a replica that is still opening', { ready: [1, 2] }, { isOpening: true }, outdated, ['demote']],
  ['keeps the only in-sync replica although it has diverged', diverged([2], [2]), inSecond, { hasResent: true }, []],
  ['lets a higher node replace its diverged replica first', diverged([2, 3], [2, 3]), inSecond, {}, []],
  ['leaves a diverged replica alone until it follows the log', diverged([1, 2], [2]), current, { hasResent: true }, []],
  ['does nothing while its replica splits', { ready: [1] }, { ...current, isSplitting: true }, outdated, []],
  ['waits until the table has the child', { ready: [1] }, undefined, { ...outdated, held: [{ ...current, modulus: 2 }, current] }, []],
  ['does not copy the child that a split will create', learner, undefined, { awaitsSplit: true }, []],
])('%s', async (_, row, replica, given, expected) => {
  expect(await node(row, replica, given).after()).toEqual(expected)
})

it.each([
  ['a higher node has an intact one', diverged([2, 3], [2]), inSecond, {}],
  ['a lower node has a diverged one', diverged([1, 2], [1, 2]), inSecond, {}],
  ['it has split, and its child is gone', { ready: [1, 2] }, { ...current, modulus: 2 }, outdated],
  ['its child is in the table', { ready: [1, 2] }, undefined, { ...outdated, held: [current, current, current] }],
])('replaces its replica if %s', async (_, row, replica, given) => {
  expect(await node(row, replica, given).after(1)).toEqual(['demote'])
})

it.each([
  ['of a lost log', lostLog, current, 2, 1],
  ['that has diverged', diverged([1, 2], [2]), inSecond, 7, 2],
])('reduces the recorded loss when it has handed over a replica %s', async (_, given, replica, records, moves) => {
  const { after, world, row, replicas, logger } = node(given, replica, outdated)
  await after()
  expect(logger.lines[0]).toMatchObject({ samples: 1, from: '1970-01-01T00:00:01.000Z' })
  expect(row.logs).toEqual([{ first: second, base: 40, gone: { records, fromMs: 2_000, toMs: 5_000 } }])
  expect([world.wasWanted, world.isForgotten, replicas.outdated, replicas.moveCount(0)]).toEqual([true, true, 0, moves])
})

it.each([
  ['copies', learner, undefined, {}, 'fetch from 1'],
  ['replaces', { ready: [1, 2] }, current, outdated, 'demote'],
])('%s no replica until a partition ends', async (_, row, replica, given, first) => {
  const { after, membership, logger } = node(row, replica, { ...given, isPartitioned: true })
  expect([await after(2 * slowRetryMs - 1), logger.lines]).toEqual([[], []])
  membership.isPartitioned = false
  expect(await after(1)).toEqual([first])
})

it('promotes a replica when it has caught up, and retries if that takes over five seconds', async () => {
  const { after, world, logger } = node(learner, current, { end: 51 })
  expect([await after(5_019), logger.lines.length]).toEqual([[], 0])
  expect([await after(1), logger.lines.length]).toEqual([[], 1])
  await after(slowRetryMs + 1)
  world.held[0].offset = 51
  expect(await after(20)).toEqual(['promote'])
})

it('does not promote a replica that becomes outdated while it catches up', async () => {
  const { after, replicas } = node(learner, current, { end: 51 })
  await after(5)
  replicas.renew(0)
  expect(await after(20)).toEqual(['table'])
})

it.each([
  ['copy', learner, undefined, { isPartitioned: true }, { learning: [] }],
  ['create', { ready: [4], partial: [2] }, undefined, {}, { partial: [] }],
  ['drop', { ready: [1] }, current, {}, { logs: [{ first: second, base: 40 }] }],
])('does not %s a replica if the table changes while it waits', async (_, row, replica, given, change) => {
  const { after, membership, changeRow } = node(row, replica, given)
  changeRow(() => change)
  membership.isPartitioned = false
  expect(await after(slowRetryMs + 100)).toEqual([])
})

it('removes the files of an earlier replica before it creates a partial one', async () => {
  const { after, world } = node({ ready: [4], partial: [2] })
  expect([await after(1), world.isCleared]).toEqual([['open'], true])
})

it.each([
  ['a partition', learner, undefined, { isPartitioned: true }, []],
  ['the start of a partial replica', { ready: [4], partial: [2] }, undefined, {}, []],
  ['a hand-over', lostLog, current, outdated, ['hand over after 40']],
  ['a step that fails', learner, undefined, { failsAt: 0 }, ['fetch from 1']],
])('does nothing more if it is stopped during %s', async (_, row, replica, given, expected) => {
  const { after, replicas, world, clock, logger, handlers } = node(row, replica, given)
  replicas.stop()
  expect(await after(3 * slowRetryMs)).toEqual(expected)
  expect([world.wasWanted ?? false, clock.pending, logger.lines, handlers.size]).toEqual([false, 0, [], 0])
})

it.each([undefined, inSecond])(
  'reports that it owes no samples only when it has resent its records (replica: %j)',
  async (replica) => {
    const { after, world, row, replicas } = node({ ...lostLog, ready: replica === undefined ? [1] : [1, 2] }, replica)
    replicas.resumeWork()
    expect(await after(499)).toEqual([])
    world.hasResent = true
    expect(await after(5)).toEqual(['table'])
    // The log is replaced again while the table is changed
    world.hasResent = false
    await after(100)
    expect(row.logs[0].owed).toEqual({ nodes: [2] })
    world.hasResent = true
    expect([await after(), row.logs[0].owed]).toEqual([['table'], undefined])
  },
)

it('starts the work that has waited for its replica to follow the current log', async () => {
  const { after, world, replicas } = node({ ready: [1], logs: [{ first: second, base: 50 }] }, current, {
    end: inSecond.offset,
  })
  expect([await after(), replicas.isSwitching(0), replicas.isSwitching(1)]).toEqual([[], true, false])
  world.held[0] = inSecond
  expect(replicas.isSwitching(0)).toBe(false)
  replicas.resumeWork()
  expect(await after()).toEqual(['drop all'])
})

it('makes a replica leave a replaced log in which no record arrives', async () => {
  const { after } = node({ ...learner, logs: [{ first: second, base: 0 }] }, { log: 1, offset: 0 })
  expect(await after(housekeepingEveryMs)).toEqual(['follow'])
})

it('pauses before it copies again a replica that cannot follow the log', async () => {
  const { after, replicas } = node(learner)
  await after(25)
  replicas.renew(0)
  expect(await after()).toEqual(['release'])
})

it('checks every two seconds whether it can yield, serves queries meanwhile, and lets other work interrupt that', async () => {
  const { after, world, replicas, clock } = node({ ready: [1], partial: [2] }, current, { responsive: [] })
  await after(1_995)
  expect([replicas.isMoving(0), replicas.moveCount(0), clock.pending]).toEqual([false, 0, 2])
  world.responsive = [1]
  replicas.renew(0)
  expect([await after(), replicas.moveCount(0)]).toEqual([['table', 'yield', 'table', 'drop all'], 2])
})

const splitting = { table: { split: { from: 1, to: 2 } } }
const childLog = { logs: [{ first: second, base: 50, splitMs: 1 }] }

// prettier-ignore
it.each([
  ['is in use', {}, current, splitting, { isSplitting: false, parent: 'waiting' }],
  ['has split', {}, { ...current, modulus: 2 }, splitting, { isSplitting: true, parent: 'split' }],
  ['has split in a table without splits', {}, { ...current, modulus: 2 }, {}, { isSplitting: false, parent: 'split' }],
  ['is split and outdated', {}, { ...current, modulus: 2 }, { ...splitting, ...outdated }, { isSplitting: false, parent: 'outdated' }],
  ['has split in a lost log', lostLog, { ...current, modulus: 2 }, splitting, { isSplitting: false, parent: 'waiting' }],
  ['has yet to switch to its first log', childLog, current, splitting, { isSplitting: true, isSwitching: true }],
  ['would switch, but is outdated', childLog, current, outdated, { isSwitching: false }],
  ['would switch, but is still opening', childLog, { isOpening: true }, {}, { isSwitching: false }],
  ['is missing', childLog, undefined, { ...splitting, stale: current }, { isSplitting: false, isSwitching: false, parent: 'outdated' }],
  ['will come from a split', {}, undefined, { ...splitting, awaitsSplit: true }, { isSplitting: true }],
])('describes a replica that %s', (_, row, replica, given, expected) => {
  const { replicas } = node({ ready: [1, 2], ...row }, replica, given)
  expect({ isSplitting: replicas.isSplitting(0), isSwitching: replicas.isSwitching(0), parent: replicas.parentStateOf(1) }).toMatchObject(expected)
})

it('lets queries wait for a child that the table does not list yet', () => {
  const { replicas } = node({ ready: [2] }, undefined, { ...splitting, held: [{ ...current, modulus: 2 }, current] })
  expect([replicas.isSplitting(1), replicas.followsLog(1), replicas.isSwitching(1)]).toEqual([true, false, false])
})

it.each([
  { name: 'nothing for an in-sync replica', row: { ready: [1] }, replica: undefined, losses: [], expected: [] },
  {
    name: 'the progress of a fetch',
    row: learner,
    replica: undefined,
    losses: [{ shard: 1 }],
    expected: [{ behind: 0, bytesFetched: 3, bytesAll: 4, isDamaged: false }],
  },
  {
    name: 'the lag of a damaged replica',
    row: { ready: [2] },
    replica: { ...current, offset: 45 },
    losses: [{ shard: 0, id: 'block' }],
    expected: [{ node: 2, shard: 0, behind: 5, isDamaged: true }],
  },
  {
    name: 'no damage for a lost import',
    row: { ready: [2] },
    replica: { ...current, offset: 55 },
    losses: [{ shard: 0, isImport: true }],
    expected: [{ behind: 0, isDamaged: false }],
  },
])('its status shows $name', ({ row, replica, losses, expected }) => {
  const { replicas, workers, fetcher } = node(row, replica)
  workers.losses.all = losses
  fetcher.progress.set(0, { fetchedBytes: 3, totalBytes: 4 })
  expect(replicas.status()).toMatchObject(expected)
})

it('stops a hand-over if its replica is gone', async () => {
  const { after, world } = node(lostLog, current, outdated)
  await after(5)
  world.held[0] = undefined
  await after(5)
  expect(world.wasWanted).toBe(false)
})
