// The disk space that `promhive migrate` needs and frees. Blocks that are shared by hard links take no space at first,
// but are freed only when both directories have dropped them.
import { readdirSync, statSync, type Stats } from 'node:fs'
import { unlessAbsent } from '../../core/base/file-errors.ts'
import { parseServeFlags } from '../../config/serve-flags.ts'
import { neededFreeBytes } from '../../core/ports/disk-reserve.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Host } from '../../core/ports/host.ts'
import { blockNames, openBlocks } from '../../storage/tsdb/block/directory.ts'
import { isDense } from '../../storage/tsdb/block/meta.ts'
import { PageCache } from '../../storage/tsdb/block/pages.ts'
import { isUlid } from '../../storage/tsdb/block/ulid.ts'
import { isLinkable } from '../tool/tsdb/copy.ts'
import { bytesToCopy, planExport, type PlannedBlock } from '../../storage/offline/export/plan.ts'
import { nearestExisting, shareMount } from './directories.ts'
import { finishCommand, refusal } from './plan.ts'
import { headFolders } from './samples.ts'

/** The least space that must stay free after a copy. */
const marginBytes = 64 << 20
/** The size of the page cache for reading blocks while an export is planned. */
const cacheBytes = 8 << 20

export const mebibytes = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20).toLocaleString('en')} MiB`

/** The size of these files and folders. A running server may remove some meanwhile. */
export function sizeOf(
  directory: string,
  names: readonly string[],
  shouldCount: (file: Stats) => boolean = () => true,
): number {
  let bytes = 0
  for (const name of names) {
    const path = `${directory}/${name}`
    const stat = unlessAbsent(() => statSync(path))
    if (stat?.isDirectory()) bytes += sizeOf(path, unlessAbsent(() => readdirSync(path)) ?? [], shouldCount)
    else if (stat !== null && shouldCount(stat)) bytes += stat.size
  }
  return bytes
}

/** The size of the files with another hard link, so that removing them frees nothing. By default, of all blocks. */
export const sharedBytes = (
  directory: string,
  names: readonly string[] = readdirSync(directory).filter(isUlid),
): number => sizeOf(directory, names, ({ nlink }) => nlink > 1)

type Move = Readonly<{
  from: string
  to: string
  /** The id of the user who copies. */
  owner: number
  /** Prometheus' size limit; 0 if it has none. */
  retentionBytes: number
}>

/** Returns lines to print with the plan, or throws if the move itself lacks space. */
export async function checkSpaceForMove(host: Host, { from, to, owner, retentionBytes }: Move): Promise<string[]> {
  const isOneMount = await shareMount(host, from, to)
  const owners = { source: statSync(from).uid, target: owner }
  const isCopied = (file: Stats): boolean => !isOneMount || !isLinkable(file, owners)
  const blocks = blockNames(host.disk, from)
  const missingBlocks = blocks.filter((ulid) => !host.disk.exists(`${to}/${ulid}`))
  const copiedBytes = sizeOf(from, missingBlocks, isCopied)

  // The head is stored three times: as a copy, in Promhive's log, and in its snapshots
  const headBytes = 3 * sizeOf(from, headFolders)
  const { summary, neededBytes, freeBytes } = estimateSpace(host, to, copiedBytes, headBytes)
  const lines = [summary]
  if (isOneMount && copiedBytes > 0)
    lines.push(
      `${mebibytes(copiedBytes)} of blocks are copied instead of linked, because Prometheus' user does not own them.`,
    )
  if (neededBytes > freeBytes)
    throw refusal([...lines, 'Make room there, or choose another directory with --storage.tsdb.path'].join(' '))

  if (!isOneMount) {
    const warning = `WARNING: that is less than the retention size of ${mebibytes(retentionBytes)}, so the disk can fill up.`
    return retentionBytes > freeBytes ? [summary, warning] : [summary]
  }

  const linkedBytes = sizeOf(from, blocks, (file) => !isCopied(file))
  // The linked blocks will take their space twice, once Promhive has replaced its own with newer ones
  const eventualBytes = Math.max(neededBytes + linkedBytes, retentionBytes)
  lines.push(
    `${copiedBytes > 0 ? 'Any other blocks' : 'Blocks'} are shared by hard links, but the old ones never expire. ` +
      `Until you run \`${finishCommand}\`, ` +
      `the need grows to about ${mebibytes(eventualBytes)} within one retention period.`,
  )
  if (eventualBytes > freeBytes) lines.push('WARNING: that is more than is free. Finish soon after the move.')
  return lines
}

type SpaceForReturn = Readonly<{
  /** To be printed with the plan. */
  lines: readonly string[]
  /** The size of Prometheus' data once dense blocks are converted; null if there are none. */
  grownBytes: number | null
}>

/** Throws if the space is short. */
export async function checkSpaceForReturn(host: Host, from: string, to: string): Promise<SpaceForReturn> {
  const { disk } = host
  const plan = plannedBlocks(disk, from, to)
  // Promhive's log and snapshots become blocks, which are smaller
  const headBytes = sizeOf(from, ['promhive/shards', 'promhive/log'])
  const blockBytes = bytesToCopy(plan, { canLink: await shareMount(host, from, to) })
  const { summary, neededBytes, freeBytes } = estimateSpace(host, to, blockBytes, headBytes)
  if (neededBytes > freeBytes) throw refusal(`${summary} Make room there`)
  // Dense blocks have Promhive's own, smaller format, and are rewritten for Prometheus
  if (!plan.some(({ block }) => isDense(block.meta))) return { lines: [summary], grownBytes: null }

  const presentBytes = sizeOf(to, [...blockNames(disk, to), ...headFolders])
  const totalBytes = plan.reduce((sum, { bytes }) => sum + bytes, presentBytes + headBytes)
  const growth = `Dense blocks grow in Prometheus' format, so its data will take about ${mebibytes(totalBytes)}.`
  return { lines: [summary, growth], grownBytes: totalBytes }
}

function plannedBlocks(disk: Disk, from: string, to: string): PlannedBlock[] {
  const { blocks } = openBlocks(disk, new PageCache(cacheBytes), from)
  try {
    return planExport(disk, blocks, to)
  } finally {
    for (const block of blocks) block.close()
  }
}

/** The needed and the free space at `to`. The need includes a reserve. Unknown free space counts as Infinity. */
function estimateSpace(host: Host, to: string, blockBytes: number, headBytes: number) {
  const space = host.disk.space(nearestExisting(host, to))
  const copyBytes = space === null ? 0 : neededFreeBytes(space, { kind: 'addition', bytes: blockBytes })
  const neededBytes = Math.max(copyBytes, blockBytes + marginBytes) + headBytes
  const freeText = space === null ? 'its file system does not say how much is' : `has ${mebibytes(space.freeBytes)}`
  const summary = `${to} needs about ${mebibytes(neededBytes)}, and ${freeText} free.`
  return { summary, neededBytes, freeBytes: space?.freeBytes ?? Infinity }
}

/** The size limit among the arguments of `promhive serve`; 0 if there is none. */
export function retentionBytesOf(args: readonly string[]): number {
  const parsed = parseServeFlags(args, { program: 'promhive serve', version: '' })
  return parsed.kind === 'flags' ? parsed.flags['storage.tsdb.retention.size'] : 0
}
