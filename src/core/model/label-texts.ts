// Keeps the JSON of label sets that answers contain repeatedly: dashboards ask for the same series every few seconds.
// A label set never changes, so its JSON is found by the object itself. Only label sets that were announced with
// `expect` are kept, because most others are made anew for each query.
import { lengthen } from '../base/grow-column.ts'
import type { Labels } from './labels.ts'

/** Longer texts are not kept. They would not fit into one page of an answer. */
const textLengthMax = 2048
/** The copying loop reads and writes up to this number of bytes too many. */
const overrun = 7

/** The part of JsonBytes that texts are copied to. */
type Output = { readonly view: DataView; at: number; room(count: number): void }

class LabelTexts {
  /** Limit of the kept texts. */
  bytesMax = 8 << 20
  /** Number of the text of each announced label set; 0: it has none yet. */
  readonly #texts = new Map<Labels, number>()
  /** Text n is #bytes[#ends[n − 1], #ends[n]). */
  #ends = new Uint32Array(1024)
  #count = 0
  #bytes = new Uint8Array(0)
  #view = new DataView(this.#bytes.buffer)

  /** Announces that a label set will be used by several answers. */
  expect(labels: Labels): void {
    this.#texts.set(labels, 0)
  }

  isExpected(labels: Labels): boolean {
    return this.#texts.has(labels)
  }

  /**
   * Appends `{"name":"value",…}` if the text is known. Else returns whether it should be given to `keep` after writing.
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
    // Eight bytes at a time. Valid UTF-8 is never NaN, whose bits may change: its last bytes are F0 7F or greater, and
    // 7F cannot follow F0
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
