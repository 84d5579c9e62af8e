// Records the alerts of a rule. After each evaluation they are compared with the rule's incidents, so whatever a crash,
// a partition or a restore has left behind is corrected by the next one.
//
// An incident ends as `unknown` if its alert was lost without a resolution, and as `duplicate` if it repeats another.
import { detailRanks, type IncidentEnd } from '../../../protocols/bus/incident-records.ts'
import type { Alert } from '../../../protocols/bus/rule-records.ts'
import { ruleAnnotationNames, ruleAnnotations } from '../../../protocols/http/rules/annotations.ts'
import type { Steps } from '../../core/base/steps.ts'
import { labelValue, withoutLabels } from '../../core/model/labels.ts'
import { formatSampleValue } from '../../core/model/number-text.ts'
import { forMsOf } from '../../alerting/rules/alerting-rule.ts'
import type { EvaluatedRule } from '../../alerting/rules/environment.ts'
import { annotationsWithOutage } from '../../alerting/rules/outages/texts.ts'
import { firstStatus, hashOfLabels, markDuplicate, nextStatus, setEnd, withoutEvents } from './facts.ts'
import type { IndexEntry } from './incident-index.ts'
import { hashOfTexts, limitAnnotations, noRuleKey, shortened } from './incident.ts'
import type { IncidentStore } from './store.ts'

const exprCharactersMax = 16_384
/** The page of an alert still needs its graph when it has ended. */
const unrecordedAnnotations = new Set([...ruleAnnotationNames].filter((name) => name !== ruleAnnotations.graph))

/** Identifies a rule in its incidents. The key stays the same when the rule is edited or moved. */
export const ruleKeyOf = ({ id, identity }: EvaluatedRule['record']): string => hashOfTexts([String(id), identity])

export function* recordRule(store: IncidentStore, rule: EvaluatedRule, tenantLabel: string): Steps {
  const ruleKey = ruleKeyOf(rule.record)
  // The incidents of the alerts that the rule has now
  const current = new Set<IndexEntry>()
  /** By the hash of an alert's labels: the start of its latest incident, which also ends the earlier ones. */
  const latestStartsMs = new Map<string, number>()
  for (const latest of rule.alerts) {
    // If an alert is pending again, `replaced` is the resolved one before it, which has an incident of its own
    const alerts = latest.replaced === undefined ? [latest] : [latest.replaced, latest]
    for (const alert of alerts) {
      const entry = recordAlert(store, alert, { rule, ruleKey, tenantLabel })
      if (entry === undefined) continue
      current.add(entry)
      latestStartsMs.set(entry.series.hash, entry.startMs)
      for (const other of duplicatesOf(entry, alert, ruleKey)) markDuplicate(store, other, entry)
    }
    yield
  }

  // End the incidents whose alerts are gone. That is normal for a pending alert, but a firing one has been lost.
  for (const entry of store.index.activeOfRule(ruleKey).difference(current)) {
    // Another node may have evaluated a later slot
    const isOfLaterSlot = entry.startMs > rule.slotMs && entry.startMs <= store.options.clock.nowMs()
    if (entry.endMs !== null || isOfLaterSlot) continue

    const atMs = Math.min(rule.slotMs, latestStartsMs.get(entry.series.hash) ?? Infinity)
    setEnd(store, entry, { reason: entry.firedMs === null ? 'resolved' : 'unknown', atMs })
    yield
  }
}

/**
 * The incidents with the same labels that began while this alert was active, because another node evaluated the rule
 * without knowing of the alert. An incident that has fired and was resolved meanwhile is no duplicate, but another
 * outage from before the clock was set back.
 */
function duplicatesOf(entry: IndexEntry, { seenAtMs }: Alert, ruleKey: string): IndexEntry[] {
  const { entries } = entry.series
  const later = entries.slice(entries.lastIndexOf(entry) + 1)
  return later.filter(({ startMs, firedMs, endMs, traits }) => {
    // `seenAtMs` is the last evaluation that confirmed the alert
    if (startMs > seenAtMs || traits.ruleKey !== ruleKey) return false
    if (traits.endReason === 'duplicate') return false
    const isAnotherOutage = firedMs !== null && traits.endReason === 'resolved' && endMs! < seenAtMs
    return !isAnotherOutage
  })
}

type Context = Readonly<{ rule: EvaluatedRule; ruleKey: string; tenantLabel: string }>

/** Creates or updates the incident of an alert. Returns undefined if the store does not keep the incident. */
function recordAlert(
  store: IncidentStore,
  alert: Alert,
  { rule, ruleKey, tenantLabel }: Context,
): IndexEntry | undefined {
  const { labels, firedAtMs: firedMs, resolvedAtMs } = alert
  const startMs = alert.beganAtMs
  const entry = store.index.find(hashOfLabels(labels), startMs)
  const end: IncidentEnd | null = resolvedAtMs === null ? null : { reason: 'resolved', atMs: resolvedAtMs }

  // The details of a firing alert have the higher rank, and replace those from its pending time
  const rank = firedMs === null ? detailRanks.ofPendingAlert : detailRanks.ofFiringAlert
  const isOutdated = entry === undefined || hasOutdatedStatus(entry, alert, rule.slotMs, store.options.clock.nowMs())
  if (!isOutdated && entry.traits.detailRank >= rank) return entry

  const { expr, forMs, group, file } = rule
  const ruleDetails = {
    expr: shortened(labelValue(alert.annotations, ruleAnnotations.graph) || expr, exprCharactersMax),
    forMs: forMsOf(alert, forMs),
    group,
    file,
    value: formatSampleValue(alert.value),
  }
  const stored = entry === undefined ? null : store.read(entry)
  const newStatus = entry === undefined ? firstStatus(end, ruleKey) : nextStatus(entry, end, ruleKey)
  const status = stored !== null && !isOutdated ? stored.status : newStatus

  // The annotations and the value change with each evaluation, and the first ones of each rank are kept
  const hasDetails = stored !== null && stored.details.rank >= rank
  const details = hasDetails
    ? stored.details
    : {
        rank,
        annotations: limitAnnotations(withoutLabels(annotationsWithOutage(alert), unrecordedAnnotations)),
        generatorUrl: '',
        rule: ruleDetails,
      }

  const tenant = labelValue(labels, tenantLabel)
  return store.put({ labels, startMs, source: 'rule', tenant, firedMs, status, details, ...withoutEvents }, 'local')
}

/** Whether the incident's end, or its rule, must be corrected to match the alert. */
function hasOutdatedStatus(
  { endMs, traits }: IndexEntry,
  { resolvedAtMs, seenAtMs }: Alert,
  slotMs: number,
  nowMs: number,
): boolean {
  // An incident without a rule's key was begun by the Alertmanager, and the rule must take it over
  if (endMs === null) return resolvedAtMs !== null || traits.ruleKey === noRuleKey
  if (traits.endReason === 'duplicate') return false

  if (traits.endReason === 'unknown') {
    if (resolvedAtMs !== null) return true
    // An end in the future is from before the clock was set back
    if (endMs > nowMs) return true
    // Only a slot after the end reopens the incident, because a failing rule repeats its last slot while its alerts
    // expire
    return slotMs > endMs
  }

  // If the rule has seen the alert after the recorded end, that end is wrong, whoever has recorded it
  return seenAtMs > endMs && resolvedAtMs !== endMs
}
