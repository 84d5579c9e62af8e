// The names of time ranges, and how their ends are typed.
import { timeText } from '../text.ts'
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

/** Shows `now-6h` unchanged, and other times in the chosen zone. */
export function endText(end: string): string {
  const ms = end.startsWith('now') ? null : timeOf(end, 0, 'start')
  return ms === null ? end : timeText(ms)
}

/**
 * The end of a range as the address has it; null if the text is not a time. A day without a time includes the whole
 * day.
 */
export function readEnd(text: string, edge: RangeEdge): string | null {
  // Pads an hour of one digit: `9:30` becomes `09:30`
  const typed = text.trim().replace(/(?<=^| )\d:/, '0$&')
  if (typed.startsWith('now')) return timeOf(typed, 0, edge) === null ? null : typed
  const withTime = edge === 'end' && /^\d{4}-\d\d-\d\d$/.test(typed) ? `${typed} 23:59:59` : typed
  // Other formats must have a zone, or be milliseconds. Browsers would read almost any text as a date
  const ms =
    readTime(withTime) ?? (/^\d{9,}$|^\d{4}-.*T.*(Z|[-+]\d\d:\d\d)$/.test(typed) ? timeOf(typed, 0, edge) : null)
  return ms === null ? null : String(ms)
}

export function rangeText({ from, to }: TimeRange, nowMs: number): string {
  const last = to === 'now' ? /^now-(\d+)([smhdwMy])$/.exec(from) : null
  if (last !== null) return last[1] === '1' ? `Last ${unitNames[last[2]!]}` : `Last ${last[1]} ${unitNames[last[2]!]}s`
  const named = Object.entries(calendarRanges).find(([, range]) => range.from === from && range.to === to)
  if (named !== undefined) return named[0]
  const start = endText(from)
  const end = endText(to)
  const isShort = Number(to) - Number(from) < 600_000
  /** Leaves out the day if it is `knownDay`, and the seconds of a long range. */
  const brief = (text: string, knownDay: string): string =>
    /^\d{4}-/.test(text) ? text.slice(text.startsWith(knownDay) ? 11 : 0, isShort ? 19 : 16) : text
  const today = timeText(nowMs).slice(0, 10)
  // The start's day is left out only if it is today, and the range ends today. '-' matches no day
  return `${brief(start, end === 'now' || end.startsWith(today) ? today : '-')} – ${brief(end, start.slice(0, 10))}`
}
