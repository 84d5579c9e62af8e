// Formats values with the units of their expressions.
import { largest, smallest } from '../../../core/base/extremes.ts'
import { shortNumber, tickTexts } from '../text.ts'
import type * as UnitTexts from './unit-texts.ts'

/** The code for formatting units. It is loaded on demand, while the server is asked for the first unit. */
let unitTexts: typeof UnitTexts | null = null
export async function loadUnits(): Promise<void> {
  unitTexts ??= await import('./unit-texts.ts')
}

export const noUnit = ''

/** @param unit Grafana's name, `noUnit`, or `time` for seconds since 1970. */
export const valueText = (value: number, unit: string): string =>
  unit === noUnit || unitTexts === null ? shortNumber(value) : unitTexts.valueInUnit(value, unit)

const columnDigitsMax = 7

/**
 * Formats the values of a column with the same number of decimals: enough for four digits of the largest and two of the
 * smallest. Values with a unit or a prefix, and those too small for the column, are formatted one by one.
 */
export function columnFormat(values: readonly number[], unit: string): (value: number) => string {
  const magnitudes = values.map(Math.abs).filter((magnitude) => magnitude > 0 && magnitude < Infinity)
  // The decimal exponents of the smallest and the largest value
  const lowExponent = Math.floor(Math.log10(smallest(magnitudes)))
  const highExponent = Math.floor(Math.log10(largest(magnitudes)))
  const needsPrefix = highExponent >= 3
  const isTooSmall = highExponent < -4
  if (unit !== noUnit || magnitudes.length === 0 || needsPrefix || isTooSmall) return (value) => valueText(value, unit)

  const decimalsForLargest = 3 - highExponent
  const decimalsForSmallest = 1 - lowExponent
  const integerDigits = 1 + Math.max(0, highExponent)
  let decimals = Math.min(Math.max(decimalsForLargest, decimalsForSmallest), columnDigitsMax - integerDigits)
  // Drops the decimals that are zero in all values
  while (decimals > 0 && magnitudes.every((magnitude) => magnitude.toFixed(decimals).endsWith('0'))) decimals--

  return (value) => {
    const text = value.toFixed(decimals)
    const isRoundedToZero = value !== 0 && Number(text) === 0
    return Number.isFinite(value) && !isRoundedToZero ? text : shortNumber(value)
  }
}

/** Labels of an axis, with as many decimals as are needed to distinguish them. */
export const ticksWithUnit = (ticks: readonly number[], unit: string): string[] =>
  unit === noUnit || unitTexts === null ? tickTexts(ticks) : unitTexts.ticksInUnit(ticks, unit)

/** The distances that ticks may have. Undefined until the units are loaded. */
export const stepsWithUnit = (unit: string): number[] | undefined => unitTexts?.tickSteps(unit)
