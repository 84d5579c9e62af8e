// `promhive cluster backup`: downloads the snapshots of all nodes into one data directory.
import { dirname, resolve } from 'node:path'
import type { Backup, BackupFile } from '../../../protocols/http/backup-responses.ts'
import { retry } from '../../core/base/back-off.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { finishSteps } from '../../core/base/steps.ts'
import { markBackup } from '../../storage/data-directory/backup-mark.ts'
import { checkRoom } from '../../core/ports/disk-reserve.ts'
import { makeDurableDirectory, type Disk } from '../../core/ports/disk.ts'
import { verifyBlock } from '../../storage/tsdb/block/verify.ts'
import type { ApiClient } from './api-client.ts'
import { mergeState } from './backup-state.ts'
import { fillDirectory } from '../backup/fill-directory.ts'
import { refuseWritingInBackup } from '../backup/places.ts'
import { sleep, type ProgressBar } from './tool-io.ts'
import { verify } from './verify.ts'
import { damagedFileOf } from '../../storage/tsdb/block/corrupt.ts'

const backupsPath = '/api/promhive/backups'
/** Nodes have ten minutes to write their heads as blocks. */
const startTimeoutMs = 660_000
const attemptsMax = 3
const retryMs = 1_000

/** `node` is the node from which the block is downloaded; '' for the one at --url. */
export type Block = Readonly<{ name: string; node: string; files: readonly BackupFile[] }>
type Download = Readonly<{ node: string; files: readonly BackupFile[]; directory: string }>
export type BackupDependencies = Readonly<{
  client: ApiClient
  disk: Disk
  progress: ProgressBar
  /** Writes further files of the backup to this directory. */
  addFiles?: (directory: string) => void
}>

/** The blocks that were written, the nodes that were left out, and what the backup may lack. */
export type BackupResult = Readonly<{ blocks: Block[] }> & Required<Pick<Backup, 'skipped' | 'gaps'>>

/** A block's directory, followed by at least one name that is neither hidden nor `..`. */
const blockFilePath = /^\w+(\/\w[\w.-]*)+$/

export async function backUp(destination: string, deps: BackupDependencies): Promise<BackupResult> {
  try {
    return await backUpOnce(destination, deps)
  } catch (thrown) {
    if (damagedFileOf(thrown) === null) throw thrown
    // A node has sent a block without knowing that it is damaged. Have the server verify and repair its blocks, then
    // try again. Servers before 0.3.0 cannot do that, and the original error is thrown.
    await verify(deps.client).catch(() => Promise.reject(thrown as Error))
    return backUpOnce(destination, deps)
  }
}

function backUpOnce(destination: string, deps: BackupDependencies): Promise<BackupResult> {
  const { client, disk } = deps
  return writeBackup(destination, deps, async (directory) => {
    // Each node writes a snapshot, its part of the backup. With `allow_gaps`, that goes ahead even if some samples are
    // unavailable
    const parameters = Object.entries({ allow_gaps: 'true' })
    const { data } = await client.request('POST', `${backupsPath}/start`, parameters, startTimeoutMs)
    const backup = data as Backup

    try {
      const blocks = distinctBlocks(backup)
      // A node's `state` are its files other than blocks, such as silences. They are merged after the download
      const states = backup.parts.map(({ node, state = [] }, i) => ({
        node,
        files: state,
        directory: `${directory}/nodes/${i}`,
      }))
      const outsideFile = states.flatMap(({ files }) => files).find((file) => file.path.split(/[/\\]/).includes('..'))
      if (outsideFile !== undefined) {
        const path = JSON.stringify(outsideFile.path)
        throw new PromhiveError('DECODE', `the server lists ${path}, which is outside the backup`)
      }

      const downloads = [...states, ...blocks.map((block) => ({ ...block, directory }))]
      // The destination may be on the disk of a server, so some space must stay free. An `order` is work that an
      // operator waits for
      checkRoom(disk, directory, { kind: 'order', bytes: totalBytesOf(downloads.flatMap(({ files }) => files)) })
      await download(backup.name, downloads, deps)
      for (const { name } of blocks) checkBlock(disk, `${directory}/${name}`)

      const stateDirectories = states.map((state) => state.directory)
      mergeState(disk, stateDirectories, directory)
      disk.remove(`${directory}/nodes`)
      return { blocks, skipped: backup.skipped ?? [], gaps: backup.gaps }
    } finally {
      // If this fails, the nodes remove their parts after a while
      await client.request('POST', `${backupsPath}/end`, [['name', backup.name]]).catch(() => {})
    }
  })
}

/** Lets `write` fill an empty directory, and makes that a backup which only its owner can read. */
export async function writeBackup<T>(
  destination: string,
  { disk, addFiles }: Pick<BackupDependencies, 'disk' | 'addFiles'>,
  write: (to: string) => Promise<T>,
): Promise<T> {
  const directory = resolve(destination)
  // A second backup to the same directory is refused below, because that is not empty
  refuseWritingInBackup(disk, dirname(directory))
  if (!disk.exists(directory)) {
    makeDurableDirectory(disk, directory)
    disk.makePrivate?.(directory)
  }

  return fillDirectory(disk, destination, 'write a backup', async (incomplete) => {
    addFiles?.(incomplete)
    const result = await write(incomplete)
    markBackup(disk, incomplete)
    disk.makePrivate?.(incomplete)
    return result
  })
}

/** Throws if the copy of a block is damaged. */
export function checkBlock(disk: Disk, block: string): void {
  finishSteps(verifyBlock(disk, block))
}

export const totalBytesOf = (files: readonly BackupFile[]): number => files.reduce((sum, { bytes }) => sum + bytes, 0)

/**
 * Replicas give equal blocks equal names. A partial replica's block has only some of the samples, so the largest one is
 * taken.
 */
export function distinctBlocks({ parts }: Backup): Block[] {
  const blocks = new Map<string, Block>()
  for (const { node, files: nodeFiles } of parts) {
    const invalidFile = nodeFiles.find((file) => !blockFilePath.test(file.path))
    if (invalidFile !== undefined)
      throw new PromhiveError(
        'DECODE',
        `the server lists ${JSON.stringify(invalidFile.path)}, which is no file of a block`,
      )

    const filesByBlock = Map.groupBy(nodeFiles, (file) => file.path.split('/')[0]!)
    for (const [name, files] of filesByBlock) {
      const largestBytes = totalBytesOf(blocks.get(name)?.files ?? [])
      if (totalBytesOf(files) > largestBytes) blocks.set(name, { name, node, files })
    }
  }
  return [...blocks.values()]
}

/** Reads from all nodes at once, because a node removes its part if nobody reads it. */
async function download(backupName: string, downloads: readonly Download[], deps: BackupDependencies): Promise<void> {
  const { client, disk, progress } = deps
  const totalBytes = totalBytesOf(downloads.flatMap(({ files }) => files))
  let doneBytes = 0
  // The first failure, which ends the downloads from all nodes
  let failure: PromhiveError | null = null

  const downloadFile = async (
    node: string,
    { path: relativePath, bytes }: BackupFile,
    directory: string,
  ): Promise<void> => {
    const target = `${directory}/${relativePath}`
    const parent = target.slice(0, target.lastIndexOf('/'))
    makeDurableDirectory(disk, parent)
    const file = disk.open(target, 'create')
    try {
      let position = 0
      while (position < bytes && failure === null) {
        const parameters = { name: backupName, node, path: relativePath, position: String(position) }
        const piece = await withRetries(() => client.download(`${backupsPath}/file`, parameters))
        if (piece.length === 0) throw new PromhiveError('DECODE', `it ends after ${position} of ${bytes} bytes`)
        file.write(piece, position)
        position += piece.length
        doneBytes += piece.length
        progress(doneBytes, totalBytes)
      }
      await file.sync()
      disk.syncDirectory(parent)
    } finally {
      file.close()
    }
  }

  const downloadFromNode = async ([node, nodeDownloads]: [string, Download[]]): Promise<void> => {
    for (const { files, directory } of nodeDownloads)
      for (const file of files) {
        if (failure !== null) return
        await downloadFile(node, file, directory).catch((thrown: unknown) => {
          failure ??= new PromhiveError('UNAVAILABLE', `cannot back up ${file.path}: ${messageOf(thrown)}`, {}, thrown)
        })
      }
  }

  const downloadsByNode = Map.groupBy(downloads, ({ node }) => node)
  await Promise.all(Array.from(downloadsByNode, downloadFromNode))
  if (failure !== null) throw failure as PromhiveError
}

const withRetries = <T>(request: () => Promise<T>): Promise<T> =>
  retry({ sleep }, request, (_, failures) => (failures + 1 < attemptsMax ? retryMs : null))
