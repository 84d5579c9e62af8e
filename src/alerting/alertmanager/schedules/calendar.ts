// Calculates the windows in which a recurring silence mutes, from its cron expression and its time zone. The cron
// library knows only the runtime's time zones, so it is given wall times (local clock readings, written as UTC), and
// the zone is applied here.
//
// When summer time begins, a start in the missing hour moves to the end of that hour. When it ends, a start in the
// repeated hour counts only the first time. Expressions with `*` or a step in the minute or hour follow the clock
// instead. Vixie cron runs jobs in the same way, so a window stays with its job.
import type { Timing } from '../../../../protocols/alertmanager/schedule.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { timeZone, type TimeZone } from '../../../core/base/time-zone.ts'
import { dayMs } from '../../../core/base/time/units.ts'
import { firstMomentAt, lastWallMs, momentsAt, offsetMs, shiftMsMax } from '../../../core/base/time/wall-time.ts'
import { zoneNameProblem } from '../../../core/base/time/zone-names.ts'
import { CronExpression } from '../../../core/model/cron/expression.ts'
import { printDuration } from '../../../core/model/duration.ts'
import { quote } from '../../../core/model/labels.ts'

/** A time range; `endMs` is exclusive. */
export type Window = Readonly<{ startMs: number; endMs: number }>

export class Calendar {
  readonly cron: CronExpression
  readonly #timing: Timing
  readonly #zone: TimeZone
  /** Windows may start only in this range, which comes from the schedule's first and last day. */
  readonly #bounds: Readonly<{ startMs: number; endMs: number }>

  /** @throws PromhiveError BAD_REQUEST */
  constructor(timing: Timing) {
    const { cron, timezone, firstDay, lastDay } = timing
    this.#timing = timing
    this.#zone =
      timeZone(timezone) ?? refuse(zoneNameProblem(timezone) ?? `cannot read the time zone ${quote(timezone)}`)
    const { value: expression, problem } = CronExpression.parse(cron)
    if (problem !== null) refuse(problem)
    this.cron = expression
    this.#bounds = {
      startMs: firstDay === null ? -Infinity : this.day(firstDay).startMs,
      endMs: lastDay === null ? Infinity : this.day(lastDay).endMs,
    }
  }

  /** The windows that are not over at this time, in order. */
  *windows(atMs: number): Generator<Window> {
    const { durationMs } = this.#timing
    let afterMs = Math.max(atMs - durationMs, this.#bounds.startMs - 1)
    for (;;) {
      const startMs = this.#startAfter(afterMs)
      if (startMs >= this.#bounds.endMs) return
      yield { startMs, endMs: startMs + durationMs }
      afterMs = startMs
    }
  }

  /** Null if no window starts at this time. */
  windowAt(startMs: number): Window | null {
    const [first] = this.#windowsFrom(startMs)
    return first?.startMs === startMs ? first : null
  }

  /**
   * The window that starts at this time, or else the nearest within `shiftMsMax`, because other time zone data may have
   * put it there. Null if there is none.
   */
  windowNear(startMs: number): Window | null {
    const exact = this.windowAt(startMs)
    if (exact !== null) return exact

    const distanceMs = (window: Window): number => Math.abs(window.startMs - startMs)
    let nearest: Window | null = null
    for (const window of this.#windowsFrom(startMs - shiftMsMax)) {
      if (window.startMs > startMs + shiftMsMax) break
      if (nearest === null || distanceMs(window) < distanceMs(nearest)) nearest = window
    }
    return nearest
  }

  /**
   * A day such as `2027-03-01` in the schedule's time zone. It begins after midnight if summer time begins then.
   * @throws PromhiveError BAD_REQUEST
   */
  day(text: string): Window {
    const midnightMs = parseDay(text)
    return { startMs: firstMomentAt(midnightMs, this.#zone), endMs: firstMomentAt(midnightMs + dayMs, this.#zone) }
  }

  /** The longest time between two windows, without the effects of summer time. */
  longestBreakMs(): number {
    return this.cron.distances().longestMs - this.#timing.durationMs
  }

  /**
   * For a new schedule. Refuses one that never mutes, that always mutes, whose windows overlap, or whose time zone
   * tzdata lacks.
   * @throws PromhiveError BAD_REQUEST
   */
  check(nowMs: number): void {
    const { timezone, durationMs } = this.#timing
    const zoneProblem = zoneNameProblem(timezone)
    if (zoneProblem !== null) refuse(zoneProblem)
    if (this.windows(nowMs).next().done === true) refuse('it has no window in the future')

    const { shortestMs, longestMs } = this.cron.distances()
    if (longestMs <= durationMs)
      refuse('it would mute without a break: add an ordinary silence, or leave breaks longer than the group_interval')
    if (shortestMs < durationMs)
      refuse(`its windows would overlap: the duration may be at most ${printDuration(shortestMs)}`)
  }

  /** The windows that start at this time or later. */
  #windowsFrom(startMs: number): Generator<Window> {
    return this.windows(startMs + this.#timing.durationMs - 1)
  }

  /** The first start after this time; Infinity if there is none. */
  #startAfter(afterMs: number): number {
    const zone = this.#zone
    // If the clocks are about to go back, earlier wall times will come again
    const lowestOffsetMs = Math.min(offsetMs(zone, afterMs), offsetMs(zone, afterMs + shiftMsMax))
    // The earliest start found so far that falls into the second pass of a repeated hour
    let repeatedMs = Infinity
    for (let wallMs = this.cron.after(afterMs + lowestOffsetMs); wallMs !== null; wallMs = this.cron.after(wallMs)) {
      const [firstMs, secondMs] = this.cron.hasFixedTimes ? [firstMomentAt(wallMs, zone)] : momentsAt(wallMs, zone)
      if (firstMs !== undefined && firstMs > afterMs) return Math.min(firstMs, repeatedMs)
      if (secondMs !== undefined && secondMs > afterMs) repeatedMs = Math.min(secondMs, repeatedMs)
      // An expression may have all its starts in missing hours
      if (wallMs >= lastWallMs) break
    }
    return repeatedMs
  }
}

function refuse(why: string): never {
  throw new PromhiveError('BAD_REQUEST', `invalid schedule: ${why}`)
}

/** Midnight of a day, as a wall time. */
function parseDay(day: string): number {
  // Only the years 2000 to 2199 are accepted
  const ms = /^2[01]\d\d-\d\d-\d\d$/.test(day) ? Date.parse(day) : NaN
  // `Date.parse` reads 30 February as a day in March
  if (Number.isNaN(ms) || !new Date(ms).toISOString().startsWith(day))
    refuse(`${quote(day)} is not a day such as 2027-03-01`)
  return ms
}
