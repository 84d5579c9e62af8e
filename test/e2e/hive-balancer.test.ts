// Behind a load balancer, one node decodes the requests of a sender, and the sender cannot tell.
import { expect, it } from 'vitest'
import { claimingSeriesMin } from '../../src/replication/forwarding/hive-forwarder.ts'
import { realHive, waitMs, write } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { until } from '../support/processes.ts'
import { compressed, encodeV2 } from '../support/remote-write.ts'

const startMs = Date.now() - 60_000
const seriesOf = (site: string, count: number, round: number) =>
  Array.from({ length: count }, (_, n) => ({
    labels: Object.entries({ __name__: 'sent', n: String(n), site }),
    samples: [[round, startMs + round * 1000]],
  }))

it.skipIf(natsMissing)(
  `a hive forwards writes to the owner of their sender ${natsMissing}`,
  { timeout: waitMs },
  async () => {
    const hive = await realHive(['--cluster.shards=2'])
    const [a, b, c] = [await hive.start('a'), await hive.start('b'), await hive.start('c')]
    await hive.settled()
    const forwarded = (server) => server.metric('promhive_remote_write_forwarded_requests_total')
    const cached = async (server) => {
      const text = await (await fetch(`${server.url}/metrics`)).text()
      return Number(/^promhive_remote_write_cached_series\{version="1"\} (.*)$/m.exec(text)[1])
    }

    // Only a node with many series claims senders
    expect(await write(c, seriesOf('large', claimingSeriesMin, 0))).toBe(204)
    let round = 0
    const send = (server) => write(server, seriesOf('spread', 100, ++round))
    expect(await send(c)).toBe(204)
    await until('the others know the owner', async () => (await c.metric('promhive_remote_write_owned_senders')) === 1)
    for (const server of [c, a, b, c, a, b]) expect(await send(server)).toBe(204)
    expect(await Promise.all([a, b, c].map(forwarded))).toEqual([2, 2, 0])
    expect(await Promise.all([a, b, c].map(cached))).toEqual([0, 0, claimingSeriesMin + 100])

    // Refusals and the headers of version 2 come back
    expect(await write(a, seriesOf('spread', 100, 0))).toBe(400)
    const response = await fetch(`${a.url}/api/v1/write`, {
      method: 'POST',
      headers: {
        'Content-Encoding': 'snappy',
        'Content-Type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request',
      },
      body: compressed(encodeV2(seriesOf('spread', 100, ++round))),
    })
    expect([response.status, response.headers.get('X-Prometheus-Remote-Write-Samples-Written')]).toEqual([204, '100'])
    expect(await forwarded(a)).toBe(4)

    await c.stop('SIGKILL')
    for (const server of [b, a, b, a]) expect(await send(server)).toBe(204)
    expect(await Promise.all([a, b].map(cached))).toEqual([0, 100])
    const countStored = () => a.value('sum(count_over_time(sent{site="spread"}[1h]))')
    await until('all samples are stored', async () => (await countStored()) === round * 100, waitMs)
  },
)
