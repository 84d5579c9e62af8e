// Deletions of earlier releases hold after an upgrade, on the disk and in the bucket. LONG=1, in a checkout that has
// their commits.
import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { backfill, bucketOf, cluster, nodeOf, oldMs, tool, waitMs } from '../support/buckets/processes.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { temporaryDirectory, until } from '../support/processes.ts'
import { releases, requiredLauncherOf } from '../support/releases.ts'
import { program } from '../support/server.ts'

const { path, remove } = temporaryDirectory()
afterAll(remove)
const launchers = releases.map((commit) => requiredLauncherOf(commit, path))
const repeated = 'The deletions in the bucket are applied'

describe('deletions', { timeout: 600_000 }, () => {
  it.each(releases.map((commit, i) => [commit, i]))('of a server of %s', async (commit, i) => {
    const node = await nodeOf(launchers[i])
    const bucket = bucketOf(path, commit)
    const [hasBuckets, deletesInBuckets] = ['80019cb', '69c792d5'].map((first) => i >= releases.indexOf(first))
    backfill(node)
    await node.start()
    await node.write(Date.now())
    await node.delete('a')
    if (hasBuckets) await node.start(bucket.flag).then(bucket.uploaded)
    if (deletesInBuckets) await node.delete('b')
    node.home.launcher = program
    await node.start()
    expect(await node.ids()).toBe(deletesInBuckets ? 'cdef' : 'bcdef')
    await node.delete('c')
    await node.start(bucket.flag).then(bucket.uploaded)
    // Releases before 0.4 did not record their bucket's name, so the request is only offered
    if (hasBuckets && i < releases.indexOf('397c80a7')) {
      await until('the notice', () => node.server.log.includes('before this server used this bucket'), waitMs)
      await node.delete('c')
    }
    expect(await node.ids()).toBe(deletesInBuckets ? 'def' : 'bdef')
    expect(node.server.log).not.toContain(repeated)
    await node.delete('d')
    await node.server.stop()
    rmSync(node.home.dataDirectory, { recursive: true })
    await node.start(bucket.flag)
    expect(await node.ids()).toBe(deletesInBuckets ? 'ef' : 'bef')
    expect(node.server.log).toContain(repeated)
  })

  it.each([true, false])('around a change of labels by release 0.4 (confirmed there: %s)', async (isConfirmed) => {
    const launcher = launchers[releases.indexOf('397c80a7')]
    const node = await nodeOf(launcher)
    const bucket = bucketOf(path, `renamed-${isConfirmed}`)
    const rename = ['bucket', 'rename', bucket.flag, '--from=cluster=eu', '--to=cluster=west']
    backfill(node)
    await node.start(bucket.flag)
    await node.write(Date.now()).then(bucket.uploaded)
    await node.delete('a')
    node.home.write('prometheus.yml', 'global: { external_labels: { cluster: west } }\n')
    await node.start(bucket.flag)
    await node.delete('b')
    if (isConfirmed) execFileSync(process.execPath, [launcher, 'tool', ...rename])
    node.home.launcher = program
    await node.start(bucket.flag)
    expect([await node.ids(), await node.server.metric('promhive_history_renames_unconfirmed')]).toEqual([
      'cdef',
      isConfirmed ? 0 : 1,
    ])
    await tool(...rename)
    await node.delete('c')
    await node.server.stop()
    rmSync(node.home.dataDirectory, { recursive: true })
    await node.start(bucket.flag)
    expect(await node.server.query('old{cluster=""}', oldMs + 1_000)).toHaveLength(3)
    expect((await tool('bucket', 'purge', bucket.flag)).stdout).toContain('deleted samples in 3 of 6 series')
  })

  it.skipIf(natsMissing)('of a run without the bucket, through a backup and into a hive', async () => {
    const nats = await startNats()
    const bucket = bucketOf(path, 'backup')
    const node = await nodeOf(launchers.at(-1))
    onTestFinished(() => nats.close())
    backfill(node)
    await node.start(bucket.flag)
    await node.write(Date.now()).then(bucket.uploaded)
    node.home.launcher = program
    await node.start()
    await node.delete('a')
    const flags = [`--cluster.nats=${nats.url}`, '--cluster.shards=2', bucket.flag]
    const founder = await nodeOf(program, flags)
    const restored = await nodeOf(program, flags)
    await cluster('backup', join(path, 'backup'), `--url=${node.server.url}`)
    await cluster('restore-backup', join(path, 'backup'), restored.home.dataDirectory)
    await founder.start()
    expect(await founder.ids()).toBe('abcdef')
    await restored.start()
    await until('the deletion applies', async () => (await founder.ids()) === 'bcdef', waitMs)
  })

  it.skipIf(natsMissing)('of a hive that is upgraded under writes', async () => {
    const nats = await startNats()
    const bucket = bucketOf(path, 'hive')
    const nodes = []
    onTestFinished(() => nats.close())
    for (const name of 'abc')
      nodes.push(
        await nodeOf(launchers.at(-1), [
          `--cluster.nats=${nats.url}`,
          `--cluster.name=${name}`,
          '--cluster.shards=2',
          bucket.flag,
        ]),
      )
    const [a, b, c] = nodes
    const replicated = (node) =>
      until(
        'all shards have their replicas',
        async () => (await node.server.metric('promhive_cluster_shards_short_of_copies')) === 0,
        waitMs,
      )
    const upgrade = async (node) => {
      node.home.launcher = program
      await node.start()
      await replicated(node)
    }
    backfill(a)
    for (const node of [a, b]) await node.start()
    await Promise.all([bucket.uploaded(), replicated(b)])
    const acknowledged = []
    const writing = new AbortController()
    onTestFinished(() => writing.abort())
    const written = (async () => {
      for (let i = 0; !writing.signal.aborted; i++, await sleep(100)) {
        const timeMs = Date.now()
        if (await nodes[i % 2].write(timeMs)) acknowledged.push(timeMs)
      }
    })()
    await a.delete('a')
    await upgrade(a)
    await a.delete('b')
    await b.delete('c')
    for (const node of [a, b]) expect(await node.ids()).toBe('def')
    await upgrade(b)
    // A node of the old release copies a replica with a ledger
    await c.start()
    await until(
      'c has a replica',
      async () => (await c.server.metric('promhive_cluster_shards{state="ready"}')) > 0,
      waitMs,
    )
    await c.delete('d')
    expect(await c.ids()).toBe('ef')
    await upgrade(c)
    writing.abort()
    await written
    expect(acknowledged.length).toBeGreaterThan(10)
    for (const node of nodes) {
      expect(await node.ids()).toBe('ef')
      expect(node.server.log).not.toContain(repeated)
      const [{ values }] = await node.server.samples('live[1h]')
      expect(values.map(([timeMs]) => timeMs)).toEqual(expect.arrayContaining(acknowledged))
    }
    const reader = await nodeOf(program)
    await reader.start(bucket.flag)
    expect(await reader.ids()).toBe('ef')
  })
})
