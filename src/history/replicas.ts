// Merges the samples that two replicas have of one series: takes those of the preferred one, and fills its gaps from the other.
//
//   preferred  ● ● ● ●           ● ● ●
//   other       ○ ○ ○ ○ ○ ○ ○ ○ ○ ○ ○ ○
//   merged     ● ● ● ●  ○ ○ ○ ○  ● ● ●
//
// Thanos' penalty algorithm (pkg/dedup/iter.go) is not used. It skips two intervals at each switch, which empties short ranges, and after a
// gap of both replicas it ignores one of them for twice as long as that gap.
import { isStaleAt } from '../model/staleness.ts'
import type { SampleColumns } from '../model/samples.ts'
import type { TimeRange } from './cover.ts'
import { beforeWindow, type Points } from './points.ts'

/** Consecutive samples [from, to) of one replica. */
export type Run = Readonly<{ replica: Points; from: number; to: number }>

/** A distance of more than this many scrape intervals is a gap. */
const gapIntervals = 1.5
/** A range may begin or end this many intervals away from the nearest sample, although none is missing. */
const edgeIntervals = 1.1
/** Assumed for a series with a single sample. */
const intervalMsDefault = 60_000
/** A downsampled window is taken from the other replica if that has this many more samples in it. Scrape offsets account for one. */
const surplusMin = 2

/** Whether raw samples cover a range at a steady interval, so that no other replica needs to be decoded. */
export function isGapless({ columns, resolutions }: Points, { startMs, endMs }: TimeRange): boolean {
  const { times, values, length } = columns
  if (resolutions !== null || length < 2) return false
  let [shortest, longest] = [Infinity, 0]
  for (let i = 1; i < length; i++) {
    const distance = times[i]! - times[i - 1]!
    if (distance < shortest) shortest = distance
    if (distance > longest) longest = distance
    if (values[i] !== values[i]) return false
  }
  const edgeMs = Math.max(times[0]! - startMs, endMs - times[length - 1]!)
  return values[0] === values[0] && longest <= shortest * gapIntervals && edgeMs <= shortest * edgeIntervals
}

/** The samples of the merged series, in the order of time. @param range the time that was read of both. */
export function chooseRuns(preferred: Points, other: Points, range: TimeRange): Run[] {
  const { times, length } = preferred.columns
  if (length === 0) return [{ replica: other, from: 0, to: other.columns.length }]
  const isThin = thinWindows(preferred, other)
  const runs: Run[] = []
  const take = (replica: Points, from: number, to: number): void => void (from < to && runs.push({ replica, from, to }))
  const others = other.columns
  let runStart = 0
  let previous = -1
  let next = 0
  for (let i = 0; i <= length; i++) {
    if (i < length && (isStale(preferred.columns, i) || isThin?.[i] === 1)) continue
    const afterMs = previous < 0 ? -Infinity : times[previous]!
    const nextMs = i < length ? times[i]! : Infinity
    const resolutionMs = i < length ? (preferred.resolutions?.[i] ?? 0) : 0
    const beforeMs = resolutionMs > 0 ? beforeWindow(nextMs, resolutionMs) : nextMs
    let from = -1
    let to = -1
    for (; next < others.length && others.times[next]! < nextMs; next++) {
      if (!fillsGap(other, next, afterMs, beforeMs, range)) continue
      if (from < 0) from = next
      to = next + 1
    }
    if (from >= 0) {
      // A staleness marker stays if the other replica does not continue the series at once
      const marker = previous + 1
      const isEnded = marker < i && isStale(preferred.columns, marker) && times[marker]! + intervalAt(others, from) < others.times[from]!
      take(preferred, runStart, isEnded ? marker + 1 : marker)
      take(other, from, to)
      runStart = i
    }
    previous = i
  }
  take(preferred, runStart, length)
  return runs
}

/** Whether a sample belongs between two times, between which the preferred replica has none. */
function fillsGap({ columns, resolutions }: Points, index: number, afterMs: number, beforeMs: number, range: TimeRange): boolean {
  const timeMs = columns.times[index]!
  if (timeMs <= afterMs) return false
  const resolutionMs = resolutions === null ? 0 : resolutions[index]!
  if (resolutionMs > 0) {
    const middleMs = (beforeWindow(timeMs, resolutionMs) + timeMs) / 2
    return middleMs > afterMs && middleMs < beforeMs
  }
  const intervalMs = intervalAt(columns, index)
  const marginMs = intervalMs * (gapIntervals - edgeIntervals)
  const gapMs = Math.min(beforeMs, range.endMs + marginMs) - Math.max(afterMs, range.startMs - marginMs)
  return gapMs > intervalMs * gapIntervals && timeMs > afterMs + intervalMs / 2 && timeMs <= beforeMs - intervalMs / 2
}

/** The scrape interval around a sample: the median of three distances, so that neither a gap nor an early staleness marker counts. */
export function intervalAt({ times, length }: SampleColumns, index: number): number {
  if (length < 2) return intervalMsDefault
  if (length < 4) return Math.min(times[1]! - times[0]!, times[length - 1]! - times[length - 2]!)
  const i = Math.max(0, Math.min(index - 1, length - 4))
  const a = times[i + 1]! - times[i]!
  const b = times[i + 2]! - times[i + 1]!
  const c = times[i + 3]! - times[i + 2]!
  return Math.max(Math.min(a, b), Math.min(Math.max(a, b), c))
}

/** Marks the samples in downsampled windows of which the other replica has more, because the preferred one was down for a part of them. */
function thinWindows(preferred: Points, other: Points): Uint8Array | null {
  if (preferred.resolutions === null && other.resolutions === null) return null
  const isThin = new Uint8Array(preferred.columns.length)
  for (const { columns, resolutions } of [preferred, other]) {
    if (resolutions === null) continue
    const [own, theirs] = [new WindowCounter(preferred), new WindowCounter(other)]
    for (let i = 0; i < columns.length; i++) {
      const resolutionMs = resolutions[i]!
      if (resolutionMs === 0) continue
      const afterMs = beforeWindow(columns.times[i]!, resolutionMs)
      if (theirs.count(afterMs, resolutionMs) - own.count(afterMs, resolutionMs) >= surplusMin) isThin.fill(1, own.from, own.to)
    }
  }
  return isThin
}

/** Counts the scraped samples in windows, from the first to the last. */
class WindowCounter {
  /** The points in the last window. */
  from = 0
  to = 0
  readonly #points: Points

  constructor(points: Points) {
    this.#points = points
  }

  /** NaN if a point in the window stands for a longer time. */
  count(afterMs: number, resolutionMs: number): number {
    const { columns, resolutions } = this.#points
    const { times, weights, length } = columns
    while (this.from < length && times[this.from]! <= afterMs) this.from++
    let samples = 0
    for (this.to = this.from; this.to < length && times[this.to]! <= afterMs + resolutionMs; this.to++)
      samples += (resolutions?.[this.to] ?? 0) > resolutionMs ? NaN : (weights?.[this.to] ?? 1)
    return samples
  }
}

function isStale({ values, bits }: SampleColumns, index: number): boolean {
  return values[index] !== values[index] && isStaleAt(bits, index)
}
