// Adds what a node stores besides samples to its part of a backup: the state of its rules and Alertmanager, incidents,
// pushed groups, saved documents, shared records, its retention, and the machines of local targets. The files get the
// paths that they have in a data directory by default.
// A local target, such as localhost:9100, can be scraped only from its own machine. Incidents are the alerts' history.
import { filesBelow } from '../../core/ports/files-below.ts'
import { writeTargetOwners } from '../../../actors/membership/work/target-owners.ts'
import type { ClusterTable } from '../../../protocols/bus/cluster-table.ts'
import { splitDelimited } from '../../../protocols/alertmanager/delimited.ts'
import {
  entryFiles,
  incidentsFile,
  pushedGroupsFile,
  retentionFile,
  sharedRecordsFolder,
  stateFolders,
  targetOwnersFile,
} from '../../../protocols/http/backup-responses.ts'
import type { Steps } from '../../core/base/steps.ts'
import { checkRoom } from '../../core/ports/disk-reserve.ts'
import { directoryOf, type Disk } from '../../core/ports/disk.ts'
import { retentionToBackUp } from '../../storage/retention/restored-retention.ts'
import { documentKinds } from '../../config/saved/kinds.ts'

export type StateSources = Readonly<{
  disk: Disk
  dataDirectory: string
  /** --alertmanager.storage.path; '' for the default. */
  alertmanagerDirectory: string
  /** The groups of the embedded Pushgateway, in the format of its persistence file. */
  pushedGroups?: Uint8Array | undefined
  /** Missing on a single server. */
  hiveTable?: (() => ClusterTable) | undefined
}>

const copyStepBytes = 1 << 20

/**
 * Synchronous, so that no document is saved meanwhile. The files are copied instead of linked, because the server
 * appends to them.
 * @param to the directory of the backup.
 * @param folders the top-level folders to include. Files in other folders are left out.
 */
export function copyState(sources: StateSources, to: string, folders = stateFolders): void {
  const { disk, dataDirectory, alertmanagerDirectory, pushedGroups, hiveTable } = sources
  // Saved Alertmanager configurations have secrets. The folder can be private, since only this process reads it
  disk.makeDirectory(`${to}/saved`)
  disk.makePrivate?.(`${to}/saved`)

  const writeIfIncluded = (path: string, bytes: Uint8Array): void => {
    const [topFolder] = path.split('/')
    if (!folders.includes(topFolder!)) return
    disk.makeDirectory(`${to}/${path.slice(0, path.lastIndexOf('/'))}`)
    disk.write(`${to}/${path}`, bytes)
  }

  // These are the state files of Alertmanager and rules. Each is a sequence of messages with length prefixes
  for (const file of entryFiles) {
    const [folder, name] = file.split('/')
    const path =
      folder === 'alertmanager' && alertmanagerDirectory !== ''
        ? `${alertmanagerDirectory}/${name}`
        : `${dataDirectory}/${file}`
    if (!disk.exists(path)) continue

    const bytes = disk.read(path)
    // Finds the end of the last complete message. The one after it may be incomplete, because it is being written
    const end = splitDelimited(bytes, () => {})
    writeIfIncluded(file, bytes.subarray(0, end))
  }

  if (pushedGroups !== undefined) writeIfIncluded(pushedGroupsFile, pushedGroups)
  const retention = retentionToBackUp(disk, dataDirectory)
  if (disk.exists(retention)) writeIfIncluded(retentionFile, disk.read(retention))
  if (hiveTable !== undefined && folders.includes(directoryOf(targetOwnersFile)))
    writeTargetOwners(disk, `${to}/${targetOwnersFile}`, hiveTable())

  const directories = [...Object.values(documentKinds).map(({ directory }) => directory), sharedRecordsFolder]
  for (const path of directories.flatMap((directory) => filesBelow(disk, `${dataDirectory}/${directory}`))) {
    const relativePath = path.slice(`${dataDirectory}/`.length)
    if (!path.endsWith('.tmp')) writeIfIncluded(relativePath, disk.read(path))
  }
}

/**
 * Copies the file of incidents, in steps because it is large. The file may grow or be replaced meanwhile. That is safe,
 * because its reader skips an incomplete last entry.
 */
export function* copyIncidents(
  { disk, dataDirectory }: Pick<StateSources, 'disk' | 'dataDirectory'>,
  backup: string,
  folders = stateFolders,
): Steps {
  const from = `${dataDirectory}/${incidentsFile}`
  const to = `${backup}/${incidentsFile}`
  if (!folders.includes(directoryOf(incidentsFile)) || !disk.exists(from)) return

  // Throws STORAGE_FULL if the copy does not fit. An 'order' is work that an operator waits for
  checkRoom(disk, backup, { kind: 'order', bytes: disk.stat(from).sizeBytes })
  disk.makeDirectory(directoryOf(to))

  const buffer = new Uint8Array(copyStepBytes)
  const source = disk.open(from, 'read')
  try {
    const copy = disk.open(to, 'create')
    try {
      let position = 0
      let bytesRead = source.read(buffer, position)
      while (bytesRead > 0) {
        copy.write(buffer.subarray(0, bytesRead), position)
        yield
        position += bytesRead
        bytesRead = source.read(buffer, position)
      }
    } finally {
      copy.close()
    }
  } finally {
    source.close()
  }
}
