// Reads the series that a write batch announces; write-batch.ts describes the format.
// The reader is a cursor, not a loop with a callback: a thousand targets that begin at once announce their series in the first seconds of a
// process, and V8 would compile such a loop again and again, each time with the whole path of a new series inside.
import { copyRange, viewOf } from '../../src/base/byte-ranges.ts'
import { ByteReader } from '../../src/base/bytes.ts'
import { limits } from '../../src/base/limits.ts'
import { replicaTagBytesMax } from '../../src/model/senders/replica-tag.ts'
import { corrupt } from './batch-columns.ts'
import type { Announcements } from './batch-parts.ts'

export class AnnouncementReader {
  ref = -1
  /** When the series was created; 0 if this is not known. */
  createdUs = 0
  /** The canonical label bytes are labels[from, to). Only valid until the next call. */
  labels: Uint8Array
  from = 0
  to = 0
  #view: DataView
  readonly #reader: ByteReader
  readonly #frontCoded: boolean
  readonly #dated: boolean

  constructor({ bytes, frontCoded, dated }: Announcements) {
    this.#reader = new ByteReader(bytes)
    this.#frontCoded = frontCoded
    this.#dated = dated
    this.labels = frontCoded ? new Uint8Array(1024) : bytes
    this.#view = viewOf(this.labels)
  }

  /** Reads the next announcement. @returns false at the end. Throws PromhiveError STORAGE_CORRUPT or DECODE if the bytes are invalid. */
  next(): boolean {
    const reader = this.#reader
    if (reader.remaining() <= 0) return false
    if (!this.#frontCoded) {
      this.ref = reader.uvarint()
      const length = reader.uvarint()
      reader.need(length)
      this.from = reader.position
      this.to = reader.position += length
      return true
    }
    this.ref += reader.varint() + 1
    if (this.#dated) this.createdUs += reader.varint()
    const prefix = reader.uvarint()
    const suffix = reader.uvarint()
    const middle = reader.uvarint()
    reader.need(middle)
    if (prefix + suffix > this.to || this.ref < 0) throw corrupt('an announcement repeats more than there was')
    this.#edit(prefix, suffix, middle)
    return true
  }

  /** Makes the label bytes from those before: keeps the first and the last ones, and reads those between them. */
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
 * Calls `each` for every announced ref, with its label bytes, which are only valid during the call, and the creation time of its series,
 * 0 = not known.
 */
export function readAnnouncements(
  announcements: Announcements,
  each: (ref: number, bytes: Uint8Array, from: number, to: number, createdUs: number) => void,
): void {
  const reader = new AnnouncementReader(announcements)
  while (reader.next()) each(reader.ref, reader.labels, reader.from, reader.to, reader.createdUs)
}
