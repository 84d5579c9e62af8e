// Turns the period of a request into times, and divides it into the days of its time zone.
import type { ReportDay, ReportPeriod } from '../../../protocols/http/availability/reports.ts'
import { daysInMonth } from '../../core/base/calendar.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { timeZone, type TimeZone } from '../../core/base/time-zone.ts'
import type { HalfOpenRange } from '../../core/base/time/ranges.ts'
import { printUtcDate } from '../../core/base/time/text.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { firstMomentAt, offsetMs } from '../../core/base/time/wall-time.ts'
import { zoneNameProblem } from '../../core/base/time/zone-names.ts'
import { quote } from '../../core/model/labels.ts'
import { parseRfc3339 } from '../../web/api/prometheus/time-text.ts'
import type { PeriodRequest } from './service.ts'

export type Period = Readonly<{ period: ReportPeriod; days: readonly ReportDay[] }>

const defaultDays = 30
export const periodDaysMax = 3_660

const refusal = (message: string): PromhiveError => new PromhiveError('BAD_REQUEST', message)

/** Throws BAD_REQUEST with a message for the user. */
export function resolvePeriod(request: PeriodRequest, nowMs: number): Period {
  const timezone = request.timezone || 'UTC'
  const zone = zoneNamed(timezone)
  const { startMs, endMs } = requestedRange(request, zone, nowMs)

  if (startMs > nowMs) {
    const today = printUtcDate(wallDayOf(nowMs, zone))
    const subject = request.month === undefined ? `the start ${request.since}` : `the month ${request.month}`
    throw refusal(`${subject} is in the future: today is ${today} in ${timezone}`)
  }
  if (endMs <= startMs) throw refusal(`the period must begin before it ends, but "until" is not after "since"`)

  // In the first millisecond of a day, that millisecond is the period
  const range = { startMs, endMs: Math.min(endMs, Math.max(nowMs, startMs + 1)) }
  if (range.endMs - startMs > (periodDaysMax + 1) * dayMs)
    throw refusal(`the period begins on ${printUtcDate(startMs)}, but may have at most ${periodDaysMax} days`)

  const isUnfinished = Number.isFinite(endMs) && endMs > range.endMs
  return { period: { timezone, ...range, isUnfinished }, days: daysOf(range, zone) }
}

function zoneNamed(name: string): TimeZone {
  const problem = zoneNameProblem(name)
  const zone = problem === null ? timeZone(name) : null
  if (zone === null) throw refusal(problem ?? `unknown time zone ${quote(name)}: use a name such as Europe/Berlin`)
  return zone
}

/** The end is Infinity if it is "now". */
function requestedRange({ month, days, since, until }: PeriodRequest, zone: TimeZone, nowMs: number): HalfOpenRange {
  if ([month, days, since ?? until].filter((given) => given !== undefined).length > 1)
    throw refusal('give only one period: a month, a number of days, or "since" and "until"')
  if (month !== undefined) return rangeOfMonth(month, zone)

  const endMs = until === undefined ? Infinity : boundOf('until', until, zone)
  if (since !== undefined) return { startMs: boundOf('since', since, zone), endMs }

  const count = days ?? defaultDays
  if (!Number.isInteger(count) || count < 1 || count > periodDaysMax)
    throw refusal(`the number of days must be a whole number from 1 to ${periodDaysMax}`)
  const lastDay = wallDayOf(Math.min(endMs - 1, nowMs), zone)
  return { startMs: firstMomentAt(lastDay - (count - 1) * dayMs, zone), endMs }
}

function rangeOfMonth(text: string, zone: TimeZone): HalfOpenRange {
  const firstDay = /^\d{4}-\d\d$/.test(text) ? wallDayOfDate(`${text}-01`) : null
  if (firstDay === null) throw refusal(`${quote(text)} is not a month: give its year and number, such as 2026-12`)

  const [year, month] = text.split('-').map(Number)
  const nextMonth = firstDay + daysInMonth(year!, month!) * dayMs
  return { startMs: firstMomentAt(firstDay, zone), endMs: firstMomentAt(nextMonth, zone) }
}

/** A date is included at both ends of a period. */
function boundOf(name: 'since' | 'until', text: string, zone: TimeZone): number {
  const day = wallDayOfDate(text)
  if (day !== null) return firstMomentAt(name === 'until' ? day + dayMs : day, zone)

  // A shorter number is more likely a year or a date without hyphens
  const timeMs = /^\d{9,11}(\.\d+)?$/.test(text) ? Math.round(Number(text) * 1000) : parseRfc3339(text)
  if (timeMs !== null) return timeMs
  throw refusal(`"${name}" must be a date such as 2026-12-24, or a time such as 2026-12-24T18:00:00Z: ${quote(text)}`)
}

/** The wall time of midnight on a date such as 2026-12-24; null for any other text. */
const wallDayOfDate = (date: string): number | null => parseRfc3339(`${date}T00:00:00Z`)

/** The wall time of the midnight before a moment. */
const wallDayOf = (ms: number, zone: TimeZone): number => Math.floor((ms + offsetMs(zone, ms)) / dayMs) * dayMs

function daysOf(range: HalfOpenRange, zone: TimeZone): ReportDay[] {
  const days: ReportDay[] = []
  for (let day = wallDayOf(range.startMs, zone), { startMs } = range; startMs < range.endMs; day += dayMs) {
    const endMs = Math.min(firstMomentAt(day + dayMs, zone), range.endMs)
    // A zone that moves across the date line skips a day
    if (endMs <= startMs) continue
    days.push({ date: printUtcDate(day), startMs, endMs })
    startMs = endMs
  }
  return days
}
