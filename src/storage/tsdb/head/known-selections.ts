// Caches the series that selectors match. Dashboards and rules repeat their selectors every few seconds, and the result
// stays the same until a series of the selected metric is added, or any series is removed.
import { newSelectionId } from '../../../core/model/label-ids.ts'
import { labelsKey, metricNameLabel, type Labels } from '../../../core/model/labels.ts'
import { matchersKey } from '../../../core/model/matcher.ts'
import type { CompiledMatcher } from '../../../core/model/matching.ts'
import { byCreation } from './creation-order.ts'
import type { Head } from './head.ts'
import { selectSeries } from './select.ts'

/** Larger selections are not kept. */
const seriesMax = 1 << 14
/** Selectors with more characters are not kept. */
const selectorMax = 1 << 12
/** Limit of the numbers of series, labels and characters in all selections together: about 2 MB. */
const entriesMax = 1 << 18

export type Selection = Readonly<{
  /** The numbers of the series in the head. Never changed. */
  series: Uint32Array
  /** Equal ids mean the same series in the same order. Only a selection that is kept in the cache has one. */
  id?: number | undefined
  isInCreationOrder: boolean
  /**
   * Functions that give some of the labels of a series, by the names of these labels; null if the selection is not
   * kept.
   */
  someLabels: Map<string, (index: number) => Labels> | null
}>

const ofHeads = new WeakMap<Head, KnownSelections>()

export function knownSelections(head: Head): KnownSelections {
  let known = ofHeads.get(head)
  if (known === undefined) ofHeads.set(head, (known = new KnownSelections(head)))
  return known
}

class KnownSelections {
  readonly #head: Head
  readonly #selections = new Map<string, Selection & Readonly<{ version: number }>>()
  #entries = 0
  /** Number of series that had been removed when the first selection was kept. */
  #removed = 0

  constructor(head: Head) {
    this.#head = head
  }

  /**
   * Series that pass the matchers, by creation unless there are many and `inAnyOrder` allows to leave them unsorted.
   * @param shards 1 for each shard whose series are wanted; null: all.
   */
  find(matchers: readonly CompiledMatcher[], inAnyOrder: boolean, shards: Uint8Array | null = null): Selection {
    const all = this.#ofAllShards(matchers, inAnyOrder)
    if (shards === null) return all
    // Tested each time, because a split moves series to another shard
    const shardOf = this.#head.shards
    const series = new Uint32Array(all.series.length)
    let count = 0
    for (const one of all.series) if (shards[shardOf[one]!] === 1) series[count++] = one
    if (count === series.length) return all
    return { series: series.subarray(0, count), isInCreationOrder: all.isInCreationOrder, someLabels: null }
  }

  #ofAllShards(matchers: readonly CompiledMatcher[], inAnyOrder: boolean): Selection {
    const head = this.#head
    if (head.seriesRemoved !== this.#removed) {
      this.#clear()
      this.#removed = head.seriesRemoved
    }
    const key = matchersKey(matchers)
    const known = this.#selections.get(key)
    const version = this.#versionOf(matchers)
    if (known?.version === version) return known
    const found = selectSeries(head, matchers, null)
    const isKept = found.length <= seriesMax && key.length <= selectorMax
    const isInCreationOrder = isKept || !inAnyOrder
    // A copy, because the found series may be the beginning of a much longer array
    const series = isInCreationOrder ? byCreation(head, isKept ? found.slice() : found) : found
    const selection = {
      series,
      id: isKept ? newSelectionId() : undefined,
      isInCreationOrder,
      someLabels: isKept ? new Map() : null,
      version,
    }
    if (isKept) {
      this.#count(series.length + key.length + 16)
      this.#selections.set(key, selection)
    }
    return selection
  }

  /** A number that grows when a series is added that may pass the matchers. */
  #versionOf(matchers: readonly CompiledMatcher[]): number {
    const { pairs, postings, seriesCreated } = this.#head
    const metric = matchers.find(({ name, kind, value }) => name === metricNameLabel && kind === '=' && value !== '')
    if (metric === undefined) return seriesCreated
    // The number of the metric's series; −1 says that the head does not know the metric
    const pair = pairs.find(metricNameLabel, metric.value)
    return pair === -1 ? 0 : postings.count(pair)
  }

  /**
   * Returns a function that gives the labels with these names for an index in the selection, cached if possible.
   * @param make creates a function that reads them for a series. That should return the same object for equal labels.
   */
  someLabels(
    { series, someLabels }: Selection,
    names: readonly string[],
    make: () => (series: number) => Labels,
  ): (index: number) => Labels {
    const key = labelsKey(names)
    let labels = someLabels?.get(key)
    if (labels === undefined) {
      const read = make()
      if (someLabels === null) return (index) => read(series[index]!)
      const found: Labels[] = []
      labels = (index) => (found[index] ??= read(series[index]!))
      this.#count(series.length * 2)
      someLabels.set(key, labels)
    }
    return labels
  }

  /** Adds to the size of the cache, and first empties it if that would exceed the limit. */
  #count(entries: number): void {
    if (this.#entries + entries > entriesMax) this.#clear()
    this.#entries += entries
  }

  #clear(): void {
    this.#selections.clear()
    this.#entries = 0
  }
}
