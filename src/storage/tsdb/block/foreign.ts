// Makes blocks foreign: removes their shard from meta.json, so that all shards read them. That prepares them for a
// storage that may divide the series differently. The blocks are also renamed: all servers name their blocks after
// their time windows, so the other storage may have or get different blocks with the same names.
import type { Steps } from '../../../core/base/steps.ts'
import { hashBytes } from '../../../core/model/label-bytes.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { listNumbered } from '../../../core/ports/foreign-files.ts'
import { blockNames, deleteBlock, linkBlock } from './directory.ts'
import { readMeta, writeMeta } from './meta.ts'
import { writeTombstones, type Tombstones } from './tombstones.ts'
import { derivedUlid } from './ulid.ts'

/** How much of the end of each file `fingerprint` hashes. */
const sampledBytes = 64 << 10
const hashSeed = 0

/**
 * Makes all blocks in a snapshot of `dataDirectory` foreign. Each block takes several syncs, and is a step of its own.
 * `salt` returns text that is hashed into a block's new name (see `makeBlockForeign`).
 */
export function* makeForeign(disk: Disk, snapshot: string, dataDirectory: string, salt?: () => string): Steps {
  // Listed before the first pause, because an import may end and remove its block
  const namesInDataDirectory = new Set(blockNames(disk, dataDirectory))
  for (const name of blockNames(disk, snapshot)) {
    // The block that the snapshot has made of the heads of several shards has no shard either, but must be renamed. It
    // is the one that the data directory lacks
    const hasNoShard = readMeta(disk, `${snapshot}/${name}`).shard === null
    const isAlreadyForeign = hasNoShard && namesInDataDirectory.has(name)
    if (!isAlreadyForeign) makeBlockForeign(disk, snapshot, name, salt?.())
    yield
  }
}

/**
 * Returns the new name. A crash may leave the block under both names; the call can then be repeated.
 * @param salt by default, the replicas of a block get the same name, and blocks of different servers get different
 * ones.
 */
export function makeBlockForeign(disk: Disk, directory: string, name: string, salt?: string): string {
  const path = `${directory}/${name}`
  const meta = readMeta(disk, path)
  const origin = salt ?? meta.shard?.hive ?? fingerprint(disk, path)
  // The `generation` tells a shard's blocks from before and after a split apart
  const ulid = derivedUlid(name, `${meta.shard?.generation} ${origin}`)
  linkForeignCopy(disk, directory, { from: name, to: ulid })
  deleteBlock(disk, directory, name)
  return ulid
}

/**
 * Makes a foreign block of hard links to another block of the same directory, unless it exists.
 * `from` and `to` are the names of the blocks. If `tombstones` are given, they replace those of the original.
 */
export function linkForeignCopy(
  disk: Disk,
  directory: string,
  { from, to, tombstones }: Readonly<{ from: string; to: string; tombstones?: Tombstones }>,
): void {
  const target = `${directory}/${to}`
  if (disk.exists(target)) return

  const unfinished = `${target}.tmp`
  const meta = readMeta(disk, `${directory}/${from}`)
  disk.remove(unfinished)
  linkBlock(disk, `${directory}/${from}`, unfinished)
  if (tombstones !== undefined) writeTombstones(disk, unfinished, tombstones)
  writeMeta(disk, unfinished, {
    ...meta,
    ulid: to,
    stats: { ...meta.stats, numTombstones: tombstones?.count ?? meta.stats.numTombstones },
    shard: null,
    compaction: { ...meta.compaction, sources: [to], parents: [] },
  })
  disk.rename(unfinished, target)
  disk.syncDirectory(directory)
}

/** The sizes and last bytes of a block's files. An index ends with a checksum over all its label pairs. */
function fingerprint(disk: Disk, block: string): string {
  const bytes = new Uint8Array(sampledBytes)
  const fingerprintFile = (name: string): number[] => {
    const file = disk.open(`${block}/${name}`, 'read')
    try {
      const size = file.size()
      const bytesRead = file.read(bytes, Math.max(0, size - sampledBytes))
      return [size, hashBytes(bytes, 0, bytesRead, hashSeed)]
    } finally {
      file.close()
    }
  }
  const chunks = listNumbered(disk, `${block}/chunks`).map((name) => `chunks/${name}`)
  return ['index', ...chunks.sort()].flatMap(fingerprintFile).join()
}
