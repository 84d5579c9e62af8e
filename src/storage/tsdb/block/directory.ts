// The blocks in a data directory, and the leftovers of crashes. Source: prometheus tsdb/db.go (reloadBlocks,
// openBlocks, removeBestEffortTmpDirs).
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { unlessUnusable, unlessAbsent } from '../../../core/base/file-errors.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { listNumbered } from '../../../core/ports/foreign-files.ts'
import { PageCache } from './pages.ts'
import { BlockReader } from './reader.ts'
import { isUlid } from './ulid.ts'
import { creationSuffix, deletionSuffix } from './writer.ts'

/** For blocks that are opened only to check them. */
const noCacheBytes = 0

export type OpenedBlocks = Readonly<{
  /** Sorted by start, then by name. Blocks that were already open are the same objects as before. */
  blocks: BlockReader[]
  /** Blocks to be deleted, because they were compacted into another one or are empty. They are not in `blocks`. */
  obsolete: string[]
  /** Blocks that cannot be opened, with the reason. Without blocks that were compacted into another one. */
  broken: { ulid: string; error: PromhiveError }[]
}>

/**
 * Calls `visit` once for each block of a directory that other threads may change, and returns the names of those that
 * exist in the end. A compaction may replace a block after it was listed, so the directory is listed until it has no
 * changes: `visit` may find a block missing, but is then called for its replacement.
 */
export function visitBlocks(disk: Disk, directory: string, visit: (ulid: string) => void): string[] {
  const visited = new Set<string>()
  let previousNames: string[] = []
  for (;;) {
    const names = disk.list(directory).filter(isUlid)
    if (names.join() === previousNames.join()) return names.filter((name) => visited.has(name))
    previousNames = names

    for (const name of names) {
      if (visited.has(name) || !isDirectory(disk, `${directory}/${name}`)) continue
      visited.add(name)
      visit(name)
    }
  }
}

function isDirectory(disk: Disk, path: string): boolean {
  return unlessAbsent(() => disk.stat(path))?.isDirectory === true
}

/** Names of the blocks in a directory. */
export function blockNames(disk: Disk, directory: string): string[] {
  return visitBlocks(disk, directory, () => {})
}

/**
 * Opens new blocks, and closes removed ones. A damaged block does not affect the others. `open` has the blocks of the
 * previous call.
 */
export function openBlocks(
  disk: Disk,
  cache: PageCache,
  directory: string,
  open: readonly BlockReader[] = [],
): OpenedBlocks {
  const previouslyOpen = new Map(open.map((block) => [block.meta.ulid, block]))
  const found: BlockReader[] = []
  const broken: { ulid: string; error: PromhiveError }[] = []
  for (const ulid of blockNames(disk, directory)) {
    const alreadyOpen = previouslyOpen.get(ulid)
    previouslyOpen.delete(ulid)
    try {
      found.push(alreadyOpen ?? BlockReader.open(disk, cache, `${directory}/${ulid}`))
    } catch (thrown) {
      const error =
        thrown instanceof PromhiveError ? thrown : new PromhiveError('INTERNAL', messageOf(thrown), { ulid }, thrown)
      broken.push({ ulid, error })
    }
  }
  // What is left in this map is no longer in the directory
  for (const block of previouslyOpen.values()) block.close()

  // A block's parents are the blocks that were compacted into it
  const parents = new Set(found.flatMap((block) => block.meta.compaction.parents.map(({ ulid }) => ulid)))
  const isObsolete = ({ meta }: BlockReader): boolean => parents.has(meta.ulid) || meta.compaction.deletable
  const obsolete = found.filter(isObsolete)
  for (const block of obsolete) block.close()
  return {
    blocks: found.filter((block) => !isObsolete(block)).sort(byStart),
    obsolete: [
      ...obsolete.map(({ meta }) => meta.ulid),
      ...broken.filter(({ ulid }) => parents.has(ulid)).map(({ ulid }) => ulid),
    ],
    broken: broken.filter(({ ulid }) => !parents.has(ulid)),
  }
}

function byStart(a: BlockReader, b: BlockReader): number {
  return a.meta.minTime - b.meta.minTime || (a.meta.ulid < b.meta.ulid ? -1 : 1)
}

/** Removes a block. It is renamed first, so that a crash never leaves a part of it under its name. */
export function deleteBlock(disk: Disk, directory: string, ulid: string): void {
  const path = `${directory}/${ulid}`
  if (!disk.exists(path)) return
  disk.remove(path + deletionSuffix)
  disk.rename(path, path + deletionSuffix)
  disk.syncDirectory(directory)
  disk.remove(path + deletionSuffix)
}

/**
 * Whether a block cannot be opened. Damage within its chunks is only found when they are read. Throws if the system
 * lacks resources, such as file descriptors.
 */
export function isDamaged(disk: Disk, path: string): boolean {
  // `unlessUnusable` returns null for files that are missing or damaged
  return unlessUnusable(() => BlockReader.open(disk, new PageCache(noCacheBytes), path).close()) === null
}

/** Renames a block to `damaged-‹ULID›`, which frees its name and keeps its files for a repair by hand. */
export function setAsideBlock(disk: Disk, directory: string, ulid: string): void {
  disk.remove(`${directory}/damaged-${ulid}`)
  disk.rename(`${directory}/${ulid}`, `${directory}/damaged-${ulid}`)
}

/** Removes blocks that were being written or deleted when the program ended. Returns their names. */
export function sweepUnfinished(disk: Disk, directory: string): string[] {
  const isUnfinishedBlock = (name: string): boolean =>
    [creationSuffix, deletionSuffix, '.tmp'].some(
      (suffix) => name.endsWith(suffix) && isUlid(name.slice(0, -suffix.length)),
    )
  const leftovers = disk.list(directory).filter(isUnfinishedBlock)
  for (const name of leftovers) disk.remove(`${directory}/${name}`)
  return leftovers
}

/** Removes temporary files from all blocks, which are left if the program ends while it replaces a file. */
export function sweepBlockFiles(disk: Disk, directory: string): void {
  for (const ulid of blockNames(disk, directory)) {
    // A block without permissions is reported when it is opened
    unlessUnusable(() => {
      for (const name of disk.list(`${directory}/${ulid}`))
        if (name.endsWith('.tmp')) disk.remove(`${directory}/${ulid}/${name}`)
    })
  }
}

/** Whether chunks of a block also have a name elsewhere, so that removing the block would not free their space. */
export function hasOtherLinks(disk: Disk, block: string): boolean {
  return listNumbered(disk, `${block}/chunks`).some((name) => {
    const { links = 1 } = disk.stat(`${block}/chunks/${name}`)
    return links > 1
  })
}

/** False for a block that is known to be damaged, and lacks a file that `linkBlock` needs. */
export function canLink(disk: Disk, block: BlockReader): boolean {
  return !block.isDamaged || ['index', 'meta.json'].every((name) => disk.exists(`${block.path}/${name}`))
}

/**
 * Copies a block by hard links to its files, for snapshots. Throws NOT_FOUND if another thread deletes it meanwhile.
 */
export function linkBlock(disk: Disk, from: string, to: string): void {
  disk.makeDirectory(`${to}/chunks`)
  for (const name of listNumbered(disk, `${from}/chunks`)) disk.link(`${from}/chunks/${name}`, `${to}/chunks/${name}`)
  // meta.json and tombstones are always replaced and never changed in place, so a linked file keeps its present content
  if (disk.exists(`${from}/tombstones`)) disk.link(`${from}/tombstones`, `${to}/tombstones`)
  // If the block is deleted meanwhile, the steps above find nothing to link and do not fail. The required files come
  // last, so that linking them then throws
  for (const name of ['index', 'meta.json']) disk.link(`${from}/${name}`, `${to}/${name}`)
  disk.syncDirectory(`${to}/chunks`)
  disk.syncDirectory(to)
}
