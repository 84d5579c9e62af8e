// Finds the first difference between two results of the query API: that of Promhive (`ours`), and that of Prometheus
// (`theirs`).
import type { WireSample, WireSeries } from '../../../../protocols/http/prometheus-responses.ts'
import { labelsFromObject, printSeries } from '../../../core/model/labels.ts'

/** Values by series and time. A value is the text of a number, or a native histogram. */
export type Points = ReadonlyMap<string, ReadonlyMap<number, unknown>>

/**
 * The last digits of a sum depend on the order of its series and on the method of summation. A difference of two sums
 * may then be almost 0 instead of 0, which only an absolute limit covers.
 */
const relativeErrorMax = 1e-10
const absoluteErrorMax = 1e-13
/** Below this size, rounding does not turn one whole number into another. */
const exactIntegerMax = 1e14

/** Converts the field `data` of a response. */
export function pointsOf(data: unknown): Points {
  const { resultType, result } = data as Readonly<{ resultType: string; result: unknown }>
  const allSeries =
    resultType === 'scalar' || resultType === 'string'
      ? [{ metric: {}, value: result as WireSample }]
      : ((result ?? []) as WireSeries[])

  return new Map(
    allSeries.map(({ metric, value, histogram, values = [], histograms = [] }: WireSeries) => {
      const instantPoint = value ?? histogram
      const points = instantPoint === undefined ? [...values, ...histograms] : [instantPoint]
      const byTimeMs = new Map(points.map(([seconds, pointValue]) => [Math.round(seconds * 1000), pointValue]))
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
    const ourValues = ours.get(series)
    const theirValues = theirs.get(series)
    const timesMs = new Set([...(ourValues?.keys() ?? []), ...(theirValues?.keys() ?? [])])
    for (const timeMs of timesMs) {
      const a = ourValues?.get(timeMs)
      const b = theirValues?.get(timeMs)
      if (!isEqual(a, b))
        return { timeMs, text: `${series} is ${printValue(a)} in Promhive, and ${printValue(b)} in Prometheus.` }
    }
  }
  return null
}

function printValue(value: unknown): string {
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
  if (Number.isInteger(a) && Number.isInteger(b) && size < exactIntegerMax) return a === b
  return Math.abs(a - b) <= Math.max(absoluteErrorMax, relativeErrorMax * size)
}
