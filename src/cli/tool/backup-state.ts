// Merges the state that the nodes store besides samples, for a backup. The state of a single node is not enough: that
// node may have missed changes, or run no Alertmanager or Pushgateway.
import {
  entryFiles,
  incidentsFile,
  originFile,
  pushedGroupsFile,
  retentionFile,
  sharedRecordsFolder,
  targetOwnersFile,
} from '../../../protocols/http/backup-responses.ts'
import { joinRecordFiles } from '../../../cluster/shared-state/records.ts'
import { silentLogger } from '../../core/base/logger.ts'
import { DocumentFolder, type DocumentKind } from '../../config/saved/folder.ts'
import { documentKinds } from '../../config/saved/kinds.ts'
import { directoryOf, makeDurableDirectory, replaceFile, type Disk } from '../../core/ports/disk.ts'
import { nodeClock } from '../../core/ports/node/clock.ts'
import { groupKey } from '../../ingest/pushgateway/grouping.ts'
import { readVersionedGroups, writeGroups } from '../../ingest/pushgateway/persistence.ts'
import { mergeGroups, type VersionedGroup } from '../../ingest/pushgateway/versions.ts'

/** @param nodeDirectories one directory for each node, with its downloaded files. Files may be moved out of them. */
export function mergeState(disk: Disk, nodeDirectories: readonly string[], destination: string): void {
  const existingCopies = (path: string): string[] =>
    nodeDirectories.map((directory) => `${directory}/${path}`).filter((copy) => disk.exists(copy))
  const mergeFile = (file: string, merge: (contents: readonly Uint8Array[]) => Uint8Array): void => {
    const contents = existingCopies(file).map((path) => disk.read(path))
    if (contents.length === 0) return
    makeDurableDirectory(disk, directoryOf(`${destination}/${file}`))
    replaceFile(disk, `${destination}/${file}`, merge(contents))
  }

  // These files, such as the silences, consist of entries whose readers keep the newest version of each. So they can be
  // concatenated
  for (const file of [...entryFiles, incidentsFile]) mergeFile(file, (contents) => Buffer.concat(contents))
  mergeFile(pushedGroupsFile, mergePushedGroups)
  const recordFiles = new Set(existingCopies(sharedRecordsFolder).flatMap((folder) => disk.list(folder)))
  for (const name of recordFiles) mergeFile(`${sharedRecordsFolder}/${name}`, joinRecordFiles)

  // This file says to which node each target on loopback belongs. The backup takes it, and the retention, from
  // only one node
  mergeFile(targetOwnersFile, ([first]) => first!)
  mergeFile(retentionFile, ([first]) => first!)

  // The origin file identifies the storage that was backed up. All nodes have the same one, so the first is taken
  const [origin] = existingCopies(originFile)
  if (origin !== undefined) disk.rename(directoryOf(origin), directoryOf(`${destination}/${originFile}`))

  for (const kind of Object.values(documentKinds))
    mergeDocuments(disk, kind, existingCopies(kind.directory), `${destination}/${kind.directory}`)
}

/** The result has no versions and no tombstones, because these belong to the hive that was backed up. */
function mergePushedGroups(contents: readonly Uint8Array[]): Uint8Array {
  const merged = new Map<string, VersionedGroup>()
  for (const nodeGroup of contents.flatMap(readVersionedGroups)) {
    const key = groupKey(new Map(nodeGroup.versions.labels))
    const mergedGroup = merged.get(key)
    merged.set(key, mergedGroup === undefined ? nodeGroup : mergeGroups(mergedGroup, nodeGroup))
  }
  // `group` is null for a pushed group that has been deleted
  const groups = [...merged.values()].flatMap(({ group }) => group ?? [])
  const noVersions: [] = []
  return writeGroups(groups, noVersions)
}

/**
 * Merges the nodes' folders of one kind of saved documents, such as dashboards. The first folder is moved to
 * `destination`, and then gets the versions that only the others have.
 */
function mergeDocuments(
  disk: Disk,
  kind: DocumentKind,
  [first, ...others]: readonly string[],
  destination: string,
): void {
  if (first === undefined) return
  makeDurableDirectory(disk, directoryOf(destination))
  disk.rename(first, destination)
  disk.syncDirectory(directoryOf(destination))

  const deps = { disk, clock: nodeClock(), logger: silentLogger }
  const merged = new DocumentFolder(kind, destination, deps)
  const otherFolders = others.map((directory) => new DocumentFolder(kind, directory, deps))
  for (const { history } of otherFolders) {
    for (const uid of history.uids()) {
      const missingVersions = merged.history.lacking(uid, history.versions(uid))
      // A folder may know a version without having its text
      const availableHashes = missingVersions.map(({ hash }) => hash).filter((hash) => history.hasText(uid, hash))
      const textsByHash = new Map(availableHashes.map((hash) => [hash, history.read(uid, hash)]))
      merged.merge(uid, missingVersions, textsByHash)
    }
  }
}
