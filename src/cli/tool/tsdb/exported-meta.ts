// The identity of a block in the directory of a Prometheus. All Promhive servers name their blocks after their windows,
// whereas Prometheus takes names as unique, and deletes each block that another one lists as a parent. So an exported
// block gets its name from its contents.
import type { Disk } from '../../../ports/disk.ts'
import type { BlockMeta } from '../../../tsdb/block/meta.ts'
import type { BlockReader } from '../../../tsdb/block/reader.ts'
import { derivedUlid } from '../../../tsdb/block/ulid.ts'

/** Enough for the checksum of all label values in an index, and for that of the last chunk in a file of chunks. */
const tailBytes = 64

/**
 * The same for each export of a block. It stays unchanged if Prometheus has written the block, or `target` already has
 * a plain copy.
 */
export function exportedMeta(disk: Disk, { meta, path }: BlockReader, target: string): BlockMeta {
  if (meta.shard === null) return meta

  const fingerprint = fingerprintOf(disk, path)
  if (fingerprint === fingerprintOf(disk, `${target}/${meta.ulid}`)) return meta

  const ulid = derivedUlid(meta.ulid, fingerprint)
  return { ...meta, ulid, compaction: { ...meta.compaction, sources: [ulid], parents: [] }, shard: null }
}

function fingerprintOf(disk: Disk, block: string): string {
  const paths = [`${block}/index`, `${block}/chunks/000001`].filter((path) => disk.exists(path))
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
