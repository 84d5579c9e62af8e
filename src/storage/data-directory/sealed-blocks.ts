// Seals a data directory: turns all its samples into foreign blocks. These belong to no shard, so a hive with any
// number of shards can read them. A node does this when it brings data of its own into a hive: it ran alone before, or
// its former hive has been displaced by an older one of the same name. There are two steps, and each can be repeated
// after a crash:
//
//   seal        writes the blocks to promhive/sealed.tmp, and renames that to promhive/sealed
//   startOver   removes the old blocks and the other files in promhive/, and renames promhive/sealed to
//               promhive/brought
//
// The node then joins like a new one, and `placeSealed` moves the blocks back, from where the hive imports them like
// any others.
import { directoryOf, makeDurableDirectory, replaceFile, type Disk } from '../../core/ports/disk.ts'
import type { Random } from '../../core/ports/random.ts'
import { blockNames, deleteBlock, isDamaged, linkBlock, setAsideBlock } from '../tsdb/block/directory.ts'
import { readMeta } from '../tsdb/block/meta.ts'
import { finishSteps } from '../../core/base/steps.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import { makeForeign } from '../tsdb/block/foreign.ts'
import type { StorageOrigin } from '../../../protocols/bus/peer-message.ts'
import { takeOrigin, writeOrigin } from '../shards/shared/origin-file.ts'
import { setAsideUnsentLog, unsentDirectory } from './unsent-log.ts'

export type SealDependencies = Readonly<{
  disk: Disk
  random: Random
  dataDirectory: string
  /** The storage's external labels and deletions, which accompany the blocks. Without a bucket, it has no labels. */
  origin: () => Promise<StorageOrigin | null>
}>

/** Where the sealed blocks wait, after `startOver`, until the node has joined and opened them. */
export const broughtDirectory = (dataDirectory: string): string => `${dataDirectory}/promhive/brought`
export const sealedDirectory = (dataDirectory: string): string => `${dataDirectory}/promhive/sealed`

/** Whether `seal` has finished and `startOver` has yet to follow. */
export function isSealed(disk: Disk, dataDirectory: string): boolean {
  return disk.exists(sealedDirectory(dataDirectory))
}

/**
 * Writes all samples as foreign blocks to `target`, and leaves the storage as it is.
 * @param writeBlocks writes the head as blocks into the given directory, and links the storage's open blocks.
 * @param target `isSealed` and `startOver` look only at the default, so another directory does not trigger a reset.
 */
export async function seal(
  deps: SealDependencies,
  writeBlocks: (directory: string) => Promise<void>,
  target = sealedDirectory(deps.dataDirectory),
): Promise<void> {
  const { disk, random, dataDirectory } = deps
  const unfinishedDirectory = `${target}.tmp`
  const blocksDirectory = `${unfinishedDirectory}/blocks`
  disk.remove(unfinishedDirectory)
  makeDurableDirectory(disk, blocksDirectory)
  await writeBlocks(blocksDirectory)

  const origin = await deps.origin()
  // The deletions of a server that has never had a bucket must not reach the hive's bucket
  if (origin !== null && origin.labels.length > 0) writeOrigin(disk, unfinishedDirectory, origin)

  // The blocks get new names. A random salt keeps these apart from the names of other nodes' blocks
  const salt = (): string => random.bytes(8).join()
  // Rewrites the shards' blocks in `blocksDirectory` as foreign ones
  finishSteps(makeForeign(disk, blocksDirectory, dataDirectory, salt))

  // Add the foreign blocks that `writeBlocks` has left out, and the blocks from an earlier join that are still waiting
  // in promhive/brought to be distributed.
  for (const directory of [dataDirectory, `${broughtDirectory(dataDirectory)}/blocks`])
    for (const name of blockNames(disk, directory)) {
      const original = `${directory}/${name}`
      const link = `${blocksDirectory}/${name}`
      if (!disk.exists(link) && isForeign(disk, original)) linkBlock(disk, original, link)
    }

  disk.syncDirectory(blocksDirectory)
  disk.rename(unfinishedDirectory, target)
  disk.syncDirectory(directoryOf(target))
}

/**
 * Whether a block belongs to no single shard. A block whose meta.json cannot be read does not count, because it cannot
 * be queried.
 */
function isForeign(disk: Disk, block: string): boolean {
  return unlessUnusable(() => readMeta(disk, block))?.shard === null
}

/**
 * Resets a sealed data directory, so that the storage finds only the sealed blocks; does nothing if it is not sealed.
 * Files whose samples could not be sealed are kept for the operator: damaged blocks are set aside, and
 * promhive/recovered (older-snapshots.ts) stays. So does the backlog of remote write. The storage must be closed.
 */
export function startOver(disk: Disk, dataDirectory: string): void {
  const promhiveDirectory = `${dataDirectory}/promhive`
  const sealed = sealedDirectory(dataDirectory)
  if (!disk.exists(sealed)) return

  setAsideUnsentLog(disk, dataDirectory)
  removeOldBlocks(disk, dataDirectory)
  const keptPaths = [sealed, `${promhiveDirectory}/recovered`, unsentDirectory(dataDirectory)]
  for (const name of disk.list(promhiveDirectory)) {
    const path = `${promhiveDirectory}/${name}`
    if (!keptPaths.includes(path)) disk.remove(path)
  }
  disk.syncDirectory(promhiveDirectory)

  disk.rename(sealed, broughtDirectory(dataDirectory))
  disk.syncDirectory(promhiveDirectory)
}

/** Removes the blocks that the sealed ones replace, and sets damaged ones aside. */
export function removeOldBlocks(disk: Disk, dataDirectory: string): void {
  for (const name of blockNames(disk, dataDirectory)) {
    if (isDamaged(disk, `${dataDirectory}/${name}`)) setAsideBlock(disk, dataDirectory, name)
    else deleteBlock(disk, dataDirectory, name)
  }
  disk.syncDirectory(dataDirectory)
}

/** Links the sealed blocks into the data directory, once. To be called before the storage opens its blocks. */
export function placeSealed(disk: Disk, dataDirectory: string, node: number): void {
  const waitingDirectory = broughtDirectory(dataDirectory)
  // The empty file `told-‹node›` records that this node has got the blocks.
  const placedMarker = `${waitingDirectory}/told-${node}`
  if (!disk.exists(waitingDirectory) || disk.exists(placedMarker)) return

  // Moves the external labels and deletions that accompany the blocks into the storage
  takeOrigin(disk, waitingDirectory, dataDirectory)
  for (const name of blockNames(disk, `${waitingDirectory}/blocks`)) {
    const path = `${dataDirectory}/${name}`
    if (disk.exists(path)) continue
    disk.remove(`${path}.tmp`)
    linkBlock(disk, `${waitingDirectory}/blocks/${name}`, `${path}.tmp`)
    disk.rename(`${path}.tmp`, path)
  }
  disk.syncDirectory(dataDirectory)
  replaceFile(disk, placedMarker, new Uint8Array(0))
}
