// Adds to the incidents what the embedded Alertmanager knows: the alerts that other programs post, and for all alerts
// who was notified and what muted them. An incident is the record of one alert from its start to its end. An alert of
// one of the server's rules identifies its incident by its `origin`, however it was relabelled. `amend` merges fields
// into a stored incident, and `setEnd` ends it, or reopens it for null. Methods that return `Steps` are generators,
// which yield so that other work can run.
import { detailRanks, type IncidentEnd, type RecordedEvent } from '../../../protocols/bus/incident-records.ts'
import { isResolved, type Alert } from '../../alerting/alertmanager/alerts/alert.ts'
import { hasEnded, versionOf } from '../../alerting/alertmanager/alerts/versions.ts'
import { acknowledgementOf, covers } from '../../alerting/alertmanager/muting/acknowledgements.ts'
import type { NotificationResult } from '../../alerting/alertmanager/notifying/dependencies.ts'
import type { GroupSnapshot } from '../../alerting/alertmanager/notifying/group-snapshot.ts'
import { silenceState, type Silence, type Silences } from '../../alerting/alertmanager/shared-state.ts'
import { listedValues } from '../../alerting/alertmanager/silence-tenants.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { crc32c } from '../../core/base/crc32c.ts'
import type { Steps } from '../../core/base/steps.ts'
import { labelPairs, labelValue, type Labels } from '../../core/model/labels.ts'
import { compileMatchers } from '../../core/model/matching.ts'
import { amend, hashOfLabels, markDuplicate, nextStatus, setEnd, withoutEvents } from './facts.ts'
import type { IndexEntry } from './incident-index.ts'
import { hasSameCause, keptAnnotations, shortened } from './incident.ts'
import type { IncidentStore } from './store.ts'

const textCharactersMax = 1_000
/** How far another clock may be ahead of this node's, and still be trusted. */
const skewMsMax = 60_000
const urlCharactersMax = 8_192

export type AlertmanagerFactsDependencies = Readonly<{
  store: IncidentStore
  tenantLabel: () => string
  /**
   * Whether the store has what the other nodes have recorded. Until then, an incident may look active although it has
   * ended.
   */
  isCurrent: () => boolean
}>

export class AlertmanagerFacts {
  readonly #deps: AlertmanagerFactsDependencies

  constructor(deps: AlertmanagerFactsDependencies) {
    this.#deps = deps
  }

  /** Brings the incidents of these versions of alerts up to date, and returns them. */
  *received(alerts: readonly Alert[], silences: Pick<Silences, 'matching'>): Steps<Set<IndexEntry>> {
    const { store } = this.#deps
    const entries = new Set<IndexEntry>()
    for (const alert of alerts) {
      yield
      const entry = this.#incidentOf(alert)
      if (entry === undefined) continue
      entries.add(entry)
      const end = endOf(alert)
      if (end === null ? mustReopen(entry, alert) : mustEnd(entry, end)) setEnd(store, entry, end)
      const addedLabels = addedLabelsOf(alert)
      const firedMs = firedMsOf(alert)
      // The other server of an HA pair may report an earlier start
      const isEarlier = entry.firedMs === null || (alert.origin === undefined && firedMs < entry.firedMs)
      if (isEarlier) amend(store, entry, () => ({ firedMs }))
      if (addedLabels.length > 0 && entry.traits.addedLabels.length === 0) amend(store, entry, () => ({ addedLabels }))
      const nowMs = store.options.clock.nowMs()
      for (const silence of silences.matching(alert.identity.labels))
        if (silenceState(silence, nowMs) === 'active' && silence.startsAtMs < alert.endsAt.ms)
          this.#silenced(entry, alert, silence)
    }
    return entries
  }

  /** Records a new, changed or expired silence for the firing alerts that it matches. */
  *silenceChanged(silence: Silence, alerts: () => Iterable<Alert>): Steps {
    const nowMs = this.#deps.store.options.clock.nowMs()
    if (silenceState(silence, nowMs) === 'pending' || silence.endsAtMs <= silence.startsAtMs) return
    const sets = silence.matcherSets.map(compileMatchers)
    let count = 0
    for (const alert of alerts()) {
      if (++count % 256 === 0) yield
      if (hasEnded(alert) || silence.endsAtMs <= firedMsOf(alert)) continue
      if (!sets.some((set) => set.every((matcher) => matcher.matches(labelValue(alert.identity.labels, matcher.name)))))
        continue
      const entry = this.#incidentOf(alert)
      if (entry !== undefined) this.#silenced(entry, alert, silence)
      yield
    }
  }

  /** Records that a silence applies. The event uses no node's clock, so all nodes record an identical one. */
  #silenced(entry: IndexEntry, alert: Alert, silence: Silence): void {
    const acknowledgement = acknowledgementOf(silence)
    if (acknowledgement !== null && !covers(acknowledgement, alert)) return
    const { id: silenceId, matcherSets, updatedAtMs: updatedMs } = silence
    const names = Array.from(labelPairs(alert.identity.labels), ([name]) => name)
    const event: RecordedEvent = {
      kind: acknowledgement === null ? 'silenced' : 'acknowledged',
      atMs: Math.max(silence.startsAtMs, entry.firedMs ?? entry.startMs),
      silenceId,
      name: shortened(silence.createdBy, textCharactersMax),
      note: shortened(acknowledgement?.note ?? silence.comment, textCharactersMax),
      untilMs: silence.endsAtMs,
      updatedMs,
      // The labels for which the silence lists values. They decide which tenant sees its author and comment.
      named: names.filter((name) => matcherSets.every((set) => listedValues(set, name) !== null)),
    }
    const isSame = (one: RecordedEvent): boolean =>
      'silenceId' in one &&
      one.silenceId === silenceId &&
      one.updatedMs === updatedMs &&
      one.untilMs === silence.endsAtMs
    this.#add(entry, event, (events) => events.some(isSame))
  }

  /** Records a notification in the incidents of its alerts. Of consecutive equal failures, only the first is kept. */
  *notified(alerts: readonly Alert[], snapshotMs: number, result: NotificationResult): Steps {
    const { receiver, integration, outcome, reason, atMs } = result
    const group = crc32c(utf8Bytes(result.groupKey))
    const shared = {
      kind: 'notified',
      atMs,
      group,
      receiver,
      integration,
      outcome,
      reason,
      alerts: alerts.length,
    } as const
    const error = shortened(result.error, textCharactersMax)
    for (const alert of alerts) {
      yield
      const status = isResolved(alert, snapshotMs) ? 'resolved' : 'firing'
      const entry = this.#incidentOf(alert)
      if (entry === undefined) continue
      this.#add(entry, { ...shared, status, error }, (events) => {
        const last = events.findLast(
          (one) =>
            one.kind === 'notified' &&
            one.group === group &&
            one.receiver === receiver &&
            one.integration === integration,
        )
        return outcome === 'failed' && last?.kind === 'notified' && last.outcome === 'failed' && last.status === status
      })
    }
  }

  /**
   * Records the inhibitions and time intervals that mute firing alerts. Every flush reports them again, so each cause
   * is recorded only once.
   */
  *suppressed({ atMs, inhibited, muted, mutedBy }: GroupSnapshot, alerts: readonly Alert[]): Steps {
    const events = new Map<string, RecordedEvent>()
    for (const { alert, by } of inhibited) events.set(alert.key, { kind: 'inhibited', atMs, by: by.source.labels })
    for (const { key } of muted) events.set(key, { kind: 'muted', atMs, intervals: mutedBy })
    for (const alert of alerts) {
      yield
      const event = isResolved(alert, atMs) ? undefined : events.get(alert.identity.key)
      const entry = event && this.#incidentOf(alert)
      if (entry !== undefined) this.#add(entry, event!, (known) => known.some((one) => hasSameCause(one, event!)))
    }
  }

  /** Adds an event to an incident, unless `isKnown` finds it among the recorded ones. */
  #add(entry: IndexEntry, event: RecordedEvent, isKnown: (events: readonly RecordedEvent[]) => boolean): void {
    amend(this.#deps.store, entry, ({ events }) => (isKnown(events) ? null : { events: [event] }))
  }

  /** Finds the incident of an alert. Creates it if it is new, or has yet to arrive from the node that has its rule. */
  #incidentOf(alert: Alert): IndexEntry | undefined {
    const { store, tenantLabel } = this.#deps
    const { origin, identity } = alert
    const firedMs = firedMsOf(alert)
    const labels = origin?.labels ?? identity.labels
    const source = origin === undefined ? 'posted' : 'rule'
    const hash = hashOfLabels(labels)
    const startMs = origin?.beganAtMs ?? origin?.activeAtMs ?? firedMs
    const overlapping = origin?.beganAtMs === undefined ? this.#overlapping(hash, alert, source) : undefined
    const known = overlapping ?? store.index.find(hash, startMs)
    // The `endMs` of a duplicate is the start of the original incident, which is returned in its place
    if (known !== undefined)
      return known.traits.endReason === 'duplicate' ? store.index.find(hash, known.endMs!) : known
    // Senders repeat resolutions, and one without a start begins at its end
    if (alert.endsAt.ms <= firedMs) return undefined
    const details = {
      rank: detailRanks.ofAlertmanager,
      annotations: keptAnnotations(alert.annotations),
      generatorUrl: origin === undefined && alert.generatorUrl.length <= urlCharactersMax ? alert.generatorUrl : '',
      rule: null,
    }
    const tenant = labelValue(labels, tenantLabel())
    const status = nextStatus(undefined, endOf(alert))
    // `own` marks a change by this node, which is sent to the others
    return store.put({ labels, startMs, source, tenant, firedMs, status, details, ...withoutEvents }, 'own')
  }

  /**
   * Finds the incident of an alert that does not identify one by `origin.beganAtMs`. As in the Alertmanager, updates
   * whose times overlap are the same incident. If the servers of an HA pair have posted to different nodes at the same
   * time, each node has begun an incident. The earlier one then continues, and the later one is marked as its
   * duplicate.
   */
  #overlapping(hash: string, alert: Alert, source: 'posted' | 'rule'): IndexEntry | undefined {
    const { store, isCurrent } = this.#deps
    const entries = store.index.withLabels(hash)
    // Go from the newest incident with these labels to the oldest, until one has ended before the overlap
    let found: IndexEntry | undefined
    for (let i = entries.length - 1; i >= 0; i--) {
      const entry = entries[i]!
      if (entry.traits.source !== source || entry.traits.endReason === 'duplicate' || entry.startMs > alert.endsAt.ms)
        continue
      // An end in the future is from a clock that was ahead, and would overlap all incidents until then
      if (entry.endMs !== null && entry.endMs > store.options.clock.nowMs() + skewMsMax) continue
      const hasSameEnd = found === undefined && entry.endMs === alert.endsAt.ms
      if (!hasSameEnd && (entry.endMs ?? Infinity) <= Math.max(firedMsOf(alert), found?.startMs ?? -Infinity)) break
      if (found !== undefined && !isCurrent()) break
      if (found !== undefined) markDuplicate(store, found, entry)
      found = entry
    }
    return found
  }
}

/**
 * When an alert began to fire. An alert that is posted with only an end has that as its start too. Such an alert counts
 * as firing from its arrival, like any whose start is in the future.
 */
function firedMsOf({ startsAt, endsAt, updatedAtMs, origin }: Alert): number {
  const isSendersTime = origin !== undefined || (startsAt.ms < endsAt.ms && startsAt.ms <= updatedAtMs + skewMsMax)
  return isSendersTime ? startsAt.ms : Math.min(startsAt.ms, updatedAtMs)
}

function endOf(alert: Alert): IncidentEnd | null {
  return hasEnded(alert) ? { reason: alert.hasExpired === true ? 'expired' : 'resolved', atMs: alert.endsAt.ms } : null
}

/**
 * Whether a firing alert reopens its ended incident. An update from before the end does not, because it comes from a
 * node that is behind. The incidents of rules (with a `ruleKey`) are reopened only by their rule. The end reason
 * `unknown` is only a guess, made when an alert was lost, so any update undoes it. `versionOf` orders the updates of an
 * alert, by their time.
 */
function mustReopen({ endMs, traits }: IndexEntry, alert: Alert): boolean {
  return endMs !== null && traits.ruleKey === '' && (traits.endReason === 'unknown' || versionOf(alert) > endMs)
}

/**
 * Whether the end of an alert ends its incident. For a rule's alert, only a resolution does, and no expiry: after a
 * change of the external labels, the alert expires under the old labels and continues under the new ones.
 */
function mustEnd({ endMs, traits }: IndexEntry, { reason }: IncidentEnd): boolean {
  return (endMs === null || traits.endReason === 'unknown') && (reason === 'resolved' || traits.ruleKey === '')
}

/** The labels that external labels and relabelling have added to a rule's alert, or have changed. */
function addedLabelsOf({ identity, origin }: Alert): Labels {
  if (origin === undefined || origin.labels === identity.labels) return []
  return [...labelPairs(identity.labels)].filter(([name, value]) => labelValue(origin.labels, name) !== value).flat()
}
