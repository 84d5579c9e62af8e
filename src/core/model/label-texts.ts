// Caches the JSON of label sets that recur in responses: dashboards query the same series every few seconds. A label
// set never changes, so the object itself is the key. Only label sets that were announced with `expect` are cached,
// because most others are created anew for each query.
import { lengthen } from '../base/grow-column.ts'
import type { Labels } from './labels.ts'

/** Longer texts are not cached, because a cached text must fit into one page of a response. */
const textLengthMax = 2048
/** The copying loop reads and writes up to this number of bytes too many. */
const overrunBytes = 7
const bufferBytesMin = 128 << 10
/** In place of a text's number, for a label set whose text has not been cached yet. Numbers start at 1. */
const noText = 0

/** The part of JsonBytes that texts are copied to. */
type Output = { readonly view: DataView; at: number; room(count: number): void }

class LabelTexts {
  /** The limit for all cached texts together. Further ones are not cached. */
  bytesMax = 8 << 20
  /** Number of the text of each announced label set, or `noText`. */
  readonly #textNumbers = new Map<Labels, number>()
  /** Text n is #bytes[#ends[n − 1], #ends[n]). */
  #ends = new Uint32Array(1024)
  #count = 0
  #bytes = new Uint8Array(0)
  #view = new DataView(this.#bytes.buffer)

  /** Announces that a label set will be used by several responses. */
  expect(labels: Labels): void {
    this.#textNumbers.set(labels, noText)
  }

  isExpected(labels: Labels): boolean {
    return this.#textNumbers.has(labels)
  }

  /**
   * Appends `{"name":"value",…}` if the text is cached. Otherwise the caller must write the text itself, and if the
   * result is 'wanted', pass it to `keep`.
   */
  write(labels: Labels, into: Output): 'written' | 'wanted' | 'unknown' {
    const textNumber = this.#textNumbers.get(labels)
    if (textNumber === undefined) return 'unknown'
    if (textNumber === noText) return 'wanted'

    const start = this.#ends[textNumber - 1]!
    const length = this.#ends[textNumber]! - start
    into.room(length + overrunBytes)
    const { view, at } = into
    const from = this.#view
    // Copies eight bytes at a time, as floats. A NaN could lose bits, but valid UTF-8 never reads as NaN: the last two
    // bytes of a NaN are F0 or greater and then 7F or FF, which UTF-8 does not allow
    for (let i = 0; i < length; i += 8) view.setFloat64(at + i, from.getFloat64(start + i, true), true)
    into.at = at + length
    return 'written'
  }

  /** Keeps the text of an announced label set: bytes[from, to). */
  keep(labels: Labels, bytes: Uint8Array, from: number, to: number): void {
    const length = to - from
    const start = this.#ends[this.#count]!
    if (length > textLengthMax || start + length > this.bytesMax) return
    if (start + length + overrunBytes > this.#bytes.length) {
      const capacity = Math.min(this.bytesMax, Math.max((start + length) * 2, bufferBytesMin))
      this.#bytes = lengthen(this.#bytes, capacity + overrunBytes)
      this.#view = new DataView(this.#bytes.buffer)
    }
    if (this.#count + 1 === this.#ends.length) this.#ends = lengthen(this.#ends, this.#ends.length * 2)

    this.#bytes.set(bytes.subarray(from, to), start)
    this.#count++
    this.#ends[this.#count] = start + length
    this.#textNumbers.set(labels, this.#count)
  }

  /** Forgets all label sets. */
  clear(): void {
    this.#textNumbers.clear()
    this.#count = 0
  }
}

/** The texts of this thread. */
export const labelTexts = new LabelTexts()
