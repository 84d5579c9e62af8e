// `tsdb export`: gives Prometheus all samples of a stopped server. This file locks the directories, and gives the new
// blocks to their owner. The export itself is in src/storage/offline/export/.
// Dense blocks have Promhive's own, smaller format, so the export rewrites them in that of Prometheus.
import { realpathSync } from 'node:fs'
import { PromhiveError } from '../../../core/base/errors.ts'
import { Room } from '../../../core/ports/disk-reserve.ts'
import { makeDurableDirectory, type DiskLock } from '../../../core/ports/disk.ts'
import { decompressors } from '../../../server/storage/decompressors.ts'
import { hasDenseBlocks, isUsedByServer } from '../../../storage/data-directory/dense-mark.ts'
import { openAllBlocks } from '../../../storage/offline/database.ts'
import { readableMetas } from '../../../storage/offline/export/block-sources.ts'
import type { Export } from '../../../storage/offline/export/dense-blocks.ts'
import { exportAll, prepareDenseBlocks } from '../../../storage/offline/export/export.ts'
import { blockNames } from '../../../storage/tsdb/block/directory.ts'
import { isDense, readMeta } from '../../../storage/tsdb/block/meta.ts'
import { hasHead } from '../../../storage/tsdb/wal-import/import-head.ts'
import { memberFileOf } from '../../../storage/data-directory/member-file.ts'
import { newUlid, toolPorts, type ToolIo } from '../tool-io.ts'
import { canShareFiles, copyBlock } from './copy.ts'
import { giveToOwner } from './owner.ts'

const { clock, disk } = toolPorts
const histogramWarning =
  'WARNING: if native histograms arrived late or were exported before, Prometheus 2 may damage them when it merges blocks. Version 3 does not'

/**
 * Damage is reported, and everything else is exported. Throws UNAVAILABLE if a server has locked one of the
 * directories.
 */
export async function exportForPrometheus(
  from: string,
  to: string,
  io: Pick<ToolIo, 'print' | 'printError'>,
): Promise<void> {
  const { source, target } = prepareDirectories(from, to)
  const earlierBlocks = new Set(blockNames(disk, target))
  const wasDense = hasDenseBlocks(disk, source)
  const locks: DiskLock[] = []
  try {
    // A source that is a snapshot or backup is not locked: no server uses it, and it may be read-only. The set removes
    // the duplicate if source and target are the same
    const directoriesToLock = new Set(isUsedByServer(disk, source) ? [source, target] : [target])
    for (const directory of directoriesToLock) {
      const lock = disk.lock(`${directory}/lock`)
      locks.push(lock)
      await lock.settled
    }

    const warn = (message: string): void => io.printError(`WARNING: ${message}`)
    // A `Room` refuses copies that would fill the disk. The kind 'order' means that an operator waits for the work, so
    // it may take most of the free space
    const room = new Room(disk, target, 'order')
    await exportAll({
      source,
      target,
      nowMs: clock.nowMs(),
      warn,
      disk,
      decompressors,
      newUlid,
      canShareFiles: () => canShareFiles(source, target),
      copyBlock: (ulid, copy) => copyBlock(ulid, source, target, { ...copy, room }),
    })
  } finally {
    for (const lock of locks) lock.release()
  }

  const blocks = blockNames(disk, target)
  for (const ulid of blocks) giveToOwner(target, `${target}/${ulid}`)

  const newBlocks = blocks.filter((ulid) => !earlierBlocks.has(ulid))
  if (newBlocks.some((ulid) => readMeta(disk, `${target}/${ulid}`).stats.numHistogramSamples > 0))
    io.printError(histogramWarning)

  const remainingDenseBlocks = denseBlockUlids(target)
  if (remainingDenseBlocks.length > 0)
    throw new PromhiveError(
      'STORAGE_CORRUPT',
      `Prometheus cannot open ${to} until you move these dense blocks away: ${remainingDenseBlocks.join(' ')}`,
    )
  io.print(`Prometheus can open ${to}. New blocks: ${newBlocks.length}.`)
  if (wasDense) io.print(growthNotice(target))
  // The embedded Alertmanager needs no `alerting` section, so Prometheus would evaluate the rules and page nobody
  if (source === target && disk.exists(`${source}/alertmanager`))
    io.print(
      `To keep paging, start an Alertmanager with --storage.path=${source}/alertmanager, ` +
        "and name it under `alerting` in Prometheus' configuration.",
    )
}

function denseBlockUlids(directory: string): string[] {
  return readableMetas(disk, directory)
    .filter(isDense)
    .map(({ ulid }) => ulid)
}

/**
 * Exported blocks are larger than dense ones. With an unchanged size limit, retention could delete most of the history.
 */
function growthNotice(directory: string): string {
  const ignoreDamage = (): void => {}
  const blocks = openAllBlocks(disk, directory, ignoreDamage)
  const bytes = blocks.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  for (const block of blocks) block.close()
  return (
    `The blocks now take ${Math.ceil(bytes / 1e6)} MB. ` +
    'If --storage.tsdb.retention.size leaves them less, raise it, or the next server deletes the oldest ones.'
  )
}

/** Does the slow part of a later export, while servers may run on both directories. */
export function prepareExport(from: string, to: string, io: Pick<ToolIo, 'print' | 'printError'>): void {
  const { source, target } = prepareDirectories(from, to)
  const warn = (message: string): void => io.printError(`WARNING: ${message}`)
  const count = prepareDenseBlocks(disk, { source, target, warn })
  io.print(`Dense blocks prepared: ${count}. To complete the export, stop Promhive, and run it without --prepare.`)
}

/** Checks the source, creates the target, and returns their real paths. */
function prepareDirectories(from: string, to: string): Pick<Export, 'source' | 'target'> {
  const hasOnlyBlocks = blockNames(disk, from).length > 0 && !hasHead(disk, from)
  if (!disk.exists(`${from}/promhive`) && !hasOnlyBlocks)
    throw new PromhiveError(
      'NOT_FOUND',
      `cannot export ${from}: it has no folder promhive, so it is not a data directory of Promhive`,
    )
  refuseHive(from)
  makeDurableDirectory(disk, to)
  return { source: realpathSync(from), target: realpathSync(to) }
}

/** Throws BAD_REQUEST if this is the data directory of a hive's node. */
export function refuseHive(directory: string): void {
  if (!disk.exists(memberFileOf(directory))) return
  const remedy = 'Use `promhive cluster backup` and `restore-backup` instead'
  throw new PromhiveError(
    'BAD_REQUEST',
    `cannot export ${directory}: a node of a hive may have only a part of the samples. ${remedy}`,
  )
}
