// Marks a backup, so that no server starts on it: it would apply its retention to the blocks, and merge them.
// Nor does a server start on a directory to which a backup or a restore was only partly written.
import { originFile } from '../../../protocols/http/backup-responses.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import { silentLogger } from '../../core/base/logger.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { replaceFile, type Disk } from '../../core/ports/disk.ts'
import { readOriginIn } from '../shards/shared/origin-file.ts'
import { isUsedByServer } from './dense-mark.ts'
import { hasRestoredBlocks } from './restored-blocks.ts'

const markFile = 'BACKUP.txt'
const markStart = 'This is a backup of Promhive.'
const markText = `${markStart} No server starts on it, because that would change it.
To restore an installation, if there is a folder "installation": promhive restore THIS_DIRECTORY
To restore only the data: promhive cluster restore-backup THIS_DIRECTORY DATA_DIRECTORY
`

/** A backup or a restore is written to this folder, and moved up at the end. A repeated command empties it. */
export const incompleteFolder = 'promhive-incomplete'
/** Its name up to release 0.11, which a user's own folder may have too. */
export const olderIncompleteFolder = 'incomplete'

export function markBackup(disk: Disk, directory: string): void {
  replaceFile(disk, `${directory}/${markFile}`, utf8Bytes(markText))
}

export const hasBackupMark = (disk: Pick<Disk, 'exists'>, directory: string): boolean =>
  disk.exists(`${directory}/${markFile}`)

/** For a directory that may be anybody's, and so have another file with the name of the mark. */
export function hasVerifiedMark(disk: Disk, directory: string): boolean {
  return unlessUnusable(() => decodeText(disk.read(`${directory}/${markFile}`)).startsWith(markStart)) ?? false
}

/** Throws CONFIG_INVALID if the directory is a backup, or an unfinished restore. */
export function refuseBackup(disk: Disk, directory: string): void {
  const refusal = (why: string): Error => new PromhiveError('CONFIG_INVALID', `cannot start on ${directory}: ${why}`)
  if (disk.exists(`${directory}/${incompleteFolder}`) && !isUsedByServer(disk, directory))
    throw refusal('a restore or a backup to it has not finished. Repeat that command')

  if (hasBackupMark(disk, directory) || isUnmarkedBackup(disk, directory))
    throw refusal(
      'it is a backup, and a server would delete its older samples. ' +
        `Start on a restored copy: promhive cluster restore-backup ${directory} DATA_DIRECTORY`,
    )
}

/**
 * Recognizes a backup of 0.11 and earlier. It has an origin, like a restored directory and some snapshots. But a
 * restore lists its blocks, and a snapshot has neither the state of rules nor an origin with only an id.
 */
function isUnmarkedBackup(disk: Disk, directory: string): boolean {
  if (!disk.exists(`${directory}/${originFile}`) || hasRestoredBlocks(disk, directory)) return false
  if (isUsedByServer(disk, directory)) return false
  const origin = readOriginIn(disk, directory, silentLogger)
  const hasOnlyId = origin?.labels.length === 0 && origin.deletions.length === 0
  return hasOnlyId || disk.exists(`${directory}/rule-state`)
}
