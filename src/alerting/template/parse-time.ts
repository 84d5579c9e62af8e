// Go's time.ParseInLocation for UTC: parses a text with a layout, which shows how the reference time is written.
// The reference time is Mon Jan 2 15:04:05 MST 2006. So in a layout, `2006` stands for the year and `04` for the
// minute.
import { daysInMonth, daysOf } from '../../core/base/calendar.ts'
import { utc } from '../../core/base/time-zone.ts'
import { quote } from '../../core/model/labels.ts'
import { layoutWord, months, weekdays } from './time.ts'
import { FunctionError, TimeValue } from './value.ts'

type Parts = {
  year: number
  month: number
  day: number
  /** The day of the year, from 1; 0 if the text has none. */
  yearDay: number
  hour: number
  /** Null if the text has neither AM nor PM. */
  afternoon: boolean | null
  minute: number
  second: number
  nanos: number
  offsetSeconds: number
  /** A zone whose offset is unknown. Go uses that of UTC. */
  zoneName: string
}

const fractionNanos = (digits: string): number => Number(digits.slice(0, 9).padEnd(9, '0'))
/** The pattern for an offset such as `-07:00`: a sign, and as many pairs of digits as the layout has. */
const offsetPattern = (word: string): string => {
  const colon = word.includes(':') ? ':' : ''
  const count = word.replace(/[^0-9]/g, '').length / 2
  return `([+-])(\\d\\d)${`${colon}(\\d\\d)`.repeat(count - 1)}`
}

/** A regular expression for one element of a layout, and a function that stores its match in the parts of the time. */
type Reader = readonly [pattern: string, take: (parts: Parts, found: readonly string[]) => void]

const number = (
  pattern: string,
  part: 'year' | 'month' | 'day' | 'yearDay' | 'hour' | 'minute' | 'second',
  change = (value: number): number => value,
): Reader => [pattern, (parts, found) => (parts[part] = change(Number(found[0]!.trim())))]
const monthReader = (names: readonly string[]): Reader => [
  names.join('|'),
  (parts, found) => (parts.month = names.findIndex((name) => name.toLowerCase() === found[0]!.toLowerCase()) + 1),
]
const halfReader = (pattern: string): Reader => [
  pattern,
  (parts, found) => (parts.afternoon = found[0]!.toLowerCase() === 'pm'),
]
const short = (names: readonly string[]): string[] => names.map((name) => name.slice(0, 3))
/** An hour above 12 becomes NaN, which `nanosOf` reports as out of range. */
const upTo12 = (hour: number): number => (hour > 12 ? NaN : hour)

const readers: Readonly<Record<string, Reader>> = {
  '2006': number('\\d{4}', 'year'),
  '06': number('\\d\\d', 'year', (value) => value + (value >= 69 ? 1900 : 2000)),
  January: monthReader(months),
  Jan: monthReader(short(months)),
  Monday: [weekdays.join('|'), () => {}],
  Mon: [short(weekdays).join('|'), () => {}],
  '1': number('\\d\\d?', 'month'),
  '01': number('\\d\\d', 'month'),
  '2': number(' ?\\d\\d?', 'day'),
  _2: number(' ?\\d\\d?', 'day'),
  '02': number('\\d\\d', 'day'),
  __2: number(' {0,2}\\d{1,3}', 'yearDay'),
  '002': number('\\d{3}', 'yearDay'),
  '15': number('\\d\\d?', 'hour'),
  '3': number('\\d\\d?', 'hour', upTo12),
  '03': number('\\d\\d', 'hour', upTo12),
  '4': number('\\d\\d?', 'minute'),
  '04': number('\\d\\d', 'minute'),
  '5': number('\\d\\d?', 'second'),
  '05': number('\\d\\d', 'second'),
  PM: halfReader('AM|PM'),
  pm: halfReader('am|pm'),
  MST: ['[A-Z]{3,5}|[+-]\\d\\d(?:\\d\\d)?', (parts, found) => (parts.zoneName = found[0]!)],
}

/** The reader for one element of the layout, such as `2006` or `-07:00`. */
function readerOf(word: string): Reader {
  const known = readers[word]
  if (known !== undefined) return known
  if (/^[.,]/.test(word)) {
    // A fraction of a second: `.000` requires exactly these digits, and `.999` accepts any number of them, or none
    const digits = word.length - 1
    const pattern = word[1] === '0' ? `[.,](\\d{${digits}})` : '(?:[.,](\\d+))?'
    return [pattern, (parts, found) => (parts.nanos = fractionNanos(found[1] ?? ''))]
  }
  const offset = offsetPattern(word)
  return [
    word.startsWith('Z') ? `Z|${offset}` : offset,
    (parts, [, sign, hours = '0', minutes = '0', seconds = '0']) =>
      (parts.offsetSeconds = (sign === '-' ? -1 : 1) * (Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds))),
  ]
}

/** The moment that a text describes. Throws a FunctionError with Go's message. */
export function parseTime(layout: string, text: string): TimeValue {
  const fail = (why: string): never => {
    throw new FunctionError(`parsing time ${quote(text)}${why}`)
  }
  const parts: Parts = {
    year: 0,
    month: 1,
    day: 1,
    yearDay: 0,
    hour: 0,
    afternoon: null,
    minute: 0,
    second: 0,
    nanos: 0,
    offsetSeconds: 0,
    zoneName: '',
  }
  let at = 0
  const literal = (expected: string): void => {
    const cannot = (): never =>
      fail(` as ${quote(layout)}: cannot parse ${quote(text.slice(at))} as ${quote(expected)}`)
    // A space in the layout matches any number of spaces, and at the end also none
    for (const part of expected.split(/( +)/)) {
      if (!part.startsWith(' ')) {
        if (!text.startsWith(part, at)) cannot()
        at += part.length
      } else {
        if (at < text.length && text[at] !== ' ') cannot()
        while (text[at] === ' ') at++
      }
    }
  }
  const read = (pattern: string): RegExpExecArray | null => {
    const sticky = new RegExp(pattern, 'yi')
    sticky.lastIndex = at
    const found = sticky.exec(text)
    if (found !== null) at = sticky.lastIndex
    return found
  }
  let done = 0
  for (const match of layout.matchAll(layoutWord)) {
    literal(layout.slice(done, match.index))
    done = match.index + match[0].length
    const [pattern, take] = readerOf(match[0])
    const values = read(`(?:${pattern})`)
    if (values === null)
      return fail(` as ${quote(layout)}: cannot parse ${quote(text.slice(at))} as ${quote(match[0])}`)
    take(parts, values)
    // A fraction after the seconds is read even if the layout has none
    const fraction = /^0?5$/.test(match[0]) && !/^[.,][09]/.test(layout.slice(done)) ? read('[.,](\\d+)') : null
    if (fraction !== null) parts.nanos = fractionNanos(fraction[1]!)
  }
  literal(layout.slice(done))
  if (at < text.length) fail(`: extra text: ${quote(text.slice(at))}`)
  const nanos = nanosOf(parts, (what) => fail(`: ${what} out of range`))
  const { offsetSeconds: seconds, zoneName: name } = parts
  return new TimeValue(nanos, seconds === 0 && ['', 'UTC'].includes(name) ? utc : () => ({ seconds, name }))
}

function nanosOf(parts: Parts, outOfRange: (what: string) => never): bigint {
  const { year, month, day, minute, second } = parts
  if (month < 1 || month > 12) outOfRange('month')
  if (day < 1 || day > daysInMonth(year, month)) outOfRange('day')
  if (parts.yearDay > 366) outOfRange('day-of-year')
  const hour =
    parts.afternoon === true && parts.hour < 12
      ? parts.hour + 12
      : parts.afternoon === false && parts.hour === 12
        ? 0
        : parts.hour
  if (!(hour <= 23)) outOfRange('hour')
  if (minute > 59) outOfRange('minute')
  if (second > 59) outOfRange('second')
  const days = parts.yearDay > 0 ? daysOf(year, 1, 1) + parts.yearDay - 1 : daysOf(year, month, day)
  const seconds = days * 86_400 + hour * 3600 + minute * 60 + second - parts.offsetSeconds
  return BigInt(seconds) * 1_000_000_000n + BigInt(parts.nanos)
}
