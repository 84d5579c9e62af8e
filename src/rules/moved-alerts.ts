// When a group moves between the nodes of a hive, its alerts go on from ALERTS_FOR_STATE as if it had never stopped.
import { labelsKey } from '../model/labels.ts'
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
  if (stored.some(({ lastMs }) => sampleMs - lastMs >= moveSlotsMax * intervalMs)) return
  // A repeated slot must not page for an alert that the previous owner has resolved since
  const lasting = new Set(storedAlerts(latest).map(({ labels }) => labelsKey(labels)))
  const hasNamesakes = rules.some((one) => one !== rule && ruleIdentity(one) === ruleIdentity(rule))
  for (const alert of stored) {
    const ageMs = sampleMs - alert.lastMs
    // The whole hive may have restarted. An alert that this result lacks may then return with the first scrapes
    const isBeforeStart = slotMs - ageMs < (startedMs?.() ?? -Infinity)
    if (isBeforeStart) rule.stateBeforeStart = series
    // Rules of other groups have other slots
    const isCertain = !isBeforeStart && !hasNamesakes && ageMs % intervalMs === 0
    alerting.continueStored(alert, isCertain ? slotMs - ageMs : -Infinity, lasting.has(labelsKey(alert.labels)) ? null : slotMs)
  }
  alerting.restored = true
}
