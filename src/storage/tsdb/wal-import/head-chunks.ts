// Full chunks of a Prometheus head, in chunks_head/. Source: prometheus tsdb/docs/format/head_chunks.md,
// tsdb/chunks/head_chunks.go.
//
//   ┌ magic 0x0130BC91 <u32> │ version 1 <u8> │ 0 <3 bytes> │ chunks … │ zeros ┐
//   chunk  ┌ series <u64> │ first ms <i64> │ last ms <i64> │ encoding, 128 = out of order <u8> │ length <uvarint> │ data │ CRC of all that <u32> ┐
import { crc32c } from '../../../core/base/crc32c.ts'
import type { PromhiveError } from '../../../core/base/errors.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { corrupt } from '../block/corrupt.ts'
import { Cursor } from '../block/cursor.ts'
import { segmentPaths } from './log.ts'

const magic = 0x0130bc91
const magicOffset = 0
const versionOffset = 4
const headerBytes = 8
/** A chunk begins with its series and its two times. */
const chunkKeyBytes = 24
const crcBytes = 4
const outOfOrderFlag = 0x80

export type HeadChunk = Readonly<{
  /** The file of the chunk. */
  path: string
  /** The number by which Prometheus' log names the series. */
  ref: number
  minTime: number
  maxTime: number
  encoding: number
  outOfOrder: boolean
  bytes: Uint8Array
}>

/**
 * All chunks, file by file, in the order in which they were written.
 * @returns the error that ended the reading, or null. The last file may be empty: Prometheus removes such a file before
 * it begins another.
 */
export function* readHeadChunks(disk: Disk, directory: string): Generator<HeadChunk, PromhiveError | null> {
  const paths = segmentPaths(disk, directory)
  for (const path of paths) {
    const bytes = disk.read(path)
    const isEmptyLastFile = path === paths.at(-1) && onlyZeros(bytes, 0, bytes.length)
    if (isEmptyLastFile) continue

    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    if (bytes.length < headerBytes || view.getUint32(magicOffset) !== magic)
      return corrupt(path, magicOffset, 'this is not a file of head chunks')
    const version = bytes[versionOffset]
    if (version !== 1) return corrupt(path, versionOffset, `head chunk version ${version} is not supported`)

    const cursor = new Cursor()
    const fileStart = 0
    cursor.reset(bytes, path, fileStart)
    cursor.at = headerBytes
    while (cursor.remaining > 0) {
      const start = cursor.at
      // Zeros in place of a chunk's series and times are the unused rest of the file
      if (onlyZeros(bytes, start, Math.min(bytes.length, start + chunkKeyBytes))) break

      let chunk: HeadChunk
      try {
        chunk = readChunk(cursor, path)
      } catch (thrown) {
        return corrupt(path, start, 'the file ends within a chunk', thrown)
      }

      const end = cursor.at
      if (cursor.remaining < crcBytes) return corrupt(path, start, 'the file ends within a chunk')
      if (cursor.u32be() !== crc32c(bytes, start, end))
        return corrupt(path, start, 'checksum of the chunk does not match')
      yield chunk
    }
  }
  return null
}

function readChunk(cursor: Cursor, path: string): HeadChunk {
  const ref = readUint64(cursor)
  const minTime = readInt64(cursor)
  const maxTime = readInt64(cursor)
  const encoding = cursor.u8()
  const bytes = cursor.blob()
  return {
    path,
    ref,
    minTime,
    maxTime,
    encoding: encoding & ~outOfOrderFlag,
    outOfOrder: (encoding & outOfOrderFlag) !== 0,
    bytes,
  }
}

function readUint64(cursor: Cursor): number {
  const high = cursor.u32be()
  return high * 2 ** 32 + cursor.u32be()
}

function readInt64(cursor: Cursor): number {
  const signedHigh = cursor.u32be() | 0
  return signedHigh * 2 ** 32 + cursor.u32be()
}

function onlyZeros(bytes: Uint8Array, from: number, to: number): boolean {
  for (let i = from; i < to; i++) if (bytes[i] !== 0) return false
  return true
}
