// Finds the series of a metric by their labels. A series is a row, and metrics store their numbers in columns, at the
// index of the row.
//
//   { method: 'GET', status: 200 } ─▶ ids (1, 3) ─▶ hash ─▶ #slots ─▶ row 7          #ids[7 · 2 …] = 1, 3
//
// Looking up a series allocates nothing: the labels are not joined to a key, and Map caches the hash of a string.
import { utf8Bytes, type ByteWriter } from '../../core/base/bytes.ts'
import { growTo } from '../../core/base/grow-column.ts'
import { quote } from '../../core/model/labels.ts'
import { escapeValue, putBytes } from '../../../protocols/exposition/text-writer.ts'
import type { RowLabels } from '../../../protocols/exposition/family-writer.ts'
import type { ProtoWriter } from '../../../protocols/remote/protobuf.ts'
import { LabelColumn } from './label-column.ts'
import { MetricError } from './metric-error.ts'

export type LabelValue = string | number | boolean
/** Labels as they are passed at run time. */
export type LabelObject = Readonly<Record<string, LabelValue | undefined>>

export type TableOptions = Readonly<{
  /** Name of the metric, for error messages. */
  metric: string
  names: readonly string[]
  /** Labels that all series have: names and values alternately. */
  constLabels: readonly string[]
  /** Whether a missing label counts as empty, and not as an error. */
  partial: boolean
}>

export class LabelTable implements RowLabels {
  readonly names: readonly string[]
  /** Number of rows, including removed ones; `has` tells which exist. */
  length = 0
  /** Number of series. */
  size = 0
  /** Number of removals. After a removal, a row that was looked up before may be another series. */
  removals = 0
  readonly #options: TableOptions
  readonly #columns: readonly LabelColumn[]
  /** The ids of all columns, for `find`. */
  readonly #maps: readonly ReadonlyMap<unknown, number>[]
  /** The number of labels. */
  readonly #width: number
  /** The ids of the labels that are being looked up. */
  readonly #scratch: Uint32Array
  readonly #constText: Uint8Array
  /** Removed rows, which can be used again. */
  readonly #free: number[] = []
  /** For each row, the ids of its `#width` label values. Ids begin with 1, and a removed row has zeros. */
  #ids: Uint32Array
  /** Hash table: row + 1, or 0. At most two thirds are in use. */
  #slots = new Uint32Array(8)
  constructor(options: TableOptions) {
    this.#options = options
    this.names = options.names
    this.#columns = options.names.map((name) => new LabelColumn(name))
    this.#maps = this.#columns.map((column) => column.ids)
    this.#width = options.names.length
    this.#scratch = new Uint32Array(this.#width)
    this.#ids = new Uint32Array(this.#width * 4)
    const pairs = options.constLabels
    this.#constText = utf8Bytes(
      pairs.map((name, i) => (i % 2 === 0 ? `,${name}="${escapeValue(pairs[i + 1]!)}"` : '')).join(''),
    )
  }

  get isPartial(): boolean {
    return this.#options.partial
  }

  /** Number of rows for which columns need room. */
  get capacity(): number {
    return this.#width === 0 ? 1 : this.#ids.length / this.#width
  }

  has(row: number): boolean {
    return this.#width === 0 ? row < this.length : this.#ids[row * this.#width] !== 0
  }

  /** The row of a series; −1 if there is none. Throws for labels that the metric does not have. */
  find(labels: LabelObject): number {
    const width = this.#width
    let given = 0
    for (const _ in labels) given++
    if (given !== width) this.checkNames(labels)
    if (width > 3) return this.#findWide(labels)
    // Unrolled for up to three labels, as most metrics have, because this lookup is the main cost of an increment
    const names = this.names
    const maps = this.#maps
    const a = width > 0 ? maps[0]!.get(labels[names[0]!]) : 0
    const b = width > 1 ? maps[1]!.get(labels[names[1]!]) : 0
    const c = width > 2 ? maps[2]!.get(labels[names[2]!]) : 0
    if (a === undefined || b === undefined || c === undefined) return this.#findByText(labels)
    // Without labels, the only series is row 0, so this is that row, or −1 if it does not exist
    if (width === 0) return this.length - 1
    const ids = this.#ids
    const slots = this.#slots
    const mask = slots.length - 1
    let at = finish((Math.imul(a, factors[0]!) + Math.imul(b, factors[1]!) + Math.imul(c, factors[2]!)) | 0) & mask
    for (; ; at = (at + 1) & mask) {
      const row = slots[at]! - 1
      if (row < 0) return -1
      const from = row * width
      if (ids[from] === a && (width < 2 || ids[from + 1] === b) && (width < 3 || ids[from + 2] === c)) return row
    }
  }

  /** The row of a series. Creates it if there is none. */
  row(labels: LabelObject): number {
    const found = this.find(labels)
    return found >= 0 ? found : this.#add(labels)
  }

  /** Returns the row that the series had; −1 if there was none. */
  remove(labels: LabelObject): number {
    const row = this.find(labels)
    if (row >= 0) this.removeRow(row)
    return row
  }

  removeRow(row: number): void {
    const width = this.#width
    this.size--
    this.removals++
    if (width === 0) {
      this.length = 0
      return
    }
    this.#clearSlot(row)
    for (let i = 0; i < width; i++) {
      this.#columns[i]!.release(this.#ids[row * width + i]!)
      this.#ids[row * width + i] = 0
    }
    this.#free.push(row)
  }

  /** The labels of a row, beginning with those that all series have. */
  pairs(row: number): string[] {
    return [...this.#options.constLabels, ...this.names.flatMap((name, i) => [name, this.value(row, i)])]
  }
  value(row: number, column: number): string {
    return this.#columns[column]!.valueOf(this.#ids[row * this.#width + column]!)
  }

  putText(out: ByteWriter, row: number): void {
    if (this.#constText.length > 0) putBytes(out, this.#constText, 0, this.#constText.length)
    const width = this.#width
    const from = row * width
    for (let i = 0; i < width; i++) this.#columns[i]!.put(out, this.#ids[from + i]!)
  }

  putPairs(out: ProtoWriter, row: number): void {
    const pairs = this.pairs(row)
    for (let i = 0; i < pairs.length; i += 2) {
      if (pairs[i + 1] !== '') putPair(out, pairs[i]!, pairs[i + 1]!)
    }
  }

  #add(labels: LabelObject): number {
    const width = this.#width
    const texts = this.names.map((name) => this.#textOf(name, labels[name]))
    const row = this.#free.pop() ?? this.length++
    if (width === 0) {
      this.size = 1
      return row
    }
    if ((row + 1) * width > this.#ids.length) this.#ids = growTo(this.#ids, (row + (row >> 1) + 4) * width)
    for (let i = 0; i < width; i++)
      this.#ids[row * width + i] = this.#columns[i]!.take(labels[this.names[i]!], texts[i]!)
    this.size++
    if (this.size * 3 > this.#slots.length * 2) this.#growSlots()
    else this.#setSlot(row)
    return row
  }

  #textOf(name: string, value: unknown): string {
    if (typeof value === 'string') return value.toWellFormed()
    if (typeof value === 'number' || typeof value === 'boolean') return String(value)
    const { metric, partial } = this.#options
    if ((value === undefined || value === null) && partial) return ''
    if (value === undefined || value === null) throw new MetricError(`${metric}: label ${quote(name)} has no value`)
    throw new MetricError(`${metric}: label ${quote(name)} must be text, a number or a boolean, not ${typeof value}`)
  }

  /** Throws if the metric does not have one of the labels. */
  checkNames(labels: LabelObject): void {
    for (const name in labels) {
      if (this.names.includes(name) || labels[name] === undefined) continue
      const known = this.names.length === 0 ? 'it has no labels' : `its labels are ${this.names.join(', ')}`
      throw new MetricError(`${this.#options.metric} has no label ${quote(name)}: ${known}`)
    }
  }

  #findWide(labels: LabelObject): number {
    let hash = 0
    for (let i = 0; i < this.#width; i++) {
      const id = this.#maps[i]!.get(labels[this.names[i]!])
      if (id === undefined) return this.#findByText(labels)
      this.#scratch[i] = id
      hash = mix(hash, id, i)
    }
    return this.#lookUp(hash)
  }

  /** Continues `find` for a value that is new, or that had another type before: 200 and '200' are the same. */
  #findByText(labels: LabelObject): number {
    if (this.#options.partial) this.checkNames(labels)
    let hash = 0
    for (let i = 0; i < this.#width; i++) {
      const name = this.names[i]!
      const text = this.#textOf(name, labels[name])
      const id = this.#columns[i]!.idOf(labels[name], text)
      if (id === undefined) return -1
      this.#scratch[i] = id
      hash = mix(hash, id, i)
    }
    return this.#lookUp(hash)
  }

  /** The row with the ids in #scratch. */
  #lookUp(hash: number): number {
    const width = this.#width
    if (width === 0) return this.length - 1
    const ids = this.#ids
    const scratch = this.#scratch
    const slots = this.#slots
    const mask = slots.length - 1
    for (let at = finish(hash) & mask; ; at = (at + 1) & mask) {
      const row = slots[at]! - 1
      if (row < 0) return -1
      const from = row * width
      let i = 0
      while (i < width && ids[from + i] === scratch[i]) i++
      if (i === width) return row
    }
  }

  /** The slot at which the search for a row begins. */
  #home(row: number): number {
    let hash = 0
    for (let i = 0; i < this.#width; i++) hash = mix(hash, this.#ids[row * this.#width + i]!, i)
    return finish(hash) & (this.#slots.length - 1)
  }
  #setSlot(row: number): void {
    let at = this.#home(row)
    while (this.#slots[at] !== 0) at = (at + 1) & (this.#slots.length - 1)
    this.#slots[at] = row + 1
  }
  #growSlots(): void {
    this.#slots = new Uint32Array(this.#slots.length * 2)
    for (let row = 0; row < this.length; row++) if (this.has(row)) this.#setSlot(row)
  }
  /** Frees the slot of a row. Moves later entries into the gap, so that searches do not end too early. */
  #clearSlot(row: number): void {
    const slots = this.#slots
    const mask = slots.length - 1
    let hole = this.#home(row)
    while (slots[hole] !== row + 1) hole = (hole + 1) & mask
    for (let at = (hole + 1) & mask; slots[at] !== 0; at = (at + 1) & mask) {
      const home = this.#home(slots[at]! - 1)
      // An entry whose search begins after the hole does not pass it, and stays
      if (((at - home) & mask) < ((at - hole) & mask)) continue
      slots[hole] = slots[at]!
      hole = at
    }
    slots[hole] = 0
  }
}

/**
 * A hash multiplier for each label position, so that equal ids at different positions give different hashes. The
 * multipliers repeat after eight labels.
 */
const factors = Int32Array.of(
  0x9e3779b1,
  0x85ebca77,
  0xc2b2ae3d,
  0x27d4eb2f,
  0x165667b1,
  0x2c1b3c6d,
  0x297a2d39,
  0x1b56c4e9,
)
const mix = (hash: number, id: number, place: number): number => (hash + Math.imul(id, factors[place & 7]!)) | 0
const finish = (hash: number): number => {
  const mixed = Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d)
  return mixed ^ (mixed >>> 13)
}

/** Writes a LabelPair of Prometheus' protobuf format as field 1 of a Metric. */
export function putPair(out: ProtoWriter, name: string, value: string): void {
  out.message(1, () => {
    out.string(1, name)
    out.string(2, value)
  })
}
