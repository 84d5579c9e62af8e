// Calculates the step of queries, and the durations that expressions derive from it.
// The formulas are those of Grafana, so a dashboard shows the same curves in both.
import { durationMs, durationOf, oneUnit } from '../time/times.ts'

/** Pairs in ms: a step of at most `most` is rounded to `rounded`. */
const rounds: readonly (readonly [most: number, rounded: number])[] = [
  [10, 1], [15, 10], [35, 20], [75, 50], [150, 100], [350, 200], [750, 500], [1500, 1000], [3500, 2000], [7500, 5000],
  [12500, 10000], [17500, 15000], [25000, 20000], [45000, 30000], [90000, 60000], [210000, 120000], [450000, 300000],
  [750000, 600000], [1050000, 900000], [1500000, 1200000], [2700000, 1800000], [5400000, 3600000], [9000000, 7200000],
  [16200000, 10800000], [32400000, 21600000], [86400000, 43200000], [604800000, 86400000], [1814400000, 604800000],
  [3628800000, 2592000000],
] // prettier-ignore

/** Beyond the table, the step is a year. */
export const roundStep = (ms: number): number => rounds.find(([most]) => ms <= most)?.[1] ?? 31_536_000_000

/** The server refuses queries with more points. */
const pointsMax = 11_000

export type StepInput = Readonly<{
  rangeMs: number
  /** Width of the panel, or the number of points that the file allows. */
  points: number
  /** Minimum intervals of the panel and of the query, as texts without variables; '' if there is none. */
  panelInterval: string
  queryInterval: string
  /** Multiplies the step. */
  factor: number
  scrapeMs: number
}>
/** `interval` is the step as a text, for `$__interval`. `rateMs` is the value of `$__rate_interval`. */
export type Intervals = Readonly<{ stepMs: number; interval: string; rateMs: number }>

export function stepsOf({ rangeMs, points, panelInterval, queryInterval, factor, scrapeMs }: StepInput): Intervals {
  const fitting = roundStep(rangeMs / Math.max(1, points))
  const intervalMs = Math.max(fitting, durationMs(panelInterval) || scrapeMs)
  const queryMs = durationMs(queryInterval) || null
  const wantedMs = Math.max(Math.max(fitting, queryMs ?? intervalMs) * factor, roundStep(rangeMs / pointsMax))
  // Rounding may have made the step too short for the limit
  const stepMs = wantedMs * Math.max(1, Math.ceil(rangeMs / pointsMax / wantedMs))
  // As in Grafana, the query's minimum interval stands for the scrape interval
  const sampleMs = queryMs ?? scrapeMs
  return { stepMs, interval: oneUnit(stepMs), rateMs: Math.max(intervalMs + sampleMs, 4 * sampleMs) }
}

/** The values of the built-in variables, such as `$__interval` and `$__range`. */
export function stepVariables(
  { stepMs, interval, rateMs }: Intervals,
  rangeMs: number,
): Readonly<Record<string, string>> {
  const seconds = Math.round(rangeMs / 1000)
  return {
    __interval: interval,
    __interval_ms: String(stepMs),
    __rate_interval: durationOf(rateMs),
    __rate_interval_ms: String(rateMs),
    __range: `${seconds}s`,
    __range_s: String(seconds),
    __range_ms: String(rangeMs),
  }
}
