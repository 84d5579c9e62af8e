// Chooses the name (ULID) and meta.json of a block that is exported to Prometheus. Promhive names blocks after their
// time windows, so different blocks may share a name. Prometheus takes names as unique, and deletes each block that
// another one lists as a parent. So an exported block gets a name from its contents, and no parents.
import type { Disk } from '../../../core/ports/disk.ts'
import { isDense, type BlockMeta } from '../../tsdb/block/meta.ts'
import type { BlockReader } from '../../tsdb/block/reader.ts'
import { derivedUlid } from '../../tsdb/block/ulid.ts'

/**
 * The fingerprint reads this much from the end of a file. That includes a checksum: of all label values in an index, or
 * of the last chunk in a file of chunks.
 */
const tailBytes = 64

/**
 * Gives the same result for each export of a block. Returns the block's own meta if Prometheus has written the block
 * (it has no shard), or if the directory `target` already has it under its original name.
 */
export function exportedMeta(disk: Disk, { meta, path }: BlockReader, target: string): BlockMeta {
  if (meta.shard === null) return meta

  const fingerprint = readFingerprint(disk, path)
  if (fingerprint === readFingerprint(disk, `${target}/${meta.ulid}`)) return meta

  return renamedMeta(meta, derivedUlid(meta.ulid, fingerprint))
}

export function exportedName(disk: Disk, block: BlockReader, target: string): string {
  return isDense(block.meta) ? plainName(disk, block) : exportedMeta(disk, block, target).ulid
}

/**
 * The name of the copy in Prometheus' format ("plain") of a block in Promhive's own format ("dense"). That copy lacks
 * deleted and damaged samples, so these change the name.
 */
export function plainName(disk: Disk, { meta, path, tombstones, isDamaged }: BlockReader): string {
  return derivedUlid(meta.ulid, JSON.stringify([readFingerprint(disk, path), tombstones.entries(), isDamaged]))
}

/** Makes the block its own only source, without parents and without a shard. */
export function renamedMeta(meta: BlockMeta, ulid: string): BlockMeta {
  return { ...meta, ulid, compaction: { ...meta.compaction, sources: [ulid], parents: [] }, shard: null }
}

/** Identifies the contents of the block at this path; '' if there is no such block. */
function readFingerprint(disk: Disk, blockPath: string): string {
  const paths = [`${blockPath}/index`, `${blockPath}/chunks/000001`].filter((path) => disk.exists(path))
  return paths.map((path) => sizeAndTail(disk, path)).join(' ')
}

function sizeAndTail(disk: Disk, path: string): string {
  const file = disk.open(path, 'read')
  try {
    const tail = new Uint8Array(tailBytes)
    file.read(tail, Math.max(0, file.size() - tailBytes))
    return `${file.size()}:${tail.join()}`
  } finally {
    file.close()
  }
}
