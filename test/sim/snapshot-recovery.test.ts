// Snapshots that an older version has renamed to `damaged-snapshot-…`. test/e2e/upgrade.long.test.ts does the same
// with the real older programs.
import { expect, it } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { OwnHead } from '../../src/storage/offline/head.ts'
import { compareText, labelsFromObject, printLabels } from '../../src/core/model/labels.ts'
import { compileMatchers } from '../../src/core/model/matching.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { simulatedRandom } from '../../src/core/ports/simulated/random.ts'
import { variants } from '../support/long-tests.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const startMs = 7_083_334 * 240_000
const seriesCount = 12
const all = [{ name: '__name__', kind: '=', value: 'm' }]
const range = (start, end) => Array.from({ length: end - start }, (_, i) => start + i)
const timeOf = (step) => startMs + step * 2_000
const sampleText = (series, step) => `{__name__="m", i="${series}"} ${series * 1000 + step} ${step}`
const expected = (steps, series = range(0, seriesCount)) =>
  series.flatMap((i) => steps.map((step) => sampleText(i, step))).sort(compareText)

function newWorld(options = {}) {
  return new StorageWorld(simulatedDisk(simulatedRandom(1)), startMs, {
    ...smallWorld,
    walSegmentBytes: 2 << 10,
    ...options,
  })
}

/** Opens the storage, appends a sample to each series for each step, and returns all samples. */
async function run(world, steps = [], { deletes = null, crashes = false } = {}) {
  const storage = await world.open()
  const handles = Uint32Array.from(range(0, seriesCount), (i) =>
    storage.appender.open(labelsFromObject({ __name__: 'm', i: `${i}` })),
  )
  if (deletes !== null)
    await world.run(storage.appender.deleteSeries([{ name: 'i', kind: '=', value: `${deletes}` }], 0, timeOf(99)))
  for (const step of steps) {
    const values = Float64Array.from(handles, (_, i) => i * 1000 + step)
    await world.run(
      storage.appender.append({ length: seriesCount, handles, values, times: null, timeMs: timeOf(step) }),
    )
    // The log is trimmed after each snapshot
    if (step % 20 === 10)
      for (const shard of [0, 1]) await world.run(storage.workers.requestOwner(shard, operations.save, { shard }))
  }
  const found = await world.run(
    storage.workers.requestAll(operations.samples, { matchers: all, startMs: 0, endMs: 1e15, samplesMax: 1e9 }),
  )
  if (crashes) world.crash()
  else await world.run(storage.close())
  return found
    .flat()
    .flatMap(({ labels, times, values }) =>
      Array.from(times, (time, k) => `${printLabels(labels)} ${values[k]} ${(time - startMs) / 2000}`),
    )
    .sort()
}

const filesNamed = (world, pattern) => world.files().filter((path) => pattern.test(path))
function rename(world, from, to) {
  for (const path of world.files().filter((file) => file.includes(from))) {
    world.disk.rename(path, path.replace(from, to))
    world.disk.syncDirectory(path.slice(0, path.lastIndexOf('/')))
  }
}
const downgrade = (world) => rename(world, '/snapshot-', '/damaged-snapshot-')

/** A run of a version that does not look at the renamed files. */
async function runWithoutRecovery(world, ...given) {
  rename(world, '/damaged-snapshot-', '/hidden-')
  const samples = await run(world, ...given)
  rename(world, '/hidden-', '/damaged-snapshot-')
  return samples
}

async function downgraded(options, how) {
  const world = newWorld(options)
  await run(world, range(0, 100), how)
  downgrade(world)
  return world
}

it.each([false, true])('takes back valid snapshots, crash before the downgrade: %s', async (crashes) => {
  const world = await downgraded({}, { crashes })
  expect(await run(world)).toEqual(expected(range(0, 100)))
  expect(world.errors).toEqual([])
  expect(filesNamed(world, /damaged|meta\.json/)).toEqual([])
})

it('takes back the newest snapshot if the one before has kept its name', async () => {
  const world = newWorld()
  await run(world, range(0, 100))
  const newest = filesNamed(world, /shards\/0\/snapshot-/)
    .sort()
    .at(-1)
  rename(world, newest, newest.replace('/snapshot-', '/damaged-snapshot-'))
  expect(await run(world)).toEqual(expected(range(0, 100)))
  expect(filesNamed(world, /damaged|meta\.json/)).toEqual([])
})

it('leaves a snapshot with a wrong checksum where it is, and uses the one before', async () => {
  const world = await downgraded()
  const newest = filesNamed(world, /shards\/0\/damaged-/)
    .sort()
    .at(-1)
  const bytes = world.disk.read(newest).slice()
  bytes[40] ^= 1
  world.disk.write(newest, bytes)
  expect(await run(world)).toEqual(expected(range(0, 100)))
  expect(filesNamed(world, /damaged/)).toEqual([newest])
})

it('tools read the renamed snapshots and change nothing', async () => {
  const world = await downgraded()
  const before = world.files()
  const problems = []
  const head = OwnHead.load(world.disk, '/data', (problem) => problems.push(problem))
  await head.replay([])
  expect([head.select([compileMatchers(all)], timeOf(0), timeOf(0)).length, problems]).toEqual([seriesCount, []])
  expect(world.files()).toEqual(before)
})

it.each([false, true])(
  'recovers the samples as blocks after a server has run on, crash before the downgrade: %s',
  async (crashes) => {
    const world = await downgraded({}, { crashes })
    expect(await runWithoutRecovery(world, [100])).toEqual(expected([100]))
    expect(await run(world, [101])).toEqual(expected(range(0, 102)))
    expect(filesNamed(world, /damaged/)).toEqual([])
    // Windows that the recovered blocks overlap are cut and compacted as usual
    expect(await run(world, range(102, 400))).toEqual(expected(range(0, 400)))
    expect(world.errors).toEqual([])
  },
)

it('writes no blocks if the log was complete', async () => {
  const world = await downgraded({ walSegmentBytes: 1 << 20 })
  await runWithoutRecovery(world, [100])
  expect(await run(world)).toEqual(expected(range(0, 101)))
  expect(filesNamed(world, /damaged|meta\.json/)).toEqual([])
})

it('recovers the open chunks if the files of full ones are gone, or have other chunks by now', async () => {
  for (const isReused of [false, true]) {
    const world = await downgraded()
    const chunkFiles = filesNamed(world, /shards\/\d\/chunks\//)
    for (const path of chunkFiles) world.disk.remove(path)
    const end = isReused ? 230 : 101
    await runWithoutRecovery(world, range(100, end))
    expect(chunkFiles.every((path) => world.disk.exists(path))).toBe(isReused)
    const samples = await run(world)
    expect(samples).toEqual(expect.arrayContaining(expected(range(99, end))))
    expect(expected(range(0, end))).toEqual(expect.arrayContaining(samples))
    expect(world.warnings[0]).toMatch(/are recovered as blocks.*"chunksLost":[1-9]/)
  }
})

it('applies later deletions to the recovered samples', async () => {
  const world = await downgraded()
  await runWithoutRecovery(world, [100], { deletes: 3 })
  const others = range(0, seriesCount).filter((i) => i !== 3)
  expect(await run(world)).toEqual([...expected(range(0, 101), others), sampleText(3, 100)].sort(compareText))
})

it('does not serve recovered samples if the log no longer says what was deleted since', async () => {
  const world = await downgraded()
  const before = await runWithoutRecovery(world, range(100, 170), { deletes: 3 })
  expect(await run(world)).toEqual(before)
  expect(world.warnings[0]).toContain('move these blocks to the data directory')
  for (const ulid of world.disk.list('/data/promhive/recovered'))
    world.disk.rename(`/data/promhive/recovered/${ulid}`, `/data/${ulid}`)
  expect(await run(world)).toEqual(expect.arrayContaining(expected(range(99, 170))))
})

it.each(variants([5, 100, 110], 2))(
  'keeps both lives of a directory whose log was deleted to get the older version started, %i records',
  async (count) => {
    const world = await downgraded()
    for (const path of filesNamed(world, /\.log$/)) world.disk.remove(path)
    const later = range(100, 100 + count)
    await runWithoutRecovery(world, later)
    const samples = await run(world)
    expect(samples).toEqual(expect.arrayContaining(expected([99, ...later])))
    expect(expected(range(0, 100 + count))).toEqual(expect.arrayContaining(samples))
  },
)

it.each([false, true])('a crash during the recovery loses nothing, a server has run on: %s', async (hasRunOn) => {
  const world = await downgraded()
  if (hasRunOn) await runWithoutRecovery(world, [100])
  // Each attempt gets further, on what the one before has left
  for (let operations = 1; filesNamed(world, /damaged/).length > 0; operations++) {
    world.stopAfter(operations)
    await world.open().catch(() => null)
    world.crash()
  }
  expect(await run(world)).toEqual(expected(range(0, hasRunOn ? 101 : 100)))
})
