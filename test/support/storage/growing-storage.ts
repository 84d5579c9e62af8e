// A storage with the usual lengths of chunks and blocks, which gets hours or weeks of samples in virtual time.
import { seededRng } from '../../../src/core/base/rng.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'
import { promisesOnly, simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { smallWorld, StorageWorld } from './world.ts'

export const hourMs = 3_600_000
export const dayMs = 24 * hourMs

/** Each gives the next value from the last one. */
export const valueKinds = {
  constant: () => 1,
  counter: (value, rng) => value + rng.below(50),
  decimal: (_, rng) => rng.below(10_000) / 100,
  noise: (_, rng) => rng.next(),
}

/** The series of a metric, whose name is a key of `valueKinds`. */
export const seriesOf = (name, count, labels = {}) =>
  Array.from({ length: count }, (_, id) => ({
    labels: { __name__: name, job: 'prod', instance: `host-${id}:9100`, ...labels },
    next: valueKinds[name],
  }))

export async function growingStorage({ intervalMs = 60_000, blocks = {}, startMs = 1_700_006_400_000, ...options }) {
  const rng = seededRng(1)
  const world = new StorageWorld(simulatedDisk(rng), startMs, {
    ...smallWorld,
    samplesPerChunk: 120,
    sliceMs: 8,
    snapshotTailUs: 10_000,
    chunkRangeMs: 2 * hourMs,
    blocks: { ...smallWorld.blocks, maxBlockMs: 31 * dayMs, ...blocks },
    ...options,
  })
  world.clock = simulatedClock(startMs, promisesOnly())
  const storage = await world.open()
  let series = []

  async function append(lengthMs) {
    const count = lengthMs / intervalMs
    const length = count * series.length
    const batch = { length, handles: new Uint32Array(length), values: new Float64Array(length), timeMs: 0 }
    const times = new Float64Array(length)
    const fromMs = Math.floor(world.clock.nowMs() / intervalMs) * intervalMs
    let at = 0
    for (const one of series)
      for (let i = 1; i <= count; i++, at++) {
        batch.handles[at] = one.handle
        batch.values[at] = one.value = one.next(one.value, rng)
        times[at] = fromMs + i * intervalMs
      }
    await world.clock.advance(fromMs + lengthMs - world.clock.nowMs())
    if (length > 0) await world.run(storage.appender.append({ ...batch, times }))
  }

  return {
    world,
    storage,
    /** Replaces the series that get samples. */
    expose(all) {
      for (const { handle } of series) storage.appender.release(handle)
      series = all.map((one) => ({ ...one, value: 0, handle: storage.appender.open(labelsFromObject(one.labels)) }))
    },
    /** Appends samples, and maintains the storage after every hour of them. */
    async grow(lengthMs, afterHour = () => {}) {
      for (let leftMs = lengthMs; leftMs > 0; leftMs -= hourMs) {
        await append(Math.min(leftMs, hourMs))
        await world.run(storage.maintain())
        afterHour()
      }
    },
    /** The bytes of all files of blocks. */
    blockBytes: () =>
      world.disk
        .list('/data')
        .filter((name) => /^[0-9A-Z]{26}$/.test(name))
        .flatMap((name) => world.files(`/data/${name}`))
        .reduce((sum, path) => sum + world.disk.stat(path).sizeBytes, 0),
  }
}
