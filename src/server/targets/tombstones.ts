// A removed target leaves an empty file, its tombstone. That records the user's decision, which nothing else tells from
// a target that has merely vanished. In a hive, it also makes the other nodes remove their copies.
import { lstatSync, readdirSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { removedSuffix, targetDirectories } from '../../config/init-layout.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { fileNameFor } from './file-name.ts'

/**
 * The overview lists a target for an hour after its last sample. A later target of the same name, from another source,
 * must not be hidden.
 */
const recentMs = 2 * 3_600_000

const foldersOf = (configFile: string): string[] =>
  Object.values(targetDirectories).map((path) => join(dirname(configFile), path))

function isRecent(path: string, nowMs: number): boolean {
  const stat = unlessUnusable(() => lstatSync(path))
  return stat !== null && nowMs - stat.mtimeMs < recentMs
}

/** Those of the values of `instance` whose added targets were removed in the last hours, and not added again. */
export function recentlyRemoved(instances: readonly string[], configFile: string, nowMs: number): string[] {
  const folders = foldersOf(configFile)
  return instances.filter((instance) => {
    const name = fileNameFor(instance) + removedSuffix
    return folders.some((folder) => isRecent(join(folder, name), nowMs))
  })
}

/** Rules ask about each of their alerts, so a listing of the folders serves them for this long. */
const listingMs = 1_000

/** Tells rules when the files of added targets were deleted. */
export class Tombstones {
  readonly #disk: Disk
  readonly #clock: Clock
  readonly #folders: readonly string[]
  #pathsByName: ReadonlyMap<string, string[]> = new Map()
  #listedMs = -Infinity

  constructor(disk: Disk, clock: Clock, configFile: string) {
    this.#disk = disk
    this.#clock = clock
    this.#folders = foldersOf(configFile)
  }

  /** Null if the target has no tombstone, or if it cannot be read. */
  deletedAtMs(instance: string): number | null {
    if (this.#clock.monotonicMs() - this.#listedMs >= listingMs) this.#list()
    if (this.#pathsByName.size === 0) return null

    const paths = this.#pathsByName.get(fileNameFor(instance) + removedSuffix) ?? []
    const timesMs = paths.flatMap((path) => emptyIfFailed(() => [this.#disk.stat(path).modifiedMs]))
    return timesMs.length === 0 ? null : Math.max(...timesMs)
  }

  #list(): void {
    const paths = this.#folders.flatMap((folder) =>
      emptyIfFailed(() => this.#disk.list(folder))
        .filter((name) => name.endsWith(removedSuffix))
        .map((name) => join(folder, name)),
    )
    this.#pathsByName = Map.groupBy(paths, (path) => basename(path))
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

/** Only for a folder that is not shared: a node that returns after any time needs the tombstones. */
export function deleteOldTombstones(folder: string, nowMs: number): void {
  const paths = readdirSync(folder)
    .filter((name) => name.endsWith(removedSuffix))
    .map((name) => join(folder, name))
  for (const path of paths) if (!isRecent(path, nowMs)) rmSync(path, { force: true })
}
