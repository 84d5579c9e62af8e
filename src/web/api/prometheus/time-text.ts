// Formats times in responses like Go's time.Time: RFC 3339 in UTC. Does not use the Date object.
import { daysInMonth, daysOf } from '../../../core/base/calendar.ts'
import { momentOf, printMoment, zeroMoment } from '../../../core/model/moment.ts'

/** `2026-01-02T13:36:40.2Z`: without trailing zeros in the fraction, like RFC3339Nano. 0 means "never". */
export function timeText(ms: number): string {
  return printMoment(ms === 0 ? zeroMoment : momentOf(ms))
}

const rfc3339 = /^(\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)(?:[.,](\d+))?(Z|[+-]\d\d:\d\d)$/

/** Returns milliseconds, rounded down; null if the text is not an RFC 3339 time. */
export function parseRfc3339(text: string): number | null {
  const parts = rfc3339.exec(text)
  if (parts === null) return null
  const [year, month, day, hour, minute, second] = parts.slice(1, 7).map(Number) as [
    number,
    number,
    number,
    number,
    number,
    number,
  ]
  if (month < 1 || month > 12 || day < 1 || day > daysInMonth(year, month) || hour > 23 || minute > 59 || second > 59)
    return null
  const zone = parts[8]!
  let offsetMinutes = 0
  if (zone !== 'Z') {
    const hours = Number(zone.slice(1, 3))
    const minutes = Number(zone.slice(4, 6))
    if (hours > 24 || minutes > 60) return null
    offsetMinutes = (zone[0] === '-' ? -1 : 1) * (hours * 60 + minutes)
  }
  const ms = Number((parts[7] ?? '').slice(0, 3).padEnd(3, '0'))
  return daysOf(year, month, day) * 86_400_000 + (hour * 3600 + (minute - offsetMinutes) * 60 + second) * 1000 + ms
}
