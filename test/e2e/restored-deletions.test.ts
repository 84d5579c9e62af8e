// A deletion since a backup applies to the restored blocks and to no others, whichever node of the restored hive starts
// first.
import { join } from 'node:path'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { backfill, bucketOf, cluster, nodeOf, oldMs, waitMs } from '../support/buckets/processes.ts'
import { variants } from '../support/long-tests.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { temporaryDirectory, until } from '../support/processes.ts'
import { program } from '../support/server.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const { path, remove } = temporaryDirectory()
afterAll(remove)

it.skipIf(natsMissing).each(variants(['empty', 'restored']))(
  'the %s node starts first',
  { timeout: 300_000 },
  async (first) => {
    const nats = await startNats()
    const bucket = bucketOf(path, first)
    const original = await nodeOf(program)
    onTestFinished(() => nats.close())
    backfill(original)
    await original.start(bucket.flag)
    await original.write(Date.now())
    const backup = join(path, `backup-${first}`)
    await cluster('backup', backup, `--url=${original.server.url}`)
    for (const id of ['a', 'b']) await original.delete(id)
    await original.server.stop()
    const flags = [`--cluster.nats=${nats.url}`, '--cluster.shards=2', bucket.flag]
    const empty = await nodeOf(program, flags)
    const restored = await nodeOf(program, flags)
    await cluster('restore-backup', backup, restored.home.dataDirectory)
    writeBlock(nodeDisk(), restored.home.dataDirectory, [
      { labels: { __name__: 'old', id: 'b' }, samples: [[oldMs + 1, 2]] },
    ])
    const nodes = first === 'empty' ? [empty, restored] : [restored, empty]
    await nodes[0].start()
    await until(
      'the deletion is repeated',
      async () => /in the bucket are applied|are kept/.test(nodes[0].server.log),
      waitMs,
    )
    await nodes[1].start()
    await until(
      'the backup is imported',
      async () => restored.server.log.includes('Foreign blocks are divided into shards'),
      waitMs,
    )
    for (const node of nodes) expect(await node.ids()).toBe('bcdef')
    expect(await empty.server.value('sum_over_time(old{id="b"}[1d])')).toBe(2)

    const [{ details }] = await restored.server.api('notifications')
    expect(details).toHaveLength(1)
    const { pathname, search } = new URL(details[0].split("'")[1])
    expect((await fetch(restored.server.url + pathname + search, { method: 'POST' })).status).toBe(204)
    expect(await empty.ids()).toBe('cdef')
    expect(await restored.server.api('notifications')).toEqual([])
  },
)
