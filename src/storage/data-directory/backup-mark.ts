// Marks a backup, so that no server starts on it: it would apply its retention to the blocks, and merge them.
import { utf8Bytes } from '../../core/base/bytes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { replaceFile, type Disk } from '../../core/ports/disk.ts'

const markFile = 'BACKUP.txt'
const markText = `This is a backup of Promhive. No server starts on it, because that would change it.
To use it: promhive cluster restore-backup THIS_DIRECTORY DATA_DIRECTORY
`

export function markBackup(disk: Disk, directory: string): void {
  replaceFile(disk, `${directory}/${markFile}`, utf8Bytes(markText))
}

/** Throws CONFIG_INVALID if the directory is a backup. */
export function refuseBackup(disk: Pick<Disk, 'exists'>, directory: string): void {
  if (!disk.exists(`${directory}/${markFile}`)) return
  throw new PromhiveError(
    'CONFIG_INVALID',
    `cannot start on ${directory}: it is a backup, and a server would delete its older samples. ` +
      `Start on a restored copy: promhive cluster restore-backup ${directory} DATA_DIRECTORY`,
  )
}
