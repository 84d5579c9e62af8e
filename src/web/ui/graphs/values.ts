// Formats values with the units of their expressions.
import { shortNumber, tickTexts } from '../text.ts'
import { largest, smallest } from './extremes.ts'
import type * as UnitTexts from './unit-texts.ts'

/** The code for formatting units. It is loaded on demand, while the server is asked for the first unit. */
let units: typeof UnitTexts | null = null
export async function loadUnits(): Promise<void> {
  units ??= await import('./unit-texts.ts')
}

/** @param unit Grafana's name; '' if there is none; `time` for seconds since 1970. */
export const valueText = (value: number, unit: string): string =>
  unit === '' || units === null ? shortNumber(value) : units.valueInUnit(value, unit)

const columnDigitsMax = 7

/**
 * Formats the values of a column with the same number of decimals: enough for four digits of the largest and two of the
 * smallest. Values with a unit or a prefix, and those too small for the column, are formatted one by one.
 */
export function columnFormat(values: readonly number[], unit: string): (value: number) => string {
  const sizes = values.map(Math.abs).filter((size) => size > 0 && size < Infinity)
  // The decimal exponents of the smallest and the largest value
  const low = Math.floor(Math.log10(smallest(sizes)))
  const high = Math.floor(Math.log10(largest(sizes)))
  if (unit !== '' || sizes.length === 0 || high >= 3 || high < -4) return (value) => valueText(value, unit)
  let decimals = Math.min(Math.max(3 - high, 1 - low), columnDigitsMax - 1 - Math.max(0, high))
  // Drops the decimals that are zero in all values
  while (decimals > 0 && sizes.every((size) => size.toFixed(decimals).endsWith('0'))) decimals--
  return (value) => {
    const text = value.toFixed(decimals)
    return Number.isFinite(value) && (value === 0 || Number(text) !== 0) ? text : shortNumber(value)
  }
}

/** Labels of an axis, with as many decimals as are needed to distinguish them. */
export const ticksWithUnit = (ticks: readonly number[], unit: string): string[] =>
  unit === '' || units === null ? tickTexts(ticks) : units.ticksInUnit(ticks, unit)

/** The distances that ticks may have. Undefined until the units are loaded. */
export const stepsWithUnit = (unit: string): number[] | undefined => units?.tickSteps(unit)
