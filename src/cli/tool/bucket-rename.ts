// `bucket rename`: records whether two sets of external labels are those of one server.
//
// By default, the blocks with the labels --from then belong to the server with the labels --to. With --copy, that
// server is only a copy of the original, which keeps its blocks.
import { labelsEqual, printLabels } from '../../core/model/labels.ts'
import { deletionsPrefix } from '../../storage/bucket/deletions.ts'
import type { OpenedBucket } from '../../storage/bucket/tools/opened-bucket.ts'
import { recordRename } from '../../storage/bucket/tools/rename.ts'
import { livenessOptions } from './bucket-release.ts'
import { parseExternalLabels } from './bucket-upload.ts'
import { exitCodes } from './check/io.ts'

export type RenameFlags = Readonly<
  Record<'from' | 'to', Readonly<Record<string, string>>> & Record<'copy' | 'dryRun' | 'force', boolean>
>

export async function renameServer(
  opened: OpenedBucket,
  flags: RenameFlags,
  print: (line: string) => void,
): Promise<number> {
  const { catalog } = opened
  const from = parseExternalLabels(flags.from, { verb: 'rename', flag: 'from' })
  const to = parseExternalLabels(flags.to, { verb: 'rename', flag: 'to' })
  await recordRename(opened, { from, to, kind: flags.copy ? 'copy' : 'same' }, livenessOptions(flags, print))

  if (flags.dryRun) {
    // The bucket also records deletions of samples, each under the labels of the server that made it (`owner`)
    if (!flags.copy) {
      const deletions = catalog.deletions.filter(({ owner }) => labelsEqual(owner, from) || labelsEqual(owner, to))
      for (const { id } of deletions) print(`${deletionsPrefix}${id}.json would apply to the samples of both`)
    }

    const blockCount = catalog.entries.filter(({ block }) => labelsEqual(block.labels, from)).length
    const blocks = `${blockCount} ${blockCount === 1 ? 'block' : 'blocks'} of ${printLabels(from)}`
    print(`${blocks} would ${flags.copy ? 'not ' : ''}belong to ${printLabels(to)}; nothing is changed`)
    return exitCodes.success
  }

  print(
    `the blocks of ${printLabels(from)} ${flags.copy ? 'do not belong' : 'belong'} to ${printLabels(to)}; servers notice this within five minutes`,
  )
  return exitCodes.success
}
