// Finds the series of a metric by their labels. A series is a row, and metrics store their numbers in columns, at the
// index of the row.
//
//   { method: 'GET', status: 200 } ─▶ ids (1, 3) ─▶ hash ─▶ #slots ─▶ row 7, whose entries in #ids are (1, 3)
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

const noRow = -1
const initialRows = 4
const initialSlots = 8
/** `find` has a faster path for metrics with up to this many labels. */
const unrolledLabelsMax = 3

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
  /** For each label, the ids of its values. */
  readonly #idsByValue: readonly ReadonlyMap<unknown, number>[]
  readonly #labelCount: number
  /** The ids of the labels that are being looked up. */
  readonly #wantedIds: Uint32Array
  /** The labels that all series have, encoded for the text format. */
  readonly #constText: Uint8Array
  /** Removed rows, which can be used again. */
  readonly #freeRows: number[] = []
  /** For each row, the ids of its `#labelCount` label values. Ids begin with 1, and a removed row has zeros. */
  #ids: Uint32Array
  /** A hash table with linear probing. A slot holds a row plus one, or 0 if empty. At most two thirds are used. */
  #slots = new Uint32Array(initialSlots)

  constructor(options: TableOptions) {
    this.#options = options
    this.names = options.names
    this.#columns = options.names.map((name) => new LabelColumn(name))
    this.#idsByValue = this.#columns.map((column) => column.ids)
    this.#labelCount = options.names.length
    this.#wantedIds = new Uint32Array(this.#labelCount)
    this.#ids = new Uint32Array(this.#labelCount * initialRows)

    const pairs = options.constLabels
    let constText = ''
    for (let i = 0; i < pairs.length; i += 2) constText += `,${pairs[i]!}="${escapeValue(pairs[i + 1]!)}"`
    this.#constText = utf8Bytes(constText)
  }

  get isPartial(): boolean {
    return this.#options.partial
  }

  /** Number of rows for which columns need room. */
  get capacity(): number {
    return this.#labelCount === 0 ? 1 : this.#ids.length / this.#labelCount
  }

  has(row: number): boolean {
    return this.#labelCount === 0 ? row < this.length : this.#ids[row * this.#labelCount] !== 0
  }

  /** The row of a series; −1 if there is none. Throws for labels that the metric does not have. */
  find(labels: LabelObject): number {
    const labelCount = this.#labelCount
    let givenCount = 0
    for (const _ in labels) givenCount++
    if (givenCount !== labelCount) this.checkNames(labels)
    if (labelCount > unrolledLabelsMax) return this.#findWithManyLabels(labels)

    // Unrolled for up to three labels, as most metrics have, because this lookup is the main cost of an increment
    const names = this.names
    const idsByValue = this.#idsByValue
    const firstId = labelCount > 0 ? idsByValue[0]!.get(labels[names[0]!]) : 0
    const secondId = labelCount > 1 ? idsByValue[1]!.get(labels[names[1]!]) : 0
    const thirdId = labelCount > 2 ? idsByValue[2]!.get(labels[names[2]!]) : 0
    if (firstId === undefined || secondId === undefined || thirdId === undefined) return this.#findByText(labels)
    // Without labels, the only series is row 0, so this is that row, or −1 if it does not exist
    if (labelCount === 0) return this.length - 1

    const ids = this.#ids
    const slots = this.#slots
    const mask = slots.length - 1
    // The same hash as three calls of `addToHash` give. The id 0 of an absent label adds nothing.
    const hash =
      (Math.imul(firstId, hashFactors[0]!) +
        Math.imul(secondId, hashFactors[1]!) +
        Math.imul(thirdId, hashFactors[2]!)) |
      0
    for (let slot = finishHash(hash) & mask; ; slot = (slot + 1) & mask) {
      const row = slots[slot]! - 1
      if (row < 0) return noRow
      const rowStart = row * labelCount
      if (ids[rowStart] !== firstId) continue
      if (labelCount > 1 && ids[rowStart + 1] !== secondId) continue
      if (labelCount > 2 && ids[rowStart + 2] !== thirdId) continue
      return row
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
    const labelCount = this.#labelCount
    this.size--
    this.removals++
    if (labelCount === 0) {
      this.length = 0
      return
    }
    this.#clearSlot(row)
    for (let i = 0; i < labelCount; i++) {
      this.#columns[i]!.release(this.#ids[row * labelCount + i]!)
      this.#ids[row * labelCount + i] = 0
    }
    this.#freeRows.push(row)
  }

  /** The labels of a row, beginning with those that all series have. */
  pairs(row: number): string[] {
    return [...this.#options.constLabels, ...this.names.flatMap((name, i) => [name, this.value(row, i)])]
  }

  value(row: number, column: number): string {
    return this.#columns[column]!.valueOf(this.#ids[row * this.#labelCount + column]!)
  }

  /** Writes a row's labels for the text formats. */
  putText(out: ByteWriter, row: number): void {
    if (this.#constText.length > 0) putBytes(out, this.#constText, 0, this.#constText.length)
    const labelCount = this.#labelCount
    const rowStart = row * labelCount
    for (let i = 0; i < labelCount; i++) this.#columns[i]!.put(out, this.#ids[rowStart + i]!)
  }

  /** Writes a row's labels for the protobuf format. */
  putPairs(out: ProtoWriter, row: number): void {
    const pairs = this.pairs(row)
    for (let i = 0; i < pairs.length; i += 2) {
      if (pairs[i + 1] !== '') putPair(out, pairs[i]!, pairs[i + 1]!)
    }
  }

  #add(labels: LabelObject): number {
    const labelCount = this.#labelCount
    const texts = this.names.map((name) => this.#toLabelText(name, labels[name]))
    const row = this.#freeRows.pop() ?? this.length++
    if (labelCount === 0) {
      this.size = 1
      return row
    }

    if ((row + 1) * labelCount > this.#ids.length) {
      // Grows by half.
      const rowCapacity = row + (row >> 1) + initialRows
      this.#ids = growTo(this.#ids, rowCapacity * labelCount)
    }
    for (let i = 0; i < labelCount; i++) {
      const value = labels[this.names[i]!]
      this.#ids[row * labelCount + i] = this.#columns[i]!.take(value, texts[i]!)
    }

    this.size++
    const isOverTwoThirdsFull = this.size * 3 > this.#slots.length * 2
    if (isOverTwoThirdsFull) this.#growSlots()
    else this.#setSlot(row)
    return row
  }

  #toLabelText(name: string, value: unknown): string {
    if (typeof value === 'string') return value.toWellFormed()
    if (typeof value === 'number' || typeof value === 'boolean') return String(value)
    const { metric, partial } = this.#options
    const isMissing = value === undefined || value === null
    if (isMissing && partial) return ''
    if (isMissing) throw new MetricError(`${metric}: label ${quote(name)} has no value`)
    throw new MetricError(`${metric}: label ${quote(name)} must be text, a number or a boolean, not ${typeof value}`)
  }

  /** Throws if the metric does not have one of the labels. */
  checkNames(labels: LabelObject): void {
    for (const name in labels) {
      if (this.names.includes(name) || labels[name] === undefined) continue
      const hint = this.names.length === 0 ? 'it has no labels' : `its labels are ${this.names.join(', ')}`
      throw new MetricError(`${this.#options.metric} has no label ${quote(name)}: ${hint}`)
    }
  }

  #findWithManyLabels(labels: LabelObject): number {
    let hash = 0
    for (let i = 0; i < this.#labelCount; i++) {
      const id = this.#idsByValue[i]!.get(labels[this.names[i]!])
      if (id === undefined) return this.#findByText(labels)
      this.#wantedIds[i] = id
      hash = addToHash(hash, id, i)
    }
    return this.#lookUp(hash)
  }

  /** Continues `find` for a value that is new, or that had another type before: 200 and '200' are the same. */
  #findByText(labels: LabelObject): number {
    if (this.#options.partial) this.checkNames(labels)
    let hash = 0
    for (let i = 0; i < this.#labelCount; i++) {
      const name = this.names[i]!
      const text = this.#toLabelText(name, labels[name])
      const id = this.#columns[i]!.idOf(labels[name], text)
      if (id === undefined) return noRow
      this.#wantedIds[i] = id
      hash = addToHash(hash, id, i)
    }
    return this.#lookUp(hash)
  }

  /** The row with the ids in `#wantedIds`, which have this hash. */
  #lookUp(hash: number): number {
    const labelCount = this.#labelCount
    if (labelCount === 0) return this.length - 1
    const ids = this.#ids
    const wantedIds = this.#wantedIds
    const slots = this.#slots
    const mask = slots.length - 1
    for (let slot = finishHash(hash) & mask; ; slot = (slot + 1) & mask) {
      const row = slots[slot]! - 1
      if (row < 0) return noRow
      const rowStart = row * labelCount
      let i = 0
      while (i < labelCount && ids[rowStart + i] === wantedIds[i]) i++
      if (i === labelCount) return row
    }
  }

  /** The slot at which the search for a row begins. */
  #homeSlot(row: number): number {
    let hash = 0
    for (let i = 0; i < this.#labelCount; i++) hash = addToHash(hash, this.#ids[row * this.#labelCount + i]!, i)
    return finishHash(hash) & (this.#slots.length - 1)
  }

  #setSlot(row: number): void {
    let slot = this.#homeSlot(row)
    while (this.#slots[slot] !== 0) slot = (slot + 1) & (this.#slots.length - 1)
    this.#slots[slot] = row + 1
  }

  #growSlots(): void {
    this.#slots = new Uint32Array(this.#slots.length * 2)
    for (let row = 0; row < this.length; row++) if (this.has(row)) this.#setSlot(row)
  }

  /** Frees the slot of a row. Moves later entries into the gap, so that searches do not end too early. */
  #clearSlot(row: number): void {
    const slots = this.#slots
    const mask = slots.length - 1
    let hole = this.#homeSlot(row)
    while (slots[hole] !== row + 1) hole = (hole + 1) & mask
    for (let slot = (hole + 1) & mask; slots[slot] !== 0; slot = (slot + 1) & mask) {
      const homeSlot = this.#homeSlot(slots[slot]! - 1)
      // An entry whose search begins after the hole does not pass it, and stays
      const distanceFromHome = (slot - homeSlot) & mask
      const distanceFromHole = (slot - hole) & mask
      if (distanceFromHome < distanceFromHole) continue
      slots[hole] = slots[slot]!
      hole = slot
    }
    slots[hole] = 0
  }
}

/**
 * A hash multiplier for each label position, so that equal ids at different positions give different hashes. The
 * multipliers repeat after eight labels.
 */
const hashFactors = Int32Array.of(
  0x9e3779b1,
  0x85ebca77,
  0xc2b2ae3d,
  0x27d4eb2f,
  0x165667b1,
  0x2c1b3c6d,
  0x297a2d39,
  0x1b56c4e9,
)
const addToHash = (hash: number, id: number, position: number): number =>
  (hash + Math.imul(id, hashFactors[position & 7]!)) | 0
/** Spreads the high bits of a hash into the low ones, which select the slot. */
const finishHash = (hash: number): number => {
  const mixed = Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d)
  return mixed ^ (mixed >>> 13)
}

/** Field numbers in Prometheus' protobuf format: `label` of a Metric, and `name` and `value` of a LabelPair. */
const fields = { label: 1, name: 1, value: 2 } as const

/** Writes one label of a Metric in the protobuf format. */
export function putPair(out: ProtoWriter, name: string, value: string): void {
  out.message(fields.label, () => {
    out.string(fields.name, name)
    out.string(fields.value, value)
  })
}
