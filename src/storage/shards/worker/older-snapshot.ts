// Loads a valid snapshot that an older version could not read and renamed to `damaged-snapshot-…`, so that its samples
// can be recovered (src/storage/data-directory/older-snapshots.ts). It goes into a separate head, and no file is
// changed.
import { PromhiveError } from '../../../core/base/errors.ts'
import { silentLogger } from '../../../core/base/logger.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { readOnlyDisk } from '../../../core/ports/read-only-disk.ts'
import { decodeChunk } from '../../tsdb/chunks/decode.ts'
import { ChunkStore } from '../../tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../../tsdb/head/exemplars.ts'
import { Head } from '../../tsdb/head/head.ts'
import { checkSnapshot, restoreSnapshot } from '../../tsdb/head/snapshot-read.ts'
import type { Log, LogRecord } from '../../../../cluster/ports.ts'
import { decodeWriteBatch } from '../../../../protocols/bus/write-batch.ts'
import { countsLength } from '../shared/counts.ts'
import { Shard } from './shard.ts'

export type ShardLog = Pick<Log, 'first' | 'end' | 'read'>
type HeadSettings = Readonly<{ samplesPerChunk: number; chunkRangeMs: number }>

const noMemoryLimit = Infinity
const noExemplars = 0

export class SetAsideSnapshot {
  readonly shard: Shard
  /** Offset of the last record in the snapshot. */
  readonly offset: number
  /**
   * Number of full chunks whose files are gone. A server removes them after two snapshots that do not refer to them.
   */
  readonly chunksLost: number

  private constructor(shard: Shard, chunksLost: number) {
    this.shard = shard
    this.offset = shard.applied
    this.chunksLost = chunksLost
  }

  /** Returns null if the file really is damaged. `directory` is the shard's directory. */
  static load(disk: Disk, directory: string, name: string, settings: HeadSettings): SetAsideSnapshot | null {
    const restore = (bytes: Uint8Array, chunkDirectory: string): Shard => {
      const head = new Head(new ChunkStore(readOnlyDisk(disk), () => chunkDirectory, noMemoryLimit), settings)
      const state = restoreSnapshot(head, bytes)
      head.index()
      const shard = new Shard(state.shard, head, new ExemplarRing(noExemplars), silentLogger)
      shard.restore(state)
      return shard
    }

    try {
      const bytes = disk.read(`${directory}/${name}`)
      const problem = checkSnapshot(bytes)
      if (problem !== null) return null

      const shard = restore(bytes, `${directory}/chunks`)
      const { chunks } = shard.head
      if (haveExpectedTimes(chunks)) return new SetAsideSnapshot(shard, chunks.chunksLost)

      // The chunk files were removed, and their numbers reused for chunks of other series. So the snapshot is loaded
      // again with a directory that does not exist, which makes all chunks read as empty.
      return new SetAsideSnapshot(restore(bytes, `${directory}/no-chunks`), chunks.live)
    } catch (thrown) {
      if (thrown instanceof PromhiveError) return null
      throw thrown
    }
  }

  /**
   * Whether the log still has the snapshot's last record. A log that was deleted and recreated has a different record,
   * with newer samples, at that offset.
   */
  async isContinuedBy(log: ShardLog): Promise<boolean> {
    const { shard, offset } = this
    if (log.first(shard.id) > offset || log.end(shard.id) < offset) return false

    let isSameRecord = false
    await eachRecord(log, shard.id, offset, ({ publisher, sequence, bytes }) => {
      const { times, length, histograms } = decodeWriteBatch(bytes)
      const isOld = (timeMs: number): boolean => timeMs <= shard.maxTime
      const isAppliedInSnapshot = shard.hasPassed(publisher, sequence)
      const hasOnlyOldSamples =
        times.subarray(0, length).every(isOld) && histograms.every(({ timeMs }) => isOld(timeMs))
      isSameRecord = isAppliedInSnapshot && hasOnlyOldSamples
      return 'stop'
    })
    return isSameRecord
  }

  /**
   * Applies all later deletions, and the remaining records of the writers (publishers) in the snapshot. Those records
   * name series by numbers that only the snapshot can resolve.
   * @param log must continue the snapshot.
   * @returns false if a record cannot be read, so that a deletion may be missing.
   */
  catchUp(log: ShardLog): Promise<boolean> {
    const { shard } = this
    const ignoredCounts = new Float64Array(countsLength)
    return eachRecord(log, shard.id, this.offset + 1, ({ offset, publisher, sequence, bytes }) => {
      const ignoredRefusals: number[] = []
      if (shard.publishers.has(publisher))
        shard.apply(offset, publisher, sequence, bytes, ignoredCounts, ignoredRefusals)
      else for (const deletion of decodeWriteBatch(bytes).deletions) shard.deleteSamples(deletion)
      return 'continue'
    })
  }
}

/** Visits records from offset `from` on. Returns false if one cannot be read. */
async function eachRecord(
  log: ShardLog,
  shard: number,
  from: number,
  visit: (record: LogRecord) => 'continue' | 'stop',
): Promise<boolean> {
  try {
    for await (const record of log.read(shard, from)) if (visit(record) === 'stop') break
    return true
  } catch (thrown) {
    if (thrown instanceof PromhiveError) return false
    throw thrown
  }
}

/** Whether every chunk whose file exists begins and ends when the snapshot says. Reads all files. */
function haveExpectedTimes(chunks: ChunkStore): boolean {
  const samples = new SampleColumns()
  // No chunk has been released, so the entries have no gaps
  for (let entry = 0; entry < chunks.live; entry++) {
    if (chunks.isLost(entry)) continue
    samples.clear()
    try {
      decodeChunk(chunks.encoding(entry), chunks.data(entry), -Infinity, Infinity, samples)
    } catch {
      return false
    }
    const { times, length } = samples
    if (length === 0) return false
    if (times[0] !== chunks.minTimes[entry] || times[length - 1] !== chunks.maxTime(entry)) return false
  }
  return true
}
