// A cron expression, without a time zone. Its times are "wall times": the reading of a clock, as milliseconds of UTC.
import { Cron, CronPattern } from 'croner'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { largest, smallest } from '../../../core/base/extremes.ts'
import { quote } from '../../../core/model/labels.ts'
import { respelled } from './cron-spelling.ts'

/** The shortest and the longest time from one start to the next. */
export type Distances = Readonly<{ shortestMs: number; longestMs: number }>

const minuteMs = 60_000
const dayMs = 86_400_000
const options = { mode: '5-part', fixedTimeRule: 'no-wildcard' } as const

export function refuse(why: string): never {
  throw new PromhiveError('BAD_REQUEST', `invalid schedule: ${why}`)
}

export class CronExpression {
  readonly #pattern: CronPattern
  /** Day of the month, month and weekday. */
  readonly #dayFields: readonly string[]
  readonly #cron: Cron

  /** @throws PromhiveError BAD_REQUEST */
  constructor(expression: string) {
    this.#pattern = parsePattern(expression)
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
    const { hour: hours, minute: minutes } = this.#pattern
    // The starts within a day, as times since midnight. The pattern has a 1 for each hour and minute that matches.
    const timesMs = Array.from({ length: 24 * 60 }, (_, i) => i)
      .filter((i) => hours[Math.floor(i / 60)] === 1 && minutes[i % 60] === 1)
      .map((i) => i * minuteMs)
    const firstToLastMs = timesMs.at(-1)! - timesMs[0]!
    const { shortestMs, longestMs } = dayDistances(this.#dayFields.join(' '))
    // The gaps within a day, and those from the last start of a day to the first start of the next day that matches
    const allMs = [...differences(timesMs), shortestMs - firstToLastMs, longestMs - firstToLastMs]
    return { shortestMs: smallest(allMs), longestMs: largest(allMs) }
  }

  /** Explains a common mistake: cron starts on the given days of the month, and also on the given weekdays. */
  warning(): string | null {
    const [day = '', , weekday = ''] = this.#dayFields
    if ([day, weekday].some((field) => /^[*?+]/.test(field))) return null

    // The week of the month that the days describe, from 1; 0 if they are no such week
    const week = ['1-7', '8-14', '15-21', '22-28'].indexOf(day) + 1
    const advice =
      week > 0 && /^\w+$/.test(weekday)
        ? `For one ${weekday} in a month, write * as the day and ${weekday}#${week} as the weekday`
        : 'For the first Sunday of a month, write * as the day and SUN#1 as the weekday'
    return `as in cron, it mutes on day ${day} of the month and also on every ${weekday}. ${advice}`
  }
}

function parsePattern(expression: string): CronPattern {
  const cannotRead = (why: string): never => refuse(`cannot read ${quote(expression)}: ${why}`)
  // The library would take an expression with a colon for a single date
  if (!/^(@\w+|[^\s:]+(\s+[^\s:]+){4})$/.test(expression))
    cannotRead('use minute, hour, day, month and weekday, such as "0 2 * * SUN"')
  try {
    return new CronPattern(expression, undefined, options)
  } catch (thrown) {
    const other = respelled(expression)
    return cannotRead(isValid(other) ? `write ${quote(other)}` : messageOf(thrown).replace(/^CronPattern: /, ''))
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
const knownDayDistances = new Map<string, Distances>()
const knownMax = 1_000

/**
 * The distances between the days that match; Infinity if fewer than two do.
 * @param dayFields day of the month, month and weekday.
 */
function dayDistances(dayFields: string): Distances {
  const known = knownDayDistances.get(dayFields)
  if (known !== undefined) return known

  const days = openCron(`0 0 ${dayFields}`).nextRuns(sample.days, new Date(sample.startMs))
  const allMs = days.length < 2 ? [Infinity] : differences(days.map((day) => day.getTime()))
  const distances = { shortestMs: smallest(allMs), longestMs: largest(allMs) }
  if (knownDayDistances.size >= knownMax) knownDayDistances.clear()
  knownDayDistances.set(dayFields, distances)
  return distances
}

const differences = (values: readonly number[]): number[] => values.slice(1).map((value, i) => value - values[i]!)
