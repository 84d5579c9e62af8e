// Has a storage worker measure what this node's foreign blocks will take in each shard, for the announcements of
// block-imports.ts.
import type { ForeignBlock, ImportSizes } from '../../../protocols/bus/repair-messages.ts'
import { messageOf } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock } from '../../ports/clock.ts'
import { lacksRoom } from '../../ports/disk-reserve.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import type { StorageWorkers } from '../../storage/main/workers.ts'
import { repairOperations } from '../../storage/shared/repair-operations.ts'
import { foreignBlocksWorker } from '../../storage/shared/worker-protocol.ts'

export type MeasuredSizesDependencies = Readonly<{
  membership: Membership
  workers: StorageWorkers
  clock: Clock
  logger: Logger
  /** The size above which retention deletes history; 0 if there is none. */
  limitBytes: () => number
}>

const measureAgainMs = 60_000

export class MeasuredSizes {
  readonly #deps: MeasuredSizesDependencies
  readonly #directory: string
  /** By `#idOf`. */
  #sizes = new Map<string, ImportSizes>()
  #isBusy = false
  #dueMs = -Infinity
  /** Why the last measurement has lacked disk space; null if it has not. */
  diskWait: string | null = null

  /** @param directory for temporary files. */
  constructor(deps: MeasuredSizesDependencies, directory: string) {
    this.#deps = deps
    this.#directory = directory
  }

  /** The block with its measured sizes, as it is announced to other nodes. */
  announced(block: ForeignBlock): ForeignBlock {
    if (this.#deps.limitBytes() === 0) return block
    const sizes = this.#sizes.get(this.#idOf(block))
    if (sizes === undefined) return { ...block, sizes: null }
    return { ...block, sizes, bytes: sizes.bytes.reduce((sum, [, bytes]) => sum + bytes, 0) }
  }

  /**
   * Measures all blocks if any is new, because a new block may duplicate samples of the others. Takes long, and never
   * rejects.
   */
  async measure(blocks: readonly ForeignBlock[]): Promise<void> {
    const { membership, workers, clock, logger, limitBytes } = this.#deps
    if (limitBytes() === 0 || this.#isBusy || clock.monotonicMs() < this.#dueMs) return

    const ids = new Map(blocks.map((block) => [this.#idOf(block), block.key]))
    if (ids.keys().every((id) => this.#sizes.has(id))) return

    this.#isBusy = true
    try {
      const shards = membership.table.rows.length
      const found = new Map(
        await workers.request(foreignBlocksWorker, repairOperations.importSizes, {
          shards,
          directory: this.#directory,
        }),
      )
      // Nothing is imported from a block that cannot be opened
      this.#sizes = new Map(Array.from(ids, ([id, key]) => [id, found.get(key) ?? { shards, bytes: [] }]))
      this.diskWait = null
    } catch (thrown) {
      this.diskWait = lacksRoom(thrown) ? thrown.message : null
      this.#dueMs = clock.monotonicMs() + measureAgainMs
      logger.warn(
        { err: messageOf(thrown) },
        'Cannot measure whether foreign blocks fit into the retention size: retrying in a minute',
      )
    } finally {
      this.#isBusy = false
    }
  }

  /** The sizes change when shards split, and when a block that was still being copied becomes intact. */
  #idOf({ key, isDamaged }: ForeignBlock): string {
    return `${key} ${isDamaged} ${this.#deps.membership.table.rows.length}`
  }
}
