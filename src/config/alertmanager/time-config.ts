// `time_intervals` of alertmanager.yml, and its older name `mute_time_intervals`. Source: alertmanager
// timeinterval/timeinterval.go. Names such as 'config.plain' are its Go types, which appear in error messages.
import { failure, success, type Result } from '../../core/base/result.ts'
import {
  isLocation,
  type InclusiveRange,
  type TimeInterval,
} from '../../alerting/alertmanager/muting/time-intervals.ts'
import { unknownZone } from '../../core/base/time/zone-names.ts'
import { FlowList } from '../../core/schema/dump.ts'
import { alwaysPrinted, field, list, nullableList, optional, struct, text } from '../../core/schema/schema.ts'
import type { Reader, Schema, ValueOf } from '../../core/schema/schema.ts'
import { wholeSection } from '../places.ts'

const weekdays = ['sunday', 'monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday']
const months = [
  'january',
  'february',
  'march',
  'april',
  'may',
  'june',
  'july',
  'august',
  'september',
  'october',
  'november',
  'december',
]

const shortestMonthDays = 28

/** How the ranges of one key, such as `weekdays`, are parsed, printed and checked. */
type RangeKind = Readonly<{
  /** Returns the value of a range's start or end, or the problem with it. */
  read: (text: string) => Result<number>
  print: (value: number) => string
  /** Returns the problem with a range, or null. */
  check: (range: InclusiveRange) => string | null
}>

const parseInteger = (word: string): Result<number> =>
  /^[+-]?\d+$/.test(word)
    ? success(Number(word))
    : failure(`strconv.Atoi: parsing ${JSON.stringify(word)}: invalid syntax`)

const weekdayRange: RangeKind = {
  read: (word) =>
    weekdays.includes(word) ? success(weekdays.indexOf(word)) : failure(`${word} is not a valid weekday`),
  print: (value) => weekdays[value]!,
  // any order is valid: friday:monday continues into the next week
  check: () => null,
}

const dayOfMonthRange: RangeKind = {
  read: parseInteger,
  print: String,
  check({ begin, end }) {
    const invalid = [begin, end].find((day) => day === 0 || Math.abs(day) > 31)
    if (invalid !== undefined) return `${invalid} is not a valid day of the month: out of range`
    if (begin < 0 && end > 0) return 'end day must be negative if start day is negative'
    // Negative days count from the end of the month, so the order of the two days may depend on the month's length. It
    // is checked for the shortest month
    const dayInShortestMonth = (day: number): number => (day < 0 ? shortestMonthDays + day : day)
    return dayInShortestMonth(begin) > dayInShortestMonth(end)
      ? `end day ${end} is always before start day ${begin}`
      : null
  },
}

const monthRange: RangeKind = {
  read(word) {
    if (months.includes(word)) return success(months.indexOf(word) + 1)
    const month = parseInteger(word)
    return month.problem === null ? month : failure(`${word} is not a valid month`)
  },
  print: String,
  check({ begin, end }) {
    const invalid = [begin, end].find((month) => month < 1 || month > 12)
    if (invalid !== undefined) return `${invalid} is not a valid month: out of range`
    return begin > end ? `end month ${months[end - 1] ?? ''} is before start month ${months[begin - 1] ?? ''}` : null
  },
}

const yearRange: RangeKind = {
  read: parseInteger,
  print: String,
  check: ({ begin, end }) => (begin > end ? `end year ${end} is before start year ${begin}` : null),
}

/** The schema of one range, such as `monday:friday` or `monday`. */
function rangeSchema({ read, print, check }: RangeKind): Schema<InclusiveRange> {
  const zero: InclusiveRange = Object.freeze({ begin: 0, end: 0 })
  const textSchema = text()
  return {
    read(node, reader, path) {
      const value = textSchema.read(node, reader, path)?.toLowerCase()
      if (value === undefined) return undefined

      const bounds = value.split(':')
      if (bounds.length > 2) return reader.problem(node.at, path, `couldn't parse range ${value}, invalid format`)
      const begin = read(bounds[0]!)
      const end = read(bounds.at(-1)!)
      if (begin.problem !== null) return reader.problem(node.at, path, begin.problem)
      if (end.problem !== null) return reader.problem(node.at, path, end.problem)

      const parsedRange = Object.freeze({ begin: begin.value, end: end.value })
      const problem = check(parsedRange)
      return problem === null ? parsedRange : reader.problem(node.at, path, problem)
    },
    zero: () => zero,
    isZero: () => false,
    print: ({ begin, end }) => (begin === end ? print(begin) : `${print(begin)}:${print(end)}`),
  }
}

/** Ranges in one list, which is printed on one line: `['monday:friday', 'sunday']`. Null if the key is missing. */
function rangeListSchema(kind: RangeKind): Schema<readonly InclusiveRange[] | null> {
  const itemSchema = rangeSchema(kind)
  return {
    ...nullableList(itemSchema, '[]string'),
    print: (value) => new FlowList((value ?? []).map((range) => itemSchema.print(range) as string)),
  }
}

/** Converts a time such as `17:00` to minutes since midnight. */
function parseMinuteOfDay(time: string): Result<number> {
  if (!/^(([01]\d|2[0-3]):[0-5]\d|24:00)$/.test(time))
    return failure(`couldn't parse timestamp ${time}, invalid format`)
  const [hours, minutes] = time.split(':')
  return success(Number(hours) * 60 + Number(minutes))
}

const timeRange = struct(
  'timeinterval.yamlTimeRange',
  { start_time: alwaysPrinted(text()), end_time: alwaysPrinted(text()) },
  {
    check({ start_time, end_time }, report) {
      if (start_time === '' || end_time === '') return report(wholeSection, 'both start and end times must be provided')
      const start = parseMinuteOfDay(start_time)
      const end = parseMinuteOfDay(end_time)
      if (start.problem !== null) report('start_time', start.problem)
      else if (end.problem !== null) report('end_time', end.problem)
      else if (start.value >= end.value) report(wholeSection, 'start time cannot be equal or greater than end time')
    },
  },
)

function locationProblem(name: string): string | null {
  if (isLocation(name)) return null
  const zoneProblem = unknownZone(name)
  return zoneProblem === null ? null : `unknown time zone ${name}: ${zoneProblem.advice}`
}

const timeInterval = struct('timeinterval.TimeInterval', {
  times: field(nullableList(timeRange, '[]timeinterval.TimeRange')),
  weekdays: field(rangeListSchema(weekdayRange)),
  days_of_month: field(rangeListSchema(dayOfMonthRange)),
  months: field(rangeListSchema(monthRange)),
  years: field(rangeListSchema(yearRange)),
  location: field(optional(text({ check: locationProblem }))),
})

/** @param kindName the kind of interval, for the message about a missing name. */
function namedIntervals(kindName: string) {
  return struct(
    'config.plain',
    { name: alwaysPrinted(text()), time_intervals: alwaysPrinted(list(timeInterval, '[]timeinterval.TimeInterval')) },
    {
      check({ name }, report) {
        if (name === '') report(wholeSection, `missing name in ${kindName}`)
      },
    },
  )
}
export const timeIntervalList = list(namedIntervals('time interval'), '[]config.TimeInterval')
export const muteTimeIntervalList = list(namedIntervals('mute time interval'), '[]config.MuteTimeInterval')
export type NamedIntervalsValue = ValueOf<typeof timeIntervalList>[number]

/**
 * Warnings about the time zones (`location`) of the intervals, each with its position in the file.
 * @param warningOf returns the warning for the name of a time zone, or null.
 */
export function locationWarnings(
  named: readonly NamedIntervalsValue[],
  reader: Reader,
  warningOf: (name: string) => string | null,
): string[] {
  return named
    .flatMap(({ time_intervals }) => time_intervals)
    .flatMap((interval) => {
      const { location } = interval
      const warning = location === null || location === 'Local' ? null : warningOf(location)
      const { line, column } = reader.placeOf(interval)
      return warning === null ? [] : [`${reader.file}:${line}:${column}: ${warning}`]
    })
}

export function toTimeIntervals(value: NamedIntervalsValue): readonly TimeInterval[] {
  return Object.freeze(
    value.time_intervals.map((interval) =>
      Object.freeze({
        times:
          interval.times?.map(({ start_time, end_time }) =>
            Object.freeze({
              startMinute: parseMinuteOfDay(start_time).value!,
              endMinute: parseMinuteOfDay(end_time).value!,
            }),
          ) ?? null,
        weekdays: interval.weekdays,
        daysOfMonth: interval.days_of_month,
        months: interval.months,
        years: interval.years,
        location: interval.location ?? '',
      }),
    ),
  )
}
