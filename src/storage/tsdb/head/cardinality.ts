// Finds what takes the most room in a head, for the lists of /api/v1/status/tsdb. A million label values are counted to
// show ten, so names are made only for the entries that are shown.
//
// A pair is the id of a label name with a value. A fingerprint is a hash of a pair that is the same in all heads. The
// focus label is the one whose values the request wants listed by their numbers of series.
import { selectorsOrAll, type Matcher } from '../../../core/model/matcher.ts'
import { compileMatchers } from '../../../core/model/matching.ts'
import type { Head } from './head.ts'
import { selectSeries } from './select.ts'

export type NameCount = Readonly<{ name: string; value: number }>
export type Cardinality = Readonly<{
  seriesCountByMetricName: readonly NameCount[]
  labelValueCountByLabelName: readonly NameCount[]
  memoryInBytesByLabelName: readonly NameCount[]
  seriesCountByLabelValuePair: readonly NameCount[]
  seriesCountByFocusLabelValue: readonly NameCount[]
}>
/**
 * `series`: how many were counted. `fingerprints`: for each label name, those of its pairs, if requested. Nodes of
 * older versions send neither, nor the list of the focus label.
 */
export type HeadCardinality = Cardinality &
  Readonly<{ series?: number; fingerprints?: readonly (readonly [name: string, pairs: Float64Array])[] }>
/**
 * Requests the `limit` largest entries of each list, leaving out those with values below `least`. If `of` is set, it
 * requests the values of exactly the entries named there instead.
 */
export type CardinalityRequest = Readonly<{
  limit: number
  least?: Readonly<Partial<Record<keyof Cardinality, number>>>
  of?: Readonly<Record<keyof Cardinality, readonly string[]>>
  withFingerprints?: boolean
  scope?: CardinalityScope
}>
/**
 * Counts only series that match one of the selectors, if there are any, and were created since a time. `focusLabel` is
 * '' for none.
 */
export type CardinalityScope = Readonly<{
  matchers: readonly (readonly Matcher[])[]
  focusLabel: string
  createdFromMs?: number
}>

/** The number of series, and of those that have a label pair. */
type Counts = Readonly<{ series: number; count: (pair: number) => number }>

const everything: CardinalityScope = { matchers: [], focusLabel: '' }

/**
 * Sorts each list by falling value, then by name. Among equal values at the end of a list, the ones found first are
 * kept.
 * @param shards counts only series of the shards marked with 1; null: all shards.
 */
export function cardinality(
  head: Head,
  request: CardinalityRequest,
  shards: Uint8Array | null = null,
): HeadCardinality {
  const { limit, least = {}, of, withFingerprints = false, scope = everything } = request
  const { pairs } = head
  const postings = countsOf(head, scope, shards)
  if (of !== undefined) return valuesOf(head, postings, of, scope.focusLabel)
  const metrics = new Largest(limit, least.seriesCountByMetricName)
  const valueCounts = new Largest(limit, least.labelValueCountByLabelName)
  const memory = new Largest(limit, least.memoryInBytesByLabelName)
  const pairCounts = new Largest(limit, least.seriesCountByLabelValuePair)
  const focused = new Largest(limit, least.seriesCountByFocusLabelValue)
  const names = pairs.names()
  names.forEach((name, index) => {
    let values = 0
    let bytes = 0
    for (const pair of pairs.pairsOf(name)) {
      const count = postings.count(pair)
      if (count === 0) continue
      values++
      bytes += pairs.prometheusBytes(pair) * count
      pairCounts.add(pair, count)
      if (name === '__name__') metrics.add(pair, count)
      if (name === scope.focusLabel) focused.add(pair, count)
    }
    if (values === 0) return
    valueCounts.add(index, values)
    memory.add(index, bytes)
  })
  return {
    seriesCountByMetricName: metrics.named((pair) => pairs.value(pair)),
    labelValueCountByLabelName: valueCounts.named((index) => names[index]!),
    memoryInBytesByLabelName: memory.named((index) => names[index]!),
    seriesCountByLabelValuePair: pairCounts.named((pair) => `${pairs.name(pair)}=${pairs.value(pair)}`),
    seriesCountByFocusLabelValue: focused.named((pair) => pairs.value(pair)),
    series: postings.series,
    ...(withFingerprints && {
      fingerprints: names.map((name) => [name, fingerprintsOf(head, postings, name)] as const),
    }),
  }
}

function fingerprintsOf({ pairs }: Head, postings: Counts, name: string): Float64Array {
  const all = pairs.pairsOf(name)
  const out = new Float64Array(all.length)
  let n = 0
  for (const pair of all) if (postings.count(pair) > 0) out[n++] = pairs.fingerprint(pair)
  // A copy, because a view would take its whole buffer to the main thread
  return out.slice(0, n)
}

function countsOf(head: Head, { matchers, createdFromMs }: CardinalityScope, shards: Uint8Array | null): Counts {
  if (shards === null && matchers.length === 0 && createdFromMs === undefined)
    // Without a restriction, the lengths of the posting lists are the counts
    return { series: head.live, count: (pair) => head.postings.count(pair) }
  const counts = new Uint32Array(head.pairs.count)
  const isCounted = new Uint8Array(head.count)
  // The head has creation times in microseconds
  const fromUs = (createdFromMs ?? -Infinity) * 1000
  let total = 0
  for (const selector of selectorsOrAll(matchers)) {
    for (const series of selectSeries(head, compileMatchers(selector), shards)) {
      if (isCounted[series] === 1 || head.created[series]! < fromUs) continue
      isCounted[series] = 1
      total++
      for (const pair of head.pairsOf(series)) counts[pair]!++
    }
  }
  return { series: total, count: (pair) => counts[pair]! }
}

/** The values of exactly the entries that `of` names. Those that are 0 are left out. */
function valuesOf(
  { pairs }: Head,
  postings: Counts,
  of: Readonly<Record<keyof Cardinality, readonly string[]>>,
  focusLabel: string,
): Cardinality {
  const list = (names: readonly string[], valueOf: (name: string) => number): NameCount[] =>
    names.map((name) => ({ name, value: valueOf(name) })).filter(({ value }) => value > 0)
  const countOf = (name: string, value: string): number => {
    const pair = pairs.find(name, value)
    return pair < 0 ? 0 : postings.count(pair)
  }
  const sumOver = (name: string, of: (pair: number) => number): number =>
    pairs.pairsOf(name).reduce((sum, pair) => sum + of(pair), 0)
  return {
    seriesCountByMetricName: list(of.seriesCountByMetricName, (name) => countOf('__name__', name)),
    // Nodes of older versions do not ask for this list
    seriesCountByFocusLabelValue: list(focusLabel === '' ? [] : of.seriesCountByFocusLabelValue, (value) =>
      countOf(focusLabel, value),
    ),
    labelValueCountByLabelName: list(of.labelValueCountByLabelName, (name) =>
      sumOver(name, (pair) => Math.sign(postings.count(pair))),
    ),
    memoryInBytesByLabelName: list(of.memoryInBytesByLabelName, (name) =>
      sumOver(name, (pair) => pairs.prometheusBytes(pair) * postings.count(pair)),
    ),
    seriesCountByLabelValuePair: list(of.seriesCountByLabelValuePair, (text) => {
      // A label name may itself contain `=`, so each one is tried as the separator
      for (let at = text.indexOf('='); at >= 0; at = text.indexOf('=', at + 1)) {
        const count = countOf(text.slice(0, at), text.slice(at + 1))
        if (count > 0) return count
      }
      return 0
    }),
  }
}

/** Collects the largest of many numbers, each with a key. Holds up to four times as many as are wanted, or 256. */
class Largest {
  readonly #limit: number
  #found: { key: number; value: number }[] = []
  /** Values up to this one are too small to be among the largest. */
  #below: number

  constructor(limit: number, least = 0) {
    this.#limit = limit
    this.#below = least - 1
  }

  add(key: number, value: number): void {
    if (value <= this.#below) return
    this.#found.push({ key, value })
    if (this.#found.length >= Math.max(this.#limit * 4, 256)) this.#cut()
  }

  #cut(): void {
    if (this.#found.length <= this.#limit) return
    // The sort is stable, so the first of equal values stay
    this.#found.sort((a, b) => b.value - a.value)
    this.#found.length = this.#limit
    this.#below = Math.max(this.#below, this.#found.at(-1)?.value ?? 0)
  }

  named(name: (key: number) => string): NameCount[] {
    this.#cut()
    return this.#found.map(({ key, value }) => ({ name: name(key), value })).sort(byValue)
  }
}

export function byValue(a: NameCount, b: NameCount): number {
  return b.value - a.value || (a.name < b.name ? -1 : 1)
}

/**
 * Finds the largest sums over several heads without fetching all their entries. It takes three rounds:
 * 1. The largest entries of each head give a threshold that a sum must reach.
 * 2. With n heads, such an entry has at least 1/n of the threshold in one of them. The heads name these candidates.
 * 3. All heads report their values for the candidates.
 *
 * Numbers of label values cannot be added, because heads share many values. They are counted by their fingerprints.
 * @returns labelPairs: the number of different pairs; null if there is only one head.
 */
export async function cardinalityOfAll(
  ask: (request: CardinalityRequest) => Promise<readonly HeadCardinality[]>,
  limit: number,
): Promise<Cardinality & Readonly<{ labelPairs: number | null; series: number }>> {
  const first = await ask({ limit })
  const series = first.reduce((sum, head) => sum + (head.series ?? 0), 0)
  if (first.length === 1) return { ...first[0]!, labelPairs: null, series }
  const lists = Object.keys(merges) as (keyof Cardinality)[]
  const each = <T>(of: (list: keyof Cardinality) => T): Record<keyof Cardinality, T> =>
    Object.fromEntries(lists.map((list) => [list, of(list)])) as Record<keyof Cardinality, T>
  const least = each((list) => Math.ceil((merged(first, list, limit).at(limit - 1)?.value ?? 0) / first.length))
  const candidates = await ask({ limit: candidatesMax, least, withFingerprints: true })
  const of = each((list) => merged(candidates, list, candidatesMax).map(({ name }) => name))
  const all = await ask({ limit, of })
  const valueCounts = distinctValues(candidates)
  const counted = { ...each(() => []), labelValueCountByLabelName: valueCounts }
  const labelPairs = valueCounts.reduce((sum, { value }) => sum + value, 0)
  return { ...each((list) => merged([...all, counted], list, limit)), labelPairs, series }
}

/** For each label name, the number of different values in all heads. */
function distinctValues(heads: readonly HeadCardinality[]): NameCount[] {
  const byName = Map.groupBy(
    heads.flatMap(({ fingerprints = [] }) => fingerprints),
    ([name]) => name,
  )
  return Array.from(byName, ([name, lists]) => {
    const all = new Float64Array(lists.reduce((sum, [, list]) => sum + list.length, 0))
    let end = 0
    for (const [, list] of lists) {
      all.set(list, end)
      end += list.length
    }
    all.sort()
    let value = 0
    for (let i = 0; i < all.length; i++) if (i === 0 || all[i] !== all[i - 1]) value++
    return { name, value }
  }).filter(({ value }) => value > 0)
}

/** Limits the candidates of a list. If more entries have the same small value, it does not matter which are shown. */
const candidatesMax = 10_000

const add = (a: number, b: number): number => a + b
/** How the values of two heads are combined. A head's number of label values is only a lower bound for all heads. */
const merges: Readonly<Record<keyof Cardinality, (a: number, b: number) => number>> = {
  seriesCountByMetricName: add,
  labelValueCountByLabelName: Math.max,
  memoryInBytesByLabelName: add,
  seriesCountByLabelValuePair: add,
  seriesCountByFocusLabelValue: add,
}

function merged(responses: readonly Partial<Cardinality>[], list: keyof Cardinality, limit: number): NameCount[] {
  const byName = new Map<string, number>()
  for (const response of responses) {
    for (const { name, value } of response[list] ?? []) {
      const known = byName.get(name)
      byName.set(name, known === undefined ? value : merges[list](known, value))
    }
  }
  return Array.from(byName, ([name, value]) => ({ name, value }))
    .sort(byValue)
    .slice(0, limit)
}
