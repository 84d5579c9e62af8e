// Sorts series by their labels, as a block requires, in short steps. To avoid most string comparisons, the distinct
// label pairs are sorted once, and series are then compared by the ranks of their pairs.
import { growTo } from '../../../core/base/grow-column.ts'
import { freeColumn } from '../../../core/base/short-lived-columns.ts'
import { sortSteps, type Steps } from '../../../core/base/steps.ts'
import type { Shard } from './shard.ts'

const seriesPerStep = 4096
/** Ends the list of a series. Pairs and ranks are stored + 1, so that this value sorts before all of them. */
const endOfList = 0
/** Values of `PairLists.#ranks` before the ranks are known. */
const pairAbsent = 0
const pairOccurs = 1

/**
 * The series of some shards, sorted by labels. Series created meanwhile may be missing; they have no samples old
 * enough for the block that is being written. With `among`, only those series are included.
 */
export function* seriesByLabels(shards: readonly Shard[], among?: Pick<ReadonlySet<number>, 'has'>): Steps<number[]> {
  const [first] = shards
  if (first === undefined) return []
  const { head } = first

  const members: number[] = []
  for (const shard of shards) {
    for (const series of shard.members()) if (among?.has(series) ?? true) members.push(series)
    yield
  }

  const lists = new PairLists(head.pairs.count)
  // Where the list of each series begins. Sorting these positions sorts the series
  const starts: number[] = []
  for (let i = 0; i < members.length; i++) {
    starts.push(lists.add(members[i]!, head.pairsOf(members[i]!)))
    if (i % seriesPerStep === 0) yield
  }

  const { pairs } = head
  yield* sortSteps(lists.used, (a, b) => pairs.compare(a, b))
  lists.rank(starts)
  yield

  yield* sortSteps(starts, (a, b) => lists.compare(a, b))
  return starts.map((start) => lists.seriesAt(start))
}

/** The label pairs of series, as numbers. */
class PairLists {
  /** All pairs that occur. The caller must sort them before calling `rank`. */
  readonly used: number[] = []
  /** For each series: its number, the numbers + 1 of its pairs, and `endOfList`. */
  #lists = new Uint32Array(4096)
  #length = 0
  /** Indexed by pair + 1. Says whether the pair occurs, until `rank` stores its rank + 1. */
  readonly #ranks: Uint32Array

  constructor(pairCount: number) {
    this.#ranks = new Uint32Array(pairCount + 1)
  }

  /** Returns where the series' list begins. */
  add(series: number, pairs: Uint32Array): number {
    // The series' number and `endOfList` take one element each
    const end = this.#length + pairs.length + 2
    if (end > this.#lists.length) this.#lists = growTo(this.#lists, end * 2)
    this.#lists[this.#length++] = series
    const start = this.#length
    for (let i = 0; i < pairs.length; i++) {
      const pairPlusOne = pairs[i]! + 1
      if (this.#ranks[pairPlusOne] === pairAbsent) {
        this.#ranks[pairPlusOne] = pairOccurs
        this.used.push(pairPlusOne - 1)
      }
      this.#lists[this.#length++] = pairPlusOne
    }
    this.#lists[this.#length++] = endOfList
    return start
  }

  seriesAt(start: number): number {
    return this.#lists[start - 1]!
  }

  /** Replaces the pairs in the lists by their ranks. */
  rank(starts: readonly number[]): void {
    const { used } = this
    const lists = this.#lists
    const ranks = this.#ranks
    for (let i = 0; i < used.length; i++) ranks[used[i]! + 1] = i + 1
    for (const start of starts) {
      for (let index = start; lists[index] !== endOfList; index++) {
        const pairPlusOne = lists[index]!
        lists[index] = ranks[pairPlusOne]!
      }
    }
    freeColumn(ranks)
  }

  /** Compares the lists that begin at `a` and `b`. If one is a prefix of the other, it comes first. */
  compare(a: number, b: number): number {
    const lists = this.#lists
    let i = a
    let j = b
    while (lists[i] === lists[j] && lists[i] !== endOfList) {
      i++
      j++
    }
    return lists[i]! - lists[j]!
  }
}
