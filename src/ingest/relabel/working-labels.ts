// A label set that is being rewritten: the original labels (base), and those that were set or deleted.
// Copies nothing until a rule changes something.
import { compareText, labelValue } from '../../core/model/labels.ts'
import type { Labels } from '../../core/model/labels.ts'

/**
 * One object is used for all series. `pairs` has the order of Prometheus' labels.Builder: what is left of the base,
 * sorted by name, then what was set, oldest first.
 */
export class WorkingLabels {
  #base: Labels = []
  /** The labels that were set, oldest first. `#setValues` has their values at the same indexes. */
  readonly #setNames: string[] = []
  readonly #setValues: string[] = []
  readonly #deletedNames: string[] = []

  reset(base: Labels): void {
    this.#base = base
    this.#setNames.length = 0
    this.#setValues.length = 0
    this.#deletedNames.length = 0
  }

  /** Returns '' for a missing label. */
  get(name: string): string {
    const i = this.#setNames.indexOf(name)
    if (i >= 0) return this.#setValues[i]!
    const isDeleted = this.#deletedNames.length > 0 && this.#deletedNames.includes(name)
    return isDeleted ? '' : labelValue(this.#base, name)
  }

  /** Sets a label. An empty value deletes it. */
  set(name: string, value: string): void {
    if (value === '') return this.delete(name)
    const i = this.#setNames.indexOf(name)
    if (i >= 0) {
      this.#setValues[i] = value
    } else {
      this.#setNames.push(name)
      this.#setValues.push(value)
    }
  }

  delete(name: string): void {
    const i = this.#setNames.indexOf(name)
    if (i >= 0) {
      this.#setNames.splice(i, 1)
      this.#setValues.splice(i, 1)
    }
    if (!this.#deletedNames.includes(name)) this.#deletedNames.push(name)
  }

  /** A copy of the present labels, with names and values alternating. */
  pairs(): string[] {
    const out: string[] = []
    for (let i = 0; i < this.#base.length; i += 2) {
      const name = this.#base[i]!
      if (!this.#setNames.includes(name) && !this.#deletedNames.includes(name)) out.push(name, this.#base[i + 1]!)
    }
    for (let i = 0; i < this.#setNames.length; i++) out.push(this.#setNames[i]!, this.#setValues[i]!)
    return out
  }

  /** The present labels, sorted by name. Returns the base itself if nothing has changed. */
  result(): Labels {
    const names = this.#setNames
    const values = this.#setValues
    if (names.length === 0 && this.#deletedNames.length === 0) return this.#base

    // Sorts the indexes of the labels that were set. A single label, at index 0, needs no sorting.
    const order = names.length > 1 ? names.map((_, i) => i).sort((a, b) => compareText(names[a]!, names[b]!)) : [0]

    // Merges these labels with the sorted base. `next` is the position in `order` of the first that is not yet merged.
    const out: string[] = []
    let next = 0
    for (let i = 0; i < this.#base.length; i += 2) {
      const baseName = this.#base[i]!
      let isReplaced = false
      for (; next < names.length; next++) {
        const index = order[next]!
        const name = names[index]!
        if (compareText(name, baseName) >= 0) {
          isReplaced = name === baseName
          break
        }
        out.push(name, values[index]!)
      }
      const isDeleted = this.#deletedNames.length > 0 && this.#deletedNames.includes(baseName)
      if (!isDeleted && !isReplaced) out.push(baseName, this.#base[i + 1]!)
    }
    for (; next < names.length; next++) {
      const index = order[next]!
      out.push(names[index]!, values[index]!)
    }
    return out
  }
}
