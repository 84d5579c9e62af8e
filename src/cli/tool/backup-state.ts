// Merges the silences, notification logs and saved documents of all nodes for a backup. One node's would not do: it may have missed
// changes, or run no Alertmanager.
import { alertmanagerFiles, originFile } from '../../../protocols/http/backup-responses.ts'
import { silentLogger } from '../../base/logger.ts'
import { DocumentFolder, type DocumentKind } from '../../documents/folder.ts'
import { documentKinds } from '../../documents/kinds.ts'
import { directoryOf, makeDurableDirectory, replaceFile, type Disk } from '../../ports/disk.ts'
import { nodeClock } from '../../ports/node/clock.ts'

/** @param parts the directories with the files of each node, which this may change. */
export function mergeState(disk: Disk, parts: readonly string[], to: string): void {
  const existing = (path: string): string[] => parts.map((part) => `${part}/${path}`).filter((one) => disk.exists(one))
  for (const name of alertmanagerFiles) {
    const contents = existing(`alertmanager/${name}`).map((path) => disk.read(path))
    if (contents.length === 0) continue
    makeDurableDirectory(disk, `${to}/alertmanager`)
    // The files are sequences of entries, and a start keeps the newest version of each
    replaceFile(disk, `${to}/alertmanager/${name}`, Buffer.concat(contents))
  }
  // All nodes have the same one
  const [origin] = existing(originFile)
  if (origin !== undefined) disk.rename(directoryOf(origin), directoryOf(`${to}/${originFile}`))
  for (const kind of Object.values(documentKinds)) mergeDocuments(disk, kind, existing(kind.directory), `${to}/${kind.directory}`)
}

function mergeDocuments(disk: Disk, kind: DocumentKind, [first, ...others]: readonly string[], to: string): void {
  if (first === undefined) return
  makeDurableDirectory(disk, directoryOf(to))
  disk.rename(first, to)
  disk.syncDirectory(directoryOf(to))
  const deps = { disk, clock: nodeClock(), logger: silentLogger }
  const merged = new DocumentFolder(kind, to, deps)
  for (const { history } of others.map((directory) => new DocumentFolder(kind, directory, deps)))
    for (const uid of history.uids()) {
      const versions = merged.history.lacking(uid, history.versions(uid))
      const texts = versions.flatMap(({ hash }) => (history.hasText(uid, hash) ? [[hash, history.read(uid, hash)] as const] : []))
      merged.merge(uid, versions, new Map(texts))
    }
}
