// Calculates the windows of a schedule from its cron expression. This file is loaded with the first schedule, because
// the cron library and the runtime's tables of time zones take memory.
//
// When summer time begins, a start in the missing hour moves to the end of that hour. When it ends, a start in the
// repeated hour counts only the first time. Expressions with `*` or a step in the minute or hour follow the clock
// instead. Vixie cron runs jobs in the same way, so a window stays with its job.
import { Cron } from 'croner'
import type { Timing } from '../../../../protocols/alertmanager/schedule.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { smallest } from '../../../core/base/extremes.ts'
import { timeZone } from '../../../core/base/time-zone.ts'
import { printDuration } from '../../../core/model/duration.ts'
import { quote } from '../../../core/model/labels.ts'

/** Half-open. */
export type Window = Readonly<{ startMs: number; endMs: number }>

const dayMs = 86_400_000
/** How many windows are searched for an overlap and for a break. */
const checkedWindows = 100
const cronOptions = { mode: '5-part', fixedTimeRule: 'no-wildcard' } as const

function refuse(why: string): never {
  throw new PromhiveError('BAD_REQUEST', `invalid schedule: ${why}`)
}

export class Calendar {
  readonly #timing: Timing
  readonly #cron: Cron
  /** No window starts before the first, or at or after the second. */
  readonly #bounds: Readonly<{ startMs: number; endMs: number }>

  /** @throws PromhiveError BAD_REQUEST */
  constructor(timing: Timing) {
    const { cron, timezone, firstDay, lastDay } = timing
    if (timeZone(timezone) === null) refuse(`unknown time zone ${quote(timezone)}: use a name such as Europe/Berlin`)
    this.#timing = timing
    this.#cron = parseCron(cron, timezone)
    this.#bounds = {
      startMs: firstDay === null ? -Infinity : firstMomentOf(parseDay(firstDay), timezone),
      endMs: lastDay === null ? Infinity : firstMomentOf(parseDay(lastDay) + dayMs, timezone),
    }
  }

  /** The windows that are not over at this time, in order. */
  *windows(atMs: number): Generator<Window> {
    const { durationMs } = this.#timing
    let afterMs = Math.max(atMs - durationMs, this.#bounds.startMs - 1)
    for (;;) {
      const startMs = this.#cron.nextRun(new Date(afterMs))?.getTime()
      if (startMs === undefined || startMs >= this.#bounds.endMs) return
      yield { startMs, endMs: startMs + durationMs }
      afterMs = startMs
    }
  }

  /** Null if no window starts at this time. */
  windowAt(startMs: number): Window | null {
    const [first] = this.windows(startMs + this.#timing.durationMs - 1)
    return first?.startMs === startMs ? first : null
  }

  /**
   * Refuses a schedule that never mutes, that always mutes, or whose windows overlap.
   * @throws PromhiveError BAD_REQUEST
   */
  check(nowMs: number): void {
    const { cron, durationMs } = this.#timing
    if (this.windows(nowMs).next().done === true) refuse('it has no window in the future')

    // In UTC, or the extra hour at the end of summer time would count as a break
    const starts = parseCron(cron, 'UTC').nextRuns(checkedWindows, new Date(nowMs))
    const distancesMs = starts.slice(1).map((start, i) => start.getTime() - starts[i]!.getTime())
    if (distancesMs.every((distanceMs) => distanceMs <= durationMs))
      refuse('it would mute without a break: shorten the duration, or add an ordinary silence')

    const shortestMs = smallest(distancesMs)
    if (shortestMs < durationMs)
      refuse(`its windows would overlap: the duration may be at most ${printDuration(shortestMs)}`)
  }
}

function parseCron(expression: string, timezone: string): Cron {
  const fields = 'use minute, hour, day, month and weekday, such as "0 2 * * SUN"'
  // The library would take an expression with a colon for a single date
  if (!/^(@\w+|[^\s:]+(\s+[^\s:]+){4})$/.test(expression)) refuse(`cannot read ${quote(expression)}: ${fields}`)
  // As in Vixie cron, both the day and the weekday must match if one of them starts with `*`, such as `*/2`
  const [, , day = '', , weekday = ''] = expression.split(/\s+/)
  const domAndDow = day.startsWith('*') || weekday.startsWith('*')
  // An offset needs no tables of time zones
  const zone = timezone === 'UTC' ? { utcOffset: 0 } : { timezone }
  try {
    return new Cron(expression, { ...cronOptions, ...zone, domAndDow })
  } catch (thrown) {
    return refuse(`cannot read ${quote(expression)}: ${messageOf(thrown).replace(/^CronPattern: /, '')}`)
  }
}

/** Midnight of a day in UTC. */
function parseDay(day: string): number {
  const ms = /^2[01]\d\d-\d\d-\d\d$/.test(day) ? Date.parse(day) : NaN
  // `Date.parse` reads 30 February as a day in March
  if (Number.isNaN(ms) || !new Date(ms).toISOString().startsWith(day))
    refuse(`${quote(day)} is not a day such as 2027-03-01`)
  return ms
}

/** When a day begins in a time zone. That is after midnight where summer time begins at midnight. */
function firstMomentOf(utcMidnightMs: number, timezone: string): number {
  const offsetMsAt = (ms: number): number => timeZone(timezone)!(ms).seconds * 1000
  const candidates = [-dayMs, dayMs].map((awayMs) => utcMidnightMs - offsetMsAt(utcMidnightMs + awayMs))
  return smallest(candidates.filter((ms) => ms + offsetMsAt(ms) >= utcMidnightMs))
}
