// The decompression functions for importing the write-ahead log of a Prometheus.
import { zstdDecompressSync } from 'node:zlib'
import { unsnappy } from '../../../protocols/remote/snappy.ts'
import type { Decompressors } from '../../storage/tsdb/wal-import/log.ts'

export const decompressors: Decompressors = {
  snappy: unsnappy,
  zstd: (bytes, bytesMax) => zstdDecompressSync(bytes, { maxOutputLength: bytesMax }),
}
