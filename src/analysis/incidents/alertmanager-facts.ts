// Adds to the incidents what the embedded Alertmanager knows: the alerts that other programs post, and for all alerts
// who was notified and what muted them. An incident is the record of one alert from its start to its end.
//
// An alert from one of the server's own rules has an `origin`: its labels before relabelling, and its start. These
// identify its incident. Alerts that other programs post have no `origin`.
//
// `amend` merges fields into a stored incident. Methods that return `Steps` are generators, which yield so that other
// work can run.
import { detailRanks, type IncidentEnd, type RecordedEvent } from '../../../protocols/bus/incident-records.ts'
import { isResolved, type Alert } from '../../alerting/alertmanager/alerts/alert.ts'
import { hasEnded, versionOf } from '../../alerting/alertmanager/alerts/versions.ts'
import { acknowledgementOf, covers } from '../../alerting/alertmanager/muting/acknowledgements.ts'
import { matchingSilences, silencedLabelsOf } from '../../alerting/alertmanager/muting/renamed-alerts.ts'
import type { NotificationResult } from '../../alerting/alertmanager/notifying/dependencies.ts'
import type { GroupSnapshot } from '../../alerting/alertmanager/notifying/group-snapshot.ts'
import { silenceState, type Silence, type Silences } from '../../alerting/alertmanager/shared-state.ts'
import { listedValues } from '../../alerting/alertmanager/silence-tenants.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { crc32c } from '../../core/base/crc32c.ts'
import type { Steps } from '../../core/base/steps.ts'
import { labelPairs, labelValue, type Labels } from '../../core/model/labels.ts'
import { compileMatchers } from '../../core/model/matching.ts'
import { amend, firstStatus, hashOfLabels, markDuplicate, reopen, setEnd, withoutEvents } from './facts.ts'
import type { IndexEntry } from './incident-index.ts'
import { hasSameCause, limitAnnotations, noRuleKey, shortened } from './incident.ts'
import type { IncidentStore } from './store.ts'

const textCharactersMax = 1_000
/** How far another clock may be ahead of this node's, and still be trusted. */
const skewMsMax = 60_000
const urlCharactersMax = 8_192
const alertsPerYield = 256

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
      const entry = this.#findOrCreateIncident(alert)
      if (entry === undefined) continue
      entries.add(entry)

      const end = endOf(alert)
      if (end === null && mustReopen(entry, alert)) reopen(store, entry)
      else if (end !== null && mustEnd(entry, end)) setEnd(store, entry, end)

      const firedMs = firedMsOf(alert)
      // The other server of an HA pair may report an earlier start
      const isEarlier = entry.firedMs === null || (alert.origin === undefined && firedMs < entry.firedMs)
      if (isEarlier) amend(store, entry, () => ({ firedMs }))

      const addedLabels = addedLabelsOf(alert)
      if (addedLabels.length > 0 && entry.traits.addedLabels.length === 0) amend(store, entry, () => ({ addedLabels }))

      const nowMs = store.options.clock.nowMs()
      for (const silence of matchingSilences(alert, silences))
        if (silenceState(silence, nowMs) === 'active' && silence.startsAtMs < alert.endsAt.ms)
          this.#recordSilence(entry, alert, silence)
    }
    return entries
  }

  /** Records a new, changed or expired silence for the firing alerts that it matches. */
  *silenceChanged(silence: Silence, alerts: () => Iterable<Alert>): Steps {
    const nowMs = this.#deps.store.options.clock.nowMs()
    if (silenceState(silence, nowMs) === 'pending' || silence.endsAtMs <= silence.startsAtMs) return

    const matcherSets = silence.matcherSets.map(compileMatchers)
    const isMatched = (labels: Labels): boolean =>
      matcherSets.some((set) => set.every((matcher) => matcher.matches(labelValue(labels, matcher.name))))

    let count = 0
    for (const alert of alerts()) {
      count++
      if (count % alertsPerYield === 0) yield
      if (hasEnded(alert) || silence.endsAtMs <= firedMsOf(alert)) continue
      if (!silencedLabelsOf(alert).some(isMatched)) continue
      const entry = this.#findOrCreateIncident(alert)
      if (entry !== undefined) this.#recordSilence(entry, alert, silence)
      yield
    }
  }

  /** Records that a silence applies. The event uses no node's clock, so all nodes record an identical one. */
  #recordSilence(entry: IndexEntry, alert: Alert, silence: Silence): void {
    // An acknowledgement of alerts is stored as a special silence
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

    const isSame = (recorded: RecordedEvent): boolean =>
      'silenceId' in recorded &&
      recorded.silenceId === silenceId &&
      recorded.updatedMs === updatedMs &&
      recorded.untilMs === silence.endsAtMs
    this.#addEvent(entry, event, (events) => events.some(isSame))
  }

  /** Records a notification in the incidents of its alerts. Of consecutive equal failures, only the first is kept. */
  *notified(alerts: readonly Alert[], snapshotMs: number, result: NotificationResult): Steps {
    const { receiver, integration, outcome, reason, atMs } = result
    const group = crc32c(utf8Bytes(result.groupKey))
    const commonFields = {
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
    const hasSameDestination = (event: RecordedEvent): boolean =>
      event.kind === 'notified' &&
      event.group === group &&
      event.receiver === receiver &&
      event.integration === integration

    for (const alert of alerts) {
      yield
      const status = isResolved(alert, snapshotMs) ? 'resolved' : 'firing'
      const entry = this.#findOrCreateIncident(alert)
      if (entry === undefined) continue

      const repeatsFailure = (events: readonly RecordedEvent[]): boolean => {
        if (outcome !== 'failed') return false
        const last = events.findLast(hasSameDestination)
        return last?.kind === 'notified' && last.outcome === 'failed' && last.status === status
      }
      this.#addEvent(entry, { ...commonFields, status, error }, repeatsFailure)
    }
  }

  /**
   * Records that alerts have ended before anybody was notified, unless their incidents show an attempt or a mute. The
   * event is a failed notification without an integration, so that nodes of release 0.10 count it too.
   */
  *missed(alerts: readonly Alert[], receiver: string, groupKey: string): Steps {
    const commonFields = {
      kind: 'notified',
      group: crc32c(utf8Bytes(groupKey)),
      receiver,
      integration: '',
      status: 'firing',
      outcome: 'failed',
      reason: '',
      error: "it ended while it waited for the route's group_wait or group_interval",
      alerts: 1,
    } as const
    const isExplanation = (event: RecordedEvent): boolean => event.kind !== 'notified' || event.status === 'firing'

    for (const alert of alerts) {
      yield
      const entry = this.#findOrCreateIncident(alert)
      if (entry === undefined) continue
      this.#addEvent(entry, { ...commonFields, atMs: alert.endsAt.ms }, (events) => events.some(isExplanation))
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
      if (event === undefined) continue
      const entry = this.#findOrCreateIncident(alert)
      if (entry === undefined) continue
      this.#addEvent(entry, event, (recorded) => recorded.some((other) => hasSameCause(other, event)))
    }
  }

  /** Adds an event to an incident, unless `isRecorded` finds it among the recorded ones. */
  #addEvent(entry: IndexEntry, event: RecordedEvent, isRecorded: (events: readonly RecordedEvent[]) => boolean): void {
    amend(this.#deps.store, entry, ({ events }) => (isRecorded(events) ? null : { events: [event] }))
  }

  /** Finds the incident of an alert. Creates it if it is new, or has yet to arrive from the node that has its rule. */
  #findOrCreateIncident(alert: Alert): IndexEntry | undefined {
    const { store, tenantLabel } = this.#deps
    const { origin, identity } = alert
    const firedMs = firedMsOf(alert)
    const labels = origin?.labels ?? identity.labels
    const source = origin === undefined ? 'posted' : 'rule'
    const hash = hashOfLabels(labels)
    const startMs = origin?.beganAtMs ?? origin?.activeAtMs ?? firedMs

    const overlapping = origin?.beganAtMs === undefined ? this.#findOverlapping(hash, alert, source) : undefined
    const existing = overlapping ?? store.index.find(hash, startMs)
    // The `endMs` of a duplicate is the start of the original incident, which is returned in its place
    if (existing !== undefined)
      return existing.traits.endReason === 'duplicate' ? store.index.find(hash, existing.endMs!) : existing

    // An alert without any duration gets no incident. It is usually a repeated resolution that has no start time.
    if (alert.endsAt.ms <= firedMs) return undefined

    const isUrlRecorded = origin === undefined && alert.generatorUrl.length <= urlCharactersMax
    const details = {
      rank: detailRanks.ofAlertmanager,
      annotations: limitAnnotations(alert.annotations),
      generatorUrl: isUrlRecorded ? alert.generatorUrl : '',
      rule: null,
    }
    const tenant = labelValue(labels, tenantLabel())
    const status = firstStatus(endOf(alert))
    return store.put({ labels, startMs, source, tenant, firedMs, status, details, ...withoutEvents }, 'local')
  }

  /**
   * Finds the incident of an alert that does not identify one by `origin.beganAtMs`. As in the Alertmanager, updates
   * whose times overlap are the same incident. If the servers of an HA pair have posted to different nodes at the same
   * time, each node has begun an incident. The earlier one then continues, and the later one is marked as its
   * duplicate.
   */
  #findOverlapping(hash: string, alert: Alert, source: 'posted' | 'rule'): IndexEntry | undefined {
    const { store, isCurrent } = this.#deps
    const entries = store.index.withLabels(hash)

    // Go from the newest incident with these labels to the oldest, until one has ended before the overlap
    let found: IndexEntry | undefined
    for (let i = entries.length - 1; i >= 0; i--) {
      const entry = entries[i]!
      if (entry.traits.source !== source || entry.traits.endReason === 'duplicate') continue
      if (entry.startMs > alert.endsAt.ms) continue
      // An end in the future is from a clock that was ahead, and would overlap all incidents until then
      if (entry.endMs !== null && entry.endMs > store.options.clock.nowMs() + skewMsMax) continue

      const overlapStartMs = Math.max(firedMsOf(alert), found?.startMs ?? -Infinity)
      const hasEndedBefore = entry.endMs !== null && entry.endMs <= overlapStartMs
      const isRepeatedResolution = found === undefined && entry.endMs === alert.endsAt.ms
      if (hasEndedBefore && !isRepeatedResolution) break

      if (found !== undefined) {
        if (!isCurrent()) break
        markDuplicate(store, found, entry)
      }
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
  if (origin !== undefined) return startsAt.ms
  const isStartPlausible = startsAt.ms < endsAt.ms && startsAt.ms <= updatedAtMs + skewMsMax
  return isStartPlausible ? startsAt.ms : Math.min(startsAt.ms, updatedAtMs)
}

function endOf(alert: Alert): IncidentEnd | null {
  if (!hasEnded(alert)) return null
  return { reason: alert.hasExpired === true ? 'expired' : 'resolved', atMs: alert.endsAt.ms }
}

/** Whether a firing alert reopens its ended incident. */
function mustReopen({ endMs, traits }: IndexEntry, alert: Alert): boolean {
  if (endMs === null) return false
  // The incident of a rule is reopened only by that rule
  if (traits.ruleKey !== noRuleKey) return false
  // This end is only a guess, made when the alert was lost, so any update undoes it
  if (traits.endReason === 'unknown') return true
  // The version of an update is its time. An update from before the end comes from a node that is behind.
  return versionOf(alert) > endMs
}

/**
 * Whether the end of an alert ends its incident. For a rule's alert, only a resolution does, and no expiry: after a
 * change of the external labels, the alert expires under the old labels and continues under the new ones.
 */
function mustEnd({ endMs, traits }: IndexEntry, { reason }: IncidentEnd): boolean {
  const hasCertainEnd = endMs !== null && traits.endReason !== 'unknown'
  if (hasCertainEnd) return false
  return reason === 'resolved' || traits.ruleKey === noRuleKey
}

/** The labels that external labels and relabelling have added to a rule's alert, or have changed. */
function addedLabelsOf({ identity, origin }: Alert): Labels {
  if (origin === undefined || origin.labels === identity.labels) return []
  return [...labelPairs(identity.labels)].filter(([name, value]) => labelValue(origin.labels, name) !== value).flat()
}
