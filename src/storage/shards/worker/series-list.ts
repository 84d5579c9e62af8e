// Collects the label sets for /api/v1/series from heads and blocks, without duplicates, and reserves their memory.
import type { MemoryAccount } from '../../../core/base/query-memory/account.ts'
import { labelSetBytes } from '../../../core/base/query-memory/estimate.ts'
import { LabelSetNumbers } from '../../../core/model/label-sets.ts'
import { compareLabels, type Labels } from '../../../core/model/labels.ts'
import type { SeriesSet } from '../../../core/model/samples.ts'

/**
 * Even with a smaller limit, this many series are collected and sorted, so that the response usually has the first
 * series in label order.
 */
const sortedMax = 20_000

export class SeriesList {
  readonly #memory: MemoryAccount
  readonly #seriesMax: number
  readonly #labelSetNumbers = new LabelSetNumbers()
  readonly #found: Labels[] = []

  /** @param limit the number of series that the response shows; 0 for all. */
  constructor(memory: MemoryAccount, limit: number, inAnyOrder = false) {
    this.#memory = memory
    // One series beyond the limit shows that the list is truncated
    const seriesNeeded = limit > 0 ? limit + 1 : Infinity
    this.#seriesMax = inAnyOrder ? seriesNeeded : Math.max(seriesNeeded, sortedMax)
  }

  add(set: Pick<SeriesSet, 'length' | 'labels'>): void {
    const found = this.#found
    for (let i = 0; i < set.length && found.length < this.#seriesMax; i++) {
      const labels = set.labels(i)
      // Label sets are numbered in the order of their first appearance, so a lower number means a duplicate
      if (this.#labelSetNumbers.of(labels) < found.length) continue

      const textBytes = labels.reduce((sum, text) => sum + text.length + 1, 0)
      const bytes = labelSetBytes(labels) + textBytes
      // Estimating from the first series makes a request that is too large fail at once, and tells how much memory it
      // needs in all.
      if (found.length === 0) this.#memory.expect(bytes * Math.min(set.length, this.#seriesMax))
      this.#memory.reserve(bytes)
      found.push(labels)
    }
  }

  sorted(): Labels[] {
    return this.#found.toSorted(compareLabels)
  }
}
