// Formats values with the units of their expressions.
import { shortNumber, tickTexts } from '../text.ts'
import type * as UnitTexts from './unit-texts.ts'

/** Loaded after the first graph, because units are not known earlier either. */
let units: typeof UnitTexts | null = null
export async function loadUnits(): Promise<void> {
  units ??= await import('./unit-texts.ts')
}

/** @param unit Grafana's name; '' if there is none; `time` for seconds since 1970. */
export const valueText = (value: number, unit: string): string =>
  unit === '' || units === null ? shortNumber(value) : units.valueInUnit(value, unit)

/** Labels of an axis, with as many decimals as are needed to distinguish them. */
export const ticksWithUnit = (ticks: readonly number[], unit: string): string[] =>
  unit === '' || units === null ? tickTexts(ticks) : units.ticksInUnit(ticks, unit)

/** The distances that ticks may have. Undefined until the units are loaded. */
export const stepsWithUnit = (unit: string): number[] | undefined => units?.tickSteps(unit)
