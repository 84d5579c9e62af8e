// Objectives and their error budgets: what the server, the tools and the web application share. docs/objectives.md
// describes them. The objective of a check is part of the report of availability (availability.ts). The others are
// about requests, and have this API:
//
//   GET /api/promhive/objectives   ObjectiveList   parameters: the period and `team`, as for the report
//
// An objective for requests is written in a rule group, so the ruler API saves and deletes it.
import { failure, success, type Result } from '../../../src/core/base/result.ts'
import { dayMs } from '../../../src/core/base/time/units.ts'
import type { ReportPeriod } from './reports.ts'
import type { LabelMap } from '../prometheus-responses.ts'
import type { SavedGroupAddress } from '../saved-rules.ts'

export const objectivesPath = '/api/promhive/objectives'

/** The time over which every objective holds. */
export const objectiveWindowMs = 30 * dayMs

export const objectiveMetrics = {
  /** A check's objective, such as 0.999. It has the labels of the check, and exists while the objective is set. */
  ofCheck: 'promhive_check_objective_ratio',
  /** The interval of such a check. It exists only while the check fails outside of maintenance. */
  downtime: 'promhive_check_downtime_seconds',
  // The others are recorded for each objective for requests, and have `objectiveLabel`
  ofRequests: 'promhive_objective_ratio',
  /** Failed requests per second, over five minutes. */
  failedRate: 'promhive_objective_failed_rate',
  /** All requests per second, likewise. */
  totalRate: 'promhive_objective_total_rate',
  /** The failed requests of the last minutes that a sum of `failedRate` has yet to count. */
  failedRemainder: 'promhive_objective_failed_remainder',
  totalRemainder: 'promhive_objective_total_remainder',
} as const

/** The range of the recorded rates. A shorter one would miss counters that are scraped rarely or arrive late. */
export const recordedMinutes = 5

/** The series that must be kept as long as the history of availability. */
export const keptObjectiveMetricNames: readonly string[] = [
  objectiveMetrics.ofCheck,
  objectiveMetrics.ofRequests,
  objectiveMetrics.failedRate,
  objectiveMetrics.totalRate,
  objectiveMetrics.failedRemainder,
  objectiveMetrics.totalRemainder,
]

/** The label that has the name of an objective for requests. */
export const objectiveLabel = 'objective'

export const objectiveNamePattern = /^[\w.-]{1,100}$/

/** The label by which an objective for requests names the check of the same service. */
export const checkLabel = 'check'

export const requestAlerts = { fast: 'ErrorBudgetBurnsFast', slow: 'ErrorBudgetBurnsSlowly' } as const
export const requestAlertNames: readonly string[] = Object.values(requestAlerts)

/** Stands for the range in an objective's query, as in Sloth. */
export const windowPlaceholder = '{{.window}}'

const placeholders = /\{\{\s*\.window\s*\}\}/g

/** The PromQL for an objective's `failed` or `total` over a range such as `5m`. Its result has no labels. */
export function rateQuery(query: string, range: string): string {
  const withRange = query.trim().replace(placeholders, range)
  if (withRange === query.trim()) return `sum(rate(${withRange}[${range}]))`
  // The query may end with a comment
  return withRange.includes('#') ? `sum(${withRange}\n)` : `sum(${withRange})`
}

/** An objective for requests, as it is written. */
export type ObjectiveDefinition = Readonly<{
  name: string
  /** Such as 99.9. */
  percent: number
  /** Each of these two is the selector of a counter, or a query for a rate over `windowPlaceholder`. */
  failed: string
  total: string
  /** Further labels of its series and alerts, such as `team`. */
  labels: LabelMap
  /** Those of `requestAlertNames` that are turned off. */
  disabled: readonly string[]
}>

/** Where an objective is written. `saved` is null unless the ruler API can change the group. */
export type ObjectiveSource = Readonly<{
  definition: ObjectiveDefinition
  file: string
  group: string
  saved: SavedGroupAddress | null
  /** Whether the group has anything else: other objectives, rules or settings. */
  sharesGroup: boolean
}>

export type RequestObjective = Readonly<{
  name: string
  /** '' if it has none. */
  team: string
  /** The labels of its series and alerts. */
  labels: LabelMap
  /** The objective at the period's end. */
  percent: number
  /** The estimated share of the period's requests that succeeded, in percent and rounded down; null without any. */
  successPercent: number | null
  /** Whether that reaches the objective; null without requests. */
  isMet: boolean | null
  /** As that of a check: over the 30 days before the period's end. Null without requests. */
  remainingBudget: number | null
  /** About when its samples in the period begin; null if it has none. */
  dataStartMs: number | null
  isRemoved: boolean
  /** Null if it has been removed, or its group is not the caller's. */
  source: ObjectiveSource | null
}>

export type ObjectiveList = Readonly<{
  period: ReportPeriod
  /** Sorted by name. A removed objective is listed if it has samples in the period. */
  objectives: readonly RequestObjective[]
}>

/** Removes the noise of floating-point arithmetic, by which 100 - 99.9 is not 0.1. */
const withoutNoise = (value: number): number => Number(value.toPrecision(9))

export const ratioOfPercent = (percent: number): number => withoutNoise(percent / 100)
export const percentOfRatio = (ratio: number): number => withoutNoise(ratio * 100)
/** The share that may fail, such as 0.001 for 99.9. */
export const budgetOfPercent = (percent: number): number => withoutNoise((100 - percent) / 100)

/** A lower number is more likely the budget, or a slip of the decimal point. */
const percentMin = 50
/** A figure of availability has no more. */
const decimalsMax = 3

/** Reads `99.9`, `99,9` or `99.9 %`. A problem is a clause that can follow the name of the setting. */
export function parseObjectivePercent(text: string): Result<number> {
  const digits = /^(\d*[.,]?\d+)\s*%?$/.exec(text.trim())?.[1]
  const percent = Number(digits?.replace(',', '.'))
  const usual = `must be a percentage of at least ${percentMin} and below 100, such as 99.9`

  if (percent === 100 || percent === 1)
    return failure('of 100 % allows no failure at all, and so has no error budget. Give a lower one, such as 99.9')
  if (percent < 1 && percent * 100 >= percentMin)
    return failure(`is a percentage, and ${percent} % is hardly meant. Give ${percentOfRatio(percent)}`)
  if (!(percent >= percentMin && percent < 100)) return failure(usual)
  if (percent !== Number(percent.toFixed(decimalsMax))) return failure(`has at most ${decimalsMax} decimals, as 99.999`)
  return success(percent)
}

/** A check's time up and down, or the requests that have succeeded and failed. */
type Amounts = Readonly<{ good: number; bad: number }>

/** The share of good requests in percent, rounded down like a figure of availability; null without requests. */
export function successPercent({ good, bad }: Amounts): number | null {
  if (good + bad === 0) return null
  const scale = 10 ** decimalsMax
  return (100 * scale - Math.ceil(withoutNoise((100 * scale * bad) / (good + bad)))) / scale
}

/**
 * The share of the error budget that is left, rounded down to a tenth of a percent. It is 1 only without any failure,
 * and null if both amounts are 0.
 * @param knownShare the share of the objective's window that the amounts are from. The budget is that of the whole
 * window, or one failure would overspend a young objective many times.
 */
export function remainingBudget(percent: number, { good, bad }: Amounts, knownShare: number): number | null {
  if (good + bad === 0) return null
  const budget = ((good + bad) / knownShare) * budgetOfPercent(percent)
  return (1000 - Math.ceil(withoutNoise((1000 * bad) / budget))) / 1000
}

/** `62.5 % left`, `overspent by 40 %` or `no data`, for a result of `remainingBudget`. */
export function printBudget(remaining: number | null): string {
  if (remaining === null) return 'no data'
  return remaining < 0 ? `overspent by ${percentOfRatio(-remaining)} %` : `${percentOfRatio(remaining)} % left`
}

/** It goes with every table of the figures. */
export const estimateNote =
  'The figures for requests are estimates. Failures while this server was stopped count only in part, or not at all.'
