// Values and ticks with a unit, which values.ts loads on demand. Units have Grafana's names, and `time` is seconds
// since 1970.
import { withUnit } from '../dashboard/units.ts'
import { shortNumber, tickTexts, timeText } from '../text.ts'
import { durationTicks } from './ticks.ts'

export { tickSteps } from './ticks.ts'

/**
 * Whether a value is plausible as a Unix time. The metric's name does not settle that, because `…_time_seconds` is also
 * used for durations. No duration has a billion seconds.
 */
const isTimestamp = (seconds: number): boolean => seconds >= 1e9 && seconds < 1e11

export const valueInUnit = (value: number, unit: string): string =>
  unit === 'time' && isTimestamp(value) ? timeText(value * 1000) : withUnit(value, unit === 'time' ? 's' : unit)

/**
 * Uses the first part of the timestamps that distinguishes them: day and minute, time with seconds, date, or fraction
 * of a second.
 */
function timestampTicks(ticks: readonly number[]): string[] {
  // Each pair is a slice of `2026-12-21 03:02:15.250`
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

export function ticksInUnit(ticks: readonly number[], unit: string): string[] {
  if (unit === 'time') return ticks.some(isTimestamp) ? timestampTicks(ticks) : ticksInUnit(ticks, 's')
  const durations = durationTicks(ticks, unit)
  if (durations !== null) return durations
  for (let decimals = 0; decimals <= 6; decimals++) {
    const texts = ticks.map((tick) => withUnit(tick, unit, decimals === 0 ? undefined : decimals))
    if (new Set(texts).size === ticks.length) return texts
  }
  return tickTexts(ticks)
}
