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
/** The response of one head. Nodes of older versions send neither of these fields, nor the list of the focus label. */
export type HeadCardinality = Cardinality &
  Readonly<{
    /** How many series were counted. */
    series?: number
    /** If requested: for each label name, the fingerprints of its pairs. */
    fingerprints?: readonly (readonly [name: string, pairs: Float64Array])[]
  }>
type EntryNames = Readonly<Record<keyof Cardinality, readonly string[]>>
export type CardinalityRequest = Readonly<{
  /** How many of the largest entries of each list are wanted. */
  limit: number
  /** For each list, the smallest value of a wanted entry. */
  least?: Readonly<Partial<Record<keyof Cardinality, number>>>
  /** If set, exactly the entries with these names are wanted, instead of the largest. */
  of?: EntryNames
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

const allSeries: CardinalityScope = { matchers: [], focusLabel: '' }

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
  const { limit, least = {}, of: wantedNames, withFingerprints = false, scope = allSeries } = request
  const { pairs } = head
  const seriesCounts = countSeries(head, scope, shards)
  if (wantedNames !== undefined) return countNamedEntries(head, seriesCounts, wantedNames, scope.focusLabel)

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
      const count = seriesCounts.count(pair)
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
    series: seriesCounts.series,
    ...(withFingerprints && {
      fingerprints: names.map((name) => [name, collectFingerprints(head, seriesCounts, name)] as const),
    }),
  }
}

function collectFingerprints({ pairs }: Head, seriesCounts: Counts, name: string): Float64Array {
  const pairIds = pairs.pairsOf(name)
  const out = new Float64Array(pairIds.length)
  let length = 0
  for (const pair of pairIds) if (seriesCounts.count(pair) > 0) out[length++] = pairs.fingerprint(pair)
  // A copy, because a view would take its whole buffer to the main thread
  return out.slice(0, length)
}

function countSeries(head: Head, { matchers, createdFromMs }: CardinalityScope, shards: Uint8Array | null): Counts {
  const countsAll = shards === null && matchers.length === 0 && createdFromMs === undefined
  // Without a restriction, the lengths of the posting lists are the counts
  if (countsAll) return { series: head.live, count: (pair) => head.postings.count(pair) }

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

/** The values of exactly the named entries. Entries with the value 0 are left out. */
function countNamedEntries({ pairs }: Head, seriesCounts: Counts, wanted: EntryNames, focusLabel: string): Cardinality {
  const list = (names: readonly string[], valueOf: (name: string) => number): NameCount[] =>
    names.map((name) => ({ name, value: valueOf(name) })).filter(({ value }) => value > 0)
  const countOf = (name: string, value: string): number => {
    const pair = pairs.find(name, value)
    return pair < 0 ? 0 : seriesCounts.count(pair)
  }
  const sumOver = (name: string, measure: (pair: number) => number): number =>
    pairs.pairsOf(name).reduce((sum, pair) => sum + measure(pair), 0)
  // Nodes of older versions have no focus label, and do not name entries of its list
  const focusValues = focusLabel === '' ? [] : wanted.seriesCountByFocusLabelValue

  return {
    seriesCountByMetricName: list(wanted.seriesCountByMetricName, (name) => countOf('__name__', name)),
    seriesCountByFocusLabelValue: list(focusValues, (value) => countOf(focusLabel, value)),
    labelValueCountByLabelName: list(wanted.labelValueCountByLabelName, (name) =>
      sumOver(name, (pair) => (seriesCounts.count(pair) > 0 ? 1 : 0)),
    ),
    memoryInBytesByLabelName: list(wanted.memoryInBytesByLabelName, (name) =>
      sumOver(name, (pair) => pairs.prometheusBytes(pair) * seriesCounts.count(pair)),
    ),
    seriesCountByLabelValuePair: list(wanted.seriesCountByLabelValuePair, (text) => {
      // A label name may itself contain `=`, so each one is tried as the separator
      for (let separator = text.indexOf('='); separator >= 0; separator = text.indexOf('=', separator + 1)) {
        const count = countOf(text.slice(0, separator), text.slice(separator + 1))
        if (count > 0) return count
      }
      return 0
    }),
  }
}

/** Collects the largest of many numbers, each with a key. Holds up to four times as many as are wanted, or 256. */
class Largest {
  readonly #limit: number
  #entries: { key: number; value: number }[] = []
  /** Values up to this one are too small to be among the largest. */
  #tooSmall: number

  constructor(limit: number, least = 0) {
    this.#limit = limit
    this.#tooSmall = least - 1
  }

  add(key: number, value: number): void {
    if (value <= this.#tooSmall) return
    this.#entries.push({ key, value })
    if (this.#entries.length >= Math.max(this.#limit * 4, 256)) this.#keepLargest()
  }

  #keepLargest(): void {
    if (this.#entries.length <= this.#limit) return
    // The sort is stable, so the first of equal values stay
    this.#entries.sort((a, b) => b.value - a.value)
    this.#entries.length = this.#limit
    this.#tooSmall = Math.max(this.#tooSmall, this.#entries.at(-1)?.value ?? 0)
  }

  /** The largest entries, each with the name for its key. */
  named(name: (key: number) => string): NameCount[] {
    this.#keepLargest()
    return this.#entries.map(({ key, value }) => ({ name: name(key), value })).sort(byValue)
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
  askAllHeads: (request: CardinalityRequest) => Promise<readonly HeadCardinality[]>,
  limit: number,
): Promise<Cardinality & Readonly<{ labelPairs: number | null; series: number }>> {
  const largestByHead = await askAllHeads({ limit })
  const series = largestByHead.reduce((sum, head) => sum + (head.series ?? 0), 0)
  if (largestByHead.length === 1) return { ...largestByHead[0]!, labelPairs: null, series }

  const least = mapLists((list) => {
    const threshold = mergeList(largestByHead, list, limit).at(limit - 1)?.value ?? 0
    return Math.ceil(threshold / largestByHead.length)
  })
  const candidates = await askAllHeads({ limit: candidatesMax, least, withFingerprints: true })

  const candidateNames = mapLists((list) => mergeList(candidates, list, candidatesMax).map(({ name }) => name))
  const exactValues = await askAllHeads({ limit, of: candidateNames })

  const valueCounts = distinctValues(candidates)
  // The exact numbers of label values are merged like one more response. They win, because they are the largest
  const counted = { ...mapLists(() => []), labelValueCountByLabelName: valueCounts }
  const labelPairs = valueCounts.reduce((sum, { value }) => sum + value, 0)
  return { ...mapLists((list) => mergeList([...exactValues, counted], list, limit)), labelPairs, series }
}

/** Makes an object with a value for each list of `Cardinality`. */
function mapLists<T>(valueFor: (list: keyof Cardinality) => T): Record<keyof Cardinality, T> {
  const lists = Object.keys(combiners) as (keyof Cardinality)[]
  return Object.fromEntries(lists.map((list) => [list, valueFor(list)])) as Record<keyof Cardinality, T>
}

/** For each label name, the number of different values in all heads. */
function distinctValues(heads: readonly HeadCardinality[]): NameCount[] {
  const byName = Map.groupBy(
    heads.flatMap(({ fingerprints = [] }) => fingerprints),
    ([name]) => name,
  )
  return Array.from(byName, ([name, lists]) => {
    const fingerprints = new Float64Array(lists.reduce((sum, [, list]) => sum + list.length, 0))
    let end = 0
    for (const [, list] of lists) {
      fingerprints.set(list, end)
      end += list.length
    }
    fingerprints.sort()
    let value = 0
    for (let i = 0; i < fingerprints.length; i++) if (i === 0 || fingerprints[i] !== fingerprints[i - 1]) value++
    return { name, value }
  }).filter(({ value }) => value > 0)
}

/** Limits the candidates of a list. If more entries have the same small value, it does not matter which are shown. */
const candidatesMax = 10_000

const add = (a: number, b: number): number => a + b
/** How the values of two heads are combined. A head's number of label values is only a lower bound for all heads. */
const combiners: Readonly<Record<keyof Cardinality, (a: number, b: number) => number>> = {
  seriesCountByMetricName: add,
  labelValueCountByLabelName: Math.max,
  memoryInBytesByLabelName: add,
  seriesCountByLabelValuePair: add,
  seriesCountByFocusLabelValue: add,
}

/** Combines one list of all responses, and returns its largest entries. */
function mergeList(responses: readonly Partial<Cardinality>[], list: keyof Cardinality, limit: number): NameCount[] {
  const byName = new Map<string, number>()
  for (const response of responses) {
    for (const { name, value } of response[list] ?? []) {
      const earlier = byName.get(name)
      byName.set(name, earlier === undefined ? value : combiners[list](earlier, value))
    }
  }
  return Array.from(byName, ([name, value]) => ({ name, value }))
    .sort(byValue)
    .slice(0, limit)
}
