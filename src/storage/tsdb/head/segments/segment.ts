// The state of one segment of full head chunks (../chunk-store.ts).
//
// A segment is a buffer with many chunks of one shard. It is in memory, in a file, or in both.
import type { SegmentReader } from './segment-files.ts'

export type Bytes = Readonly<{ bytes: Uint8Array; view: DataView }>

export class Segment {
  readonly shard: number
  /** The number in the name of its file. */
  readonly file: number
  /** Null if its bytes are only in a file. */
  memory: Bytes | null = null
  /** Its open file, while chunks are read from there. */
  reader: SegmentReader | null = null
  /**
   * The running checksums of its file, by which parts are checked. Null until this process has written that file, or
   * read all of it.
   */
  checksums: Uint32Array | null = null
  /** Number of its bytes that are filled. */
  used = 0
  /** Number of its chunks that series still refer to. */
  chunks = 0
  /** Number of its bytes that are durable. */
  saved = 0
  /** Whether it has left memory for a `.tmp` file that is not synced yet. */
  isSpilled = false
  /** Its file cannot be read, so its chunks read as empty. */
  lost = false

  constructor(shard: number, file: number) {
    this.shard = shard
    this.file = file
  }
}
