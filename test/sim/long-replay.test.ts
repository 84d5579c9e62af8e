// A start whose log is much larger than what may wait for a storage worker.
import { expect, it } from 'vitest'
import { unappliedBytesMax } from '../../src/storage/shards/main/record-backlog.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { simulatedCompute } from '../../src/core/ports/simulated/compute.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { storageMetrics } from '../../src/server/storage/storage-metrics.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

/** A worker that gets each message a second late. */
function slowCompute(world, port) {
  const compute = simulatedCompute(1)
  const start = async (...args) => {
    const worker = await compute.start(...args)
    const send = (message, transfer) => {
      const bytes = (message.records ?? []).reduce((sum, record) => sum + record.bytes.length, 0)
      port.total += bytes
      port.peak = Math.max(port.peak, (port.waiting += bytes))
      world.clock.after(1_000, () => {
        port.waiting -= bytes
        worker.send(message, transfer)
      })
    }
    return { ...worker, send }
  }
  return { ...compute, start }
}

it.each(['none', 'snappy'])('reads the log only as fast as it is applied, compression %s', async (walCompression) => {
  const options = { ...smallWorld, shards: 1, walCompression, walSegmentBytes: 4 << 20, snapshotTailUs: Infinity }
  const world = new StorageWorld(simulatedDisk(seededRng(1)), 1_700_000_000_000, options)
  const { appender } = await world.open()
  const appends = 100
  const length = 150
  for (let n = 0; n < appends; n++) {
    const handles = Uint32Array.from({ length }, (_, i) =>
      appender.open(['__name__', `m${n}_${i}`, 'path', ''.padEnd(2_000, `${i}/`)]),
    )
    await world.run(
      appender.append({ length, handles, values: new Float64Array(length), times: null, timeMs: 1_700_000_000_000 }),
    )
  }
  world.crash()
  const port = { total: 0, waiting: 0, peak: 0 }
  options.compute = slowCompute(world, port)
  const metrics = await world.run(storageMetrics(await world.open()))
  expect(metrics.find(({ name }) => name === 'prometheus_tsdb_head_series').samples[0].value).toBe(appends * length)
  expect(port.total).toBeGreaterThan(3 * unappliedBytesMax)
  expect(port.peak).toBeLessThan(1.5 * unappliedBytesMax)
})
