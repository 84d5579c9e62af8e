// Answers questions about labels: names, values, and series.
import type { CompiledMatcher } from '../../../core/model/matching.ts'
import type { JsonBytes } from '../../../core/model/json-bytes.ts'
import type { Head } from './head.ts'
import { knownLabelsMax } from './known-labels.ts'
import { knownSelections } from './known-selections.ts'
import { selectSeries } from './select.ts'

/** True if the series has a chunk that overlaps [startMs, endMs]. */
export function overlaps(head: Head, series: number, startMs: number, endMs: number): boolean {
  const open = head.openHistogram(series)
  if (open !== undefined && open.maxTime >= startMs && open.minTime <= endMs) return true
  if (head.xor.counts[series]! > 0 && head.xor.times[series]! >= startMs && head.firstTimes[series]! <= endMs)
    return true
  for (let link = head.newestChunk[series]!; link !== 0; link = head.chunks.previous[link - 1]!) {
    if (head.chunks.maxTime(link - 1) < startMs) break
    if (head.chunks.minTimes[link - 1]! <= endMs) return true
  }
  return head.outOfOrder.overlaps(series, startMs, endMs)
}

/**
 * Series that match any of the selectors and have samples in the range, without duplicates. No selectors: all series.
 */
export function seriesInRange(
  head: Head,
  selectors: readonly (readonly CompiledMatcher[])[],
  startMs: number,
  endMs: number,
): Uint32Array {
  if (head.minTime > endMs || head.maxTime < startMs) return none
  const { series } = knownSelections(head).find(selectors[0] ?? [], true)
  const one = new Uint32Array(series.length)
  let n = 0
  for (let i = 0; i < one.length; i++) if (overlaps(head, series[i]!, startMs, endMs)) one[n++] = series[i]!
  const first = one.subarray(0, n)
  if (selectors.length < 2) return first
  const picked = new Set(first)
  for (const matchers of selectors.slice(1)) {
    for (const series of selectSeries(head, matchers, null)) {
      if (!picked.has(series) && overlaps(head, series, startMs, endMs)) picked.add(series)
    }
  }
  return Uint32Array.from(picked).sort()
}

const none = new Uint32Array(0)

export function labelNames(
  head: Head,
  selectors: readonly (readonly CompiledMatcher[])[],
  startMs: number,
  endMs: number,
): Set<string> {
  const names = new Set<string>()
  if (head.minTime > endMs || head.maxTime < startMs) return names
  if (selectors.length === 0) {
    for (const name of head.pairs.names())
      if (head.pairs.pairsOf(name).some((pair) => head.postings.count(pair) > 0)) names.add(name)
    return names
  }
  const { pairs, labelLists } = head
  const isFound = new Uint8Array(pairs.nameCount)
  eachSeries(head, selectors, (series) => {
    // A series' list has its length, followed by the ids of its label pairs
    const page = labelLists.page(series)
    const start = labelLists.start(series)
    for (let at = start + page[start]!; at > start; at--) {
      const nameId = pairs.nameId(page[at]!)
      if (isFound[nameId] === 1) continue
      if (!overlaps(head, series, startMs, endMs)) break
      isFound[nameId] = 1
      names.add(pairs.name(page[at]!))
    }
  })
  return names
}

/** Visits the series of each selector, whatever their times, and possibly more than once. */
function eachSeries(
  head: Head,
  selectors: readonly (readonly CompiledMatcher[])[],
  visit: (series: number) => void,
): void {
  for (const matchers of selectors) {
    const { series } = knownSelections(head).find(matchers, true)
    for (let i = 0; i < series.length; i++) visit(series[i]!)
  }
}

/** @param onCount gets the number of values before their strings are made, and may throw. */
export function labelValues(
  head: Head,
  name: string,
  selectors: readonly (readonly CompiledMatcher[])[],
  startMs: number,
  endMs: number,
  onCount?: (values: number) => void,
): string[] {
  if (head.minTime > endMs || head.maxTime < startMs) return []
  const { pairs, postings } = head
  let found: number[] = []
  if (selectors.length === 0) found = pairs.pairsOf(name).filter((pair) => postings.count(pair) > 0)
  else {
    const nameId = pairs.findName(name)
    const isFound = new Uint8Array(pairs.count)
    eachSeries(head, selectors, (series) => {
      const pair = head.pairWithName(series, nameId)
      // The times of a series are looked at only if its value is new
      if (pair === -1 || isFound[pair] === 1 || !overlaps(head, series, startMs, endMs)) return
      isFound[pair] = 1
      found.push(pair)
    })
  }
  onCount?.(found.length)
  return found.map((pair) => pairs.value(pair))
}

/** Writes the series as JSON, at most `limit` of them (0 = all). @returns whether there were more. */
export function writeSeriesJson(
  head: Head,
  selectors: readonly (readonly CompiledMatcher[])[],
  { startMs, endMs, limit }: Readonly<{ startMs: number; endMs: number; limit: number }>,
  into: JsonBytes,
): boolean {
  const found = seriesInRange(head, selectors, startMs, endMs)
  const shown = limit > 0 ? Math.min(limit, found.length) : found.length
  into.byte(91)
  for (let i = 0; i < shown; i++) {
    if (i > 0) into.byte(44)
    if (found.length <= knownLabelsMax) into.labels(head.knownLabels.of(found[i]!))
    else head.writeLabelsJson(found[i]!, into)
  }
  into.byte(93)
  return shown < found.length
}
