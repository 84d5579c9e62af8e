// Reads times as Grafana writes them: `now-6h`, `now/d`, milliseconds, ISO; and durations with one or several units.
import { dateMath } from '../../../../protocols/http/dashboards/syntax.ts'
import { pageCalendar, timeText } from '../text.ts'

const unitMs: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1e3,
  m: 6e4,
  h: 36e5,
  d: 864e5,
  w: 6048e5,
  M: 2592e6,
  y: 31536e6,
}

/** Converts `1h30m`, `15s` or `>10s` to ms; null if the text is not a duration. A plain number means seconds. */
export function durationMs(text: string): number | null {
  const trimmed = text.trim().replace(/^>=?\s*/, '')
  if (/^\d+(\.\d+)?$/.test(trimmed)) return Number(trimmed) * 1000
  if (!/^(\d+(\.\d+)?(ms|[smhdwMy]))+$/.test(trimmed)) return null
  let ms = 0
  for (const [, count, unit] of trimmed.matchAll(/(\d+(?:\.\d+)?)(ms|[smhdwMy])/g)) ms += Number(count) * unitMs[unit!]!
  return ms
}

/** A duration as PromQL expects it: `1m15s`. */
export function durationOf(ms: number): string {
  let rest = Math.round(ms)
  let text = ''
  for (const unit of ['d', 'h', 'm', 's', 'ms']) {
    const count = Math.floor(rest / unitMs[unit]!)
    if (count > 0) text += `${count}${unit}`
    rest -= count * unitMs[unit]!
  }
  return text === '' ? '0s' : text
}

/** Rounds down to the largest unit: 90 s become `1m`. */
export function oneUnit(ms: number): string {
  const unit = ['d', 'h', 'm', 's'].find((one) => ms >= unitMs[one]!) ?? 'ms'
  return `${Math.max(1, Math.floor(ms / unitMs[unit]!))}${unit}`
}

/** A time as the addresses of Prometheus have it, in UTC. */
export const inputTime = (ms: number): string => new Date(ms).toISOString().slice(0, 19).replace('T', ' ')

/** Only years of four digits can be shown and typed. */
const timeMsMin = Date.UTC(1001, 0)
const timeMsMax = Date.UTC(9999, 0)

export type RangeEdge = 'start' | 'end'

/** Null if the text is not a time. As the `end` of a range, `now/d` means the end of the day. */
export function timeOf(text: string, nowMs: number, edge: RangeEdge): number | null {
  const ms = parseTime(text, nowMs, edge)
  return ms >= timeMsMin && ms <= timeMsMax ? ms : null
}

/** NaN if the text is not a time. A date such as `2026-01-31 12:00` is in UTC. */
function parseTime(text: string, nowMs: number, edge: RangeEdge): number {
  const trimmed = text.trim()
  if (/^-?\d{9,}$/.test(trimmed)) return Number(trimmed)

  // In `2026-01-31||-1d`, the date takes the place of `now`
  const [date, steps] = trimmed.split('||')
  if (steps !== undefined) return parseTime(`now${steps}`, parseTime(date!, nowMs, edge), edge)
  if (!trimmed.startsWith('now')) {
    return Date.parse(
      /^\d{4}-\d\d-\d\d( \d\d:\d\d(:\d\d)?)?$/.test(trimmed)
        ? `${trimmed.replace(' ', 'T')}${trimmed.length === 10 ? 'T00:00' : ''}Z`
        : trimmed,
    )
  }

  const math = trimmed.slice(3).replace(/\s/g, '')
  if (!dateMath.test(math)) return NaN

  let ms = nowMs
  // Dashboards count calendar days, as Grafana does; other pages count 24 hours, as Prometheus does. Rounding always
  // needs calendar days, because after a change of the clocks, 24 hours ago may not be yesterday
  const usesCalendarDays = pageCalendar().isOfDashboard || math.includes('/')
  // Each step moves the time (`-6h`) or rounds it (`/d`, or `/fy` for the fiscal year)
  for (const [, sign, count, fiscal, unit] of math.matchAll(/([-+/])(\d*)(f?)(\w)/g))
    ms =
      sign === '/'
        ? edgeOf(ms, unit!, edge, fiscal !== '')
        : moved(ms, Number(sign! + (count || '1')), unit!, usesCalendarDays)
  return ms
}

/** How far the clocks of the chosen time zone are ahead of UTC at this time. */
export const zoneOffsetMs = (ms: number): number =>
  Date.parse(`${timeText(ms).replace(' ', 'T')}Z`) - Math.floor(Math.trunc(ms) / 1000) * 1000

/** Applies `change` to the calendar and clock of the chosen time zone, which it gets as the UTC fields of a date. */
function onCalendar(ms: number, change: (at: Date) => void): number {
  // Skips NaN and times that are thousands of years away, whose zone offset may not be computable
  if (!(Math.abs(ms) < 1e14)) return ms

  const at = new Date(ms + zoneOffsetMs(ms))
  change(at)
  const localMs = at.getTime()
  if (!(localMs >= timeMsMin && localMs <= timeMsMax)) return NaN

  // Converts back with the first offset that is valid then: the original one, that of the day before, or that of the
  // day after. A time that a change of the clocks skips has none, and gets the offset of the day before
  const offsets = [-1, 1].map((days) => zoneOffsetMs(localMs + days * unitMs['d']!))
  return (
    localMs -
    ([zoneOffsetMs(ms), ...offsets].find((offset) => zoneOffsetMs(localMs - offset) === offset) ?? offsets[0]!)
  )
}

const monthsOf: Readonly<Record<string, number>> = { M: 1, Q: 3, y: 12 }

/** @param usesCalendarDays whether days and weeks are those of the calendar, and not multiples of 24 hours. */
function moved(ms: number, count: number, unit: string, usesCalendarDays: boolean): number {
  if (usesCalendarDays && (unit === 'd' || unit === 'w'))
    return onCalendar(ms, (at) => at.setTime(at.getTime() + count * unitMs[unit]!))

  const months = monthsOf[unit]
  if (months === undefined) return ms + count * unitMs[unit]!
  return onCalendar(ms, (at) => {
    const day = at.getUTCDate()
    at.setUTCMonth(at.getUTCMonth() + count * months)
    // A day that the month lacks has overflowed into the next one
    if (at.getUTCDate() !== day) at.setUTCDate(0)
  })
}

/** Beginning or end of the minute, day, … in the chosen time zone. */
function edgeOf(ms: number, unit: string, edge: RangeEdge, isFiscal: boolean): number {
  if (!(Math.abs(ms) < 1e14)) return ms
  if ('smh'.includes(unit)) {
    const start = ms - ((ms + zoneOffsetMs(ms)) % unitMs[unit]!)
    return edge === 'end' ? start + unitMs[unit]! - 1 : start
  }

  const { weekStart, fiscalMonth } = pageCalendar()
  const boundaryMs = onCalendar(ms, (at) => {
    // Goes back to the start of the day, and from there to that of the week, month, quarter or year
    at.setUTCHours(0, 0, 0, 0)
    if (unit === 'w') at.setUTCDate(at.getUTCDate() - ((at.getUTCDay() + 7 - weekStart) % 7))
    if (unit in monthsOf)
      at.setUTCMonth(at.getUTCMonth() - ((at.getUTCMonth() + 12 - (isFiscal ? fiscalMonth : 0)) % monthsOf[unit]!), 1)
    // The end is 1 ms before the next period begins
    if (edge === 'end' && unit in monthsOf) at.setUTCMonth(at.getUTCMonth() + monthsOf[unit]!)
    else if (edge === 'end') at.setTime(at.getTime() + unitMs[unit]!)
  })
  return edge === 'end' ? boundaryMs - 1 : boundaryMs
}
