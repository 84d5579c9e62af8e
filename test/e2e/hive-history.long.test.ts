// Three nodes with one bucket: each of them answers from it, and one of them uploads for all.
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { HistoryOverview } from '../../protocols/http/history-responses.ts'
import { CatalogReader } from '../../src/storage/bucket/catalog.ts'
import { DirectoryBucket } from '../../src/storage/bucket/clients/directory.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { HistoryWorld, hour } from '../support/buckets/history.ts'
import { natsMissing, startNats, type NatsServers } from '../support/nats/server.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'
import { freePort, temporaryDirectory, until } from '../support/processes.ts'
import { ServerHome, type Server } from '../support/server.ts'

const config = `global: { external_labels: { cluster: eu } }
scrape_configs: [{ job_name: self, scrape_interval: 1s, static_configs: [{ targets: ['127.0.0.1:1', '127.0.0.1:2', '127.0.0.1:3'] }] }]`

describe.skipIf(natsMissing)('the bucket of a hive', () => {
  const directory = temporaryDirectory()
  const homes: ServerHome[] = []
  const nodes: Server[] = []
  let nats: NatsServers
  beforeAll(async () => void (nats = await startNats()))
  afterAll(async () => {
    await Promise.all(nodes.map((node) => node.stop('SIGKILL')))
    for (const home of homes) home.remove()
    await nats.close()
    directory.remove()
  })

  it('answers from every node, and uploads each window once', { timeout: 180_000 }, async () => {
    const disk = nodeDisk()
    const bucket = join(directory.path, 'bucket')
    disk.makeDirectory(bucket)
    const oldMs = Math.floor(Date.now() / hour) * hour - 24 * hour
    const old = [1, 2, 3].map((port): { labels: Record<string, string>; samples: [number, number][] } => ({
      labels: { __name__: 'up', instance: `127.0.0.1:${port}`, job: 'self' },
      samples: [[oldMs, port]],
    }))
    await new HistoryWorld(undefined, new DirectoryBucket(disk, bucket)).put(
      old,
      { cluster: 'eu' },
      { minTime: oldMs, maxTime: oldMs + 2 * hour },
    )
    // the first node brings samples of its own; their window has been over for a while
    const localMs = Math.floor(Date.now() / hour) * hour - 5 * hour
    const windowMs = Math.floor(localMs / (2 * hour)) * 2 * hour
    const start = async (n: number): Promise<void> => {
      const home = new ServerHome({
        config,
        files: { 'bucket.yml': `type: FILESYSTEM\nconfig: { directory: ${bucket} }\n` },
        listen: `127.0.0.1:${await freePort()}`,
      })
      homes.push(home)
      if (n === 0) {
        disk.makeDirectory(home.dataDirectory)
        const own = old.map(({ labels }) => ({ labels, samples: [[localMs, 1]] as [number, number][] }))
        writeBlock(disk, home.dataDirectory, own, { minTime: localMs, maxTime: localMs + hour })
      }
      const file = join(home.path, 'bucket.yml')
      nodes.push(
        await home.start(
          `--cluster.nats=${nats.url}`,
          `--cluster.name=n${n}`,
          '--cluster.shards=4',
          `--objstore.config-file=${file}`,
        ),
      )
    }
    await start(0)
    await Promise.all([start(1), start(2)])
    for (const node of nodes) {
      await until('all targets are scraped', async () => (await node.value('count(up)')) === 3)
      expect(await node.value('sum(up)', oldMs + 1_000)).toBe(6)
      expect(await node.value('count(count_over_time(up[2d]) > 2)')).toBe(3)
    }
    const blocks = await until(
      'the window is uploaded',
      async () => {
        const { entries } = await new CatalogReader(new DirectoryBucket(disk, bucket), nodeClock()).read()
        // On every second day, the old block ends a range of two days, and is downsampled
        const raw = entries.filter(({ block }) => block.resolutionMs === 0)
        return raw.length > 1
          ? raw.map(({ block: { minTime, maxTime, samples } }) => [minTime, maxTime, samples])
          : null
      },
      100_000,
    )
    expect(blocks).toEqual([
      [oldMs, oldMs + 2 * hour, 3],
      [windowMs, windowMs + 2 * hour, 3],
    ])
    for (const node of nodes) {
      // the work may have moved to another node, which finds in its next round, within 30 s, that later windows are
      // empty
      const data = await until(
        'nothing waits any more',
        async () => {
          const answer = (await (await fetch(`${node.url}/api/promhive/history`)).json()) as { data: HistoryOverview }
          return answer.data.waiting.length === 0 ? answer.data : null
        },
        45_000,
      )
      expect(data.problems).toEqual([])
    }
  })
})
