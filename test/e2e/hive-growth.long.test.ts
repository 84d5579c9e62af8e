// Three nodes that each have all series in one shard grow to five nodes and 16 shards. A real Prometheus gets the same
// writes, and after each of them, some node must give its answers. SERIES sets the size.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, Process, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { node, program, ServerHome } from '../support/server.ts'
import { referenceMissing, startReference } from '../twin/reference.ts'

const missing = natsMissing || referenceMissing
const groups = Number(process.env['SERIES'] ?? 80_000) / 2_000
const waitMs = 600_000

it.skipIf(missing)(`a hive with one shard grows ${missing}`, { timeout: 2 * waitMs }, async () => {
  const nats = await startNats()
  const reference = await startReference({ 'prometheus.yml': '' })
  onTestFinished(() => Promise.all([nats.close(), reference.stop()]))
  const servers = []
  const growTo = async (count) => {
    while (servers.length < count) {
      const cluster = [`nats=${nats.url}`, `name=n${servers.length}`, 'shards=1', 'replicas=3'].map(
        (flag) => `--cluster.${flag}`,
      )
      const flags = ['--web.enable-admin-api', '--web.enable-remote-write-receiver', ...cluster]
      const home = new ServerHome({ config: '', flags, listen: `127.0.0.1:${await freePort()}` })
      const server = await home.start()
      onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))
      servers.push(server)
    }
  }
  const settled = () =>
    until('the hive has settled', async () => (await servers[0].api('cluster')).settled, waitMs, 500)
  let turn = 0
  const write = async () => {
    const group = `${++turn % groups}`
    const samples = [[turn, Date.now()]]
    const series = Array.from({ length: 2_000 }, (_, i) => ({
      labels: Object.entries({ __name__: 'x', group, i: `${i}` }),
      samples,
    }))
    const headers = { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
    const request = { method: 'POST', headers, body: compressed(encodeV1(series)) }
    for (const { url } of [servers[turn % servers.length], reference.server])
      expect((await fetch(`${url}/api/v1/write`, request)).status).toBe(204)
    return group
  }
  const compare = async (server, selector) => {
    const query = `sum(sum_over_time(${selector}[1h]))`
    const timeMs = Date.now()
    expect(await server.value(query, timeMs), `turn ${turn}`).toBe(await reference.server.value(query, timeMs))
  }

  await growTo(3)
  await settled()
  while (turn < groups) await write()
  let isOver = false
  const keepComparing = async () => {
    for (; !isOver; await sleep(200)) {
      const group = await write()
      await compare(servers[(turn >> 1) % servers.length], turn % 10 === 0 ? 'x' : `x{group="${group}"}`)
    }
  }
  const grow = async () => {
    await sleep(15_000)
    await growTo(5)
    expect(await new Process(node, [program, 'cluster', 'reshard', '16', `--url=${servers[0].url}`]).exited).toBe(0)
    await settled()
  }
  await Promise.all([keepComparing(), grow().finally(() => (isOver = true))])
  for (const server of servers) await compare(server, 'x')
  const { shards, nodes } = await servers[0].api('cluster')
  console.log(`${turn - groups} answers were equal; replicas by node: ${nodes.map((one) => one.shards)}`)
  expect(shards.map(({ ready }) => ready.length)).toEqual(Array(16).fill(3))
  expect(Math.min(...nodes.map((one) => one.shards))).toBeGreaterThanOrEqual(9)
})
