// Stores the labels that spooled records depend on. A record names its series by refs, which earlier records have announced. If NATS loses
// those and the writer restarts, the replica that continues the log may not know the refs, and nobody else could announce them again.
//
// So when a process first spools a record for a shard, it writes all its announcements for that shard to disk, and later only the new ones.
//
//   ‹data›/promhive/announced/   a log like the spool, whose records are the entries of OpenSeries
import { decodePeerMessage, encodePeerMessage } from '../../protocols/bus/peer-message.ts'
import type { Log } from '../../cluster/ports.ts'
import { messageOf } from '../../src/base/errors.ts'
import type { ShardId } from '../../src/model/ids.ts'
import type { Logger } from '../../src/base/logger.ts'
import { OpenSeries, type OpenSeriesEntry } from '../storage-shard/main/open-series.ts'

export class SpooledSeries {
  readonly #log: Log
  /** By shard and publisher: the series of earlier processes. */
  readonly #earlier: Map<number, OpenSeries>[] = []
  /** By shard: the entries that are stored or being stored, each with the promise of its write. */
  readonly #saved: WeakMap<OpenSeriesEntry, Promise<unknown>>[] = []

  constructor(log: Log) {
    this.#log = log
  }

  /** Reads the series of earlier processes, for shards whose spool has records. */
  async load(shards: readonly ShardId[], logger: Logger): Promise<void> {
    for (const shard of shards) {
      const entries: (OpenSeriesEntry & Readonly<{ publisher: number }>)[] = []
      try {
        for await (const { publisher, bytes } of this.#log.read(shard, this.#log.first(shard)))
          entries.push({ ...(decodePeerMessage(bytes.slice()) as OpenSeriesEntry), publisher })
      } catch (thrown) {
        logger.warn({ shard, err: messageOf(thrown) }, 'Cannot read the series of spooled records: replicas must know them from the log')
        continue
      }
      const byPublisher = (this.#earlier[shard] = new Map<number, OpenSeries>())
      // An entry that was written again after a failure is out of order.
      for (const entry of entries.sort((a, b) => a.sequence - b.sequence)) {
        if (!byPublisher.has(entry.publisher)) byPublisher.set(entry.publisher, new OpenSeries())
        byPublisher.get(entry.publisher)!.note(entry)
      }
    }
  }

  earlier(shard: ShardId, publisher: number): OpenSeries | undefined {
    return this.#earlier[shard]?.get(publisher)
  }

  /** Copies the series of earlier processes from a parent to its child. Resolves when they are on disk, or the writes have failed. */
  async inherit(parent: ShardId, child: ShardId): Promise<void> {
    for (const [publisher, series] of this.#earlier[parent] ?? []) {
      ;(this.#earlier[child] ??= new Map()).set(publisher, series)
      await this.save(child, publisher, series, false)
    }
  }

  /**
   * Resolves when all entries are on disk, or their writes have failed. The next call retries these, unless they were too big for the log.
   * @param isSpoolEmpty whether the shard's spool is empty, so that no record needs the entries that are stored so far.
   */
  async save(shard: ShardId, publisher: number, { entries }: OpenSeries, isSpoolEmpty: boolean): Promise<void> {
    const log = this.#log
    // After a restart or `OpenSeries.tidy`, the first entry is not stored yet. The given entries then replace all stored ones.
    if (isSpoolEmpty && entries.length > 0 && this.#saved[shard]?.has(entries[0]!) !== true) {
      this.#saved[shard] = new WeakMap()
      this.#earlier[shard]?.clear()
      // If this fails, the old entries only take space.
      log.trim(shard, log.end(shard) + 1).catch(() => {})
    }
    const saved = (this.#saved[shard] ??= new WeakMap())
    const write = async (entry: OpenSeriesEntry): Promise<void> => {
      const { kind } = await log.append(shard, new Uint8Array(encodePeerMessage(entry)), { publisher, sequence: entry.sequence })
      if (kind !== 'ok' && kind !== 'tooBig') saved.delete(entry)
    }
    for (const entry of entries) if (!saved.has(entry)) saved.set(entry, write(entry))
    await Promise.all(entries.map((entry) => saved.get(entry)!))
  }

  close(): Promise<void> {
    return this.#log.close()
  }
}
