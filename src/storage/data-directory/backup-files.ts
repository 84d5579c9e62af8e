// Keeps this node's part of a backup while a client downloads it. The part is a snapshot, whose hard links would occupy
// disk space after retention has removed the blocks, so it is also removed if the client disappears.
import { filesBelow } from '../../core/ports/files-below.ts'
import type { BackupFile } from '../../../protocols/http/backup-responses.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { quote } from '../../core/model/labels.ts'
import type { Clock, Timer } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'

/**
 * A part that has not been read for this long is removed. It is longer than the time that other nodes have to write
 * theirs.
 */
export const backupIdleMsMax = 15 * 60_000
export const backupPieceBytes = 4 * 1024 * 1024

/** `paths` are the files that may be read, relative to the part's directory. Each read restarts `expiry`. */
type Part = { readonly paths: ReadonlySet<string>; expiry: Timer }

export class BackupFiles {
  readonly #disk: Disk
  readonly #clock: Clock
  readonly #root: string
  readonly #parts = new Map<string, Part>()

  constructor({ disk, clock, dataDirectory }: Readonly<{ disk: Disk; clock: Clock; dataDirectory: string }>) {
    this.#disk = disk
    this.#clock = clock
    this.#root = `${dataDirectory}/promhive/backups`
    // Parts from before a restart can no longer be downloaded
    disk.remove(this.#root)
  }

  /** Takes over the directory of a snapshot, and lists its files. */
  add(name: string, snapshot: string): BackupFile[] {
    const disk = this.#disk
    const directory = `${this.#root}/${name}`
    disk.makeDirectory(this.#root)
    disk.rename(snapshot, directory)

    const files = filesBelow(disk, directory).map((path) => ({
      path: path.slice(directory.length + 1),
      bytes: disk.stat(path).sizeBytes,
    }))
    this.#parts.set(name, { paths: new Set(files.map(({ path }) => path)), expiry: this.#scheduleRemoval(name) })
    return files
  }

  /** Returns the next piece of a file; it is empty at the file's end. */
  read(name: string, path: string, position: number): Uint8Array {
    const part = this.#parts.get(name)
    if (part === undefined)
      throw new PromhiveError('NOT_FOUND', `backup ${quote(name)} has expired, or its node has restarted`)
    if (!part.paths.has(path)) throw new PromhiveError('NOT_FOUND', `backup ${name} has no file ${quote(path)}`)

    part.expiry.cancel()
    part.expiry = this.#scheduleRemoval(name)

    const file = this.#disk.open(`${this.#root}/${name}/${path}`, 'read')
    try {
      const remainingBytes = Math.max(0, file.size() - position)
      const piece = new Uint8Array(Math.min(backupPieceBytes, remainingBytes))
      const readBytes = file.read(piece, position)
      return piece.subarray(0, readBytes)
    } finally {
      file.close()
    }
  }

  remove(name: string): void {
    const part = this.#parts.get(name)
    if (part === undefined) return
    part.expiry.cancel()
    this.#parts.delete(name)
    this.#disk.remove(`${this.#root}/${name}`)
  }

  #scheduleRemoval(name: string): Timer {
    return this.#clock.after(backupIdleMsMax, () => {
      try {
        this.remove(name)
      } catch {
        // The next start removes it
      }
    })
  }
}
