// Keeps the backlog of a single server's remote write when the server becomes a node of a hive, whose log begins anew.
// All that a sender needs moves to a directory of its own, which src/server/storage/unsent-logs.ts sends:
//
//   promhive/unsent/‹number›/promhive/remote-write/   the positions and bases (../remote-write/positions-file.ts)
//     decisions/‹shard›/                              which samples the shards have accepted
//     log/                                            the single server's log
//
// `markUnsentLog` moves nothing, because the server runs alone again if it fails to found or join the hive.
// `setAsideUnsentLog` follows once that is no longer possible, and can be repeated after a crash.
import { largest } from '../../core/base/extremes.ts'
import { directoryOf, makeDurableDirectory, type Disk } from '../../core/ports/disk.ts'
import { listNumbered } from '../../core/ports/foreign-files.ts'
import { decisionFiles, shardDirectory } from '../shards/shared/shard-files.ts'

/** `root` takes the place of a data directory. `decisions` has a directory for each shard. */
export type UnsentLogPaths = Readonly<{ root: string; log: string; decisions: readonly string[] }>

export const unsentDirectory = (dataDirectory: string): string => `${dataDirectory}/promhive/unsent`
const sendingDirectory = (root: string): string => `${root}/promhive/remote-write`
/** In the data directory itself, this is also the mark. */
const decisionsDirectory = (root: string): string => `${sendingDirectory(root)}/decisions`

const removedName = 'removed'

/** Records that the log has a backlog. The storage must be closed, which has written all its decisions. */
export function markUnsentLog(disk: Disk, dataDirectory: string, shards: number): void {
  const mark = decisionsDirectory(dataDirectory)
  const draft = `${mark}.tmp`
  disk.remove(draft)
  for (let shard = 0; shard < shards; shard++) {
    const source = shardDirectory(dataDirectory, shard)
    makeDurableDirectory(disk, `${draft}/${shard}`)
    for (const { name } of decisionFiles(disk, source)) disk.link(`${source}/${name}`, `${draft}/${shard}/${name}`)
    disk.syncDirectory(`${draft}/${shard}`)
  }
  disk.rename(draft, mark)
  disk.syncDirectory(directoryOf(mark))
}

/** Removes the mark of an earlier attempt to found or join a hive. */
export function unmarkUnsentLog(disk: Disk, dataDirectory: string): void {
  disk.remove(decisionsDirectory(dataDirectory))
}

/** Does nothing unless the log is marked. The storage must be closed. */
export function setAsideUnsentLog(disk: Disk, dataDirectory: string): void {
  if (!disk.exists(decisionsDirectory(dataDirectory))) return

  const source = sendingDirectory(dataDirectory)
  const log = `${dataDirectory}/promhive/log`
  if (!disk.exists(`${source}/log`)) renameDurably(disk, log, `${source}/log`)

  const numbers = listNumbered(disk, unsentDirectory(dataDirectory)).map(Number)
  const target = sendingDirectory(`${unsentDirectory(dataDirectory)}/${largest([0, ...numbers]) + 1}`)
  makeDurableDirectory(disk, directoryOf(target))
  renameDurably(disk, source, target)
}

function renameDurably(disk: Disk, from: string, to: string): void {
  disk.rename(from, to)
  disk.syncDirectory(directoryOf(to))
  disk.syncDirectory(directoryOf(from))
}

/** The logs that were set aside. There are several only if the server ran alone again after a failed join. */
export function listUnsentLogs(disk: Disk, dataDirectory: string): UnsentLogPaths[] {
  return listNumbered(disk, unsentDirectory(dataDirectory)).flatMap((name) => {
    const root = `${unsentDirectory(dataDirectory)}/${name}`
    const shards = listNumbered(disk, decisionsDirectory(root)).length
    const decisions = Array.from({ length: shards }, (_, shard) => `${decisionsDirectory(root)}/${shard}`)
    // A crash may have left an empty directory
    return shards === 0 ? [] : [{ root, log: `${sendingDirectory(root)}/log`, decisions }]
  })
}

/** Completes a `removeUnsentLog` that a crash has interrupted. */
export function finishRemoval(disk: Disk, dataDirectory: string): void {
  disk.remove(`${unsentDirectory(dataDirectory)}/${removedName}`)
}

export function removeUnsentLog(disk: Disk, { root }: UnsentLogPaths): void {
  // The rename comes first, so that a crash cannot leave the log without its positions
  const removed = `${directoryOf(root)}/${removedName}`
  disk.remove(removed)
  renameDurably(disk, root, removed)
  disk.remove(removed)
}
