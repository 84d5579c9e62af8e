// Prints the result of a backup.
import { shellWord } from '../../core/base/escapes.ts'
import { denseNotice, hasDenseBlocks } from '../../storage/data-directory/dense-mark.ts'
import { totalBytesOf, type BackupResult } from '../tool/backup.ts'
import { exitCodes, type ExitCode } from '../tool/check/io.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'

/**
 * Fails if the backup lacks samples.
 * @param restoreCommand is given if the backup has a configuration.
 */
export function reportBackup(
  directory: string,
  { blocks, skipped, gaps }: BackupResult,
  io: Pick<ToolIo, 'print'>,
  restoreCommand?: string,
): ExitCode {
  const remark = gaps?.isComplete === false ? '' : ', whose shards others have'
  for (const { node, why } of skipped) io.print(`Left out ${node || 'the node at --url'}${remark}: ${why}`)

  const megabytes = (totalBytesOf(blocks.flatMap(({ files }) => files)) / 1e6).toFixed(1)
  const usage =
    restoreCommand === undefined
      ? `, without configuration files. To use them: promhive cluster restore-backup ${shellWord(directory)} DATA_DIRECTORY`
      : `, and the configuration. To use them: ${restoreCommand} ${shellWord(directory)}`
  io.print(`Wrote ${blocks.length} blocks, ${megabytes} MB${usage}`)
  if (hasDenseBlocks(toolPorts.disk, directory)) io.print(denseNotice('DATA_DIRECTORY'))

  // `gaps` is set only if queries had warnings of missing samples at the time of the backup
  if (gaps === undefined) return exitCodes.success
  const verdict = gaps.isComplete ? 'The backup has all samples of the running nodes' : 'The backup is incomplete'
  io.print(`${verdict}. Queries warn: ${gaps.warnings.join('; ')}`)
  return gaps.isComplete ? exitCodes.success : exitCodes.failure
}
