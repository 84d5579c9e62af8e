// Reads the times that users type, in their time zone.
import { nowMs } from '../server/clock.ts'
import { timeText } from '../text.ts'

const dayPart = (time: string): string => time.slice(0, 'YYYY-MM-DD'.length)

/** Parses `2026-12-31` or `2026-12-31 14:30` as a time in UTC. */
function asUtc(time: string): number {
  const isOnlyDay = time.length === 'YYYY-MM-DD'.length
  return Date.parse(`${time.replace(' ', 'T')}${isOnlyDay ? 'T00:00' : ''}Z`)
}

/** How far the clocks of the user's time zone are ahead of UTC at this time. */
const offsetAt = (ms: number): number => asUtc(timeText(ms)) - ms

/** Reads a time in the form in which it is shown, or `03:02` for a time of today; null if it is invalid. */
export function readTime(text: string): number | null {
  // Pads an hour of one digit: `9:30` becomes `09:30`
  const trimmed = text
    .trim()
    .replace('T', ' ')
    .replace(/(?<=^| )\d:/, '0$&')
  const isOnlyClock = /^\d\d:/.test(trimmed)
  const full = isOnlyClock ? `${dayPart(timeText(nowMs()))} ${trimmed}` : trimmed
  const match = /^\d{4}-\d\d-(\d\d)(?: \d\d:\d\d(?::\d\d)?)?$/.exec(full)
  if (match === null) return null

  const wallMs = asUtc(full)
  if (Number.isNaN(wallMs)) return null
  // `Date.parse` reads 30 February as a day in March
  const [, dayOfMonth] = match
  if (new Date(asUtc(dayPart(full))).getUTCDate() !== Number(dayOfMonth)) return null

  // The offset at `wallMs` gives only an estimate, because the clocks may change between `wallMs` and the real time
  const estimateMs = wallMs - offsetAt(wallMs)
  return wallMs - offsetAt(estimateMs)
}
