// Copies Prometheus' data directory to Promhive's, and checks the disk space for both directions.
import { dirname } from 'node:path'
import { unlessAbsent } from '../../base/file-errors.ts'
import { blockNames, deleteBlock } from '../../tsdb/block/directory.ts'
import { dataDirectory } from '../init/setup.ts'
import { toolPorts } from '../tool/tool-io.ts'
import { copyBlock, copyTree } from '../tool/tsdb/copy.ts'
import { refusal } from './plan.ts'
import { run } from './system.ts'

const { disk } = toolPorts
const headFolders = ['wal', 'wbl', 'chunks_head']
/** The prefix of the folders in which `--back` leaves Promhive's data. */
export const formerPrefix = 'former-'
const reserveBytes = 64 << 20

/** What a server has left in Promhive's data directory. */
export const ownEntries = (): string[] =>
  disk.list(dataDirectory).filter((name) => !name.startsWith(formerPrefix) && name !== 'lost+found')

/** The first pass, while Prometheus still runs and may change or remove blocks. `copyRest` corrects the result. */
export function copyBlocks(from: string, to: string): void {
  for (const ulid of blockNames(disk, from))
    if (!disk.exists(`${to}/${ulid}`)) unlessAbsent(() => copyBlock(ulid, from, to))
}

/** Completes the copy after Prometheus has stopped. */
export function copyRest(from: string, to: string): void {
  // Only these files of a block can change
  const isCurrent = (ulid: string): boolean =>
    ['meta.json', 'tombstones'].every((name) => {
      const contentIn = (directory: string): Uint8Array =>
        unlessAbsent(() => disk.read(`${directory}/${ulid}/${name}`)) ?? new Uint8Array()
      return Buffer.compare(contentIn(from), contentIn(to)) === 0
    })

  for (const ulid of blockNames(disk, to))
    if (!disk.exists(`${from}/${ulid}`) || !isCurrent(ulid)) deleteBlock(disk, to, ulid)
  for (const ulid of blockNames(disk, from)) if (!disk.exists(`${to}/${ulid}`)) copyBlock(ulid, from, to)

  for (const name of headFolders) {
    disk.remove(`${to}/${name}`)
    if (disk.exists(`${from}/${name}`)) copyTree(`${from}/${name}`, `${to}/${name}`, { mayLink: false })
  }
  disk.syncDirectory(to)
}

/** Returns a line for the plan, or throws if the space is short. */
export async function checkSpace(from: string, to: string): Promise<string> {
  const existing = disk.exists(to) ? to : dirname(to)
  const mountOf = async (path: string): Promise<string> =>
    (await run(['findmnt', '--noheadings', '--output=ID', '--target', path])).stdout
  const canLink = (await mountOf(from)) === (await mountOf(existing))
  const copiedBlocks = canLink ? [] : blockNames(disk, from).filter((ulid) => !disk.exists(`${to}/${ulid}`))

  // Towards Promhive, the head is stored three times: as a copy, in Promhive's log, and in its snapshots. On the way
  // back, Promhive's log and snapshots become blocks, which are smaller
  const headBytes =
    to === dataDirectory ? 3 * sizeOf(from, headFolders) : sizeOf(from, ['promhive/shards', 'promhive/log'])
  const neededBytes = sizeOf(from, copiedBlocks) + headBytes + reserveBytes

  const { freeBytes } = disk.space(existing)
  const mebibytes = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20).toLocaleString('en')} MiB`
  const summary = `${to} needs about ${mebibytes(neededBytes)}, and has ${mebibytes(freeBytes)} free`
  if (neededBytes > freeBytes) throw refusal(`${summary}. Make room there`)
  return `${summary}.${canLink ? ' Blocks are shared by hard links.' : ''}`
}

function sizeOf(directory: string, names: readonly string[]): number {
  let bytes = 0
  for (const name of names) {
    const path = `${directory}/${name}`
    const stat = unlessAbsent(() => disk.stat(path))
    bytes += stat?.isDirectory ? sizeOf(path, disk.list(path)) : (stat?.sizeBytes ?? 0)
  }
  return bytes
}
