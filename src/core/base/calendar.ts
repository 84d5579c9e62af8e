// Converts between days and dates in UTC without the Date object, in the Gregorian calendar also for earlier times.
// After Howard Hinnant's chrono-compatible date algorithms.
//
// These algorithms let the year begin on 1 March, so that a leap day is its last day. The lengths of the months then
// repeat after five months. An era is the cycle of 400 years after which the calendar repeats.

const daysPerEra = 146_097
const daysPerFiveMonths = 153
/** The days from 0000-03-01, when the first era begins, to 1970-01-01. */
const daysBeforeEpoch = 719_468

/** Month and day count from 1. */
export type CalendarDay = Readonly<{ year: number; month: number; day: number }>

/** The days from 1 March to the first of a month. March has the index 0. */
const daysBeforeMonth = (monthIndex: number): number => Math.floor((daysPerFiveMonths * monthIndex + 2) / 5)

/** Number of days from 1970-01-01 to a date. */
export function daysOf(year: number, month: number, day: number): number {
  const marchYear = month <= 2 ? year - 1 : year
  const monthIndex = month > 2 ? month - 3 : month + 9
  const era = Math.floor(marchYear / 400)
  const yearOfEra = marchYear - era * 400

  const leapDays = Math.floor(yearOfEra / 4) - Math.floor(yearOfEra / 100)
  const dayOfYear = daysBeforeMonth(monthIndex) + day - 1
  return era * daysPerEra + yearOfEra * 365 + leapDays + dayOfYear - daysBeforeEpoch
}

/** The date that is this number of days after 1970-01-01. */
export function calendarDay(days: number): CalendarDay {
  const daysSinceFirstEra = days + daysBeforeEpoch
  const era = Math.floor(daysSinceFirstEra / daysPerEra)
  const dayOfEra = daysSinceFirstEra - era * daysPerEra

  // Without its leap days, each year has 365 days. The divisors are the days of about 4, 100 and 400 years
  const commonDays =
    dayOfEra - Math.floor(dayOfEra / 1460) + Math.floor(dayOfEra / 36_524) - Math.floor(dayOfEra / 146_096)
  const yearOfEra = Math.floor(commonDays / 365)
  const dayOfYear = dayOfEra - (365 * yearOfEra + Math.floor(yearOfEra / 4) - Math.floor(yearOfEra / 100))

  const monthIndex = Math.floor((5 * dayOfYear + 2) / daysPerFiveMonths)
  const month = monthIndex < 10 ? monthIndex + 3 : monthIndex - 9
  return {
    year: yearOfEra + era * 400 + (month <= 2 ? 1 : 0),
    month,
    day: dayOfYear - daysBeforeMonth(monthIndex) + 1,
  }
}

export function daysInMonth(year: number, month: number): number {
  if (month === 2) {
    const isLeapYear = (year % 4 === 0 && year % 100 !== 0) || year % 400 === 0
    return isLeapYear ? 29 : 28
  }
  return month === 4 || month === 6 || month === 9 || month === 11 ? 30 : 31
}
