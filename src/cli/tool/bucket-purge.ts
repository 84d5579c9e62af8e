// `bucket purge`: writes the blocks of a bucket again without the samples that the admin API has deleted.
//
// A deletion is a record in the bucket, which hides samples until they are purged. Blocks and deletions belong to a
// server by its external labels. The catalog lists both, and the lineage says how these labels have changed over time.
import { Cancel } from '../../base/cancel.ts'
import { messageOf } from '../../base/errors.ts'
import { silentLogger } from '../../base/logger.ts'
import { RemoteBlock } from '../../history/blocks/reader.ts'
import { deletedIn } from '../../history/deletions.ts'
import { FetchedFiles } from '../../history/fetched-files.ts'
import { Fetcher } from '../../history/fetcher.ts'
import { findDeleted, purgeBlock } from '../../history/purge.ts'
import { lineageOf } from '../../history/identity/lineage.ts'
import { renamed } from '../../history/identity/renamed-catalog.ts'
import { renameCommand } from '../../history/identity/renames.ts'
import { printLabels } from '../../model/labels.ts'
import { PageCache } from '../../tsdb/block/pages.ts'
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
    } finally {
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

  // A server with the labels `to` may read blocks with the labels `from` as its past without owning them. Say when its
  // deletions will reach these blocks. Those of a fork, which is a copy of the server, never will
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
  print(
    `${purgedCount} ${purgedCount === 1 ? 'block' : 'blocks'} ${flags.dryRun ? 'would be purged' : 'purged and marked for deletion'}`,
  )
  return problems.length === 0 ? exitCodes.success : exitCodes.failure
}
