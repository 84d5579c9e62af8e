// Writes a backup, or a restored data directory, so that a part of it is never taken for the whole.
//
// Files are written to the folder `promhive-incomplete`, and moved up at the end. The destination itself cannot be
// replaced by a rename, because it may be a mount point. While that folder exists, neither a server nor a restore
// accepts the directory, and the command can be repeated.
import { resolve } from 'node:path'
import { protectSecrets } from '../../config/saved/kinds.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { list, object, text } from '../../core/base/shape.ts'
import { makeDurableDirectory, type Disk } from '../../core/ports/disk.ts'
import { readState, writeState } from '../../core/ports/state-file.ts'
import { incompleteFolder } from '../../storage/data-directory/backup-mark.ts'
import { hasDenseBlocks, isUsedByServer, markDense } from '../../storage/data-directory/dense-mark.ts'

export type FillOptions = Readonly<{
  /** An entry that the destination may have. */
  ignoredName?: string | undefined
  /** The last step, after which the contents of `folder` are moved up. If it throws, they are removed. */
  beforeMove?: (folder: string) => void
}>

/** Lists the names that are being moved up, so that the next attempt knows them as its own. */
const movesFile = `${incompleteFolder}/moves.json`
const finishedFolder = 'finished.tmp'
const movesFormat = { shape: object({ names: list(text) }) }

/**
 * Lets `write` fill an empty directory. If that throws, the directory is empty again.
 * @param action the verb for the error message.
 */
export async function fillDirectory<T>(
  disk: Disk,
  destination: string,
  action: string,
  write: (to: string) => Promise<T>,
  { ignoredName, beforeMove }: FillOptions = {},
): Promise<T> {
  const directory = resolve(destination)
  const incomplete = `${directory}/${incompleteFolder}`
  const leftovers = movedNames(disk, directory)
  const acceptedNames = new Set(['lost+found', incompleteFolder, ignoredName, ...leftovers])
  const entries = disk.list(directory)
  if (entries.some((name) => !acceptedNames.has(name)))
    throw new PromhiveError('BAD_REQUEST', `cannot ${action} to ${destination}: it is not empty`)

  // The folder itself stays, because it marks the directory as unfinished
  makeDurableDirectory(disk, incomplete)
  for (const name of entries) if (leftovers.includes(name)) disk.remove(`${directory}/${name}`)
  disk.syncDirectory(directory)
  for (const name of disk.list(incomplete)) disk.remove(`${incomplete}/${name}`)
  disk.makePrivate?.(incomplete)

  let result: T
  try {
    result = await write(incomplete)
    // Prometheus cannot read dense blocks, which have Promhive's own format, so such a directory gets a mark
    if (hasDenseBlocks(disk, incomplete)) markDense(disk, incomplete)
    // Makes the saved documents with secrets private
    protectSecrets(disk, incomplete)
    beforeMove?.(incomplete)
  } catch (thrown) {
    disk.remove(incomplete)
    disk.syncDirectory(directory)
    throw thrown
  }

  const names = disk.list(incomplete)
  writeState(disk, `${directory}/${movesFile}`, movesFormat, { names })
  for (const name of names) disk.rename(`${incomplete}/${name}`, `${directory}/${name}`)
  disk.syncDirectory(directory)
  // Removing the folder takes two steps, and a crash between them would leave it without its list
  disk.rename(incomplete, `${directory}/${finishedFolder}`)
  disk.remove(`${directory}/${finishedFolder}`)
  disk.syncDirectory(directory)
  return result
}

/** What an interrupted attempt may have moved up. Once a server has used the directory, these are its data. */
function movedNames(disk: Disk, directory: string): readonly string[] {
  if (isUsedByServer(disk, directory) || disk.exists(`${directory}/wal`)) return []
  return readState(disk, `${directory}/${movesFile}`, movesFormat).value?.names ?? []
}
