// Prepares native histograms for drawing.
import type { WireHistogram, WireSeries } from '../../../../protocols/http/prometheus-responses.ts'
import { largest } from './extremes.ts'
import { shortNumber } from '../text.ts'

/** One bucket at one time: a cell of the heat map. */
export type Field = Readonly<{ low: number; high: number; count: number }>
/** The buckets at one time in ascending order, summed over all series. `total` is the sum of their counts. */
export type Column = Readonly<{ ms: number; fields: readonly Field[]; total: number }>

const numberOf = (text: string): number => Number(text.replace('Inf', 'Infinity'))

export function columnsOf(series: readonly Pick<WireSeries, 'histograms'>[]): Column[] {
  const byTime = new Map<number, Map<string, { low: number; high: number; count: number }>>()
  for (const { histograms = [] } of series) {
    for (const [seconds, { buckets = [] }] of histograms) {
      let fields = byTime.get(seconds)
      if (fields === undefined) byTime.set(seconds, (fields = new Map()))
      for (const [, lower, upper, text] of buckets) {
        const count = Number(text)
        if (!(count > 0)) continue
        const field = fields.get(`${lower} ${upper}`)
        if (field === undefined) fields.set(`${lower} ${upper}`, { low: numberOf(lower), high: numberOf(upper), count })
        else field.count += count
      }
    }
  }
  return Array.from(byTime, ([seconds, fields]): Column => {
    const sorted = [...fields.values()].sort((a, b) => a.low - b.low)
    return { ms: seconds * 1000, fields: sorted, total: sorted.reduce((sum, { count }) => sum + count, 0) }
  }).sort((a, b) => a.ms - b.ms)
}

/** The range of the axis. It is logarithmic, like the buckets, unless there are buckets for negative numbers. */
export function boundsOf(columns: readonly Column[]): { low: number; high: number; isLog: boolean } {
  const fields = columns.flatMap((column) => column.fields)
  const finite = fields.flatMap(({ low, high }) => [low, high]).filter(Number.isFinite)
  const isLog = !finite.some((value) => value < 0)
  const usable = isLog ? finite.filter((value) => value > 0) : finite
  // All observations are zero, or all buckets are unbounded
  if (usable.length === 0) return { low: -1, high: 1, isLog: false }
  let low = Infinity
  let high = -Infinity
  for (const value of usable) {
    low = Math.min(low, value)
    high = Math.max(high, value)
  }
  // The first and last buckets may have no bound
  if (fields.some((field) => field.low < low)) low = isLog ? low / 2 : low - (high - low) / 10
  if (fields.some((field) => field.high > high)) high = isLog ? high * 2 : high + (high - low) / 10
  return { low, high: high > low ? high : low * 2, isLog }
}

/** Powers of ten. If there are only a few, also 2 and 5 times these. */
export function decadesOf(low: number, high: number): number[] {
  const from = Math.floor(Math.log10(low))
  const to = Math.ceil(Math.log10(high))
  const factors = to - from > 3 ? [1] : [1, 2, 5]
  const all = Array.from({ length: to - from + 1 }, (_, i) => factors.map((factor) => factor * 10 ** (from + i))).flat()
  return all.filter((value) => value >= low && value <= high)
}

/** The upper bound of the bucket with the quantile. */
export function quantileOf({ fields, total }: Column, share: number): number {
  let sum = 0
  for (const { high, count } of fields) {
    sum += count
    if (sum >= total * share) return high
  }
  return NaN
}

export type Bucket = Readonly<{ range: string; count: string; share: number }>

/** By the API's boundary rule, 0 to 3: which ends of a bucket are inclusive. */
const brackets = ['(]', '[)', '()', '[]'] as const

/** Buckets with their bounds, and with their counts relative to the largest one. */
export function bucketsOf({ buckets = [] }: WireHistogram): Bucket[] {
  const most = largest(buckets.map(([, , , count]) => Number(count)))
  return buckets.map(([rule, lower, upper, count]) => {
    const [open, close] = brackets[rule] ?? '[]'
    const range = `${open}${shortNumber(numberOf(lower))}, ${shortNumber(numberOf(upper))}${close}`
    return { range, count: shortNumber(Number(count)), share: most > 0 ? Math.max(0, Number(count) / most) : 0 }
  })
}
