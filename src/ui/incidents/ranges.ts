// Time ranges in the addresses of the pages of incidents: `from` and `to` in UTC, or `last` with a duration.
import { nightHours } from '../../../protocols/http/incidents.ts'
import { readTime, timeText } from '../text.ts'
import type { Range } from './incident-text.ts'

export const rangeParameters = ({ startMs, endMs }: Range) => ({ from: new Date(startMs).toISOString(), to: new Date(endMs).toISOString() })

/** Null if the parameter is missing or is no time. */
export function timeIn(parameters: URLSearchParams, name: 'from' | 'to'): number | null {
  const ms = Date.parse(parameters.get(name) ?? '')
  return Number.isNaN(ms) ? null : ms
}

/** The night that ends today in the viewer's time zone. */
export function lastNight(now: number): Range {
  const today = timeText(now).slice(0, 10)
  const yesterday = new Date(Date.parse(today) - 86_400_000).toISOString().slice(0, 10)
  const at = (day: string, hour: number): number => readTime(`${day} ${String(hour).padStart(2, '0')}:00`)!
  return { startMs: at(yesterday, nightHours[0]), endMs: at(today, nightHours[1]) }
}
