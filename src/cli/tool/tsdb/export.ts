// `tsdb export`: gives Prometheus all samples of a stopped server. Prometheus reads Promhive's blocks, but not its
// heads, nor dense blocks.
//
//   blocks ── linked or copied, unless the target has them ──▶ target
//   dense  ── rewritten, unless the target has them ─────────▶ target
//   heads  ── a new block for each two hours ────────────────▶ target
//
// Prometheus merges overlapping blocks, so an export can be repeated. But it takes everything before the end of its
// newest block as complete: it skips that part of its log, and refuses such samples. So the target's own head becomes a
// block first, and no block may end in the future.
import { lchownSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { PromhiveError } from '../../../core/base/errors.ts'
import { hasDenseBlocks, isUsedByServer, unmarkDense } from '../../../storage/data-directory/dense-mark.ts'
import { hasTakenOver } from '../../../storage/data-directory/takeover.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import { Room } from '../../../core/ports/disk-reserve.ts'
import { makeDurableDirectory, type DiskLock } from '../../../core/ports/disk.ts'
import { decompressors } from '../../../server/storage/decompressors.ts'
import { isDamage } from '../../../storage/tsdb/block/corrupt.ts'
import { blockNames } from '../../../storage/tsdb/block/directory.ts'
import { isDense, newCompaction, readMeta, writeMeta } from '../../../storage/tsdb/block/meta.ts'
import type { BlockReader } from '../../../storage/tsdb/block/reader.ts'
import { writeTombstones } from '../../../storage/tsdb/block/tombstones.ts'
import { BlockWriter } from '../../../storage/tsdb/block/writer.ts'
import { inCommonEncodings } from '../../../storage/tsdb/chunks/common-encodings.ts'
import { encodeChunks } from '../../../storage/tsdb/chunks/encode.ts'
import { checkSpaceForPlain } from '../../../storage/tsdb/compact/plain-size.ts'
import { hasHead } from '../../../storage/tsdb/wal-import/import-head.ts'
import { newUlid, toolPorts, type ToolIo } from '../tool-io.ts'
import { readableMetas } from '../../../storage/offline/export/block-sources.ts'
import { canShareFiles, copyBlock } from './copy.ts'
import { openAllBlocks, ToolDatabase } from '../../../storage/offline/database.ts'
import { exportDenseBlock, removeReplacedBlocks, type Export } from '../../../storage/offline/export/dense-blocks.ts'
import { bytesToCopy, bytesToReplace, planExport, type PlannedBlock } from '../../../storage/offline/export/plan.ts'
import { exportedMeta } from '../../../storage/offline/export/exported-meta.ts'
import { preparedDirectory, preparePlainCopy } from '../../../storage/offline/export/plain-copies.ts'

const { clock, disk } = toolPorts
const windowMs = 2 * 3_600_000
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
  const { source, target } = directoriesOf(from, to)
  const earlierBlocks = new Set(blockNames(disk, target))
  const wasDense = hasDenseBlocks(disk, source)
  const locks: DiskLock[] = []
  try {
    // No server uses a snapshot or backup, which may be read-only
    for (const directory of new Set(isUsedByServer(disk, source) ? [source, target] : [target])) {
      const lock = disk.lock(`${directory}/lock`)
      locks.push(lock)
      await lock.settled
    }
    const warn = (message: string): void => io.printError(`WARNING: ${message}`)
    await exportAll({ source, target, nowMs: clock.nowMs(), warn, room: new Room(disk, target, 'order') })
  } finally {
    for (const lock of locks) lock.release()
  }

  const blocks = blockNames(disk, target)
  if (process.getuid?.() === 0) for (const ulid of blocks) giveToOwner(target, ulid)

  const newBlocks = blocks.filter((ulid) => !earlierBlocks.has(ulid))
  if (newBlocks.some((ulid) => readMeta(disk, `${target}/${ulid}`).stats.numHistogramSamples > 0))
    io.printError(histogramWarning)

  const left = denseNames(target)
  if (left.length > 0)
    throw new PromhiveError(
      'STORAGE_CORRUPT',
      `Prometheus cannot open ${to} until you move these dense blocks away: ${left.join(' ')}`,
    )
  io.print(`Prometheus can open ${to}. New blocks: ${newBlocks.length}.`)
  if (wasDense) io.print(growthNotice(target))
}

function denseNames(directory: string): string[] {
  return readableMetas(disk, directory)
    .filter(isDense)
    .map(({ ulid }) => ulid)
}

/** A size limit that was enough for the dense blocks would now cost most of the history. */
function growthNotice(directory: string): string {
  const blocks = openAllBlocks(disk, directory, () => {})
  const bytes = blocks.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  for (const block of blocks) block.close()
  return (
    `The blocks now take ${Math.ceil(bytes / 1e6)} MB. ` +
    'If --storage.tsdb.retention.size leaves them less, raise it, or the next server deletes the oldest ones.'
  )
}

/** Does the slow part of a later export, while servers may run on both directories. */
export function prepareExport(from: string, to: string, io: Pick<ToolIo, 'print' | 'printError'>): void {
  const { source, target } = directoriesOf(from, to)
  const warn = (message: string): void => io.printError(`WARNING: ${message}`)
  const blocks = openAllBlocks(disk, source, warn)
  let count = 0
  try {
    const dense = blocks.filter(({ meta }) => isDense(meta))
    const plan = planExport(disk, dense, target)
    checkSpace(plan, bytesToCopy(plan, true), target)
    for (const { block, bytes, isPrepared } of plan) {
      // The server may write to the same disk meanwhile
      if (!isPrepared) checkSpace(plan, bytes, target)
      try {
        preparePlainCopy(disk, block, target)
        count++
      } catch (thrown) {
        if (!isDamage(thrown)) throw thrown
        // The server may have merged or expired the block
        if (disk.exists(block.path)) warn(thrown.message)
      }
    }
  } finally {
    for (const block of blocks) block.close()
  }
  io.print(`Dense blocks prepared: ${count}. To complete the export, stop Promhive, and run it without --prepare.`)
}

/** Checks the source, creates the target, and returns their real paths. */
function directoriesOf(from: string, to: string): Pick<Export, 'source' | 'target'> {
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

function checkSpace(plan: readonly PlannedBlock[], bytes: number, target: string): void {
  if (bytes > 0 && plan.some(({ block }) => isDense(block.meta)))
    checkSpaceForPlain(disk, target, { kind: 'addition', bytes })
}

export function refuseHive(directory: string): void {
  if (!disk.exists(`${directory}/promhive/member.json`)) return
  const remedy = 'Use `promhive cluster backup` and `restore-backup` instead'
  throw new PromhiveError(
    'BAD_REQUEST',
    `cannot export ${directory}: a node of a hive may have only a part of the samples. ${remedy}`,
  )
}

async function exportAll(job: Export): Promise<void> {
  const { source, target } = job
  const isInPlace = source === target
  if (isInPlace && hasDenseBlocks(disk, source)) removeReplacedBlocks(disk, source)

  await withDatabase(source, job, async (database, isDamaged) => {
    const plan = planExport(disk, database.blocks, target)
    checkSpace(plan, isInPlace ? bytesToReplace(disk, plan) : bytesToCopy(plan, canShareFiles(source, target)), target)

    // Turn the target's own head into blocks. That takes time and memory, so skip it if the source has imported this
    // head and is undamaged
    if (!isInPlace && hasHead(disk, target) && (isDamaged || !hasTakenOver(disk, source, target)))
      await withDatabase(target, job, (theirs) => exportHeads(theirs, job))

    for (const block of isInPlace ? database.blocks : plan.map((one) => one.block)) exportBlock(block, job)
    exportHeads(database, job)
  })

  disk.remove(preparedDirectory(target))
  if (isInPlace && !hasDenseBlocks(disk, source)) unmarkDense(disk, source)
}

async function withDatabase(
  path: string,
  { warn }: Export,
  use: (database: ToolDatabase, isDamaged: boolean) => unknown,
): Promise<void> {
  const damagedBlocks: string[] = []
  const database = await ToolDatabase.open(disk, path, decompressors, (message) => damagedBlocks.push(message))
  try {
    for (const message of damagedBlocks) warn(`${message}. Prometheus does not start on a directory with this block`)
    for (const message of database.damages) warn(message)
    await use(database, damagedBlocks.length + database.damages.length > 0)
  } finally {
    database.close()
  }
}

function exportBlock(block: BlockReader, job: Export): void {
  const { source, target, nowMs, warn } = job
  const { meta, path, tombstones } = block
  if (meta.minTime >= nowMs) {
    warn(`block ${meta.ulid} is left out, because it begins in the future`)
    if (source === target) disk.rename(path, `${source}/future-${meta.ulid}`)
    return
  }
  if (isDense(meta)) return exportDenseBlock(disk, block, job)

  // The block may need a new name for Prometheus. If not, `exported` is `meta` itself
  const exported = exportedMeta(disk, block, target)
  const adjust = (copy: string): void => {
    // After a crash, the latest deletions may be only in the log
    if (tombstones.count > 0) writeTombstones(disk, copy, tombstones)
    if (exported !== meta || meta.maxTime > nowMs)
      writeMeta(disk, copy, { ...exported, maxTime: Math.min(meta.maxTime, nowMs) })
  }
  if (source === target) adjust(path)
  else copyBlock(meta.ulid, source, target, { room: job.room, name: exported.ulid, adjust })
}

/** Finds the two-hour windows in which the heads have samples, and writes a block for each. */
function exportHeads(database: ToolDatabase, { target, nowMs, warn }: Export): void {
  const columns = new SampleColumns()
  const windows = new Set<number>()
  let futureSamples = 0
  for (const series of database.selectHeads(-Infinity, Infinity)) {
    series.read(columns)
    for (let i = 0; i < columns.length; i++) {
      if (columns.times[i]! > nowMs) futureSamples++
      else windows.add(Math.floor(columns.times[i]! / windowMs))
    }
  }
  if (futureSamples > 0) warn(`samples with a time in the future are left out: ${futureSamples}`)

  // Oldest first, so that after an interruption no block hides a part of Prometheus' log that has yet to be written
  for (const window of [...windows].sort((a, b) => a - b)) {
    const startMs = window * windowMs
    writeBlock(database, target, startMs, Math.min(startMs + windowMs - 1, nowMs))
  }
}

/** The range is closed. */
function writeBlock(database: ToolDatabase, target: string, startMs: number, endMs: number): void {
  const writer = new BlockWriter(disk, target, newUlid())
  const columns = new SampleColumns()
  let minTime = Infinity
  let maxTime = -Infinity
  try {
    for (const series of database.selectHeads(startMs, endMs)) {
      series.read(columns)
      if (columns.length === 0) continue
      minTime = Math.min(minTime, columns.times[0]!)
      maxTime = Math.max(maxTime, columns.times[columns.length - 1]! + 1)
      writer.add(series.labels, inCommonEncodings(encodeChunks(columns)))
    }
    writer.finish({ minTime, maxTime, compaction: newCompaction(writer.ulid), shard: null })
  } catch (thrown) {
    writer.abort()
    throw thrown
  }
}

/** Prometheus could not compact or expire a block that belongs to root. */
function giveToOwner(directory: string, ulid: string): void {
  const { uid, gid } = statSync(directory)
  if (uid === 0) return

  const block = `${directory}/${ulid}`
  // Do not follow a symbolic link as root
  if (realpathSync(block) !== block) return
  // Contents come first, so that the new owner of a directory cannot replace them meanwhile
  for (const entry of readdirSync(block, { recursive: true, withFileTypes: true }).reverse())
    lchownSync(`${entry.parentPath}/${entry.name}`, uid, gid)
  lchownSync(block, uid, gid)
}
