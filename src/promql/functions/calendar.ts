// Computes dates in UTC from Unix seconds, for the functions year() … minute().
import { calendarDay, daysInMonth, daysOf, type CalendarDay } from '../../core/base/calendar.ts'

const daysAt = (seconds: number): number => Math.floor(seconds / 86400)
const dateAt = (seconds: number): CalendarDay => calendarDay(daysAt(seconds))
const secondOfDay = (seconds: number): number => seconds - daysAt(seconds) * 86400

/**
 * Results for NaN, infinities and seconds beyond 64 bits. Go converts all of them to the smallest int64, from which its
 * calendar wraps around. The numbers are meaningless, but the same as in Prometheus.
 */
export const calendarBeyond: Readonly<Record<string, number>> = {
  year: 292277026596,
  month: 12,
  day_of_month: 4,
  day_of_week: 0,
  day_of_year: 339,
  days_in_month: 31,
  hour: 15,
  minute: 30,
}

/** PromQL's calendar functions. The argument is in whole seconds. */
export const calendarFunctions: Readonly<Record<string, (seconds: number) => number>> = {
  year: (seconds) => dateAt(seconds).year,
  month: (seconds) => dateAt(seconds).month,
  day_of_month: (seconds) => dateAt(seconds).day,
  day_of_week: (seconds) => {
    const weekday = (daysAt(seconds) + 4) % 7 // the epoch was a Thursday
    return weekday < 0 ? weekday + 7 : weekday + 0 // adding 0 turns −0 into 0
  },
  day_of_year: (seconds) => daysAt(seconds) - daysOf(dateAt(seconds).year, 1, 1) + 1,
  days_in_month: (seconds) => {
    const { year, month } = dateAt(seconds)
    return daysInMonth(year, month)
  },
  hour: (seconds) => Math.floor(secondOfDay(seconds) / 3600),
  minute: (seconds) => Math.floor((secondOfDay(seconds) % 3600) / 60),
}
