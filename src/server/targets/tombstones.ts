// A removed target leaves an empty file, its tombstone. That records the user's decision, which nothing else tells from
// a target that has merely vanished. In a hive, it also makes the other nodes remove their copies.
import { lstatSync, readdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { removedSuffix, targetDirectories } from '../../config/init-layout.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import { fileNameFor, firstFileName } from './file-name.ts'

/**
 * The overview lists a target for an hour after its last sample. A later target of the same name, from another source,
 * must not be hidden.
 */
export const recentMs = 2 * 3_600_000

function isRecent(path: string, nowMs: number): boolean {
  const stat = unlessUnusable(() => lstatSync(path))
  return stat !== null && nowMs - stat.mtimeMs < recentMs
}

/** The names of the recent tombstones, each as `fileNameFor` gives it for the removed target. */
export function recentTombstones(configFile: string, nowMs: number): Set<string> {
  const folders = Object.values(targetDirectories).map((path) => join(dirname(configFile), path))
  const names = folders.flatMap((folder) =>
    (unlessUnusable(() => readdirSync(folder)) ?? []).filter(
      (name) => name.endsWith(removedSuffix) && isRecent(join(folder, name), nowMs),
    ),
  )
  return new Set(names.map((name) => firstFileName(name.slice(0, -removedSuffix.length))))
}

/**
 * Those of the values of `instance` whose added targets were removed in the last hours, and not added again. Another
 * target may have been renamed to one of them since.
 */
export function recentlyRemoved(instances: readonly string[], configFile: string, nowMs: number): string[] {
  const tombstones = recentTombstones(configFile, nowMs)
  return instances.filter((instance) => tombstones.has(fileNameFor(instance)))
}

/** Only for a folder that is not shared: a node that returns after any time needs the tombstones. */
export function deleteOldTombstones(folder: string, nowMs: number): void {
  const paths = readdirSync(folder)
    .filter((name) => name.endsWith(removedSuffix))
    .map((name) => join(folder, name))
  for (const path of paths) if (!isRecent(path, nowMs)) rmSync(path, { force: true })
}
