// Tells rules when the files of added targets were deleted, from their tombstones (tombstones.ts).
import { basename, dirname, join } from 'node:path'
import { removedSuffix, targetDirectories } from '../../config/init-layout.ts'
import { largest } from '../../core/base/extremes.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { fileNameFor, firstFileName } from './file-name.ts'

/** Rules ask about each of their alerts, so a listing of the folders serves them for this long. */
const listingMs = 1_000

export class DeletionTimes {
  readonly #disk: Disk
  readonly #clock: Clock
  readonly #folders: readonly string[]
  #pathsByName: ReadonlyMap<string, string[]> = new Map()
  #listedMs = -Infinity

  constructor(disk: Disk, clock: Clock, configFile: string) {
    this.#disk = disk
    this.#clock = clock
    this.#folders = Object.values(targetDirectories).map((path) => join(dirname(configFile), path))
  }

  /** Null if the target has no tombstone, or if it cannot be read. */
  deletedAtMs(instance: string): number | null {
    if (this.#clock.monotonicMs() - this.#listedMs >= listingMs) this.#list()
    if (this.#pathsByName.size === 0) return null

    const paths = this.#pathsByName.get(fileNameFor(instance) + removedSuffix) ?? []
    const timesMs = paths.flatMap((path) => emptyIfFailed(() => [this.#disk.stat(path).modifiedMs]))
    return timesMs.length === 0 ? null : largest(timesMs)
  }

  #list(): void {
    const paths = this.#folders.flatMap((folder) =>
      emptyIfFailed(() => this.#disk.list(folder))
        .filter((name) => name.endsWith(removedSuffix))
        .map((name) => join(folder, name)),
    )
    this.#pathsByName = Map.groupBy(paths, (path) => firstFileName(basename(path)))
    this.#listedMs = this.#clock.monotonicMs()
  }
}

/** No error of the disk may fail the evaluation of a rule. */
function emptyIfFailed<T>(read: () => T[]): T[] {
  try {
    return read()
  } catch {
    return []
  }
}
