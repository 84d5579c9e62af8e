// The workers are threads in production. Here they are a list of blocks, which have the names of their hours, such as
// `0-2`.
import { describe, expect, it } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { promisesOnly, simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { DenseConversion } from '../../../../src/storage/retention/dense-conversion.ts'
import { Maintenance } from '../../../../src/storage/retention/maintenance.ts'
import { importKey } from '../../../../src/storage/shards/worker/block-owners.ts'
import { newCompaction, noStats } from '../../../../src/storage/tsdb/block/meta.ts'
import { wholeUlid } from '../../../../src/storage/tsdb/compact/whole-blocks.ts'

const minute = 60_000
const hour = 3_600_000

function block(from, to, shard = 0) {
  const ulid = `${from}-${to}${shard === 0 ? '' : `/${shard}`}`
  const times = { minTime: from * hour, maxTime: to * hour }
  return {
    meta: { ulid, ...times, stats: noStats, compaction: newCompaction(ulid), shard: shard === null ? null : { shard } },
    sizeBytes: 100,
  }
}
const head = (shard, from = 6, newest = 8) => ({ shard, fromMs: from * hour, newestMs: newest * hour })
const settingsOf = ({ hours = 0, bytes = 0, percentage = 0, threshold = 0 } = {}) => ({
  blocks: { retentionMs: hours * hour, retentionBytes: bytes, retentionPercentage: percentage },
  staleSeriesCompactionThreshold: threshold,
})

/** A storage at 8 o'clock with three blocks of 100 bytes, on a disk of 1000 bytes. */
function storage({ hive, shipping = null, copies = '', losses = [], logBytes = 0, ...state } = {}) {
  const clock = simulatedClock(8 * hour, promisesOnly())
  const disk = Object.assign(simulatedDisk(seededRng(1)), { space: () => ({ totalBytes: 1000 }) })
  const worker = {
    blocks: [block(0, 2), block(2, 4), block(4, 6)],
    heads: [head(0)],
    headBytes: 0,
    series: 10,
    staleSeries: 0,
    ...state,
  }
  const idleWorker = { blocks: [], heads: [], headBytes: 0, series: 0, staleSeries: 0, cutIsNear: false }
  const seen = { warnings: 0, published: [], cutUntil: [], requests: [] }
  /** By operation: what its request waits for. */
  const delays = {}
  const request = async ({ name }, body) => {
    if (name === 'maintain') return [{ ...worker }, idleWorker]
    seen.requests.push([name, body])
    await delays[name]
    if (name === 'dropBlocks')
      worker.blocks = worker.blocks.filter(({ meta }) => !Object.values(body).flat().includes(meta.ulid))
    return []
  }
  const horizon = {
    fromMs: (limit) => hive.roomFrom?.[limit] ?? -Infinity,
    publish: (...given) => seen.published.push(given),
  }
  const maintenance = new Maintenance({
    rules: { run: async () => {} },
    options: { dataDirectory: '/data', chunkRangeMs: 2 * hour, ...(copies && { wholeBlocksDirectory: copies }) },
    disk,
    clock,
    logger: { ...silentLogger, warn: () => seen.warnings++ },
    workers: {
      losses: { all: losses },
      requestAll: request,
      request: (_, operation, body) => request(operation, body),
    },
    appender: { shards: 1, cutStaleSeries: (isChosen) => request({ name: 'cutStaleSeries' }, [0, 1].filter(isChosen)) },
    logFiles: { size: () => ({ bytes: logBytes }) },
    conversion: new DenseConversion({ options: {} }),
    hive: hive && {
      isClockDoubted: false,
      horizon,
      isLeader: () => true,
      serves: () => true,
      ...hive,
    },
  })
  const bucket = shipping && {
    onCut: (untilMs) => seen.cutUntil.push(untilMs / hour),
    isDown: () => false,
    list: async () => {},
    freeBytes: () => 0,
    uploaded: (blocks) => blocks,
    copiesOf: () => [],
    inBucketUntilMs: () => Infinity,
    noticeMs: 0,
    ...shipping,
  }
  if (bucket !== null) maintenance.shipping = bucket
  const bodies = (operation) => seen.requests.flatMap(([name, body]) => (name === operation ? [body] : []))
  /** Returns the names of the blocks that are left. */
  const run = async (given) => (
    await maintenance.run(settingsOf(given)),
    worker.blocks.map(({ meta }) => meta.ulid).join(' ')
  )
  return { maintenance, clock, disk, bucket, seen, delays, bodies, run }
}

describe('retention', () => {
  const withOther = (shard) => [block(0, 2), block(2, 4), block(2, 4, shard)]
  const serves = (shard) => shard === 0
  it.each([
    ['keeps everything without limits', {}, {}, '0-2 2-4 4-6'],
    ['removes by time', {}, { hours: 4 }, '2-4 4-6'],
    ['keeps what just fits', { headBytes: 30, logBytes: 20 }, { bytes: 350 }, '0-2 2-4 4-6'],
    ['counts heads and log', { headBytes: 30, logBytes: 20, heads: [head(0), head(1)] }, { bytes: 349 }, '2-4 4-6'],
    ['prefers a percentage of the disk', {}, { bytes: 900, percentage: 20 }, '2-4 4-6'],
    [
      'ignores the time while the hive doubts the clock',
      { hive: { isClockDoubted: true } },
      { hours: 1, bytes: 200 },
      '2-4 4-6',
    ],
    ['follows a node with the same limit', { hive: { roomFrom: { 900: 2 * hour } } }, { bytes: 900 }, '2-4 4-6'],
    [
      'follows a node with the same percentage',
      { hive: { roomFrom: { '90%': 2 * hour } } },
      { percentage: 90 },
      '2-4 4-6',
    ],
    [
      'ignores the blocks of a replica in transit',
      { hive: { serves }, blocks: withOther(1) },
      { bytes: 200 },
      '0-2 2-4 2-4/1',
    ],
    [
      'ignores its head too',
      { hive: { serves }, heads: [head(0), head(1)], headBytes: 100 },
      { bytes: 350 },
      '0-2 2-4 4-6',
    ],
    ['counts foreign blocks on a single server', { blocks: withOther(null) }, { bytes: 200 }, '2-4 2-4/null'],
    ['ignores them until they are imported', { hive: {}, blocks: withOther(null) }, { bytes: 200 }, '0-2 2-4 2-4/null'],
    ['still counts own blocks then', { hive: {} }, { bytes: 200 }, '2-4 4-6'],
  ])('%s', async (_, state, settings, left) => expect(await storage(state).run(settings)).toBe(left))

  it('reports which limit has removed a block, and from when there is room', async () => {
    const { maintenance, run, bodies, seen } = storage({ hive: {} })
    await run({ hours: 4, bytes: 100 })
    expect(bodies('dropBlocks')).toEqual([{ beyondTime: ['0-2'], beyondSize: ['2-4'] }])
    expect([maintenance.removals.local, seen.published]).toEqual([2, [['100', 4 * hour]]])
  })

  it('pauses for a day after the clock has jumped ahead, with one warning', async () => {
    const { run, clock, seen } = storage()
    clock.jumpWall(hour)
    expect([await run({ hours: 1 }), await run({ hours: 1 })]).toEqual(['0-2 2-4 4-6', '0-2 2-4 4-6'])
    await clock.advance(24 * hour)
    expect([await run({ hours: 1 }), seen.warnings]).toEqual(['4-6', 1])
  })

  it.each([
    ['no limit', {}, {}, []],
    ['the time since the newest block', {}, { hours: 5 }, [[0]]],
    ['the time until now', { blocks: [block(90, 92)] }, { hours: 6 }, [[0, 1]]],
    ['a doubted clock', { hive: { isClockDoubted: true } }, { hours: 1 }, []],
    ['a clock that has jumped', { jumpMs: hour }, { hours: 1 }, []],
    ['the size', {}, { bytes: 200 }, [[0, 1]]],
    ['the room of another node', { hive: { roomFrom: { 900: hour } } }, { bytes: 900 }, [[0]]],
  ])('ends the losses that are beyond %s', async (_, { jumpMs = 0, ...state }, settings, ended) => {
    const { run, bodies, clock } = storage({ ...state, losses: [0, 1, 2].map((id) => ({ id, endMs: id * hour })) })
    clock.jumpWall(jumpMs)
    await run(settings)
    expect(bodies('endLosses').map((losses) => losses.map(({ id }) => id))).toEqual(ended)
  })
})

describe('with a bucket', () => {
  const only = (name) => (blocks) => blocks.filter(({ ulid }) => ulid === name)
  it.each([
    ['blocks that are there are removed', {}, '4-6'],
    ['a block that is not uploaded stays', { uploaded: only('2-4') }, '0-2 4-6'],
    ['a block whose copies are not checked stays', { copiesOf: ({ ulid }) => (ulid === '0-2' ? null : []) }, '0-2 4-6'],
    ['all stay while it is down', { isDown: () => true }, '0-2 2-4 4-6'],
    ['all stay if it cannot be listed', { list: () => Promise.reject(new Error('refused')) }, '0-2 2-4 4-6'],
  ])('%s', async (_, shipping, left) => expect(await storage({ shipping }).run({ hours: 1 })).toBe(left))

  it('it is listed anew before a removal, and only then', async () => {
    const { run, bucket } = storage({ shipping: {} })
    bucket.list = async () => void (bucket.uploaded = only('2-4'))
    await run()
    expect(bucket.uploaded([block(0, 2).meta])).toHaveLength(1)
    expect(await run({ hours: 1 })).toBe('0-2 4-6')
  })

  it('a block is announced before it is removed', async () => {
    const { maintenance, run, clock } = storage({ shipping: { noticeMs: minute } })
    expect([await run({ bytes: 200 }), maintenance.leavingUntilMs(settingsOf())]).toEqual(['0-2 2-4 4-6', 2 * hour])
    await clock.advance(minute)
    expect(await run({ bytes: 200 })).toBe('2-4 4-6')
  })

  it.each([
    ['nothing without a bucket', {}, { hours: 3 }, -Infinity],
    ['nothing without limits', { shipping: {} }, {}, -Infinity],
    ['what expires within two minutes', { shipping: {} }, { hours: 3 }, 5 * hour + 2 * minute],
    ['no more than is uploaded', { shipping: { inBucketUntilMs: () => hour } }, { hours: 3 }, hour],
    [
      'what another node has no room for',
      { shipping: { uploaded: () => [] }, hive: { roomFrom: { 900: hour } } },
      { bytes: 900 },
      hour,
    ],
  ])('queries read there %s', async (_, state, settings, untilMs) => {
    const { maintenance, run } = storage(state)
    await run(settings)
    expect(maintenance.leavingUntilMs(settingsOf(settings))).toBe(untilMs)
  })

  it('only the losses and imports of removed blocks end', async () => {
    const blocks = [block(0, 2), block(0, 2, null), block(2, 4, null), block(4, 6)]
    const losses = [{ block: '0-2' }, { block: '4-6' }, {}, ...blocks.map(({ meta }) => ({ id: importKey(meta) }))]
    const shipping = { copiesOf: ({ ulid }) => (ulid === '2-4/null' ? null : []) }
    const { run, bodies } = storage({ shipping, blocks, losses })
    await run({ hours: 1 })
    expect(bodies('endLosses')).toEqual([[losses[0], losses[4]]])
  })

  it.each([
    ['no bucket', null, false],
    ['a bucket that has the expired blocks', {}, false],
    ['a bucket that lacks them', { uploaded: () => [] }, true],
    ['a bucket that is down', { isDown: () => true, freeBytes: () => 499 }, true],
    ['just enough room for uploads', { isDown: () => true, freeBytes: () => 500 }, false],
  ])('appends on a full disk with %s', async (_, shipping, areRefused) => {
    const { maintenance, run } = storage({ shipping })
    await run({ hours: 4 })
    expect(maintenance.refusal()).toEqual(areRefused ? expect.stringContaining('last 500 bytes') : null)
  })

  it('no append is refused before the first run', () =>
    expect(storage({ shipping: {} }).maintenance.refusal()).toBeNull())

  it('the size limit deletes no history', () => {
    const bytesMax = (shipping) => storage({ shipping }).maintenance.historyBytesMax(settingsOf({ bytes: 70 }))
    expect([null, {}].map(bytesMax)).toEqual([70, 0])
  })

  it.each([
    ['the oldest head', {}, [6]],
    ['half a window before the newest sample', { heads: [head(0, 8, 8)] }, [7]],
    ['half a window before the newest block, if the heads are empty', { heads: [head(0, Infinity, -Infinity)] }, [5]],
    ['no time while the clock is doubted', { hive: { isClockDoubted: true } }, []],
    ['no time after the clock has jumped', { jumpMs: hour }, []],
  ])('windows are complete up to %s', async (_, { jumpMs = 0, ...state }, hours) => {
    const { run, seen, clock } = storage({ shipping: {}, ...state })
    clock.jumpWall(jumpMs)
    await run()
    expect([seen.cutUntil, seen.requests]).toEqual([hours, []])
  })
})

describe('copies of whole windows', () => {
  const lost = (startMs, endMs, name = 'damaged') => ({ losses: [{ startMs, endMs, ...(name && { block: name }) }] })
  it.each([
    ['are written of all blocks', {}, {}, [[0, 2, 4]]],
    ['are not written of expired blocks', {}, { hours: 4 }, [[2, 4]]],
    ['wait for a damaged block', lost(2 * hour, 4 * hour - 1), {}, [[0, 4]]],
    ['do not wait for other losses', lost(0, 6 * hour, null), {}, [[0, 2, 4]]],
    ['need no request if none is missing', { blocks: [] }, {}, []],
  ])('%s', async (_, state, settings, starts) => {
    const { run, bodies } = storage({ copies: '/copies', ...state })
    await run(settings)
    expect(bodies('writeWholeBlocks').map(({ plan }) => plan.missing.map(({ startMs }) => startMs / hour))).toEqual(
      starts,
    )
  })

  it('are removed with their blocks', async () => {
    const { run, bodies, disk } = storage({ copies: '/copies' })
    const names = [0, 2, 4].map((from) => wholeUlid(from * hour, (from + 2) * hour, ''))
    for (const name of names) disk.makeDirectory(`/copies/${name}`)
    await run({ hours: 4 })
    expect(bodies('writeWholeBlocks')).toEqual([{ directory: '/copies', plan: { missing: [], obsolete: [names[0]] } }])
  })

  it('alone make ended heads worth writing', async () => {
    const { run, seen } = storage({ heads: [head(0), head(1, 0, 1)] })
    await run()
    await run()
    expect(seen.requests).toEqual([])
  })
})

it.each([
  ['at the threshold', { staleSeries: 5 }, 0.5, [[0, 1]]],
  ['not below it', { staleSeries: 4 }, 0.5, []],
  ['not without one', { staleSeries: 5 }, 0, []],
  ['not in an empty head', { series: 0 }, 0.5, []],
  ['not shortly before a cut', { staleSeries: 5, cutIsNear: true }, 0.5, []],
  ['by the leader of each shard', { staleSeries: 5, hive: { isLeader: (shard) => shard === 1 } }, 0.5, [[1]]],
])('stale series are cut %s', async (_, state, threshold, shards) => {
  const { maintenance, run, bodies } = storage(state)
  await run({ threshold })
  expect([bodies('cutStaleSeries'), maintenance.staleSeriesCompactions]).toEqual([shards, shards.length])
})

const steps = ['dropBlocks', 'endLosses', 'writeWholeBlocks', 'cutStaleSeries']
it.each(steps)('a run waits for %s, and fails with it', async (step) => {
  const { run, delays, seen, clock } = storage({ copies: '/copies', losses: [{ endMs: 0 }], staleSeries: 10 })
  delays[step] = clock.sleep(minute).then(() => Promise.reject(new Error('the worker has ended')))
  const outcome = run({ hours: 4, threshold: 1 }).catch(({ message }) => message)
  await clock.advance(minute)
  expect([await outcome, seen.requests.map(([name]) => name)]).toEqual([
    'the worker has ended',
    steps.slice(0, steps.indexOf(step) + 1),
  ])
})
