// A hive is founded on the directories that a migration, or a server with a bucket, has left.
import { mkdirSync, rmSync, statfsSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { backfill, bucketOf, nodeOf, oldMs } from '../support/buckets/processes.ts'
import { ManagedHive } from '../support/hive/managed-hive.ts'
import { hourMs, launcher, onDiskOf, waitMs } from '../support/hive/real-hive.ts'
import { canMount } from '../support/machines/namespace-rights.ts'
import { natsMissing } from '../support/nats/server.ts'
import { until } from '../support/processes.ts'
import { writeBlock, xorChunks } from '../support/tsdb/blocks.ts'

/** Writes 38 MB of blocks, and returns the number of their samples. */
function writeHistory(directory: string): number {
  const [blocks, series, samples] = [10, 150, 3_400]
  mkdirSync(directory)
  for (let block = 0; block < blocks; block++) {
    const minTime = oldMs - block * 2 * hourMs
    const chunks = xorChunks(Array.from({ length: samples }, (_, i) => [minTime + i * 2_000, 2 + Math.sin(i)]))
    const rows = Array.from({ length: series }, (_, id) => ({
      labels: { __name__: 'old', id: `${id}` },
      samples: [],
      chunks,
    }))
    writeBlock(nodeDisk(), directory, rows, { minTime, maxTime: minTime + 2 * hourMs })
  }
  return blocks * series * samples
}

describe.skipIf(natsMissing)(`a founder ${natsMissing}`, { timeout: 3 * waitMs }, () => {
  it.skipIf(!canMount()).each([
    { shards: 1, waiting: 'Blocks are not merged' },
    { shards: 8, waiting: 'a waits for disk space' },
  ])('with $shards shards does not fill a disk whose blocks have other links', async ({ shards, waiting }) => {
    const linked = 'cp -r "$0/../old" "$0" && cp -al "$0"/old/* "$0" && exec "$@"'
    const hive = new ManagedHive({ wrap: (data) => [...onDiskOf('64m')(data), 'sh', '-c', linked, data] })
    const home = hive.home('a')
    const samples = writeHistory(`${home.path}/old`)
    const flags = ['--cluster.init', `--cluster.shards=${shards}`, '--storage.tsdb.block-reload-interval=2s']
    const server = await hive.start('a', ...flags)
    const data = `/proc/${server.process.pid}/root${home.dataDirectory}`
    const shown = async () => JSON.stringify([(await hive.status('a')).underWay, await server.api('notifications')])

    await until('the wait is shown', async () => (await shown()).includes(waiting), waitMs, 1_000)
    const { bavail, blocks } = statfsSync(data)
    expect(bavail / blocks).toBeGreaterThan(0.05)
    expect(await hive.write('a')).toBe(true)
    expect(await server.value('sum(count_over_time(old[3d]))')).toBe(samples)

    rmSync(`${data}/old`, { recursive: true })
    await until('the wait has ended', async () => !(await shown()).includes(waiting), waitMs, 1_000)
    expect(await server.value('sum(count_over_time(old[3d]))')).toBe(samples)
    expect(server.log).not.toMatch(/no space left/i)
  })

  it.skipIf(!canMount())('and a second node run on file systems without sizes', async () => {
    const onRamfs = 'mkdir -p "$0" && mount -t ramfs none "$0" && exec "$@"'
    const hive = new ManagedHive({ wrap: (data) => ['unshare', '-rm', 'sh', '-c', onRamfs, data] })
    await hive.start('a', '--cluster.init')
    await until('a write is accepted', () => hive.write('a'), waitMs)
    await hive.start('b', hive.joinFlag('a'))
    await hive.settled('a', 'b')
    expect((await hive.status('a')).nodes.map(({ shards }) => shards > 0)).toEqual([true, true])
    await hive.expectAllWrites('a', 'b')
  })

  it('with fewer shards keeps its labels and deletions in the bucket', async () => {
    const hive = new ManagedHive()
    const node = await nodeOf(launcher)
    const bucket = bucketOf(node.home.path, 'own')
    backfill(node)
    await node.start(bucket.flag)
    await node.write(Date.now())
    await bucket.uploaded()
    await node.delete('a')

    const founding = ['--cluster.init', '--cluster.shards=1', `--cluster.secret-file=${hive.secretFile}`]
    await node.start(bucket.flag, ...founding, await hive.listenFlag('a'))
    await until('blocks are imported', () => node.server.log.includes('are divided into shards'), waitMs, 500)
    // Only the holder of the labels can delete in the bucket
    await node.delete('b')
    expect([await node.ids(), await node.server.api('notifications')]).toEqual(['cdef', []])
    expect(await node.server.stop('SIGTERM', waitMs)).toBe(0)
  })
})
