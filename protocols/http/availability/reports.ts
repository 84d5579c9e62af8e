// The API for reports of availability, and the functions with which every page and command rounds and prints a figure.
// docs/reference/availability.md has the definition. Times are ms since the epoch, and ranges exclude their end.
//
//   GET /api/promhive/availability           AvailabilityReport   parameters: the period and the selection
//   GET /api/promhive/availability/outages   OutageList           parameters: the period, and one `target`
//
// Both have the envelope of /api/v1: the types below are its `data`. They fail if samples cannot be read.
// The period is one of the following, and by default the last 30 days:
//
//   month          such as 2026-12
//   days           the last so many days, including today
//   since, until   each a date such as 2026-12-24, which is included, or a time as RFC 3339 or Unix seconds.
//                  `until` is now by default
//   timezone       with any of these: whose days and months are meant, such as Europe/Berlin. Default: UTC
//
// The selection is all targets, unless these narrow it. Each may be repeated:
//
//   target         a target's `id` or name, the address with which it was added, or a machine
//   team           the label `team`; empty for the targets without one
//   kind           a ReportedKind
import type { LabelMap } from '../prometheus-responses.ts'

export const availabilityPath = '/api/promhive/availability'
export const outagesPath = `${availabilityPath}/outages`

/**
 * A `machine` is a node or Windows exporter, and an `exporter` any other scraped target; their check is `up`. A `probe`
 * is run by a blackbox exporter. The others are Promhive's own checks.
 */
export const reportedKinds = ['site', 'tcp', 'tls', 'ping', 'probe', 'cron', 'machine', 'exporter'] as const
export type ReportedKind = (typeof reportedKinds)[number]

/** The parameters of the period. */
export type PeriodRequest = Readonly<{
  month?: string
  days?: number
  since?: string
  until?: string
  timezone?: string
}>

/** An absent list selects all. A former name selects the renamed target, unless another one has that name now. */
export type ReportSelection = Readonly<{
  targets?: readonly string[]
  teams?: readonly string[]
  kinds?: readonly ReportedKind[]
}>

/** The time in each state. Together they are the length of their day or period. */
export type Durations = Readonly<{
  upMs: number
  downMs: number
  /** Down during a maintenance window. A target that stays up during one is up. */
  maintenanceMs: number
  /** Without a recent check: the server was off, the check could not run, or the target did not exist. */
  unknownMs: number
}>

/** `late`: a deadline passed without a report. `failed`: the job reported an exit code other than 0 in time. */
export type CronRuns = Readonly<{ onTime: number; late: number; failed: number }>

/** `date` is such as `2026-12-24`. The first and the last day are cut to the period. */
export type ReportDay = Readonly<{ date: string; startMs: number; endMs: number }>

export type ReportPeriod = Readonly<{
  timezone: string
  startMs: number
  /** Never in the future. */
  endMs: number
  /** Whether the requested period goes on after `endMs`, as the present month does. */
  isUnfinished: boolean
}>

export type ReportedTarget = Readonly<{
  /** The same on all nodes, and safe in a URL. It changes with the target's name. */
  id: string
  /** The label `instance`, after all renames. */
  name: string
  kind: ReportedKind
  /** '' if it has none. */
  team: string
  /** Its newest labels. They tell targets of one name apart, such as the exporters of a machine. */
  labels: LabelMap
  /** Whether this server no longer has the target, and no samples of it arrive. */
  isRemoved: boolean
}>

export type TargetObjective = Readonly<{
  /** Such as 99.9. */
  percent: number
  windowMs: number
  /** Whether the figure of the report's period reaches it; null without a figure. */
  isMet: boolean | null
  /**
   * The share of the error budget that is left in the `windowMs` before the period's end: 1 if none is spent, and
   * negative if it is overspent. Null if that window has no data.
   */
  remainingBudget: number | null
}>

export type TargetAvailability = ReportedTarget &
  Readonly<{
    /** The values of the parameter `target` that have selected it. */
    selectedBy: readonly string[]
    /** The first moment of the period at which its state is known; null if there is none. */
    dataStartMs: number | null
    /** The time of its newest check up to the period's end; null if it has none in the period. */
    lastCheckMs: number | null
    total: Durations
    /** One for each of the report's `days`. */
    days: readonly Durations[]
    /** These two leave out maintenance. */
    outageCount: number
    longestOutage: Readonly<{ startMs: number; endMs: number }> | null
    /** Null unless it is a cron job. Show these in place of its figure. */
    runs: Readonly<{ total: CronRuns; days: readonly CronRuns[] }> | null
    objective: TargetObjective | null
  }>

export type AvailabilityReport = Readonly<{
  period: ReportPeriod
  days: readonly ReportDay[]
  /** The earliest `dataStartMs` of the targets. If it is after the period's start, say so beside the figures. */
  dataStartMs: number | null
  /** The command that makes the server keep these samples for 400 days; null if it already does. */
  historyCommand: string | null
  /** Sorted by name. A removed target is listed if it has data in the period. */
  targets: readonly TargetAvailability[]
}>

/** A time in which a target was down without interruption. It is divided where maintenance begins or ends. */
export type Outage = Readonly<{
  /** Both are cut to the period. */
  startMs: number
  endMs: number
  /** Whether the target is still down now. */
  isOngoing: boolean
  /** Why its checks failed, such as `timeout`, in the order in which that began. Empty if nothing recorded it. */
  causes: readonly string[]
  /** The `id` of the incident of its alert; null if none fired, or the record no longer has it. */
  incidentId: string | null
  /** The `id` of the maintenance window that covers it; null if it counts as down. */
  maintenanceId: string | null
}>

export type OutageList = Readonly<{
  period: ReportPeriod
  target: ReportedTarget
  /** The newest first, and at most `outagesMax`. */
  outages: readonly Outage[]
  /** The number of all outages, including those in maintenance. */
  total: number
}>

export const outagesMax = 1_000

/** Enough to tell 26 seconds in a month. */
const percentDecimals = 3

/** up / (up + down) in percent, rounded down. It is 100 only without any downtime, and null if both are 0. */
export function availabilityPercent(
  { upMs, downMs }: Pick<Durations, 'upMs' | 'downMs'>,
  decimals = percentDecimals,
): number | null {
  if (upMs + downMs === 0) return null
  // A division of floats may round up
  const scale = 10 ** decimals
  return Number((BigInt(upMs) * BigInt(100 * scale)) / BigInt(upMs + downMs)) / scale
}

/** The figure if maintenance counts as downtime. */
export function percentWithMaintenance(durations: Durations, decimals = percentDecimals): number | null {
  return availabilityPercent({ upMs: durations.upMs, downMs: durations.downMs + durations.maintenanceMs }, decimals)
}

/** `99.96 %` or `100 %`, for a result of the functions above; `no data` for null. */
export function printPercent(percent: number | null): string {
  return percent === null ? 'no data' : `${percent} %`
}

export const noDurations: Durations = { upMs: 0, downMs: 0, maintenanceMs: 0, unknownMs: 0 }

export function sumOfDurations(all: readonly Durations[]): Durations {
  const add = (a: Durations, b: Durations): Durations => ({
    upMs: a.upMs + b.upMs,
    downMs: a.downMs + b.downMs,
    maintenanceMs: a.maintenanceMs + b.maintenanceMs,
    unknownMs: a.unknownMs + b.unknownMs,
  })
  return all.reduce(add, noDurations)
}

/** The state that colours a day's bar. Any downtime makes it `down`; it is `unknown` only without any check. */
export function worstState({ upMs, downMs, maintenanceMs }: Durations): 'down' | 'maintenance' | 'up' | 'unknown' {
  if (downMs > 0) return 'down'
  if (maintenanceMs > 0) return 'maintenance'
  return upMs > 0 ? 'up' : 'unknown'
}
