// Keeps deleted samples of foreign blocks from returning after an upgrade from release 0.2. A foreign block has series
// of all shards, such as one that Prometheus wrote, and is today imported into the shards. Release 0.2 imported no
// foreign blocks: each node had a copy, and recorded deletions only in the tombstones of that copy. So a copy that has
// missed deletions either gets the tombstones of another node's copy, or is no longer used.
import type { Logger } from '../../core/base/logger.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { listNumbered } from '../../core/ports/foreign-files.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import { foreignBlocksWorker } from '../../storage/shards/shared/worker-protocol.ts'
import type { BlockMeta } from '../../storage/tsdb/block/meta.ts'

/**
 * Merges tombstones that were fetched to a directory into this node's copies of their blocks, and removes the
 * directory.
 */
export async function mergeTombstones(
  { disk, workers }: Readonly<{ disk: Disk; workers: StorageWorkers }>,
  directory: string,
): Promise<void> {
  for (const ulid of disk.list(`${directory}/blocks`))
    await workers.request(foreignBlocksWorker, operations.mergeTombstones, {
      ulid,
      from: `${directory}/blocks/${ulid}`,
    })
  disk.remove(directory)
}

/**
 * Renames the foreign blocks of a node without replicas, so that they are not imported. Such a node has neither read
 * them nor applied deletions to them.
 */
export function setAsideUnreadBlocks(
  { disk, logger, dataDirectory }: Readonly<{ disk: Disk; logger: Logger; dataDirectory: string }>,
  blocks: readonly BlockMeta[],
): void {
  const hasReplicas = listNumbered(disk, `${dataDirectory}/promhive/shards`).length > 0
  if (hasReplicas) return
  // This directory exists while other nodes may lack the blocks that this node had before it joined
  if (disk.exists(`${dataDirectory}/promhive/brought`)) return

  const foreign = blocks.filter(({ shard }) => shard === null)
  for (const { ulid } of foreign) {
    const path = `${dataDirectory}/outdated-${ulid}`
    disk.remove(path)
    disk.rename(`${dataDirectory}/${ulid}`, path)
    logger.warn({ path }, 'A block that this node did not read may have missed deletions, and is set aside')
  }
  disk.syncDirectory(dataDirectory)
}
