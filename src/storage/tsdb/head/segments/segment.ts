// The state of one segment of full head chunks (../chunk-store.ts).
import type { SegmentReader } from './segment-files.ts'

export type Bytes = Readonly<{ bytes: Uint8Array; view: DataView }>

export class Segment {
  readonly shard: number
  readonly file: number
  /** Null if its bytes are only in a file. */
  memory: Bytes | null = null
  reader: SegmentReader | null = null
  /** Null until this process has written its file, or read all of it. */
  checksums: Uint32Array | null = null
  used = 0
  /** Number of its chunks that series still refer to. */
  chunks = 0
  /** Number of its bytes that are durable. */
  saved = 0
  isSpilled = false
  /** Its file cannot be read, so its chunks read as empty. */
  lost = false

  constructor(shard: number, file: number) {
    this.shard = shard
    this.file = file
  }
}
