// Reads the times that users type, in their time zone.
import { nowMs } from '../server/clock.ts'
import { timeText } from '../text.ts'

/** Reads a time in the form in which it is shown, or `03:02` for a time of today; null if it is invalid. */
export function readTime(text: string): number | null {
  const trimmed = text.trim().replace('T', ' ')
  const full = /^\d\d:/.test(trimmed) ? `${timeText(nowMs()).slice(0, 10)} ${trimmed}` : trimmed
  if (!/^\d{4}-\d\d-\d\d( \d\d:\d\d(:\d\d)?)?$/.test(full)) return null

  const asUtc = (shown: string): number =>
    Date.parse(`${shown.replace(' ', 'T')}${shown.length === 10 ? 'T00:00' : ''}Z`)
  const wallMs = asUtc(full)
  if (Number.isNaN(wallMs)) return null
  // `Date.parse` reads 30 February as a day in March
  if (new Date(asUtc(full.slice(0, 10))).getUTCDate() !== Number(full.slice(8, 10))) return null

  // The zone's offset at a time t is `asUtc(timeText(t)) - t`. Subtracting the offset at `wallMs` gives an estimate.
  // The result uses the offset at the estimate, which differs if the clocks change between the two
  const estimateMs = 2 * wallMs - asUtc(timeText(wallMs))
  return estimateMs + wallMs - asUtc(timeText(estimateMs))
}
