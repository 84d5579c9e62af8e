// Finds blocks of shards of which this node has no replica, such as those from the snapshot of a single server. No query reads them.
// They are not imported, because they look like the remains of a removed replica, which may have samples that were deleted since.
import { messageOf } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import { every, type Clock } from '../../src/ports/clock.ts'
import type { Disk } from '../../src/ports/disk.ts'
import { blockNames } from '../../src/tsdb/block/directory.ts'
import { readMeta } from '../../src/tsdb/block/meta.ts'
import { shardDirectory } from '../storage-shard/shared/shard-files.ts'

export type StrayBlocksDependencies = Readonly<{ disk: Disk; clock: Clock; logger: Logger; dataDirectory: string }>

export const strayBlocksAdvice = 'move them out of the data directory, and import another Promhive’s data from `promhive cluster backup`'
const scanEveryMs = 30_000

export class StrayBlocks {
  readonly #deps: StrayBlocksDependencies
  /** The shard of each block, so that its meta.json is read only once. */
  #shards = new Map<string, number | undefined>()
  #lastFound = new Set<string>()
  names: readonly string[] = []
  readonly stop: () => void

  constructor(deps: StrayBlocksDependencies) {
    this.#deps = deps
    this.stop = every(deps.clock, scanEveryMs, () => {
      try {
        this.#scan()
      } catch (thrown) {
        deps.logger.debug({ err: messageOf(thrown) }, 'Cannot list the blocks now')
      }
    })
  }

  #scan(): void {
    const { disk, logger, dataDirectory } = this.#deps
    this.#shards = new Map(blockNames(disk, dataDirectory).map((name) => [name, this.#shards.get(name) ?? this.#readShard(name)]))
    const found = [...this.#shards]
      .filter(([, shard]) => shard !== undefined && !disk.exists(shardDirectory(dataDirectory, shard)))
      .map(([name]) => name)
    // A block must be found twice, because a copy or a split places the blocks before the shard's directory.
    const names = found.filter((name) => this.#lastFound.has(name))
    if (names.some((name) => !this.names.includes(name)))
      logger.warn({ blocks: names }, `Blocks of shards that this node does not have are not read: ${strayBlocksAdvice}`)
    this.#lastFound = new Set(found)
    this.names = names
  }

  #readShard(name: string): number | undefined {
    try {
      return readMeta(this.#deps.disk, `${this.#deps.dataDirectory}/${name}`).shard?.shard
    } catch {
      // The storage workers report unreadable blocks.
      return undefined
    }
  }
}
