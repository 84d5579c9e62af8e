// Merges the silences, notification logs and saved dashboards of all nodes for a backup. One node's would not do: it may have missed
// changes, or run no Alertmanager.
import { alertmanagerFiles } from '../../../protocols/http/backup-responses.ts'
import { silentLogger } from '../../base/logger.ts'
import { savedFolder } from '../../dashboards/saving/folder.ts'
import { makeDurableDirectory, replaceFile, type Disk } from '../../ports/disk.ts'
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
  const [first, ...others] = existing('dashboards')
  if (first === undefined) return
  disk.rename(first, `${to}/dashboards`)
  const deps = { disk, clock: nodeClock(), logger: silentLogger }
  const merged = savedFolder(`${to}/dashboards`, deps)
  for (const { history } of others.map((directory) => savedFolder(directory, deps)))
    for (const uid of history.uids()) {
      const versions = merged.history.lacking(uid, history.versions(uid))
      const texts = versions.flatMap(({ hash }) => (hash === '' ? [] : [[hash, history.read(uid, hash)] as const]))
      merged.merge(uid, versions, new Map(texts))
    }
}
