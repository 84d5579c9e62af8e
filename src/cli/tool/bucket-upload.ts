// `bucket upload`: brings the blocks of a data directory or a backup into a bucket.
import { PromhiveError } from '../../core/base/errors.ts'
import { labelsFrom, printLabels, type Labels } from '../../core/model/labels.ts'
import { deletionsPrefix } from '../../storage/bucket/deletions.ts'
import type { OpenedBucket } from '../../storage/bucket/tools/opened-bucket.ts'
import { uploadBlocks } from '../../storage/bucket/tools/upload.ts'
import { exitCodes } from './check/io.ts'
import type { ProgressBar } from './tool-io.ts'

export type UploadFlags = Readonly<{ label: Readonly<Record<string, string>>; dryRun: boolean }>

export async function uploadDirectory(
  opened: OpenedBucket,
  directory: string,
  { label, dryRun }: UploadFlags,
  { print, progress }: Readonly<{ print: (line: string) => void; progress: ProgressBar }>,
): Promise<number> {
  const labels = parseExternalLabels(label, { verb: 'upload', flag: 'label' })
  // A label set that is pasted from a query, as in --label={a="b",c="d"}, would become one label with the name `{a`
  const malformedName = Object.keys(label).find((name) => /^[\s{]|\s$/.test(name))
  if (malformedName !== undefined)
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot upload with a label named "${malformedName}": give one --label=NAME=VALUE for each label`,
    )

  // `servers` are the label sets that the bucket already has. `deletions` are its records of deleted samples that apply
  // to the upload
  const { counts, problems, servers, deletions } = await uploadBlocks(opened, directory, {
    labels,
    dryRun,
    onProgress: progress,
  })

  const { uploaded, skipped, damaged } = counts
  const outcome = `${dryRun ? 'would be ' : ''}uploaded as ${printLabels(labels)}`
  const skippedNote = skipped > 0 && damaged === 0 ? '; the bucket had the samples of the others' : ''
  print(`${uploaded} of ${uploaded + skipped + damaged} blocks ${outcome}${skippedNote}`)

  // A mistyped or missing label looks like the labels of a new server
  const knownServers = new Set(servers.map((serverLabels) => printLabels(serverLabels)))
  if (dryRun && knownServers.size > 0 && !knownServers.has(printLabels(labels)))
    print(`these labels would be those of a new server: the bucket has ${[...knownServers].sort().join(', ')}`)
  for (const { id } of deletions)
    print(
      `samples that match ${deletionsPrefix}${id}.json stay deleted: to replace them, backfill the server's data directory`,
    )

  if (problems.length > 0) throw new PromhiveError('STORAGE_CORRUPT', problems.join('\n'))
  return exitCodes.success
}

/**
 * Converts the values of --label or a similar flag. Values may be quoted, as Thanos' tools require. `verb` and `flag`
 * are for the error message.
 */
export function parseExternalLabels(
  flagValues: UploadFlags['label'],
  { verb, flag }: Readonly<{ verb: string; flag: string }>,
): Labels {
  const unquote = (value: string): string => value.replace(/^"(.*)"$/s, '$1')
  const pairs = Object.entries(flagValues).map(([name, value]): [string, string] => [name, unquote(value)])
  if (pairs.length === 0 || pairs.some(([, value]) => value === ''))
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot ${verb} without --${flag}=NAME=VALUE for each external label of the server`,
    )
  return labelsFrom(pairs)
}
