// Go's time.Time and time.Duration: how they are printed, and their methods.
// Times are nanoseconds since the epoch. A `TimeZone` is a function that gives the zone's offset (`seconds`) and name
// at a time in milliseconds. A layout shows how Go's reference time, Mon Jan 2 15:04:05 MST 2006, is written.
import { calendarDay, daysOf } from '../../core/base/calendar.ts'
import { localZone, utc } from '../../core/base/time-zone.ts'
import type { TimeZone } from '../../core/base/time-zone.ts'
import { quote } from '../../core/model/labels.ts'
import type { Methods } from './value.ts'
import { BytesValue, DurationValue, FunctionError, LocationValue, NamedInteger, TimeValue } from './value.ts'

const secondNanos = 1_000_000_000n
const dayMs = 86_400_000
export const months = [
  'January',
  'February',
  'March',
  'April',
  'May',
  'June',
  'July',
  'August',
  'September',
  'October',
  'November',
  'December',
]
export const weekdays = ['Sunday', 'Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday']
/** Go's zero time: the start of the year 1. */
export const zeroTimeNanos = -62_135_596_800n * secondNanos

export type CalendarTime = Readonly<{
  year: number
  /** 1 … 12 */
  month: number
  day: number
  hour: number
  minute: number
  second: number
  nanos: number
  /** 0 = Sunday */
  weekday: number
  /** 1 … 366 */
  yearDay: number
}>

function floorDivide(value: bigint, by: bigint): bigint {
  const quotient = value / by
  return value % by < 0n ? quotient - 1n : quotient
}

/** The date in the Gregorian calendar, also for earlier times, in UTC. */
export function calendarOf(nanos: bigint): CalendarTime {
  const seconds = floorDivide(nanos, secondNanos)
  const days = Number(floorDivide(seconds, 86_400n))
  const ofDay = Number(seconds - BigInt(days) * 86_400n)
  const { year, month, day } = calendarDay(days)
  return {
    year,
    month,
    day,
    hour: Math.floor(ofDay / 3600),
    minute: Math.floor(ofDay / 60) % 60,
    second: ofDay % 60,
    nanos: Number(nanos - seconds * secondNanos),
    weekday: (((days + 4) % 7) + 7) % 7,
    yearDay: days - daysOf(year, 1, 1) + 1,
  }
}

/** Time.String: `2015-11-05 12:00:00.123 +0000 UTC`. */
export function printTime(nanos: bigint, zone: TimeZone = utc): string {
  return formatTime(nanos, '2006-01-02 15:04:05.999999999 -0700 MST', zone)
}

/** The time as JSON has it, without quotation marks. */
export const printRfc3339 = ({ nanos, zone }: TimeValue): string =>
  formatTime(nanos, '2006-01-02T15:04:05.999999999Z07:00', zone)

/** Time.GoString, which `%#v` prints. */
export function printGoTime({ nanos, zone }: TimeValue): string {
  const { year, month, day, hour, minute, second, nanos: fraction } = calendarOf(localNanos(nanos, zone))
  const { text: name } = new LocationValue(zone)
  const location = zone === utc || name === 'Local' ? `time.${name}` : `time.Location(${quote(name)})`
  return `time.Date(${[year, `time.${months[month - 1]!}`, day, hour, minute, second, fraction, location].join(', ')})`
}

/** The runtime does not say whether an offset is summer time, so it is compared with those of January and July. */
function isSummerTime({ nanos, zone }: TimeValue): boolean {
  const { year } = calendarOf(nanos)
  return [1, 7].some((month) => offsetSeconds(nanos, zone) > zone(daysOf(year, month, 1) * dayMs).seconds)
}

function offsetSeconds(nanos: bigint, zone: TimeZone): number {
  return zone === utc ? 0 : zone(Number(floorDivide(nanos, 1_000_000n))).seconds
}

/** The local time of a zone, in nanoseconds. */
function localNanos(nanos: bigint, zone: TimeZone): bigint {
  return nanos + BigInt(offsetSeconds(nanos, zone)) * secondNanos
}

/** Formats an offset such as `+0530`. `word` is the layout: -07, -0700, -07:00, each also with seconds. */
function printOffset(seconds: number, word: string): string {
  const size = Math.abs(seconds)
  const colon = word.includes(':') ? ':' : ''
  const digits = word.replace(/[^0-9]/g, '').length
  const parts = [size / 3600, (size / 60) % 60, size % 60].slice(0, digits / 2).map((part) => two(Math.floor(part)))
  return `${seconds < 0 ? '-' : '+'}${parts.join(colon)}`
}

/** Matches the elements of a layout, the longer ones first. */
export const layoutWord =
  /2006|January|Jan|Monday|Mon|MST|__2|002|01|02|03|04|05|06|15|_2(?!006)|Z070000|Z07:00:00|Z0700|Z07:00|Z07|-070000|-07:00:00|-0700|-07:00|-07|PM|pm|[.,]0+(?![0-9])|[.,]9+(?![0-9])|1|2|3|4|5/g

const two = (value: number): string => String(value).padStart(2, '0')
/** Prints each element of a layout. The keys are from Go's reference time, Mon Jan 2 15:04:05 MST 2006. */
const printers: Readonly<Record<string, (time: CalendarTime) => string>> = {
  '2006': ({ year }) => (year < 0 ? '-' : '') + String(Math.abs(year)).padStart(4, '0'),
  '06': ({ year }) => two(((year % 100) + 100) % 100),
  January: ({ month }) => months[month - 1]!,
  Jan: ({ month }) => months[month - 1]!.slice(0, 3),
  Monday: ({ weekday }) => weekdays[weekday]!,
  Mon: ({ weekday }) => weekdays[weekday]!.slice(0, 3),
  '01': ({ month }) => two(month),
  '1': ({ month }) => String(month),
  '02': ({ day }) => two(day),
  _2: ({ day }) => String(day).padStart(2, ' '),
  '2': ({ day }) => String(day),
  __2: ({ yearDay }) => String(yearDay).padStart(3, ' '),
  '002': ({ yearDay }) => String(yearDay).padStart(3, '0'),
  '15': ({ hour }) => two(hour),
  '03': ({ hour }) => two(hour % 12 || 12),
  '3': ({ hour }) => String(hour % 12 || 12),
  '04': ({ minute }) => two(minute),
  '4': ({ minute }) => String(minute),
  '05': ({ second }) => two(second),
  '5': ({ second }) => String(second),
  PM: ({ hour }) => (hour >= 12 ? 'PM' : 'AM'),
  pm: ({ hour }) => (hour >= 12 ? 'pm' : 'am'),
}

/** Time.Format with Go's reference layout. */
export function formatTime(nanos: bigint, layout: string, zone: TimeZone = utc): string {
  const clock = zone(Number(floorDivide(nanos, 1_000_000n)))
  const time = calendarOf(nanos + BigInt(clock.seconds) * secondNanos)
  return layout.replace(layoutWord, (word: string, offset: number) => {
    // In "Janet", Jan is not a month: Go checks the next letter
    if ((word === 'Jan' || word === 'Mon') && /^[a-z]/.test(layout.slice(offset + 3))) return word
    if (word === 'MST') return clock.name === '' ? printOffset(clock.seconds, '-0700') : clock.name
    const print = printers[word]
    if (print !== undefined) return print(time)
    if (word.startsWith('Z')) return clock.seconds === 0 ? 'Z' : printOffset(clock.seconds, word)
    if (word.startsWith('-')) return printOffset(clock.seconds, word)
    // What remains is a fraction of a second: `.000` keeps zeros at the end, and `.999` drops them
    const digits = String(time.nanos)
      .padStart(9, '0')
      .slice(0, word.length - 1)
    if (word[1] === '0') return word[0]! + digits.padEnd(word.length - 1, '0')
    const trimmed = digits.replace(/0+$/, '')
    return trimmed === '' ? '' : word[0]! + trimmed
  })
}

/** Duration.String: `1h2m3.5s`, `1.5µs`, `0s`. */
export function printDuration(nanos: bigint): string {
  if (nanos === 0n) return '0s'
  const sign = nanos < 0n ? '-' : ''
  const size = nanos < 0n ? -nanos : nanos
  const fraction = (unit: bigint, digits: number): string => {
    const rest = (size % unit).toString().padStart(digits, '0').replace(/0+$/, '')
    return rest === '' ? '' : `.${rest}`
  }
  if (size < 1_000n) return `${sign}${size}ns`
  if (size < 1_000_000n) return `${sign}${size / 1_000n}${fraction(1_000n, 3)}µs`
  if (size < secondNanos) return `${sign}${size / 1_000_000n}${fraction(1_000_000n, 6)}ms`
  const seconds = size / secondNanos
  const minutes = seconds / 60n
  const hours = minutes / 60n
  const head = hours > 0n ? `${hours}h${minutes % 60n}m` : minutes > 0n ? `${minutes}m` : ''
  return `${sign}${head}${seconds % 60n}${fraction(secondNanos, 9)}s`
}

function timeIn(value: unknown): bigint {
  if (value instanceof TimeValue) return value.nanos
  throw new FunctionError('not a time')
}
function zoneIn(value: unknown): TimeZone {
  if (value instanceof LocationValue) return value.zone
  throw new FunctionError('time: missing Location in call to Time.In')
}
/** Makes a method that returns one part of the local time as an integer. */
const int = (pick: (time: CalendarTime) => number): ((time: TimeValue) => bigint) => {
  return (time) => BigInt(pick(calendarOf(localNanos(time.nanos, time.zone))))
}
const monthOf = ({ month }: CalendarTime): NamedInteger => new NamedInteger('time.Month', months[month - 1]!, month)
const weekdayOf = ({ weekday }: CalendarTime): NamedInteger =>
  new NamedInteger('time.Weekday', weekdays[weekday]!, weekday)
const noParams: readonly string[] = []

export const timeMethods: Methods<TimeValue> = {
  Year: { params: noParams, call: int((t) => t.year) },
  Day: { params: noParams, call: int((t) => t.day) },
  Hour: { params: noParams, call: int((t) => t.hour) },
  Minute: { params: noParams, call: int((t) => t.minute) },
  Second: { params: noParams, call: int((t) => t.second) },
  Nanosecond: { params: noParams, call: int((t) => t.nanos) },
  YearDay: { params: noParams, call: int((t) => t.yearDay) },
  Month: { params: noParams, call: (t) => monthOf(calendarOf(localNanos(t.nanos, t.zone))) },
  Weekday: { params: noParams, call: (t) => weekdayOf(calendarOf(localNanos(t.nanos, t.zone))) },
  Unix: { params: noParams, call: (t) => floorDivide(t.nanos, secondNanos) },
  UnixMilli: { params: noParams, call: (t) => floorDivide(t.nanos, 1_000_000n) },
  UnixMicro: { params: noParams, call: (t) => floorDivide(t.nanos, 1_000n) },
  UnixNano: { params: noParams, call: (t) => t.nanos },
  UTC: { params: noParams, call: (t) => new TimeValue(t.nanos) },
  Local: { params: noParams, call: (t) => new TimeValue(t.nanos, localZone()) },
  String: { params: noParams, call: (t) => printTime(t.nanos, t.zone) },
  In: { params: ['*time.Location'], call: (t, [location]) => new TimeValue(t.nanos, zoneIn(location)) },
  Location: { params: noParams, call: (t) => new LocationValue(t.zone) },
  IsDST: { params: noParams, call: isSummerTime },
  GoString: { params: noParams, call: printGoTime },
  MarshalText: { params: noParams, call: (t) => new BytesValue(printRfc3339(t)) },
  MarshalJSON: { params: noParams, call: (t) => new BytesValue(`"${printRfc3339(t)}"`) },
  IsZero: { params: noParams, call: (t) => t.nanos === zeroTimeNanos },
  Format: { params: ['string'], call: (t, [layout]) => formatTime(t.nanos, layout as string, t.zone) },
  Add: {
    params: ['time.Duration'],
    call: (t, [by]) => new TimeValue(t.nanos + (by as DurationValue).nanos, t.zone),
  },
  AddDate: {
    params: ['int', 'int', 'int'],
    call: (t, [years, monthsMore, days]) => addDate(t, Number(years), Number(monthsMore), Number(days)),
  },
  Sub: { params: ['time.Time'], call: (t, [other]) => new DurationValue(t.nanos - timeIn(other)) },
  Before: { params: ['time.Time'], call: (t, [other]) => t.nanos < timeIn(other) },
  After: { params: ['time.Time'], call: (t, [other]) => t.nanos > timeIn(other) },
  Equal: { params: ['time.Time'], call: (t, [other]) => t.nanos === timeIn(other) },
  Compare: {
    params: ['time.Time'],
    call: (t, [other]) => (t.nanos < timeIn(other) ? -1n : t.nanos > timeIn(other) ? 1n : 0n),
  },
  Round: {
    params: ['time.Duration'],
    call: (t, [by]) => {
      const unit = (by as DurationValue).nanos
      const rest = remainder(t.nanos, unit)
      return new TimeValue(t.nanos - rest + (unit > 0n && rest * 2n >= unit ? unit : 0n), t.zone)
    },
  },
  Truncate: {
    params: ['time.Duration'],
    call: (t, [by]) => new TimeValue(t.nanos - remainder(t.nanos, (by as DurationValue).nanos), t.zone),
  },
}

/** Remainder of a time that is counted from the year 1, as in Go. */
function remainder(nanos: bigint, by: bigint): bigint {
  return by <= 0n ? 0n : (nanos - zeroTimeNanos) % by
}

function addDate({ nanos: moment, zone }: TimeValue, years: number, monthsMore: number, days: number): TimeValue {
  const nanos = localNanos(moment, zone)
  const time = calendarOf(nanos)
  const monthIndex = time.month - 1 + monthsMore
  const year = time.year + years + Math.floor(monthIndex / 12)
  const month = ((monthIndex % 12) + 12) % 12
  if (!(Math.abs(year) < 200_000) || !(Math.abs(days) < 1e8)) throw new FunctionError('date out of range')
  const ofDay = nanos - floorDivide(nanos, BigInt(dayMs) * 1_000_000n) * BigInt(dayMs) * 1_000_000n
  const local = BigInt(daysOf(year, month + 1, 1) + time.day - 1 + days) * BigInt(dayMs) * 1_000_000n + ofDay
  // Uses the offset of that day. If the clocks change within the day, the offset before the change is the first guess
  const guess = local - BigInt(offsetSeconds(moment, zone)) * secondNanos
  return new TimeValue(local - BigInt(offsetSeconds(guess, zone)) * secondNanos, zone)
}

/** Divides like Go: whole part and fraction separately, so that large values keep their digits. */
function inUnits(nanos: bigint, unit: bigint): number {
  return Number(nanos / unit) + Number(nanos % unit) / Number(unit)
}

export const durationMethods: Methods<DurationValue> = {
  Seconds: { params: noParams, call: (d) => inUnits(d.nanos, secondNanos) },
  Minutes: { params: noParams, call: (d) => inUnits(d.nanos, 60n * secondNanos) },
  Hours: { params: noParams, call: (d) => inUnits(d.nanos, 3600n * secondNanos) },
  Milliseconds: { params: noParams, call: (d) => d.nanos / 1_000_000n },
  Microseconds: { params: noParams, call: (d) => d.nanos / 1_000n },
  Nanoseconds: { params: noParams, call: (d) => d.nanos },
  Abs: { params: noParams, call: (d) => new DurationValue(d.nanos < 0n ? -d.nanos : d.nanos) },
  String: { params: noParams, call: (d) => printDuration(d.nanos) },
  Truncate: {
    params: ['time.Duration'],
    call: (d, [by]) => new DurationValue(d.nanos - truncated(d.nanos, (by as DurationValue).nanos)),
  },
  Round: {
    params: ['time.Duration'],
    call: (d, [by]) => {
      const unit = (by as DurationValue).nanos
      const rest = truncated(d.nanos, unit)
      const size = rest < 0n ? -rest : rest
      return new DurationValue(d.nanos - rest + (unit > 0n && size * 2n >= unit ? (rest < 0n ? -unit : unit) : 0n))
    },
  },
}

/** The part of a duration that truncating it to a multiple of `by` removes. */
function truncated(nanos: bigint, by: bigint): bigint {
  return by <= 0n ? 0n : nanos % by
}
