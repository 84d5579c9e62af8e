// Decides the present state of checks and services, from the alerts of the rules and the newest samples.
//
// A check is down while the alert for its outage fires. Rules know nothing of silences and acknowledgements, so these
// make no difference. If no rule reports a check that keeps failing, the samples alone make it down.
import type { ServiceState } from '../../../protocols/http/availability/status-page.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import type { KnownTarget } from '../../core/model/targets/lookup.ts'

export type CheckState = 'up' | 'down' | 'unknown'
/** `ambiguous` is an alert that fires, but may be about another target of the same name. */
export type AlertState = 'pending' | 'firing' | 'ambiguous'

/** The samples of one series that is 1 for a success. NaN marks its end. */
export type Results = Readonly<{ times: Float64Array; values: Float64Array }>

export type CheckFacts = Readonly<{
  target: Pick<KnownTarget, 'intervalMs' | 'timeoutMs'>
  /** It has several series after a change of its labels. */
  series: readonly Results[]
  alert: AlertState | undefined
  wasDown: boolean
  /** `wasDown` says nothing about the time before. */
  observedSinceMs: number
}>

/** `checkedMs` is null without a recent result. */
export type CheckStatus = Readonly<{ state: CheckState; checkedMs: number | null }>

/** How long a check may fail without any alert. It is the default delay of the built-in rules. */
const unreportedMsMax = 5 * minuteMs
/** Covers a restart, and the move of a target to another node. */
const lateResultMs = 30_000

const resultLifetimeMs = ({ intervalMs, timeoutMs }: CheckFacts['target']): number =>
  2 * intervalMs + timeoutMs + lateResultMs

/** How far back `checkStatus` needs samples. */
export const resultsRangeMs = (target: CheckFacts['target']): number => unreportedMsMax + 2 * resultLifetimeMs(target)

export function checkStatus(facts: CheckFacts, nowMs: number): CheckStatus {
  const { target, series, alert, wasDown, observedSinceMs } = facts
  const [newest] = series
    .filter(({ times, values }) => nowMs - times.at(-1)! <= resultLifetimeMs(target) && !Number.isNaN(values.at(-1)))
    .sort((a, b) => b.times.at(-1)! - a.times.at(-1)!)
  const checkedMs = newest?.times.at(-1) ?? null
  if (alert === 'firing') return { state: 'down', checkedMs }
  if (newest === undefined) return { state: 'unknown', checkedMs }

  const failingSinceMs = newest.times[newest.values.findLastIndex((value) => value > 0) + 1]
  const unlessDown = alert === 'ambiguous' ? 'unknown' : 'up'
  if (failingSinceMs === undefined) return { state: unlessDown, checkedMs }
  // An alert is missing for a moment while its rule moves or restarts, which is no recovery
  const isDown = wasDown || (alert !== 'pending' && nowMs - failingSinceMs >= unreportedMsMax)
  if (isDown) return { state: 'down', checkedMs }

  const hasSucceeded = series.some(({ values }) => values.some((value) => value > 0))
  // A server that has just started cannot tell whether the alert has fired before
  return { state: hasSucceeded && failingSinceMs >= observedSinceMs ? unlessDown : 'unknown', checkedMs }
}

/** @param checks `isInMaintenance` only for a window that is public. */
export function serviceState(
  checks: readonly Readonly<{ state: CheckState; isInMaintenance: boolean }>[],
): ServiceState {
  if (checks.some(({ state, isInMaintenance }) => state === 'down' && !isInMaintenance))
    return checks.every(({ state }) => state === 'down') ? 'down' : 'partial'
  if (checks.some(({ isInMaintenance }) => isInMaintenance)) return 'maintenance'
  return checks.every(({ state }) => state === 'up') ? 'up' : 'unknown'
}
