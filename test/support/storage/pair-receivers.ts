// Receivers of an HA pair in front of a simulated storage. They share one election, as the nodes of a hive do.
import { expect } from 'vitest'
import { pairElections } from '../../../src/replication/writing/pair-elections.ts'
import { operations } from '../../../src/storage/shards/shared/operations.ts'
import { WriteReceiver } from '../../../src/ingest/receiver/remote-write.ts'
import { silentLogger as logger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { promisesOnly, simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { openPairLog } from '../../../src/server/storage/pair-log.ts'
import { fleetBody, fleetSamples, type FleetSample } from './pair-fleet.ts'
import { smallWorld, StorageWorld } from './world.ts'

const startMs = 1_800_000_000_000
const options = {
  ...smallWorld,
  shards: 4,
  workers: 2,
  samplesPerChunk: 120,
  chunkRangeMs: 7_200_000,
  walSegmentBytes: 1 << 20,
  snapshotTailUs: 1e6,
}
/** Small, so that the journal is compacted often. */
const segmentBytes = 4 << 10
export const everything = {
  matchers: [{ name: '__name__', kind: '!=', value: '' }],
  startMs: 0,
  endMs: 2e12,
  samplesMax: 1e6,
}

/**
 * Plays requests, and events `{ atMs, restart: 'crash' | 'stop' | 'election' }` or `{ atMs, act }`. By default,
 * requests go to any node and must get 204. The storage is read `settleMs` after the last event.
 */
export async function stored(
  events,
  { nodes = 1, rng = seededRng(1), settleMs = 190_000, ...more } = {},
): Promise<FleetSample[]> {
  const world = new StorageWorld(simulatedDisk(rng.fork()), startMs, options)
  let storage, appender, receivers, elect
  const start = async () => {
    world.clock = simulatedClock(world.clock.nowMs(), promisesOnly())
    storage = await world.open()
    const { clock } = world
    elect = pairElections(clock, null)
    const replicas = {
      labels: ['__replica__'],
      elect: (claims) => elect(claims),
      clock,
    }
    appender = storage.appender.receiving()
    const shared = { appender, nowMs: () => clock.nowMs(), logger, seed: 1, replicas, ...more }
    receivers = Array.from({ length: nodes }, () => new WriteReceiver({ ...shared, metrics: new MetricsRegistry() }))
    for (const [i, one] of receivers.entries())
      await world.run(
        openPairLog(`/node${i}`, { disk: world.disk, clock, logger }, segmentBytes).then((log) => one.resume(log)),
      )
  }
  await start()
  for (const event of events.toSorted((a, b) => a.atMs - b.atMs)) {
    await world.clock.advance(Math.max(0, startMs + event.atMs - world.clock.nowMs()))
    if (event.restart === 'election') elect = pairElections(world.clock, null)
    await event.act?.(world, storage, appender)
    if (event.act !== undefined || event.restart === 'election') continue
    if (event.restart === undefined) {
      const body = fleetBody(event, startMs, event.labels)
      const receiving = receivers[event.node ?? rng.below(nodes)].receive('prometheus.WriteRequest', body, event.scope)
      expect(await world.run(receiving)).toMatchObject(event.outcome ?? { status: 204, message: '' })
      continue
    }
    if (event.restart === 'stop')
      await world.run(Promise.all(receivers.map((one) => one.close())).then(() => storage.close()))
    world.crash()
    await start()
  }
  await world.clock.advance(settleMs)
  const found = (await world.run(storage.workers.requestAll(operations.samples, everything))).flat()
  expect(world.errors).toEqual([])
  await world.run(storage.close())
  return fleetSamples(found, startMs)
}
