// Finds the series of the head that match a selector. Matchers that require some pairs are resolved by intersecting
// these lists, the shortest first. Negative matchers, and those that an absent label passes, are then tested on each
// remaining series.
import type { CompiledMatcher } from '../../../core/model/matching.ts'
import type { Head } from './head.ts'
import { intersect } from './postings.ts'

/** For `selectSeries`, in place of a choice of shards. */
export const allShards = null

/** What the head returns for an unknown label name or pair. */
const notFound = -1
const noSeries = new Uint32Array(0)
/** Testing the labels of a series costs about as much as joining this many entries of posting lists. */
const entriesPerSeries = 8

/** A matcher that is tested for each series. */
type SeriesTest = Readonly<{
  name: string
  /** Has a 1 at the id of each pair that passes. */
  passes: Uint8Array
  passesWithoutLabel: boolean
}>
/** Pairs of which a series must have one, and the total length of their posting lists. */
type Requirement = Readonly<{ pairs: readonly number[]; count: number }>

/**
 * The series that pass all matchers, ascending, as a new list.
 * A matcher may pause the query, and series may be added meanwhile. So all values are tested before any series or
 * posting list is read. A new series may be left out. A removal must abort the call (read-view.ts).
 * @param shards has a 1 at the index of each shard whose series are wanted; null: all.
 */
export function selectSeries(head: Head, matchers: readonly CompiledMatcher[], shards: Uint8Array | null): Uint32Array {
  const required: (readonly number[])[] = []
  const tests: SeriesTest[] = []
  for (const matcher of matchers) {
    if (matcher.isAllMatch) continue
    if (!matcher.isEmptyMatch && head.pairs.findName(matcher.name) === notFound) return noSeries
    if (matcher.isEmptyMatch || matcher.isNegative) tests.push(seriesTest(head, matcher))
    else required.push(passingPairs(head, matcher))
  }
  return applyRequirements(head, required, tests, shards)
}

/** The series that have all these label pairs, ascending. */
export function seriesWithPairs(head: Head, pairs: readonly number[]): Uint32Array {
  const required = pairs.map((pair) => [pair])
  return applyRequirements(head, required, [], allShards)
}

function seriesTest({ pairs }: Head, matcher: CompiledMatcher): SeriesTest {
  const pairsWithName = pairs.pairsOf(matcher.name)
  const count = pairsWithName.length
  const passes = new Uint8Array(count === 0 ? 0 : pairs.count)
  for (let i = 0; i < count; i++) {
    if (matcher.matches(pairs.value(pairsWithName[i]!))) passes[pairsWithName[i]!] = 1
  }
  return { name: matcher.name, passes, passesWithoutLabel: matcher.isEmptyMatch }
}

/** The series that have a pair of each required list, and pass the tests. It has no matchers, so it cannot pause. */
function applyRequirements(
  head: Head,
  required: readonly (readonly number[])[],
  allTests: readonly SeriesTest[],
  shards: Uint8Array | null,
): Uint32Array {
  const tests = allTests
    .map(({ name, passes, passesWithoutLabel }) => ({ nameId: head.pairs.findName(name), passes, passesWithoutLabel }))
    .filter(({ nameId }) => nameId !== notFound)

  const bySize = required.map((pairs) => ({
    pairs,
    count: pairs.reduce((sum, pair) => sum + head.postings.count(pair), 0),
  }))
  bySize.sort((a, b) => a.count - b.count)
  let found: Uint32Array
  const shortest = bySize[0]
  if (shortest === undefined) found = allSeries(head)
  else {
    found = union(head, shortest.pairs, shortest.count)
    for (let k = 1; k < bySize.length && found.length > 0; k++) found = narrow(head, found, bySize[k]!)
  }

  if (shards === null && tests.length === 0) return found

  // Keeps, in place, the series that are in a wanted shard and pass all tests
  let n = 0
  outer: for (let i = 0; i < found.length; i++) {
    const series = found[i]!
    if (shards !== null && shards[head.shards[series]!] !== 1) continue
    for (const test of tests) {
      const pair = head.pairWithName(series, test.nameId)
      const passes = pair === notFound ? test.passesWithoutLabel : test.passes[pair] === 1
      if (!passes) continue outer
    }
    found[n++] = series
  }
  return found.subarray(0, n)
}

function passingPairs(head: Head, matcher: CompiledMatcher): readonly number[] {
  const { pairs } = head
  // The matcher names a finite set of values, so these are looked up instead of testing all
  if (matcher.setMatches !== null) {
    const out: number[] = []
    for (const value of matcher.setMatches) {
      // An empty value is never stored
      if (value === '') continue
      const pair = pairs.find(matcher.name, value)
      if (pair !== notFound) out.push(pair)
    }
    return out
  }
  const { prefix } = matcher
  return pairs.pairsOf(matcher.name).filter((pair) => {
    if (head.postings.count(pair) === 0) return false
    const value = pairs.value(pair)
    return value.startsWith(prefix) && matcher.matches(value)
  })
}

/**
 * All series that have one of these pairs, as a copy. The pairs have the same name, so no series is in two of the
 * lists.
 */
function union(head: Head, pairs: readonly number[], count: number): Uint32Array {
  const out = new Uint32Array(count)
  let n = 0
  for (const pair of pairs) {
    const list = head.postings.list(pair)
    out.set(list, n)
    n += list.length
  }
  if (pairs.length > 1) out.sort()
  return out
}

/** Keeps, in place, the series that have one of the required pairs. */
function narrow(head: Head, found: Uint32Array, required: Requirement): Uint32Array {
  const hasOneList = required.pairs.length === 1
  if (hasOneList || required.count <= found.length * entriesPerSeries) {
    const postings = hasOneList ? head.postings.list(required.pairs[0]!) : union(head, required.pairs, required.count)
    const commonCount = intersect(found, postings, found)
    return found.subarray(0, commonCount)
  }

  // The posting lists are far longer than `found`, so it is faster to test the labels of each series
  const wanted = new Set(required.pairs)
  let n = 0
  for (let i = 0; i < found.length; i++) {
    const pairs = head.pairsOf(found[i]!)
    for (let k = 0; k < pairs.length; k++) {
      if (wanted.has(pairs[k]!)) {
        found[n++] = found[i]!
        break
      }
    }
  }
  return found.subarray(0, n)
}

function allSeries(head: Head): Uint32Array {
  const out = new Uint32Array(head.live)
  let n = 0
  for (let series = 0; series < head.count; series++) if (head.alive[series] === 1) out[n++] = series
  return out
}
