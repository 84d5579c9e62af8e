// The values of one label for all series of a metric. Each distinct value has an id, and is stored once, already
// encoded for the text format.
//
//   '200', 200 ─▶ id 3 ─▶ `,status="200"` in #pieces[starts[3], ends[3])
import { growTo } from '../../core/base/grow-column.ts'
import { utf8Bytes, type ByteWriter } from '../../core/base/bytes.ts'
import { pushTo } from '../../core/base/multi-map.ts'
import { escapeValue, putBytes } from '../../../protocols/exposition/text-writer.ts'

/** The buffer is compacted when removed values take more than this many bytes, and more than half of it. */
const wasteBytesMax = 64 << 10

export class LabelColumn {
  readonly name: string
  /** Ids by the values that callers pass: texts, and also numbers and booleans that have occurred. Ids begin with 1. */
  readonly ids = new Map<unknown, number>()
  /** The text of each id; null for an unused id. */
  readonly #values: (string | null)[] = [null]
  /** For each id, its keys in `ids` other than its text, such as the number 200 beside '200'. */
  readonly #aliases = new Map<number, unknown[]>()
  /** Ids that can be used again. */
  readonly #free: number[] = []
  /** By id: the number of series with this value. */
  #uses = new Uint32Array(8)
  #starts = new Uint32Array(8)
  #ends = new Uint32Array(8)
  #pieces = new Uint8Array(256)
  /** The used bytes of `#pieces`. */
  #length = 0
  /** How many of these bytes belong to removed values. */
  #waste = 0
  constructor(name: string) {
    this.name = name
  }

  valueOf(id: number): string {
    return this.#values[id]!
  }

  /** Looks up the id by the text of a value, and adds the value as an alias, so that it is found directly next time. */
  idOf(value: unknown, text: string): number | undefined {
    const id = this.ids.get(text)
    if (id !== undefined && value !== text) this.#alias(value, id)
    return id
  }

  /** Returns the id of a value, adding the value if it is new, and increments its reference count. */
  take(value: unknown, text: string): number {
    let id = this.ids.get(text)
    if (id === undefined) {
      id = this.#free.pop() ?? this.#values.length
      this.ids.set(text, id)
      this.#values[id] = text
      if (id >= this.#uses.length) {
        const room = id + (id >> 1) + 8
        this.#uses = growTo(this.#uses, room)
        this.#starts = growTo(this.#starts, room)
        this.#ends = growTo(this.#ends, room)
      }
      this.#write(id, text)
    }
    if (value !== text) this.#alias(value, id)
    this.#uses[id]!++
    return id
  }

  /** Decrements the reference count of a value, and frees its id when no series uses it. */
  release(id: number): void {
    if (--this.#uses[id]! > 0) return
    this.ids.delete(this.#values[id]!)
    for (const other of this.#aliases.get(id) ?? []) this.ids.delete(other)
    this.#aliases.delete(id)
    this.#values[id] = null
    this.#free.push(id)
    this.#waste += this.#ends[id]! - this.#starts[id]!
    if (this.#waste > wasteBytesMax && this.#waste > this.#length / 2) this.#rewrite()
  }

  /** Writes the label with this value in the text format. */
  put(out: ByteWriter, id: number): void {
    putBytes(out, this.#pieces, this.#starts[id]!, this.#ends[id]!)
  }

  #alias(value: unknown, id: number): void {
    // A missing label is not stored as a key, because a misspelt label name would look the same
    if (value === undefined || value === null || this.ids.has(value)) return
    this.ids.set(value, id)
    pushTo(this.#aliases, id, value)
  }

  #write(id: number, text: string): void {
    // An empty label counts as missing
    const piece = text === '' ? noBytes : utf8Bytes(`,${this.name}="${escapeValue(text)}"`)
    const end = this.#length + piece.length
    if (end > this.#pieces.length) this.#pieces = growTo(this.#pieces, end + (end >> 1))
    this.#pieces.set(piece, this.#length)
    this.#starts[id] = this.#length
    this.#ends[id] = end
    this.#length = end
  }

  #rewrite(): void {
    this.#pieces = new Uint8Array(this.#length - this.#waste)
    this.#length = this.#waste = 0
    this.#values.forEach((text, id) => {
      if (text !== null) this.#write(id, text)
    })
  }
}

const noBytes = new Uint8Array(0)
