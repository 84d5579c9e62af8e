// Divides series into the groups of an aggregation, according to its `by` or `without` clause.
import { labelSetBytes } from '../core/base/query-memory/estimate.ts'
import { LabelSetNumbers } from '../core/model/label-sets.ts'
import { onlyLabels, trimmed, type Labels } from '../core/model/labels.ts'
import type { Budget } from './budget.ts'
import { isMetadataLabel } from './vector.ts'

/**
 * Limits `#groupsByObject`. With more distinct objects, few series share their labels, and the cache would only keep a
 * label set of each series alive.
 */
const cachedLabelSetsMax = 4_096

/** Finds the group of a series. Groups are numbered in the order in which they appear. */
export class Grouping {
  /** The labels of each group, by its number. */
  readonly labels: Labels[] = []
  /** The label names in the `by` or `without` clause. */
  readonly #names: readonly string[]
  readonly #nameSet: ReadonlySet<string>
  readonly #without: boolean
  readonly #budget: Budget
  /** Gives each distinct label set a number. A new label set gets the next unused number. */
  readonly #groups: LabelSetNumbers
  /** A cache by object identity, which saves the lookup in `#groups`; null unless series share label objects. */
  readonly #groupsByObject: Map<Labels, number> | null

  /** @param sharesLabelObjects whether many series refer to the same labels object. */
  constructor(names: readonly string[], without: boolean, budget: Budget, sharesLabelObjects = false) {
    this.#budget = budget
    this.#groups = new LabelSetNumbers((bytes) => budget.reserve(bytes))
    this.#groupsByObject = sharesLabelObjects && names.length > 0 ? new Map() : null
    this.#names = names
    this.#nameSet = new Set(names)
    this.#without = without
  }

  /**
   * Returns the number of a series' group, and adds the group if it is new. Labels that describe the metric itself
   * (`__name__`, `__type__`, `__unit__`) belong to a group only if the query names them.
   */
  groupOf(labels: Labels): number {
    if (this.#groupsByObject === null) return this.#findOrAdd(labels)
    let group = this.#groupsByObject.get(labels)
    if (group !== undefined) return group
    group = this.#findOrAdd(labels)
    if (this.#groupsByObject.size < cachedLabelSetsMax) this.#groupsByObject.set(labels, group)
    return group
  }

  /**
   * Finds or adds the group with exactly these labels, for merging the groups of several shards. Do not call both this
   * method and `groupOf` on one instance, because they number groups differently.
   */
  groupWith(labels: Labels): number {
    const group = this.#groups.of(labels)
    if (group === this.labels.length) this.#add(labels)
    return group
  }

  #findOrAdd(labels: Labels): number {
    if (this.#without) return this.groupWith(this.#labelsAfterWithout(labels))
    const names = this.#names
    if (names.length === 0) {
      if (this.labels.length === 0) this.labels.push([])
      return 0
    }
    const group = this.#groups.ofValues(labels, names)
    if (group === this.labels.length) this.#add(onlyLabels(labels, this.#nameSet))
    return group
  }

  #labelsAfterWithout(labels: Labels): Labels {
    const out: string[] = []
    for (let i = 0; i < labels.length; i += 2) {
      const name = labels[i]!
      if (isMetadataLabel(name) || this.#nameSet.has(name)) continue
      out.push(name, labels[i + 1]!)
    }
    return trimmed(out)
  }

  #add(labels: Labels): void {
    this.#budget.reserve(labelSetBytes(labels))
    this.labels.push(labels)
  }
}

/**
 * Whether `by` names a metadata label such as `__name__`. Functions like `rate` remove these labels lazily, so the
 * caller must then complete that removal before grouping.
 */
export function groupsByMetadata(names: readonly string[], without: boolean): boolean {
  return !without && names.some(isMetadataLabel)
}
