import { expect, it } from 'vitest'
import { HiveShipping, uploadDelayFraction } from '../../../../src/replication/bucket/hive-shipping.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { CatalogReader } from '../../../../src/storage/bucket/catalog.ts'
import { DirectoryBucket } from '../../../../src/storage/bucket/clients/directory.ts'
import { blockNames } from '../../../../src/storage/tsdb/block/directory.ts'
import { History, waitingDirectory } from '../../../../src/storage/bucket/history.ts'
import { makeDurableDirectory } from '../../../../src/core/ports/disk.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { HistoryWorld, hour, readText, shippingOf } from '../../../support/buckets/history.ts'
import { writeBlock } from '../../../support/tsdb/blocks.ts'

const identity = { externalLabels: ['cluster', 'eu'], replicaLabels: [] }
const rangeMs = 2 * hour
const series = ['a', 'b']
/** Windows with samples: there are none between the second and the fourth. */
const windows = [1, 2, 4, 5, 6]
const nowMs = 8 * rangeMs

/** A hive whose nodes all can collect every window, and its bucket. */
class Hive {
  clock = simulatedClock(nowMs)
  bucketDisk = simulatedDisk(seededRng(1))
  bucket = new DirectoryBucket(this.bucketDisk, '/bucket')
  collected = []
  /** The node whose work it is to upload; null: all believe that it is theirs. */
  owner = null
  constructor() {
    makeDurableDirectory(this.bucketDisk, '/bucket')
  }

  node(node, disk = simulatedDisk(seededRng(9))) {
    const { bucket, clock } = this
    const options = {
      directory: '/history',
      cacheBytes: 1e9,
      listEveryMs: 1e12,
      identity,
      maintenance: { compacts: 'on' },
      node,
    }
    const history = new History(options, { bucket, disk, clock, logger: silentLogger })
    const uploads = shippingOf(history, { disk, clock }, rangeMs, () => ({
      dueUntilMs: () => clock.nowMs() - rangeMs * uploadDelayFraction,
      survey: async () => ({
        local: [],
        uncut: [],
        heads: { startMs: windows[0] * rangeMs + 5, endMs: clock.nowMs() },
        leavingUntilMs: -Infinity,
      }),
      collect: async ({ startMs, endMs }, directory) => {
        this.collected.push(`${node}:${startMs / rangeMs}`)
        if (!windows.includes(startMs / rangeMs)) return []
        disk.remove(directory)
        return series.map((name) => {
          makeDurableDirectory(disk, `${directory}/${name}`)
          const ulid = ulidFrom(endMs, name)
          // a node gives its blocks as they are, and one may be longer than the window
          const samples = [
            [startMs + 5, 1],
            [endMs + 5, 1],
          ]
          writeBlock(disk, `${directory}/${name}`, [{ labels: { __name__: name }, samples }], {
            ulid,
            minTime: startMs,
            maxTime: endMs + 10,
          })
          return `${name}/${ulid}`
        })
      },
    }))
    const shipping = new HiveShipping({
      clock,
      shipping: uploads,
      isOwn: () => this.owner === null || this.owner === node,
      rank: () => Number(node),
      uploadedUntilMs: () => history.status().uploadedUntilMs,
    })
    const run = async () => {
      await history.list()
      await history.upload()
      if (await shipping.isAtWork()) await uploads.run()
    }
    return {
      history,
      disk,
      shipping,
      run: () => this.finish(run()),
      waiting: () => uploads.waiting(),
    }
  }

  async finish(work) {
    let ended = false
    work.catch(() => {}).finally(() => (ended = true))
    while (!ended) await this.clock.advance(1)
    return work
  }

  async samples() {
    const reader = await new HistoryWorld(undefined, this.bucket).reader(identity, this.clock.nowMs())
    return (await readText(reader, { matchers: [{ name: '__name__', kind: '=~', value: '.+' }] })).series
  }

  catalog() {
    return new CatalogReader(this.bucket, this.clock).read()
  }
}
const samples = windows.map((window) => `${window * rangeMs + 5}:1`).join(' ')
const all = Object.fromEntries(series.map((name) => [name, samples]))

it('uploads every window that is over as one block, oldest first', async () => {
  const hive = new Hive()
  const { run, waiting } = hive.node('1')
  await run()
  expect(hive.collected).toEqual(['1:1', '1:2', '1:3', '1:4', '1:5', '1:6'])
  expect(await hive.samples()).toEqual(all)
  const { entries } = await hive.catalog()
  expect(entries.map(({ block }) => [block.minTime / rangeMs, block.maxTime / rangeMs])).toEqual(
    windows.map((n) => [n, n + 1]),
  )
  // the next one is due when it has been over for a while
  expect(waiting()).toEqual([])
  hive.clock.jumpWall(rangeMs * 0.6)
  expect(waiting()).toEqual([{ startMs: 7 * rangeMs, endMs: 8 * rangeMs }])
  // another node goes on there, and then compares the earlier windows, because it has no record of them
  await hive.node('2').run()
  expect(hive.collected.slice(6)).toEqual(['2:7', '2:6', '2:5', '2:4', '2:3', '2:2', '2:1'])
  expect((await hive.catalog()).entries).toEqual(entries)
})

it('two nodes that do the same at once do no harm', async () => {
  const hive = new Hive()
  // uploads take a while, so that neither sees the other's block before it begins
  const put = hive.bucket.put.bind(hive.bucket)
  hive.bucket.put = (...args) => hive.clock.sleep(10).then(() => put(...args))
  const nodes = ['1', '2'].map((name) => hive.node(name))
  await Promise.all(nodes.map(({ run }) => run()))
  const uploaded = await hive.catalog()
  expect(uploaded.entries.length).toBeGreaterThan(windows.length)
  expect(uploaded.blocks).toHaveLength(windows.length)
  expect(await hive.samples()).toEqual(all)
  for (let round = 0; round < 4; round++) {
    await hive.finish(Promise.all(nodes.map(({ history }) => history.list().then(() => history.compact()))))
    expect(await hive.samples()).toEqual(all)
    hive.clock.jumpWall(49 * hour)
  }
  // windows 1 to 3 and 4 to 7 are eight hours each, of which the newest block is left alone
  const { entries, blocks } = await hive.catalog()
  expect(entries).toHaveLength(blocks.length)
  expect(blocks.length).toBeLessThan(windows.length)
})

it('another node goes on when one dies at any step', { timeout: 60_000 }, async () => {
  const whole = new Hive()
  const before = whole.bucketDisk.operations
  await whole.node('1').run()
  const operations = whole.bucketDisk.operations - before
  expect(operations).toBeGreaterThan(50)
  for (let at = 1; at < operations; at += 7) {
    const hive = new Hive()
    const first = hive.node('1')
    hive.bucketDisk.stopAt(hive.bucketDisk.operations + at)
    await first.run().catch(() => {})
    hive.bucketDisk.crash()
    await hive.node('2').run()
    expect(await hive.samples()).toEqual(all)
    // what the first one has begun is tidied away when it is back
    const again = hive.node('1', first.disk)
    await hive.finish(again.history.drop())
    const { partial, problems, entries } = await hive.catalog()
    expect({ partial, problems, blocks: entries.length }).toEqual({ partial: [], problems: [], blocks: windows.length })
    expect(blockNames(first.disk, waitingDirectory('/history'))).toEqual([])
  }
})

it('a node stands in for one that does not upload, until that one does', async () => {
  const hive = new Hive()
  hive.owner = '1'
  const [owner, second, third] = ['1', '2', '3'].map((name) => hive.node(name))
  const minute = 60_000
  for (const node of [second, third]) await node.run()
  expect(hive.collected).toEqual([])
  hive.clock.jumpWall(51 * minute)
  for (const node of [second, third]) await node.run()
  expect(new Set(hive.collected.map((one) => one[0]))).toEqual(new Set('2'))
  expect(await hive.samples()).toEqual(all)
  // it goes on at once
  hive.clock.jumpWall(rangeMs)
  await second.run()
  expect(hive.collected.at(-1)).toBe('2:7')
  // the owner uploads again
  hive.clock.jumpWall(rangeMs)
  windows.push(8)
  await owner.run()
  windows.pop()
  expect(hive.collected).toContain('1:8')
  await hive.finish(second.history.list())
  expect([await second.shipping.isAtWork(), await owner.shipping.isAtWork()]).toEqual([false, true])
})
