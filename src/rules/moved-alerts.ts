// When a group moves between the nodes of a hive, its alerts go on from ALERTS_FOR_STATE as if it had never stopped.
import { labelsKey } from '../model/labels.ts'
import type { StoredAlert } from './alerting-rule.ts'
import type { RuleFlags } from './options.ts'
import type { LastSamples, SelectLastFunction } from './querying.ts'
import { forStateMatchers, storedAlerts } from './restore.ts'
import { ruleIdentity, type Rule } from './rule-state.ts'

/** A longer gap in ALERTS_FOR_STATE is a downtime. An owner that lacks samples leaves one of two slots, and a group may move twice. */
export const moveSlotsMax = 5

/** `rules` are all of the group. */
type Evaluation = Readonly<{ rules: readonly Rule[]; slotMs: number; sampleMs: number; intervalMs: number; signal: AbortSignal }>
type Environment = Readonly<{ flags: RuleFlags; selectLast: SelectLastFunction; startedMs?: () => number; nowMs: () => number }>

/**
 * Gives an alerting rule the alerts that the previous owner had before this slot. After a downtime, or if they cannot be read, this is left
 * to the restoration (restore.ts). Never rejects.
 */
export async function continueAlerts(rule: Rule, evaluation: Evaluation, environment: Environment): Promise<void> {
  const { rules, slotMs, sampleMs, intervalMs, signal } = evaluation
  const { flags, selectLast, startedMs, nowMs } = environment
  const alerting = rule.alerting!
  const stateAt = (timeMs: number): Promise<LastSamples> =>
    selectLast(forStateMatchers(alerting), sampleMs - flags.outageToleranceMs, timeMs, signal)
  const isLate = nowMs() - slotMs >= intervalMs
  const [series, latest = series] = await Promise.all([stateAt(sampleMs - 1), isLate ? stateAt(nowMs()) : undefined]).catch(() => [])
  if (series === undefined || latest === undefined || (series.lacks ?? latest.lacks) !== undefined) return
  const stored = storedAlerts(series)
  // The whole hive may have restarted. Until the first scrapes, results then lack alerts that still fire, and have some that have ended
  const runningMs = slotMs - (startedMs?.() ?? -Infinity)
  if (stored.some(({ lastMs }) => sampleMs - lastMs >= Math.min(runningMs, moveSlotsMax * intervalMs))) return
  const hasNamesakes = rules.some((one) => one !== rule && ruleIdentity(one) === ruleIdentity(rule))
  // Rules of other groups have other slots
  const isOwn = ({ lastMs }: StoredAlert): boolean => !hasNamesakes && (sampleMs - lastMs) % intervalMs === 0
  const slotOf = ({ lastMs }: StoredAlert): number => lastMs + slotMs - sampleMs
  const { forMs, keepFiringForMs } = alerting.options
  const mustKeepFiring = stored.filter((alert) => keepFiringForMs > 0 && slotOf(alert) - alert.activeAtMs >= forMs)
  // If this result lacked such an alert, its series would end, and it could no longer be restored
  if (mustKeepFiring.some((alert) => !isOwn(alert) || alerting.active.get(labelsKey(alert.labels))?.state !== 'firing')) return
  // A repeated slot must not page for an alert that the previous owner has resolved since, even if it has begun again
  const activeSince = new Map(storedAlerts(latest).map(({ labels, activeAtMs }) => [labelsKey(labels), activeAtMs]))
  for (const alert of stored) {
    const hasEnded = (activeSince.get(labelsKey(alert.labels)) ?? Infinity) > slotMs
    alerting.continueStored(alert, isOwn(alert) ? slotOf(alert) : -Infinity, hasEnded ? slotMs : null)
  }
  alerting.restored = true
}
