// Deletions and late samples in a bucket, through queries, compaction and the tools.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { purgeBucket } from '../../../../src/cli/tool/bucket-purge.ts'
import { uploadDirectory } from '../../../../src/cli/tool/bucket-upload.ts'
import { isPatch, withPatches } from '../../../../src/storage/bucket/blocks/patches.ts'
import { CatalogReader, stayingBlocks } from '../../../../src/storage/bucket/catalog.ts'
import { deletedIn, putDeletion } from '../../../../src/storage/bucket/deletions.ts'
import { Maintenance } from '../../../../src/storage/bucket/maintenance.ts'
import { overlaps } from '../../../../src/storage/bucket/overview.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import { nodeClock } from '../../../../src/core/ports/node/clock.ts'
import { newCompaction } from '../../../../src/storage/tsdb/block/meta.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../../src/storage/tsdb/block/reader.ts'
import { hour } from '../../../support/buckets/history.ts'
import { differences, histogramOf, outside, QueryWorld, truth, within } from '../../../support/buckets/queries.ts'
import { writeBlock } from '../../../support/tsdb/blocks.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'

const minute = 60_000
const own = ['cluster', 'eu', 'replica', 'a']
const counter = (name, valueOf = (i) => i % 150) => ({
  labels: { __name__: 'x', name },
  samples: Array.from({ length: 240 }, (_, i) => [i * minute + 7, valueOf(i)]),
})
const [kept, gone, late] = ['kept', 'gone', 'late'].map((name) => counter(name))
const deletion = {
  id: 'one',
  bucket: '/bucket',
  owner: own,
  ofAllServers: false,
  matchers: [equals('name', 'gone')],
  startMs: hour,
  endMs: 2 * hour - 1,
}
const hours = { startMs: hour, endMs: 4 * hour, stepMs: hour }
const counts = 'count_over_time(x[1h])'

class World extends QueryWorld {
  async opened() {
    const bucket = withPatches(this.bucket)
    const clock = nodeClock()
    return {
      bucket,
      catalog: await new CatalogReader(bucket, clock).read(),
      ports: { disk: this.disk, clock, temporary: '/tmp' },
    }
  }

  async purge(flags = {}) {
    const lines = []
    expect(await purgeBucket(await this.opened(), flags, (line) => lines.push(line)), lines.join()).toBe(0)
    return lines.at(-1)
  }

  ship(rows, deletions = [], startMs = 0, endMs = 4 * hour) {
    this.disk.makeDirectory('/collected')
    const { ulid } = writeBlock(this.disk, '/collected', rows)
    return this.history.ship({ startMs, endMs, directory: '/collected', parts: [ulid], deletions })
  }

  /** Returns the resolutions of the blocks of the first hours. */
  async compact() {
    const { bucket, ports } = await this.opened()
    const maintenance = new Maintenance(
      { compacts: 'on' },
      { ...ports, bucket, logger: silentLogger, directory: '/compacting' },
    )
    while (await maintenance.run((await this.opened()).catalog, own));
    const { blocks } = (await this.opened()).catalog
    expect(overlaps(blocks)).toEqual([])
    return blocks
      .filter(({ minTime }) => minTime < 4 * hour)
      .map(({ ulid, resolutionMs }) => `${resolutionMs / minute}m${isPatch(ulid) ? ' patch' : ''}`)
      .sort()
  }

  async expectSame(all, query = counts) {
    await this.history.list()
    for (const resolution of [undefined, 'auto']) {
      const { answer, warnings } = await this.query(query, hours, { bucket: { resolution }, rawSamplesMax: Infinity })
      expect([...warnings, ...differences(answer, truth(all, query, hours))]).toEqual([])
    }
  }
}

it.each([
  ['samples', 0, gone],
  ['points', 5 * minute, gone],
  ['points of histograms', 5 * minute, counter('gone', (i) => histogramOf(i + 1))],
])('a deletion hides %s, and a purge removes them', async (_, resolutionMs, series) => {
  const world = new World()
  await world.upload('eu a', [series, kept], 0, 4 * hour, resolutionMs)
  await putDeletion(world.bucket, deletion)
  const left = [kept, ...outside([series], hour, 2 * hour)]
  await world.expectSame(left)
  const growth = async () => (await world.query('increase(x[3h])', hours)).answer
  const before = await growth()
  const { entries } = (await world.opened()).catalog
  expect(await world.purge({ dryRun: true })).toBe('1 block would be purged')
  expect((await world.opened()).catalog.entries).toEqual(entries)
  expect(await world.purge()).toMatch(/^1 block purged/)
  expect(await world.purge()).toMatch(/^0 blocks purged/)
  await world.bucket.remove('promhive/deletions/one.json')
  await world.expectSame(left)
  expect(differences(await growth(), before, 0.05)).toEqual([])
})

it.each([false, true])(
  'other servers lose samples only with the setting, and a partner does not bring them back: %s',
  async (ofAllServers) => {
    const world = new World()
    for (const server of ['eu a', 'eu b', 'us a']) await world.upload(server, [gone], 0, 4 * hour)
    await putDeletion(world.bucket, { ...deletion, ofAllServers })
    const other = [{ ...gone, labels: { ...gone.labels, cluster: 'us' } }]
    await world.expectSame([
      ...outside([gone], hour, 2 * hour),
      ...(ofAllServers ? outside(other, hour, 2 * hour) : other),
    ])
    expect(await world.purge()).toMatch(/^1 block/)
    expect(await world.purge({ 'history.deleteOtherServers': true })).toMatch(ofAllServers ? /^2 blocks/ : /^0 blocks/)
  },
)

it('samples that are written after a deletion stay, also through compaction and a purge', async () => {
  const world = new World()
  await world.upload('eu a', [gone], 0, 4 * hour)
  await putDeletion(world.bucket, deletion)
  const corrected = [counter('gone', (i) => (i >= 60 && i < 120 ? -1 : i % 150))]
  expect(await world.ship(corrected, [deletion])).toMatchObject({ isCovered: true })
  expect(await world.compact()).toEqual(['0m', '0m patch'])
  await world.expectSame(corrected, 'sum_over_time(x[1h])')
  await world.purge()
  expect(await world.compact()).toEqual(['0m'])
  await world.expectSame(corrected, 'sum_over_time(x[1h])')
})

it.each([
  [
    [0, 5 * minute],
    ['0m', '5m'],
  ],
  [[5 * minute], ['0m patch', '5m', '5m patch']],
])('late samples join blocks of the resolutions %j, and hide none of them', async (resolutions, blocks) => {
  // Without raw samples, the patch also has the rest of a window that a point has only in part
  const gapMs = (resolutions.includes(0) ? 60 : 62) * minute
  const world = new World()
  for (const resolutionMs of resolutions)
    await world.upload('eu a', [kept, ...outside([gone], gapMs, 2 * hour)], 0, 4 * hour, resolutionMs)
  await world.upload('eu a', [{ ...kept, samples: [[50 * hour, 1]] }], 50 * hour, 52 * hour)
  expect(await world.ship([gone, late])).toEqual({ isCovered: false, source: expect.any(Number) })
  expect(world.disk.list('/bucket/promhive/patches')).toHaveLength(1)
  await world.expectSame([kept, gone, late])
  expect(await world.ship([gone, kept, late])).toEqual({ isCovered: true, source: null })
  expect(await world.compact()).toEqual(blocks)
  await world.expectSame([kept, gone, late])
})

it.each([
  [3.5, ['0m']],
  [1.5, ['0m', '0m patch']],
])('a patch is merged into a block of %d hours only if it stays within its windows', async (length, blocks) => {
  const world = new World()
  await world.upload('eu a', [kept], minute, length * hour)
  await world.ship([kept, late])
  expect(await world.compact()).toEqual(blocks)
  await world.expectSame([kept, late])
})

it('local samples win over the points that were made of them', async () => {
  const world = new World()
  await world.upload('eu a', [kept], 0, 4 * hour, 5 * minute)
  world.local = [kept]
  for (const query of ['x', 'rate(x[7m] offset 2m)', counts]) await world.expectSame([kept], query)
})

it('`bucket upload` joins overlapping blocks, applies tombstones, and resumes', async () => {
  const world = new World()
  const { disk, bucket } = world
  disk.makeDirectory('/old')
  for (const series of [kept, gone])
    for (const startMs of [0, 2 * hour]) {
      const { ulid } = writeBlock(disk, '/old', within([series], startMs, startMs + 2 * hour), {
        ulid: ulidFrom(startMs, series.labels.name),
      })
      BlockReader.open(disk, new PageCache(0), `/old/${ulid}`).delete(
        deletion.matchers,
        deletion.startMs,
        deletion.endMs,
      )
    }
  const lines = []
  const shares = []
  const io = { print: (line) => lines.push(line), progress: (done, total) => shares.push(done / total) }
  const upload = async (label = { cluster: '"eu"', replica: 'a' }, from = '/old') =>
    uploadDirectory(await world.opened(), from, { label }, io)
  await expect(upload({})).rejects.toThrow('--label')
  await expect(upload(undefined, '/blocks')).rejects.toThrow('has no blocks')
  const put = bucket.put.bind(bucket)
  let puts = 0
  bucket.put = (...args) => (++puts === 5 ? Promise.reject(new Error('cut off')) : put(...args))
  await expect(upload()).rejects.toThrow('cut off')
  await upload()
  await upload()
  expect(lines.map((line) => line.slice(0, 13))).toEqual(['2 of 4 blocks', '0 of 4 blocks'])
  expect([puts, shares.at(-1), disk.list('/bucket').length, disk.list('/old').length]).toEqual([8, 1, 2, 4])
  await world.expectSame([kept, ...outside([gone], hour, 2 * hour)])
})

it.each(['chunks/000001', 'index'])('`bucket upload` continues after a block with a damaged %s', async (file) => {
  const world = new World()
  const { disk } = world
  disk.makeDirectory('/old')
  const [damaged] = [0, 2 * hour].map((minTime) => {
    const maxTime = minTime + 2 * hour
    return writeBlock(disk, '/old', within([kept], minTime, maxTime), { minTime, maxTime }).ulid
  })
  disk.write(`/old/${damaged}/${file}`, disk.read(`/old/${damaged}/${file}`).fill(0, 20))

  const lines = []
  const io = { print: (line) => lines.push(line), progress: () => {} }
  const uploading = uploadDirectory(await world.opened(), '/old', { label: { cluster: 'eu', replica: 'a' } }, io)
  await expect(uploading).rejects.toThrow(damaged)
  expect(lines).toEqual([expect.stringContaining('1 of 2 blocks uploaded')])
  await world.expectSame(within([kept], 2 * hour, 4 * hour))
})

it.each(['purge', 'comparison'])('a %s marks the damaged block that it meets', async (job) => {
  const world = new World()
  await world.upload('eu a', [gone], 0, 4 * hour)
  const [ulid] = world.disk.list('/bucket')
  const path = `/bucket/${ulid}/chunks/000001`
  world.disk.write(path, world.disk.read(path).fill(0, 20))
  await putDeletion(world.bucket, deletion)

  if (job === 'purge') expect(await purgeBucket(await world.opened(), {}, () => {})).toBe(1)
  else await world.ship([gone])
  expect((await world.opened()).catalog.damaged.map(({ block }) => block.ulid)).toEqual([ulid])
})

it('`bucket upload --dry-run` changes nothing, and points out labels that the bucket does not know', async () => {
  const world = new World()
  world.disk.makeDirectory('/old')
  writeBlock(world.disk, '/old', [gone])
  const upload = async (label, dryRun) => {
    const lines = []
    await uploadDirectory(
      await world.opened(),
      '/old',
      { label, dryRun },
      { print: (line) => lines.push(line), progress: () => {} },
    )
    return lines
  }
  const label = { cluster: 'eu', replica: 'a' }
  expect(await upload(label, true)).toEqual([expect.stringContaining('1 of 1 blocks would be uploaded')])
  await expect(upload({ '{cluster': '"eu"}' }, false)).rejects.toThrow('one --label=NAME=VALUE for each label')
  expect(world.disk.list('/bucket')).toEqual([])
  await upload(label, false)
  expect(await upload(label, true)).toEqual([expect.stringContaining('0 of 1 blocks would be uploaded')])
  expect((await upload({ cluster: 'eu' }, true))[1]).toContain(
    'a new server: the bucket has {cluster="eu", replica="a"}',
  )
  expect(world.disk.list('/bucket')).toHaveLength(1)
})

it('`bucket upload` names the deletions that also apply to its samples', async () => {
  const world = new World()
  world.disk.makeDirectory('/old')
  writeBlock(world.disk, '/old', [gone])
  const others = [
    { id: 'later', startMs: 5 * hour, endMs: 6 * hour },
    { id: 'foreign', owner: ['cluster', 'us'] },
  ]
  for (const change of [{}, ...others]) await putDeletion(world.bucket, { ...deletion, ...change })
  const lines = []
  const io = { print: (line) => lines.push(line), progress: () => {} }
  await uploadDirectory(await world.opened(), '/old', { label: { cluster: 'eu', replica: 'a' } }, io)
  await world.expectSame(outside([gone], hour, 2 * hour))
  expect(lines.slice(1)).toEqual([expect.stringContaining('promhive/deletions/one.json')])
})

it('purged blocks that listed no sources do not replace each other', async () => {
  const world = new World()
  for (const minTime of [0, 2 * hour]) {
    const maxTime = minTime + 2 * hour
    const compaction = { ...newCompaction(''), sources: [] }
    await world.put(
      within([gone, kept], minTime, maxTime),
      { cluster: 'eu', replica: 'a' },
      { minTime, maxTime, compaction },
    )
  }
  await putDeletion(world.bucket, { ...deletion, startMs: 0, endMs: 4 * hour })
  await world.purge()
  expect(stayingBlocks((await world.opened()).catalog.entries)).toHaveLength(2)
})

/** A raw block after the others, so that these are downsampled to hours. */
async function endHistory(world) {
  for (const startMs of [400 * hour, 500 * hour])
    await world.upload('eu a', [{ ...kept, samples: [[startMs, 1]] }], startMs, startMs + 2 * hour)
  await world.compact()
}

it.each([1, 20])(
  'samples every %i minutes that replace deleted hours all count once they are downsampled',
  async (minutes) => {
    const world = new World()
    const all = { ...deletion, startMs: 0, endMs: 4 * hour - 1 }
    const corrected = [kept, { ...gone, samples: gone.samples.filter((_, i) => i % minutes === 0) }]
    await world.upload('eu a', [gone, kept], 0, 4 * hour)
    await putDeletion(world.bucket, all)
    for (const startMs of [0, 2 * hour]) await world.ship(corrected, [all], startMs, startMs + 2 * hour)
    await endHistory(world)
    await world.expectSame(corrected)
  },
)

it('the points of a window that was uploaded after a deletion all count', async () => {
  const world = new World()
  const short = { ...deletion, startMs: 62 * minute, endMs: 63 * minute - 1 }
  const left = outside([gone], 62 * minute, 63 * minute)
  await putDeletion(world.bucket, short)
  await world.ship(left, [short])
  await endHistory(world)
  await world.expectSame(left)
})

it.each([
  ['no samples', 119, 120, []],
  ['a deleted patch', 100, 120, [{ startMs: hour, endMs: 3 * hour - 1 }]],
  ['a deleted sample', 70, 72, [{ startMs: hour, endMs: 2 * hour - 1 }]],
])('points of merged patches with %s between their exemptions', (_, end, start, deleted) => {
  const exemptions = [
    { id: 'one', startMs: 0, endMs: end * minute + 7 },
    { id: 'one', startMs: start * minute + 7, endMs: 4 * hour },
  ]
  const block = { labels: own, minTime: 0, maxTime: 4 * hour, resolutionMs: hour, exemptions }
  expect(deletedIn(block, [{ ...deletion, endMs: 4 * hour }])(['name', 'gone'])).toEqual(deleted)
})
