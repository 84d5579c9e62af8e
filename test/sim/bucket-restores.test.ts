// A storage that has missed a deletion loses only restored samples, and one that has all samples of its bucket does
// without the bucket.
import { describe, expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { releaseLabels } from '../../src/cli/tool/bucket-release.ts'
import { uploadDirectory } from '../../src/cli/tool/bucket-upload.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { newStore, Scraped } from '../support/buckets/scraped.ts'
import { deleteSeries, reloadLabels, restore } from '../support/buckets/servers.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const restoredDisk = async (server) => restore(simulatedDisk(seededRng(3)), await server.system.snapshot())
const copiedDisk = (server) => server.node.disk.copy(seededRng(3))

/** A stopped server that has deleted its four samples of `b`, and a disk that still has them. */
async function deletedAfter(diskOf) {
  const server = await Scraped.server(newStore())
  await server.scrape(1)
  const disk = await diskOf(server)
  await server.delete('b')
  await server.system.stop()

  const deletedUntil = server.nowMs / 1000 - 60
  return { server, disk, count: () => server.countOf(`b[30d] @ ${deletedUntil}`) }
}

describe.each(['up', 'down'])('a restore while the bucket is %s', (state) => {
  it.each([
    { name: 'deletes the restored samples without a notice', backfilled: 0 },
    { name: 'keeps a backfilled sample, with a notice', backfilled: 1 },
  ])('$name', async ({ backfilled }) => {
    const { server, disk, count } = await deletedAfter(restoredDisk)
    if (backfilled > 0) writeBlock(disk, '/data', [{ labels: { __name__: 'b' }, samples: [[server.startMs + 1, 2]] }])

    server.store.isAway = state === 'down'
    await server.system.rollBack(disk)
    server.store.isAway = false
    await server.scrape(0.5)
    expect(await count()).toEqual([backfilled])
    expect(server.store.notices.size).toBe(backfilled)

    // The bucket alone has the same samples
    await server.scrape(3)
    await server.system.restore([])
    expect((await count())[0]).toBe(backfilled)
  })
})

it('a copied disk keeps its samples until the request of the notice is sent', async () => {
  const { server, disk, count } = await deletedAfter(copiedDisk)
  await server.system.rollBack(disk)
  await server.scrape(0.5)
  await server.delete('a')
  expect(await count()).toEqual([4])

  const [[request]] = server.store.notices.values()
  expect(server.system.log.join()).toContain(request)
  const form = new URL(request.split("'")[1]).searchParams
  expect(form.get('match[]')).toBe('{__name__="b"}')

  const timeOf = (name) => Math.round(form.get(name) * 1000)
  await deleteSeries(server.system.world, server.node, [equals('__name__', 'b')], timeOf('start'), timeOf('end'))
  expect(await count()).toEqual([0])
  expect(server.store.notices.size).toBe(0)
})

it.each([
  { name: 'do without it if all its samples are local', localSamples: 2 },
  { name: 'fail without it if it has one more sample', localSamples: 1 },
])('after an upload that ends in the present window, rules $name', async ({ localSamples }) => {
  const server = await Scraped.server(newStore())
  await server.system.stop()
  const samples = [120_000, 60_000].map((ageMs) => [server.nowMs - ageMs, 1])
  const rowsOf = (length) => [{ labels: { __name__: 'a' }, samples: samples.slice(-length) }]
  writeBlock(server.node.disk, '/data', rowsOf(localSamples))
  writeBlock(server.store.disk, '/upload', rowsOf(2))

  const progress = Object.assign(() => {}, { end() {} })
  await server.runTool((bucket, flags, print) => uploadDirectory(bucket, '/upload', flags, { print, progress }), {
    label: server.store.labels,
  })
  await server.system.start()
  await server.system.world.clock.advance(15_000)
  server.store.isAway = true
  await server.system.crash()

  const outcome = await server.ruleCount('a').catch(({ message }) => [message])
  if (localSamples === 2) expect(outcome).toEqual([2])
  else expect(outcome.join()).toContain('partial response')
})

it('a restored hive repeats its own deletion, but not that of the server that had its labels before', async () => {
  const former = await Scraped.server(newStore())
  await former.scrape(1)
  await former.delete('a')
  await former.system.stop()

  const server = await Scraped.server(former.store.sharedWith({ cluster: 'new' }))
  await server.scrape(1.5)
  const disk = await restoredDisk(server)
  const backedUp = server.written

  await server.runTool(releaseLabels, { label: former.store.labels })
  await reloadLabels(server.system, former.store.labels)
  await server.scrape(1)
  await server.delete('b')
  await server.run(server.store.deleteInRestoredBlocks({ disk, clock: server.system.world.clock }))

  // Without the bucket, the start deletes nothing more
  server.system.hasBucket = false
  await server.system.rollBack(disk)
  expect({ a: await server.localCount('a'), b: await server.localCount('b') }).toEqual({ a: backedUp, b: 0 })
})
