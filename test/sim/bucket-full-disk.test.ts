// An outage of the bucket that lasts until the disks are full.
import { expect, it } from 'vitest'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { hour } from '../support/buckets/history.ts'
import { newStore, Scraped } from '../support/buckets/scraped.ts'
import { variants } from '../support/long-tests.ts'

const retentionBytes = 1e6
const systems = {
  server: () => Scraped.server(newStore(), { retentionBytes, maxBlockMs: 2 * hour }),
  hive: () => Scraped.hive(undefined, { retentionBytes, maxBlockMs: 60_000 }),
}

it.each(variants(['server', 'hive']))('a %s recovers by itself', { timeout: 600_000 }, async (kind) => {
  const server = await systems[kind]()
  // Long names make blocks of 200 kB per window
  server.names = ['a', ...Array.from({ length: 400 }, (_, i) => `s${i}`.padEnd(250, 'x'))]
  // New samples take any space that the server frees, unless it keeps room for uploads
  server.burst = 5
  server.store.isAway = true
  for (const [i, { disk }] of server.system.nodes.entries()) {
    const totalBytes = 2.5e6 + i * 2e5
    const space = disk.space.bind(disk)
    disk.setFree(totalBytes)
    disk.space = () => ({ ...space(), totalBytes })
  }
  let refused = 0
  for (let i = 0; i < 100 && refused < 8; i++) await server.scrape(1, () => refused++)
  expect(refused).toBeGreaterThanOrEqual(8)
  const oldest = server.system.nodes.map(({ disk }) => blockNames(disk, '/data')[0])
  server.store.isAway = false
  await server.scrape(7, () => {})
  await server.scrape(2)
  for (const { disk } of server.system.nodes) {
    expect(oldest).not.toContain(blockNames(disk, '/data')[0])
    disk.setFree(1e9) // for the indexes of all time
  }
  expect(await server.count()).toEqual([server.written])
})
