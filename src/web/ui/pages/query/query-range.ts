// The time range of a panel in its parameters. Prometheus has a length and an end, `range_input` and `end_input`. They
// cannot express a range such as Today, which therefore has `from` and `to` as well.
import { queryLink } from '../../text.ts'
import { rangeBetween, rangeOfLength, resolveRange, type TimeRange } from '../../time/range.ts'
import { durationOf, inputTime } from '../../time/times.ts'

/** Lists are repeated parameters; null removes a parameter. */
export type PanelValues = Readonly<Record<string, string | readonly string[] | null>>

export type Times = Readonly<{ startMs: number; endMs: number }>

export const defaultRange: TimeRange = { from: 'now-1h', to: 'now' }

/**
 * Null if the panel has no range.
 * @param read returns a parameter of the panel, or ''.
 */
export function readRange(read: (name: string) => string): TimeRange | null {
  if (read('from') !== '') return { from: read('from'), to: read('to') || 'now' }

  const end = read('end_input') || read('moment_input')
  if (end === '' && read('range_input') === '') return null

  // The end is in UTC, with or without the `Z`
  const parsedMs = Date.parse(end.endsWith('Z') ? end : `${end}Z`)
  const endMs = Number.isNaN(parsedMs) ? null : parsedMs
  return rangeOfLength(read('range_input'), endMs) ?? rangeOfLength('1h', endMs)
}

/** `1h` for the range from `now-1h` to `now`; undefined for a range of any other form. */
function relativeLength({ from, to }: TimeRange): string | undefined {
  if (to !== 'now') return undefined
  const [, length] = /^now-([1-9]\d*[smhdw])$/.exec(from) ?? []
  return length
}

/** Both ends in whole seconds, as Prometheus' parameters have them. */
function endsOf(range: TimeRange, nowMs: number): readonly [startMs: number, endMs: number] {
  const { startMs, endMs } = resolveRange(range, nowMs)
  return [startMs - (startMs % 1000), endMs - (endMs % 1000)]
}

/** The parameters for fixed times. The end keeps its milliseconds, which decide the result of an instant query. */
export function fixedValues({ startMs, endMs }: Times): PanelValues {
  const fraction = endMs % 1000 === 0 ? '' : new Date(endMs).toISOString().slice(-'.000Z'.length, -'Z'.length)
  return { ...rangeValues(rangeBetween(startMs, endMs), endMs), end_input: inputTime(endMs) + fraction }
}

/** The query page with a query as the server has evaluated it. A `stepMs` of 0 is an instant query. */
export function linkToQuery(expr: string, { stepMs, ...times }: Times & Readonly<{ stepMs: number }>): string {
  const { range_input: length, end_input: end } = fixedValues(times)
  const parameters = new URLSearchParams({ 'g0.end_input': String(end) })
  if (stepMs > 0) {
    parameters.set('g0.range_input', String(length))
    parameters.set('g0.step_input', String(stepMs / 1000))
  }
  return `${queryLink(expr, stepMs > 0 ? 'graph' : 'table')}&${parameters.toString()}`
}

/** The parameters for a range. `moment_input` is an older name for the end, which is removed. */
export function rangeValues(range: TimeRange, nowMs: number): PanelValues {
  const [startMs, endMs] = endsOf(range, nowMs)
  const length = relativeLength(range)
  const isRelative = range.from.startsWith('now') || range.to.startsWith('now')
  const needsFromAndTo = isRelative && length === undefined
  return {
    range_input: length ?? durationOf(endMs - startMs),
    end_input: range.to === 'now' ? null : inputTime(endMs),
    moment_input: null,
    ...(needsFromAndTo ? range : { from: null, to: null }),
  }
}

/**
 * The length and the end of the range that a panel queries. Without a graph, `endMs` is the evaluation time. It is null
 * if each request should use the current time.
 */
export function queriedTimes(
  range: TimeRange,
  isGraph: boolean,
  nowMs: number,
): Readonly<{ rangeMs: number; endMs: number | null }> {
  const [startMs, endMs] = endsOf(range, nowMs)
  const followsClock = isGraph ? relativeLength(range) !== undefined : range.to === 'now'
  if (followsClock) return { rangeMs: endMs - startMs, endMs: null }
  return { rangeMs: endMs - startMs, endMs: isGraph ? endMs : resolveRange(range, nowMs).endMs }
}
