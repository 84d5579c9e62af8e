// Stores the labels of the series in spooled records, which wait on this node's disk for NATS.
//
// A record names its series by numbers (refs), whose labels earlier records have announced. If NATS loses those earlier
// records, a replica may not know the refs. A running writer announces them again from memory (OpenSeries), but the
// spool outlives a restart, so the announcements must be on disk too.
//
// When a process first spools a record for a shard, it stores all its announcements for that shard, and with later
// records only the new announcements. They are stored in a log of their own, ‹data›/promhive/announced/, as entries of
// OpenSeries. Each entry has the series that one record announced and released. A publisher is one run of this node.
import { decodePeerMessage, encodePeerMessage } from '../../../protocols/bus/peer-message.ts'
import type { Log } from '../../../cluster/ports.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { ShardId } from '../../core/model/ids.ts'
import type { Logger } from '../../core/base/logger.ts'
import { OpenSeries, type OpenSeriesEntry } from '../../storage/shards/main/open-series.ts'

/** The size of the entries that are written or read at once. */
const batchBytesMax = 1 << 20

export class SpooledSeries {
  readonly #log: Log
  /** By shard and publisher: the series that earlier runs of this node have announced. */
  readonly #seriesOfEarlierRuns: Map<number, OpenSeries>[] = []
  /**
   * By shard: each entry's pending write, or 'stored' afterwards. Finished promises are not kept, because an outage of
   * days collects too many to await each one again.
   */
  readonly #writeStates: WeakMap<OpenSeriesEntry, Promise<void> | 'stored'>[] = []

  constructor(log: Log) {
    this.#log = log
  }

  /**
   * Reads the series that earlier runs of this node have stored.
   * @param shards those whose spool has records.
   * @param pause is awaited regularly, so that other work can run.
   */
  async load(shards: readonly ShardId[], logger: Logger, pause: () => Promise<void>): Promise<void> {
    let batchBytes = 0
    for (const shard of shards) {
      const entries: (OpenSeriesEntry & Readonly<{ publisher: number }>)[] = []
      try {
        for await (const { publisher, bytes } of this.#log.read(shard, this.#log.first(shard))) {
          const entry = decodePeerMessage(bytes.slice()) as OpenSeriesEntry
          entries.push({ ...entry, publisher })
          batchBytes += bytes.length
          if (batchBytes < batchBytesMax) continue
          await pause()
          batchBytes = 0
        }
      } catch (thrown) {
        logger.warn(
          { shard, err: messageOf(thrown) },
          'Cannot read the series of spooled records: their samples may be dropped if NATS has lost its log too',
        )
        continue
      }

      const byPublisher = new Map<number, OpenSeries>()
      this.#seriesOfEarlierRuns[shard] = byPublisher
      // Sort by sequence, because an entry whose first write failed is stored after newer entries.
      for (const entry of entries.sort((a, b) => a.sequence - b.sequence)) {
        if (!byPublisher.has(entry.publisher)) byPublisher.set(entry.publisher, new OpenSeries())
        byPublisher.get(entry.publisher)!.note(entry)
      }
    }
  }

  /**
   * The series that an earlier run of this node, `publisher`, has announced to a shard; undefined if none were loaded.
   */
  earlier(shard: ShardId, publisher: number): OpenSeries | undefined {
    return this.#seriesOfEarlierRuns[shard]?.get(publisher)
  }

  /**
   * Copies the series of earlier runs from a shard that has split to the new shard. Resolves when they are on disk, or
   * the writes have failed.
   */
  async inherit(parent: ShardId, child: ShardId): Promise<void> {
    for (const [publisher, series] of this.#seriesOfEarlierRuns[parent] ?? []) {
      this.#seriesOfEarlierRuns[child] ??= new Map()
      this.#seriesOfEarlierRuns[child].set(publisher, series)
      // The child's spool is about to get the parent's records, so no stored entry may be removed.
      const isSpoolEmpty = false
      await this.save(child, publisher, series, isSpoolEmpty)
    }
  }

  /**
   * Stores the entries that are not stored yet, and resolves when all writes have succeeded or failed. The next call
   * retries a failed write, unless the entry was too big for the log.
   * @param isSpoolEmpty whether the shard's spool is empty, so that no record needs the entries that are stored so far.
   */
  async save(shard: ShardId, publisher: number, { entries }: OpenSeries, isSpoolEmpty: boolean): Promise<void> {
    const log = this.#log
    // If even the first entry is not stored, the process has restarted or `OpenSeries.tidy` has merged the entries. The
    // stored entries are then obsolete, and are removed if no spooled record needs them.
    const [firstEntry] = entries
    const areStoredObsolete = firstEntry !== undefined && !this.#writeStates[shard]?.has(firstEntry)
    if (isSpoolEmpty && areStoredObsolete) {
      this.#writeStates[shard] = new WeakMap()
      this.#seriesOfEarlierRuns[shard]?.clear()
      // If this fails, the old entries only take space.
      log.trim(shard, log.end(shard) + 1).catch(() => {})
    }

    this.#writeStates[shard] ??= new WeakMap()
    const writeStates = this.#writeStates[shard]
    const write = async (entry: OpenSeriesEntry): Promise<void> => {
      const bytes = new Uint8Array(encodePeerMessage(entry))
      const { kind } = await log.append(shard, bytes, { publisher, sequence: entry.sequence })
      const shouldRetry = kind !== 'ok' && kind !== 'tooBig'
      if (shouldRetry) writeStates.delete(entry)
      else writeStates.set(entry, 'stored')
    }

    // The first save has all series of the shard, so it pauses for the disk, which lets other work run
    let writes: Promise<void>[] = []
    let batchBytes = 0
    for (const entry of entries.slice()) {
      if (!writeStates.has(entry)) {
        writeStates.set(entry, write(entry))
        batchBytes += entry.announced.length
      }
      const writing = writeStates.get(entry)!
      if (writing !== 'stored') writes.push(writing)
      if (batchBytes < batchBytesMax) continue
      await Promise.all(writes)
      writes = []
      batchBytes = 0
    }
    await Promise.all(writes)
  }

  close(): Promise<void> {
    return this.#log.close()
  }
}
