// `promhive cluster backup`: downloads the snapshots of all nodes into one data directory.
import { resolve } from 'node:path'
import type { Backup, BackupFile } from '../../../protocols/http/backup-responses.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { finishSteps } from '../../core/base/steps.ts'
import { hasDenseBlocks, markDense } from '../../storage/data-directory/dense-mark.ts'
import { protectSecrets } from '../../config/saved/kinds.ts'
import { checkRoom } from '../../core/ports/disk-reserve.ts'
import { makeDurableDirectory, type Disk } from '../../core/ports/disk.ts'
import { verifyBlock } from '../../storage/tsdb/block/verify.ts'
import type { ApiClient } from './api-client.ts'
import { mergeState } from './backup-state.ts'
import { sleep, type ProgressBar } from './tool-io.ts'
import { verify } from './verify.ts'
import { damagedFileOf } from '../../storage/tsdb/block/corrupt.ts'

const path = '/api/promhive/backups'
/** Nodes have ten minutes to write their heads as blocks. */
const startTimeoutMs = 660_000
const attemptsMax = 3
const retryMs = 1_000

/** `node` is the node from which the block is downloaded; '' for the one at --url. */
export type Block = Readonly<{ name: string; node: string; files: readonly BackupFile[] }>
type Download = Readonly<{ node: string; files: readonly BackupFile[]; directory: string }>
export type BackupDependencies = Readonly<{ client: ApiClient; disk: Disk; progress: ProgressBar }>

/** The blocks that were written, the nodes that were left out, and what the backup may lack. */
type Written = Readonly<{ blocks: Block[] }> & Required<Pick<Backup, 'skipped' | 'gaps'>>

export async function backUp(destination: string, deps: BackupDependencies): Promise<Written> {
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

function backUpOnce(destination: string, deps: BackupDependencies): Promise<Written> {
  const { client, disk } = deps
  return fillDirectory(disk, destination, 'write a backup', async (directory) => {
    // Each node writes a snapshot, its part of the backup. With `allow_gaps`, that goes ahead even if some samples are
    // unavailable
    const backup = (await client.request('POST', `${path}/start`, [['allow_gaps', 'true']], startTimeoutMs))
      .data as Backup
    try {
      const blocks = distinctBlocks(backup)
      // A node's `state` are its files other than blocks, such as silences. They are merged after the download
      const states = backup.parts.map(({ node, state = [] }, i) => ({
        node,
        files: state,
        directory: `${directory}/nodes/${i}`,
      }))
      const odd = states.flatMap(({ files }) => files).find((file) => file.path.split(/[/\\]/).includes('..'))
      if (odd !== undefined)
        throw new PromhiveError('DECODE', `the server lists ${JSON.stringify(odd.path)}, which is outside the backup`)

      const downloads = [...states, ...blocks.map((block) => ({ ...block, directory }))]
      // The destination may be on the disk of a server
      checkRoom(disk, directory, { kind: 'order', bytes: bytesOf(downloads.flatMap(({ files }) => files)) })
      await download(backup.name, downloads, deps)
      for (const { name } of blocks) checkBlock(disk, `${directory}/${name}`)
      mergeState(
        disk,
        states.map((state) => state.directory),
        directory,
      )
      disk.remove(`${directory}/nodes`)
      return { blocks, skipped: backup.skipped ?? [], gaps: backup.gaps }
    } finally {
      // If this fails, the nodes remove their parts after a while
      await client.request('POST', `${path}/end`, [['name', backup.name]]).catch(() => {})
    }
  })
}

/**
 * Lets `write` fill an empty directory. After an error it is empty, so that it cannot be taken for a complete one.
 * @param action the verb for the error message.
 */
export async function fillDirectory<T>(
  disk: Disk,
  destination: string,
  action: string,
  write: (to: string) => Promise<T>,
): Promise<T> {
  const directory = resolve(destination)
  // Files are written to a subdirectory, and moved up at the end. The destination itself cannot be replaced by a
  // rename, because it may be a mount point, which also has `lost+found`
  const incomplete = `${directory}/incomplete`
  if (disk.list(directory).some((name) => name !== 'lost+found' && name !== 'incomplete'))
    throw new PromhiveError('BAD_REQUEST', `cannot ${action} to ${destination}: it is not empty`)
  disk.remove(incomplete)
  makeDurableDirectory(disk, incomplete)
  disk.makePrivate?.(incomplete)
  try {
    const result = await write(incomplete)
    // Prometheus cannot read dense blocks, which have Promhive's own format, so such a directory gets a mark
    if (hasDenseBlocks(disk, incomplete)) markDense(disk, incomplete)
    // Makes the saved documents with secrets private
    protectSecrets(disk, incomplete)
    for (const name of disk.list(incomplete)) disk.rename(`${incomplete}/${name}`, `${directory}/${name}`)
    return result
  } finally {
    disk.remove(incomplete)
    disk.syncDirectory(directory)
  }
}

/** Throws if the copy of a block is damaged. */
export function checkBlock(disk: Disk, block: string): void {
  finishSteps(verifyBlock(disk, block))
}

export const bytesOf = (files: readonly BackupFile[]): number => files.reduce((sum, { bytes }) => sum + bytes, 0)

/**
 * Replicas give equal blocks equal names. A partial replica's block has only some of the samples, so the largest one is
 * taken.
 */
export function distinctBlocks({ parts }: Backup): Block[] {
  const blocks = new Map<string, Block>()
  for (const { node, files: all } of parts) {
    const odd = all.find((file) => !/^\w+(\/\w[\w.-]*)+$/.test(file.path))
    if (odd !== undefined)
      throw new PromhiveError('DECODE', `the server lists ${JSON.stringify(odd.path)}, which is no file of a block`)
    for (const [name, files] of Map.groupBy(all, (file) => file.path.split('/')[0]!))
      if (bytesOf(files) > bytesOf(blocks.get(name)?.files ?? [])) blocks.set(name, { name, node, files })
  }
  return [...blocks.values()]
}

/** Reads from all nodes at once, because a node removes its part if nobody reads it. */
async function download(name: string, downloads: readonly Download[], deps: BackupDependencies): Promise<void> {
  const { client, disk, progress } = deps
  const total = bytesOf(downloads.flatMap(({ files }) => files))
  let done = 0
  // The first failure, which ends the downloads from all nodes
  let failure: PromhiveError | null = null
  const copy = async (node: string, { path: relative, bytes }: BackupFile, directory: string): Promise<void> => {
    const target = `${directory}/${relative}`
    const parent = target.slice(0, target.lastIndexOf('/'))
    makeDurableDirectory(disk, parent)
    const file = disk.open(target, 'create')
    try {
      for (let position = 0; position < bytes && failure === null;) {
        const piece = await retried(() =>
          client.download(`${path}/file`, { name, node, path: relative, position: String(position) }),
        )
        if (piece.length === 0) throw new PromhiveError('DECODE', `it ends after ${position} of ${bytes} bytes`)
        file.write(piece, position)
        position += piece.length
        progress((done += piece.length), total)
      }
      await file.sync()
      disk.syncDirectory(parent)
    } finally {
      file.close()
    }
  }
  const ofNode = async ([node, own]: [string, Download[]]): Promise<void> => {
    for (const { files, directory } of own)
      for (const file of files) {
        if (failure !== null) return
        await copy(node, file, directory).catch((thrown: unknown) => {
          failure ??= new PromhiveError('UNAVAILABLE', `cannot back up ${file.path}: ${messageOf(thrown)}`, {}, thrown)
        })
      }
  }
  await Promise.all(
    Array.from(
      Map.groupBy(downloads, ({ node }) => node),
      ofNode,
    ),
  )
  if (failure !== null) throw failure as PromhiveError
}

async function retried<T>(request: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await request()
    } catch (thrown) {
      if (attempt === attemptsMax) throw thrown
      await sleep(retryMs)
    }
  }
}
