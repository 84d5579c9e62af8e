// Caches the series that selectors match. Dashboards and rules repeat their selectors every few seconds, and the result
// stays the same until a series of the selected metric is added, or any series is removed.
import { newSelectionId } from '../../../core/model/label-ids.ts'
import { labelsKey, metricNameLabel, type Labels } from '../../../core/model/labels.ts'
import { matchersKey } from '../../../core/model/matcher.ts'
import type { CompiledMatcher } from '../../../core/model/matching.ts'
import { byCreation } from './creation-order.ts'
import type { Head } from './head.ts'
import { allShards, selectSeries } from './select.ts'

/** Larger selections are not kept. */
const seriesMax = 1 << 14
/** Selectors with more characters are not kept. */
const selectorLengthMax = 1 << 12
/** Limit of the numbers of series, labels and characters in all selections together: about 2 MB. */
const entriesMax = 1 << 18
/** What the objects of a selection count towards that limit. */
const entriesPerSelection = 16

export type Selection = Readonly<{
  /** The numbers of the series in the head. Never changed. */
  series: Uint32Array
  /** Equal ids mean the same series in the same order. Only a selection that is kept in the cache has one. */
  id?: number | undefined
  isInCreationOrder: boolean
  /**
   * The results of `KnownSelections.someLabels`, with the wanted label names as the key. Null if the selection is not
   * cached.
   */
  someLabels: Map<string, (index: number) => Labels> | null
}>

const cacheByHead = new WeakMap<Head, KnownSelections>()

export function knownSelections(head: Head): KnownSelections {
  return cacheByHead.getOrInsertComputed(head, () => new KnownSelections(head))
}

class KnownSelections {
  readonly #head: Head
  readonly #selections = new Map<string, Selection & Readonly<{ version: number }>>()
  #entries = 0
  /** The head's count of removed series. The cache is emptied when it changes. */
  #seriesRemoved = 0

  constructor(head: Head) {
    this.#head = head
  }

  /**
   * Series that pass the matchers, by creation unless there are many and `inAnyOrder` allows to leave them unsorted.
   * @param shards 1 for each shard whose series are wanted; null: all.
   */
  find(matchers: readonly CompiledMatcher[], inAnyOrder: boolean, shards: Uint8Array | null = null): Selection {
    const unfiltered = this.#findInAllShards(matchers, inAnyOrder)
    if (shards === null) return unfiltered
    // Tested each time, because a split moves series to another shard
    const shardOf = this.#head.shards
    const series = new Uint32Array(unfiltered.series.length)
    let count = 0
    for (const candidate of unfiltered.series) if (shards[shardOf[candidate]!] === 1) series[count++] = candidate
    if (count === series.length) return unfiltered
    return { series: series.subarray(0, count), isInCreationOrder: unfiltered.isInCreationOrder, someLabels: null }
  }

  #findInAllShards(matchers: readonly CompiledMatcher[], inAnyOrder: boolean): Selection {
    const head = this.#head
    if (head.seriesRemoved !== this.#seriesRemoved) {
      this.#clear()
      this.#seriesRemoved = head.seriesRemoved
    }

    const key = matchersKey(matchers)
    const cached = this.#selections.get(key)
    const version = this.#versionOf(matchers)
    if (cached?.version === version) return cached

    const found = selectSeries(head, matchers, allShards)
    const isCacheable = found.length <= seriesMax && key.length <= selectorLengthMax
    const isInCreationOrder = isCacheable || !inAnyOrder
    // The cache gets a copy, because the found series may be the beginning of a much longer array
    const unsorted = isCacheable ? found.slice() : found
    const series = isInCreationOrder ? byCreation(head, unsorted) : unsorted
    const selection = {
      series,
      id: isCacheable ? newSelectionId() : undefined,
      isInCreationOrder,
      someLabels: isCacheable ? new Map() : null,
      version,
    }

    if (isCacheable) {
      this.#addEntries(series.length + key.length + entriesPerSelection)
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
   * @param makeReader creates a function that reads these labels of a series. The reader should return the same object
   * for equal labels.
   */
  someLabels(
    { series, someLabels }: Selection,
    names: readonly string[],
    makeReader: () => (series: number) => Labels,
  ): (index: number) => Labels {
    const key = labelsKey(names)
    const cached = someLabels?.get(key)
    if (cached !== undefined) return cached

    const read = makeReader()
    if (someLabels === null) return (index) => read(series[index]!)

    const labelsByIndex: Labels[] = []
    const readOnce = (index: number): Labels => (labelsByIndex[index] ??= read(series[index]!))
    this.#addEntries(series.length * 2)
    someLabels.set(key, readOnce)
    return readOnce
  }

  /** Adds to the size of the cache, and first empties it if that would exceed the limit. */
  #addEntries(entries: number): void {
    if (this.#entries + entries > entriesMax) this.#clear()
    this.#entries += entries
  }

  #clear(): void {
    this.#selections.clear()
    this.#entries = 0
  }
}
