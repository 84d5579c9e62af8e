// `bucket purge`: writes the blocks of a bucket again without the samples that the admin API has deleted.
import { printLabels } from '../../core/model/labels.ts'
import { renameCommand } from '../../storage/bucket/identity/renames.ts'
import type { OpenedBucket } from '../../storage/bucket/tools/opened-bucket.ts'
import { purgeBlocks } from '../../storage/bucket/tools/purge.ts'
import { exitCodes } from './check/io.ts'

export type PurgeFlags = Readonly<{ dryRun: boolean; 'history.deleteOtherServers': boolean }>

/** The exit code is 1 if a block has failed. */
export async function purgeBucket(
  opened: OpenedBucket,
  flags: PurgeFlags,
  print: (line: string) => void,
): Promise<number> {
  const { dryRun } = flags
  const { purgedCount, problems, hasSparedOtherServers, openChanges } = await purgeBlocks(opened, {
    dryRun,
    includesOtherServers: flags['history.deleteOtherServers'],
    onPurged({ block, series, replacement }) {
      const blockText = `${block.ulid} ${printLabels(block.labels)}`
      const finding = `${blockText}: deleted samples in ${series} of ${block.series} series`
      if (dryRun) print(finding)
      else print(`${finding}, ${replacement === null ? 'nothing is left' : `replaced by ${replacement}`}`)
    },
  })

  for (const problem of problems) print(problem)
  if (hasSparedOtherServers)
    print(
      'some deletions also apply to other servers, whose blocks are purged only with --history.delete-other-servers',
    )

  // `openChanges` are changes of a server's external labels that are not final yet. A `pending` change becomes final by
  // itself after a day, and any other needs the operator's command
  for (const { kind, from, to } of openChanges) {
    const afterDelay = kind === 'pending' ? 'a day after the change of labels, or ' : ''
    const when = `${afterDelay}after "${renameCommand(from, to)}"`
    print(
      `some deletions also apply to blocks with the former labels ${printLabels(from)}, which are purged only ${when}`,
    )
  }

  const noun = purgedCount === 1 ? 'block' : 'blocks'
  const outcome = dryRun ? 'would be purged' : 'purged and marked for deletion'
  print(`${purgedCount} ${noun} ${outcome}`)
  return problems.length === 0 ? exitCodes.success : exitCodes.failure
}
