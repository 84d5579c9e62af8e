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
  const at = new Date(ms + offsetMs)
  const month = at.getUTCMonth() + 1
  const day = at.getUTCDate()
  const weekday = at.getUTCDay()
  const hour = at.getUTCHours()
  const numbers: Readonly<Record<string, number>> = {
    Y: at.getUTCFullYear(),
    Q: Math.ceil(month / 3),
    M: month,
    D: day,
    d: weekday,
    E: weekday || 7,
    H: hour,
    h: hour % 12 || 12,
    m: at.getUTCMinutes(),
    s: at.getUTCSeconds(),
    X: Math.floor(ms / 1000),
    x: Math.trunc(ms),
  }

  return format.replace(dateTokens, (token) => {
    const letter = token[0]!
    const { length } = token
    if (/^(MMM|dd)/.test(token)) {
      const name = at.toLocaleString('en', { timeZone: 'UTC', [letter === 'M' ? 'month' : 'weekday']: 'long' })
      return length < 4 ? name.slice(0, length) : name
    }

    if (token === 'Do') return ordinal(day)
    if (token === 'YY') return padded(at.getUTCFullYear() % 100, 2)
    if (letter in numbers) return padded(numbers[letter]!, length)
    if (letter === 'S') return padded(at.getUTCMilliseconds(), 3).slice(0, length)
    if (letter === 'A') return hour < 12 ? 'AM' : 'PM'
    if (letter === 'a') return hour < 12 ? 'am' : 'pm'
    if (letter === 'Z') return offsetText(offsetMs, length === 1 ? ':' : '')

    // Literal text: in brackets, or one character after a backslash
    return token.slice(1, letter === '[' ? -1 : 2)
  })
}

function ordinal(day: number): string {
  const suffix = ['th', 'st', 'nd', 'rd'][day > 20 ? day % 10 : day] ?? 'th'
  return `${day}${suffix}`
}

/** For example `+05:30`. */
function offsetText(offsetMs: number, separator: string): string {
  const hoursAndMinutes = new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)
  return (offsetMs < 0 ? '-' : '+') + hoursAndMinutes.replace(':', separator)
}
