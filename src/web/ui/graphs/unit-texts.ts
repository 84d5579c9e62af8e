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

export function valueInUnit(value: number, unit: string): string {
  if (unit !== 'time') return withUnit(value, unit)
  return isTimestamp(value) ? timeText(value * 1000) : withUnit(value, 's')
}

const decimalsMax = 6
const timestampLayout = 'YYYY-MM-DD hh:mm:ss.fff'
/** The parts of a timestamp that may label a tick, in the order of preference. */
const timestampParts = ['MM-DD hh:mm', 'hh:mm:ss', 'YYYY-MM-DD', 'mm:ss.fff']

function timestampPart(seconds: number, part: string): string {
  const whole = timeText(seconds * 1000) + seconds.toFixed(3).slice(-'.fff'.length)
  const start = timestampLayout.indexOf(part)
  return whole.slice(start, start + part.length)
}

/** Uses the first of `timestampParts` that distinguishes all ticks. */
function timestampTicks(ticks: readonly number[]): string[] {
  for (const part of timestampParts) {
    const texts = ticks.map((tick) => (isTimestamp(tick) ? timestampPart(tick, part) : shortNumber(tick)))
    if (new Set(texts).size === ticks.length) return texts
  }
  return tickTexts(ticks)
}

export function ticksInUnit(ticks: readonly number[], unit: string): string[] {
  if (unit === 'time') return ticks.some(isTimestamp) ? timestampTicks(ticks) : ticksInUnit(ticks, 's')
  const durations = durationTicks(ticks, unit)
  if (durations !== null) return durations

  // Begins with the unit's automatic precision, and adds decimals until all labels differ
  for (let decimals = 0; decimals <= decimalsMax; decimals++) {
    const texts = ticks.map((tick) => withUnit(tick, unit, decimals === 0 ? undefined : decimals))
    if (new Set(texts).size === ticks.length) return texts
  }
  return tickTexts(ticks)
}
