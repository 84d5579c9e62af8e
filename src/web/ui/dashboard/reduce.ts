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

const minimum = (values: readonly number[]): number | null =>
  values.length === 0 ? null : values.reduce((a, b) => Math.min(a, b))
const maximum = (values: readonly number[]): number | null =>
  values.length === 0 ? null : values.reduce((a, b) => Math.max(a, b))

/** The increase of a counter. As in Grafana, neither a reset nor the step after it counts. */
function counterIncrease(values: readonly number[]): number {
  let sum = 0
  for (let i = 1; i < values.length; i++) {
    const followsReset = i > 1 && values[i - 1]! < values[i - 2]!
    if (!followsReset) sum += Math.max(0, values[i]! - values[i - 1]!)
  }
  return sum
}

function variance(values: readonly number[]): number {
  const mean = sumOf(values) / values.length
  return sumOf(values.map((value) => (value - mean) ** 2)) / values.length
}

type Reduce = (values: readonly Cell[]) => Cell
/** Makes a reducer that reads only the numbers among the values. `ifEmpty` is the result if there are none. */
const overNumbers =
  (reduce: (numbers: readonly number[]) => Cell, { ifEmpty = null }: Readonly<{ ifEmpty?: Cell }> = {}): Reduce =>
  (values) => {
    const numbers = numbersOf(values)
    return numbers.length === 0 ? ifEmpty : reduce(numbers)
  }
/** Makes a reducer that ignores the nulls with which a series is padded at steps without a sample. */
const overSamples =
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
  count: overSamples((values) => values.length),
  distinctCount: overSamples((values) => new Set(values).size),
  changeCount: overSamples((values) => values.filter((value, i) => i > 0 && !Object.is(value, values[i - 1])).length),
  uniqueValues: overSamples((values) => [...new Set(values)].join(', ')),
  allValues: overSamples((values) => values.join(', ')),
  allIsNull: overNumbers(() => 'false', { ifEmpty: 'true' }),
  allIsZero: overNumbers((numbers) => String(numbers.every((value) => value === 0)), { ifEmpty: 'false' }),
  min: overNumbers(minimum),
  max: overNumbers(maximum),
  logmin: overNumbers((numbers) => minimum(numbers.filter((value) => value > 0))),
  sum: overNumbers(sumOf, { ifEmpty: 0 }),
  mean: overNumbers((numbers) => sumOf(numbers) / numbers.length),
  median: overNumbers(median),
  range: overNumbers((numbers) => maximum(numbers)! - minimum(numbers)!),
  delta: overNumbers(counterIncrease, { ifEmpty: 0 }),
  step: overNumbers((numbers) => minimum(numbers.slice(1).map((value, i) => value - numbers[i]!))),
  diff: overNumbers(difference),
  diffperc: overNumbers((numbers) => (difference(numbers) / numbers[0]!) * 100, { ifEmpty: 0 }),
  variance: overNumbers(variance, { ifEmpty: 0 }),
  stdDev: overNumbers((numbers) => Math.sqrt(variance(numbers)), { ifEmpty: 0 }),
}

/**
 * An unknown reducer gives no value, and the panel reports it as unsupported. A percentile is the nearest value,
 * without interpolation.
 */
export function reduced(values: readonly Cell[], reducer: string): Cell {
  const id = reducerNamed(reducer)
  if (id === null) return null
  if (typeof id !== 'number') return reducers[id](values)

  // A number stands for that percentile
  const sorted = ascending(numbersOf(values))
  return sorted[Math.round((sorted.length - 1) * (id / 100))] ?? null
}
