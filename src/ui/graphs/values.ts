// Formats values with the units of their expressions.
import type { withUnit } from '../dashboard/units.ts'
import { shortNumber, tickTexts, timeText } from '../text.ts'
import { durationTicks } from './ticks.ts'

/** Loaded after the first graph, because units are not known earlier either. */
let print: typeof withUnit | null = null
export async function loadUnits(): Promise<void> {
  print ??= (await import('../dashboard/units.ts')).withUnit
}

/** Names such as `…_time_seconds` are used for durations, too. No duration has a billion seconds. */
const isTimestamp = (seconds: number): boolean => seconds >= 1e9 && seconds < 1e11

/** @param unit Grafana's name; '' if there is none; `time` for seconds since 1970. */
export function valueText(value: number, unit: string): string {
  if (unit === 'time' && isTimestamp(value)) return timeText(value * 1000)
  return unit === '' || print === null ? shortNumber(value) : print(value, unit === 'time' ? 's' : unit)
}

/** The lowest and the highest value of a graph, or one value if they are equal. */
export function rangeText(low: number, high: number, unit: string): string {
  const texts = unit === '' ? tickTexts([...new Set([low, high])]) : [low, high].map((value) => valueText(value, unit))
  return [...new Set(texts)].join(' – ')
}

/** Uses the first part of the timestamps that distinguishes them: day and minute, time with seconds, date, or fraction of a second. */
function timestampTicks(ticks: readonly number[]): string[] {
  for (const [start, end] of [
    [5, 16],
    [11, 19],
    [0, 10],
    [14, 23],
  ]) {
    const texts = ticks.map((tick) =>
      isTimestamp(tick) ? (timeText(tick * 1000) + tick.toFixed(3).slice(-4)).slice(start, end) : shortNumber(tick),
    )
    if (new Set(texts).size === ticks.length) return texts
  }
  return tickTexts(ticks)
}

/** Labels of an axis, with as many decimals as are needed to distinguish them. */
export function ticksWithUnit(ticks: readonly number[], unit: string): string[] {
  const printed = print
  if (unit === '' || printed === null) return tickTexts(ticks)
  if (unit === 'time') return ticks.some(isTimestamp) ? timestampTicks(ticks) : ticksWithUnit(ticks, 's')
  const durations = durationTicks(ticks, unit)
  if (durations !== null) return durations
  for (let decimals = 0; decimals <= 6; decimals++) {
    const texts = ticks.map((tick) => printed(tick, unit, decimals === 0 ? undefined : decimals))
    if (new Set(texts).size === ticks.length) return texts
  }
  return tickTexts(ticks)
}
