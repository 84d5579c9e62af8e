// A cron expression, without a time zone. Its times are "wall times": the reading of a clock, as milliseconds of UTC.
import { Cron, CronPattern } from 'croner'
import { messageOf } from '../../base/errors.ts'
import { largest, smallest } from '../../base/extremes.ts'
import { failure, success, type Result } from '../../base/result.ts'
import { dayMs, minuteMs } from '../../base/time/units.ts'
import { quote } from '../labels.ts'
import { respell } from './spelling.ts'

/** The shortest and the longest time from one start to the next. */
export type Distances = Readonly<{ shortestMs: number; longestMs: number }>

const minutesPerDay = 24 * 60
/** For croner: only the five classic fields, and `isFixedTime` as `hasFixedTimes` describes it. */
const options = { mode: '5-part', fixedTimeRule: 'no-wildcard' } as const

export class CronExpression {
  readonly #pattern: CronPattern
  /** Day of the month, month and weekday. */
  readonly #dayFields: readonly string[]
  readonly #cron: Cron

  static parse(expression: string): Result<CronExpression> {
    const { value: pattern, problem } = parsePattern(expression)
    if (problem !== null) return failure(`cannot read ${quote(expression)}: ${problem}`)
    return success(new CronExpression(pattern))
  }

  private constructor(pattern: CronPattern) {
    this.#pattern = pattern
    // The pattern has replaced a name such as `@daily` by its fields
    this.#dayFields = this.#pattern.pattern.split(/\s+/).slice(2)
    this.#cron = openCron(this.#pattern.pattern)
  }

  /** Whether neither the minute nor the hour has `*` or a step. */
  get hasFixedTimes(): boolean {
    return this.#pattern.isFixedTime
  }

  /** The first start after a wall time; null if there is none. */
  after(wallMs: number): number | null {
    return this.#cron.nextRun(new Date(wallMs))?.getTime() ?? null
  }

  /** The shortest and longest gap between starts. The result depends neither on today's date nor on summer time. */
  distances(): Distances {
    const timesMs = this.#startsSinceMidnightMs()
    const firstToLastMs = timesMs.at(-1)! - timesMs[0]!
    const { shortestMs, longestMs } = dayDistances(this.#dayFields.join(' '))
    // The gaps within a day, and those from the last start of a day to the first start of the next day that matches
    const gapsMs = [...differences(timesMs), shortestMs - firstToLastMs, longestMs - firstToLastMs]
    return { shortestMs: smallest(gapsMs), longestMs: largest(gapsMs) }
  }

  /** Explains a common mistake: cron starts on the given days of the month, and also on the given weekdays. */
  warning(): string | null {
    const [day = '', , weekday = ''] = this.#dayFields
    // Only one of the fields counts if the other is a wildcard, and a leading `+` makes croner require both
    if ([day, weekday].some((field) => /^[*?+]/.test(field))) return null

    const week = weekOfMonthByDays.get(day)
    const isSingleWeekday = /^\w+$/.test(weekday)
    const advice =
      week !== undefined && isSingleWeekday
        ? `For one ${weekday} in a month, write * as the day and ${weekday}#${week} as the weekday`
        : 'For the first Sunday of a month, write * as the day and SUN#1 as the weekday'
    return `as in cron, it mutes on day ${day} of the month and also on every ${weekday}. ${advice}`
  }

  /** The starts within a day that matches, in order. */
  #startsSinceMidnightMs(): number[] {
    // The pattern has a 1 for each hour and minute that matches
    const { hour: hours, minute: minutes } = this.#pattern
    const isStart = (minuteOfDay: number): boolean =>
      hours[Math.floor(minuteOfDay / 60)] === 1 && minutes[minuteOfDay % 60] === 1
    const minutesOfDay = Array.from({ length: minutesPerDay }, (_, i) => i)
    return minutesOfDay.filter(isStart).map((minuteOfDay) => minuteOfDay * minuteMs)
  }
}

const weekOfMonthByDays = new Map(Object.entries({ '1-7': 1, '8-14': 2, '15-21': 3, '22-28': 4 }))

/** Colons are excluded, because the library would take an expression with a colon for a single date. */
const nameOrFiveFields = /^(@\w+|[^\s:]+(\s+[^\s:]+){4})$/

function parsePattern(expression: string): Result<CronPattern> {
  if (!nameOrFiveFields.test(expression))
    return failure('use minute, hour, day, month and weekday, such as "0 2 * * SUN"')
  try {
    return success(new CronPattern(expression, undefined, options))
  } catch (thrown) {
    const suggestion = respell(expression)
    if (isValid(suggestion)) return failure(`write ${quote(suggestion)}`)
    return failure(messageOf(thrown).replace(/^CronPattern: /, ''))
  }
}

function isValid(expression: string): boolean {
  try {
    return new CronPattern(expression, undefined, options).pattern !== ''
  } catch {
    return false
  }
}

function openCron(fields: string): Cron {
  // As in Vixie cron, both the day and the weekday must match if one of them starts with `*`, such as `*/2`
  const [, , day = '', , weekday = ''] = fields.split(/\s+/)
  return new Cron(fields, { ...options, utcOffset: 0, domAndDow: day.startsWith('*') || weekday.startsWith('*') })
}

/** The sampled days begin before a leap day, and cover more than a year even if every day matches. */
const sample = { startMs: Date.UTC(2028, 0, 1) - dayMs, days: 400 } as const
const dayDistancesCache = new Map<string, Distances>()
const cacheSizeMax = 1_000

/**
 * The distances between the days that match; Infinity if fewer than two do.
 * @param dayFields day of the month, month and weekday.
 */
function dayDistances(dayFields: string): Distances {
  const cached = dayDistancesCache.get(dayFields)
  if (cached !== undefined) return cached

  const days = openCron(`0 0 ${dayFields}`).nextRuns(sample.days, new Date(sample.startMs))
  const gapsMs = days.length < 2 ? [Infinity] : differences(days.map((day) => day.getTime()))
  const distances = { shortestMs: smallest(gapsMs), longestMs: largest(gapsMs) }
  if (dayDistancesCache.size >= cacheSizeMax) dayDistancesCache.clear()
  dayDistancesCache.set(dayFields, distances)
  return distances
}

const differences = (values: readonly number[]): number[] => values.slice(1).map((value, i) => value - values[i]!)
