// Moves the data of a node that joins an existing hive into separate blocks, which all nodes of the hive get later
// (actors/hive/brought-blocks.ts).
// Then the node begins with an empty directory.
// After an interruption, either the old directory or the blocks are complete, and the next start continues.
import { makeDurableDirectory, type Disk } from '../../ports/disk.ts'
import { blockNames, deleteBlock } from '../../tsdb/block/directory.ts'
import { readMeta, writeMeta } from '../../tsdb/block/meta.ts'
import { broughtDirectory } from '../../../actors/hive/brought-blocks.ts'
import { operations } from '../../../actors/storage-shard/shared/operations.ts'
import type { Storage } from '../storage/storage.ts'

/** @param openAlone opens the storage as that of a single node. */
export async function setDataAside(disk: Disk, dataDirectory: string, openAlone: () => Promise<Storage>): Promise<void> {
  const own = `${dataDirectory}/promhive`
  const brought = broughtDirectory(dataDirectory)
  if (!disk.exists(brought)) {
    const unfinished = `${brought}.tmp`
    disk.remove(unfinished)
    makeDurableDirectory(disk, `${unfinished}/blocks`)
    const storage = await openAlone()
    try {
      await storage.workers.requestAll(operations.snapshotTo, { directory: `${unfinished}/blocks`, skipHead: false })
    } finally {
      await storage.close()
    }
    for (const name of disk.list(`${unfinished}/blocks`)) {
      const path = `${unfinished}/blocks/${name}`
      // the hive may assign series to shards differently: a block without a shard is read by all shards
      writeMeta(disk, path, { ...readMeta(disk, path), shard: null })
    }
    disk.rename(unfinished, brought)
    disk.syncDirectory(own)
  }
  for (const name of blockNames(disk, dataDirectory)) deleteBlock(disk, dataDirectory, name)
  for (const name of disk.list(own)) if (`${own}/${name}` !== brought) disk.remove(`${own}/${name}`)
  disk.syncDirectory(own)
}
