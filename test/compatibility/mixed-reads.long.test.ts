// Beside a node of release 0.8, federation and joins give the same responses on both nodes, and after its upgrade.
import { expect, it, onTestFinished } from 'vitest'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, temporaryDirectory, until } from '../support/processes.ts'
import { launcherOf } from '../support/releases.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { program, ServerHome } from '../support/server.ts'

const release08 = 'b63434a0'
const join = 'count(cpu * on (pod) group_left (node) info{node="n1"})'

it.skipIf(natsMissing)('federation and joins work beside a node of 0.8', { timeout: 600_000 }, async ({ skip }) => {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  const released = launcherOf(release08, path)
  skip(released === '', 'this checkout lacks the release')
  const nats = await startNats()
  onTestFinished(() => nats.close())

  const homeOf = async (name, launcher) => {
    const flags = [
      `--cluster.nats=${nats.url}`,
      `--cluster.name=${name}`,
      '--cluster.shards=4',
      '--web.enable-remote-write-receiver',
      '--query.lookback-delta=1h',
    ]
    const config = 'global: { external_labels: { region: eu } }'
    const home = new ServerHome({ config, flags, launcher, listen: `127.0.0.1:${await freePort()}` })
    onTestFinished(() => home.remove())
    return home
  }
  const start = async (home, ...flags) => {
    const server = await home.start(...flags)
    onTestFinished(() => server.stop('SIGKILL'))
    return server
  }
  const a = await homeOf('a', released)
  const older = await start(a)
  const newer = await start(await homeOf('b', program), '--storage.workers=2')

  const timeMs = Date.now()
  const one = (labels) => ({ labels: Object.entries(labels), samples: [[1.5, timeMs]] })
  const series = [
    ...Array.from({ length: 400 }, (_, i) => one({ __name__: 'cpu', core: `${i}`, pod: `p${i % 20}` })),
    ...Array.from({ length: 20 }, (_, i) => one({ __name__: 'info', node: `n${i % 10}`, pod: `p${i}` })),
  ]
  const headers = { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
  const write = { method: 'POST', headers, body: new Uint8Array(compressed(encodeV1(series))) }
  await until('the write', async () => (await fetch(`${older.url}/api/v1/write`, write)).status === 204, 120_000, 500)

  // The order within a family depends on which node has which shard
  const federated = async ({ url }) => {
    const response = await fetch(`${url}/federate?match[]=cpu&match[]=info`)
    return (await response.text()).split('\n').sort()
  }
  const joined = async ({ url }) => {
    const response = await fetch(`${url}/api/v1/query?${new URLSearchParams({ query: join })}`)
    return (await response.json()).data?.result[0]?.value[1]
  }
  const patiently = { timeout: 120_000, interval: 500 }
  // Two headers, and the end of the last line
  await expect.poll(() => federated(older), patiently).toHaveLength(series.length + 3)
  const expected = await federated(older)
  expect(expected).toContain(`info{node="n1",pod="p1",instance="",region="eu"} 1.5 ${timeMs}`)
  const check = async (server) => {
    await expect.poll(() => federated(server), patiently).toEqual(expected)
    await expect.poll(() => joined(server), patiently).toBe('40')
  }
  await check(older)
  await check(newer)

  await older.stop()
  a.launcher = program
  await check(await start(a))
  await check(newer)
})
