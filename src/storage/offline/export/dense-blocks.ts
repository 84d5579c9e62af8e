// The part of `tsdb export` that puts plain copies of dense blocks (plain-copies.ts) into the target.
// A dense block is in Promhive's own, smaller format. A plain one is in that of Prometheus.
import { messageOf } from '../../../core/base/errors.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { damagedFileOf } from '../../tsdb/block/corrupt.ts'
import { deleteBlock, openBlocks, setAsideBlock } from '../../tsdb/block/directory.ts'
import { hintsWithKey } from '../../tsdb/block/key.ts'
import { readMeta, writeMeta, type BlockMeta } from '../../tsdb/block/meta.ts'
import { PageCache } from '../../tsdb/block/pages.ts'
import type { BlockReader } from '../../tsdb/block/reader.ts'
import { isIntactBlock } from '../../tsdb/block/verify.ts'
import { renamedMeta } from './exported-meta.ts'
import { preparePlainCopy } from './plain-copies.ts'

/** `source` and `target` are real paths, and may be the same. */
export type Export = Readonly<{
  source: string
  target: string
  nowMs: number
  warn: (message: string) => void
}>

const noCacheBytes = 0

/** If source and target are the same, the copy replaces the block. A damaged one is then kept as `damaged-‹ULID›`. */
export function exportDenseBlock(disk: Disk, block: BlockReader, job: Export): void {
  const { source, target, nowMs } = job
  const isInPlace = source === target
  const copyPath = copyWhatIsReadable(disk, block, job)
  // There is no copy if all samples of the block are deleted
  if (copyPath !== null) {
    const copy = readMeta(disk, copyPath)
    const meta = { ...describeCopy(copy, block, isInPlace), maxTime: Math.min(copy.maxTime, nowMs) }
    writeMeta(disk, copyPath, meta)
    // An interrupted export of a damaged block may have left a copy with this name
    deleteBlock(disk, target, meta.ulid)
    disk.rename(copyPath, `${target}/${meta.ulid}`)
    disk.syncDirectory(target)
  }
  if (!isInPlace) return

  // Close the block first, because open files keep their disk space after a removal
  block.close()
  if (block.isDamaged) setAsideBlock(disk, source, block.meta.ulid)
  else deleteBlock(disk, source, block.meta.ulid)
}

function copyWhatIsReadable(disk: Disk, block: BlockReader, { target, warn }: Export): string | null {
  try {
    return preparePlainCopy(disk, block, target)
  } catch (thrown) {
    const isDamageInBlock = damagedFileOf(thrown)?.startsWith(`${block.path}/`) ?? false
    if (!isDamageInBlock) throw thrown

    warn(`${messageOf(thrown)}. The damaged part of this block is left out`)
    // With this flag, the reader skips what is damaged instead of throwing
    block.isDamaged = true
    return preparePlainCopy(disk, block, target)
  }
}

/**
 * The meta.json of the copy. `renamedMeta` makes a block its own only source, without parents and without a shard. A
 * block whose `shard` is null may have series of all shards, like those of Prometheus.
 */
function describeCopy(copy: BlockMeta, { meta, isDamaged }: BlockReader, isInPlace: boolean): BlockMeta {
  // The readable rest of a damaged block must not claim to have all samples of its sources
  if (isDamaged) return { ...renamedMeta(copy, copy.ulid), shard: isInPlace ? meta.shard : null }
  if (!isInPlace) return meta.shard === null ? copy : renamedMeta(copy, copy.ulid)

  // The copy is described like the result of a compaction, so that Promhive can return to the directory, and uploads
  // nothing again.
  // `hintsWithKey` keeps the key by which imports and the list of restored blocks identify the block
  const { ulid, minTime, maxTime } = meta
  return {
    ...copy,
    compaction: { ...meta.compaction, hints: hintsWithKey(meta), parents: [{ ulid, minTime, maxTime }] },
  }
}

/**
 * Removes the blocks that a crash has left beside their replacements. If such a leftover is dense, other programs could
 * not read the directory. If its replacement is dense, the leftover would be read again after the export has removed
 * the replacement. As in a server, the parents of a damaged block stay.
 */
export function removeReplacedBlocks(disk: Disk, directory: string): void {
  const { blocks, obsolete: replacedUlids } = openBlocks(disk, new PageCache(noCacheBytes), directory)
  for (const block of blocks) block.close()
  for (const ulid of replacedUlids) {
    const replacements = blocks.filter(({ meta }) => meta.compaction.parents.some((parent) => parent.ulid === ulid))
    if (replacements.every(({ path }) => isIntactBlock(disk, path))) deleteBlock(disk, directory, ulid)
  }
}
