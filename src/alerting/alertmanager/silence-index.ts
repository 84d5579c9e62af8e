// Finds the silences that may match an alert by its labels. Most silences require an exact value (`alertname=Down`).
// They are indexed by it, and tested only for alerts with this label. All other silences are tested for every alert.
import { labelValue, type Labels } from '../../core/model/labels.ts'
import { assert } from '../../core/base/assert.ts'
import { pushTo } from '../../core/base/multi-map.ts'
import type { CompiledMatcher } from '../../core/model/matching.ts'
import { compileAlertMatcher } from './matching/compile.ts'
import type { Silence } from './shared-state.ts'

/** One set of matchers of the silence `id`. A silence matches an alert if any of its sets does. */
type Entry = Readonly<{
  id: string
  matchers: readonly CompiledMatcher[]
  /** The lists that contain this entry. */
  lists: readonly ListAddress[]
}>

/** Names the list `map.get(key)`. */
type ListAddress = Readonly<{ map: Map<string, Entry[]>; key: string }>

/** The key of the only list in `#unindexed`. */
const unindexedKey = ''

/** For `listCost`: this many entries in a list cost as much as one more list. */
const entriesPerCost = 8

/** The cost of adding an entry to a list, which `#chooseLists` minimizes. */
const listCost = (list: readonly Entry[] = []): number => 1 + Math.floor(list.length / entriesPerCost)

export class SilenceIndex {
  /** By the id of their silence. */
  readonly #entries = new Map<string, readonly Entry[]>()
  /** Label name → value → sets of matchers that require this value. */
  readonly #byValue = new Map<string, Map<string, Entry[]>>()
  /** Entries that require no exact value. Their only list is in a map too, so that it has a `ListAddress`. */
  readonly #unindexed = new Map<string, Entry[]>().set(unindexedKey, [])

  /** The number of silences. */
  get size(): number {
    return this.#entries.size
  }

  /**
   * Adds a silence, or replaces the one with the same id. Throws if a pattern is invalid; the silence then matches
   * nothing.
   */
  put({ id, matcherSets }: Silence): void {
    this.remove(id)
    const entries = matcherSets
      .filter((set) => set.length > 0)
      .map((set) => {
        const matchers = set.map(compileAlertMatcher)
        const entry: Entry = { id, matchers, lists: this.#chooseLists(matchers) }
        return entry
      })
    for (const entry of entries) {
      for (const { map, key } of entry.lists) pushTo(map, key, entry)
    }
    this.#entries.set(id, entries)
  }

  remove(id: string): void {
    for (const entry of this.#entries.get(id) ?? []) {
      for (const { map, key } of entry.lists) {
        const list = map.get(key)!
        const index = list.indexOf(entry)
        assert(index >= 0, 'a silence is missing from its index, so another one would be removed')
        if (list.length === 1 && map !== this.#unindexed) map.delete(key)
        else list.splice(index, 1)
      }
    }
    this.#entries.delete(id)
  }

  /**
   * Ids of the silences with a set of matchers that matches.
   * @param onTested is called with the number of sets that were tested
   */
  matching(labels: Labels, onTested: (count: number) => void): Set<string> {
    const found = new Set<string>()
    let testedCount = 0
    const testList = (list: readonly Entry[] | undefined): void => {
      if (list === undefined) return
      testedCount += list.length
      for (const { id, matchers } of list) {
        if (!found.has(id) && matchers.every((matcher) => matcher.matches(labelValue(labels, matcher.name))))
          found.add(id)
      }
    }

    for (let i = 0; i < labels.length; i += 2) {
      const name = labels[i]!
      const value = labels[i + 1]!
      testList(this.#byValue.get(name)?.get(value))
    }
    testList(this.#unindexed.get(unindexedKey))
    onTested(testedCount)
    return found
  }

  /**
   * Chooses the lists under which a set of matchers is indexed: those for the values of one matcher, preferring few and
   * short lists. Length matters because thousands of acknowledgements may have the same `alertname`. If they were
   * indexed under it, each of their alerts would be tested against all of them.
   */
  #chooseLists(matchers: readonly CompiledMatcher[]): ListAddress[] {
    let best: CompiledMatcher | null = null
    let bestCost = Infinity
    for (const matcher of matchers) {
      const { setMatches, isNegative, isEmptyMatch } = matcher
      // `setMatches` lists the values of a matcher such as `="a"` or `=~"a|b"`. A matcher that accepts other values, or
      // a missing label, cannot be found by an alert's labels.
      if (setMatches === null || setMatches.length === 0) continue
      if (isNegative || isEmptyMatch) continue
      const lists = this.#byValue.get(matcher.name)
      const cost = setMatches.reduce((sum, value) => sum + listCost(lists?.get(value)), 0)
      if (cost >= bestCost) continue
      best = matcher
      bestCost = cost
    }

    if (best === null) return [{ map: this.#unindexed, key: unindexedKey }]
    const map = this.#byValue.getOrInsertComputed(best.name, () => new Map<string, Entry[]>())
    return best.setMatches!.map((value) => ({ map, key: value }))
  }
}
