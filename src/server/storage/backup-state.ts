// Adds what a node stores besides samples to its part of a backup: silences, the notification log and saved documents. The files get the
// paths that they have in a data directory by default.
import { filesBelow } from '../../../cluster/replication/replicas/replica-fetcher.ts'
import { splitDelimited } from '../../../protocols/alertmanager/delimited.ts'
import { alertmanagerFiles } from '../../../protocols/http/backup-responses.ts'
import type { Disk } from '../../ports/disk.ts'
import { documentKinds } from '../../documents/kinds.ts'

export type StateSources = Readonly<{
  disk: Disk
  dataDirectory: string
  /** --alertmanager.storage.path; '' for the default. */
  alertmanagerDirectory: string
}>

/** Synchronous, so that no document is saved meanwhile. The files are copied, because Alertmanager appends to its own. */
export function copyState({ disk, dataDirectory, alertmanagerDirectory }: StateSources, to: string): void {
  // The copies have the secrets of receivers, and only this process reads them
  disk.makeDirectory(`${to}/saved`)
  disk.makePrivate?.(`${to}/saved`)
  const write = (path: string, bytes: Uint8Array): void => {
    disk.makeDirectory(`${to}/${path.slice(0, path.lastIndexOf('/'))}`)
    disk.write(`${to}/${path}`, bytes)
  }
  for (const name of alertmanagerFiles) {
    const path = `${alertmanagerDirectory || `${dataDirectory}/alertmanager`}/${name}`
    if (!disk.exists(path)) continue
    const bytes = disk.read(path)
    // The last message may be incomplete, because it is being written
    let end = 0
    splitDelimited(bytes, ({ whole }) => void (end += whole.length))
    write(`alertmanager/${name}`, bytes.subarray(0, end))
  }
  for (const path of Object.values(documentKinds).flatMap(({ directory }) => filesBelow(disk, `${dataDirectory}/${directory}`)))
    if (!path.endsWith('.tmp')) write(path.slice(dataDirectory.length + 1), disk.read(path))
}
