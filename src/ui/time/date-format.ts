// Formats times in the chosen zone by patterns such as `YYYY-MM-DD`, which Grafana has from Moment.js.
import { dateTokens } from '../../../protocols/http/dashboard-syntax.ts'
import { zoneOffsetMs } from './times.ts'

const padded = (value: number, length: number): string => String(value).padStart(length, '0')

/** A number that is too large for a date stays a number. */
export function dateText(ms: number, format: string): string {
  if (!(ms > -3e13 && ms < 2e14)) return String(ms)
  const offsetMs = zoneOffsetMs(ms)
  const at = new Date(ms + offsetMs)
  const month = at.getUTCMonth() + 1
  const day = at.getUTCDate()
  const weekday = at.getUTCDay()
  const hour = at.getUTCHours()
  const numbers: Readonly<Record<string, number>> = {
    Y: at.getUTCFullYear(), Q: Math.ceil(month / 3), M: month, D: day, d: weekday, E: weekday || 7, H: hour, h: hour % 12 || 12,
    m: at.getUTCMinutes(), s: at.getUTCSeconds(), X: Math.floor(ms / 1000), x: Math.trunc(ms),
  } // prettier-ignore
  return format.replace(dateTokens, (token) => {
    const letter = token[0]!
    const { length } = token
    if (/^(MMM|dd)/.test(token))
      return at
        .toLocaleString('en', { timeZone: 'UTC', [letter === 'M' ? 'month' : 'weekday']: 'long' })
        .slice(0, length < 4 ? length : 9)
    if (token === 'Do') return `${day}${['th', 'st', 'nd', 'rd'][day > 20 ? day % 10 : day] ?? 'th'}`
    if (token === 'YY') return padded(at.getUTCFullYear() % 100, 2)
    if (letter in numbers) return padded(numbers[letter]!, length)
    if (letter === 'S') return padded(at.getUTCMilliseconds(), 3).slice(0, length)
    if (letter === 'A') return hour < 12 ? 'AM' : 'PM'
    if (letter === 'a') return hour < 12 ? 'am' : 'pm'
    if (letter !== 'Z') return token.slice(1, letter === '[' ? -1 : 2)
    const offset = new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)
    return (offsetMs < 0 ? '-' : '+') + (length === 1 ? offset : offset.replace(':', ''))
  })
}
