// Measures how many bytes each of this node's foreign blocks will add to each shard when it is imported. A foreign
// block has series of all shards, and its `key` identifies it on all nodes. block-imports.ts announces these sizes, so
// that every node can check whether its imports fit within the retention's size limit. Without such a limit, nothing is
// measured.
import type { ForeignBlock, ImportSizes } from '../../../protocols/bus/repair-messages.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { lacksRoom } from '../../core/ports/disk-reserve.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import { repairOperations } from '../../storage/shards/shared/repair-operations.ts'
import { foreignBlocksWorker } from '../../storage/shards/shared/worker-protocol.ts'

export type MeasuredSizesDependencies = Readonly<{
  membership: Membership
  workers: StorageWorkers
  clock: Clock
  logger: Logger
  /** The size above which retention deletes history, or `noSizeLimit`. */
  limitBytes: () => number
}>

export const noSizeLimit = 0
const retryAfterMs = 60_000

export class MeasuredSizes {
  readonly #deps: MeasuredSizesDependencies
  readonly #directory: string
  /** By `#cacheIdOf`. */
  #sizes = new Map<string, ImportSizes>()
  #isMeasuring = false
  #retryAtMs = -Infinity
  /** Why the last measurement has lacked disk space; null if it has not. */
  diskWait: string | null = null

  /** @param directory for temporary files. */
  constructor(deps: MeasuredSizesDependencies, directory: string) {
    this.#deps = deps
    this.#directory = directory
  }

  /** The block with its measured sizes, as it is announced to other nodes. `sizes` is null until they are known. */
  announced(block: ForeignBlock): ForeignBlock {
    if (this.#deps.limitBytes() === noSizeLimit) return block
    const sizes = this.#sizes.get(this.#cacheIdOf(block))
    if (sizes === undefined) return { ...block, sizes: null }
    // `sizes.bytes` has a pair of shard and bytes for each shard
    const totalBytes = sizes.bytes.reduce((sum, [, bytes]) => sum + bytes, 0)
    return { ...block, sizes, bytes: totalBytes }
  }

  /**
   * Measures all blocks if any is new, because a new block may duplicate samples of the others. Takes long, and never
   * rejects.
   */
  async measure(blocks: readonly ForeignBlock[]): Promise<void> {
    const { membership, workers, clock, logger, limitBytes } = this.#deps
    if (limitBytes() === noSizeLimit || this.#isMeasuring || clock.monotonicMs() < this.#retryAtMs) return

    const blockKeysByCacheId = new Map(blocks.map((block) => [this.#cacheIdOf(block), block.key]))
    if (blockKeysByCacheId.keys().every((id) => this.#sizes.has(id))) return

    this.#isMeasuring = true
    try {
      const shards = membership.table.rows.length
      const request = { shards, directory: this.#directory }
      const sizesByBlockKey = new Map(await workers.request(foreignBlocksWorker, repairOperations.importSizes, request))

      this.#sizes = new Map()
      for (const [cacheId, key] of blockKeysByCacheId) {
        // A block that cannot be opened has no sizes, and nothing is imported from it
        this.#sizes.set(cacheId, sizesByBlockKey.get(key) ?? { shards, bytes: [] })
      }
      this.diskWait = null
    } catch (thrown) {
      this.diskWait = lacksRoom(thrown) ? thrown.message : null
      this.#retryAtMs = clock.monotonicMs() + retryAfterMs
      logger.warn(
        { err: messageOf(thrown) },
        'Cannot measure whether foreign blocks fit into the retention size: retrying in a minute',
      )
    } finally {
      this.#isMeasuring = false
    }
  }

  /**
   * Identifies a measurement. The block's `key` is not enough: the sizes change when shards split, and when a block
   * that was still being copied becomes intact.
   */
  #cacheIdOf({ key, isDamaged }: ForeignBlock): string {
    return `${key} ${isDamaged} ${this.#deps.membership.table.rows.length}`
  }
}
