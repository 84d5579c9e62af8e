// `bucket purge`: writes the blocks of a bucket again without the samples that the admin API has deleted.
//
// A deletion is a record in the bucket, which hides samples until they are purged. Blocks and deletions belong to a
// server by its external labels. The catalog lists both, and the lineage says how these labels have changed over time.
import { Cancel } from '../../core/base/cancel.ts'
import { messageOf } from '../../core/base/errors.ts'
import { silentLogger } from '../../core/base/logger.ts'
import { checkBlock } from '../../storage/bucket/blocks/check.ts'
import { RemoteBlock } from '../../storage/bucket/blocks/reader.ts'
import type { Catalog } from '../../storage/bucket/catalog.ts'
import { deletedIn } from '../../storage/bucket/deletions.ts'
import { FetchedFiles } from '../../storage/bucket/fetched-files.ts'
import { Fetcher } from '../../storage/bucket/fetcher.ts'
import { findDeleted, purgeBlock } from '../../storage/bucket/purge.ts'
import { lineageOf, type Lineage } from '../../storage/bucket/identity/lineage.ts'
import { renamed } from '../../storage/bucket/identity/renamed-catalog.ts'
import { renameCommand } from '../../storage/bucket/identity/renames.ts'
import { printLabels } from '../../core/model/labels.ts'
import { isDamage } from '../../storage/tsdb/block/corrupt.ts'
import { PageCache } from '../../storage/tsdb/block/pages.ts'
import type { OpenedBucket } from './bucket.ts'
import { exitCodes } from './check/io.ts'

export type PurgeFlags = Readonly<{ dryRun: boolean; 'history.deleteOtherServers': boolean }>

/** A block that fails does not hold up the others, but makes the exit code 1. */
export async function purgeBucket(
  { bucket, catalog: listed, ports }: OpenedBucket,
  flags: PurgeFlags,
  print: (line: string) => void,
): Promise<number> {
  const { disk, temporary } = ports
  const lineage = lineageOf(listed, ports.clock.nowMs())
  // Lists blocks and deletions under the present labels of their servers
  const catalog = renamed(listed, lineage)

  // A deletion reaches the blocks of other servers only if the flag allows that
  const deletions = catalog.deletions.map((one) => ({
    ...one,
    ofAllServers: one.ofAllServers && flags['history.deleteOtherServers'],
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

      const about = `${block.ulid} ${printLabels(block.labels)}: deleted samples in ${series} of ${block.series} series`
      if (flags.dryRun) print(about)
      else {
        const ulid = await purgeBlock(block, found, {
          ...ports,
          bucket,
          logger: silentLogger,
          directory: `${temporary}/blocks`,
        })
        print(`${about}, ${ulid === null ? 'nothing is left' : `replaced by ${ulid}`}`)
      }
      purgedCount++
    } catch (thrown) {
      problems.push(`cannot purge ${block.ulid}: ${messageOf(thrown)}`)
      // The check gives a damaged block its mark. If that fails too, the problem above is still reported.
      if (isDamage(thrown) && !flags.dryRun)
        await checkBlock(block, { ageMsMax: 0, isOwn: false }, { ...ports, bucket }).catch(() => {})
    } finally {
      // Free the disk space of the files fetched for this block
      files.forget(() => true)
    }
  }
  files.close()
  disk.remove(temporary)

  for (const problem of problems) print(problem)
  if (catalog.deletions.some(({ ofAllServers }) => ofAllServers) && !flags['history.deleteOtherServers'])
    print(
      'some deletions also apply to other servers, whose blocks are purged only with --history.delete-other-servers',
    )

  reportFormerLabels(catalog, lineage, print)
  print(
    `${purgedCount} ${purgedCount === 1 ? 'block' : 'blocks'} ${flags.dryRun ? 'would be purged' : 'purged and marked for deletion'}`,
  )
  return problems.length === 0 ? exitCodes.success : exitCodes.failure
}

/**
 * Reports the deletions that cannot be purged yet because of a change of labels. Each entry of `lineage.shared` is a
 * server with the labels `to` that reads the blocks of `from` as its past, but does not own them. It becomes their
 * owner by `bucket rename` or, if the change is `pending`, after a day. A `fork` is a copy of a server, and never does.
 */
function reportFormerLabels(catalog: Catalog, lineage: Lineage, print: (line: string) => void): void {
  for (const { kind, from, to } of lineage.shared) {
    const ofNewLabels = catalog.deletions.filter(({ owner }) => owner === to)
    const isAffected = catalog.blocks.some(
      (block) => block.labels === from && deletedIn(block, ofNewLabels, [to]) !== null,
    )
    if (kind === 'fork' || !isAffected) continue
    const when = `${kind === 'pending' ? 'a day after the change of labels, or ' : ''}after "${renameCommand(from, to)}"`
    print(
      `some deletions also apply to blocks with the former labels ${printLabels(from)}, which are purged only ${when}`,
    )
  }
}
