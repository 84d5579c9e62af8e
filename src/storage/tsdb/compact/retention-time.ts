// The time by which retention judges the age of blocks. A server that starts with its clock far ahead looks like one
// that was stopped for long: there is a gap before its newest samples. So a gap counts only when it is followed by a
// day of samples, which leaves that long to correct the clock. Stored samples tell this, so a restart changes nothing.
//
//   samples  ━━━━━━━━━━━━━━━━━┥         gap of a day or more          ┝━━ less than a day ━━┥
//                             ▲ the time of retention                                       ▲ the clock
import { dayMs } from '../../../core/base/time/units.ts'

/** Shorter gaps are nights and repairs, and an error of a time zone does little harm. */
const gapMsMin = dayMs
export const confirmedAfterMs = dayMs

/** @param ranges the times that have samples, in any order. */
export function retentionTimeMs(
  ranges: readonly Readonly<{ minTime: number; maxTime: number }>[],
  nowMs: number,
): number {
  const newestFirst = ranges.filter(({ minTime }) => minTime <= nowMs).sort((a, b) => b.maxTime - a.maxTime)
  let timeMs = nowMs
  // Walks back from the present until it has passed enough time without a gap
  let reachedMs = nowMs
  let passedMs = 0
  for (const { minTime, maxTime } of newestFirst) {
    if (reachedMs - maxTime >= gapMsMin) {
      timeMs = maxTime
      reachedMs = maxTime
    }
    passedMs += Math.max(0, reachedMs - minTime)
    reachedMs = Math.min(reachedMs, minTime)
    if (passedMs >= confirmedAfterMs) break
  }
  return timeMs
}
