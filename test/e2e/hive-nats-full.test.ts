// `promhive cluster status` against a real nats-server without room.
import { expect, it, onTestFinished } from 'vitest'
import { natsNode } from '../support/nats/hive.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, Process, until } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'

it.skipIf(natsMissing)('says that JetStream is full, even if only another node has tried to write', async () => {
  const nats = await startNats()
  const listen = `127.0.0.1:${await freePort()}`
  const home = new ServerHome({
    config: '{}',
    listen,
    flags: ['--cluster.shards=1', '--storage.workers=1', '--cluster.nats-log-size=1MB'],
  })
  onTestFinished(async () => (await nats.close(), home.remove()))
  const server = await home.start(`--cluster.nats=${nats.url}`)
  onTestFinished(() => server.stop('SIGKILL'))
  const status = async () => {
    const tool = new Process(node, [program, 'cluster', 'status', `--url=${server.url}`])
    expect(await tool.exited).toBe(0)
    return tool.log
  }
  expect(await server.api('cluster')).not.toMatchObject({ natsFull: expect.any(String) })

  // The writer uses a log that the server does not read, so its records need not be valid.
  const writer = await natsNode(nats, 'promhive', { streamBytesMax: 10_000 })
  onTestFinished(() => writer.close())
  let sequence = 0
  const isRejected = async () =>
    (await writer.log.append(7, new Uint8Array(4_000), { publisher: 1, sequence: ++sequence })).kind === 'full'
  await until('the log is full', isRejected)
  const retrying = setInterval(() => void isRejected(), 500)
  onTestFinished(() => clearInterval(retrying))
  expect(await status()).toMatch(/^JetStream is full \(maximum bytes exceeded\).*--cluster\.nats-log-size/m)
})
