// The parts of a storage worker that load shards, apply records and deletions, and write snapshots, without the
// worker's state machines.
import { WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { ByteWriter } from '../../../src/core/base/bytes.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { decodeLabels, labelBytes } from '../../../src/core/model/label-bytes.ts'
import { equals } from '../../../src/core/model/matcher.ts'
import { SampleColumns } from '../../../src/core/model/samples.ts'
import { promisesOnly, simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { countsLength } from '../../../src/storage/shards/shared/counts.ts'
import { shardDirectory } from '../../../src/storage/shards/shared/shard-files.ts'
import { BlockDeletions } from '../../../src/storage/shards/worker/block-deletions.ts'
import { WorkerJobs } from '../../../src/storage/shards/worker/jobs.ts'
import { Manifests } from '../../../src/storage/shards/worker/repair/manifests.ts'
import { ShardLoader } from '../../../src/storage/shards/worker/shard-loader.ts'
import { SnapshotSchedule } from '../../../src/storage/shards/worker/snapshot-schedule.ts'
import { WorkerSnapshots } from '../../../src/storage/shards/worker/snapshots.ts'
import { ChunkStore } from '../../../src/storage/tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../../../src/storage/tsdb/head/exemplars.ts'
import { Head } from '../../../src/storage/tsdb/head/head.ts'
import { readSeries } from '../../../src/storage/tsdb/head/read.ts'

export const windowMs = 120_000

/** A start of a worker on `/data`. Chunks have four samples, and a segment has four chunks. */
export function startParts(disk = simulatedDisk(seededRng(1)), given = {}) {
  const { ids = [0], shardsTotal = 1, residentBytes = Infinity, exemplarsMax = 10, deletionDependencies = {} } = given
  const clock = simulatedClock(0, promisesOnly())
  const sent = []
  const logged = []
  const requested = []
  const send = (message) => void sent.push(message)
  const note = (fields, message) => void logged.push({ ...fields, message })
  const log = { ...silentLogger, warn: note, error: note }
  const dataDirectory = '/data'
  const setup = { dataDirectory, shards: ids, shardsTotal }
  const chunks = new ChunkStore(
    disk,
    (id) => `${shardDirectory(dataDirectory, id)}/chunks`,
    residentBytes,
    undefined,
    128,
  )
  const head = new Head(chunks, { samplesPerChunk: 4, chunkRangeMs: windowMs })
  const exemplars = new ExemplarRing(exemplarsMax)
  const shards = new Map()
  const jobs = new WorkerJobs(clock, 0)
  const manifests = new Manifests({ disk, setup, log, onLosses: () => {} })
  const schedule = new SnapshotSchedule(clock, { tailUs: 1_000, quietMs: 1_000 }, (id) => requested.push(id))
  const blocks = { of: () => [], foreign: () => [], hide: () => {} }
  const deletions = new BlockDeletions({
    clock,
    log,
    blocks,
    manifests,
    hasCutsAhead: () => false,
    ...deletionDependencies,
  })
  const snapshots = new WorkerSnapshots({
    disk,
    dataDirectory,
    clock,
    jobs,
    chunks,
    deletions,
    manifests,
    schedule,
    log,
    send,
  })
  const loader = new ShardLoader({ disk, setup, log, head, exemplars, shards, manifests, schedule, send })
  loader.loadFirst()
  for (const { id, applied } of shards.values()) snapshots.opened(id, applied)
  const parts = { head, exemplars, shards, manifests, schedule, deletions, jobs, snapshots, loader }
  return { ...parts, shard: shards.get(ids[0]), disk, clock, sent, logged, requested }
}

/** @param given `names` are announced with their indexes as refs; `samples` are `[ref, timeMs, value = 1]`. */
export function recordOf(given = {}): Uint8Array {
  const {
    names = [],
    samples = [],
    exemplars = [],
    released = [],
    deletions = [],
    appendedMs = 1e7,
    lateMs = 0,
    limits = null,
  } = given
  const builder = new WriteBatchBuilder()
  names.forEach((name, ref) => builder.announce(ref, typeof name === 'string' ? labelBytes(['__name__', name]) : name))
  for (const [ref, timeMs, value = 1] of samples) builder.add(ref, timeMs, value)
  for (const [ref, timeMs] of exemplars)
    builder.addExemplar({ ref, labels: ['trace', 't'], value: 1, timeMs, hasTime: true })
  for (const ref of released) builder.release(ref)
  for (const deletion of deletions) builder.addDeletion(deletion)
  if (given.cutsStaleSeries) builder.cutStaleSeries()
  const noLimits = { seriesMax: 0, labels: [], shards: 1, headBytesMax: Infinity, exempt: new Uint8Array(0) }
  return builder.encode(appendedMs, lateMs, () => limits && { ...noLimits, ...limits })
}

/** Applies a record, or the parts of one, as the next of the shard's log. */
export function applyNext(shard, record, publisher = 1) {
  const counts = new Float64Array(countsLength)
  const refusals = []
  const sequence = (shard.publishers.get(publisher)?.lastSequence ?? 0) + 1
  const bytes = record instanceof Uint8Array ? record : recordOf(record)
  const isAllStored = shard.apply(shard.applied + 1, publisher, sequence, bytes, counts, refusals)
  return { counts, refusals, isAllStored }
}

export const deletionOf = (name, startMs, endMs, more = {}) => ({
  matchers: [equals('__name__', name)],
  startMs,
  endMs,
  ...more,
})

/** The times of a shard's samples in the head, by the name of their series. */
export function timesOf(shard): Record<string, number[]> {
  const entryOf = (series) => {
    const labels = new ByteWriter(32)
    const columns = new SampleColumns()
    shard.head.writeLabels(series, labels)
    readSeries(shard.head, series, -Infinity, Infinity, columns)
    return [decodeLabels(labels.written())[1], [...columns.times.subarray(0, columns.length)]]
  }
  return Object.fromEntries(shard.members().map(entryOf))
}
