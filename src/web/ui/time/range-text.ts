// The names of time ranges, and how their ends are typed.
import { minuteMs } from '../../../core/base/time/units.ts'
import { readDuration, timeText } from '../text.ts'
import type { TimeRange } from './range.ts'
import { timeOf, type RangeEdge } from './times.ts'
import { readTime } from './read-time.ts'

const unitNames: Readonly<Record<string, string>> = {
  s: 'second',
  m: 'minute',
  h: 'hour',
  d: 'day',
  w: 'week',
  M: 'month',
  y: 'year',
}

export const calendarRanges: Readonly<Record<string, TimeRange>> = {
  Today: { from: 'now/d', to: 'now' },
  Yesterday: { from: 'now-1d/d', to: 'now-1d/d' },
  'This week': { from: 'now/w', to: 'now' },
}

/** Passed to `timeOf` where the result does not depend on the current time. */
const anyNowMs = 0

/** Shows `now-6h` unchanged, and other times in the chosen zone. */
export function endText(end: string): string {
  const ms = end.startsWith('now') ? null : timeOf(end, anyNowMs, 'start')
  return ms === null ? end : timeText(ms)
}

/**
 * Converts a typed start or end of a range to the form that the address has; null if the text is not a time. A day
 * without a time includes the whole day.
 */
export function readEnd(text: string, edge: RangeEdge): string | null {
  const typed = text.trim()
  if (typed.startsWith('now')) return timeOf(typed, anyNowMs, edge) === null ? readTimeAgo(typed) : typed

  const isOnlyDay = /^\d{4}-\d\d-\d\d$/.test(typed)
  const withTime = edge === 'end' && isOnlyDay ? `${typed} 23:59:59` : typed
  const ms = readTime(withTime) ?? readAbsoluteTime(typed, edge)
  return ms === null ? null : String(ms)
}

/** Converts `now - 1h 30m` to `now-90m`. */
function readTimeAgo(text: string): string | null {
  const ms = readDuration(/^now\s*-(.*)/.exec(text)?.[1] ?? '')
  if (ms === null) return null
  return ms % minuteMs === 0 ? `now-${ms / minuteMs}m` : `now-${Math.ceil(ms / 1000)}s`
}

/** Accepts only milliseconds, or ISO 8601 with a zone, because browsers would read almost any text as a date. */
function readAbsoluteTime(text: string, edge: RangeEdge): number | null {
  const isMilliseconds = /^\d{9,}$/.test(text)
  const hasZone = /^\d{4}-.*T.*(Z|[-+]\d\d:\d\d)$/.test(text)
  return isMilliseconds || hasZone ? timeOf(text, anyNowMs, edge) : null
}

/** The ends of a shorter range are shown with seconds. */
const shortRangeMs = 600_000

/** `Last 6 hours`, `Today`, or both ends. */
export function rangeText({ from, to }: TimeRange, nowMs: number): string {
  const [, count, unit] = /^now-(\d+)([smhdwMy])$/.exec(from) ?? []
  if (to === 'now' && unit !== undefined)
    return count === '1' ? `Last ${unitNames[unit]}` : `Last ${count} ${unitNames[unit]}s`

  const [name] = Object.entries(calendarRanges).find(([, range]) => range.from === from && range.to === to) ?? []
  if (name !== undefined) return name

  const start = endText(from)
  const end = endText(to)
  const today = dayPart(timeText(nowMs))
  const isWithinToday = start.startsWith(today) && (end === 'now' || end.startsWith(today))
  const showsSeconds = Number(to) - Number(from) < shortRangeMs
  const shortStart = shorten(start, { showsDay: !isWithinToday, showsSeconds })
  const shortEnd = shorten(end, { showsDay: !end.startsWith(dayPart(start)), showsSeconds })
  return `${shortStart} – ${shortEnd}`
}

const dayPart = (time: string): string => time.slice(0, 'YYYY-MM-DD'.length)

/** Leaves out parts of a time such as `2026-12-31 14:30:15`. A text such as `now-6h` stays as it is. */
function shorten(time: string, { showsDay, showsSeconds }: Readonly<{ showsDay: boolean; showsSeconds: boolean }>) {
  if (!/^\d{4}-/.test(time)) return time

  const startIndex = showsDay ? 0 : 'YYYY-MM-DD '.length
  const endIndex = showsSeconds ? 'YYYY-MM-DD hh:mm:ss'.length : 'YYYY-MM-DD hh:mm'.length
  return time.slice(startIndex, endIndex)
}
