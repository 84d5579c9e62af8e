// A time with its time zone and all digits. Alerts keep their times in this form, so that notifications repeat them as
// they were received. For comparisons, `ms` is enough.
import { calendarDay, daysInMonth, daysOf } from '../base/calendar.ts'
import { dayMs, hourMs } from '../base/time/units.ts'

export type Moment = Readonly<{
  /** Whole milliseconds since the epoch. */
  ms: number
  /** Nanoseconds in addition to the milliseconds: 0 … 999,999. */
  nanos: number
  /** Minutes east of UTC. */
  offsetMinutes: number
}>

/** Go's zero time, which means "never". */
export const zeroMoment: Moment = Object.freeze({ ms: -62_135_596_800_000, nanos: 0, offsetMinutes: 0 })

export function isZeroMoment(moment: Moment): boolean {
  return moment.ms === zeroMoment.ms && moment.nanos === 0
}

/** The time in UTC. Fractions of a millisecond are cut off. */
export function momentOf(ms: number): Moment {
  return Object.freeze({ ms: Math.floor(ms), nanos: 0, offsetMinutes: 0 })
}

/** Captures year to second, then the fraction, and the sign, hours and minutes of a zone other than `Z`. */
const rfc3339 = /^(\d{4})-(\d\d)-(\d\d)[Tt](\d\d):(\d\d):(\d\d)(?:[.,](\d+))?(?:[Zz]|([+-])(\d\d):?(\d\d))$/
type DateAndTime = [year: number, month: number, day: number, hour: number, minute: number, second: number]

/** Parses RFC 3339; null if the text or the date is invalid. Digits after the ninth are cut off. */
export function parseMoment(text: string): Moment | null {
  const match = rfc3339.exec(text)
  if (match === null) return null
  const [year, month, day, hour, minute, second] = match.slice(1, 7).map(Number) as DateAndTime
  const [fractionDigits = '', zoneSign = '+', zoneHoursText = '0', zoneMinutesText = '0'] = match.slice(7)
  const zoneHours = Number(zoneHoursText)
  const zoneMinutes = Number(zoneMinutesText)

  if (month < 1 || month > 12 || day < 1 || day > daysInMonth(year, month)) return null
  if (hour > 23 || minute > 59 || second > 59 || zoneHours > 23 || zoneMinutes > 59) return null

  const fractionNanos = Number(fractionDigits.slice(0, 9).padEnd(9, '0'))
  const offsetMinutes = (zoneSign === '-' ? -1 : 1) * (zoneHours * 60 + zoneMinutes)
  const seconds = daysOf(year, month, day) * 86_400 + hour * 3600 + minute * 60 + second - offsetMinutes * 60
  const moment = {
    ms: seconds * 1000 + Math.floor(fractionNanos / 1e6),
    nanos: fractionNanos % 1e6,
    // Turns the −0 of `-00:00` into 0
    offsetMinutes: offsetMinutes === 0 ? 0 : offsetMinutes,
  }
  return Object.freeze(moment)
}

/**
 * Formats a time in its own time zone like RFC 3339, without zeros at the end of the fraction:
 * `2026-01-02T03:04:05.81Z`.
 * @see Go time.RFC3339Nano
 */
export function printMoment({ ms, nanos, offsetMinutes }: Moment): string {
  const localMs = ms + offsetMinutes * 60_000
  const days = Math.floor(localMs / dayMs)
  const { year, month, day } = calendarDay(days)
  const date = `${String(year).padStart(4, '0')}-${twoDigits(month)}-${twoDigits(day)}`

  const msOfDay = localMs - days * dayMs
  const hour = Math.floor(msOfDay / hourMs)
  const minute = Math.floor(msOfDay / 60_000) % 60
  const second = Math.floor(msOfDay / 1000) % 60
  const time = `${twoDigits(hour)}:${twoDigits(minute)}:${twoDigits(second)}`

  const fraction = printFraction((msOfDay % 1000) * 1e6 + nanos)
  return `${date}T${time}${fraction}${printZone(offsetMinutes)}`
}

function printFraction(nanos: number): string {
  if (nanos === 0) return ''
  let digitCount = 9
  let digits = nanos
  for (; digits % 10 === 0; digitCount--) digits /= 10
  return `.${String(digits).padStart(digitCount, '0')}`
}

function printZone(offsetMinutes: number): string {
  if (offsetMinutes === 0) return 'Z'
  const sign = offsetMinutes < 0 ? '-' : '+'
  const minutes = Math.abs(offsetMinutes)
  return `${sign}${twoDigits(Math.floor(minutes / 60))}:${twoDigits(minutes % 60)}`
}

function twoDigits(value: number): string {
  return value < 10 ? `0${value}` : String(value)
}
