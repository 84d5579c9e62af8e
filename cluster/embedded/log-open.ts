// Opens the write-ahead log: finds the segments, indexes their records, and tells an incomplete last write from damage
// (see log-format.ts). `openLog`, for writing, removes the incomplete write; `viewLog`, for reading only, skips it.
//
// A batch is the records of one commit. Each segment begins with a table, which has the first and last offset of each
// shard at that time. In a shard's index, `base` is the first offset whose segment still exists. The incomplete last
// write that a crash leaves is called torn.
import { crc32c } from '../../src/core/base/crc32c.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { Disk, DiskFile } from '../../src/core/ports/disk.ts'
import {
  checkSegmentHead,
  decodeRecordHead,
  decodeTable,
  kindTable,
  recordHeadBytes,
  segmentHeadBytes,
  segmentName,
  segmentNumber,
  segmentVersionOf,
  viewOf,
  type RecordHead,
  type TableRow,
} from './log-format.ts'
import { ShardIndex, type Segment } from './log-index.ts'
import { scanSegment, type ScanEvents } from './log-scan.ts'

export type OpenedLog = {
  segments: Segment[]
  shards: Map<number, ShardIndex>
  /** Number of the last commit. */
  batch: number
  /** Descriptions of the damage found, for logging. Reading the affected records fails. */
  damage: string[]
  /** Bytes of an incomplete write at the end of the last segment. The segment's `size` excludes them. */
  tornBytes: number
}

/**
 * Opens the log for writing, and removes the incomplete files and writes that a crash has left.
 * @param pause is awaited regularly, so that other work can run.
 */
export async function openLog(disk: Disk, directory: string, pause: () => Promise<void>): Promise<OpenedLog> {
  const numbers = segmentNumbers(disk, directory)
  for (const number of await takeUnfinished(disk, directory, numbers, pause)) {
    disk.remove(`${directory}/${segmentName(number)}`)
    disk.syncDirectory(directory)
  }
  const opened = await indexSegments(disk, directory, numbers, { mode: 'append', pause })
  const lastSegment = opened.segments.at(-1)
  if (lastSegment !== undefined && opened.tornBytes > 0) {
    lastSegment.file.truncate(lastSegment.size)
    lastSegment.file.syncNow()
  }
  return opened
}

/**
 * Opens the log without changing anything, so another process may be writing to it. The caller closes the segments'
 * files.
 */
export async function viewLog(disk: Disk, directory: string, pause: () => Promise<void>): Promise<OpenedLog> {
  const numbers = segmentNumbers(disk, directory)
  await takeUnfinished(disk, directory, numbers, pause)
  return indexSegments(disk, directory, numbers, { mode: 'read', pause })
}

/** Numbers of the segments in a directory, ascending. */
function segmentNumbers(disk: Disk, directory: string): number[] {
  return disk
    .list(directory)
    .map(segmentNumber)
    .filter((n) => n !== null)
    .sort((a, b) => a - b)
}

type IndexOptions = Readonly<{ mode: 'read' | 'append'; pause: () => Promise<void> }>

async function indexSegments(
  disk: Disk,
  directory: string,
  numbers: readonly number[],
  { mode, pause }: IndexOptions,
): Promise<OpenedLog> {
  const opened: OpenedLog = { segments: [], shards: new Map(), batch: 0, damage: [], tornBytes: 0 }
  try {
    for (const [i, number] of numbers.entries()) {
      const path = `${directory}/${segmentName(number)}`
      const file = disk.open(path, mode)
      const head = readAt(file, 0, segmentHeadBytes)
      const problem = checkSegmentHead(head, number)
      const version = problem === null ? segmentVersionOf(head) : null
      const segment: Segment = { number, file, version, size: file.size(), lastWithin: new Map() }
      opened.segments.push(segment)

      // An unknown version is fatal, while other faults of the head only count as damage
      if (problem !== null && /version/.test(problem))
        throw new PromhiveError('STORAGE_CORRUPT', `cannot open ${path}: ${problem}`, { path })
      if (problem !== null) opened.damage.push(`${path}: ${problem}`)

      const isLastSegment = i === numbers.length - 1
      await indexSegment(opened, segment, isLastSegment, pause)
    }
  } catch (thrown) {
    for (const { file } of opened.segments) file.close()
    throw thrown
  }
  return opened
}

/**
 * Removes unfinished segments from the end of `numbers`, and returns them, newest first. A crash while a segment is
 * being created leaves a file with neither a table nor a record, in which nothing was acknowledged.
 */
async function takeUnfinished(
  disk: Disk,
  directory: string,
  numbers: number[],
  pause: () => Promise<void>,
): Promise<number[]> {
  const unfinished: number[] = []
  while (numbers.length > 0) {
    const file = disk.open(`${directory}/${segmentName(numbers.at(-1)!)}`, 'read')
    let isFinished = readTable(file) !== null
    const noteRecord = (): void => {
      isFinished = true
    }
    try {
      if (!isFinished) await scanSegment(file, { record: noteRecord, hole: () => {} }, pause)
    } finally {
      file.close()
    }
    if (isFinished) break
    unfinished.push(numbers.pop()!)
  }
  return unfinished
}

/** Null if the segment's table is missing or damaged. */
function readTable(file: DiskFile): TableRow[] | null {
  const tablePosition = segmentHeadBytes
  const headBytes = readAt(file, tablePosition, recordHeadBytes)
  const head = decodeRecordHead(headBytes, viewOf(headBytes), 0, headBytes.length, tablePosition)
  if (head === null || head.kind !== kindTable) return null

  const body = readAt(file, tablePosition + recordHeadBytes, head.bodyBytes)
  if (body.length !== head.bodyBytes || crc32c(body) !== head.bodyCrc) return null
  return decodeTable(body)
}

/** Returns fewer bytes if the file ends earlier. */
function readAt(file: DiskFile, position: number, count: number): Uint8Array {
  const bytes = new Uint8Array(Math.max(0, Math.min(count, file.size() - position)))
  const readCount = file.read(bytes, position)
  return bytes.subarray(0, readCount)
}

/** Returns a shard's index, which is created if it is missing. */
export function shardIndex(shards: Map<number, ShardIndex>, shard: number): ShardIndex {
  return shards.getOrInsertComputed(shard, () => new ShardIndex(shard))
}

/** A record with a valid header, or a hole: invalid bytes between two positions of the file. */
type ScanItem =
  { kind: 'record'; head: RecordHead; isBodyIntact: boolean } | { kind: 'hole'; start: number; end: number }

/** Adds a segment's records to the index. In the last segment, an incomplete write at the end is left out. */
async function indexSegment(
  opened: OpenedLog,
  segment: Segment,
  isLastSegment: boolean,
  pause: () => Promise<void>,
): Promise<void> {
  const { shards } = opened
  const table = readTable(segment.file)
  const isOldestSegment = opened.segments.length === 1
  for (const row of table ?? []) {
    const index = shardIndex(shards, row.shard)
    index.trimmed = Math.max(index.trimmed, row.first)
    if (isOldestSegment) index.base = row.last + 1
    index.last = Math.max(index.last, row.last) // records that are missing in earlier segments are a gap
  }

  // Without a table, it is unknown which offsets were removed with earlier segments. Each shard's log then begins at
  // its first record
  const isStartUnknown = isOldestSegment && table === null && segment.number > 1
  const addRecord = (head: RecordHead): void => {
    opened.batch = Math.max(opened.batch, head.batch)
    if (head.kind === kindTable) return
    const index = shardIndex(shards, head.shard)
    const isFirstOfShard = index.last === 0
    if (isStartUnknown && isFirstOfShard) index.base = head.offset

    if (head.offset <= index.last)
      opened.damage.push(`${segment.file.path}: offset ${head.offset} of shard ${head.shard} comes twice`)
    else index.add(segment, head.offset, head.position, head.bodyBytes)
  }
  const noteHole = (start: number, end: number): void =>
    void opened.damage.push(`${segment.file.path}: ${end - start} bytes from ${start} on are no records`)
  if (!isLastSegment) {
    await scanSegment(segment.file, { record: addRecord, hole: noteHole }, pause)
    return
  }

  // The records of the last segment are indexed only once it is known where the torn write begins
  const items: ScanItem[] = []
  const collect: ScanEvents = {
    record: (head) => void items.push({ kind: 'record', head, isBodyIntact: true }),
    hole: (start, end) => void items.push({ kind: 'hole', start, end }),
  }
  await scanSegment(segment.file, collect, pause)
  verifyLastBatch(segment.file, items)
  const tornIndex = findTornIndex(items)
  for (const item of items.slice(0, tornIndex)) {
    if (item.kind === 'hole') noteHole(item.start, item.end)
    else addRecord(item.head)
  }

  const firstTornItem = items[tornIndex]
  if (firstTornItem === undefined) return
  // The batch numbers of the removed records are not reused, so that leftover bytes can never be mistaken for a later
  // batch.
  for (const item of items.slice(tornIndex))
    if (item.kind === 'record') opened.batch = Math.max(opened.batch, item.head.batch)
  const size = firstTornItem.kind === 'hole' ? firstTornItem.start : firstTornItem.head.position
  opened.tornBytes = segment.size - size
  segment.size = size
}

/** Sets `isBodyIntact` in the last batch. Earlier batches were synced, and are checked when they are read. */
function verifyLastBatch(file: DiskFile, items: readonly ScanItem[]): void {
  let lastBatch: number | null = null
  for (let i = items.length - 1; i >= 0; i--) {
    const item = items[i]!
    if (item.kind === 'hole') continue
    lastBatch ??= item.head.batch
    if (item.head.batch !== lastBatch) return

    const body = readAt(file, item.head.position + recordHeadBytes, item.head.bodyBytes)
    item.isBodyIntact = body.length === item.head.bodyBytes && crc32c(body) === item.head.bodyCrc
  }
}

/**
 * The index of the first invalid record or hole in an incomplete last batch; `items.length` if there is none. Invalid
 * bytes belong to an incomplete write only if no header of a later batch follows them.
 */
function findTornIndex(items: readonly ScanItem[]): number {
  let tornIndex = items.length
  // The last valid header of the file; null until the backward search has reached it
  let lastHead: RecordHead | null = null
  for (let i = items.length - 1; i >= 0; i--) {
    const item = items[i]!
    if (item.kind === 'record') {
      lastHead ??= item.head
      if (item.isBodyIntact) continue
    }
    // Invalid bytes before the last batch are damage, and so are all earlier ones
    if (lastHead !== null && !isInBatchOf(lastHead, item)) break
    tornIndex = i
  }
  return tornIndex
}

/** Whether an item belongs to the batch of a record. The item must not come after that record in the file. */
function isInBatchOf({ batch, batchStart }: RecordHead, item: ScanItem): boolean {
  return item.kind === 'hole' ? item.start >= batchStart : item.head.batch === batch
}
