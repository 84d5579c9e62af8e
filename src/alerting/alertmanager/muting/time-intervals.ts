// Named time intervals. A route is muted within its mute intervals, or outside of its active ones. Source: alertmanager
// timeinterval.
import { calendarDay, daysInMonth } from '../../../core/base/calendar.ts'
import { localZone, timeZone, utc } from '../../../core/base/time-zone.ts'

/** Both ends are part of the range. */
export type InclusiveRange = Readonly<{ begin: number; end: number }>

/** A time is inside the interval if it matches one entry of every list that is not null. */
export type TimeInterval = Readonly<{
  /** Minutes of the day. `endMinute` is exclusive. */
  times: readonly Readonly<{ startMinute: number; endMinute: number }>[] | null
  /** 0 = Sunday. A range whose end is before its beginning goes on into the next week. */
  weekdays: readonly InclusiveRange[] | null
  /** Negative numbers count from the end of the month: -1 is its last day. */
  daysOfMonth: readonly InclusiveRange[] | null
  months: readonly InclusiveRange[] | null
  years: readonly InclusiveRange[] | null
  /** Time zone of the interval: a name of the IANA database. */
  location: string
}>

const minutesPerDay = 1440
/** 1970-01-01 was a Thursday. */
const epochWeekday = 4

type LocalTime = Readonly<{ minute: number; weekday: number; day: number; month: number; year: number }>

export function isInside(interval: TimeInterval, atMs: number): boolean {
  const { minute, weekday, day, month, year } = localTime(atMs, interval.location)
  return (
    isUnsetOrAny(interval.times, ({ startMinute, endMinute }) => minute >= startMinute && minute < endMinute) &&
    isUnsetOrAny(interval.daysOfMonth, (range) => isDayInside(range, day, daysInMonth(year, month))) &&
    isUnsetOrAny(interval.months, (range) => isInRange(range, month)) &&
    isUnsetOrAny(interval.weekdays, (range) => isWeekdayInside(range, weekday)) &&
    isUnsetOrAny(interval.years, (range) => isInRange(range, year))
  )
}

function isUnsetOrAny<Range>(ranges: readonly Range[] | null, containsTime: (range: Range) => boolean): boolean {
  return ranges === null || ranges.some(containsTime)
}

function isInRange({ begin, end }: InclusiveRange, value: number): boolean {
  return value >= begin && value <= end
}

function isWeekdayInside({ begin, end }: InclusiveRange, weekday: number): boolean {
  const wrapsAround = begin > end
  if (wrapsAround) return weekday >= begin || weekday <= end
  return weekday >= begin && weekday <= end
}

function isDayInside({ begin, end }: InclusiveRange, day: number, monthLength: number): boolean {
  const from = begin < 0 ? monthLength + begin + 1 : begin
  const to = end < 0 ? monthLength + end + 1 : end
  return from <= monthLength && day >= from && day <= to
}

/** Whether the location is known, as Go's time.LoadLocation sees it. */
export function isLocation(name: string): boolean {
  return name === 'Local' || timeZone(name) !== null
}

function localTime(atMs: number, location: string): LocalTime {
  const zone = (location === 'Local' ? localZone() : timeZone(location)) ?? utc
  // `zone(atMs).seconds` is the zone's offset from UTC at that time
  const minutes = Math.floor((atMs + zone(atMs).seconds * 1000) / 60_000)
  const days = Math.floor(minutes / minutesPerDay)
  return { ...calendarDay(days), minute: minutes - days * minutesPerDay, weekday: weekdayOf(days) }
}

function weekdayOf(daysSinceEpoch: number): number {
  // The remainder is negative for days before the epoch
  const remainder = (daysSinceEpoch + epochWeekday) % 7
  return (remainder + 7) % 7
}

export class TimeIntervals {
  readonly #intervals: ReadonlyMap<string, readonly TimeInterval[]>
  constructor(intervals: ReadonlyMap<string, readonly TimeInterval[]>) {
    this.#intervals = intervals
  }
  /** Returns those of the named intervals that contain `atMs`. */
  containing(names: readonly string[], atMs: number): readonly string[] {
    return names.filter((name) => this.#intervals.get(name)?.some((interval) => isInside(interval, atMs)) ?? false)
  }
}
