// The log shares the size limit with the blocks. Windows last four minutes here, so a checkpoint comes every minute,
// and six minutes of backlog are protected. test/twin/retention.long.test.ts has the real times.
import { expect, it, vi } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { everything } from '../support/storage/model.ts'
import { Life } from '../support/storage/sender-life.ts'
import { smallWorld } from '../support/storage/world.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const stepMs = 20_000
const series = 20
const endpoint = ', queue_config: {min_backoff: 20s, max_backoff: 20s}'

async function started(remoteWrite: string | null, retention = {}, options = {}): Promise<Life> {
  const life = new Life(1, {
    holdLog: remoteWrite !== null,
    chunkRangeMs: 240_000,
    snapshotEveryMs: 30_000,
    walSegmentBytes: 128 << 20,
    blocks: { ...smallWorld.blocks, ...retention },
    ...options,
  })
  await life.start(remoteWrite)
  return life
}

/** Appends ten samples to each series in every step. */
async function run(life: Life, minutes: number): Promise<void> {
  for (let ms = 0; ms < minutes * 60_000; ms += stepMs) {
    await life.live(10)
    await life.world.clock.advance(stepMs - 10_000)
    await life.world.run(life.storage.maintain())
  }
}
const samplesIn = (minutes: number): number => minutes * 30 * series

async function stored({ world, storage }: Life): Promise<number> {
  const found = await world.run(storage.workers.requestAll(operations.samples, everything))
  return found.flat().reduce((sum, { times }) => sum + times.length, 0)
}

const filesLike = ({ world }: Life, pattern: RegExp): string[] => world.files().filter((path) => pattern.test(path))
const bytesLike = (life: Life, pattern: RegExp): number =>
  filesLike(life, pattern).reduce((sum, path) => sum + life.world.disk.stat(path).sizeBytes, 0)

async function recover(life: Life): Promise<void> {
  life.answer = () => ({ status: 204 })
  await life.world.clock.advance(60_000)
}

it.each([
  ['no', null],
  ['a healthy', endpoint],
])('the log and its decisions do not grow with %s endpoint', async (_, remoteWrite) => {
  const life = await started(remoteWrite)
  await run(life, 1)
  const minuteBytes = life.logBytes
  await run(life, 8)
  expect(life.logBytes).toBeLessThan(3 * minuteBytes)
  expect(filesLike(life, /0\/decisions-/).length).toBeLessThan(10)
  expect(life.received.samples.length).toBe(remoteWrite === null ? 0 : samplesIn(9))
})

it('chunks that have left the head stop counting towards the size', async () => {
  const life = await started(null)
  const headBytes = async () =>
    (await life.world.run(life.storage.workers.requestAll(operations.maintain, null)))[0].headBytes
  await run(life, 12)
  const before = await headBytes()
  await run(life, 8)
  expect(await headBytes()).toBeLessThan(1.4 * before)
})

it('idle shards release the log, and still survive the loss of their newest snapshots', async () => {
  const life = await started(null)
  await run(life, 1)
  for (let minute = 0; minute < 4; minute++) {
    await life.world.clock.advance(60_000)
    await life.world.run(life.storage.maintain())
  }
  expect(life.logBytes).toBeLessThan(1000)

  life.world.crash()
  for (const pattern of [/0\/snapshot-/, /1\/snapshot-/]) life.world.disk.remove(filesLike(life, pattern).at(-1)!)
  await life.start(null)
  expect([await stored(life), life.world.errors]).toEqual([samplesIn(1), []])
})

it('appends continue while no new file of the log can be created', async () => {
  const life = await started(null)
  await run(life, 1)
  life.world.disk.failing = (_, path) => (path.endsWith('2.log') ? 'too many open files' : null)
  await run(life, 1)
  expect(life.world.warnings.at(-1)).toMatch(/cannot shorten the log/)

  life.world.disk.failing = () => null
  await run(life, 3)
  expect([await stored(life), filesLike(life, /01\.log/)]).toEqual([samplesIn(5), []])
})

it('a log that is deleted while it is open continues in a new file', async () => {
  const life = await started(null)
  await run(life, 1)
  life.world.disk.remove('/data/promhive/log')
  await run(life, 2)
  life.world.crash()
  await life.start(null)
  expect([await stored(life), life.world.errors]).toEqual([samplesIn(3), []])
})

it('an old backlog takes only the room that the blocks leave, but all of that, also after a restart', async () => {
  const retentionBytes = 220_000
  const life = await started(endpoint, { retentionBytes })
  life.answer = () => ({ status: 503 })
  await run(life, 18)
  expect(Object.keys(await life.droppedBacklogs())).toEqual(['limit'])
  expect(life.storage.problems()).toMatchObject({ backlogDropped: true, retentionShortened: false })
  expect(life.errors.at(-1)).toMatch(/given up: the size limit/)
  expect(bytesLike(life, /^.data.0|\.log$|base-/)).toBeLessThan(retentionBytes)

  // No shard has released any record yet when the lower limit applies
  await life.stop()
  await life.start(endpoint)
  const { settings } = life.storage
  await life.world.run(life.storage.configure({ ...settings, blocks: { ...settings.blocks, retentionBytes: 200_000 } }))
  await life.world.run(life.storage.maintain())
  expect(await stored(life)).toBe(samplesIn(18))

  await recover(life)
  expect(life.received.samples.length).toBeGreaterThan(samplesIn(8))
  const appended = life.bySeries(life.appended)
  for (const [name, lines] of Object.entries(life.bySeries(life.received.samples)))
    expect(lines).toEqual(appended[name]!.slice(-lines.length))
})

it.each([
  ['without the endpoint', null, Infinity],
  ['on a full disk', endpoint, 0],
])('a backlog displaces no block after a start with a new limit %s', async (_, remoteWrite, freeBytes) => {
  const life = await started(endpoint)
  // Without a limit, only a backlog of many megabytes is divided
  vi.spyOn(life.storage.appender, 'bytesAppended', 'get').mockImplementation(() => 1000 * life.logBytes)
  life.answer = () => ({ status: 503 })
  await run(life, 18)
  await life.stop()

  await life.start(remoteWrite)
  const { world, storage } = life
  world.disk.setFree(freeBytes)
  const blocks = { ...storage.settings.blocks, retentionBytes: 170_000 }
  await world.run(storage.configure({ ...storage.settings, blocks }))
  await world.run(storage.maintain())
  expect(await stored(life)).toBe(samplesIn(18))
})

it.each([
  { disk: 'has room', freeBytes: Infinity, isDropped: false },
  { disk: 'is nearly full', freeBytes: 10e6, isDropped: true },
  { disk: 'reports no sizes', freeBytes: null, isDropped: true },
])(
  'if no block fits anyway, and the disk $disk, a backlog is dropped: $isDropped',
  async ({ freeBytes, isDropped }) => {
    const life = await started(endpoint, { retentionBytes: 1000 })
    if (freeBytes === null) vi.spyOn(life.world.disk, 'space').mockReturnValue(null)
    else life.world.disk.setFree(freeBytes)
    life.answer = () => ({ status: 503 })
    await run(life, 9)
    await recover(life)
    expect(life.received.samples.length < samplesIn(9)).toBe(isDropped)
  },
)

it.each([
  ['alone', 1.1],
  ['beside the recent backlog', 0.97],
])('a backlog is not dropped for a block that does not fit %s', async (_, shareOfRoom) => {
  const retentionBytes = 500_000
  const life = await started(endpoint)
  const { world, storage } = life
  // Without a limit, only a backlog of many megabytes is divided
  vi.spyOn(storage.appender, 'bytesAppended', 'get').mockImplementation(() => 1000 * life.logBytes)
  life.answer = () => ({ status: 503 })
  await run(life, 9)

  const [{ headBytes }] = await world.run(storage.workers.requestAll(operations.maintain, null))
  const roomBytes = retentionBytes - headBytes - bytesLike(life, /^.data.0/)
  const labels = { large: 'x'.repeat(shareOfRoom * roomBytes) }
  const { ulid } = writeBlock(world.disk, '/data', [{ labels, samples: [[0, 1]] }])
  await world.run(storage.configure({ ...storage.settings, blocks: { ...storage.settings.blocks, retentionBytes } }))
  await run(life, 1)
  await recover(life)
  expect([world.disk.exists(`/data/${ulid}`), life.received.samples.length]).toEqual([false, samplesIn(10)])
})

it.each([
  ['that is recent', 6, { retentionBytes: 1000 }, {}],
  ['that has room', 9, { retentionBytes: 1 << 20 }, {}],
  ['without a size limit', 9, {}, {}],
  ['of an agent', 9, { retentionBytes: 1000 }, { forgetsChunks: true }],
])('a backlog %s is sent whole', async (_, minutes, retention, options) => {
  const life = await started(endpoint, retention, options)
  life.answer = () => ({ status: 503 })
  await run(life, minutes)
  await recover(life)
  expect([life.received.samples.length, life.storage.problems().backlogDropped]).toEqual([samplesIn(minutes), false])
})

it.each([
  { disk: 'is large', freeBytes: 2 ** 31, isDropped: false },
  { disk: 'is in its reserve, but has room for the backlog twice', freeBytes: 600_000, isDropped: false },
  { disk: 'would fill up', freeBytes: 130_000, isDropped: true },
])('if the disk of an agent $disk, its oldest samples are dropped: $isDropped', async ({ freeBytes, isDropped }) => {
  const life = await started(endpoint, {}, { forgetsChunks: true })
  life.world.disk.setFree(freeBytes)
  life.answer = () => ({ status: 503 })
  await run(life, 24)
  await recover(life)

  expect(await life.droppedBacklogs()).toEqual(isDropped ? { limit: expect.any(Number) } : {})
  expect(life.received.samples.length < samplesIn(24)).toBe(isDropped)
  expect(life.received.samples.length).toBeGreaterThanOrEqual(samplesIn(6))
  const appended = life.bySeries(life.appended)
  for (const [name, lines] of Object.entries(life.bySeries(life.received.samples)))
    expect(lines).toEqual(appended[name]!.slice(-lines.length))
})

it.each([
  [3_600_000, true],
  [0, false],
])('with a retention time of %i ms, a removal by size is reported: %s', async (retentionMs, isReported) => {
  const life = await started(null, { retentionMs, retentionBytes: 1000 })
  await run(life, 8)
  const { world, storage } = life
  expect(await stored(life)).toBeLessThan(samplesIn(8))
  const isLogged = world.warnings.some((line) => line.includes('before their retention time'))
  expect([isLogged, storage.problems().retentionShortened]).toEqual([isReported, isReported])

  await world.run(
    storage.configure({ ...storage.settings, blocks: { ...storage.settings.blocks, retentionBytes: 1e9 } }),
  )
  await world.run(storage.maintain())
  expect(storage.problems().retentionShortened).toBe(false)
})
