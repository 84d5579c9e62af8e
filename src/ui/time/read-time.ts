// Reads the times that users type, in their time zone.
import { nowMs } from '../server/clock.ts'
import { timeText } from '../text.ts'

/** Reads a time in the form in which it is shown, or `03:02` for a time of today; null if it is invalid. */
export function readTime(text: string): number | null {
  const trimmed = text.trim().replace('T', ' ')
  const full = /^\d\d:/.test(trimmed) ? `${timeText(nowMs()).slice(0, 10)} ${trimmed}` : trimmed
  if (!/^\d{4}-\d\d-\d\d( \d\d:\d\d(:\d\d)?)?$/.test(full)) return null
  const utc = (shown: string): number => Date.parse(`${shown.replace(' ', 'T')}${shown.length === 10 ? 'T00:00' : ''}Z`)
  const wanted = utc(full)
  if (Number.isNaN(wanted)) return null
  // `Date.parse` reads 30 February as a day in March
  if (new Date(utc(full.slice(0, 10))).getUTCDate() !== Number(full.slice(8, 10))) return null
  // The second step corrects the result if the clocks change between both times
  const first = 2 * wanted - utc(timeText(wanted))
  return first + wanted - utc(timeText(first))
}
