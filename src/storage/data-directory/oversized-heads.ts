// Lets a server start whose heads do not fit into its memory, because its limit was lowered or because a release
// without series limits wrote them. One shard after the other is opened in a thread of its own, which writes series to
// blocks, saves a snapshot without them, and ends. These are the steps of a running shard, so a crash at any point
// loses nothing.
//
// A replica in a hive can only remove series that have ended from its head: other nodes still refer to the rest by
// number, and the hive's log is not read here.
import type { Logger } from '../../core/base/logger.ts'
import type { MemoryBudget } from '../../core/base/memory/memory-budget.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { reserveFrom } from '../tsdb/head/memory-account.ts'
import { seriesCost } from '../tsdb/head/series-usage.ts'
import type { ReadableLog, StorageWorkers } from '../shards/main/workers.ts'
import { operations } from '../shards/shared/operations.ts'
import { snapshotSizes } from '../shards/shared/shard-files.ts'

export type OversizedHeadsDependencies = Readonly<{
  disk: Disk
  logger: Logger
  dataDirectory: string
  memory: MemoryBudget
  shards: readonly number[]
  /** Creates one worker that has only this shard. */
  workerOf: (shard: number) => StorageWorkers
}>

/** A low estimate of a series' memory: five labels, whose texts it shares with other series. */
const smallSeriesBytes = seriesCost.series + 5 * seriesCost.label

export class OversizedHeads {
  readonly #deps: OversizedHeadsDependencies
  /**
   * Heads up to this size are loaded as they are. It includes the memory for scrapes and queries, so that a server
   * whose heads have fitted before keeps its series.
   */
  readonly bytesMax: number

  constructor(deps: OversizedHeadsDependencies) {
    this.#deps = deps
    this.bytesMax = deps.memory.headBytes + deps.memory.scrapeBytes + deps.memory.queryBytes
  }

  /** Whether the snapshots alone have too many series. */
  areInSnapshots(): boolean {
    const { disk, dataDirectory, shards } = this.#deps
    const hasLimit = this.bytesMax < Infinity
    if (!hasLimit) return false

    const { series } = snapshotSizes(disk, dataDirectory, shards)
    return series * smallSeriesBytes > this.bytesMax
  }

  /** @param log null in a hive. */
  async shrink(log: ReadableLog | null): Promise<void> {
    const { logger, memory, shards, workerOf } = this.#deps
    logger.warn(
      { limit_bytes: memory.limitBytes },
      'The heads do not fit into the memory limit: series are written to blocks, shard by shard',
    )

    // The growth of heads is limited from the fraction `reserveFrom` of their memory on. Each shard shrinks to its
    // share of that size.
    const bytesPerShard = (memory.headBytes * reserveFrom) / shards.length
    // Outside a hive (`isAlone`), a shard may also remove series that have not ended
    const request = { bytesMax: bytesPerShard, isAlone: log !== null }

    let remainingBytes = 0
    for (const shard of shards) {
      const worker = workerOf(shard)
      try {
        await worker.start(Promise.resolve(withoutTrimming(log)))
        const { series, bytes } = await worker.requestOwner(shard, operations.shrinkHead, { shard, ...request })
        remainingBytes += bytes
        logger.info({ shard, series }, 'Series are written to blocks')
      } finally {
        await worker.stop()
      }
    }

    if (remainingBytes > this.bytesMax)
      logger.error(
        { head_bytes: remainingBytes, limit_bytes: memory.limitBytes },
        'The heads still do not fit: if this process is killed, give it more memory until their series have ended and are in blocks',
      )
  }
}

/** A view of the log that removes no records, because remote write may still need them. Null gives an empty log. */
function withoutTrimming(log: ReadableLog | null): ReadableLog {
  const emptyLogOffsets = { first: 1, end: 0 }
  return {
    first: (shard) => log?.first(shard) ?? emptyLogOffsets.first,
    end: (shard) => log?.end(shard) ?? emptyLogOffsets.end,
    async *read(shard, from) {
      if (log !== null) yield* log.read(shard, from)
    },
    follow: (...reader) => log?.follow(...reader) ?? (() => {}),
    trim: () => Promise.resolve(),
    close: () => Promise.resolve(),
  }
}
