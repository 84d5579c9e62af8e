// How series are divided into groups, and what is measured of a group in one block or head.
//
// The groups serve estimates of disk space, such as the forecast of retention.
import type { Rng } from '../../../core/base/rng.ts'
import type { Matcher } from '../../../core/model/matcher.ts'

export type Grouping =
  /** A group's key is the metric's name. */
  | Readonly<{ kind: 'metric' }>
  /**
   * A series belongs to the first selector that it matches, and an empty selector matches all. A group's key is the
   * selector's index. Series without a match have the index after the last.
   */
  | Readonly<{ kind: 'firstMatch'; selectors: readonly (readonly Matcher[])[] }>

/** A head can also be divided by job. A group's key is then the job's name, or '' for the series without one. */
export type HeadGrouping = Grouping | Readonly<{ kind: 'job' }>

export type GroupKey = string | number

export type GroupOptions = Readonly<{
  grouping: Grouping
  /** Only series that pass these matchers are counted; empty for all series. */
  scope: readonly Matcher[]
  /** Roughly how many series are read. Each group gets its share of them, but at least a few. */
  measuredMax: number
  /** How many series of each group are also encoded, to estimate `denseBytes`. */
  encodedMax: number
}>

export type HeadGroupOptions = Omit<GroupOptions, 'grouping'> & Readonly<{ grouping: HeadGrouping }>

/** The number of series is exact. The other figures are projected from the series that were read. */
export type GroupPart = Readonly<{
  series: number
  samples: number
  /** With the index. For a head, what its samples will take in a block. */
  bytes: number
  /** The part of `bytes` that the next block repeats, and that merging saves: the labels of series that go on. */
  repeatedBytes: number
  /** `bytes` in the dense encoding, Promhive's own smaller one for floats; null if no series was encoded. */
  denseBytes: number | null
  /** The time of the oldest sample among the series that were read. */
  oldestMs: number
}>

/** A flood of metric names must not exhaust the memory. Further groups are left out. */
export const groupsMax = 50_000

/**
 * The fewest series that are read per group. A metric needs few: its series are much alike, and there are thousands of
 * metrics. A selector's series differ widely, and a few of them may take most of its bytes.
 */
const measuredMin = { metric: 3, job: 10, firstMatch: 100 } as const

/**
 * Divides series by the first selector that matches. Leaves out groups without series.
 * @param select returns the ascending series that pass the matchers.
 */
export function* firstMatches(
  selectors: readonly (readonly Matcher[])[],
  allSeries: Uint32Array,
  select: (matchers: readonly Matcher[]) => Uint32Array,
): Iterable<[GroupKey, Uint32Array]> {
  let unmatched = allSeries
  // This last selector takes the series that no other one matches
  const matchAll: readonly Matcher[] = []
  for (const [index, matchers] of [...selectors, matchAll].entries()) {
    if (unmatched.length === 0) return
    const matching = matchers.length === 0 ? unmatched : select(matchers)
    const { inside, outside } = partition(unmatched, matching)
    unmatched = outside
    if (inside.length > 0) yield [index, inside]
  }
}

/** Divides `series` by whether they are among `others`. Both are ascending. */
function partition(series: Uint32Array, others: Uint32Array): Readonly<{ inside: Uint32Array; outside: Uint32Array }> {
  const inside = new Uint32Array(Math.min(series.length, others.length))
  const outside = new Uint32Array(series.length)
  let insideCount = 0
  let outsideCount = 0
  let otherIndex = 0
  for (const candidate of series) {
    while (otherIndex < others.length && others[otherIndex]! < candidate) otherIndex++
    if (others[otherIndex] === candidate) inside[insideCount++] = candidate
    else outside[outsideCount++] = candidate
  }
  return { inside: inside.subarray(0, insideCount), outside: outside.subarray(0, outsideCount) }
}

/** The intersection of two ascending lists. Searches `allSeries` for each of the `series`. */
export function intersectBySearch(allSeries: Uint32Array, series: Uint32Array): Uint32Array {
  let low = 0
  return series.filter((candidate) => {
    for (let high = allSeries.length; low < high;) {
      const middle = (low + high) >>> 1
      if (allSeries[middle]! < candidate) low = middle + 1
      else high = middle
    }
    return allSeries[low] === candidate
  })
}

/**
 * Draws the series of a group that are read: one from each of equal stretches, so that all its parts are represented.
 * @param total the number of series in all groups.
 */
export function drawSeries(group: Uint32Array, total: number, options: HeadGroupOptions, rng: Rng): number[] {
  const share = Math.ceil((options.measuredMax * group.length) / total)
  const count = Math.min(group.length, Math.max(measuredMin[options.grouping.kind], share))
  const stride = group.length / count
  return Array.from({ length: count }, (_, stretch) => {
    const index = Math.floor((stretch + rng.next()) * stride)
    return group[index]!
  })
}
