// Sets of times, as closed ranges. Arguments may be in any order and may overlap; results are sorted, and neither
// overlap nor adjoin each other.
import { overlap, without, type TimeRange } from './block-choice.ts'

export const allTime: TimeRange = { startMs: -Infinity, endMs: Infinity }

/** The times of a block's samples. */
export function rangeOf({ minTime, maxTime }: Readonly<{ minTime: number; maxTime: number }>): TimeRange {
  return { startMs: minTime, endMs: maxTime - 1 }
}

/** All times before this one. */
export function before(timeMs: number): TimeRange[] {
  return timeMs === -Infinity ? [] : [{ startMs: -Infinity, endMs: timeMs - 1 }]
}

export function union(ranges: readonly TimeRange[]): TimeRange[] {
  const joined: { startMs: number; endMs: number }[] = []
  for (const { startMs, endMs } of ranges.toSorted((a, b) => a.startMs - b.startMs)) {
    if (startMs > endMs) continue
    const last = joined.at(-1)
    if (last === undefined || startMs > last.endMs + 1) joined.push({ startMs, endMs })
    else last.endMs = Math.max(last.endMs, endMs)
  }
  return joined
}

export function intersection(a: readonly TimeRange[], b: readonly TimeRange[]): TimeRange[] {
  const others = union(b)
  return union(a).flatMap((range) => others.flatMap((other) => overlap(range, other) ?? []))
}

/** The times of `a` that are not in `b`. */
export function difference(a: readonly TimeRange[], b: readonly TimeRange[]): TimeRange[] {
  const others = union(b)
  return union(a).flatMap((range) => {
    const excluded = others.flatMap((other) => overlap(range, other) ?? [])
    return without(range, excluded)
  })
}

/** Whether `range` has a time in common with any of `ranges`. */
export function touches(ranges: readonly TimeRange[], range: TimeRange): boolean {
  return ranges.some((candidate) => overlap(candidate, range) !== null)
}
