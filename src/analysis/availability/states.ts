// The definition of availability: which state a target is in at each moment. Every figure comes from `statesOf`.
//
//   checks   1   1   0   0   0   1   1                   1   1   ✕             ✕: a staleness marker
//   window               ├───────────┤
//   state    up      down│maint. up          unknown     up      unknown
//                                    └───────┘
//                         a check holds until the next one, and for at most two of its intervals
//
// A check that cannot run stores a staleness marker in place of a result, so it is unknown too.
import { clamp, smallest } from '../../core/base/extremes.ts'
import type { HalfOpenRange } from '../../core/base/time/ranges.ts'
import { hourMs, minuteMs } from '../../core/base/time/units.ts'
import { wholeSeconds, type Runs } from '../../core/model/runs/sample-runs.ts'
import { appendSpan, type Span } from './spans.ts'

export type StatesInput = Readonly<{
  /** The samples of `probe_success` or `up`. */
  checks: Runs
  /** The recorded intervals in seconds, at the times of the checks. Prometheus records none. */
  intervals: Runs
  /** Only the checks in this range count, because at other times the series belongs to another target. */
  owned: HalfOpenRange
  /** The target's other series, of which one may continue this one, as after a rename. */
  others?: readonly OwnedChecks[]
  /** The maintenance windows that cover the target, sorted by start. */
  windows: readonly Window[]
}>
type OwnedChecks = Pick<StatesInput, 'checks' | 'intervals' | 'owned'>
type Window = Readonly<{ id: string; startMs: number; endMs: number }>

const heldIntervals = 2
/** A longer interval counts as this long, which bounds the samples that a moment depends on. */
const intervalMsMax = 6 * hourMs
/** The states of a range depend on the samples within this distance: a check that still holds, and two before it. */
export const marginMs = (heldIntervals + 2) * intervalMsMax
/** Prometheus' default, for a check whose interval is neither recorded nor evident. */
const assumedIntervalMs = minuteMs
/** Two distances that differ by at most this share are the same interval. */
const jitterShare = 0.1

export function statesOf({ checks, intervals, owned, others = [], windows }: StatesInput): Span[] {
  const spans: Span[] = []
  const hold = (startMs: number, endMs: number, state: Span['state']): void => {
    const last = spans.at(-1)
    const knownSinceMs = last?.endMs === startMs ? last.knownSinceMs : startMs
    appendSpan(spans, { startMs, endMs, state, maintenanceId: null, knownSinceMs })
  }
  const holdMsOf = (run: number, index: number): number => {
    const intervalMs = recordedMs(intervals, timeOf(checks, run, index)) ?? evidentIntervalMs(checks, run, index)
    return heldIntervals * Math.min(intervalMs, intervalMsMax)
  }

  for (let run = 0; run < checks.counts.length; run++) {
    const value = checks.values[run]!
    if (value !== 0 && value !== 1) continue
    const state = value === 1 ? 'up' : 'down'
    const last = countBefore(checks, run, owned.endMs) - 1
    let index = countBefore(checks, run, owned.startMs)

    // The fast path: the checks of a run are evenly spaced, so usually each holds until the next
    if (index < last) {
      const shortestHoldMs = Math.min(holdMsOf(run, index), holdMsOf(run, last - 1))
      if (distanceAfter(checks, run, index) <= shortestHoldMs) {
        hold(timeOf(checks, run, index), timeOf(checks, run, last), state)
        index = last
      }
    }
    for (; index <= last; index++) {
      const startMs = timeOf(checks, run, index)
      const holdMs = holdMsOf(run, index)
      const endMs = startMs + Math.min(distanceAfter(checks, run, index), holdMs)
      // A staleness marker ends a series before the one that continues it has its first check
      const isMarked = index === checks.counts[run]! - 1 && Number.isNaN(checks.values[run + 1])
      const handoverMs = isMarked ? handoverAfter({ checks, intervals, owned }, others, startMs, holdMs) : null
      hold(startMs, Math.max(endMs, handoverMs ?? endMs), state)
    }
  }
  return withMaintenance(spans, windows)
}

/** The time of the newest check in the range that has a result; null if there is none. */
export function lastCheckIn(checks: Runs, { startMs, endMs }: HalfOpenRange): number | null {
  const run = checks.values.findLastIndex((value, i) => !Number.isNaN(value) && checks.firstTimes[i]! < endMs)
  if (run < 0) return null
  const timeMs = timeOf(checks, run, countBefore(checks, run, endMs) - 1)
  return timeMs >= startMs ? timeMs : null
}

/** The time of the target's next check, if another series has it within the hold of either; otherwise null. */
function handoverAfter(
  own: OwnedChecks,
  others: readonly OwnedChecks[],
  timeMs: number,
  holdMs: number,
): number | null {
  const nextMs = smallest(others.map((other) => firstCheckAfter(other, timeMs)))
  if (nextMs >= firstCheckAfter(own, timeMs)) return null

  const { intervals } = others.find((other) => firstCheckAfter(other, timeMs) === nextMs)!
  const nextHoldMs = heldIntervals * Math.min(recordedMs(intervals, nextMs) ?? 0, intervalMsMax)
  return nextMs - timeMs <= Math.max(holdMs, nextHoldMs) ? nextMs : null
}

/** The time of the next check that has a result; Infinity if there is none. */
function firstCheckAfter({ checks, owned }: OwnedChecks, timeMs: number): number {
  const fromMs = Math.max(timeMs + 1, owned.startMs)
  let run = firstRunFrom(checks, fromMs)
  while (Number.isNaN(checks.values[run])) run++
  if (run === checks.values.length) return Infinity
  const checkMs = timeOf(checks, run, countBefore(checks, run, fromMs))
  return checkMs < owned.endMs ? checkMs : Infinity
}

/** The first run that does not end before the time; the number of runs if there is none. */
function firstRunFrom({ lastTimes }: Runs, timeMs: number): number {
  let low = 0
  for (let high = lastTimes.length; low < high;) {
    const middle = (low + high) >>> 1
    if (lastTimes[middle]! < timeMs) low = middle + 1
    else high = middle
  }
  return low
}

function timeOf({ firstTimes, lastTimes, counts }: Runs, run: number, index: number): number {
  const firstMs = firstTimes[run]!
  return index === 0 ? firstMs : firstMs + Math.round(((lastTimes[run]! - firstMs) * index) / (counts[run]! - 1))
}

/** The number of a run's checks before a time. */
function countBefore({ firstTimes, lastTimes, counts }: Runs, run: number, timeMs: number): number {
  const firstMs = firstTimes[run]!
  const lastMs = lastTimes[run]!
  if (timeMs <= firstMs) return 0
  if (timeMs > lastMs) return counts[run]!
  return Math.ceil(((timeMs - firstMs) * (counts[run]! - 1)) / (lastMs - firstMs))
}

/** The time from a sample to the next; Infinity if either does not exist. `index` may reach into other runs. */
function distanceAfter(checks: Runs, run: number, index: number): number {
  const { counts, firstTimes, lastTimes } = checks
  if (index < 0) return run === 0 ? Infinity : distanceAfter(checks, run - 1, index + counts[run - 1]!)

  const count = counts[run]!
  if (index < count - 1) return timeOf(checks, run, index + 1) - timeOf(checks, run, index)
  if (run === counts.length - 1) return Infinity
  return index === count - 1 ? firstTimes[run + 1]! - lastTimes[run]! : distanceAfter(checks, run + 1, index - count)
}

function recordedMs(intervals: Runs, timeMs: number): number | null {
  const { firstTimes, values } = intervals
  const run = firstRunFrom(intervals, timeMs)
  const isRecorded = run < values.length && firstTimes[run]! <= timeMs && values[run]! > 0
  return isRecorded ? Math.round(values[run]! * 1000) : null
}

/** The interval that the samples around a check show: a distance that occurs twice in a row. */
function evidentIntervalMs(checks: Runs, run: number, index: number): number {
  const distanceMs = (offset: number): number =>
    1000 * clamp(wholeSeconds(distanceAfter(checks, run, index + offset)), 1, Infinity)
  const afterMs = distanceMs(0)
  const beforeMs = distanceMs(-1)

  if (isSameInterval(afterMs, beforeMs) || isSameInterval(afterMs, distanceMs(1))) return afterMs
  return isSameInterval(beforeMs, distanceMs(-2)) ? beforeMs : Math.min(beforeMs, assumedIntervalMs)
}

function isSameInterval(aMs: number, bMs: number): boolean {
  const longerMs = Math.max(aMs, bMs)
  return longerMs <= intervalMsMax && Math.abs(aMs - bMs) <= jitterShare * longerMs
}

/** Turns the downtime within the windows into maintenance. Of windows that overlap, the earlier one counts. */
function withMaintenance(spans: Span[], windows: readonly Window[]): Span[] {
  if (windows.length === 0) return spans

  const divided: Span[] = []
  let next = 0
  for (const span of spans) {
    let { startMs } = span
    while (span.state === 'down' && startMs < span.endMs) {
      while (next < windows.length && windows[next]!.endMs <= startMs) next++
      const window = windows[next]
      if (window === undefined || window.startMs >= span.endMs) break

      const fromMs = Math.max(startMs, window.startMs)
      const endMs = Math.min(span.endMs, window.endMs)
      appendSpan(divided, { ...span, startMs, endMs: fromMs })
      appendSpan(divided, { ...span, startMs: fromMs, endMs, state: 'maintenance', maintenanceId: window.id })
      startMs = endMs
    }
    appendSpan(divided, { ...span, startMs })
  }
  return divided
}
