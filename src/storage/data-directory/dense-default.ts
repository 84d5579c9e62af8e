// Records that an installation began with --storage.dense-if-new, and so converts its old blocks to dense ones.
//
// The image and the chart give that flag at every start, because they cannot tell an installation from an upgrade. The
// server can, but only before it first opens the storage, so it records the decision then. In a hive, an empty
// directory says nothing: the founder puts its decision into the table, and every node copies it from there.
import { sharedRecordsFolder } from '../../../protocols/http/backup-responses.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { directoryOf, makeDurableDirectory, replaceFile, type Disk } from '../../core/ports/disk.ts'
import { blockNames } from '../tsdb/block/directory.ts'

type Files = Readonly<{ disk: Disk; dataDirectory: string }>

/** Only its existence counts. Backups have the files of this folder, and expect a JSON list in each. */
const pathIn = (dataDirectory: string): string => `${dataDirectory}/${sharedRecordsFolder}/dense-default.json`

export const isDenseByDefault = ({ disk, dataDirectory }: Files): boolean => disk.exists(pathIn(dataDirectory))

/** Whether neither Promhive nor Prometheus has stored anything in the directory. */
export function isNewDirectory({ disk, dataDirectory }: Files): boolean {
  const hasServerRun = ['promhive', 'wal'].some((name) => disk.exists(`${dataDirectory}/${name}`))
  return !hasServerRun && blockNames(disk, dataDirectory).length === 0
}

/** A failure is only logged, because a server must start on a full disk. */
export function recordDenseDefault(files: Files, isDense: boolean, logger: Logger): void {
  if (isDenseByDefault(files) === isDense) return

  const { disk } = files
  const path = pathIn(files.dataDirectory)
  try {
    if (isDense) {
      makeDurableDirectory(disk, directoryOf(path))
      replaceFile(disk, path, utf8Bytes('[]'))
    } else {
      disk.remove(path)
    }
  } catch (thrown) {
    logger.warn({ path, err: messageOf(thrown) }, 'Cannot record whether old blocks become dense')
  }
}
