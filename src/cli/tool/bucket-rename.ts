// `bucket rename`: records whether two sets of external labels are those of one server
// (src/storage/bucket/identity/renames.ts).
//
// By default, the blocks with the labels --from then belong to the server with the labels --to. With --copy, that
// server is only a copy of the original, which keeps its blocks.
import { PromhiveError } from '../../core/base/errors.ts'
import { deletionsPrefix } from '../../storage/bucket/deletions.ts'
import { holdersOf } from '../../storage/bucket/identity/claims.ts'
import { lineageOf } from '../../storage/bucket/identity/lineage.ts'
import { newRename } from '../../storage/bucket/identity/label-change.ts'
import { isKnown, objectionTo } from '../../storage/bucket/identity/rename-check.ts'
import { putRename } from '../../storage/bucket/identity/renames.ts'
import { labelsEqual, printLabels } from '../../core/model/labels.ts'
import { refuseIfRunning } from './bucket-release.ts'
import { externalLabels } from './bucket-upload.ts'
import type { OpenedBucket } from './bucket.ts'
import { exitCodes } from './check/io.ts'

export type RenameFlags = Readonly<
  Record<'from' | 'to', Readonly<Record<string, string>>> & Record<'copy' | 'dryRun' | 'force', boolean>
>

export async function renameServer(
  opened: OpenedBucket,
  flags: RenameFlags,
  print: (line: string) => void,
): Promise<number> {
  const { bucket, catalog, ports } = opened
  const from = externalLabels(flags.from, 'rename', 'from')
  const to = externalLabels(flags.to, 'rename', 'to')
  if (labelsEqual(from, to))
    throw new PromhiveError('CONFIG_INVALID', 'cannot rename: --from and --to are the same labels')
  if (!isKnown(from, catalog))
    throw new PromhiveError('NOT_FOUND', `cannot rename ${printLabels(from)}: no block has exactly these labels`)

  const kind = flags.copy ? 'copy' : 'same'
  const objection = flags.force ? null : objectionTo({ from, to, kind }, catalog)
  if (objection !== null)
    throw new PromhiveError(
      'NOT_FOUND',
      `cannot rename ${printLabels(from)}: ${objection}. If your labels are right, add --force`,
    )

  // Blocks must not be taken from a running server. No check is needed if the owner itself has changed its labels:
  // then only other nodes of its hive can still be using the old ones.
  // `presentOf` follows the recorded changes to the newest labels. With Infinity as the time, even recent ones count
  const { presentOf } = lineageOf(catalog, Infinity)
  if (kind === 'same' && presentOf(from) !== presentOf(to))
    await refuseIfRunning(`rename ${printLabels(from)}`, holdersOf(from, catalog.claims), opened, flags, print)

  if (flags.dryRun) {
    const { length } = catalog.entries.filter(({ block }) => labelsEqual(block.labels, from))
    const blocks = `${length} ${length === 1 ? 'block' : 'blocks'} of ${printLabels(from)}`
    for (const { id, owner } of flags.copy ? [] : catalog.deletions)
      if (labelsEqual(owner, from) || labelsEqual(owner, to))
        print(`${deletionsPrefix}${id}.json would apply to the samples of both`)
    print(`${blocks} would ${flags.copy ? 'not ' : ''}belong to ${printLabels(to)}; nothing is changed`)
    return exitCodes.success
  }

  await putRename(bucket, newRename({ from, to, kind }, catalog, ports.clock.nowMs()))
  print(
    `the blocks of ${printLabels(from)} ${flags.copy ? 'do not belong' : 'belong'} to ${printLabels(to)}; servers notice this within five minutes`,
  )
  return exitCodes.success
}
