// Grafana's units for durations and dates.
import { nowMs } from '../../server/clock.ts'
import { chosenZone } from '../../text.ts'
import { dateText } from '../../time/date-format.ts'
import { digits, type Format } from './digits.ts'

/** Lengths in seconds. */
const minute = 60
const hour = 3_600
const day = 86_400
const week = 604_800
const year = 31_536_000
const secondsByUnit = { ns: 1e-9, µs: 1e-6, ms: 1e-3, s: 1, min: minute, hour, day, week, year }
type Span = keyof typeof secondsByUnit

type YearOptions = Readonly<{
  /** The length of a year. Grafana counts leap days for some units only. */
  yearSeconds?: number
  /** The shortest duration that is shown in years. */
  yearsFromSeconds?: number
}>

/**
 * Chooses the largest of `spans` that the value reaches: 90 s are 1.5 min.
 * @param inputUnit the unit of the values.
 */
function duration(
  inputUnit: Span,
  spans: readonly Span[],
  { yearSeconds = year, yearsFromSeconds = year }: YearOptions = {},
): Format {
  return (value, decimals) => {
    // The rounding removes the float error of divisions by 1e-9 and the like
    const inInputUnit = (seconds: number): number => Number((seconds / secondsByUnit[inputUnit]).toPrecision(12))
    const isReached = (candidate: Span): boolean =>
      Math.abs(value) >= inInputUnit(candidate === 'year' ? yearsFromSeconds : secondsByUnit[candidate])
    const span = value === 0 ? inputUnit : (spans.findLast(isReached) ?? spans[0]!)

    const spanSize = inInputUnit(span === 'year' ? yearSeconds : secondsByUnit[span])
    // For a span below the input unit, multiplying by a whole number avoids the float error of a division
    const amount = spanSize < 1 ? value * Math.round(1 / spanSize) : value / spanSize
    const isZeroSeconds = value === 0 && inputUnit === 's'
    const text = digits(amount, isZeroSeconds ? 0 : decimals)

    // The spans below an hour are abbreviations, which have no plural
    const isPlural = secondsByUnit[span] >= hour && text !== '1'
    return `${text} ${span}${isPlural ? 's' : ''}`
  }
}
const seconds = duration('s', Object.keys(secondsByUnit) as Span[], { yearSeconds: 31_556_900 })

/** Writes a negative duration as `… ago`. */
const withAgo =
  (format: Format): Format =>
  (value, decimals) =>
    format(Math.abs(value), decimals) + (value < 0 ? ' ago' : '')

/** Divides a duration into whole units, from the first one that it reaches. @param sizes in seconds. */
function splitIntoUnits(
  ms: number,
  sizes: Readonly<Record<string, number>>,
): (readonly [count: number, unit: string])[] {
  const parts: (readonly [number, string])[] = []
  let remainingMs = ms
  for (const [unit, size] of Object.entries(sizes)) {
    const unitMs = size * 1000
    if (remainingMs >= unitMs || parts.length > 0) parts.push([Math.floor(remainingMs / unitMs), unit])
    remainingMs %= unitMs
  }
  return parts
}

const spelledUnitSeconds = { year, month: 30 * day, week, day, hour, minute, second: 1, millisecond: 1e-3 }

/** `1 day, 2 hours`: each decimal adds a unit. */
const spelled = (inputUnit: 'second' | 'millisecond'): Format =>
  withAgo((value, decimals = 0) => {
    const inputUnitMs = spelledUnitSeconds[inputUnit] * 1000
    const parts = splitIntoUnits(value * inputUnitMs, spelledUnitSeconds).slice(0, decimals + 1)
    if (parts.length === 0) return `0 ${inputUnit}s`
    return parts.map(([count, unit]) => `${count} ${unit}${count === 1 ? '' : 's'}`).join(', ')
  })

const clockUnitSeconds = { h: hour, m: minute, s: 1, ms: 1e-3 }
const clockDigitsMin: Readonly<Record<string, number>> = { h: 1, m: 2, s: 2, ms: 3 }

/** `1h:02m:03s:004ms`: each decimal adds a unit. */
const clock: Format = (ms, decimals = 3) => {
  const sign = ms < 0 ? '-' : ''
  const parts = splitIntoUnits(Math.abs(ms), clockUnitSeconds).slice(0, decimals + 1)
  if (parts.length === 0) return `${sign}000ms`
  return sign + parts.map(([count, unit]) => String(count).padStart(clockDigitsMin[unit]!, '0') + unit).join(':')
}

/** `01:02:03`, from seconds. */
const hms = (value: number): string =>
  [value / hour, (value % hour) / minute, value % minute]
    .map((part) => String(Math.floor(part)).padStart(2, '0'))
    .join(':')

/** Each unit is used while its rounded count is below the limit. */
const roughUnits = [
  { unit: 'minute', unitSeconds: minute, limit: 45 },
  { unit: 'hour', unitSeconds: hour, limit: 22 },
  { unit: 'day', unitSeconds: day, limit: 26 },
  { unit: 'month', unitSeconds: 2_629_746, limit: 11 },
  { unit: 'year', unitSeconds: 31_556_952, limit: Infinity },
]
const fewSecondsLimit = 44.5

/** Such as `3 hours` or `a day`. */
function roughDuration(totalSeconds: number): string {
  if (totalSeconds < fewSecondsLimit) return 'a few seconds'

  const { unit, unitSeconds } = roughUnits.find((rough) => Math.round(totalSeconds / rough.unitSeconds) < rough.limit)!
  const count = Math.round(totalSeconds / unitSeconds)
  if (count > 1) return `${count} ${unit}s`
  return unit === 'hour' ? 'an hour' : `a ${unit}`
}

/** Such as `3 hours ago` or `in a day`. */
function fromNow(ms: number): string {
  const text = roughDuration(Math.abs(ms - nowMs()) / 1000)
  return ms > nowMs() ? `in ${text}` : `${text} ago`
}

const isToday = (ms: number): boolean => dateText(ms, 'Y-M-D') === dateText(nowMs(), 'Y-M-D')
const iso = (ms: number, hasDate = true): string => dateText(ms, `${hasDate ? 'YYYY-MM-DD ' : ''}HH:mm:ss`)
const american = (ms: number, hasDate = true): string => dateText(ms, `${hasDate ? 'MM/DD/YYYY ' : ''}h:mm:ss a`)
const local = (ms: number, hasDate = true): string =>
  new Date(ms).toLocaleString(undefined, {
    ...(hasDate && { year: 'numeric', month: '2-digit', day: '2-digit' }),
    hour: '2-digit',
    minute: '2-digit',
    second: '2-digit',
    timeZone: chosenZone() ?? undefined,
  })

export const timeFormats: Readonly<Record<string, Format>> = {
  ns: duration('ns', ['ns', 'µs', 'ms', 's', 'min', 'hour', 'day']),
  µs: duration('µs', ['µs', 'ms', 's']),
  ms: duration('ms', ['ms', 's', 'min', 'hour', 'day', 'year']),
  s: seconds,
  m: duration('min', ['min', 'hour', 'day', 'week', 'year'], { yearSeconds: 31_556_880, yearsFromSeconds: 60 * week }),
  h: duration('hour', ['hour', 'day', 'week', 'year']),
  d: duration('day', ['day', 'week', 'year']),
  // SNMP's unit: hundredths of a second
  timeticks: (value, decimals) => seconds(value / 100, decimals),
  dtdurations: spelled('second'),
  dtdurationms: spelled('millisecond'),
  dthms: withAgo(hms),
  dtdhms: withAgo((value) => (value >= day ? `${Math.floor(value / day)} d ` : '') + hms(value % day)),
  clockms: clock,
  clocks: (value, decimals) => clock(value * 1000, decimals),
  dateTimeAsSystem: (ms) => iso(ms),
  dateTimeAsIso: (ms) => iso(ms),
  dateTimeAsIsoNoDateIfToday: (ms) => iso(ms, !isToday(ms)),
  dateTimeAsUS: (ms) => american(ms),
  dateTimeAsUSNoDateIfToday: (ms) => american(ms, !isToday(ms)),
  dateTimeAsLocal: (ms) => local(ms),
  dateTimeAsLocalNoDateIfToday: (ms) => local(ms, !isToday(ms)),
  dateTimeFromNow: fromNow,
}
