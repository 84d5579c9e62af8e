// Prints moments as the clocks of a named time zone showed them.
import { timeZone, utc } from '../time-zone.ts'
import { minuteMs } from './units.ts'
import { offsetMs } from './wall-time.ts'

/** `2026-12-24T18:00:00+01:00`. It is in UTC if this machine does not know the zone. */
export function printLocalIso(ms: number, timezone: string): string {
  const shiftMs = offsetMs(timeZone(timezone) ?? utc, ms)
  const clock = new Date(ms + shiftMs).toISOString().slice(0, 'YYYY-MM-DDThh:mm:ss'.length)
  if (shiftMs === 0) return `${clock}Z`

  const minutes = Math.round(Math.abs(shiftMs) / minuteMs)
  const twoDigits = (value: number): string => String(value).padStart(2, '0')
  return `${clock}${shiftMs < 0 ? '-' : '+'}${twoDigits(Math.floor(minutes / 60))}:${twoDigits(minutes % 60)}`
}

/** `2026-12-24 18:00:00`. */
export function printLocalSeconds(ms: number, timezone: string): string {
  return printLocalIso(ms, timezone).slice(0, 'YYYY-MM-DDThh:mm:ss'.length).replace('T', ' ')
}

/** `2026-12-24 18:00`. */
export const printLocalMinutes = (ms: number, timezone: string): string =>
  printLocalSeconds(ms, timezone).slice(0, -':ss'.length)
