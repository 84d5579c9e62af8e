// Three nodes under writes go to another, empty nats-server, one after the other, as in docs/reference/hive.md.
// Afterwards every node answers with everything that was acknowledged, before, on the way and behind.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { natsMissing, startNats, type NatsServers } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { ServerHome, type Server } from '../support/server.ts'

const series = 20

describe.skipIf(natsMissing)('a hive whose NATS is replaced', () => {
  const servers: NatsServers[] = []
  const homes: ServerHome[] = []
  const nodes: Server[] = []

  beforeAll(async () => {
    servers.push(await startNats(), await startNats())
  })
  afterAll(async () => {
    await Promise.all(nodes.map((node) => node.stop('SIGKILL')))
    for (const home of homes) home.remove()
    await Promise.all(servers.map((nats) => nats.close()))
  })

  const start = async (number: number, nats: NatsServers): Promise<void> => {
    homes[number] ??= new ServerHome({
      config: '',
      listen: `127.0.0.1:${await freePort()}`,
      flags: [`--cluster.name=n${number}`, '--cluster.shards=4', '--web.enable-remote-write-receiver'],
    })
    nodes[number] = await homes[number].start(`--cluster.nats=${nats.url}`)
  }

  it('keeps every sample', { timeout: 180_000 }, async () => {
    const startMs = Date.now() - 60_000
    let ended = false
    let acknowledged = 0
    const write = async (): Promise<void> => {
      for (let step = 1; !ended; step++) {
        const samples = [[step, startMs + step]] as const
        const written = Array.from({ length: series }, (_, n) => ({
          labels: [
            ['__name__', 'm'],
            ['n', String(n)],
          ] as const,
          samples,
        }))
        const body = new Uint8Array(compressed(encodeV1(written)))
        const headers = { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
        for (let tries = 0; ; tries++) {
          const status = await fetch(`${nodes[(step + tries) % nodes.length]!.url}/api/v1/write`, {
            method: 'POST',
            headers,
            body,
          }).then(
            (response) => response.status,
            () => 0,
          )
          // what was under way when a node ended may have been taken
          if (status === 204 || (status === 400 && tries > 0)) break
          await sleep(20)
        }
        acknowledged = step
        await sleep(5)
      }
    }
    onTestFinished(() => void (ended = true))
    for (const number of [0, 1, 2]) await start(number, servers[0]!)
    const settled = (): Promise<unknown> =>
      until(
        'the hive has settled',
        async () => ((await nodes[0]!.api<{ settled: boolean }>('cluster')).settled ? true : null),
        60_000,
        200,
      )
    const writing = write()
    await settled()
    for (const number of [0, 1, 2]) {
      await nodes[number]!.stop()
      await start(number, servers[1]!)
      const before = acknowledged
      await until('writes go on', () => acknowledged > before + 3, 30_000)
    }
    await servers[0]!.kill(0)
    await settled()
    const before = acknowledged
    await until('writes go on', () => acknowledged > before + 3, 30_000)
    ended = true
    await writing
    for (const node of nodes) {
      const counts = async (): Promise<number[]> =>
        (await node.query('count_over_time(m[1h])')).map(({ value }) => value)
      await until(
        'everything is there',
        async () => ((await counts()).every((count) => count === acknowledged) ? true : null),
        15_000,
        200,
      ).catch(() => {})
      expect(await counts()).toEqual(new Array(series).fill(acknowledged))
    }
  })
})
