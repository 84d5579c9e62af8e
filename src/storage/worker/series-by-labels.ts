// Sorts series by their labels, as a block requires, in short steps. To avoid most string comparisons, the distinct label pairs are sorted
// once, and series are then compared by the ranks of their pairs.
import { growTo } from '../../base/grow-column.ts'
import { sortSteps, type Steps } from '../../base/steps.ts'
import { compareText } from '../../model/labels.ts'
import type { Shard } from './shard.ts'

const seriesPerStep = 4096

/** The series of some shards, sorted by labels. Series created meanwhile may be missing; they have no samples in a passed window. */
export function* seriesByLabels(shards: readonly Shard[]): Steps<number[]> {
  const [first] = shards
  if (first === undefined) return []
  const { head } = first
  const members: number[] = []
  for (const shard of shards) {
    for (const series of shard.members()) members.push(series)
    yield
  }
  const lists = new PairLists()
  for (let i = 0; i < members.length; i++) {
    lists.add(members[i]!, head.pairsOf(members[i]!))
    if (i % seriesPerStep === 0) yield
  }
  const { pairs } = head
  yield* sortSteps(lists.used, (a, b) => compareText(pairs.name(a), pairs.name(b)) || compareText(pairs.value(a), pairs.value(b)))
  lists.rank()
  yield
  yield* sortSteps(members, (a, b) => lists.compare(a, b))
  return members
}

/** The label pairs of series, as numbers. */
class PairLists {
  /** All pairs that occur. The caller must sort them before calling `rank`. */
  readonly used: number[] = []
  /** By series: where its list begins. */
  #starts = new Uint32Array(256)
  /** The pair numbers + 1 of each series, terminated by a 0. */
  #lists = new Uint32Array(4096)
  #length = 0
  /** By pair + 1: 1 if it occurs; later its rank + 1. */
  #ranks = new Uint32Array(256)

  add(series: number, pairs: Uint32Array): void {
    if (series >= this.#starts.length) this.#starts = growTo(this.#starts, series * 2)
    if (this.#length + pairs.length >= this.#lists.length) this.#lists = growTo(this.#lists, (this.#length + pairs.length) * 2)
    this.#starts[series] = this.#length
    for (let i = 0; i < pairs.length; i++) {
      const next = pairs[i]! + 1
      if (next >= this.#ranks.length) this.#ranks = growTo(this.#ranks, next * 2)
      if (this.#ranks[next] === 0) {
        this.#ranks[next] = 1
        this.used.push(next - 1)
      }
      this.#lists[this.#length++] = next
    }
    this.#length++
  }

  rank(): void {
    const { used } = this
    for (let i = 0; i < used.length; i++) this.#ranks[used[i]! + 1] = i + 1
  }

  /** Compares two series. If one list is a prefix of the other, the shorter one comes first. */
  compare(a: number, b: number): number {
    const lists = this.#lists
    let i = this.#starts[a]!
    let j = this.#starts[b]!
    while (lists[i] === lists[j] && lists[i] !== 0) {
      i++
      j++
    }
    return this.#ranks[lists[i]!]! - this.#ranks[lists[j]!]!
  }
}
