// Which replica starts a new log for a shard whose log is lost, when it does so, and where the other replicas continue.
import { expect, it } from 'vitest'
import { LogChanges, sharedUntil } from '../../../src/replication/replicas/log-changes.ts'
import { PromhiveError } from '../../../src/core/base/errors.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { afterPromises } from '../../../src/core/ports/node/turn.ts'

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
    changeRow: async (_shard, step) => void (changed = step(changed) ?? changed),
  }
  const log = { refresh: async () => ({ first: 1, end: 0 }), exists: async () => false }
  const logger = { debug: () => {}, warn: () => {} }
  let isDropped = false
  const save = async () => ((isDropped = replica.includes('dropped')), true)
  const parts = { membership, log, clock, logger, random: { next: () => 0 }, request: away, save }
  const changes = new LogChanges({
    ...parts,
    discardedTo: () => 0,
    ackedTo: () => 0,
    newestMs: async () => 0,
    isTorn: () => false,
  })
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
  const log = {
    refresh: async () => ({ first: 1, end: 0 }),
    exists: async () => false,
    restart: async (_, first) => created.push(first),
  }
  const request =
    position === null
      ? away
      : () => clock.sleep(position.delayMs ?? 1).then(() => ({ applied: [0], acked: [0], places: [position] }))
  const parts = {
    membership,
    log,
    clock,
    request,
    ackedTo: () => 0,
    beforeSwitch: async () => {},
    afterSwitch: () => {},
  }
  const changes = new LogChanges(parts)
  void changes.continueLog(0, { log: 1, offset: 50 }, () => false)
  await clock.advance(1_500)
  changes.stop()
  expect(created).toEqual(isCreated ? [2 ** 32] : [])
})

const second = 2 ** 32
const third = 2 ** 33
const at = (offset, log = 1) => ({ log, offset })
const lost = { first: 1, end: 0, exists: false }

/**
 * Node 2 recovers its replica of `shard`, which ends at `replica`. `views` has what the responsive nodes report, and
 * `nats` the state of the stream. Each change takes 10 ms, and `winner` is a row that another node writes first.
 * The replica is dropped at `droppedMs`, and the node is partitioned until `partitionedMs`.
 */
async function recover(row, views = {}, given = {}) {
  const {
    shard = 0,
    replica = at(50),
    droppedMs = Infinity,
    partitionedMs = 0,
    nats = lost,
    parent = 'split',
    untilMs = 65_000,
  } = given
  const clock = simulatedClock(1_000_000, afterPromises)
  const events = []
  const slowly = (event, effect?) => clock.sleep(10).then(() => (effect?.(), void events.push(event)))
  const table = {
    rows: [{ learning: [], ...row }],
    nodes: [1, 2, 3, 4].map((number) => ({ number, state: 'left' })),
    ...given.table,
  }
  const membership = {
    number: 2,
    table,
    get isPartitioned() {
      return clock.monotonicMs() < partitionedMs
    },
    isAlive: (node) => node === 2 || node in views,
    changeRow: (_, step) =>
      slowly('table', () => (table.rows[shard] = given.winner ?? step(table.rows[shard]) ?? table.rows[shard])),
    addShard: (step) => slowly('table', () => Object.assign(table, step(table))),
  }
  const request = async (node) => {
    if (!(node in views)) return away()
    const { position, applied = 0, acked = 0, delayMs } = views[node]
    if (delayMs !== undefined) await clock.sleep(delayMs)
    return { places: [position], applied: [applied], acked: [acked] }
  }
  const changes = new LogChanges({
    membership,
    clock,
    request,
    log: { refresh: async () => nats, exists: async () => nats.exists ?? true, restart: () => slowly('stream') },
    logger: silentLogger,
    random: { next: () => 0 },
    save: async () => true,
    discardedTo: () => 0,
    ackedTo: () => 0,
    newestMs: async () => 900_000,
    isTorn: () => false,
    renew: () => events.push('renew'),
    beforeSwitch: () => slowly('begins'),
    afterSwitch: () => events.push('joined'),
    parentStateOf: () => parent,
    ...given.deps,
  })
  let outcome = { position: 'undecided' }
  if (given.stoppedMs !== undefined) clock.after(given.stoppedMs, () => changes.stop())
  const ended = changes.continueLog(shard, replica, () => clock.monotonicMs() >= droppedMs)
  const noted = ended.then((position) => (outcome = { position, atMs: clock.monotonicMs() }))
  const advanced = clock.advance(untilMs)
  await Promise.all([Promise.race([noted, advanced]), advanced])
  return { ...outcome, events, table, log: table.rows[shard]?.logs?.at(-1) }
}

const started = at(second - 1, second)

it('starts a new log after three polls, and switches to it when the table, the stream and the storage have it', async () => {
  const { position, atMs, events, table } = await recover({ ready: [2] })
  expect([position, atMs, events]).toEqual([started, 2_030, ['table', 'stream', 'begins', 'joined']])
  expect(table.rows).toEqual([{ ready: [2], learning: [], logs: [{ first: second, base: 50 }] }])
})

// prettier-ignore
it.each([
  ['it has the most records', [1, 2], { 1: { position: at(49) } }, {}, 2_000],
  ['it is the first of those with the most records', [2, 3], { 3: { position: at(50) } }, {}, 2_000],
  ['an earlier node with as many records does not', [1, 2], { 1: { position: at(50) } }, {}, 30_000],
  ['a node with more records does not', [2, 3], { 3: { position: at(51) } }, {}, 30_000],
  ['only a learner has more records', [2], { 3: { position: at(51) } }, {}, 2_000],
  ['an in-sync replica is down', [2, 3], {}, {}, 10_000],
  ['an in-sync replica is not open', [2, 3], { 3: { position: null } }, {}, 10_000],
  ['an older release reports no position', [2, 3], { 3: {} }, {}, 2_000],
  ['it is a learner, and no in-sync replica responds', [3], {}, {}, 61_000],
  ['it is a learner, and an in-sync replica responds', [3], { 3: { position: at(40) } }, {}, null],
  ['it cannot save its replica', [2], {}, { deps: { save: async () => false } }, 60_000],
  ['a partition ends', [2], {}, { partitionedMs: 5_500 }, 8_000],
  ['a partition ends, and an in-sync replica is down', [2, 3], {}, { partitionedMs: 5_500 }, 15_000],
])('starts a new log if %s', async (_, ready, views, given, afterMs) => {
  const { log, events } = await recover({ ready }, views, { ...given, untilMs: (afterMs ?? 65_000) + 9 })
  expect([log, events]).toEqual([undefined, []])
  if (afterMs !== null) expect((await recover({ ready }, views, { ...given, untilMs: afterMs + 10 })).log).toMatchObject({ base: 50 })
})

// prettier-ignore
it.each([
  ['is intact', { first: 51, end: 50 }, 50, false],
  ['is trimmed past this replica', { first: 52, end: 60 }, 55, true],
  ['is trimmed past another replica', { first: 42, end: 60 }, 40, true],
  ['ends before this replica', { first: 1, end: 49 }, 40, true],
  ['ends before another replica', { first: 1, end: 54 }, 55, true],
  ['has no stream', { first: 1, end: 60, exists: false }, 40, true],
])('replaces a log unless all replicas can continue in it: it %s', async (_, nats, otherOffset, isReplaced) => {
  const { position } = await recover({ ready: [2, 3] }, { 3: { position: at(otherOffset) } }, { nats })
  expect(position).toEqual(isReplaced ? started : at(50))
})

const continued = (base, ready = [3]) => ({
  ready,
  learning: ready.includes(2) ? [] : [2],
  logs: [{ first: second, base }],
})
const empty = { first: second, end: second - 1 }

// prettier-ignore
it.each([
  ['switches if it ends at the base', continued(50), {}, empty, { position: started, atMs: 20 }],
  ['is replaced if it is shorter', continued(51), { 3: { position: started } }, empty, { position: null, events: ['renew'] }],
  ['is replaced if it is longer', continued(49), { 3: { position: started } }, empty, { position: null, events: ['renew'] }],
  ['waits for the base to switch', continued(51), { 3: { position: at(51) } }, empty, { position: 'undecided' }],
  ['waits if the stream is the former one', continued(50), { 3: { position: at(50) } }, { first: 1, end: second - 2 }, { events: [] }],
  ['creates the stream if no replica has read from it', continued(50, [3, 2]), { 3: { position: started } }, lost, { position: started }],
  ['becomes the base if that is down', continued(53), {}, empty, { atMs: 61_030, log: { first: second, base: 50, gone: { records: 3 } } }],
  ['starts another log if the stream is lost too', continued(53), {}, lost, { log: { first: third, base: 50, gone: undefined } }],
  [
    'is replaced although another one has yet to switch', continued(51, [3, 4]),
    { 3: { position: at(51) }, 4: { position: started } }, empty, { events: ['renew'] },
  ],
  [
    'starts another log if a replica has read from a lost stream', continued(50, [3, 2]), { 3: { position: at(second, second) } }, lost,
    { position: at(third - 1, third), atMs: 30_030, log: { first: third, base: 50, gone: undefined } },
  ],
])('after another node has started a new log, a replica %s', async (_, row, views, nats, expected) => {
  expect(await recover(row, views, { nats })).toMatchObject(expected)
})

it('lists the nodes that may have more records than the base', async () => {
  const owing = async (row, views, deps?) => (await recover({ ready: [2], ...row }, views, { deps })).log.owed
  expect(await owing({ partial: [4] }, { 1: { position: at(51) }, 3: { position: at(50) } })).toEqual({
    nodes: [4, 1],
    toMs: 1_002_000,
  })
  expect(
    (await owing({}, { 1: { acked: 50, position: null }, 3: { acked: 51 } }, { ackedTo: () => 51 })).nodes,
  ).toEqual([2, 3])
})

it.each([
  ['another writer has discarded', { 3: { applied: 53 } }, {}, 3],
  ['this node has discarded', {}, { discardedTo: () => 52 }, 2],
  ['its replica may have lost in a crash', {}, { isTorn: () => true }, 0],
])('records the loss of records that %s', async (_, views, deps, records) => {
  expect((await recover({ ready: [2] }, views, { deps })).log.gone).toEqual({
    records,
    fromMs: 900_000,
    toMs: 1_002_000,
  })
})

it.each([
  [1_500, [], false],
  [2_005, ['table'], false],
  [2_015, ['table', 'stream'], true],
])('does not continue with a replica that is dropped after %i ms', async (droppedMs, expected, hasLog) => {
  const { position, events, log } = await recover({ ready: [2] }, {}, { droppedMs })
  expect([position, events, log !== undefined]).toEqual([null, expected, hasLog])
})

it('keeps polling after a failure of NATS, but not after a bug', async () => {
  let failures = 2
  const save = () => (failures-- > 0 ? away() : Promise.resolve(true))
  expect(await recover({ ready: [2] }, {}, { deps: { save } })).toMatchObject({ position: started, atMs: 4_030 })
  await expect(
    recover({ ready: [2] }, {}, { deps: { save: () => Promise.reject(new Error('a bug')) } }),
  ).rejects.toThrow('a bug')
})

const waits = { position: 'undecided', events: [] }

// prettier-ignore
it.each([
  ['is added by an in-sync replica', { ready: [2] }, {}, { position: started, atMs: 40, log: { base: 50, splitMs: 1_000_010 } }],
  ['is added when a partition ends', { ready: [2] }, { partitionedMs: 120 }, { position: started, atMs: 190 }],
  ['is not added by a learner', { ready: [3] }, {}, waits],
  ['is not added before its parent has split', { ready: [2] }, { parent: 'waiting' }, waits],
  ['is not added by a replica with records that the log lacks', continued(49, [2]), {}, waits],
  ['is not added by a replica of an unknown log', continued(50, [2]), { replica: at(third + 5, third) }, waits],
  ['gets a log after that of its parent', continued(50, [2]), {}, { log: { first: third, base: 50 } }],
  ['continues the current log', continued(50, [2]), { replica: at(second + 5, second) }, { log: { base: second + 5 } }],
  ['has no base if the parent is outdated', { ready: [3] }, { parent: 'outdated' }, { position: 'undecided', log: { base: 0 } }],
  ['is not added once it is dropped', { ready: [2] }, { droppedMs: 5 }, { position: null, log: undefined }],
  ['waits for earlier splits', { ready: [2] }, { shard: 2, table: { split: { from: 1, to: 4 } } }, waits],
  ['requests a lost split again', { ready: [2] }, { shard: 2, table: { split: { from: 1, to: 2 } } }, { table: { split: { to: 4 } } }],
])('the child of a split %s', async (_, row, given, expected) => {
  expect(await recover(row, {}, { shard: 1, untilMs: 500, ...given })).toMatchObject(expected)
})

it('ends its recovery when it is stopped', async () => {
  expect(await recover({ ready: [2] }, {}, { stoppedMs: 1_500 })).toMatchObject({ position: null, events: [] })
})

it('does not stay in an intact log while it is partitioned, nor if it is dropped during the poll', async () => {
  const nats = { first: 1, end: 50 }
  expect(await recover({ ready: [2] }, {}, { nats, partitionedMs: 1_500 })).toMatchObject({
    position: at(50),
    atMs: 2_000,
  })
  expect(await recover({ ready: [2] }, { 3: { delayMs: 10 } }, { nats, droppedMs: 5 })).toMatchObject({
    position: null,
  })
})

it.each([
  ['has another base', continued(60, [2])],
  ['has made it a learner', continued(50)],
])('does not create the stream if another node was faster, and its log %s', async (_, winner) => {
  expect(await recover({ ready: [2] }, {}, { winner, untilMs: 2_500 })).toMatchObject({
    position: 'undecided',
    events: ['table'],
  })
})

it('reports no crash of its own as a loss when it becomes the base of an existing log', async () => {
  const { table } = await recover(continued(40), {}, { nats: empty, deps: { isTorn: () => true } })
  expect(table.rows[0].logs).toMatchObject([
    { first: second, base: 50, gone: undefined, stray: { nodes: [3], base: 40 } },
  ])
})

it.each([
  [at(45), 40],
  [at(39), 39],
  [at(second + 9, second), second + 5],
  [at(third + 9, third), third + 9],
  [at(77, 70), 0],
])('a replica at %j shares the records up to %d with the current log', (position, expected) => {
  const logs = [
    { first: second, base: 40 },
    { first: third, base: second + 5 },
  ]
  expect(sharedUntil({ logs }, position)).toBe(expected)
})

it('waits for an unresponsive replica from the time at which the table gets the child', async () => {
  let polls = 0
  const parentStateOf = () => (++polls > 100 ? 'outdated' : 'waiting')
  expect(await recover({ ready: [2, 3] }, {}, { shard: 1, deps: { parentStateOf } })).toMatchObject({
    atMs: 15_040,
    log: { base: 50 },
  })
})

it('keeps a replica that ends at the base if another node creates the stream during a poll', async () => {
  // A poll of a learner checks the stream twice, so it appears between the checks of the third poll
  let checks = 0
  const log = { refresh: async () => empty, exists: async () => ++checks >= 6, restart: async () => {} }

  expect(await recover(continued(50), { 3: { position: started } }, { deps: { log } })).toMatchObject({
    position: started,
    events: ['begins', 'joined'],
  })
})

it('the node that adds a child begins its log without waiting for the other replica', async () => {
  const { events } = await recover({ ready: [2, 3] }, { 3: { position: null } }, { shard: 1, untilMs: 25 })
  expect(events).toEqual(['table', 'stream'])
})

// prettier-ignore
it.each([
  ['is still splitting', { 3: { position: null } }, 60_000],
  ['responds slowly', { 3: { position: at(50), delayMs: 1_500 } }, 60_000],
  ['is down', {}, 10_000],
])('the first log of a child that has not begun is not replaced too early if the other replica %s', async (_, views, waitMs) => {
  const row = () => ({ ready: [2, 3], logs: [{ first: second, base: 50, splitMs: 1 }] })
  expect((await recover(row(), views, { untilMs: waitMs })).log.first).toBe(second)
  expect((await recover(row(), views, { untilMs: waitMs + 10_000 })).log.first).toBe(third)
})
