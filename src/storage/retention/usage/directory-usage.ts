// Measures a data directory as `du` does, by the kind of its files.
import type { DirectoryUsage, SpaceKind } from '../../../../protocols/http/storage-responses.ts'
import { isAbsent, isShortage } from '../../../core/base/file-errors.ts'
import type { Steps } from '../../../core/base/steps.ts'
import type { Allocation, Disk } from '../../../core/ports/disk.ts'
import { isUlid } from '../../tsdb/block/ulid.ts'

/** Enough for 30,000 blocks. */
const entriesMax = 200_000

const kindsByPath = new Map<string, SpaceKind>([
  ['promhive/shards', 'head'],
  ['promhive/ended', 'head'],
  ['promhive/log', 'log'],
  ['promhive/unsent', 'log'],
  ['promhive/pairs', 'log'],
  ['promhive/received', 'log'],
  ['promhive/kept', 'log'],
  ['promhive/announced', 'log'],
  ['cluster/nats', 'log'],
  ['snapshots', 'snapshots'],
  ['promhive/backups', 'snapshots'],
  ['promhive/history', 'bucketCache'],
])

/**
 * Yields before each file, so that the caller can pause. A file with several hard links counts once. It counts for a
 * block rather than for a snapshot, because the names of blocks sort first.
 * @param denseBlocks the names of the blocks in Promhive's own, smaller format.
 */
export function* measureDirectory(
  disk: Disk,
  directory: string,
  denseBlocks: ReadonlySet<string>,
): Steps<DirectoryUsage> {
  const bytes = { blocks: 0, denseBlocks: 0, head: 0, log: 0, snapshots: 0, bucketCache: 0, other: 0 }
  const countedFileIds = new Set<string>()
  /** The part of the blocks that has further hard links. */
  let linkedBytes = 0
  let entryCount = 0
  let isComplete = true

  function kindOf(path: string): SpaceKind | undefined {
    if (!isUlid(path)) return kindsByPath.get(path)
    return denseBlocks.has(path) ? 'denseBlocks' : 'blocks'
  }

  function addAllocation({ bytes: size, sharedId }: Allocation, kind: SpaceKind): void {
    // Only a file with several hard links has this id
    if (sharedId !== null) {
      if (countedFileIds.has(sharedId)) return
      countedFileIds.add(sharedId)
      if (kind === 'blocks' || kind === 'denseBlocks') linkedBytes += size
    }
    bytes[kind] += size
  }

  /** @param prefix the folder's path within the data directory, such as `/promhive`; empty for its root. */
  function* visit(prefix: string, parentKind: SpaceKind): Steps {
    for (const name of disk.list(`${directory}${prefix}`)) {
      entryCount++
      if (entryCount > entriesMax) return
      yield

      const path = `${prefix}/${name}`
      const withoutLeadingSlash = path.slice(1)
      const kind = kindOf(withoutLeadingSlash) ?? parentKind
      try {
        const allocation = allocationOf(disk, `${directory}${path}`)
        addAllocation(allocation, kind)
        if (allocation.isDirectory) yield* visit(path, kind)
      } catch (thrown) {
        if (isShortage(thrown)) throw thrown
        // A running server removes files all the time
        if (!isAbsent(thrown)) isComplete = false
      }
    }
  }

  addAllocation(allocationOf(disk, directory), 'other')
  yield* visit('', 'other')
  return { bytes, linkedBytes, isComplete: isComplete && entryCount <= entriesMax }
}

function allocationOf(disk: Disk, path: string): Allocation {
  if (disk.allocation !== undefined) return disk.allocation(path)
  const { sizeBytes, isDirectory } = disk.stat(path)
  return { bytes: sizeBytes, isDirectory, sharedId: null }
}
