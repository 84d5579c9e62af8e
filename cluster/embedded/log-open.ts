// Opens the write-ahead log: finds the segments, indexes their records, and tells an incomplete last write from damage
// (see log-format.ts). `openLog`, for writing, removes the incomplete write; `viewLog`, for reading only, skips it.
//
// A batch is the records of one commit. Each segment begins with a table, which has the first and last offset of each
// shard at that time. In a shard's index, `base` is the first offset whose segment still exists.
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
import { scanSegment } from './log-scan.ts'

export type LogProgress = Readonly<{ firstSegment: number; lastSegment: number; currentSegment: number }>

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
export async function openLog(
  disk: Disk,
  directory: string,
  pause: () => Promise<void>,
  onProgress: (progress: LogProgress) => void,
): Promise<OpenedLog> {
  const numbers = segmentNumbers(disk, directory)
  for (const number of await takeUnfinished(disk, directory, numbers, pause)) {
    disk.remove(`${directory}/${segmentName(number)}`)
    disk.syncDirectory(directory)
  }
  const opened = await indexSegments(disk, directory, numbers, { mode: 'append', pause, onProgress })
  const last = opened.segments.at(-1)
  if (last !== undefined && opened.tornBytes > 0) {
    last.file.truncate(last.size)
    last.file.syncNow()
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
  return indexSegments(disk, directory, numbers, { mode: 'read', pause, onProgress: () => {} })
}

/** Numbers of the segments in a directory, ascending. */
function segmentNumbers(disk: Disk, directory: string): number[] {
  return disk
    .list(directory)
    .map(segmentNumber)
    .filter((n) => n !== null)
    .sort((a, b) => a - b)
}

type IndexOptions = Readonly<{
  mode: 'read' | 'append'
  pause: () => Promise<void>
  onProgress: (progress: LogProgress) => void
}>

async function indexSegments(
  disk: Disk,
  directory: string,
  numbers: readonly number[],
  { mode, pause, onProgress }: IndexOptions,
): Promise<OpenedLog> {
  const opened: OpenedLog = { segments: [], shards: new Map(), batch: 0, damage: [], tornBytes: 0 }
  try {
    for (const [i, number] of numbers.entries()) {
      onProgress({ firstSegment: numbers[0]!, lastSegment: numbers.at(-1)!, currentSegment: number })
      const path = `${directory}/${segmentName(number)}`
      const file = disk.open(path, mode)
      const head = readAt(file, 0, segmentHeadBytes)
      const wrong = checkSegmentHead(head, number)
      const version = wrong === null ? segmentVersionOf(head) : null
      const segment: Segment = { number, file, version, size: file.size(), lastWithin: new Map() }
      opened.segments.push(segment)
      // An unknown version is fatal, while other faults of the head only count as damage
      if (wrong !== null && /version/.test(wrong))
        throw new PromhiveError('STORAGE_CORRUPT', `cannot open ${path}: ${wrong}`, { path })
      if (wrong !== null) opened.damage.push(`${path}: ${wrong}`)
      await indexSegment(opened, segment, i === numbers.length - 1, pause)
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
    let finished = readTable(file) !== null
    try {
      if (!finished) await scanSegment(file, { record: () => void (finished = true), hole: () => {} }, pause)
    } finally {
      file.close()
    }
    if (finished) break
    unfinished.push(numbers.pop()!)
  }
  return unfinished
}

/** Null if the segment's table is missing or damaged. */
function readTable(file: DiskFile): TableRow[] | null {
  const headBytes = readAt(file, segmentHeadBytes, recordHeadBytes)
  const head = decodeRecordHead(headBytes, viewOf(headBytes), 0, headBytes.length, segmentHeadBytes)
  if (head === null || head.kind !== kindTable) return null
  const body = readAt(file, segmentHeadBytes + recordHeadBytes, head.bodyBytes)
  if (body.length !== head.bodyBytes || crc32c(body) !== head.bodyCrc) return null
  return decodeTable(body)
}

function readAt(file: DiskFile, position: number, count: number): Uint8Array {
  const bytes = new Uint8Array(Math.max(0, Math.min(count, file.size() - position)))
  return bytes.subarray(0, file.read(bytes, position))
}

export function shardIndex(shards: Map<number, ShardIndex>, shard: number): ShardIndex {
  let index = shards.get(shard)
  if (index === undefined) shards.set(shard, (index = new ShardIndex(shard)))
  return index
}

/** A record with a valid header, or a hole: invalid bytes from the position `hole` up to `end`. */
type Found = { head: RecordHead; bodyGood: boolean } | { hole: number; end: number }

/** Adds a segment's records to the index. In the `last` segment, an incomplete write at the end is left out. */
async function indexSegment(
  opened: OpenedLog,
  segment: Segment,
  last: boolean,
  pause: () => Promise<void>,
): Promise<void> {
  const { shards } = opened
  const table = readTable(segment.file)
  const oldest = opened.segments.length === 1
  for (const row of table ?? []) {
    const index = shardIndex(shards, row.shard)
    index.trimmed = Math.max(index.trimmed, row.first)
    if (oldest) index.base = row.last + 1
    index.last = Math.max(index.last, row.last) // records that are missing in earlier segments are a gap
  }
  const add = (head: RecordHead): void => {
    opened.batch = Math.max(opened.batch, head.batch)
    if (head.kind === kindTable) return
    const index = shardIndex(shards, head.shard)
    // Without a table, it is unknown which offsets were removed with earlier segments, so the log begins at this record
    if (oldest && table === null && segment.number > 1 && index.last === 0) index.base = head.offset
    if (head.offset <= index.last)
      opened.damage.push(`${segment.file.path}: offset ${head.offset} of shard ${head.shard} comes twice`)
    else index.add(segment, head.offset, head.position, head.bodyBytes)
  }
  const damaged = (start: number, end: number): void =>
    void opened.damage.push(`${segment.file.path}: ${end - start} bytes from ${start} on are no records`)
  if (!last) {
    await scanSegment(segment.file, { record: add, hole: damaged }, pause)
    return
  }
  const found: Found[] = []
  await scanSegment(
    segment.file,
    {
      record: (head) => void found.push({ head, bodyGood: true }),
      hole: (hole, end) => void found.push({ hole, end }),
    },
    pause,
  )
  checkLastBatch(segment.file, found)
  const torn = tornFrom(found)
  for (const item of found.slice(0, torn)) {
    if ('hole' in item) damaged(item.hole, item.end)
    else add(item.head)
  }
  const cut = found[torn]
  if (cut === undefined) return
  // The batch numbers of the removed records are not reused, so that leftover bytes can never be mistaken for a later
  // batch.
  for (const item of found.slice(torn)) if ('head' in item) opened.batch = Math.max(opened.batch, item.head.batch)
  const size = 'hole' in cut ? cut.hole : cut.head.position
  opened.tornBytes = segment.size - size
  segment.size = size
}

/** Checks the bodies of the last batch. Earlier batches were synced, and are checked when they are read. */
function checkLastBatch(file: DiskFile, found: readonly Found[]): void {
  // The number of the last batch; -1 until a header is found
  let batch = -1
  for (let i = found.length - 1; i >= 0; i--) {
    const item = found[i]!
    if ('hole' in item) continue
    if (batch === -1) batch = item.head.batch
    if (item.head.batch !== batch) return
    const body = readAt(file, item.head.position + recordHeadBytes, item.head.bodyBytes)
    item.bodyGood = body.length === item.head.bodyBytes && crc32c(body) === item.head.bodyCrc
  }
}

/**
 * The index of the first invalid record or gap in an incomplete last batch; found.length if there is none. Invalid
 * bytes belong to an incomplete write only if no header of a later batch follows them.
 */
function tornFrom(found: readonly Found[]): number {
  let torn = found.length
  // The number of the last batch, and its position in the file; -1 until a header is found
  let lastBatch = -1
  let lastBatchStart = Infinity
  for (let i = found.length - 1; i >= 0; i--) {
    const item = found[i]!
    if ('head' in item) {
      if (lastBatch === -1) {
        lastBatch = item.head.batch
        lastBatchStart = item.head.batchStart
      }
      if (item.bodyGood) continue
    }
    const inLastBatch =
      lastBatch === -1 || ('hole' in item ? item.hole >= lastBatchStart : item.head.batch === lastBatch)
    if (!inLastBatch) break // these invalid bytes are damage, and so are all earlier ones
    torn = i
  }
  return torn
}
