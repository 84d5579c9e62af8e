// What a worker is sent of its shard's log, also if that log is damaged, lost or replaced, or splits the shard.
import { describe, expect, it, vi } from 'vitest'
import { markModulus, WriteBatchBuilder } from '../../../../../protocols/bus/write-batch.ts'
import { silentLogger } from '../../../../../src/core/base/logger.ts'
import { nextTurn } from '../../../../../src/core/ports/node/turn.ts'
import { simulatedClock } from '../../../../../src/core/ports/simulated/clock.ts'
import { close, newShard, noteApplied } from '../../../../../src/storage/shards/main/held-shard.ts'
import { LogFeeder } from '../../../../../src/storage/shards/main/log-feeder.ts'
import { unappliedBytesMax } from '../../../../../src/storage/shards/main/record-backlog.ts'
import { WorkerOutbox } from '../../../../../src/storage/shards/main/worker-outbox.ts'
import { publisherEpochs } from '../../../../../src/storage/shards/shared/publishers.ts'
import { hasSettled } from '../../../../support/storage/settling.ts'
import { append, bodyOf, filledLog, segmentPath } from '../../../../support/storage/watched-log.ts'

const yes = () => true
const no = () => false
const healthyHive = {
  isCurrentLog: yes,
  isRetiredLog: () => false,
  isPartial: no,
  replaceIfPossible: no,
  isMoving: no,
  mayWait: no,
  saved() {},
  hasSplit() {},
  received: () => [],
}
const splitting = () => markModulus(new WriteBatchBuilder().encode(0), 2)
/** The node's own copy of the records 1 to `last`. */
const ownCopyUpTo =
  (last, splitsAt = 0) =>
  (_, from) =>
    Array.from({ length: last }, (_, i) => ({
      offset: i + 1,
      publisher: 1,
      bytes: i + 1 === splitsAt ? splitting() : bodyOf(i),
    })).slice(from - 1)

/** Shard 0 has a log of `records` records, and a snapshot up to `applied`. With `others`, it is in a hive. */
async function feeding({ records = 0, applied = 0, others }) {
  const { disk, log } = await filledLog(records)
  const clock = simulatedClock()
  const held = { ...newShard(0, 1), state: { kind: 'open' }, log: 1, applied }
  /** What the worker gets: messages with records as their offsets, and others as their values. */
  const got: string[] = []
  const worker = { send: ({ kind, shard: _, ...rest }) => got.push([kind, ...Object.values(rest)].join(' ')) }
  const outbox = new WorkerOutbox(clock, (sent) => got.push(sent.map(({ offset }) => offset).join()))
  const owner = { worker, outbox, shards: new Map([[0, held]]) }
  const requests = []
  const trims = []
  const replay = { total: 0, done: 0 }
  const node = { isStopping: false }
  const workers = {
    holds: no,
    hold: async (shard) => void got.push(`open ${shard}`),
    requestOwner: (_, { name }) => (got.push(name), new Promise((resolve) => requests.push(resolve))),
  }
  const options = {
    clock,
    logger: silentLogger,
    replay,
    onTrimmed: (...trim) => trims.push(trim),
    others: others && { ...healthyHive, ...others },
  }
  const feeder = new LogFeeder(options, workers, () => node.isStopping)
  feeder.start(Promise.resolve(log))
  return {
    disk,
    log,
    clock,
    held,
    owner,
    feeder,
    trims,
    replay,
    node,
    catchUp: (opened = Promise.resolve()) => feeder.catchUp(owner, 0, opened),
    /** What the worker has got since the last call. */
    received: () => nextTurn().then(() => got.splice(0)),
    apply: (offset) => noteApplied(held, offset),
    respond: () => requests.shift()(true),
    drop: () => (owner.shards.delete(0), close(held)),
    restart: () => ((owner.worker = { ...worker }), outbox.clear(), close(held)),
    /** Puts the worker so far behind that it takes no records until the returned function is called. */
    congest() {
      outbox.add({ shard: 1, offset: 0, bytes: new Uint8Array(unappliedBytesMax + 1) }, true)
      outbox.flush()
      got.pop()
      return () => outbox.backlog.applied(unappliedBytesMax + 1)
    },
  }
}

describe('a shard that opens', () => {
  it('gets the records after its snapshot in one message, has caught up when it has applied them, and then follows', async () => {
    const { catchUp, received, apply, log, replay, feeder } = await feeding({ records: 6, applied: 2 })
    const opened = Promise.withResolvers<void>()
    const caughtUp = catchUp(opened.promise)
    expect(await received()).toEqual([])
    opened.resolve()
    expect([await received(), replay.total]).toEqual([['3,4,5,6'], 4])
    apply(5)
    expect([await hasSettled(caughtUp), await received()]).toEqual([false, []])
    apply(6)
    await log.append(0, splitting(), { publisher: 3 * publisherEpochs + 9, sequence: 1 })
    await append(log, 8)
    expect([await received(), feeder.publisher]).toEqual([['caughtUp', '7', '8'], 9])
  })

  it('gets no records while its worker is behind', async () => {
    const { catchUp, received, congest } = await feeding({ records: 2 })
    const relieve = congest()
    void catchUp()
    expect(await received()).toEqual([])
    relieve()
    expect(await received()).toEqual(['1,2'])
  })

  it('in a hive gets its replay at once, and later records deferred if another node acks them', async () => {
    const saved = []
    const others = { mayWait: yes, saved: (_, offset) => saved.push(offset) }
    const { catchUp, received, apply, log, clock } = await feeding({ records: 2, applied: 1, others })
    void catchUp()
    expect([await received(), saved]).toEqual([['2'], [1]])
    apply(2)
    await append(log, 3)
    expect(await received()).toEqual(['caughtUp'])
    await clock.advance(10_000)
    expect(await received()).toEqual(['3'])
  })

  it('in a hive defers records from the start if it has nothing to replay', async () => {
    const { catchUp, received, log, held } = await feeding({ records: 2, applied: 2, others: { mayWait: yes } })
    await catchUp()
    await append(log, 3)
    expect([await received(), held.replay]).toEqual([['caughtUp'], null])
  })

  describe.each(['drop', 'restart'])('gets nothing more after a %s', (end) => {
    it.each([
      ['while it loads', { records: 2 }, true, []],
      ['in its replay', { records: 2 }, false, ['1,2']],
      ['while it replays its own copy', { others: { received: ownCopyUpTo(2) } }, false, ['1,2']],
    ])('%s', async (_, options, isLoading, expected) => {
      const world = await feeding(options)
      const caughtUp = world.catchUp()
      if (!isLoading) await nextTurn()
      world[end]()
      await caughtUp
      await append(world.log, 3)
      expect(await world.received()).toEqual(expected)
    })
  })

  it('gets nothing if it was dropped before', async () => {
    const { catchUp, received, drop } = await feeding({ records: 1 })
    drop()
    await catchUp()
    expect(await received()).toEqual([])
  })
})

it.each([
  ['the same worker', () => {}, () => {}, ['caughtUp', '3']],
  ['a worker that has ended', (owner) => (owner.worker = null), () => {}, []],
  ['a worker that is replaced meanwhile', () => {}, (owner) => (owner.worker = { ...owner.worker }), []],
])('resumes after the applied records: %s', async (_, before, meanwhile, expected) => {
  const { feeder, owner, received } = await feeding({ records: 3, applied: 2 })
  before(owner)
  void feeder.resume(owner, 0)
  meanwhile(owner)
  expect(await received()).toEqual(expected)
})

describe('a gap in the log', () => {
  const trimmed = ({ log }) => log.trim(0, 4)
  const damaged = ({ disk }) => disk.damage(segmentPath(1), 96 + 2 * 72 + 64, bodyOf(0))

  // prettier-ignore
  it.each([
    ['trimmed records are lost', trimmed, undefined, ['skip 3 damage', '4'], [2, 0]],
    ['a damaged record is lost', damaged, undefined, ['2', 'skip 3 damage', '4'], [1, 1]],
    ['records that no node has are lost', trimmed, {}, ['skip 3 damage', '4'], [2, 0]],
    ['a partial replica begins where the log does', trimmed, { isPartial: yes }, ['skip 3 partialReplica', '4'], [0, 0]],
    ['a replica that is copied anew stops', trimmed, { replaceIfPossible: yes }, ['stalled', 'caughtUp'], [0, 0]],
    ['damage is a loss for these too', damaged, { isPartial: yes, replaceIfPossible: yes }, ['2', 'skip 3 damage', '4'], [1, 1]],
  ])('%s', async (_, fault, others, expected, losses) => {
    const world = await feeding({ records: 4, applied: 1, others })
    await fault(world)
    void world.catchUp()
    expect([await world.received(), [world.feeder.recordsLost, world.feeder.recordsCorrupt]]).toEqual([expected, losses])
    expect(world.held.cancelFollow === null).toBe(expected.includes('caughtUp'))
  })

  it('does not count the records that were delivered before it as lost', async () => {
    const { log, feeder, owner, received } = await feeding({ records: 4 })
    const follow = vi.spyOn(log, 'follow').mockReturnValueOnce(() => {})
    await feeder.resume(owner, 0)

    const [, , deliver, fail] = follow.mock.calls[0]
    deliver({ offset: 1, publisher: 1, bytes: bodyOf(1) })
    fail({ kind: 'truncated', first: 4 })

    expect(await received()).toContain('skip 3 damage')
    expect(feeder.recordsLost).toBe(2)
  })

  it('is skipped only after the deferred records before it', async () => {
    const world = await feeding({ records: 4, others: { mayWait: yes } })
    damaged(world)
    await world.feeder.resume(world.owner, 0)
    expect(await world.received()).toEqual(['caughtUp', '1,2', 'skip 3 damage'])
  })

  it.each([
    ['the node stops', ({ node }) => (node.isStopping = true)],
    ['the worker was replaced', ({ owner }) => (owner.worker = { ...owner.worker })],
  ])('is not skipped if %s', async (_, change) => {
    const world = await feeding({ records: 4 })
    await trimmed(world)
    const relieve = world.congest()
    void world.catchUp()
    await nextTurn()
    change(world)
    relieve()
    expect([await world.received(), world.feeder.recordsLost]).toEqual([[], 0])
  })

  it('at its end makes the shard continue from the last record that is left', async () => {
    const { catchUp, received, log, held, replay } = await feeding({ applied: 5 })
    await catchUp()
    expect([(await received()).toSorted(), held.applied, replay.total]).toEqual([['caughtUp', 'regressed 0'], 0, 0])
    await append(log, 1)
    expect(await received()).toEqual(['1'])
  })
})

describe('while NATS is down, a replica', () => {
  it('replays its own copy after the log is trimmed up to its snapshot, and continues behind that copy', async () => {
    const { catchUp, received, apply, log, congest } = await feeding({
      applied: 1,
      others: { received: ownCopyUpTo(3) },
    })
    const trim = Promise.withResolvers<void>()
    const trims = []
    log.trim = (_, before) => (trims.push(before), trim.promise)
    const caughtUp = catchUp()
    expect([await received(), trims]).toEqual([[], [2]])
    const relieve = congest()
    trim.resolve()
    expect(await received()).toEqual([])
    relieve()
    expect([await received(), await hasSettled(caughtUp)]).toEqual([['2,3'], false])
    await Promise.all([1, 2, 3, 4].map((sequence) => append(log, sequence)))
    apply(3)
    expect(await received()).toEqual(['caughtUp', '4'])
  })

  it('has caught up at once if its copy has nothing new', async () => {
    const { catchUp, received } = await feeding({ others: {} })
    expect([await hasSettled(catchUp()), await received()]).toEqual([true, ['caughtUp']])
  })

  it('that is dropped after the last record of its copy does not wait for that record', async () => {
    async function* received() {
      yield* ownCopyUpTo(1)(0, 1)
      world.drop()
    }
    const world = await feeding({ others: { received } })
    expect(await hasSettled(world.catchUp())).toBe(true)
  })

  it.each([0, 2])('that is dropped gets none of the %i records of its copy', async (last) => {
    const world = await feeding({ others: { received: ownCopyUpTo(last) } })
    world.log.trim = async () => world.drop()
    await world.catchUp()
    expect(await world.received()).toEqual([])
  })
})

describe('a replica whose log is lost', () => {
  /** The replica has a snapshot up to 2 and its own copy up to 3. The test decides where it continues. */
  async function joining(records, isCurrentLog) {
    const found = Promise.withResolvers()
    const reported = []
    const continueLog = (_, position) => (reported.push(position), found.promise)
    const world = await feeding({
      records,
      applied: 2,
      others: { isCurrentLog: () => isCurrentLog, received: ownCopyUpTo(3), continueLog },
    })
    await world.catchUp()
    expect([await world.received(), reported, world.held.state.kind]).toEqual([['caughtUp', '3'], [], 'joining'])
    return { ...world, reported, continueAt: found.resolve }
  }

  it.each([
    ['in the same log', { log: 1, offset: 3 }, ['4,5,6'], 1],
    ['in a new log', { log: 5, offset: 4 }, ['replaced 5', '5,6'], 5],
    ['nowhere if it has diverged', null, [], 1],
  ])('applies its own copy, and then continues %s', async (_, position, expected, log) => {
    const { apply, reported, continueAt, received, held } = await joining(6, false)
    apply(3)
    continueAt(position)
    expect([(await received()).join(), reported, held.log, held.state.kind]).toEqual([
      expected.join(),
      [{ log: 1, offset: 3 }],
      log,
      'open',
    ])
  })

  it('does so too if the log has lost only its newest records', async () => {
    const { apply, reported } = await joining(1, true)
    apply(3)
    await nextTurn()
    expect(reported).toEqual([{ log: 1, offset: 3 }])
  })

  it.each([false, true])(
    'does not continue if it is dropped meanwhile, having applied its copy: %s',
    async (isApplied) => {
      const { apply, reported, continueAt, received, drop } = await joining(6, false)
      if (isApplied) apply(3)
      await nextTurn()
      drop()
      continueAt({ log: 5, offset: 4 })
      expect([await received(), reported.length]).toEqual([[], Number(isApplied)])
    },
  )

  it('ends a replay that the log cannot complete', async () => {
    const { catchUp, log, received } = await feeding({ records: 2, others: { continueLog: async () => null } })
    log.follow = (...[, , , failed]) => (queueMicrotask(() => failed({ kind: 'regressed', last: 0 })), () => {})
    expect([await hasSettled(catchUp()), await received()]).toEqual([true, ['caughtUp']])
  })
})

describe('a record with a larger modulus', () => {
  /** The second of three records splits the shard. */
  async function atSplit(source) {
    const splits = []
    const world = await feeding({
      others: { received: ownCopyUpTo(3, 2), hasSplit: () => splits.push(world.held.modulus) },
    })
    if (source === 'log')
      for (const bytes of [bodyOf(1), splitting(), bodyOf(3)])
        await world.log.append(0, bytes, { publisher: 1, sequence: 1 })
    void world.catchUp()
    expect([await world.received(), world.feeder.splits, world.held.splitsFrom]).toEqual([
      ['1', 'split'],
      { begun: 1, running: 1 },
      1,
    ])
    return { ...world, splits }
  }

  it.each(['log', 'own copy'])(
    'in the %s holds back later records until the shard has split and is saved',
    async (source) => {
      const { received, respond, feeder, held, splits } = await atSplit(source)
      respond()
      expect([await received(), splits]).toEqual([['2', 'saveSplit'], []])
      respond()
      expect([await received(), feeder.splits, held.splitsFrom, splits]).toEqual([
        ['open 1', '3'],
        { begun: 1, running: 0 },
        null,
        [2],
      ])
    },
  )

  it.each([
    ['the shard is dropped', ({ drop }) => drop(), ['open 1']],
    ['the worker restarts', ({ restart }) => restart(), ['open 1']],
    ['the node stops', ({ node }) => (node.isStopping = true), []],
  ])('is not forwarded if %s during the split', async (_, change, expected) => {
    const world = await atSplit('log')
    change(world)
    // The reopened shard may be splitting again
    world.held.splitsFrom = 1
    world.respond()
    expect([await world.received(), world.feeder.splits.running, world.held.splitsFrom]).toEqual([expected, 0, 1])
  })
})

describe('trimming', () => {
  it.each([
    ['notifies the worker of the new start', () => {}, ['trimmed 5']],
    ['does not notify a shard that was dropped', ({ drop }) => drop(), []],
    ['does not notify a worker that stops', ({ node }) => (node.isStopping = true), []],
  ])('reports its duration when the files are removed, and %s', async (_, meanwhile, expected) => {
    const world = await feeding({ records: 6 })
    const release = world.disk.hold('syncNames')
    await world.clock.advance(100)
    void world.feeder.trim(world.owner, 0, 5)
    await world.clock.advance(30)
    expect([await world.received(), world.trims]).toEqual([[], []])
    meanwhile(world)
    release()
    expect([await world.received(), world.trims]).toEqual([expected, [[30, false]]])
  })

  it('reports a failure instead of rejecting', async () => {
    const { disk, feeder, owner, trims } = await feeding({ records: 6 })
    disk.failing = () => 'input/output error'
    await feeder.trim(owner, 0, 5)
    expect(trims).toEqual([[0, true]])
  })
})
