// Scans the record headers of a segment when the write-ahead log is opened. After invalid bytes, it searches for the
// next valid header, so that damage does not hide the records behind it.
import type { DiskFile } from '../../src/core/ports/disk.ts'
import {
  decodeRecordHead,
  recordBytes,
  recordHeadBytes,
  recordMagic,
  segmentHeadBytes,
  viewOf,
  type RecordHead,
} from './log-format.ts'

const windowBytesMin = 4 << 10
const windowBytesMax = 1 << 20
/** Reading across a body of this size is cheaper than a separate read. */
const skippedBytesMax = 64 << 10

export type ScanEvents = Readonly<{
  /** Called for each record with an undamaged header. Its body is not read. */
  record: (head: RecordHead) => void
  /** Called for bytes that are not a record, up to the next record or the end of the file. */
  hole: (start: number, end: number) => void
}>

/**
 * Scans the records after the header of a segment.
 * @param pause awaited every few MiB, so that the process stays responsive.
 */
export async function scanSegment(file: DiskFile, events: ScanEvents, pause: () => Promise<void>): Promise<void> {
  const end = file.size()
  const window = new Window(file, end)
  let position = segmentHeadBytes
  let pausedAt = 0
  while (position < end) {
    const head = window.head(position)
    if (head === null || position + recordBytes(head.bodyBytes) > end) {
      // Records start at multiples of 8
      const next = window.nextHead(position + 8)
      events.hole(position, next)
      position = next
      continue
    }
    const size = recordBytes(head.bodyBytes)
    events.record(head)
    position += size
    if (window.readBytes - pausedAt > windowBytesMax * 4) {
      pausedAt = window.readBytes
      await pause()
    }
  }
}

/** A buffer for a part of the file: large while records are small, small after skipping the body of a large one. */
class Window {
  readonly #file: DiskFile
  readonly #end: number
  readonly #bytes: Uint8Array
  readonly #view: DataView
  /** The position in the file of the buffer's first byte. */
  #start = 0
  /** The number of valid bytes in the buffer. */
  #filled = 0
  /** The size of a read, which grows while reads are close together. */
  #bytesPerRead = windowBytesMin
  /** The total of all reads so far. */
  readBytes = 0

  constructor(file: DiskFile, end: number) {
    this.#file = file
    this.#end = end
    // The buffer is no larger than the segment, because a log may have hundreds of short segments.
    this.#bytes = new Uint8Array(Math.min(windowBytesMax, end))
    this.#view = viewOf(this.#bytes)
  }

  /** Makes [position, position + count) available, unless the file is shorter. count ≤ windowBytesMax. */
  #hold(position: number, count: number): void {
    if (position >= this.#start && position + count <= this.#start + this.#filled) return
    const near = position >= this.#start && position <= this.#start + this.#filled + skippedBytesMax
    this.#bytesPerRead = near ? Math.min(this.#bytesPerRead * 4, windowBytesMax) : windowBytesMin
    const length = Math.min(Math.max(this.#bytesPerRead, count), this.#end - position)
    this.#filled = length <= 0 ? 0 : this.#file.read(this.#bytes.subarray(0, length), position)
    this.#start = position
    this.readBytes += this.#filled
  }

  head(position: number): RecordHead | null {
    this.#hold(position, recordHeadBytes)
    return decodeRecordHead(this.#bytes, this.#view, position - this.#start, this.#filled, position)
  }

  /**
   * Position of the next undamaged header, from `position` on, whose record fits into the file; otherwise the end of
   * the file.
   */
  nextHead(position: number): number {
    for (let at = position; at + recordHeadBytes <= this.#end; at += 8) {
      this.#hold(at, recordHeadBytes)
      if (this.#filled < recordHeadBytes) break
      if (this.#view.getUint32(at - this.#start + 4, true) !== recordMagic) continue
      const head = this.head(at)
      if (head !== null && at + recordBytes(head.bodyBytes) <= this.#end) return at
    }
    return this.#end
  }
}
