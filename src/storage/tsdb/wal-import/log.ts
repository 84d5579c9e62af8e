// Records of a Prometheus write-ahead log: wal/, its checkpoints, and wbl/. Source: prometheus tsdb/docs/format/wal.md,
// tsdb/wlog.
//
//   segment   pages of 32 KiB, each ┌ fragments … │ 0 up to the page's end ┐
//   fragment  ┌ type <3 bits>, 8 snappy, 16 zstd <u8> │ length <u16 BE> │ CRC32C <u32 BE> │ data ┐   types: 1 whole, 2 first, 3 middle, 4 last
//
// A record is compressed as a whole, and is always within one segment.
import { crc32c } from '../../../core/base/crc32c.ts'
import { messageOf, type PromhiveError } from '../../../core/base/errors.ts'
import { largest } from '../../../core/base/extremes.ts'
import { limits } from '../../../core/base/limits.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { corrupt } from '../block/corrupt.ts'

const pageBytes = 32 << 10
const headerBytes = 7
const headerOffsets = { length: 1, crc: 3 }
const fragment = { end: 0, whole: 1, first: 2, middle: 3, last: 4 } as const
const typeMask = 7
const snappyFlag = 8
const zstdFlag = 16

const checkpointPrefix = 'checkpoint.'
const checkpointName = /^checkpoint\.\d+$/
const checkpointSegmentPath = /\/checkpoint\.\d+\/\d+$/
/** These two capture a number of a path: that of the file, and that at the end of its directory's name. */
const fileNumber = /(\d+)$/
const directoryNumber = /(\d+)\/\d+$/

/** Decompresses whole buffers. Throws if the input is damaged, or longer than `bytesMax` when decompressed. */
export interface Decompressors {
  snappy(bytes: Uint8Array, bytesMax: number): Uint8Array
  zstd(bytes: Uint8Array, bytesMax: number): Uint8Array
}

/** Where and why reading the log stopped: a crash leaves an unfinished record. Everything before it was read. */
export type LogDamage = PromhiveError

/** Segment files of a directory, by number. */
export function segmentPaths(disk: Disk, directory: string, from = 0): string[] {
  const names = disk.list(directory).filter((name) => /^\d+$/.test(name) && Number(name) >= from)
  return names.sort((a, b) => Number(a) - Number(b)).map((name) => `${directory}/${name}`)
}

/** The segments that describe the present state: those of the last checkpoint, then all later ones. */
export function logSegments(disk: Disk, directory: string): string[] {
  const listCheckpoints = (): string[] => disk.list(directory).filter((name) => checkpointName.test(name))
  const numberIn = (checkpoint: string): number => Number(checkpoint.slice(checkpointPrefix.length))
  const numbers = listCheckpoints().map(numberIn)
  if (numbers.length === 0) return segmentPaths(disk, directory)

  const last = largest(numbers)
  const name = listCheckpoints().find((checkpoint) => numberIn(checkpoint) === last)!
  return [...segmentPaths(disk, `${directory}/${name}`), ...segmentPaths(disk, directory, last + 1)]
}

/** Reports each gap in the numbers of a directory's segments. Checkpoint N is followed by segment N + 1. */
export function missingSegments(segments: readonly string[]): LogDamage[] {
  return segments.slice(1).flatMap((path, i) => {
    const previous = segments[i]!
    // The segments of a checkpoint are one directory deeper
    const followsCheckpoint = path.lastIndexOf('/') < previous.lastIndexOf('/')
    const numberPattern = followsCheckpoint ? directoryNumber : fileNumber
    const [, previousNumber] = numberPattern.exec(previous)!
    const expectedNumber = Number(previousNumber) + 1
    const expected = path.replace(fileNumber, (name) => String(expectedNumber).padStart(name.length, '0'))
    const fileStart = 0
    return path !== expected ? [corrupt(expected, fileStart, 'the segment is missing')] : []
  })
}

/**
 * Detects a truncated segment of a checkpoint; returns null if it is whole. Prometheus pads the last page of these
 * segments before it gives the checkpoint its name, so a partial page means damage. Like Prometheus, the caller still
 * reads what is left of the segment, and the log after it.
 */
export function checkpointTruncation(disk: Disk, path: string): LogDamage | null {
  const { sizeBytes } = disk.stat(path)
  if (sizeBytes % pageBytes === 0 || !checkpointSegmentPath.test(path)) return null
  return corrupt(path, sizeBytes, 'a segment of a checkpoint ends within a page')
}

/** Valid until the next record is requested. `offset` is the start of its last fragment. */
export type LogEntry = Readonly<{ path: string; offset: number; bytes: Uint8Array }>

/**
 * All records of the segments.
 * @returns the error that ended the reading, or else the first truncation that lost only zeros, or null.
 *   A segment that ends after a whole record is not damaged.
 */
export function* readLog(
  disk: Disk,
  segments: readonly string[],
  decompress: Decompressors,
): Generator<LogEntry, LogDamage | null> {
  // The first truncation that lost only zeros, which does not end the reading
  let truncation: LogDamage | null = null
  const onTruncated = (found: LogDamage): void => {
    truncation ??= found
  }
  for (const path of segments) {
    const damage = yield* readSegment(path, disk.read(path), decompress, onTruncated)
    if (damage !== null) return damage
  }
  return truncation
}

function* readSegment(
  path: string,
  bytes: Uint8Array,
  decompress: Decompressors,
  onTruncated: (truncation: LogDamage) => void,
): Generator<LogEntry, LogDamage | null> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  // The fragments of the current record
  let parts: Uint8Array[] = []
  let partBytes = 0
  let offset = 0
  while (offset < bytes.length) {
    const start = offset
    const typeAndFlags = bytes[offset]!
    const type = typeAndFlags & typeMask
    if (type === fragment.end) {
      const pageEnd = Math.min(bytes.length, (Math.floor(offset / pageBytes) + 1) * pageBytes)
      for (let i = offset; i < pageEnd; i++)
        if (bytes[i] !== 0) return corrupt(path, i, 'a byte in the padding of a page is not zero')
      offset = pageEnd
      continue
    }

    // The header of a fragment
    if (offset + headerBytes > bytes.length) return corrupt(path, start, 'the segment ends within a record header')
    const length = view.getUint16(offset + headerOffsets.length)
    const storedCrc = view.getUint32(offset + headerOffsets.crc)
    offset += headerBytes
    if (length > pageBytes - headerBytes) return corrupt(path, start, `a fragment of ${length} bytes`)

    // The data of the fragment
    let body = bytes.subarray(offset, offset + length)
    const isTruncated = body.length < length
    if (isTruncated) {
      // Prometheus fills the last page with zeros, so a record that has lost only zeros is whole, and the next segments
      // are read
      body = new Uint8Array(length)
      body.set(bytes.subarray(offset))
    }
    const why = isTruncated ? 'the segment ends within a record' : 'checksum of the record does not match'
    if (crc32c(body) !== storedCrc) return corrupt(path, start, why)
    if (isTruncated) onTruncated(corrupt(path, start, why))

    const beginsRecord = type === fragment.whole || type === fragment.first
    const isBetweenRecords = parts.length === 0
    if (type > fragment.last || beginsRecord !== isBetweenRecords)
      return corrupt(path, start, `a fragment of type ${type} out of place`)
    parts.push(body)
    partBytes += length
    offset += length
    if (partBytes > limits.remoteWriteDecompressedBytesMax)
      return corrupt(path, start, `a record of more than ${partBytes} bytes`)
    if (type === fragment.first || type === fragment.middle) continue

    let record: Uint8Array
    try {
      record = unpack(parts, partBytes, typeAndFlags, decompress)
    } catch (thrown) {
      return corrupt(path, start, messageOf(thrown), thrown)
    }
    parts = []
    partBytes = 0
    yield { path, offset: start, bytes: record }
  }
  return parts.length === 0 ? null : corrupt(path, offset, 'the last record is torn')
}

/** Joins the fragments of a record, and decompresses it as the flags of the last fragment say. */
function unpack(
  parts: readonly Uint8Array[],
  length: number,
  typeAndFlags: number,
  decompress: Decompressors,
): Uint8Array {
  let whole = parts[0]!
  if (parts.length > 1) {
    whole = new Uint8Array(length)
    let offset = 0
    for (const part of parts) {
      whole.set(part, offset)
      offset += part.length
    }
  }

  if ((typeAndFlags & snappyFlag) !== 0) return decompress.snappy(whole, limits.remoteWriteDecompressedBytesMax)
  if ((typeAndFlags & zstdFlag) !== 0) return decompress.zstd(whole, limits.remoteWriteDecompressedBytesMax)
  return whole
}
