// Decides whether `promhive migrate --finish` may remove a block of Prometheus. Looking for the same name in Promhive's
// directory is not enough: the copy gets a new name when it is merged, or converted to Promhive's denser block format.
import { smallest } from '../../core/base/extremes.ts'
import { ifUsable } from '../../core/base/file-errors.ts'
import { expiredUntilMs, wasEmptied } from '../../storage/retention/expiry-record.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { readMeta, type BlockMeta } from '../../storage/tsdb/block/meta.ts'
import { isIntactBlock } from '../../storage/tsdb/block/verify.ts'
import { hasSourcesOf, readableMetas } from '../../storage/offline/export/block-sources.ts'

/**
 * Returns a test of whether a block in Prometheus' directory `old` has an intact copy in Promhive's directory `own`, or
 * has expired there.
 */
export function dispensableTest(disk: Disk, old: string, own: string): (ulid: string) => boolean {
  const isHive = disk.exists(`${own}/promhive/member.json`)
  const verified = new Map<string, boolean>()
  // Reads the whole block, because a block with damaged chunks still opens
  const isIntact = ({ ulid }: BlockMeta): boolean => {
    if (!verified.has(ulid)) verified.set(ulid, isIntactBlock(disk, `${own}/${ulid}`))
    return verified.get(ulid)!
  }

  return function isDispensable(ulid): boolean {
    const original = ifUsable(() => readMeta(disk, `${old}/${ulid}`))
    // Promhive renames a block that it has found damaged to `damaged-‹ULID›`. The original is then still needed
    if (original === null || disk.exists(`${own}/damaged-${ulid}`)) return false

    const copies = disk.exists(`${own}/${ulid}`) ? [original] : successorsOf(original, readableMetas(disk, own), isHive)
    // Without a copy, Promhive must have recorded that it expired the block or removed all of its samples
    if (copies.length === 0) return original.maxTime <= expiredUntilMs(disk, own) || wasEmptied(disk, own, original)

    const failed = copies.find((copy) => !isIntact(copy))
    // The server may have replaced the block while it was read
    return failed === undefined || (!disk.exists(`${own}/${failed.ulid}`) && isDispensable(ulid))
  }
}

/**
 * The blocks in `old` that are older than all blocks in `own`, and have left no trace there. Release 0.7 did not record
 * an expiry, and a full disk may prevent the record, so only the operator can tell whether they have expired.
 */
export function probablyExpired(disk: Disk, old: string, own: string): string[] {
  const fromMs = smallest(readableMetas(disk, own).map(({ minTime }) => minTime))
  // Infinity means that `own` has no blocks
  if (fromMs === Infinity) return []

  const names = disk.list(own)
  return readableMetas(disk, old)
    .filter(({ ulid, maxTime }) => maxTime <= fromMs && !names.some((name) => name.endsWith(ulid)))
    .map(({ ulid }) => ulid)
}

/** The blocks that have replaced the copy of `original`. They are recognized by the sources in their meta.json. */
function successorsOf(original: BlockMeta, blocks: readonly BlockMeta[], isHive: boolean): BlockMeta[] {
  const rewritten = blocks.filter((block) => hasSourcesOf(block, original))
  if (rewritten.length > 0 || !isHive) return rewritten

  // A hive divides a block among its shards, and the parts get new sources. So only their times are left to go by
  return blocks.filter(({ minTime, maxTime }) => minTime < original.maxTime && maxTime > original.minTime)
}
