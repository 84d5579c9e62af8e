// Finds the next run that a cron job must report. Schedulers disagree about the times that a change of the clocks skips
// or repeats, so only runs that all of them start are required:
//
//   02:30 on the day when     Vixie cron, cronie    others          required
//   02:00 becomes 03:00       runs at 03:00         does not run    no
//   03:00 becomes 02:00       runs the first time   may run twice   the first time
import { localOffsetMinutes, timeZone, type TimeZone } from '../../core/base/time-zone.ts'
import { dayMs, hourMs, minuteMs } from '../../core/base/time/units.ts'
import { firstMomentAt, lastWallMs, momentsAt, offsetMs } from '../../core/base/time/wall-time.ts'
import type { CronExpression } from '../../core/model/cron/expression.ts'
import { expressionOf, type CronTiming } from './cron-timing.ts'

/** The clock of a job's machine may be ahead by this much, but at most by a fifth of the time between two runs. */
const earlyMsMax = 2 * minuteMs
/** An interval does not say when a run starts. A report is taken for that of a run that began at most this long ago. */
const runMsMax = hourMs

const serverZone: TimeZone = (ms) => ({ seconds: localOffsetMinutes(ms) * 60, name: '' })

const zoneOf = ({ timezone }: CronTiming): TimeZone =>
  timezone === '' ? serverZone : (timeZone(timezone) ?? serverZone)

/** When the run is due that follows a report at this time; Infinity if there is none. */
export function nextDueMs(timing: CronTiming, reportMs: number): number {
  const zone = zoneOf(timing)
  if (timing.kind === 'interval') return endOfIntervalMs(timing.everyMs, zone, reportMs)

  const expression = expressionOf(timing)
  return nextStartMs(expression, zone, reportMs + earlyMs(expression.distances().shortestMs))
}

/** When the last run before `beforeMs` was due, if none has reported since the one at `dueMs`, which is earlier. */
export function lastDueMs(timing: CronTiming, dueMs: number, beforeMs: number): number {
  if (timing.kind === 'interval') return dueMs + (Math.ceil((beforeMs - dueMs) / timing.everyMs) - 1) * timing.everyMs

  // A binary search, because a job may have missed any number of runs
  const expression = expressionOf(timing)
  const zone = zoneOf(timing)
  let lastMs = dueMs
  for (let endMs = beforeMs; nextStartMs(expression, zone, lastMs) < beforeMs;) {
    const middleMs = Math.floor((lastMs + endMs) / 2)
    const startMs = nextStartMs(expression, zone, middleMs)
    if (startMs < beforeMs) lastMs = startMs
    else endMs = middleMs
  }
  return lastMs
}

/** From when a report belongs to the run after the one that was due at `dueMs`. */
export function nextRunFromMs(timing: CronTiming, graceMs: number, dueMs: number): number {
  // An interval is measured between reports, so a run that is quicker than the last one reports early
  const aheadMs = timing.kind === 'interval' ? graceMs : earlyMs(expressionOf(timing).distances().shortestMs)
  return nextDueMs(timing, dueMs) - aheadMs
}

/** How long before the start of a run a report counts for that run. */
const earlyMs = (gapMs: number): number => Math.min(Math.floor(gapMs / 5), earlyMsMax)

function nextStartMs(expression: CronExpression, zone: TimeZone, afterMs: number): number {
  let wallMs = expression.after(afterMs + offsetMs(zone, afterMs))
  while (wallMs !== null && wallMs < lastWallMs) {
    const [startMs] = momentsAt(wallMs, zone)
    if (startMs !== undefined && startMs > afterMs) return startMs
    wallMs = expression.after(wallMs)
  }
  return Infinity
}

/** The job may follow the clocks, as cron does, or the time that has passed, as a loop does. The later one applies. */
function endOfIntervalMs(everyMs: number, zone: TimeZone, reportMs: number): number {
  const usualMs = reportMs + everyMs
  // The clocks may have gone back since the start of the last run, which is before its report
  const earliestStartMs = reportMs - Math.min(everyMs, dayMs)
  const offsetBeforeMs = Math.max(offsetMs(zone, earliestStartMs), offsetMs(zone, reportMs))
  const repeatedMs = Math.max(0, offsetBeforeMs - offsetMs(zone, usualMs + earlyMs(everyMs)))
  return Math.max(usualMs + repeatedMs, afterSkippedRunsMs(everyMs, zone, reportMs))
}

/** When the next report is due if the clocks go forward over the next runs; -Infinity if they do not. */
function afterSkippedRunsMs(everyMs: number, zone: TimeZone, reportMs: number): number {
  const dueWallMs = reportMs + offsetMs(zone, reportMs) + everyMs
  // Clocks skip at least half an hour, so if that overlaps the possible starts of the run, it contains one of these
  const runMs = Math.min(everyMs, runMsMax)
  const startWallTimesMs = [earlyMs(everyMs), 0, -Math.floor(runMs / 2), -runMs].map((ms) => dueWallMs + ms)
  const skippedWallMs = startWallTimesMs.find((wallMs) => momentsAt(wallMs, zone).length === 0)
  if (skippedWallMs === undefined) return -Infinity

  const changeMs = firstMomentAt(skippedWallMs, zone)
  const offsetAfterMs = offsetMs(zone, changeMs)
  const skippedRuns = Math.ceil((changeMs + offsetAfterMs - skippedWallMs) / everyMs)
  return dueWallMs + skippedRuns * everyMs - offsetAfterMs
}
