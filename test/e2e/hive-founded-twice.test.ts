// The steps of docs/hive.md for a new node that has founded its own hive, because the servers were empty and no member was running.
import { cpSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { natsNode } from '../support/nats/hive.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { ServerHome } from '../support/server.ts'

async function homeOf(name) {
  const home = new ServerHome({
    config: 'global: {evaluation_interval: 1s}\nrule_files: [rules.yml]',
    files: { 'rules.yml': `groups: [{name: g, rules: [{alert: Always, expr: 'vector(1)'}]}]` },
    listen: `127.0.0.1:${await freePort()}`,
    flags: [`--cluster.name=${name}`, '--cluster.shards=2', '--web.enable-remote-write-receiver', '--web.enable-admin-api'],
  })
  onTestFinished(() => home.remove())
  return home
}

async function start(home, nats) {
  const node = await home.start(`--cluster.nats=${nats.url}`)
  onTestFinished(() => node.stop('SIGKILL'))
  return node
}

async function write(node, by) {
  const series = { labels: [['__name__', 'm'], ['by', by]], samples: [[1, Date.now()]] } // prettier-ignore
  const headers = { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
  const body = new Uint8Array(compressed(encodeV1([series])))
  expect((await fetch(`${node.url}/api/v1/write`, { method: 'POST', headers, body })).status).toBe(204)
}

it.skipIf(natsMissing)('the members get their hive back, and the new node brings its samples', async () => {
  const [before, empty] = await Promise.all([startNats(), startNats()])
  const [old, servers] = await Promise.all([natsNode(before, 'promhive'), natsNode(empty, 'promhive')])
  onTestFinished(async () => {
    await Promise.all([old.close(), servers.close()])
    await Promise.all([before.close(), empty.close()])
  })
  const [memberHome, newHome, snapshotHome] = await Promise.all(['member', 'new', 'new'].map(homeOf))
  const member = await start(memberHome, before)
  await write(member, 'member')
  const stored = await until('the firing alert is on the servers', () => old.sent('alerts').read())
  expect(Buffer.from(stored.value).includes('Always')).toBe(true)
  await member.stop('SIGKILL')

  const founder = await start(newHome, empty)
  await write(founder, 'new')
  await expect(start(memberHome, empty)).rejects.toThrow(/belongs to another one of this name.*A new node on empty servers/)

  const { name } = await founder.api('admin/tsdb/snapshot', {}, { method: 'POST' })
  await founder.stop()
  cpSync(`${newHome.dataDirectory}/snapshots/${name}`, snapshotHome.dataDirectory, { recursive: true })
  await servers.link.request(async ({ streams }) => {
    for (const stream of await streams.names().next()) await streams.delete(stream)
  })
  const nodes = [await start(memberHome, empty), await start(snapshotHome, empty)]
  const hasBoth = async (node) => ((await node.query('m').catch(() => [])).length === 2 ? true : null)
  for (const node of nodes) await until('both samples can be read', () => hasBoth(node), 40_000, 200)
})
