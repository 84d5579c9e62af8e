// `bucket rename`: records whether two sets of external labels are those of one server (src/history/renames.ts).
import { PromhiveError } from '../../base/errors.ts'
import { largest } from '../../base/extremes.ts'
import { holdersOf } from '../../history/claims.ts'
import { isKnown, objectionTo } from '../../history/rename-check.ts'
import { putRename } from '../../history/renames.ts'
import { labelsEqual, printLabels } from '../../model/labels.ts'
import { externalLabels } from './bucket-upload.ts'
import type { OpenedBucket } from './bucket.ts'
import { exitCodes } from './check/io.ts'

export type RenameFlags = Readonly<Record<'from' | 'to', Readonly<Record<string, string>>> & Record<'copy' | 'dryRun' | 'force', boolean>>

export async function renameServer(
  { bucket, catalog, ports }: OpenedBucket,
  flags: RenameFlags,
  print: (line: string) => void,
): Promise<number> {
  const [from, to] = [externalLabels(flags.from, 'rename', 'from'), externalLabels(flags.to, 'rename', 'to')]
  const ends = catalog.entries.flatMap(({ block }) => (labelsEqual(block.labels, from) ? [block.maxTime] : []))
  if (labelsEqual(from, to)) throw new PromhiveError('CONFIG_INVALID', 'cannot rename: --from and --to are the same labels')
  if (!isKnown(from, catalog)) throw new PromhiveError('NOT_FOUND', `cannot rename ${printLabels(from)}: no block has exactly these labels`)
  const kind = flags.copy ? 'copy' : 'same'
  const objection = flags.force ? null : objectionTo({ from, to, kind }, catalog)
  if (objection !== null)
    throw new PromhiveError('NOT_FOUND', `cannot rename ${printLabels(from)}: ${objection}. If your labels are right, add --force`)
  if (flags.dryRun) {
    const blocks = `${ends.length} ${ends.length === 1 ? 'block' : 'blocks'} of ${printLabels(from)}`
    print(`${blocks} would ${flags.copy ? 'not ' : ''}belong to ${printLabels(to)}; nothing is changed`)
    return exitCodes.success
  }
  // It must be the newest, whatever the clocks of the servers say
  const earlier = [...catalog.renames.map((rename) => rename.atMs), ...holdersOf(from, catalog.claims).map(({ renewedMs }) => renewedMs)]
  const atMs = Math.max(Math.ceil(ports.clock.nowMs()), largest(earlier) + 1)
  await putRename(bucket, { from, to, kind, atMs, untilMs: largest([atMs, ...ends]) })
  print(
    `the blocks of ${printLabels(from)} ${flags.copy ? 'do not belong' : 'belong'} to ${printLabels(to)}; servers notice this within five minutes`,
  )
  return exitCodes.success
}
