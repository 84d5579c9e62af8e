// A hive's log, table and bus while nats-servers die, hang and come back: what was acknowledged is read by every node,
// in one order. LONG=1 leaves the cluster without a majority for two minutes.
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import type { NatsHive } from '../../cluster/nats/hive.ts'
import { hiveNames } from '../../cluster/nats/names.ts'
import type { LogRecord } from '../../cluster/ports.ts'
import { natsNode, newHive } from '../support/nats/hive.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { until } from '../support/processes.ts'

const shard = 1
const name = ({ publisher, sequence }: Pick<LogRecord, 'publisher' | 'sequence'>): string => `${publisher}/${sequence}`

/** Every node writes and follows one shard, each record again until it is acknowledged. */
function traffic(nodes: readonly NatsHive[], from = 1) {
  const acknowledged: string[] = []
  const outcomes = new Set<string>()
  const followed: LogRecord[][] = nodes.map(() => [])
  const failures: unknown[] = []
  let going = true
  nodes.forEach(({ log }, i) =>
    log.follow(
      shard,
      from,
      (record) => followed[i]!.push(record),
      (why) => failures.push(why),
    ),
  )
  const publishing = Promise.all(
    nodes.map(async ({ log }, publisher) => {
      for (let sequence = 1; going; sequence++) {
        const record = new Uint8Array(2000).fill(sequence)
        for (;;) {
          const { kind } = await log.append(shard, record, { publisher, sequence })
          outcomes.add(kind)
          if (kind === 'ok') break
          await sleep(50)
        }
        acknowledged.push(name({ publisher, sequence }))
        await sleep(2)
      }
    }),
  )
  return {
    acknowledged,
    outcomes,
    followed,
    failures,
    /** Resolves with how long it took until every node has an append acknowledged again. */
    async flows(timeoutMs: number): Promise<number> {
      const startMs = performance.now()
      const before = acknowledged.length
      const writers = (): number => new Set(acknowledged.slice(before).map((one) => one.split('/')[0])).size
      await until('every node writes', () => writers() === nodes.length, timeoutMs)
      return performance.now() - startMs
    },
    async finish(): Promise<void> {
      going = false
      await publishing
      const { end } = await nodes[0]!.log.refresh(shard)
      await until(
        'the followers are level',
        () => followed.every((records) => records.length === end + 1 - from),
        20_000,
      )
      expect(failures).toEqual([])
      const first = followed[0]!.map(name)
      for (const records of followed) expect(records.map(name)).toEqual(first)
      expect([...new Set(first)].toSorted()).toEqual(acknowledged.toSorted())
      for (const publisher of nodes.keys()) {
        const mine = first.filter((one) => one.startsWith(`${publisher}/`)).map((one) => Number(one.split('/')[1]))
        expect(mine).toEqual(mine.toSorted((a, b) => a - b))
      }
    },
  }
}

describe.skipIf(natsMissing !== '')(`nats-servers that fail${natsMissing === '' ? '' : ` (${natsMissing})`}`, () => {
  it('one server: killed and restarted, hanging for a while, and a node that is busy', async () => {
    const nats = await startNats()
    const hive = newHive()
    const nodes = [await natsNode(nats, hive), await natsNode(nats, hive)]
    try {
      const { flows, finish, outcomes, acknowledged } = traffic(nodes)
      await flows(5000)
      await nats.kill(0)
      await sleep(1000)
      await nats.restart(0)
      await flows(10_000)
      nats.pause(0)
      await sleep(2500)
      nats.resume(0)
      await flows(10_000)
      // The thread is busy: what comes meanwhile waits in the socket.
      for (const startMs = performance.now(); performance.now() - startMs < 1000;);
      await flows(5000)
      await finish()
      const counted = new Map(
        nodes[0]!
          .metrics()
          .flatMap(({ name: family, samples }) =>
            samples.map(({ labels, value }) => [[family, ...labels].join(' '), value]),
          ),
      )
      expect(counted.get('promhive_cluster_nats_connected')).toBe(1)
      expect(counted.get('promhive_cluster_nats_connections_lost_total')).toBe(1)
      expect(counted.get('promhive_cluster_log_appends_total outcome ok')).toBe(
        acknowledged.filter((one) => one.startsWith('0/')).length,
      )
      expect(outcomes).toContain('ambiguous')
      expect(outcomes).toContain('unavailable')
    } finally {
      await Promise.all(nodes.map((node) => node.close()))
      await nats.close()
    }
  })

  it('a node that is far behind on many shards reads on at its pace, and is not cut off', async () => {
    const nats = await startNats()
    const hive = newHive()
    const writer = await natsNode(nats, hive)
    const reader = await natsNode(nats, hive)
    try {
      const shards = 12
      const records = 13
      const record = new Uint8Array(500_000)
      for (let sequence = 1; sequence <= records; sequence++)
        await Promise.all(
          Array.from({ length: shards }, (_, i) => writer.log.append(i, record, { publisher: 1, sequence })),
        )
      let turns = 0
      reader.link.onConnectionChange(() => turns++)
      const seen = new Array<number>(shards).fill(0)
      for (let i = 0; i < shards; i++)
        reader.log.follow(
          i,
          1,
          ({ offset }) => {
            expect(offset).toBe(++seen[i]!)
            for (const startMs = performance.now(); performance.now() - startMs < 2;);
          },
          (why) => expect.fail(JSON.stringify(why)),
        )
      await until('the reader is level', () => seen.every((offset) => offset === records), 30_000)
      expect(turns).toBe(0)
    } finally {
      await Promise.all([writer.close(), reader.close()])
      await nats.close()
    }
  })

  it('three servers: the leader is killed, then two of three are down', async () => {
    const nats = await startNats({ servers: 3 })
    const hive = newHive()
    const stream = hiveNames(hive).logStream(shard)
    // A stream that was made with one replica gets the others from the first node that wants three.
    const frugal = await natsNode(nats, hive, { replicas: 1 })
    expect((await frugal.log.refresh(shard)).end).toBe(0)
    expect(await frugal.log.append(shard, new Uint8Array(1), { publisher: 0, sequence: 0 })).toEqual({
      kind: 'ok',
      offset: 1,
    })
    await frugal.log.trim(shard, 2)
    await frugal.close()
    const nodes = [await natsNode(nats, hive), await natsNode(nats, hive), await natsNode(nats, hive)]
    try {
      const { flows, finish, acknowledged } = traffic(nodes, 2)
      await flows(10_000)
      expect((await nodes[0]!.link.manager.streams.info(stream)).config.num_replicas).toBe(3)
      // NATS changes the configuration at once, but the stream survives its leader only when the new replicas have
      // caught up
      await until('the stream has two current followers', async () => {
        const { cluster } = await nodes[0]!.link.manager.streams.info(stream)
        return cluster?.desired === undefined && cluster?.replicas?.filter(({ current }) => current).length === 2
      })
      const leader = await nats.leaderOf(
        async () => (await nodes[0]!.link.manager.streams.info(stream)).cluster?.leader,
      )
      await nats.kill(leader)
      expect(await flows(20_000)).toBeLessThan(15_000)
      const other = (leader + 1) % 3
      await nats.kill(other)
      await sleep(500)
      const before = acknowledged.length
      await sleep(process.env['LONG'] === '1' ? 120_000 : 2000)
      expect(acknowledged.length).toBe(before)
      await Promise.all([nats.restart(leader), nats.restart(other)])
      await flows(30_000)
      await finish()
      // The table has survived it too, with one winner a version.
      const version = (await nodes[0]!.table.write(Uint8Array.of(1), 0))!
      const second = await Promise.all(nodes.map((node, i) => node.table.write(Uint8Array.of(i), version)))
      expect(second.filter((one) => one !== null).length).toBe(1)
    } finally {
      await Promise.all(nodes.map((node) => node.close()))
      await nats.close()
    }
  }, 240_000)
})
