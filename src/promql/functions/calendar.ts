// Computes dates in UTC from Unix seconds, for the functions year() … minute().
import { calendarDay, daysInMonth, daysOf, type CalendarDay } from '../../core/base/calendar.ts'

const secondsPerDay = 86400
const secondsPerHour = 3600
/** 1970-01-01 was a Thursday, and Sunday is 0. */
const epochWeekday = 4

const daysSinceEpoch = (seconds: number): number => Math.floor(seconds / secondsPerDay)
const dateAt = (seconds: number): CalendarDay => calendarDay(daysSinceEpoch(seconds))
const secondOfDay = (seconds: number): number => seconds - daysSinceEpoch(seconds) * secondsPerDay

/**
 * Results for NaN, infinities and seconds beyond 64 bits. Go converts all of them to the smallest int64, from which its
 * calendar wraps around. The numbers are meaningless, but the same as in Prometheus.
 */
export const outOfRangeResults: Readonly<Record<string, number>> = {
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
    const weekday = (daysSinceEpoch(seconds) + epochWeekday) % 7
    return weekday < 0 ? weekday + 7 : weekday + 0 // adding 0 turns −0 into 0
  },
  day_of_year: (seconds) => {
    const januaryFirst = daysOf(dateAt(seconds).year, 1, 1)
    return daysSinceEpoch(seconds) - januaryFirst + 1
  },
  days_in_month: (seconds) => {
    const { year, month } = dateAt(seconds)
    return daysInMonth(year, month)
  },
  hour: (seconds) => Math.floor(secondOfDay(seconds) / secondsPerHour),
  minute: (seconds) => Math.floor((secondOfDay(seconds) % secondsPerHour) / 60),
}
