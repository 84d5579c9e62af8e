// Takes fingerprints of the data that `promhive migrate` has copied from the old services (Prometheus and
// Alertmanager). They show whether those services have stored more since, and what `--finish` may remove.
import { hash } from 'node:crypto'
import { writeMigrationSource } from '../../storage/data-directory/migration-source.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Host } from '../../core/ports/host.ts'
import { isRunning } from '../../core/ports/systemd.ts'
import { blockNames } from '../../storage/tsdb/block/directory.ts'
import { stateFiles } from './alertmanager-state.ts'
import { shareMount } from './directories.ts'
import { oldServices, type DataEntry, type Migration, type Plan } from './plan.ts'
import { headFolders } from './samples.ts'

/** The names of the blocks and head folders in Prometheus' directory. */
export const sampleFolders = (disk: Disk, directory: string): string[] => [
  ...blockNames(disk, directory),
  ...headFolders.filter((name) => disk.exists(`${directory}/${name}`)),
]

/** The fingerprint covers the names, sizes and modification times of all files. */
export function takeFingerprint(disk: Disk, path: string): DataEntry {
  const describeFiles = (entryPath: string): string[] => {
    const { isDirectory, sizeBytes, modifiedMs } = disk.stat(entryPath)
    return isDirectory
      ? disk.list(entryPath).flatMap((name) => describeFiles(`${entryPath}/${name}`))
      : [`${entryPath} ${sizeBytes} ${modifiedMs}`]
  }
  return { path, fingerprint: hash('sha256', describeFiles(path).join('\n')) }
}

export function listOldData(disk: Disk, { prometheus, alertmanager }: Plan): DataEntry[] {
  const paths = [
    ...sampleFolders(disk, prometheus.dataDirectory).map((name) => `${prometheus.dataDirectory}/${name}`),
    ...(alertmanager ? stateFiles.map((name) => `${alertmanager.dataDirectory}/${name}`) : []),
  ]
  return paths.filter((path) => disk.exists(path)).map((path) => takeFingerprint(disk, path))
}

export const isAmong = (entries: readonly DataEntry[], { path, fingerprint }: DataEntry): boolean =>
  entries.some((entry) => entry.path === path && entry.fingerprint === fingerprint)

/** Whether the old services are known to have no data that Promhive lacks. */
export async function isCopyCurrent(host: Host, { phase, plan, copied }: Migration): Promise<boolean> {
  // The copy is incomplete, or release 0.7 has made it and recorded no fingerprints
  if (phase === 'copying' || copied === undefined) return false
  for (const { unit } of oldServices(plan)) if (await isRunning(host.systemd, unit)) return false
  return listOldData(host.disk, plan).every((entry) => isAmong(copied, entry))
}

/** Marks `directory` as the copy of the old data. The server then reminds the operator to run `--finish`. */
export async function markAsCopy(host: Host, { prometheus, account }: Plan, directory: string): Promise<void> {
  const sharesDisk = await shareMount(host, prometheus.dataDirectory, directory)
  host.asUser(account, () =>
    writeMigrationSource(host.disk, directory, { directory: prometheus.dataDirectory, sharesDisk }),
  )
}
