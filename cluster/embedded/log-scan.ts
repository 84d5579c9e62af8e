// Scans the record headers of a segment when the write-ahead log is opened. After invalid bytes, it searches for the
// next valid header, so that damage does not hide the records behind it.
import type { DiskFile } from '../../src/core/ports/disk.ts'
import {
  decodeRecordHead,
  littleEndian,
  recordAlignment,
  recordBytes,
  recordField,
  recordHeadBytes,
  recordMagic,
  segmentHeadBytes,
  viewOf,
  type RecordHead,
} from './log-format.ts'

/** The smallest and the largest size of one read. */
const windowBytesMin = 4 * 1024
const windowBytesMax = 1024 * 1024
const windowGrowthFactor = 4
const pauseEveryBytes = 4 * windowBytesMax
/** Reading across a body of this size is cheaper than a separate read. */
const skippedBytesMax = 64 * 1024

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
  let readBytesAtPause = 0
  while (position < end) {
    const head = window.head(position)
    if (head === null || position + recordBytes(head.bodyBytes) > end) {
      const next = window.nextHead(position + recordAlignment)
      events.hole(position, next)
      position = next
      continue
    }

    const size = recordBytes(head.bodyBytes)
    events.record(head)
    position += size
    if (window.readBytes - readBytesAtPause > pauseEveryBytes) {
      readBytesAtPause = window.readBytes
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
  #filledBytes = 0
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
  #load(position: number, count: number): void {
    const bufferEnd = this.#start + this.#filledBytes
    const isBuffered = position >= this.#start && position + count <= bufferEnd
    if (isBuffered) return

    const isNear = position >= this.#start && position <= bufferEnd + skippedBytesMax
    this.#bytesPerRead = isNear ? Math.min(this.#bytesPerRead * windowGrowthFactor, windowBytesMax) : windowBytesMin
    const length = Math.min(Math.max(this.#bytesPerRead, count), this.#end - position)
    this.#filledBytes = length <= 0 ? 0 : this.#file.read(this.#bytes.subarray(0, length), position)
    this.#start = position
    this.readBytes += this.#filledBytes
  }

  head(position: number): RecordHead | null {
    this.#load(position, recordHeadBytes)
    return decodeRecordHead(this.#bytes, this.#view, position - this.#start, this.#filledBytes, position)
  }

  /**
   * Position of the next undamaged header, from `position` on, whose record fits into the file; otherwise the end of
   * the file.
   */
  nextHead(position: number): number {
    for (let candidate = position; candidate + recordHeadBytes <= this.#end; candidate += recordAlignment) {
      this.#load(candidate, recordHeadBytes)
      if (this.#filledBytes < recordHeadBytes) break
      const magic = this.#view.getUint32(candidate - this.#start + recordField.magic, littleEndian)
      if (magic !== recordMagic) continue
      const head = this.head(candidate)
      if (head !== null && candidate + recordBytes(head.bodyBytes) <= this.#end) return candidate
    }
    return this.#end
  }
}
