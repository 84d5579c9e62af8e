// Finds the first difference between two results of the query API: that of Promhive (`ours`), and that of Prometheus
// (`theirs`).
import { labelsFromObject, printSeries } from '../../../core/model/labels.ts'

type Point = readonly [seconds: number, value: unknown]
type SeriesJson = Readonly<{
  metric: Record<string, string>
  value?: Point
  histogram?: Point
  values?: Point[]
  histograms?: Point[]
}>

/** Values by series and time. A value is the text of a number, or a native histogram. */
export type Points = ReadonlyMap<string, ReadonlyMap<number, unknown>>

/**
 * The order of series and compensated summation change the last digits. A difference of such sums may then be almost 0
 * instead of 0.
 */
const relativeErrorMax = 1e-10
const absoluteErrorMax = 1e-13

/** Converts the field `data` of a response. */
export function pointsOf(data: unknown): Points {
  const { resultType, result } = data as Readonly<{ resultType: string; result: unknown }>
  const all =
    resultType === 'scalar' || resultType === 'string'
      ? [{ metric: {}, value: result as Point }]
      : ((result ?? []) as SeriesJson[])

  return new Map(
    all.map(({ metric, value, histogram, values = [], histograms = [] }: SeriesJson) => {
      const single = value ?? histogram
      const points = single === undefined ? values.concat(histograms) : [single]
      const byTimeMs = new Map(points.map(([seconds, one]) => [Math.round(seconds * 1000), one]))
      return [printSeries(labelsFromObject(metric)), byTimeMs]
    }),
  )
}

/** Null if the results are equal. */
export function firstDifference(
  ours: Points,
  theirs: Points,
  isEqual = isSame,
): Readonly<{ timeMs: number; text: string }> | null {
  for (const series of new Set([...ours.keys(), ...theirs.keys()])) {
    const own = ours.get(series)
    const other = theirs.get(series)
    for (const timeMs of new Set([...(own?.keys() ?? []), ...(other?.keys() ?? [])])) {
      const a = own?.get(timeMs)
      const b = other?.get(timeMs)
      if (!isEqual(a, b))
        return { timeMs, text: `${series} is ${shown(a)} in Promhive, and ${shown(b)} in Prometheus.` }
    }
  }
  return null
}

function shown(value: unknown): string {
  if (value === undefined) return 'missing'
  return typeof value === 'string' ? value : JSON.stringify(value)
}

/** Compares numbers, which the API writes as texts, up to rounding, and histograms field by field. */
function isSame(a: unknown, b: unknown): boolean {
  if (a === b) return true
  if (typeof a === 'string' && typeof b === 'string') return isClose(Number(a), Number(b))
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false
  return Object.keys({ ...a, ...b }).every((key) => isSame(Reflect.get(a, key), Reflect.get(b, key)))
}

function isClose(a: number, b: number): boolean {
  const size = Math.max(Math.abs(a), Math.abs(b))
  // Below this size, rounding does not turn one whole number into another
  if (Number.isInteger(a) && Number.isInteger(b) && size < 1e14) return a === b
  return Math.abs(a - b) <= Math.max(absoluteErrorMax, relativeErrorMax * size)
}
