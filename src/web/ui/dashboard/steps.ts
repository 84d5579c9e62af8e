// Calculates the step of queries, and the durations that expressions derive from it.
// The formulas are those of Grafana, so a dashboard shows the same curves in both.
import { durationMs, durationOf, oneUnit } from '../time/times.ts'

const second = 1000
const minute = 60 * second
const hour = 60 * minute
const day = 24 * hour
const year = 365 * day

/** A step of at most `upToMs` is rounded to `roundedMs`. */
const roundings: readonly (readonly [upToMs: number, roundedMs: number])[] = [
  [10, 1], [15, 10], [35, 20], [75, 50], [150, 100], [350, 200], [750, 500],
  [1.5 * second, second], [3.5 * second, 2 * second], [7.5 * second, 5 * second], [12.5 * second, 10 * second],
  [17.5 * second, 15 * second], [25 * second, 20 * second], [45 * second, 30 * second],
  [1.5 * minute, minute], [3.5 * minute, 2 * minute], [7.5 * minute, 5 * minute], [12.5 * minute, 10 * minute],
  [17.5 * minute, 15 * minute], [25 * minute, 20 * minute], [45 * minute, 30 * minute],
  [1.5 * hour, hour], [2.5 * hour, 2 * hour], [4.5 * hour, 3 * hour], [9 * hour, 6 * hour], [day, 12 * hour],
  [7 * day, day], [21 * day, 7 * day], [42 * day, 30 * day],
] // prettier-ignore

export function roundStep(ms: number): number {
  for (const [upToMs, roundedMs] of roundings) if (ms <= upToMs) return roundedMs
  return year
}

/** The server refuses queries with more points. */
const pointsMax = 11_000
/** `$__rate_interval` spans at least this many scrapes. */
const scrapesPerRateMin = 4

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
  const msPerPoint = roundStep(rangeMs / Math.max(1, points))
  const panelStepMs = Math.max(msPerPoint, durationMs(panelInterval) || scrapeMs)
  const queryIntervalMs = durationMs(queryInterval) || null
  const queryStepMs = Math.max(msPerPoint, queryIntervalMs ?? panelStepMs) * factor

  // The server's limit of points may demand a longer step. If rounding has left that too short, a multiple is used
  const stepMsMin = rangeMs / pointsMax
  const roundedStepMs = Math.max(queryStepMs, roundStep(stepMsMin))
  const stepMs = roundedStepMs * Math.max(1, Math.ceil(stepMsMin / roundedStepMs))

  // As in Grafana, the query's minimum interval stands for the scrape interval
  const sampleMs = queryIntervalMs ?? scrapeMs
  const rateMs = Math.max(panelStepMs + sampleMs, scrapesPerRateMin * sampleMs)
  return { stepMs, interval: oneUnit(stepMs), rateMs }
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
