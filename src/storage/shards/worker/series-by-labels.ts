// Sorts series by their labels, as a block requires, in short steps. To avoid most string comparisons, the distinct
// label pairs are sorted once, and series are then compared by the ranks of their pairs.
import { growTo } from '../../../core/base/grow-column.ts'
import { freeColumn } from '../../../core/base/short-lived-columns.ts'
import { sortSteps, type Steps } from '../../../core/base/steps.ts'
import type { Shard } from './shard.ts'

const seriesPerStep = 4096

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
  /** For each series: its number, the numbers + 1 of its pairs, and a 0. */
  #lists = new Uint32Array(4096)
  #length = 0
  /** By pair + 1: 1 if it occurs; later its rank + 1. */
  readonly #ranks: Uint32Array

  constructor(pairs: number) {
    this.#ranks = new Uint32Array(pairs + 1)
  }

  /** Returns where the series' list begins. */
  add(series: number, pairs: Uint32Array): number {
    const end = this.#length + pairs.length + 2
    if (end > this.#lists.length) this.#lists = growTo(this.#lists, end * 2)
    this.#lists[this.#length++] = series
    const start = this.#length
    for (let i = 0; i < pairs.length; i++) {
      const next = pairs[i]! + 1
      if (this.#ranks[next] === 0) {
        this.#ranks[next] = 1
        this.used.push(next - 1)
      }
      this.#lists[this.#length++] = next
    }
    this.#length++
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
    for (const start of starts) for (let at = start; lists[at] !== 0; at++) lists[at] = ranks[lists[at]!]!
    freeColumn(ranks)
  }

  /** Compares the lists that begin at `a` and `b`. If one is a prefix of the other, it comes first. */
  compare(a: number, b: number): number {
    const lists = this.#lists
    let i = a
    let j = b
    while (lists[i] === lists[j] && lists[i] !== 0) {
      i++
      j++
    }
    return lists[i]! - lists[j]!
  }
}
