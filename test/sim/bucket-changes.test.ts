// A deletion applies only to the bucket that it was made for.
import { expect, it } from 'vitest'
import { purgeBucket } from '../../src/cli/tool/bucket-purge.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { replaceFile } from '../../src/core/ports/disk.ts'
import { ulidFrom } from '../../src/storage/tsdb/block/ulid.ts'
import { HiveBucket } from '../support/hive/bucket.ts'
import { hour } from '../support/buckets/history.ts'
import { aged, Scraped } from '../support/buckets/scraped.ts'

const archived = 3
const notices = ({ notices: all }) => [...all].flatMap(([text, details]) => (/before this/.test(text) ? details : []))
const offer = [expect.stringContaining('delete_series?match[]=%7B__name__%3D%22b%22%7D')]

/** Another bucket, in which a sidecar has left samples of `b` under the server's labels. */
async function archiveFor(server) {
  const store = new HiveBucket([], server.store.everyMs, '/bucket2')
  const samples = Array.from({ length: archived }, (_, i) => [server.nowMs - 100 * hour + i, 1])
  await store.archive([{ labels: { __name__: 'b', job: 'test' }, samples }])
  return store
}

async function attach(server, store) {
  server.store = Object.assign(server.system, { store, hasBucket: true }).store
  await server.system.restart()
  await server.system.world.clock.advance(3 * store.everyMs)
}

it.each([
  ['server', 'no bucket'],
  ['server', 'another bucket'],
  ['hive', 'no bucket'],
])('a %s that has deleted with %s only offers the request', async (kind, before) => {
  const server = await Scraped[kind]()
  if (before === 'no bucket') await Object.assign(server.system, { hasBucket: false }).restore([])
  await server.scrape(0.5)
  await server.delete('b')

  await attach(server, await archiveFor(server))
  expect([await server.count('b'), notices(server.store)]).toEqual([[archived], offer])
  expect(await server.runTool(purgeBucket, { dryRun: true })).toBe('0 blocks would be purged')

  await server.delete('b')
  expect([await server.count('b'), notices(server.store)]).toEqual([[0], []])
})

it('there is no notice for an empty bucket, nor after uploads to it', async () => {
  const server = await aged()
  await server.delete('b')
  await attach(server, new HiveBucket([], server.store.everyMs, '/bucket2'))
  await attach(server, server.store)
  expect((await server.catalog()).blocks).not.toEqual([])
  expect([await server.count('b'), notices(server.store)]).toEqual([[0], []])
})

it('a deletion that its bucket has missed reaches it on the way back', async () => {
  const server = await aged()
  const first = Object.assign(server.store, { isAway: true })
  await expect(server.delete('b')).rejects.toThrow('only when it is back')
  await attach(server, await archiveFor(server))
  await server.delete('b')

  await attach(server, Object.assign(first, { isAway: false }))
  expect([await server.count('b'), (await server.catalog()).deletions.length]).toEqual([[0], 1])
})

it('deletions stay in force in a bucket that gets another name', async () => {
  const server = await aged()
  await server.delete('b')
  await server.system.stop()
  const { disk, everyMs } = server.store
  disk.rename('/bucket', '/bucket2')
  await attach(server, Object.assign(new HiveBucket([], everyMs, '/bucket2'), { disk }))
  expect([await server.count('a'), await server.count('b'), notices(server.store)]).toEqual([[server.written], [0], []])
})

it('a request of release 0.7 is for the last bucket before the upgrade', async () => {
  const server = await aged()
  const first = server.store
  await Object.assign(server.system, { hasBucket: false }).restart()
  const { disk, storage } = server.node
  const path = '/data/promhive/history/servers.json'
  const { used: _, ...older } = JSON.parse(Buffer.from(disk.read(path)).toString())
  replaceFile(disk, path, Buffer.from(JSON.stringify(older)))
  const range = { startMs: 0, endMs: server.nowMs }
  const request = { ...range, id: ulidFrom(server.nowMs, 'older'), ofAllServers: false }
  await server.run(storage.appender.appendDeletion({ ...range, matchers: [equals('__name__', 'b')], request }))

  await attach(server, await archiveFor(server))
  await attach(server, server.store)
  expect(await server.count('b')).toEqual([archived])
  await attach(server, first)
  expect(await server.count('b')).toEqual([0])
})
