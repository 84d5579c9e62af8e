// The time range of a panel in its parameters. Prometheus has a length and an end, `range_input` and `end_input`. They
// cannot express a range such as Today, which therefore has `from` and `to` as well.
import { rangeBetween, rangeOfLength, resolveRange, type TimeRange } from '../../time/range.ts'
import { durationOf, inputTime } from '../../time/times.ts'

/** Lists are repeated parameters; null removes a parameter. */
export type PanelValues = Readonly<Record<string, string | readonly string[] | null>>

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

export const fixedRange = (range: TimeRange, nowMs: number): TimeRange => rangeBetween(...endsOf(range, nowMs))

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
  return { rangeMs: endMs - startMs, endMs: followsClock ? null : endMs }
}
