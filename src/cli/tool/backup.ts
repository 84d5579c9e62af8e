// `promhive cluster backup`: downloads the snapshots of all nodes into one data directory.
import { resolve } from 'node:path'
import type { Backup, BackupFile } from '../../../protocols/http/backup-responses.ts'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import { makeDurableDirectory, type Disk } from '../../ports/disk.ts'
import type { ApiClient } from './api-client.ts'
import { sleep, type ProgressBar } from './tool-io.ts'

const path = '/api/promhive/backups'
/** Nodes have ten minutes to write their heads as blocks. */
const startTimeoutMs = 660_000
const attemptsMax = 3
const retryMs = 1_000

export type Block = Readonly<{ name: string; node: string; files: readonly BackupFile[] }>
export type BackupDependencies = Readonly<{ client: ApiClient; disk: Disk; progress: ProgressBar }>

/** Returns the blocks that were written. After an error, the destination is empty, so that it cannot be taken for a complete backup. */
export async function backUp(destination: string, deps: BackupDependencies): Promise<Block[]> {
  const { client, disk } = deps
  const directory = resolve(destination)
  // The destination may be a mount point, which cannot be renamed, and has `lost+found`
  const incomplete = `${directory}/incomplete`
  if (disk.list(directory).some((name) => name !== 'lost+found' && name !== 'incomplete'))
    throw new PromhiveError('BAD_REQUEST', `cannot write a backup to ${destination}: it is not empty`)
  disk.remove(incomplete)
  makeDurableDirectory(disk, incomplete)
  let backup: Backup | null = null
  try {
    backup = (await client.request('POST', `${path}/start`, [], startTimeoutMs)).data as Backup
    const blocks = distinctBlocks(backup)
    await download(backup.name, blocks, incomplete, deps)
    for (const { name } of blocks) disk.rename(`${incomplete}/${name}`, `${directory}/${name}`)
    return blocks
  } finally {
    disk.remove(incomplete)
    disk.syncDirectory(directory)
    // If this fails, the nodes remove their parts after a while
    if (backup !== null) await client.request('POST', `${path}/end`, [['name', backup.name]]).catch(() => {})
  }
}

export const bytesOf = (files: readonly BackupFile[]): number => files.reduce((sum, { bytes }) => sum + bytes, 0)

/** Replicas give equal blocks equal names. A partial replica's block has only some of the samples, so the largest one is taken. */
export function distinctBlocks({ parts }: Backup): Block[] {
  const blocks = new Map<string, Block>()
  for (const { node, files: all } of parts) {
    const odd = all.find((file) => !/^\w+(\/\w[\w.-]*)+$/.test(file.path))
    if (odd !== undefined) throw new PromhiveError('DECODE', `the server lists ${JSON.stringify(odd.path)}, which is no file of a block`)
    for (const [name, files] of Map.groupBy(all, (file) => file.path.split('/')[0]!))
      if (bytesOf(files) > bytesOf(blocks.get(name)?.files ?? [])) blocks.set(name, { name, node, files })
  }
  return [...blocks.values()]
}

/** Reads from all nodes at once, because a node removes its part if nobody reads it. */
async function download(name: string, blocks: readonly Block[], directory: string, deps: BackupDependencies): Promise<void> {
  const { client, disk, progress } = deps
  const total = bytesOf(blocks.flatMap(({ files }) => files))
  let done = 0
  let failure: PromhiveError | null = null
  const copy = async (node: string, { path: relative, bytes }: BackupFile): Promise<void> => {
    const target = `${directory}/${relative}`
    const parent = target.slice(0, target.lastIndexOf('/'))
    makeDurableDirectory(disk, parent)
    const file = disk.open(target, 'create')
    try {
      for (let position = 0; position < bytes && failure === null;) {
        const piece = await retried(() => client.download(`${path}/file`, { name, node, path: relative, position: String(position) }))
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
  const ofNode = async ([node, own]: [string, Block[]]): Promise<void> => {
    for (const file of own.flatMap(({ files }) => files)) {
      if (failure !== null) return
      await copy(node, file).catch((thrown: unknown) => {
        failure ??= new PromhiveError('UNAVAILABLE', `cannot back up ${file.path}: ${messageOf(thrown)}`, {}, thrown)
      })
    }
  }
  await Promise.all(Array.from(Map.groupBy(blocks, ({ node }) => node), ofNode)) // prettier-ignore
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
