// The time range of a panel in its parameters. Prometheus has a length and an end, `range_input` and `end_input`. They
// cannot express a range such as Today, which therefore has `from` and `to` as well.
import { rangeBetween, rangeOfLength, resolveRange, type TimeRange } from '../../time/range.ts'
import { durationOf, inputTime } from '../../time/times.ts'

/** Lists are repeated parameters; null removes a parameter. */
export type PanelValues = Readonly<Record<string, string | readonly string[] | null>>

export const defaultRange: TimeRange = { from: 'now-1h', to: 'now' }

/** Null if the panel has no range. @param read returns a parameter of the panel, or ''. */
export function readRange(read: (name: string) => string): TimeRange | null {
  if (read('from') !== '') return { from: read('from'), to: read('to') || 'now' }
  const end = read('end_input') || read('moment_input')
  if (end === '' && read('range_input') === '') return null
  const parsedMs = Date.parse(end.endsWith('Z') ? end : `${end}Z`)
  const endMs = Number.isNaN(parsedMs) ? null : parsedMs
  return rangeOfLength(read('range_input'), endMs) ?? rangeOfLength('1h', endMs)
}

/** The length of a range that ends now, as it is written; undefined for other ranges. */
const lengthOf = ({ from, to }: TimeRange): string | undefined =>
  to === 'now' ? /^now-([1-9]\d*[smhdw])$/.exec(from)?.[1] : undefined

/** Both ends in whole seconds, as Prometheus' parameters have them. */
function endsOf(range: TimeRange, nowMs: number): readonly [startMs: number, endMs: number] {
  const { startMs, endMs } = resolveRange(range, nowMs)
  return [startMs - (startMs % 1000), endMs - (endMs % 1000)]
}

export const fixedRange = (range: TimeRange, nowMs: number): TimeRange => rangeBetween(...endsOf(range, nowMs))

/** The parameters for a range. `moment_input` is an older name for the end, which is removed. */
export function rangeValues(range: TimeRange, nowMs: number): PanelValues {
  const [startMs, endMs] = endsOf(range, nowMs)
  const length = lengthOf(range)
  const needsEnds = length === undefined && (range.from.startsWith('now') || range.to.startsWith('now'))
  return {
    range_input: length ?? durationOf(endMs - startMs),
    end_input: range.to === 'now' ? null : inputTime(endMs),
    moment_input: null,
    ...(needsEnds ? range : { from: null, to: null }),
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
  const followsClock = isGraph ? lengthOf(range) !== undefined : range.to === 'now'
  return { rangeMs: endMs - startMs, endMs: followsClock ? null : endMs }
}
