// Formats times in the chosen zone by patterns such as `YYYY-MM-DD`, which Grafana has from Moment.js.
import { dateTokens } from '../../../../protocols/http/dashboards/syntax.ts'
import { zoneOffsetMs } from './times.ts'

const padded = (value: number, length: number): string => String(value).padStart(length, '0')

/** A number that is too large for a date stays a number. */
export function dateText(ms: number, format: string): string {
  // Roughly the years 1020 to 8300
  if (!(ms > -3e13 && ms < 2e14)) return String(ms)

  const offsetMs = zoneOffsetMs(ms)
  // The UTC fields of this date are those of the chosen zone
  const date = new Date(ms + offsetMs)
  const month = date.getUTCMonth() + 1
  const day = date.getUTCDate()
  const weekday = date.getUTCDay()
  const hour = date.getUTCHours()
  // The values of the numeric tokens, by their letter. `d` counts weekdays from 0 for Sunday, and `E` from 1 for Monday
  const numbers: Readonly<Record<string, number>> = {
    Y: date.getUTCFullYear(),
    Q: Math.ceil(month / 3),
    M: month,
    D: day,
    d: weekday,
    E: weekday || 7,
    H: hour,
    h: hour % 12 || 12,
    m: date.getUTCMinutes(),
    s: date.getUTCSeconds(),
    X: Math.floor(ms / 1000),
    x: Math.trunc(ms),
  }

  return format.replace(dateTokens, (token) => {
    const letter = token[0]!
    const { length } = token
    // The name of the month or weekday, which a token of fewer than four letters abbreviates
    if (/^(MMM|dd)/.test(token)) {
      const field = letter === 'M' ? 'month' : 'weekday'
      const name = date.toLocaleString('en', { timeZone: 'UTC', [field]: 'long' })
      return length < 4 ? name.slice(0, length) : name
    }

    if (token === 'Do') return ordinal(day)
    if (token === 'YY') return padded(date.getUTCFullYear() % 100, 2)
    if (letter in numbers) return padded(numbers[letter]!, length)
    if (letter === 'S') return padded(date.getUTCMilliseconds(), 3).slice(0, length)
    if (letter === 'A') return hour < 12 ? 'AM' : 'PM'
    if (letter === 'a') return hour < 12 ? 'am' : 'pm'
    if (letter === 'Z') return offsetText(offsetMs, length === 1 ? ':' : '')

    // Literal text: in brackets, or one character after a backslash
    return letter === '[' ? token.slice(1, -1) : token.charAt(1)
  })
}

/** `1st`, `12th`, `22nd`. */
function ordinal(day: number): string {
  const suffix = ['th', 'st', 'nd', 'rd'][day > 20 ? day % 10 : day] ?? 'th'
  return `${day}${suffix}`
}

/** For example `+05:30`. */
function offsetText(offsetMs: number, separator: string): string {
  const hoursAndMinutes = new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)
  return (offsetMs < 0 ? '-' : '+') + hoursAndMinutes.replace(':', separator)
}
