// Prepares native histograms for drawing.
import type { WireHistogram, WireSeries } from '../../../../protocols/http/prometheus-responses.ts'
import { largest, smallest } from '../../../core/base/extremes.ts'
import { shortNumber } from '../text.ts'

/** One bucket at one time: a cell of the heat map. */
export type Cell = Readonly<{ low: number; high: number; count: number }>
/** The buckets at one time in ascending order, summed over all series. `total` is the sum of their counts. */
export type Column = Readonly<{ ms: number; cells: readonly Cell[]; total: number }>

const numberOf = (text: string): number => Number(text.replace('Inf', 'Infinity'))

export function columnsOf(series: readonly Pick<WireSeries, 'histograms'>[]): Column[] {
  const byTime = new Map<number, Map<string, { low: number; high: number; count: number }>>()
  for (const { histograms = [] } of series) {
    for (const [seconds, { buckets = [] }] of histograms) {
      let cells = byTime.get(seconds)
      if (cells === undefined) {
        cells = new Map()
        byTime.set(seconds, cells)
      }

      for (const [, lower, upper, text] of buckets) {
        const count = Number(text)
        if (!(count > 0)) continue
        const key = `${lower} ${upper}`
        const cell = cells.get(key)
        if (cell === undefined) cells.set(key, { low: numberOf(lower), high: numberOf(upper), count })
        else cell.count += count
      }
    }
  }

  return Array.from(byTime, ([seconds, cells]): Column => {
    const sorted = [...cells.values()].sort((a, b) => a.low - b.low)
    return { ms: seconds * 1000, cells: sorted, total: sorted.reduce((sum, { count }) => sum + count, 0) }
  }).sort((a, b) => a.ms - b.ms)
}

/** The range of the axis. It is logarithmic, like the buckets, unless there are buckets for negative numbers. */
export function boundsOf(columns: readonly Column[]): { low: number; high: number; isLog: boolean } {
  const cells = columns.flatMap((column) => column.cells)
  const finite = cells.flatMap(({ low, high }) => [low, high]).filter(Number.isFinite)
  const isLog = !finite.some((value) => value < 0)
  const usable = isLog ? finite.filter((value) => value > 0) : finite
  // All observations are zero, or all buckets are unbounded
  if (usable.length === 0) return { low: -1, high: 1, isLog: false }

  let low = smallest(usable)
  let high = largest(usable)
  // The first and last buckets may reach beyond the usable bounds, to infinity or zero. The axis gets room for them
  if (cells.some((cell) => cell.low < low)) low = isLog ? low / 2 : low - (high - low) / 10
  if (cells.some((cell) => cell.high > high)) high = isLog ? high * 2 : high + (high - low) / 10
  return { low, high: high > low ? high : low * 2, isLog }
}

/** Powers of ten. If there are only a few, also 2 and 5 times these. */
export function decadesOf(low: number, high: number): number[] {
  const lowExponent = Math.floor(Math.log10(low))
  const highExponent = Math.ceil(Math.log10(high))
  const factors = highExponent - lowExponent > 3 ? [1] : [1, 2, 5]
  const powers = Array.from({ length: highExponent - lowExponent + 1 }, (_, i) => 10 ** (lowExponent + i))
  const ticks = powers.flatMap((power) => factors.map((factor) => factor * power))
  return ticks.filter((value) => value >= low && value <= high)
}

/** The upper bound of the bucket with the quantile. */
export function quantileOf({ cells, total }: Column, share: number): number {
  let sum = 0
  for (const { high, count } of cells) {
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
  const largestCount = largest(buckets.map(([_rule, _lower, _upper, count]) => Number(count)))
  return buckets.map(([rule, lower, upper, count]) => {
    const [open, close] = brackets[rule] ?? '[]'
    const range = `${open}${shortNumber(numberOf(lower))}, ${shortNumber(numberOf(upper))}${close}`
    return {
      range,
      count: shortNumber(Number(count)),
      share: largestCount > 0 ? Math.max(0, Number(count) / largestCount) : 0,
    }
  })
}
