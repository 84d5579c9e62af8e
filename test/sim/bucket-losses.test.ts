// A bucket that loses objects or is down, while retention wants to remove the local blocks.
import { describe, expect, it } from 'vitest'
import { hour } from '../support/buckets/history.ts'
import { newStore, Scraped } from '../support/buckets/scraped.ts'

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
