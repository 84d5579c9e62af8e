// A deletion since a backup stays in force, whichever node of the restored hive starts first.
import { join } from 'node:path'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { backfill, bucketOf, cluster, nodeOf, waitMs } from '../support/buckets/processes.ts'
import { variants } from '../support/long-tests.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { temporaryDirectory, until } from '../support/processes.ts'
import { program } from '../support/server.ts'

const { path, remove } = temporaryDirectory()
afterAll(remove)

it.skipIf(natsMissing).each(variants(['empty', 'restored']))('the %s node starts first', { timeout: 300_000 }, async (first) => {
  const [nats, bucket, original] = [await startNats(), bucketOf(path, first), await nodeOf(program)]
  onTestFinished(() => nats.close())
  backfill(original)
  await original.start(bucket.flag)
  await original.write(Date.now())
  const backup = join(path, `backup-${first}`)
  await cluster('backup', backup, `--url=${original.server.url}`)
  await original.delete('a')
  await original.server.stop()
  const flags = [`--cluster.nats=${nats.url}`, '--cluster.shards=2', bucket.flag]
  const [empty, restored] = [await nodeOf(program, flags), await nodeOf(program, flags)]
  await cluster('restore-backup', backup, restored.home.dataDirectory)
  const nodes = first === 'empty' ? [empty, restored] : [restored, empty]
  await nodes[0].start()
  await until('the deletion is repeated', async () => nodes[0].server.log.includes('The deletions in the bucket are applied'), waitMs)
  await nodes[1].start()
  await until('the backup is imported', async () => restored.server.log.includes('Foreign blocks are divided into shards'), waitMs)
  for (const node of nodes) expect(await node.ids()).toBe('bcdef')
})
