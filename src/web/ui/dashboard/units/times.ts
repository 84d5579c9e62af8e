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
const secondsOf = { ns: 1e-9, µs: 1e-6, ms: 1e-3, s: 1, min: minute, hour, day, week, year }
type Span = keyof typeof secondsOf

/**
 * Chooses the largest of `spans` that the value reaches: 90 s are 1.5 min.
 * @param inputUnit the unit of the values.
 * @param yearSeconds the length of a year. Grafana counts leap days for some units only.
 * @param yearsFromSeconds the shortest duration that is shown in years.
 */
function duration(inputUnit: Span, spans: readonly Span[], yearSeconds = year, yearsFromSeconds = year): Format {
  return (value, decimals) => {
    // The rounding removes the float error of divisions by 1e-9 and the like
    const inInputUnit = (seconds: number): number => Number((seconds / secondsOf[inputUnit]).toPrecision(12))
    const isReached = (one: Span): boolean =>
      Math.abs(value) >= inInputUnit(one === 'year' ? yearsFromSeconds : secondsOf[one])
    const span = value === 0 ? inputUnit : (spans.findLast(isReached) ?? spans[0]!)

    // For a span below the input unit, multiplying by a whole number avoids the float error of a division
    const size = inInputUnit(span === 'year' ? yearSeconds : secondsOf[span])
    const text = digits(
      size < 1 ? value * Math.round(1 / size) : value / size,
      value === 0 && inputUnit === 's' ? 0 : decimals,
    )
    return `${text} ${span}${secondsOf[span] >= hour && text !== '1' ? 's' : ''}`
  }
}
const seconds = duration('s', Object.keys(secondsOf) as Span[], 31_556_900)

/** Writes a negative duration as `… ago`. */
const signed =
  (format: Format): Format =>
  (value, decimals) =>
    format(Math.abs(value), decimals) + (value < 0 ? ' ago' : '')

/** Divides a duration into whole units, from the first one that it reaches. */
function partsOf(ms: number, sizes: Readonly<Record<string, number>>): (readonly [count: number, unit: string])[] {
  const parts: (readonly [number, string])[] = []
  let rest = ms
  for (const [unit, size] of Object.entries(sizes)) {
    if (rest >= size * 1000 || parts.length > 0) parts.push([Math.floor(rest / (size * 1000)), unit])
    rest %= size * 1000
  }
  return parts
}

const spelledSizes = { year, month: 30 * day, week, day, hour, minute, second: 1, millisecond: 1e-3 }

/** `1 day, 2 hours`: each decimal adds a unit. */
const spelled = (inputUnit: 'second' | 'millisecond'): Format =>
  signed(
    (value, decimals = 0) =>
      partsOf(value * (spelledSizes[inputUnit] * 1000), spelledSizes)
        .slice(0, decimals + 1)
        .map(([count, unit]) => `${count} ${unit}${count === 1 ? '' : 's'}`)
        .join(', ') || `0 ${inputUnit}s`,
  )

/** `1h:02m:03s:004ms`: each decimal adds a unit. */
const clock: Format = (ms, decimals = 3) =>
  (ms < 0 ? '-' : '') +
  (partsOf(Math.abs(ms), { h: hour, m: minute, s: 1, ms: 1e-3 })
    .slice(0, decimals + 1)
    .map(([count, unit]) => String(count).padStart(unit === 'h' ? 1 : unit.length + 1, '0') + unit)
    .join(':') || '000ms')

const hms = (value: number): string =>
  [value / hour, (value % hour) / minute, value % minute]
    .map((part) => String(Math.floor(part)).padStart(2, '0'))
    .join(':')

/** Each unit is used while its rounded count is below the limit. The entries are name, length in seconds, and limit. */
const roughUnits = [
  ['minute', minute, 45],
  ['hour', hour, 22],
  ['day', day, 26],
  ['month', 2_629_746, 11],
  ['year', 31_556_952, Infinity],
] as const

/** Such as `3 hours ago` or `in a day`. */
function fromNow(ms: number): string {
  const distance = Math.abs(ms - nowMs()) / 1000
  const [unit, size] = roughUnits.find(([, one, limit]) => Math.round(distance / one) < limit)!
  const count = Math.round(distance / size)
  const text =
    distance < 44.5 ? 'a few seconds' : count > 1 ? `${count} ${unit}s` : `${unit === 'hour' ? 'an' : 'a'} ${unit}`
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
  m: duration('min', ['min', 'hour', 'day', 'week', 'year'], 31_556_880, 60 * week),
  h: duration('hour', ['hour', 'day', 'week', 'year']),
  d: duration('day', ['day', 'week', 'year']),
  // SNMP's unit: hundredths of a second
  timeticks: (value, decimals) => seconds(value / 100, decimals),
  dtdurations: spelled('second'),
  dtdurationms: spelled('millisecond'),
  dthms: signed(hms),
  dtdhms: signed((value) => (value >= day ? `${Math.floor(value / day)} d ` : '') + hms(value % day)),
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
