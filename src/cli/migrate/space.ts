// The disk space that `promhive migrate` needs and frees. Blocks that are shared by hard links take no space at first,
// but are freed only when both directories have dropped them.
import { readdirSync, statSync, type Stats } from 'node:fs'
import { unlessAbsent } from '../../base/file-errors.ts'
import { reserveBytes } from '../../ports/disk-reserve.ts'
import type { Host } from '../../ports/host.ts'
import { blockNames } from '../../tsdb/block/directory.ts'
import { isUlid } from '../../tsdb/block/ulid.ts'
import { nearestExisting, shareMount } from './directories.ts'
import { finishCommand, refusal } from './plan.ts'
import { headFolders } from './samples.ts'

const marginBytes = 64 << 20

export const mebibytes = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20).toLocaleString('en')} MiB`

/** The size of these files and folders. A running server may remove some meanwhile. */
export function sizeOf(
  directory: string,
  names: readonly string[],
  counts: (file: Stats) => boolean = () => true,
): number {
  let bytes = 0
  for (const name of names) {
    const path = `${directory}/${name}`
    const stat = unlessAbsent(() => statSync(path))
    if (stat?.isDirectory()) bytes += sizeOf(path, unlessAbsent(() => readdirSync(path)) ?? [], counts)
    else if (stat !== null && counts(stat)) bytes += stat.size
  }
  return bytes
}

/** The size of the files with another hard link, so that removing them frees nothing. By default, of all blocks. */
export const sharedBytes = (
  directory: string,
  names: readonly string[] = readdirSync(directory).filter(isUlid),
): number => sizeOf(directory, names, ({ nlink }) => nlink > 1)

/**
 * Returns lines for the plan, or throws if the move itself lacks space.
 * @param retentionBytes Prometheus' size limit; 0 if it has none.
 */
export async function checkSpaceForMove(
  host: Host,
  from: string,
  to: string,
  retentionBytes: number,
): Promise<string[]> {
  // The head is stored three times: as a copy, in Promhive's log, and in its snapshots
  const { summary, neededBytes, freeBytes, canLink } = await estimate(host, from, to, 3 * sizeOf(from, headFolders))
  if (neededBytes > freeBytes)
    throw refusal(`${summary} Make room there, or choose another directory with --storage.tsdb.path`)

  if (!canLink) {
    const warning = `WARNING: that is less than the retention size of ${mebibytes(retentionBytes)}, so the disk can fill up.`
    return retentionBytes > freeBytes ? [summary, warning] : [summary]
  }

  const laterBytes = Math.max(neededBytes + sizeOf(from, blockNames(host.disk, from)), retentionBytes)
  return [
    summary,
    `Blocks are shared by hard links, but the old ones never expire. Until you run \`${finishCommand}\`, ` +
      `the need grows to about ${mebibytes(laterBytes)} within one retention period.`,
    ...(laterBytes > freeBytes ? ['WARNING: that is more than is free. Finish soon after the move.'] : []),
  ]
}

/** Returns a line for the plan, or throws if the space is short. */
export async function checkSpaceForReturn(host: Host, from: string, to: string): Promise<string> {
  // Promhive's log and snapshots become blocks, which are smaller
  const { summary, neededBytes, freeBytes } = await estimate(
    host,
    from,
    to,
    sizeOf(from, ['promhive/shards', 'promhive/log']),
  )
  if (neededBytes > freeBytes) throw refusal(`${summary} Make room there`)
  return summary
}

async function estimate(host: Host, from: string, to: string, headBytes: number) {
  const { disk } = host
  const canLink = await shareMount(host, from, to)
  const copiedBlocks = canLink ? [] : blockNames(disk, from).filter((ulid) => !disk.exists(`${to}/${ulid}`))
  const { freeBytes, totalBytes } = disk.space(nearestExisting(host, to))
  const keptBytes = copiedBlocks.length === 0 ? marginBytes : Math.max(marginBytes, reserveBytes(totalBytes))
  const neededBytes = sizeOf(from, copiedBlocks) + headBytes + keptBytes
  const summary = `${to} needs about ${mebibytes(neededBytes)}, and has ${mebibytes(freeBytes)} free.`
  return { summary, neededBytes, freeBytes, canLink }
}
