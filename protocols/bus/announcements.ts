// Reads the series that a write batch announces. An announcement gives the labels for a ref, the number by which later
// samples name the series; write-batch.ts describes the format.
//
// The reader is a cursor, not a loop with a callback. A thousand targets that begin at once announce their series in
// the first seconds of a process, and V8 would recompile such a loop many times, each time inlining all the code that
// creates a series.
import { copyRange, viewOf } from '../../src/core/base/byte-ranges.ts'
import { ByteReader } from '../../src/core/base/bytes.ts'
import { limits } from '../../src/core/base/limits.ts'
import { replicaTagBytesMax } from '../../src/core/model/senders/replica-tag.ts'
import { corrupt } from './batch-columns.ts'

export class AnnouncementReader {
  /** The ref of the current announcement. Each is stored as the distance from the previous one, starting at −1. */
  ref = -1
  /** When the series was created; 0 if this is not known. */
  createdUs = 0
  /** A buffer that begins with the encoded labels (src/core/model/label-bytes.ts). `next` overwrites it. */
  labels = new Uint8Array(1024)
  /** The offset in `labels` at which the encoded labels end. */
  to = 0
  /** A view of `labels`. */
  view = viewOf(this.labels)
  readonly #reader: ByteReader

  constructor(announcements: Uint8Array) {
    this.#reader = new ByteReader(announcements)
  }

  /**
   * Reads the next announcement.
   * @returns false at the end. Throws PromhiveError STORAGE_CORRUPT or DECODE if the bytes are invalid.
   */
  next(): boolean {
    const reader = this.#reader
    if (reader.remaining() <= 0) return false
    this.ref += reader.varint() + 1
    this.createdUs += reader.varint()

    const prefixBytes = reader.uvarint()
    const suffixBytes = reader.uvarint()
    const middleBytes = reader.uvarint()
    reader.need(middleBytes)
    if (prefixBytes + suffixBytes > this.to || this.ref < 0)
      throw corrupt('an announcement repeats more than there was')
    this.#updateLabels(prefixBytes, suffixBytes, middleBytes)
    return true
  }

  /**
   * Turns the previous label bytes into the next ones: keeps the prefix and the suffix that they share, and reads the
   * new bytes between them.
   */
  #updateLabels(prefixBytes: number, suffixBytes: number, middleBytes: number): void {
    const { view, position } = this.#reader
    const previousLength = this.to
    const nextLength = prefixBytes + middleBytes + suffixBytes
    if (nextLength > limits.labelBytesPerSeriesMax + replicaTagBytesMax) throw corrupt(`labels of ${nextLength} bytes`)
    if (nextLength > this.labels.length) {
      const grown = new Uint8Array(nextLength * 2)
      grown.set(this.labels)
      this.labels = grown
      this.view = viewOf(grown)
    }

    const { labels } = this
    if (nextLength !== previousLength)
      labels.copyWithin(nextLength - suffixBytes, previousLength - suffixBytes, previousLength)
    copyRange(view, position, this.view, prefixBytes, middleBytes)
    this.#reader.position = position + middleBytes
    this.to = nextLength
  }
}

/**
 * Calls `onAnnouncement` for every announced ref. The labels are bytes[from, to), and only valid during the call.
 * `createdUs` is 0 if the creation time of the series is not known.
 */
export function readAnnouncements(
  announcements: Uint8Array,
  onAnnouncement: (ref: number, bytes: Uint8Array, from: number, to: number, createdUs: number) => void,
): void {
  const reader = new AnnouncementReader(announcements)
  while (reader.next()) onAnnouncement(reader.ref, reader.labels, 0, reader.to, reader.createdUs)
}
