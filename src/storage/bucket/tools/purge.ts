// Writes all blocks of a bucket again without the samples that the admin API has deleted.
//
// A deletion is a record in the bucket, which hides samples until they are purged. Blocks and deletions belong to a
// server by its external labels. The catalog lists both, and the lineage says how these labels have changed over time.
import { Cancel } from '../../../core/base/cancel.ts'
import { messageOf } from '../../../core/base/errors.ts'
import { silentLogger } from '../../../core/base/logger.ts'
import { isDamage } from '../../tsdb/block/corrupt.ts'
import { PageCache } from '../../tsdb/block/pages.ts'
import { checkBlock } from '../blocks/check.ts'
import { RemoteBlock } from '../blocks/reader.ts'
import type { Catalog } from '../catalog.ts'
import { deletedIn } from '../deletions.ts'
import { FetchedFiles } from '../fetched-files.ts'
import { Fetcher } from '../fetcher.ts'
import { lineageOf, type Lineage } from '../identity/lineage.ts'
import { renamed } from '../identity/renamed-catalog.ts'
import { findDeleted, purgeBlock } from '../purge.ts'
import type { OpenedBucket } from './opened-bucket.ts'

/** `series` of the block's series had deleted samples. `replacement` is null if nothing is left, and in a dry run. */
export type PurgedBlock = Readonly<{ block: Catalog['blocks'][number]; series: number; replacement: string | null }>

export type PurgeOptions = Readonly<{
  dryRun: boolean
  /** Whether a deletion may reach the blocks of other servers. */
  includesOtherServers: boolean
  onPurged: (purged: PurgedBlock) => void
}>

export type PurgeResult = Readonly<{
  purgedCount: number
  problems: readonly string[]
  /** Whether deletions were not applied to the blocks of other servers, because the options forbid that. */
  hasSparedOtherServers: boolean
  /** The changes of labels because of which some deletions cannot be purged yet. */
  openChanges: Lineage['shared']
}>

/** A block that fails does not hold up the others. */
export async function purgeBlocks(
  { bucket, catalog: listed, ports }: OpenedBucket,
  { dryRun, includesOtherServers, onPurged }: PurgeOptions,
): Promise<PurgeResult> {
  const { disk, temporary } = ports
  const lineage = lineageOf(listed, ports.clock.nowMs())
  // Lists blocks and deletions under the present labels of their servers
  const catalog = renamed(listed, lineage)
  const deletions = catalog.deletions.map((one) => ({
    ...one,
    ofAllServers: one.ofAllServers && includesOtherServers,
  }))

  const files = new FetchedFiles(disk, `${temporary}/indexes`, Infinity)
  const problems = [...catalog.problems]
  let purgedCount = 0
  for (const { block, markedForDeletionMs } of catalog.entries) {
    // Skip blocks that are about to be removed, or that no deletion applies to
    if (markedForDeletionMs !== null || deletedIn(block, deletions) === null) continue
    try {
      const open = await RemoteBlock.open(block, new Fetcher(bucket, files), new PageCache(8 << 20), new Cancel())
      const { found, series } = await findDeleted(open, deletions).finally(() => open.close())
      if (series === 0) continue

      const deps = { ...ports, bucket, logger: silentLogger, directory: `${temporary}/blocks` }
      onPurged({ block, series, replacement: dryRun ? null : await purgeBlock(block, found, deps) })
      purgedCount++
    } catch (thrown) {
      problems.push(`cannot purge ${block.ulid}: ${messageOf(thrown)}`)
      // The check gives a damaged block its mark. If that fails too, the problem above is still reported.
      if (isDamage(thrown) && !dryRun)
        await checkBlock(block, { ageMsMax: 0, isOwn: false }, { ...ports, bucket }).catch(() => {})
    } finally {
      // Free the disk space of the files fetched for this block
      files.forget(() => true)
    }
  }
  files.close()
  disk.remove(temporary)

  return {
    purgedCount,
    problems,
    hasSparedOtherServers: !includesOtherServers && catalog.deletions.some(({ ofAllServers }) => ofAllServers),
    openChanges: changesThatDelayPurges(catalog, lineage),
  }
}

/**
 * Each entry of `lineage.shared` is a server with the labels `to` that reads the blocks of `from` as its past, but does
 * not own them. It becomes their owner by `bucket rename` or, if the change is `pending`, after a day. A `fork` is a
 * copy of a server, and never does.
 */
function changesThatDelayPurges(catalog: Catalog, lineage: Lineage): Lineage['shared'] {
  return lineage.shared.filter(({ kind, from, to }) => {
    const ofNewLabels = catalog.deletions.filter(({ owner }) => owner === to)
    const isAffected = catalog.blocks.some(
      (block) => block.labels === from && deletedIn(block, ofNewLabels, [to]) !== null,
    )
    return kind !== 'fork' && isAffected
  })
}
