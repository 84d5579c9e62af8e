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
  /** The encoded labels (src/core/model/label-bytes.ts) are labels[0, to). Only valid until the next call. */
  labels = new Uint8Array(1024)
  to = 0
  #view = viewOf(this.labels)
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
    const prefix = reader.uvarint()
    const suffix = reader.uvarint()
    const middle = reader.uvarint()
    reader.need(middle)
    if (prefix + suffix > this.to || this.ref < 0) throw corrupt('an announcement repeats more than there was')
    this.#edit(prefix, suffix, middle)
    return true
  }

  /**
   * Turns the previous label bytes into the next ones: keeps the first `prefix` and the last `suffix` bytes, and reads
   * `middle` new bytes between them.
   */
  #edit(prefix: number, suffix: number, middle: number): void {
    const { view, position } = this.#reader
    const length = this.to
    const next = prefix + middle + suffix
    if (next > limits.labelBytesPerSeriesMax + replicaTagBytesMax) throw corrupt(`labels of ${next} bytes`)
    if (next > this.labels.length) {
      const grown = new Uint8Array(next * 2)
      grown.set(this.labels)
      this.labels = grown
      this.#view = viewOf(grown)
    }
    const { labels } = this
    if (next !== length) labels.copyWithin(next - suffix, length - suffix, length)
    copyRange(view, position, this.#view, prefix, middle)
    this.#reader.position = position + middle
    this.to = next
  }
}

/**
 * Calls `each` for every announced ref, with its label bytes, which are only valid during the call, and the creation
 * time of its series, 0 = not known.
 */
export function readAnnouncements(
  announcements: Uint8Array,
  each: (ref: number, bytes: Uint8Array, from: number, to: number, createdUs: number) => void,
): void {
  const reader = new AnnouncementReader(announcements)
  while (reader.next()) each(reader.ref, reader.labels, 0, reader.to, reader.createdUs)
}
