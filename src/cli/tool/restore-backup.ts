// `promhive cluster restore-backup`: makes a data directory from a backup. A server that started on the backup itself
// would compact its blocks and apply retention to them. The files are copied, not linked, so that damage to the new
// ones cannot reach the backup.
import { lchownSync, lstatSync, readdirSync, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { readTargetOwners } from '../../../actors/membership/work/target-owners.ts'
import { stateFolders, targetOwnersFile } from '../../../protocols/http/backup-responses.ts'
import { endAcknowledgements, makeRepeatsDue } from '../../alerting/alertmanager/restored-state.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { largest, smallest } from '../../core/base/extremes.ts'
import { dayMs, hourMs } from '../../core/base/time/units.ts'
import { makeDurableDirectory, type Disk } from '../../core/ports/disk.ts'
import { filesBelow } from '../../core/ports/files-below.ts'
import { hasBackupMark, incompleteFolder, olderIncompleteFolder } from '../../storage/data-directory/backup-mark.ts'
import { isUsedByServer } from '../../storage/data-directory/dense-mark.ts'
import { recordRestoredBlocks } from '../../storage/data-directory/restored-blocks.ts'
import { readableMetas } from '../../storage/offline/export/block-sources.ts'
import { recordNeededRetention } from '../../storage/retention/restored-retention.ts'
import { blockNames } from '../../storage/tsdb/block/directory.ts'
import { readMeta } from '../../storage/tsdb/block/meta.ts'
import { fillDirectory, type FillOptions } from '../backup/fill-directory.ts'
import { isWithin } from '../backup/manifest.ts'
import { realPathOf, refuseWritingInBackup } from '../backup/places.ts'
import { checkBlock, type BackupDependencies } from './backup.ts'

const pieceBytes = 4 << 20
const rootUid = 0
/**
 * Beyond this age, the alerting state of a backup is outdated. It is the default of --rules.alert.for-outage-tolerance.
 */
const recentMs = hourMs

/** Returns the number of blocks. After an error, the destination is empty. */
export async function restoreBackup(
  backup: string,
  destination: string,
  deps: Omit<BackupDependencies, 'client'> & FillOptions & Readonly<{ nowMs: number }>,
): Promise<number> {
  const { disk, progress } = deps
  const source = resolve(backup)
  const refuse = (why: string): never => {
    throw new PromhiveError('BAD_REQUEST', `cannot restore ${backup}: ${why}`)
  }
  if (isWithin(realPathOf(destination), realPathOf(source))) refuse('the data directory must be outside of it')
  refuseWritingInBackup(disk, dirname(resolve(destination)))
  if ([incompleteFolder, olderIncompleteFolder].some((name) => disk.exists(`${source}/${name}`)))
    refuse('the backup was interrupted')
  if (isUsedByServer(disk, source) || disk.exists(`${source}/wal`))
    refuse('a server has used it, so its blocks may lack samples')

  const blocks = blockNames(disk, source)
  const paths = [...blocks, ...stateFolders].flatMap((name) => filesBelow(disk, `${source}/${name}`))
  if (paths.length === 0 && !hasBackupMark(disk, source)) refuse('there is no backup in this directory')

  const totalBytes = paths.reduce((sum, path) => sum + disk.stat(path).sizeBytes, 0)
  let doneBytes = 0
  const onCopied = (bytes: number): void => {
    doneBytes += bytes
    progress(doneBytes, totalBytes)
  }

  const write = async (directory: string): Promise<void> => {
    for (const path of paths) await copyFile(disk, path, directory + path.slice(source.length), onCopied)
    for (const name of blocks) checkBlock(disk, `${directory}/${name}`)
    // Lists the restored blocks, so that the next server can apply the deletions that were made after the backup
    recordRestoredBlocks(disk, directory)

    const metas = blocks.map((name) => readMeta(disk, `${directory}/${name}`))
    recordNeededRetention(disk, directory, metas)

    // The alerting state of an old backup is outdated: make repeated notifications due, and end acknowledgements
    const newestSampleMs = largest(metas.map(({ maxTime }) => maxTime))
    if (blocks.length > 0 && deps.nowMs - newestSampleMs > recentMs) {
      makeRepeatsDue(disk, `${directory}/alertmanager/nflog`)
      endAcknowledgements(disk, `${directory}/alertmanager/silences`, deps.nowMs)
    }
  }
  await fillDirectory(disk, destination, 'restore a backup', write, deps)
  return blocks.length
}

/**
 * A backup records to which node each target on loopback belongs. This names the nodes for which a new hive on the
 * restored directory keeps such targets; null if the node that founds it gets them all.
 */
export function targetOwnersNotice(disk: Disk, directory: string): string | null {
  const file = readTargetOwners(disk, `${directory}/${targetOwnersFile}`).value
  if (file === null) return null

  // `hashes` identify the targets of a node. The targets of the first node go to the node that founds the new hive
  const owners = file.nodes.filter(({ hashes }) => hashes.length > 0)
  const [firstNode] = file.nodes
  if (owners.every((owner) => owner === firstNode)) return null

  const names = owners.map(({ name }) => name).join(', ')
  return `In a new hive, targets on loopback keep their nodes (${names}), and are down until these have joined under the same names`
}

/** It is unknown which server will start on the directory, so this can only name the age of its samples. */
export function retentionNotice(disk: Disk, directory: string, nowMs: number): string[] {
  const oldestMs = smallest(readableMetas(disk, directory).map(({ minTime }) => minTime))
  const days = Math.floor((nowMs - oldestMs) / dayMs)
  if (days < 1) return []
  return [
    `The oldest samples are ${days} ${days === 1 ? 'day' : 'days'} old. A retention time that is too short for ` +
      'the backup removes them after 48 hours, and retention rules after their delay. A size limit does not wait.',
  ]
}

/**
 * Gives restored files to the owner of their directory, because a service cannot use what `sudo` has written as root.
 * @param folder the part of the directory with these files.
 */
export function giveToOwner(directory: string, folder: string): void {
  const { uid, gid } = statSync(directory)
  if (process.getuid?.() !== rootUid || uid === rootUid) return

  // Contents come before their directory, in which the new owner could otherwise replace them by links
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true }).reverse()) {
    const path = `${entry.parentPath}/${entry.name}`
    if (lstatSync(path).uid === rootUid) lchownSync(path, uid, gid)
  }
}

async function copyFile(disk: Disk, from: string, to: string, onCopied: (bytes: number) => void): Promise<void> {
  makeDurableDirectory(disk, dirname(to))
  const source = disk.open(from, 'read')
  const target = disk.open(to, 'create')
  try {
    const piece = new Uint8Array(Math.min(pieceBytes, source.size()))
    for (let position = 0; position < source.size(); position += piece.length) {
      const length = source.read(piece, position)
      target.write(piece.subarray(0, length), position)
      onCopied(length)
    }
    await target.sync()
    disk.syncDirectory(dirname(to))
  } finally {
    source.close()
    target.close()
  }
}
