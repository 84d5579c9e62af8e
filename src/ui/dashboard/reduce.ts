// Functions that make one value from many, with Grafana's names.

export type Cell = number | string | null

export const isPresent = (value: Cell): boolean => value !== null && !Number.isNaN(value)

const numbersOf = (values: readonly Cell[]): number[] =>
  values.filter((value): value is number => typeof value === 'number' && !Number.isNaN(value))
const sumOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0)

function quantile(values: readonly Cell[], share: number): number | null {
  const sorted = numbersOf(values).sort((a, b) => a - b)
  if (sorted.length === 0) return null
  const at = share * (sorted.length - 1)
  const low = sorted[Math.floor(at)]!
  return low + (sorted[Math.ceil(at)]! - low) * (at - Math.floor(at))
}

const least = (values: readonly number[]): number | null => (values.length === 0 ? null : values.reduce((a, b) => Math.min(a, b)))
const most = (values: readonly number[]): number | null => (values.length === 0 ? null : values.reduce((a, b) => Math.max(a, b)))

/** Increase of a counter, which starts again from 0 when it falls. */
function growth(values: readonly number[]): number {
  let sum = 0
  for (let i = 1; i < values.length; i++) sum += values[i]! >= values[i - 1]! ? values[i]! - values[i - 1]! : values[i]!
  return sum
}

function variance(values: readonly number[]): number {
  const mean = sumOf(values) / values.length
  return sumOf(values.map((value) => (value - mean) ** 2)) / values.length
}

type Reduce = (values: readonly Cell[]) => Cell
/** Applies to the numbers among the values; null if there are none. */
const ofNumbers =
  (reduce: (numbers: readonly number[]) => Cell): Reduce =>
  (values) => {
    const numbers = numbersOf(values)
    return numbers.length === 0 ? null : reduce(numbers)
  }
/** Leaves out the nulls with which a series is padded at steps without a sample. */
const ofSamples =
  (reduce: Reduce): Reduce =>
  (values) =>
    reduce(values.filter((value) => value !== null))

const reducers: ReadonlyMap<string, Reduce> = new Map<string, Reduce>([
  ['last', (values) => values.at(-1) ?? null],
  ['first', (values) => values[0] ?? null],
  ['firstNotNull', (values) => values.find(isPresent) ?? null],
  ['count', ofSamples((values) => values.length)],
  ['distinctCount', ofSamples((values) => new Set(values).size)],
  ['uniqueValues', ofSamples((values) => [...new Set(values)].join(', '))],
  ['allValues', ofSamples((values) => values.join(', '))],
  ['median', (values) => quantile(values, 0.5)],
  ['allIsNull', (values) => Number(values.every((value) => value === null))],
  ['allIsZero', ofSamples((values) => Number(values.length > 0 && values.every((value) => value === 0)))],
  ['changeCount', ofSamples((values) => values.filter((value, i) => i > 0 && !Object.is(value, values[i - 1])).length)],
  ['min', ofNumbers(least)],
  ['max', ofNumbers(most)],
  ['logmin', ofNumbers((numbers) => least(numbers.filter((value) => value > 0)))],
  ['sum', ofNumbers(sumOf)],
  ['mean', ofNumbers((numbers) => sumOf(numbers) / numbers.length)],
  ['range', ofNumbers((numbers) => most(numbers)! - least(numbers)!)],
  ['delta', (values) => growth(numbersOf(values))],
  ['step', ofNumbers((numbers) => least(numbers.slice(1).map((value, i) => value - numbers[i]!)))],
  ['diff', ofNumbers((numbers) => numbers.at(-1)! - numbers[0]!)],
  ['diffperc', ofNumbers((numbers) => (numbers.at(-1)! - numbers[0]!) / numbers[0]!)],
  ['variance', ofNumbers(variance)],
  ['stdDev', ofNumbers((numbers) => Math.sqrt(variance(numbers)))],
])

/** An unknown reducer gives the last value. */
export function reduced(values: readonly Cell[], reducer: string): Cell {
  const percentile = /^p(\d+)$/.exec(reducer)
  if (percentile !== null) return quantile(values, Number(percentile[1]) / 100)
  const reduce = reducers.get(reducer)
  return reduce === undefined ? (values.findLast(isPresent) ?? null) : reduce(values)
}
