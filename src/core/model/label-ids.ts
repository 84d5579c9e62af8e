// Represents label sets as numbers during a query.
// Each distinct name or value has an id, and a label set is the list of its ids, sorted by name.
import { firstCapacity } from '../base/grow-column.ts'
import type { Labels } from './labels.ts'
import type { SampleColumns, SeriesSet } from './samples.ts'

/** The series that a selector has found in one part of the data, such as a block. Their labels all differ. */
export interface PartSet extends SeriesSet {
  /** Within a thread, sets with the same id have the same labels at each index. Their samples may differ. */
  readonly selectionId?: number | undefined
  /** Returns a function that appends the ids of a series' names and values, sorted by name. */
  idReader(ids: LabelIds): (index: number, into: IdList) => void
  /**
   * Like `read`, but may omit samples as `SelectHints.summary` allows. Returns true if it may have done so; the result
   * then cannot be merged with overlapping samples of another part.
   */
  readSummary?(index: number, into: SampleColumns): boolean
}

/**
 * An `idReader` may build a table with the id of each text in its index. For as few series as this, it is cheaper to
 * look up each text.
 */
export const fewSeries = 8

/** An `idReader` that looks up each text. */
export function labelIdReader(
  labelsOf: (index: number) => Labels,
  ids: LabelIds,
): (index: number, into: IdList) => void {
  return (index, into) => {
    for (const text of labelsOf(index)) into.push(ids.of(text))
  }
}

let lastSelectionId = 0

/** A value for `PartSet.selectionId` that no other set of this thread has. */
export function newSelectionId(): number {
  return ++lastSelectionId
}

/** Memory of a text besides its characters: its header, and entries in a Map and an array. */
const textBytes = 80

/** Assigns the ids 1, 2, 3 … to texts. */
export class LabelIds {
  readonly #ids = new Map<string, number>()
  /** The text of each id. Index 0 is only a placeholder. */
  readonly #texts: string[] = ['']
  /** The estimated memory of all texts. */
  sizeBytes = 0

  of(text: string): number {
    let id = this.#ids.get(text)
    if (id === undefined) {
      id = this.#texts.length
      this.#texts.push(text)
      this.#ids.set(text, id)
      this.sizeBytes += textBytes + text.length
    }
    return id
  }

  /** Number of ids, which are 1 … count. */
  get count(): number {
    return this.#texts.length - 1
  }

  text(id: number): string {
    return this.#texts[id]!
  }
}

/** The ids of a label set: name, value, name, value …, sorted by name. */
export class IdList {
  length = 0
  ids = new Uint32Array(firstCapacity)

  /** Replaces the content by the ids of a label set. */
  set(labels: Labels, ids: LabelIds): void {
    this.length = 0
    for (let i = 0; i < labels.length; i++) this.push(ids.of(labels[i]!))
  }

  push(id: number): void {
    if (this.length === this.ids.length) {
      const grown = new Uint32Array(this.length * 2)
      grown.set(this.ids)
      this.ids = grown
    }
    this.ids[this.length++] = id
  }
}
