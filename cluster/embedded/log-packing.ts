// Compresses records for the write-ahead log with Snappy or Zstandard, as Prometheus' flags configure. Even if
// compression is off, records with many names of new series are compressed, because these shrink to a quarter at little
// cost.
// tidy: node: only Zstandard is used, which does no I/O
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import { announcementBytesOf } from '../../protocols/bus/write-batch.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import { limits } from '../../src/core/base/limits.ts'
import { failure, success, type Result } from '../../src/core/base/result.ts'
import { encodeSnappy, unsnappy } from '../../protocols/remote/snappy.ts'
import { kindRecord, kindSnappy, kindZstd } from './log-format.ts'

export type LogCompression = 'none' | 'snappy' | 'zstd'

/** `kind` says how `body` is compressed; `kindRecord` if it is not. */
export type PackedRecord = Readonly<{ kind: number; body: Uint8Array }>

/** With fewer bytes of series names than this, compression is not worth its time. */
const nameBytesMin = 4096
const fastestZstd = { params: { [constants.ZSTD_c_compressionLevel]: 1 } }

/** Compresses a record for the log, unless that would not make it smaller. */
export function packRecord(record: Uint8Array, compression: LogCompression): PackedRecord {
  const compressed = compress(record, compression)
  const isSmaller = compressed !== null && compressed.body.length < record.length
  return isSmaller ? compressed : { kind: kindRecord, body: record }
}

/** Null if the record is not to be compressed. */
function compress(record: Uint8Array, compression: LogCompression): PackedRecord | null {
  if (compression === 'none') {
    // Announcements are the part of a record that has the labels of new series
    const hasManyNames = announcementBytesOf(record) >= nameBytesMin
    return hasManyNames ? { kind: kindZstd, body: zstdCompressSync(record, fastestZstd) } : null
  }
  if (compression === 'snappy') return { kind: kindSnappy, body: encodeSnappy(record) }
  return { kind: kindZstd, body: zstdCompressSync(record) }
}

/** Returns the decompressed record, or a description of what is wrong with its body. */
export function unpackRecord(kind: number, body: Uint8Array): Result<Uint8Array> {
  try {
    if (kind === kindRecord) return success(body)
    if (kind === kindSnappy) return success(unsnappy(body, limits.walRecordBytesMax))
    if (kind === kindZstd) return success(zstdDecompressSync(body, { maxOutputLength: limits.walRecordBytesMax }))
    return failure(`a record of unknown kind ${kind}`)
  } catch (thrown) {
    return failure(messageOf(thrown))
  }
}
