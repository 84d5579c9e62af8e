// Caches the JSON of label sets that recur in responses: dashboards query the same series every few seconds. A label
// set never changes, so the object itself is the key. Only label sets that were announced with `expect` are cached,
// because most others are created anew for each query.
import { lengthen } from '../base/grow-column.ts'
import type { Labels } from './labels.ts'

/** Longer texts are not cached, because a cached text must fit into one page of a response. */
const textLengthMax = 2048
/** The copying loop reads and writes up to this number of bytes too many. */
const overrun = 7

/** The part of JsonBytes that texts are copied to. */
type Output = { readonly view: DataView; at: number; room(count: number): void }

class LabelTexts {
  /** The limit for all cached texts together. Further ones are not cached. */
  bytesMax = 8 << 20
  /** Number of the text of each announced label set; 0: it has none yet. */
  readonly #texts = new Map<Labels, number>()
  /** Text n is #bytes[#ends[n − 1], #ends[n]). */
  #ends = new Uint32Array(1024)
  #count = 0
  #bytes = new Uint8Array(0)
  #view = new DataView(this.#bytes.buffer)

  /** Announces that a label set will be used by several responses. */
  expect(labels: Labels): void {
    this.#texts.set(labels, 0)
  }

  isExpected(labels: Labels): boolean {
    return this.#texts.has(labels)
  }

  /**
   * Appends `{"name":"value",…}` if the text is cached. Otherwise the caller must write the text itself, and if the
   * result is 'wanted', pass it to `keep`.
   */
  write(labels: Labels, into: Output): 'written' | 'wanted' | 'unknown' {
    const text = this.#texts.get(labels)
    if (text === undefined) return 'unknown'
    if (text === 0) return 'wanted'
    const start = this.#ends[text - 1]!
    const length = this.#ends[text]! - start
    into.room(length + overrun)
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
    if (start + length + overrun > this.#bytes.length) {
      this.#bytes = lengthen(this.#bytes, Math.min(this.bytesMax, Math.max(start + length, 1 << 16) * 2) + overrun)
      this.#view = new DataView(this.#bytes.buffer)
    }
    if (this.#count + 1 === this.#ends.length) this.#ends = lengthen(this.#ends, this.#ends.length * 2)
    this.#bytes.set(bytes.subarray(from, to), start)
    this.#ends[++this.#count] = start + length
    this.#texts.set(labels, this.#count)
  }

  /** Forgets all label sets. */
  clear(): void {
    this.#texts.clear()
    this.#count = 0
  }
}

/** The texts of this thread. */
export const labelTexts = new LabelTexts()
