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
const secondsByUnit = new Map(Object.entries({ ns: 1e-9, µs: 1e-6, ms: 1e-3, s: 1, m: minute, h: hour, d: day }))

/** Further units of times and durations, which have labels of their own. */
const unitsInSeconds = /^(time|dtdurations|dthms|dtdhms|clocks)$/
const unitsInMs = /^(dtdurationms$|clockms$|dateTime|time:)/
/** Units with prefixes for powers of 1024. */
const binaryUnits = /^([kmgtp]?(bytes|bits)|bin[Bb]ps)$/

/** Null unless the values are durations or times. Otherwise, the length of one unit in seconds. */
function secondsOf(unit: string): number | null {
  if (unitsInSeconds.test(unit)) return 1
  if (unitsInMs.test(unit)) return 1e-3
  return secondsByUnit.get(unit) ?? null
}

/** The distances that ticks may have, in ascending order. */
export function tickSteps(unit = ''): number[] {
  if (binaryUnits.test(unit)) return powersOfTwo
  const seconds = secondsOf(unit)
  if (seconds === null) return decimalSteps

  // Round durations in the axis' unit. Below the smallest of them, ticks are decimal
  const roundSteps = clockSteps.filter((step) => step >= seconds).map((step) => Math.round(step / seconds))
  return [...decimalSteps.filter((step) => step < roundSteps[0]!), ...roundSteps]
}

/** Exact labels such as `1 min 10 s` or `6 h`. Null if the unit is no duration, or all ticks are below a minute. */
export function durationTicks(ticks: readonly (number | null)[], unit = ''): string[] | null {
  const seconds = secondsByUnit.get(unit)
  if (seconds === undefined || ticks.every((tick) => Math.abs((tick ?? 0) * seconds) < minute)) return null
  return ticks.map((tick) => (tick === null ? '' : exactDuration(tick * seconds)))
}

function exactDuration(seconds: number): string {
  // The rounding removes the float error of the multiplication
  const ms = Number(Math.abs(seconds * 1000).toPrecision(14))
  const wholeSeconds = Math.floor(ms / 1000)
  const parts = [
    [Math.floor(wholeSeconds / day), 'd'],
    [Math.floor((wholeSeconds % day) / hour), 'h'],
    [Math.floor((wholeSeconds % hour) / minute), 'min'],
    [wholeSeconds % minute, 's'],
    [Number((ms % 1000).toFixed(6)), 'ms'],
  ].filter(([count]) => count !== 0)
  if (parts.length === 0) return '0 s'
  return `${seconds < 0 ? '-' : ''}${parts.flat().join(' ')}`
}
