// Connects the parts in src/storage/offline/import/ to the network and the disk, for an import and for its repair.
import { realpathSync } from 'node:fs'
import { pipeline, Readable } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { PromhiveError } from '../../../core/base/errors.ts'
import { makeDurableDirectory, type DiskLock } from '../../../core/ports/disk.ts'
import { lockFile } from '../../../storage/offline/import/staging.ts'
import type { toolPorts } from '../tool-io.ts'
import { giveToOwner } from './owner.ts'

export type ImportPorts = typeof toolPorts & Readonly<{ sleep(ms: number): Promise<void> }>
/** Both paths are free of symbolic links. */
export type WorkPaths = Readonly<{ dataDirectory: string; directory: string }>

/**
 * Creates and locks a folder in the data directory for some work, and removes the folder if it stays empty.
 * @param what names the work in an error.
 */
export async function inLockedFolder(
  { parent, folder, what }: Readonly<{ parent: string; folder: string; what: string }>,
  ports: ImportPorts,
  work: (paths: WorkPaths) => Promise<void>,
): Promise<void> {
  const { disk } = ports
  makeDurableDirectory(disk, `${parent}/${folder}`)
  const dataDirectory = realpathSync(parent)
  const directory = `${dataDirectory}/${folder}`
  // Leftover files are deleted from the folder, so it must not be a link to another place
  if (realpathSync(directory) !== directory) throw new PromhiveError('BAD_REQUEST', `${directory} is a symbolic link`)

  const lock = await lockFolder(directory, what, ports)
  try {
    await work({ dataDirectory, directory })
  } finally {
    lock.release()
    if (disk.list(directory).length === 0) disk.remove(directory)
    else giveToOwner(dataDirectory, directory)
  }
}

async function lockFolder(directory: string, what: string, { disk }: ImportPorts): Promise<DiskLock> {
  try {
    const lock = disk.lock(`${directory}/${lockFile}`)
    await lock.settled
    return lock
  } catch (thrown) {
    if (!(thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE')) throw thrown
    throw new PromhiveError('UNAVAILABLE', `${what} is already running in ${directory}`, {}, thrown)
  }
}

export function gunzip(pieces: Iterable<Uint8Array>): AsyncIterable<Uint8Array> {
  // The callback can ignore errors, because they also reach the reader of the returned stream
  return pipeline(Readable.from(pieces, { objectMode: false }), createGunzip({ chunkSize: 1 << 20 }), () => {})
}
