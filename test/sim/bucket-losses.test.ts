// A bucket that loses objects or is down, while retention wants to remove the local blocks.
import { describe, expect, it } from 'vitest'
import { markForDeletion } from '../../src/storage/bucket/blocks/marks.ts'
import { isPatch } from '../../src/storage/bucket/blocks/patches.ts'
import { StorageVerification } from '../../src/replication/repair/verification.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { hour } from '../support/buckets/history.ts'
import { newStore, Scraped } from '../support/buckets/scraped.ts'
import { isLong } from '../support/long-tests.ts'

describe('an empty directory that had blocks', () => {
  async function unmounted(retentionMs) {
    const server = await Scraped.server(newStore(), { retentionMs, maxBlockMs: 2 * hour })
    const { disk } = server.store
    await server.scrape(6)
    disk.rename('/bucket', '/away')
    disk.makeDirectory('/bucket')
    await server.system.crash()
    await server.scrape(2)
    expect(disk.list('/bucket')).toEqual([])
    return { server, disk }
  }

  it('counts as an outage until its disk is mounted', async () => {
    const { server, disk } = await unmounted(4 * hour)
    expect(await server.count()).toEqual([0, expect.stringContaining('Mount its disk')])
    disk.remove('/bucket')
    disk.rename('/away', '/bucket')
    await server.scrape(2)
    expect(await server.count()).toEqual([server.written])
  })

  it('is filled again after the operator has created a file in it', async () => {
    const { server, disk } = await unmounted(0)
    disk.write('/bucket/emptied', new Uint8Array(0))
    await server.scrape(1)
    await server.system.restore([])
    expect((await server.count())[0]).toBeGreaterThan(24)
  })
})

/** Both keep four windows. */
const systems = {
  server: () => Scraped.server(newStore(), { retentionMs: 8 * hour, maxBlockMs: 2 * hour }),
  hive: () => Scraped.hive(undefined, { retentionMs: 240_000, maxBlockMs: 60_000 }),
}

describe('a block in the bucket', () => {
  /** With the oldest raw block, which the storage has too. The server has already downsampled it. */
  async function uploaded(kind) {
    const server = await systems[kind]()
    await server.scrape(4)
    return { server, block: (await server.catalog()).blocks.find(({ resolutionMs }) => resolutionMs === 0) }
  }

  it.each([
    ['server', '/chunks/000001'],
    ['server', '/meta.json'],
    ['server', ''],
    ...(isLong ? [['hive', '/index']] : []),
  ])('is uploaded again by a %s if ULID%s is removed', async (kind, path) => {
    const { server, block } = await uploaded(kind)
    const [local] = blockNames(server.node.disk, '/data')
    server.store.disk.remove(`/bucket/${block.ulid}${path}`)
    const verification = new StorageVerification(server.node.storage.workers, null, server.node.history.repair)
    for (verification.handle('start'); verification.handle('status').isRunning;)
      await server.system.world.clock.advance(100)
    expect(verification.handle('status').losses.join()).toContain('the bucket has lost samples')
    await server.scrape(8)
    expect(blockNames(server.node.disk, '/data')).not.toContain(local)
    expect(await server.count()).toEqual([server.written])
    expect(await server.run(server.node.history.repair())).toEqual([])
    // Thanos would not see a patch
    expect(
      (await server.catalog()).blocks.filter(({ ulid, resolutionMs }) => resolutionMs === 0 && isPatch(ulid)),
    ).toEqual([])
  })

  it('is uploaded again if it is lost during an outage that outlasts the retention', async () => {
    const { server, block } = await uploaded('server')
    server.store.isAway = true
    server.store.disk.remove(`/bucket/${block.ulid}`)
    await server.scrape(5)
    server.store.isAway = false
    await server.system.crash()
    await server.scrape(2)
    expect(await server.count()).toEqual([server.written])
  })

  it('is not uploaded again if it was marked, and its local blocks expire', async () => {
    const { server, block } = await uploaded('server')
    await markForDeletion(server.store.bucket, block.ulid, 'wrong data', server.nowMs)
    await server.scrape(0.5)
    server.store.disk.remove(`/bucket/${block.ulid}`)
    await server.scrape(5)
    expect(await server.count()).toEqual([server.written - block.samples / 2])
  })

  it('is downsampled again only once an hour while its points are marked', async () => {
    const { server } = await uploaded('server')
    const { ulid } = (await server.catalog()).blocks.find(({ resolutionMs }) => resolutionMs > 0)
    await markForDeletion(server.store.bucket, ulid, 'wrong data', server.nowMs)
    await server.scrape(0.5)
    expect(server.system.log.filter((line) => line.includes('is downsampled'))).toHaveLength(2)
  })
})
