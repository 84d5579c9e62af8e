// Under release 0.2, all nodes had all foreign blocks, and only their tombstones show what was deleted in them.
import type { Logger } from '../../base/logger.ts'
import type { Disk } from '../../ports/disk.ts'
import { listNumbered } from '../../ports/foreign-files.ts'
import type { StorageWorkers } from '../../storage/main/workers.ts'
import { operations } from '../../storage/shared/operations.ts'
import { foreignBlocksWorker } from '../../storage/shared/worker-protocol.ts'
import type { BlockMeta } from '../../tsdb/block/meta.ts'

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

/** A node without replicas neither read its foreign blocks nor applied deletions to them. */
export function setAsideUnreadBlocks(
  { disk, logger, dataDirectory }: Readonly<{ disk: Disk; logger: Logger; dataDirectory: string }>,
  blocks: readonly BlockMeta[],
): void {
  // The other nodes may not yet have the blocks that this node had before it joined
  if (
    listNumbered(disk, `${dataDirectory}/promhive/shards`).length > 0 ||
    disk.exists(`${dataDirectory}/promhive/brought`)
  )
    return
  for (const { ulid } of blocks.filter(({ shard }) => shard === null)) {
    const path = `${dataDirectory}/outdated-${ulid}`
    disk.remove(path)
    disk.rename(`${dataDirectory}/${ulid}`, path)
    logger.warn({ path }, 'A block that this node did not read may have missed deletions, and is set aside')
  }
  disk.syncDirectory(dataDirectory)
}
