// Finds out whether a new series is a further bucket of a classic histogram that the head has. All buckets are in one
// shard, because `placementHash` ignores their label `le`.
import type { Head } from './head.ts'
import { seriesWithPairs } from './select.ts'

export class BucketSiblings {
  readonly #head: Head
  readonly #isActive: (series: number) => boolean
  /** The pairs of the last histogram that had no bucket. Its other buckets usually follow, and need no search. */
  #lastMissing: string | null = null

  constructor(head: Head, isActive: (series: number) => boolean) {
    this.#head = head
    this.#isActive = isActive
  }

  /** Must be called whenever a series may have become active. */
  forget(): void {
    this.#lastMissing = null
  }

  /**
   * Whether an active series differs from a new one only in the value of `le`.
   * @param otherPairs the ids of the new series' labels besides `le`; −1 for those that the head lacks.
   */
  has(otherPairs: readonly number[]): boolean {
    const head = this.#head
    const leName = head.pairs.findName('le')
    if (leName < 0 || otherPairs.length === 0 || otherPairs.includes(-1)) return false
    const key = otherPairs.join()
    if (key === this.#lastMissing) return false

    const isSibling = (series: number): boolean =>
      head.pairsOf(series).length === otherPairs.length + 1 &&
      head.pairWithName(series, leName) >= 0 &&
      this.#isActive(series)
    const hasSibling = seriesWithPairs(head, otherPairs).some(isSibling)
    if (!hasSibling) this.#lastMissing = key
    return hasSibling
  }
}
