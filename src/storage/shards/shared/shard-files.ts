// Reads, writes and links the files in `‹data›/promhive/shards/‹shard›/`: head snapshots (`snapshot-‹applied offset›`),
// `chunks/`, `manifest` and `decisions-…`. Two snapshots are kept, so that a start can use the older one if the newer
// one is damaged. The manifest lists the shard's blocks, and decisions say which samples of each record were stored.
import { crc32 } from '../../../core/base/crc32.ts'
import { messageOf } from '../../../core/base/errors.ts'
import { unlessUnusable, isInaccessible } from '../../../core/base/file-errors.ts'
import { freeColumn } from '../../../core/base/short-lived-columns.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { Steps } from '../../../core/base/steps.ts'
import { makeDurableDirectory, syncDirectorySteps, type Disk, type DiskFile } from '../../../core/ports/disk.ts'
import type { CopiedFile } from '../../../../protocols/bus/peer-message.ts'
import { listNumbered } from '../../../core/ports/foreign-files.ts'
import { blockNames, deleteBlock, linkBlock } from '../../tsdb/block/directory.ts'
import { isOfOtherStorage, readMeta, type BlockMeta } from '../../tsdb/block/meta.ts'
import type { Head } from '../../tsdb/head/head.ts'
import { snapshotHeadBytes, type ShardState } from '../../tsdb/head/snapshot.ts'
import { checkSnapshot, restoreSnapshot, snapshotSize } from '../../tsdb/head/snapshot-read.ts'
import { encodeSnapshot } from '../../tsdb/head/snapshot-write.ts'

export function shardDirectory(dataDirectory: string, shard: number): string {
  return `${dataDirectory}/promhive/shards/${shard}`
}

const snapshotPrefix = 'snapshot-'
const damagedPrefix = 'damaged-'
const snapshotsKept = 2
/** Offsets in names are padded to this length, so that the names sort like the offsets. */
const offsetDigits = 16
const startOfFile = 0

const snapshotName = (applied: number): string => snapshotPrefix + String(applied).padStart(offsetDigits, '0')
const offsetInName = (name: string): number => Number(name.slice(name.indexOf(snapshotPrefix) + snapshotPrefix.length))

/** Newest first. */
function snapshotNames(disk: Disk, directory: string): string[] {
  return disk
    .list(directory)
    .filter((name) => name.startsWith(snapshotPrefix) && !name.endsWith('.tmp'))
    .sort()
    .reverse()
}

/** The files of ../worker/ingest/decision-journal.ts with the offsets of their first and last records, oldest first. */
export function decisionFiles(
  disk: Disk,
  directory: string,
): Readonly<{ name: string; from: number; until: number }>[] {
  const files = disk.list(directory).flatMap((name) => {
    const match = /^decisions-(\d+)-(\d+)$/.exec(name)
    if (match === null) return []
    const [, from, until] = match
    return [{ name, from: Number(from), until: Number(until) }]
  })
  return files.sort((a, b) => a.from - b.from)
}

/** The offset of the last record in each snapshot, newest first. */
export function snapshotOffsets(disk: Disk, dataDirectory: string, shard: number): number[] {
  return snapshotNames(disk, shardDirectory(dataDirectory, shard)).map(offsetInName)
}

/** Offset of the last record in the newest snapshot; 0 if there is none. */
export function newestSnapshotOffset(disk: Disk, dataDirectory: string, shard: number): number {
  return snapshotOffsets(disk, dataDirectory, shard)[0] ?? 0
}

/** The snapshots that were renamed at startup because they could not be read, newest first. */
export function setAsideNames(disk: Disk, dataDirectory: string, shard: number): string[] {
  return disk
    .list(shardDirectory(dataDirectory, shard))
    .filter((name) => name.startsWith(damagedPrefix + snapshotPrefix))
    .sort()
    .reverse()
}

/** Gives one of `setAsideNames` its original name. */
export function takeBackSnapshot(disk: Disk, dataDirectory: string, shard: number, name: string): void {
  const directory = shardDirectory(dataDirectory, shard)
  disk.rename(`${directory}/${name}`, `${directory}/${name.slice(damagedPrefix.length)}`)
  disk.syncDirectory(directory)
}

/** A reusable buffer for reading whole files. Each read overwrites the result of the previous one. */
export class FileBuffer {
  #buffer = new Uint8Array(0)

  read(disk: Disk, path: string): Uint8Array {
    const file = disk.open(path, 'read')
    try {
      const size = file.size()
      // Leaves a tenth to spare, because the next files are about as large
      if (size > this.#buffer.length) this.#buffer = new Uint8Array(Math.ceil(size * 1.1))
      const readBytes = file.read(this.#buffer.subarray(0, size), startOfFile)
      return this.#buffer.subarray(0, readBytes)
    } finally {
      file.close()
    }
  }
}

/**
 * The number of series and full chunks in the newest snapshots of some shards, for reserving memory up front. Checksums
 * are not verified here, so the numbers are capped by what the files could hold.
 */
export function snapshotSizes(
  disk: Disk,
  dataDirectory: string,
  shards: readonly number[],
): { series: number; chunks: number } {
  const totals = { series: 0, chunks: 0 }
  const header = new Uint8Array(snapshotHeadBytes)
  for (const shard of shards) {
    const directory = shardDirectory(dataDirectory, shard)
    const name = snapshotNames(disk, directory)[0]
    if (name === undefined) continue
    try {
      const file = disk.open(`${directory}/${name}`, 'read')
      try {
        const readBytes = file.read(header, startOfFile)
        const size = snapshotSize(header.subarray(0, readBytes))
        if (size === null) continue
        totals.series += Math.min(size.series, Math.floor(file.size() / seriesBytesMin))
        totals.chunks += Math.min(size.chunks, Math.floor(file.size() / chunkBytesMin))
      } finally {
        file.close()
      }
    } catch {
      // `loadSnapshot` reads the snapshot later, or sets it aside
    }
  }
  return totals
}

/** The minimum size in a snapshot of a series (its hash) and of a full chunk. */
const seriesBytesMin = 4
const chunkBytesMin = 1

/** State of a shard from a snapshot, and the number of series that were put into the head. */
export type LoadedSnapshot = Readonly<{ state: ShardState; series: number }>

/**
 * Like `readSnapshot`, but for the owner of the directory: creates it if it is missing, renames damaged snapshots to
 * `damaged-…`, and removes incomplete ones.
 */
export function loadSnapshot(
  disk: Disk,
  dataDirectory: string,
  options: Readonly<{ shard: number; head: Head; log: Logger; buffer: FileBuffer; onDamaged: () => void }>,
): LoadedSnapshot | null {
  const { shard, log, onDamaged } = options
  const directory = shardDirectory(dataDirectory, shard)
  makeDurableDirectory(disk, `${directory}/chunks`)
  for (const name of disk.list(directory)) if (name.endsWith('.tmp')) disk.remove(`${directory}/${name}`)
  return readSnapshot(disk, dataDirectory, {
    ...options,
    onDamaged(name, problem) {
      const path = `${directory}/${name}`
      onDamaged()
      log.error(
        { shard, path, problem },
        'a head snapshot is damaged and set aside; the one before and the log are used',
      )
      disk.rename(path, `${directory}/${damagedPrefix}${name}`)
    },
  })
}

/**
 * Adds the series of the newest undamaged snapshot to the head and returns its state. Returns null if there is none, in
 * which case the log is replayed from its start. Changes no file, and calls `onDamaged` for each skipped snapshot.
 * `names` overrides which are tried.
 */
export function readSnapshot(
  disk: Disk,
  dataDirectory: string,
  options: Readonly<{
    shard: number
    head: Head
    buffer: FileBuffer
    names?: readonly string[]
    onDamaged: (name: string, problem: string) => void
  }>,
): LoadedSnapshot | null {
  const { shard, head, buffer, onDamaged } = options
  const directory = shardDirectory(dataDirectory, shard)
  for (const name of options.names ?? snapshotNames(disk, directory)) {
    const path = `${directory}/${name}`
    let problem: string | null
    try {
      const bytes = buffer.read(disk, path)
      problem = checkSnapshot(bytes)
      const seriesBefore = head.count
      if (problem === null) {
        const state = restoreSnapshot(head, bytes, shard)
        // After `moveSnapshotBack`, the name has a lower offset than the content
        const applied = offsetInName(name) < state.applied ? offsetInName(name) : state.applied
        return { state: { ...state, applied }, series: head.count - seriesBefore }
      }
    } catch (thrown) {
      // A file that merely cannot be read now must not be set aside as damaged
      if (isInaccessible(thrown)) throw thrown
      // nothing of this snapshot is in the head, because it is checked as a whole first
      problem = messageOf(thrown)
    }
    onDamaged(name, problem)
  }
  return null
}

/** Removes snapshots with records after `applied`, because the log has lost these. */
export function removeSnapshotsAfter(disk: Disk, dataDirectory: string, shard: number, applied: number): void {
  const directory = shardDirectory(dataDirectory, shard)
  const ahead = snapshotNames(disk, directory).filter((name) => offsetInName(name) > applied)
  // Oldest first, because a start after a crash loads the highest offset that is left
  for (const name of ahead.toReversed()) {
    disk.remove(`${directory}/${name}`)
    disk.syncDirectory(directory)
  }
}

/**
 * Renames the newest snapshot to `lastOffset`, if it is ahead of that, so that a start replays the records after
 * `lastOffset`. Unlike a new snapshot, this needs no free space.
 */
export function moveSnapshotBack(disk: Disk, dataDirectory: string, shard: number, lastOffset: number): void {
  const directory = shardDirectory(dataDirectory, shard)
  const ahead = snapshotNames(disk, directory).filter((name) => offsetInName(name) > lastOffset)
  // Oldest first: each replaces the one before, and a start after a crash still loads the newest
  for (const name of ahead.toReversed()) {
    disk.rename(`${directory}/${name}`, `${directory}/${snapshotName(lastOffset)}`)
    disk.syncDirectory(directory)
  }
}

/**
 * Hard-links the newest snapshot, the decisions and the chunks into `directory`/shard, and returns them with their
 * sizes. Links are safe because these files are replaced, never modified.
 */
export function linkShardFiles(disk: Disk, dataDirectory: string, shard: number, directory: string): CopiedFile[] {
  const source = shardDirectory(dataDirectory, shard)
  disk.makeDirectory(`${directory}/shard/chunks`)
  const chunks = listNumbered(disk, `${source}/chunks`)
  const decisions = decisionFiles(disk, source).map(({ name }) => name)
  const newestSnapshot = snapshotNames(disk, source).slice(0, 1)
  const names = [...newestSnapshot, ...decisions, ...chunks.map((name) => `chunks/${name}`)]

  return names.flatMap((name) => {
    if (!disk.exists(`${source}/${name}`)) return []
    disk.link(`${source}/${name}`, `${directory}/shard/${name}`)
    return [{ name: `shard/${name}`, bytes: disk.stat(`${source}/${name}`).sizeBytes }]
  })
}

/** Hard-links blocks into `directory`/blocks. Returns their files with their sizes. */
export function linkBlocks(
  disk: Disk,
  blocks: Iterable<Readonly<{ path: string; meta: BlockMeta }>>,
  directory: string,
): CopiedFile[] {
  const files: CopiedFile[] = []
  const listFiles = (name: string): void => {
    for (const entry of disk.list(`${directory}/${name}`)) {
      const { isDirectory, sizeBytes } = disk.stat(`${directory}/${name}/${entry}`)
      if (isDirectory) listFiles(`${name}/${entry}`)
      else files.push({ name: `${name}/${entry}`, bytes: sizeBytes })
    }
  }
  for (const { path, meta } of blocks) {
    linkBlock(disk, path, `${directory}/blocks/${meta.ulid}`)
    listFiles(`blocks/${meta.ulid}`)
  }
  return files
}

/** Removes all files of a shard except its blocks. */
export function removeShardFiles(disk: Disk, dataDirectory: string, shard: number): void {
  disk.remove(shardDirectory(dataDirectory, shard))
  disk.syncDirectory(`${dataDirectory}/promhive/shards`)
}

/** Removes all files that an earlier replica of a shard may have left, including its blocks except `keptBlocks`. */
export function removeReplicaFiles(
  disk: Disk,
  dataDirectory: string,
  shard: number,
  hive: string | undefined,
  keptBlocks: readonly string[] = [],
): void {
  disk.remove(shardDirectory(dataDirectory, shard))
  for (const name of blockNames(disk, dataDirectory))
    if (!keptBlocks.includes(name) && isBlockOf(disk, `${dataDirectory}/${name}`, shard, hive))
      deleteBlock(disk, dataDirectory, name)
}

/**
 * Whether a block belongs to a shard of this storage; false if its metadata can't be read.
 * @param hive the id of this node's hive; undefined on a single server.
 */
export function isBlockOf(disk: Disk, path: string, shard: number, hive?: string): boolean {
  const meta = unlessUnusable(() => readMeta(disk, path))
  return meta?.shard?.shard === shard && !isOfOtherStorage(meta, hive)
}

export type WrittenSnapshot = Readonly<{ applied: number; series: number; bytes: number }>

/**
 * Writes a durable snapshot of the shard as it is at the first step, then removes all but the two newest snapshots. The
 * caller must cancel it if anything is removed from the shard between two steps. `packs` compresses the file.
 * `hasRegressed` says that the log has lost its end, so that snapshots with higher offsets are older than this one.
 * @param saveFirst writes what must be durable before the snapshot gets its name.
 */
export function* writeSnapshot(
  disk: Disk,
  dataDirectory: string,
  options: Readonly<{ head: Head; state: ShardState; packs: boolean; hasRegressed?: boolean }>,
  saveFirst?: Steps,
): Steps<WrittenSnapshot> {
  const { head, state, packs } = options
  const directory = shardDirectory(dataDirectory, state.shard)
  const name = snapshotName(state.applied)
  const temporaryPath = `${directory}/${name}.tmp`
  const file = disk.open(temporaryPath, 'create')
  const writer = new PartWriter(file)

  let series = 0
  let size = 0
  try {
    series = yield* encodeSnapshot(head, state, (bytes) => writer.put(bytes), packs)
    const writtenBytes = writer.end()
    // Yields the asynchronous sync to the caller, which responds with true if it has awaited it
    const isSynced = yield () => file.sync()
    if (isSynced !== true) file.syncNow()
    if (saveFirst !== undefined) yield* saveFirst
    size = writtenBytes
  } finally {
    file.close()
    writer.free()
    // The size is still 0 after a failure or a cancellation
    if (size === 0) disk.remove(temporaryPath)
  }

  disk.rename(temporaryPath, `${directory}/${name}`)
  yield* syncDirectorySteps(disk, directory)
  if (options.hasRegressed === true) removeSnapshotsAfter(disk, dataDirectory, state.shard, state.applied)
  for (const oldName of snapshotNames(disk, directory).slice(snapshotsKept)) disk.remove(`${directory}/${oldName}`)
  return { applied: state.applied, series, bytes: size }
}

/** Joins many small parts into few writes, and adds a checksum at the end. */
class PartWriter {
  readonly #file: DiskFile
  readonly #buffer = new Uint8Array(bufferBytes)
  #bufferedBytes = 0
  #position = 0
  #crc = 0

  constructor(file: DiskFile) {
    this.#file = file
  }

  put(bytes: Uint8Array): void {
    for (let from = 0; from < bytes.length;) {
      const part = bytes.subarray(from, from + bufferBytes - this.#bufferedBytes)
      this.#buffer.set(part, this.#bufferedBytes)
      this.#bufferedBytes += part.length
      from += part.length
      if (this.#bufferedBytes === bufferBytes) this.#flush()
    }
  }

  /** Returns the size of the file. */
  end(): number {
    this.#flush()
    const crc = new Uint8Array(Uint32Array.BYTES_PER_ELEMENT)
    const littleEndian = true
    new DataView(crc.buffer).setUint32(0, this.#crc, littleEndian)
    this.put(crc)
    this.#flush()
    return this.#position
  }

  free(): void {
    freeColumn(this.#buffer)
  }

  #flush(): void {
    const bytes = this.#buffer.subarray(0, this.#bufferedBytes)
    this.#crc = crc32(bytes, this.#crc)
    this.#file.write(bytes, this.#position)
    this.#position += bytes.length
    this.#bufferedBytes = 0
  }
}

const bufferBytes = 512 << 10
