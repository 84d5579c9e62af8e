// An HA pair writes to a simulated hive, each request to any node. Whatever fails, every node stores each series once,
// without a false counter reset, and the hive's own remote write passes on the same samples.
import { expect, it } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { WriteReceiver } from '../../src/ingest/receiver/remote-write.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { printLabels } from '../../src/core/model/labels.ts'
import { staleNaN } from '../../src/core/model/staleness.ts'
import { pairsBackend } from '../../src/server/prometheus/receiving/pairs-backend.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { Receiver } from '../../src/simulation/receiver.ts'
import { openPairLog } from '../../src/server/storage/pair-log.ts'
import { flawsOf, pairFaults, pairSamples } from '../support/storage/ha-pair.ts'
import { compressed, encodeV1, encodeV2, withStaleMarkers } from '../support/remote-write.ts'

const stepMs = 5_000
const endMs = 240_000
const seriesCount = 3
const isLong = process.env['LONG'] === '1'
const seeds = Array.from({ length: isLong ? 8 : 1 }, (_, seed) => seed)
const question = {
  matchers: [{ name: '__name__', kind: '=', value: 'read_ms' }],
  startMs: 0,
  endMs: 2e12,
  samplesMax: 1e6,
}

/**
 * `trouble` runs while the pair sends. Returns the stored samples by series, and the times that remote write has passed
 * on.
 */
async function live(seed, names, trouble, { failing = true } = {}) {
  const rng = seededRng(seed)
  const world = new HiveWorld(rng.fork(), {
    shards: 2,
    chunkRangeMs: 7_200_000,
    isSending: true,
    snapshotEveryMs: 40_000,
  })
  const { clock } = world
  calm(world)
  const downstream = new Receiver(() => clock.nowMs())
  world.network.serve('receiver', async ({ body, from }) => ({ status: await downstream.take(body, from) }))
  for (const name of names) {
    world.startNode(name)
    await clock.advance(2_000)
  }
  await clock.advance(15_000)

  const receivers = new WeakMap()
  const openReceiver = async ({ name, storage, membership }) => {
    const ports = { clock: world.machine(name).clock, disk: world.machine(name).disk, logger: silentLogger }
    const pairs = pairsBackend(ports.clock, { bus: membership.bus, membership })
    const replicas = { labels: ['__replica__'], clock: ports.clock, ...pairs }
    const shared = { metrics: new MetricsRegistry(), nowMs: () => clock.nowMs(), logger: silentLogger, seed: 1 }
    const receiver = new WriteReceiver({ ...shared, appender: storage.appender, replicas })
    await receiver.resume(await openPairLog('/data', ports))
    return receiver
  }
  const receiverOf = (node) => receivers.get(node) ?? receivers.set(node, openReceiver(node)).get(node)
  const startMs = clock.nowMs()
  const refused = []
  // As Prometheus does, a queue repeats its request until it gets a response other than 5xx
  const send = async (queue) => {
    for (const { atMs, replica, series, timeMs, value } of queue) {
      await clock.sleep(Math.max(0, startMs + atMs - clock.nowMs()))
      const labels = [['__name__', 'read_ms'], ['__replica__', `r${replica}`], ['i', `${series}`]] // prettier-ignore
      const [message, encode] =
        replica === 1 ? ['prometheus.WriteRequest', encodeV1] : ['io.prometheus.write.v2.Request', encodeV2]
      const body = compressed(withStaleMarkers(encode([{ labels, samples: [[value ?? staleNaN, startMs + timeMs]] }])))
      for (;;) {
        const node = world.node(names[rng.below(names.length)])
        const outcome =
          node && (await Promise.race([receiverOf(node).then((one) => one.receive(message, body)), clock.sleep(3_000)]))
        if (outcome?.status === 400 || outcome?.written?.samples === 0)
          refused.push(outcome.status < 500 && outcome.message)
        if (outcome?.status < 500) break
        await clock.sleep(100)
      }
    }
  }
  const faults = failing ? pairFaults(rng, stepMs, endMs) : []
  const queues = Map.groupBy(
    pairSamples(rng, { stepMs, endMs, series: seriesCount, faults }),
    (one) => `${one.replica} ${one.series}`,
  )
  await world.run(Promise.all([...[...queues.values()].map(send), trouble(world, rng)]), 2 * endMs)
  // The last held samples are stored after 25 s, and reach second replicas 10 s later
  await clock.advance(45_000)

  const copies = new Map<string, unknown[]>()
  for (const node of world.nodes)
    for (const { labels, times, values } of (
      await world.run(node.storage.workers.requestAll(operations.samples, question))
    ).flat()) {
      const samples = Array.from(times, (timeMs, i) => ({ timeMs, value: Number.isNaN(values[i]) ? null : values[i] }))
      expect(samples, 'replicas of a shard agree').toEqual(copies.get(printLabels(labels)) ?? samples)
      copies.set(printLabels(labels), samples)
    }
  world.end()
  expect([...copies.keys()].sort()).toEqual([0, 1, 2].map((i) => `{__name__="read_ms", i="${i}"}`))
  expect(refused.filter(Boolean)).toEqual([])
  expect(downstream.mixed).toEqual([])
  expect([...downstream.times.keys()].filter((series) => series.includes('read_ms'))).toHaveLength(seriesCount)
  return [0, 1, 2].map((i) => {
    const stored = copies.get(`{__name__="read_ms", i="${i}"}`)
    expect(flawsOf(stored).resets).toBe(0)
    expect(stored.length).toBeLessThanOrEqual((endMs / stepMs) * 1.2)
    return { stored, passedOn: [...downstream.times.get(`__name__,read_ms,i,${i}`)] }
  })
}

const crashes = (names) => async (world, rng) => {
  for (const name of names) {
    await world.clock.sleep(35_000 + rng.below(20_000))
    world.crash(name)
    await world.clock.sleep(12_000)
    world.startNode(name)
  }
}

it.each(seeds.flatMap((seed) => (isLong ? ['a', 'abc'] : ['abc']).map((names) => [seed, names])))('seed %i, nodes %s crash in turn', async (seed, names) => {
  for (const { stored, passedOn } of await live(seed, names.split(""), crashes(names === "a" ? "aaa" : names))) {
    expect(flawsOf(stored).gapMs).toBeLessThanOrEqual(5 * stepMs)
    expect(passedOn.toSorted((a, b) => a - b)).toEqual(stored.map(({ timeMs }) => timeMs))
  }
}) // prettier-ignore

// Each node spools a random part of the samples, and all but the first spool arrive late. So the gaps depend on chance.
it.each(seeds)('seed %i, NATS is down for 90 s', async (seed) => {
  const outage = async ({ clock, nats }) => {
    await clock.sleep(60_000)
    nats.setDown(true)
    await clock.sleep(90_000)
    nats.setDown(false)
  }
  for (const { stored, passedOn } of await live(seed, ['a', 'b', 'c'], outage, { failing: false })) {
    expect(flawsOf(stored).gapMs).toBeLessThanOrEqual(6 * stepMs)
    expect(passedOn.toSorted((a, b) => a - b)).toEqual(stored.map(({ timeMs }) => timeMs))
  }
})
