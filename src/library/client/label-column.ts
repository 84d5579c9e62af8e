// The values of one label for all series of a metric. Each distinct value has an id, and is stored once, already
// encoded for the text format.
//
//   '200', 200 ─▶ id 3 ─▶ `,status="200"` in #encoded, from #starts[3] to #ends[3]
import { growTo } from '../../core/base/grow-column.ts'
import { utf8Bytes, type ByteWriter } from '../../core/base/bytes.ts'
import { pushTo } from '../../core/base/multi-map.ts'
import { escapeValue, putBytes } from '../../../protocols/exposition/text-writer.ts'

/** The buffer is compacted when removed values take more than this many bytes, and more than half of it. */
const wasteBytesMax = 64 << 10
const initialIds = 8
const initialEncodedBytes = 256
const noBytes = new Uint8Array(0)

export class LabelColumn {
  readonly name: string
  /** Ids by the values that callers pass: texts, and also numbers and booleans that have occurred. Ids begin with 1. */
  readonly ids = new Map<unknown, number>()
  /** The text of each id; null for an unused id. */
  readonly #values: (string | null)[] = [null]
  /** For each id, its keys in `ids` other than its text, such as the number 200 beside '200'. */
  readonly #aliases = new Map<number, unknown[]>()
  readonly #freeIds: number[] = []
  /** By id: the number of series with this value. */
  #referenceCounts = new Uint32Array(initialIds)
  /** By id: the range of `#encoded` that has the label with this value. */
  #starts = new Uint32Array(initialIds)
  #ends = new Uint32Array(initialIds)
  #encoded = new Uint8Array(initialEncodedBytes)
  /** The used bytes of `#encoded`. */
  #usedBytes = 0
  /** How many of these bytes belong to removed values. */
  #wastedBytes = 0

  constructor(name: string) {
    this.name = name
  }

  valueOf(id: number): string {
    return this.#values[id]!
  }

  /** Looks up the id by the text of a value, and adds the value as an alias, so that it is found directly next time. */
  idOf(value: unknown, text: string): number | undefined {
    const id = this.ids.get(text)
    if (id !== undefined && value !== text) this.#addAlias(value, id)
    return id
  }

  /** Returns the id of a value, adding the value if it is new, and increments its reference count. */
  take(value: unknown, text: string): number {
    let id = this.ids.get(text)
    if (id === undefined) {
      id = this.#freeIds.pop() ?? this.#values.length
      this.ids.set(text, id)
      this.#values[id] = text
      if (id >= this.#referenceCounts.length) {
        // Grows by half.
        const capacity = id + (id >> 1) + initialIds
        this.#referenceCounts = growTo(this.#referenceCounts, capacity)
        this.#starts = growTo(this.#starts, capacity)
        this.#ends = growTo(this.#ends, capacity)
      }
      this.#encode(id, text)
    }
    if (value !== text) this.#addAlias(value, id)
    this.#referenceCounts[id]!++
    return id
  }

  /** Decrements the reference count of a value, and frees its id when no series uses it. */
  release(id: number): void {
    this.#referenceCounts[id]!--
    if (this.#referenceCounts[id]! > 0) return

    this.ids.delete(this.#values[id]!)
    for (const alias of this.#aliases.get(id) ?? []) this.ids.delete(alias)
    this.#aliases.delete(id)
    this.#values[id] = null
    this.#freeIds.push(id)
    this.#wastedBytes += this.#ends[id]! - this.#starts[id]!
    if (this.#wastedBytes > wasteBytesMax && this.#wastedBytes > this.#usedBytes / 2) this.#compact()
  }

  /** Writes the label with this value in the text format. */
  put(out: ByteWriter, id: number): void {
    putBytes(out, this.#encoded, this.#starts[id]!, this.#ends[id]!)
  }

  #addAlias(value: unknown, id: number): void {
    // A missing label is not stored as a key, because a misspelt label name would look the same
    if (value === undefined || value === null || this.ids.has(value)) return
    this.ids.set(value, id)
    pushTo(this.#aliases, id, value)
  }

  #encode(id: number, text: string): void {
    // An empty label counts as missing
    const encodedLabel = text === '' ? noBytes : utf8Bytes(`,${this.name}="${escapeValue(text)}"`)
    const end = this.#usedBytes + encodedLabel.length
    if (end > this.#encoded.length) this.#encoded = growTo(this.#encoded, end + (end >> 1))
    this.#encoded.set(encodedLabel, this.#usedBytes)
    this.#starts[id] = this.#usedBytes
    this.#ends[id] = end
    this.#usedBytes = end
  }

  #compact(): void {
    this.#encoded = new Uint8Array(this.#usedBytes - this.#wastedBytes)
    this.#usedBytes = 0
    this.#wastedBytes = 0
    this.#values.forEach((text, id) => {
      if (text !== null) this.#encode(id, text)
    })
  }
}
