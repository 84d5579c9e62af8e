// Monitors one join (a binary operation on two vectors) of a rule, and decides whether it is broken: both sides have
// series, but none of them match any more. Two matching series are a "pair".
//
// Pairs also end for good reasons, such as when the only service with an error budget is removed. So a join counts as
// broken only if it had pairs throughout --blind-spots.expect-after, and one of these holds:
// - its sides no longer have the same label names, so that no pair is possible;
// - every series of both sides had a partner, which suggests that the format of a label value has changed.
import { labelPairs, labelsKey, type Labels } from '../../../core/model/labels.ts'
import type { Join } from './joins.ts'

/** The label sets of an instant query. Rejects if some samples cannot be read. */
export type JoinQuery = (query: string, timeMs: number) => Promise<readonly Labels[]>
export type JoinVerdict = Readonly<{ kind: 'paired' | 'unknown' } | { kind: 'broken'; text: string }>
export type JoinCheck = Readonly<{
  nowMs: number
  lookbackMs: number
  expectAfterMs: number
  /** The time between checks while nothing is suspicious. */
  periodMs: number
  /** Whether the join is already known to be broken, so that only its repair matters. */
  isKnown: boolean
}>

/** For each side, the distinct label sets by which its series are matched. */
type Keys = readonly [left: readonly Labels[], right: readonly Labels[]]
/** Whether no, some or all series had a partner before the pairs ended. `never` includes pairs that came and went. */
type Past = 'never' | 'partly' | 'fully'

/** How far back the last pair is searched. It covers a server that was down for a weekend. */
const searchedMs = 4 * 86_400_000
const periodMsMax = 1_800_000
/** The precision of the search for the last pair. */
const precisionMs = 1_000
/** At this many times before the last pair, the join is tested for whether it had pairs throughout. */
const steadinessProbes = 4
const unknown: JoinVerdict = { kind: 'unknown' }

const namesOf = (keys: readonly Labels[]): Set<string> =>
  new Set(keys.map((labels) => Array.from(labelPairs(labels), ([name]) => name).join(', ')))

/** The time between the checks of a join. A check evaluates the join, so by default it is rarer than a selector's. */
export function joinPeriodMs(selectorPeriodMs: number, expectAfterMs: number): number {
  return Math.min(Math.max(selectorPeriodMs, expectAfterMs / 2), periodMsMax)
}

export class JoinWatch {
  readonly join: Join
  /** The wall time of the last check, and the wait for the next one. */
  #checked = { atMs: -Infinity, waitMs: 0 }
  /** Null unless the last check has found series on both sides, but no pair. `past` is null until it is searched. */
  #unpaired: { sinceMs: number; past: Past | null } | null = null

  constructor(join: Join) {
    this.join = join
  }

  isDue(nowMs: number): boolean {
    // The clock may have been set back
    return Math.abs(nowMs - this.#checked.atMs) >= this.#checked.waitMs
  }

  /** Takes the place of a check, if the join is known to have pairs. */
  skip(nowMs: number, periodMs: number): void {
    this.#unpaired = null
    this.#checked = { atMs: nowMs, waitMs: periodMs }
  }

  async check(query: JoinQuery, check: JoinCheck): Promise<JoinVerdict> {
    const { nowMs, lookbackMs, periodMs, isKnown } = check
    const before = this.#unpaired
    this.#unpaired = null
    this.#checked = { atMs: nowMs, waitMs: periodMs }
    if (await this.#isPaired(query, nowMs)) return { kind: 'paired' }
    if (isKnown) {
      // The join is listed as broken, so check again soon: somebody is probably repairing it
      this.#checked = { atMs: nowMs, waitMs: Math.min(lookbackMs, periodMs) }
      return unknown
    }
    const left = await query(this.join.keysQueries[0], nowMs)
    const right = left.length === 0 ? [] : await query(this.join.keysQueries[1], nowMs)
    if (right.length === 0) return unknown

    // During a rollout, one side may change some scrapes before the other
    const unpaired = (this.#unpaired = before ?? { sinceMs: nowMs, past: null })
    if (nowMs - unpaired.sinceMs < lookbackMs) {
      this.#checked = { atMs: nowMs, waitMs: unpaired.sinceMs + lookbackMs - nowMs }
      return unknown
    }
    unpaired.past ??= await this.#past(query, unpaired.sinceMs, check)
    const verdict = this.#verdict([left, right], unpaired.past)
    if (verdict.kind === 'broken') this.#checked = { atMs: nowMs, waitMs: Math.min(lookbackMs, periodMs) }
    return verdict
  }

  #verdict([left, right]: Keys, past: Past): JoinVerdict {
    const leftNames = namesOf(left)
    const rightNames = namesOf(right)
    const haveOtherNames = leftNames.isDisjointFrom(rightNames)
    if (past === 'never' || (past === 'partly' && !haveOtherNames)) return unknown

    const difference = haveOtherNames
      ? `the left has the labels (${[...leftNames][0]}), and the right (${[...rightNames][0]})`
      : 'the values of their labels differ'
    return { kind: 'broken', text: `Both sides of ${this.join.text} have series, but no longer a pair: ${difference}.` }
  }

  async #isPaired(query: JoinQuery, timeMs: number): Promise<boolean> {
    return (await query(this.join.pairsQuery, timeMs)).length > 0
  }

  async #keys(query: JoinQuery, timeMs: number): Promise<Keys> {
    const [left, right] = this.join.keysQueries
    return [await query(left, timeMs), await query(right, timeMs)]
  }

  async #past(query: JoinQuery, unpairedMs: number, { lookbackMs, expectAfterMs }: JoinCheck): Promise<Past> {
    const lastMs = await this.#lastPairedMs(query, unpairedMs, lookbackMs)
    if (lastMs === null) return 'never'

    const probes: boolean[] = []
    for (let i = 1; i <= steadinessProbes; i++) {
      const keys = await this.#keys(query, Math.floor(lastMs - (expectAfterMs * i) / steadinessProbes))
      const [left, right] = keys.map((side) => new Set(side.map(labelsKey))) as [Set<string>, Set<string>]
      // Skip a probe without any series, when the server was probably down. The oldest probe must have pairs.
      if (left.size + right.size === 0 && i < steadinessProbes) continue
      if (left.isDisjointFrom(right)) return 'never'
      probes.push(left.symmetricDifference(right).size === 0)
    }
    // The oldest probe decides. Later ones may see a rollout, in which old and new series exist side by side.
    return probes.at(-1)! ? 'fully' : 'partly'
  }

  /** Goes back in growing steps until the join has a pair, and then bisects. Null if it finds none. */
  async #lastPairedMs(query: JoinQuery, unpairedMs: number, lookbackMs: number): Promise<number | null> {
    let high = unpairedMs
    let low = high - lookbackMs
    while (!(await this.#isPaired(query, low))) {
      if (unpairedMs - low > searchedMs) return null
      high = low
      low -= Math.max(lookbackMs, Math.floor((unpairedMs - low) / 2))
    }
    while (high - low > precisionMs) {
      const middle = Math.floor((low + high) / 2)
      if (await this.#isPaired(query, middle)) low = middle
      else high = middle
    }
    return low
  }
}
