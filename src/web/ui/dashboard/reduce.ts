// Functions that make one value from many, with Grafana's names.
import { reducerNamed, type ReducerId } from '../../../../protocols/http/dashboards/reducers.ts'

export type Cell = number | string | null

export const isPresent = (value: Cell): boolean => value !== null && !Number.isNaN(value)

const numbersOf = (values: readonly Cell[]): number[] =>
  values.filter((value): value is number => typeof value === 'number' && !Number.isNaN(value))
const sumOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0)

const ascending = (values: readonly number[]): number[] => values.toSorted((a, b) => a - b)

function median(values: readonly number[]): number {
  const sorted = ascending(values)
  const middle = (values.length - 1) / 2
  return (sorted[Math.floor(middle)]! + sorted[Math.ceil(middle)]!) / 2
}

const least = (values: readonly number[]): number | null =>
  values.length === 0 ? null : values.reduce((a, b) => Math.min(a, b))
const most = (values: readonly number[]): number | null =>
  values.length === 0 ? null : values.reduce((a, b) => Math.max(a, b))

/** The increase of a counter. As in Grafana, neither a reset nor the step after it counts. */
function growth(values: readonly number[]): number {
  let sum = 0
  for (let i = 1; i < values.length; i++)
    if (i === 1 || values[i - 1]! >= values[i - 2]!) sum += Math.max(0, values[i]! - values[i - 1]!)
  return sum
}

function variance(values: readonly number[]): number {
  const mean = sumOf(values) / values.length
  return sumOf(values.map((value) => (value - mean) ** 2)) / values.length
}

type Reduce = (values: readonly Cell[]) => Cell
/** Applies to the numbers among the values; `otherwise` is the result if there are none. */
const ofNumbers =
  (reduce: (numbers: readonly number[]) => Cell, otherwise: Cell = null): Reduce =>
  (values) => {
    const numbers = numbersOf(values)
    return numbers.length === 0 ? otherwise : reduce(numbers)
  }
/** Leaves out the nulls with which a series is padded at steps without a sample. */
const ofSamples =
  (reduce: Reduce): Reduce =>
  (values) =>
    reduce(values.filter((value) => value !== null))

const difference = (values: readonly number[]): number => values.at(-1)! - values[0]!

const reducers: Readonly<Record<ReducerId, Reduce>> = {
  last: (values) => values.at(-1) ?? null,
  first: (values) => values[0] ?? null,
  lastNotNull: (values) => values.findLast(isPresent) ?? null,
  firstNotNull: (values) => values.find(isPresent) ?? null,
  countAll: (values) => values.length,
  count: ofSamples((values) => values.length),
  distinctCount: ofSamples((values) => new Set(values).size),
  changeCount: ofSamples((values) => values.filter((value, i) => i > 0 && !Object.is(value, values[i - 1])).length),
  uniqueValues: ofSamples((values) => [...new Set(values)].join(', ')),
  allValues: ofSamples((values) => values.join(', ')),
  allIsNull: ofNumbers(() => 'false', 'true'),
  allIsZero: ofNumbers((numbers) => String(numbers.every((value) => value === 0)), 'false'),
  min: ofNumbers(least),
  max: ofNumbers(most),
  logmin: ofNumbers((numbers) => least(numbers.filter((value) => value > 0))),
  sum: ofNumbers(sumOf, 0),
  mean: ofNumbers((numbers) => sumOf(numbers) / numbers.length),
  median: ofNumbers(median),
  range: ofNumbers((numbers) => most(numbers)! - least(numbers)!),
  delta: ofNumbers(growth, 0),
  step: ofNumbers((numbers) => least(numbers.slice(1).map((value, i) => value - numbers[i]!))),
  diff: ofNumbers(difference),
  diffperc: ofNumbers((numbers) => (difference(numbers) / numbers[0]!) * 100, 0),
  variance: ofNumbers(variance, 0),
  stdDev: ofNumbers((numbers) => Math.sqrt(variance(numbers)), 0),
}

/**
 * An unknown reducer gives no value, and the panel reports it as unsupported. A percentile is the nearest value,
 * without interpolation.
 */
export function reduced(values: readonly Cell[], reducer: string): Cell {
  // A number stands for that percentile
  const id = reducerNamed(reducer)
  if (typeof id !== 'number') return id === null ? null : reducers[id](values)
  const sorted = ascending(numbersOf(values))
  return sorted[Math.round((sorted.length - 1) * (id / 100))] ?? null
}
