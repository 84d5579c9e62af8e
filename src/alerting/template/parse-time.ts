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
  isAfternoon: boolean | null
  minute: number
  second: number
  nanos: number
  offsetSeconds: number
  /** An abbreviation such as `CET`; '' if the text has none. As in Go, it does not affect the offset. */
  zoneName: string
}

const nanosDigits = 9
const fractionNanos = (digits: string): number => Number(digits.slice(0, nanosDigits).padEnd(nanosDigits, '0'))

/** The pattern for an offset such as `-07:00`: a sign, and as many pairs of digits as the layout has. */
function offsetPattern(word: string): string {
  const colon = word.includes(':') ? ':' : ''
  const pairCount = word.replace(/[^0-9]/g, '').length / 2
  const furtherPairs = `${colon}(\\d\\d)`.repeat(pairCount - 1)
  return `([+-])(\\d\\d)${furtherPairs}`
}

/** Reads one element of a layout. */
type Reader = Readonly<{
  /** A regular expression for the text. */
  pattern: string
  /** Turns the match of `pattern` into parts of the time. */
  convert: (match: readonly string[]) => Partial<Parts>
}>

const numberReader = (
  pattern: string,
  part: 'year' | 'month' | 'day' | 'yearDay' | 'hour' | 'minute' | 'second',
  change = (value: number): number => value,
): Reader => ({ pattern, convert: ([digits]) => ({ [part]: change(Number(digits!.trim())) }) })

const monthReader = (names: readonly string[]): Reader => ({
  pattern: names.join('|'),
  convert: ([written]) => ({ month: names.findIndex((name) => name.toLowerCase() === written!.toLowerCase()) + 1 }),
})

/** The weekday is read, but ignored. */
const weekdayReader = (names: readonly string[]): Reader => ({ pattern: names.join('|'), convert: () => ({}) })

const amPmReader = (pattern: string): Reader => ({
  pattern,
  convert: ([written]) => ({ isAfternoon: written!.toLowerCase() === 'pm' }),
})

const abbreviate = (names: readonly string[]): string[] => names.map((name) => name.slice(0, 3))
/** An hour above 12 becomes NaN, which `toEpochNanos` reports as out of range. */
const upTo12 = (hour: number): number => (hour > 12 ? NaN : hour)
/** As in Go, two digits stand for a year from 1969 to 2068. */
const withCentury = (year: number): number => year + (year >= 69 ? 1900 : 2000)

const readers: Readonly<Record<string, Reader>> = {
  '2006': numberReader('\\d{4}', 'year'),
  '06': numberReader('\\d\\d', 'year', withCentury),
  January: monthReader(months),
  Jan: monthReader(abbreviate(months)),
  Monday: weekdayReader(weekdays),
  Mon: weekdayReader(abbreviate(weekdays)),
  '1': numberReader('\\d\\d?', 'month'),
  '01': numberReader('\\d\\d', 'month'),
  '2': numberReader(' ?\\d\\d?', 'day'),
  _2: numberReader(' ?\\d\\d?', 'day'),
  '02': numberReader('\\d\\d', 'day'),
  __2: numberReader(' {0,2}\\d{1,3}', 'yearDay'),
  '002': numberReader('\\d{3}', 'yearDay'),
  '15': numberReader('\\d\\d?', 'hour'),
  '3': numberReader('\\d\\d?', 'hour', upTo12),
  '03': numberReader('\\d\\d', 'hour', upTo12),
  '4': numberReader('\\d\\d?', 'minute'),
  '04': numberReader('\\d\\d', 'minute'),
  '5': numberReader('\\d\\d?', 'second'),
  '05': numberReader('\\d\\d', 'second'),
  PM: amPmReader('AM|PM'),
  pm: amPmReader('am|pm'),
  MST: { pattern: '[A-Z]{3,5}|[+-]\\d\\d(?:\\d\\d)?', convert: ([zoneName]) => ({ zoneName: zoneName! }) },
}

/** The reader for one element of the layout, such as `2006` or `-07:00`. */
function readerFor(word: string): Reader {
  const isFraction = /^[.,]/.test(word)
  return readers[word] ?? (isFraction ? fractionReader(word) : offsetReader(word))
}

/** A fraction of a second: `.000` requires exactly these digits, and `.999` accepts any number of them, or none. */
function fractionReader(word: string): Reader {
  const layoutDigits = word.slice(1)
  return {
    pattern: layoutDigits.startsWith('0') ? `[.,](\\d{${layoutDigits.length}})` : '(?:[.,](\\d+))?',
    convert: ([, digits = '']) => ({ nanos: fractionNanos(digits) }),
  }
}

/** The offset from UTC. A layout such as `Z07:00` also accepts `Z`. */
function offsetReader(word: string): Reader {
  const pattern = offsetPattern(word)
  return {
    pattern: word.startsWith('Z') ? `Z|${pattern}` : pattern,
    convert([, sign, hours = '0', minutes = '0', seconds = '0']) {
      const magnitude = Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds)
      return { offsetSeconds: sign === '-' ? -magnitude : magnitude }
    },
  }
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
    isAfternoon: null,
    minute: 0,
    second: 0,
    nanos: 0,
    offsetSeconds: 0,
    zoneName: '',
  }

  // The position in the text
  let offset = 0
  const failExpecting = (expected: string): never =>
    fail(` as ${quote(layout)}: cannot parse ${quote(text.slice(offset))} as ${quote(expected)}`)
  const readLiteral = (expected: string): void => {
    // A space in the layout matches any number of spaces, and at the end also none
    for (const part of expected.split(/( +)/)) {
      if (!part.startsWith(' ')) {
        if (!text.startsWith(part, offset)) failExpecting(expected)
        offset += part.length
      } else {
        if (offset < text.length && text[offset] !== ' ') failExpecting(expected)
        while (text[offset] === ' ') offset++
      }
    }
  }
  const read = (pattern: string): RegExpExecArray | null => {
    const sticky = new RegExp(pattern, 'yi')
    sticky.lastIndex = offset
    const found = sticky.exec(text)
    if (found !== null) offset = sticky.lastIndex
    return found
  }

  let layoutOffset = 0
  for (const layoutMatch of layout.matchAll(layoutWord)) {
    const [word] = layoutMatch
    readLiteral(layout.slice(layoutOffset, layoutMatch.index))
    layoutOffset = layoutMatch.index + word.length

    const { pattern, convert } = readerFor(word)
    const match = read(`(?:${pattern})`) ?? failExpecting(word)
    Object.assign(parts, convert(match))

    // A fraction after the seconds is read even if the layout has none
    const isSeconds = word === '5' || word === '05'
    const layoutHasFraction = /^[.,][09]/.test(layout.slice(layoutOffset))
    if (isSeconds && !layoutHasFraction) {
      const [, digits] = read('[.,](\\d+)') ?? []
      if (digits !== undefined) parts.nanos = fractionNanos(digits)
    }
  }
  readLiteral(layout.slice(layoutOffset))
  if (offset < text.length) fail(`: extra text: ${quote(text.slice(offset))}`)

  const nanos = toEpochNanos(parts, (what) => fail(`: ${what} out of range`))
  const { offsetSeconds: seconds, zoneName: name } = parts
  const isUtc = seconds === 0 && (name === '' || name === 'UTC')
  return new TimeValue(nanos, isUtc ? utc : () => ({ seconds, name }))
}

/** The hour on a clock of 24 hours. */
function hourOfDay({ hour, isAfternoon }: Parts): number {
  if (isAfternoon === true && hour < 12) return hour + 12
  if (isAfternoon === false && hour === 12) return 0
  return hour
}

function toEpochNanos(parts: Parts, outOfRange: (what: string) => never): bigint {
  const { year, month, day, minute, second } = parts
  if (month < 1 || month > 12) outOfRange('month')
  if (day < 1 || day > daysInMonth(year, month)) outOfRange('day')
  if (parts.yearDay > 366) outOfRange('day-of-year')
  const hour = hourOfDay(parts)
  if (Number.isNaN(hour) || hour > 23) outOfRange('hour')
  if (minute > 59) outOfRange('minute')
  if (second > 59) outOfRange('second')

  const days = parts.yearDay > 0 ? daysOf(year, 1, 1) + parts.yearDay - 1 : daysOf(year, month, day)
  const seconds = days * 86_400 + hour * 3600 + minute * 60 + second - parts.offsetSeconds
  return BigInt(seconds) * 1_000_000_000n + BigInt(parts.nanos)
}
