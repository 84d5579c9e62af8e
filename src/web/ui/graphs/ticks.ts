// Where an axis has its ticks, so that they are round in its unit, and the labels of durations. Units have Grafana's
// names.
import { decimalSteps } from './decimal-steps.ts'

const powersOfTwo = Array.from({ length: 70 }, (_, power) => 2 ** power)

const minute = 60
const hour = 3_600
const day = 86_400
/** Round durations in seconds. */
const clockSteps = [
  ...[1, minute].flatMap((unit) => [1, 2, 5, 10, 15, 30].map((count) => count * unit)),
  ...[1, 2, 3, 6, 12].map((count) => count * hour),
  ...decimalSteps.filter(Number.isInteger).map((count) => count * day),
]

/** Seconds per unit, for the units whose labels `durationTicks` writes. */
const durations = new Map(Object.entries({ ns: 1e-9, µs: 1e-6, ms: 1e-3, s: 1, m: minute, h: hour, d: day }))

/** Null unless the values are durations or times. Otherwise, the length of one unit in seconds. */
function secondsOf(unit: string): number | null {
  if (/^(time|dtdurations|dthms|dtdhms|clocks)$/.test(unit)) return 1
  return /^(dtdurationms$|clockms$|dateTime|time:)/.test(unit) ? 1e-3 : (durations.get(unit) ?? null)
}

/** The distances that ticks may have, in ascending order. */
export function tickSteps(unit = ''): number[] {
  if (/^([kmgtp]?(bytes|bits)|bin[Bb]ps)$/.test(unit)) return powersOfTwo
  const seconds = secondsOf(unit)
  if (seconds === null) return decimalSteps
  // Round durations in the axis' unit. Below the smallest of them, ticks are decimal
  const whole = clockSteps.filter((step) => step >= seconds).map((step) => Math.round(step / seconds))
  return [...decimalSteps.filter((step) => step < whole[0]!), ...whole]
}

/** Exact labels such as `1 min 10 s` or `6 h`. Null if the unit is no duration, or all ticks are below a minute. */
export function durationTicks(ticks: readonly (number | null)[], unit = ''): string[] | null {
  const seconds = durations.get(unit)
  if (seconds === undefined || ticks.every((tick) => Math.abs((tick ?? 0) * seconds) < minute)) return null
  return ticks.map((tick) => (tick === null ? '' : exactDuration(tick * seconds)))
}

function exactDuration(seconds: number): string {
  const ms = Number(Math.abs(seconds * 1000).toPrecision(14))
  const all = Math.floor(ms / 1000)
  const parts = [
    [Math.floor(all / day), 'd'],
    [Math.floor((all % day) / hour), 'h'],
    [Math.floor((all % hour) / minute), 'min'],
    [all % minute, 's'],
    [Number((ms % 1000).toFixed(6)), 'ms'],
  ].filter(([count]) => count !== 0)
  return parts.length === 0 ? '0 s' : `${seconds < 0 ? '-' : ''}${parts.flat().join(' ')}`
}
