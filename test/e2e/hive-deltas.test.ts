// A load balancer spreads the deltas of one counter over the nodes of a hive, while each node fails in turn.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { protobufOfJson } from '../../protocols/otlp/json.ts'
import { otlpTypes } from '../../protocols/otlp/response.ts'
import { realHive, waitMs } from '../support/hive/real-hive.ts'
import { isLong } from '../support/long-tests.ts'
import { natsMissing } from '../support/nats/server.ts'
import { delta, nanos, requestOf } from '../support/otlp.ts'

const names = ['a', 'b', 'c']

async function counterInHive(receivers = names) {
  const hive = await realHive(['--cluster.shards=1', '--cluster.replicas=3', '--enable-feature=otlp-deltatocumulative'])
  for (const name of names)
    await hive.start(name, { flags: receivers.includes(name) ? ['--web.enable-otlp-receiver'] : [] })
  await hive.settled()

  let previousMs = Date.now()
  let sentCount = 0
  /** Sends a delta of 1 to each of the nodes, in both encodings by turns. */
  async function send(nodes: readonly string[]) {
    for (const name of nodes) {
      await sleep(50)
      const timeMs = Date.now()
      const dataPoints = [{ startTimeUnixNano: nanos(previousMs), timeUnixNano: nanos(timeMs), asDouble: 1 }]
      const sum = { aggregationTemporality: delta, isMonotonic: true, dataPoints }
      const json = requestOf({ 'service.name': 'shop' }, [{ name: 'orders', sum }])
      const [type, body] = sentCount % 2 === 0 ? [otlpTypes.json, json] : [otlpTypes.protobuf, protobufOfJson(json)]
      const url = `${hive.servers[name].url}/api/v1/otlp/v1/metrics`
      const response = await fetch(url, { method: 'POST', headers: { 'content-type': type }, body })
      expect([response.status, await response.text()]).toEqual([200, expect.not.stringContaining('rejected')])
      previousMs = timeMs
      sentCount++
    }
  }

  /** The stored totals. Each must continue the one before it, or begin anew. */
  async function totals() {
    const [{ values }] = await hive.servers.a.samples('orders_total[1h]')
    const stored = values.map(([, value]) => value)
    expect(stored).toHaveLength(sentCount)
    expect(
      stored.filter((value, i) => value !== 1 && value !== stored[i - 1] + 1),
      stored.join(),
    ).toEqual([])
    return stored
  }
  return { hive, send, totals }
}

it.skipIf(natsMissing).each([[['a', 'b']], [['b', 'c']]])(
  'the deltas that %j receive add up to one total',
  { timeout: waitMs },
  async (receivers) => {
    const { send, totals } = await counterInHive(receivers)
    await send([...receivers, ...receivers, ...receivers])
    expect(await totals()).toEqual([1, 2, 3, 4, 5, 6])
  },
)

it.skipIf(natsMissing || !isLong).each(['SIGSTOP', 'SIGKILL', 'SIGTERM'] as const)(
  'no delta is lost or counted twice after %s',
  { timeout: 2 * waitMs },
  async (signal) => {
    const { hive, send, totals } = await counterInHive()
    for (const name of names) {
      const others = names.filter((other) => other !== name)
      await send([...names, ...names, ...names])

      if (signal === 'SIGSTOP') process.kill(hive.servers[name].process.pid, signal)
      else await hive.servers[name].stop(signal, 60_000)
      await send([...others, ...others])

      if (signal === 'SIGSTOP') process.kill(hive.servers[name].process.pid, 'SIGCONT')
      else await hive.start(name)
      for (let round = 0; round < 20; round++) await send([name, ...others])
      await hive.settled()
    }
    // One of the nodes has had the totals
    expect((await totals()).filter((total) => total === 1).length).toBeGreaterThan(1)
  },
)
