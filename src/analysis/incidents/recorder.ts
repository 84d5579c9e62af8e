// The entry point through which rules and the Alertmanager record incidents. An incident is the record of one alert
// from its start to its end. Recording only queues work, so it can neither delay nor break paging. The work
// runs in order and in slices, once the store has been loaded.
//
// Once a minute, a review ends the incidents whose end nobody will report: their rule is no longer evaluated, or the
// Alertmanager has lost their alert. If that was wrong, the next report of the alert reopens the incident.
import type { Alert } from '../../alerting/alertmanager/alerts/alert.ts'
import type { NotificationRecorder, NotificationResult } from '../../alerting/alertmanager/notifying/dependencies.ts'
import type { GroupSnapshot } from '../../alerting/alertmanager/notifying/group-snapshot.ts'
import type { AlertGroup } from '../../alerting/alertmanager/routing/alert-group.ts'
import type { Silences } from '../../alerting/alertmanager/shared-state.ts'
import { messageOf } from '../../core/base/errors.ts'
import { takeSlices } from '../../core/base/slices.ts'
import type { Steps } from '../../core/base/steps.ts'
import type { EvaluatedRule, RuleRecorder } from '../../alerting/rules/environment.ts'
import { AlertmanagerFacts, type AlertmanagerFactsDependencies } from './alertmanager-facts.ts'
import { hashOfLabels, setEnd } from './facts.ts'
import type { IndexEntry } from './incident-index.ts'
import { noRuleKey } from './incident.ts'
import { recordRule, ruleKeyOf } from './rule-facts.ts'

export type RecordedAlertmanager = Readonly<{
  alerts: () => Iterable<Alert>
  silences: Pick<Silences, 'matching' | 'onChange'>
}>

/**
 * For each rule that has stored its alerts (its `record`): the scheduled time of its last evaluation (`slotMs`), and
 * whether that is so long ago that its alerts have expired.
 */
export type RuleSlots = () => Iterable<
  Readonly<{ record: EvaluatedRule['record']; slotMs: number; isOutdated: () => boolean }>
>

export type RecorderDependencies = AlertmanagerFactsDependencies &
  Readonly<{
    /** Gets each evaluation once its incidents are in the store. */
    afterRecording?: RuleRecorder
  }>

/** Limits the alerts that queued work refers to. */
const queuedAlertsMax = 500_000
/** The lower limit while the file cannot be read. That may last for days, and paging needs the memory. */
const unreadableQueuedAlertsMax = 5_000
/** Work that holds no alerts counts as one alert against these limits. */
const leastAlertCount = 1
/** Work is dropped before it is known which tenants it concerns. */
const anyTenant = null

export class IncidentRecorder implements RuleRecorder, NotificationRecorder {
  readonly #deps: RecorderDependencies
  readonly #facts: AlertmanagerFacts
  #alertmanager: RecordedAlertmanager | null = null
  /** Generators that have not started yet. Each does its work only when `#inOrder` runs it. */
  #queue: Steps<unknown>[] = []
  #queuedAlerts = 0
  #running: Promise<void> | null = null
  /** The active incidents that had neither a rule nor an alert at the last review. */
  #orphans: ReadonlySet<IndexEntry> = new Set()
  #isClosed = false

  constructor(deps: RecorderDependencies) {
    this.#deps = deps
    this.#facts = new AlertmanagerFacts(deps)
  }

  /** Follows the silences of the embedded Alertmanager. */
  watch(alertmanager: RecordedAlertmanager): void {
    this.#alertmanager = alertmanager
    alertmanager.silences.onChange((silence) =>
      this.#enqueue(this.#facts.silenceChanged(silence, alertmanager.alerts), leastAlertCount),
    )
  }

  evaluated(rule: EvaluatedRule): void {
    const { store } = this.#deps
    // Most rules have neither alerts nor active incidents, and are skipped. But while work is queued, that work may
    // still begin an incident, which this evaluation must end.
    const isIndexCurrent = this.#running === null && store.isLoaded
    if (rule.alerts.length === 0 && isIndexCurrent) {
      const { active } = store.index
      const hasActiveIncidents = active.size > 0 && active.has(ruleKeyOf(rule.record))
      if (!hasActiveIncidents) return
    }
    this.#enqueue(this.#recordRule(rule), rule.alerts.length + leastAlertCount)
  }

  *#recordRule(rule: EvaluatedRule): Steps {
    const { store, tenantLabel, afterRecording } = this.#deps
    yield* recordRule(store, rule, tenantLabel())
    afterRecording?.evaluated(rule)
  }

  /** Takes new versions of the Alertmanager's alerts. */
  received(alerts: readonly Alert[]): void {
    if (this.#alertmanager !== null)
      this.#enqueue(this.#facts.received(alerts, this.#alertmanager.silences), alerts.length)
  }

  notified(alerts: readonly Alert[], snapshotMs: number, result: NotificationResult): void {
    this.#enqueue(this.#facts.notified(alerts, snapshotMs, result), alerts.length)
  }

  suppressed(group: AlertGroup, snapshot: GroupSnapshot): void {
    if (snapshot.inhibited.length > 0 || snapshot.muted.length > 0)
      this.#enqueue(this.#facts.suppressed(snapshot, [...group.alerts()]), group.size)
  }

  missed(group: AlertGroup, alerts: readonly Alert[]): void {
    this.#enqueue(this.#facts.missed(alerts, group.route.receiver, group.key), alerts.length)
  }

  /** False until data-end-recorder.ts has checked the resolution. No notification waits for that. */
  hasDataEnded({ origin }: Alert): boolean {
    const { store } = this.#deps
    if (origin?.beganAtMs === undefined || !store.isLoaded || this.#isClosed) return false
    const entry = store.index.find(hashOfLabels(origin.labels), origin.beganAtMs)
    try {
      return entry !== undefined && store.read(entry)?.dataEnd?.endMs === entry.endMs
    } catch (thrown) {
      store.options.logger.debug({ err: messageOf(thrown) }, 'Cannot read why an alert was resolved')
      return false
    }
  }

  get hasAlertmanager(): boolean {
    return this.#alertmanager !== null
  }

  /**
   * @param ruleSlots null while it is unknown which rules other nodes evaluate.
   * @param hasOtherAlertmanager whether another node may have alerts that this one, without an embedded Alertmanager,
   * cannot know.
   */
  review(ruleSlots: RuleSlots | null, hasOtherAlertmanager = false): void {
    this.#enqueue(this.#review(ruleSlots, hasOtherAlertmanager), leastAlertCount)
  }

  *#review(ruleSlots: RuleSlots | null, hasOtherAlertmanager: boolean): Steps {
    const { store, isCurrent } = this.#deps
    const alertmanager = this.#alertmanager
    // The incidents of the alerts that the Alertmanager has; null if this node has no Alertmanager
    let confirmed: ReadonlySet<IndexEntry> | null = null
    if (alertmanager !== null)
      confirmed = yield* this.#facts.received([...alertmanager.alerts()], alertmanager.silences)

    // The incidents whose end nobody will report, each with the time at which to end it
    const orphans = new Map<IndexEntry, number>()
    const nowMs = store.options.clock.nowMs()

    // An incident that no rule has recorded is an orphan if no Alertmanager has its alert
    const knowsAllAlerts = confirmed !== null || !hasOtherAlertmanager
    if (knowsAllAlerts) {
      const unconfirmed = store.index.activeOfRule(noRuleKey).difference(confirmed ?? new Set())
      for (const entry of unconfirmed) orphans.set(entry, nowMs)
    }

    // The incident of a rule is an orphan if the rule is no longer evaluated
    const ruleKeys = new Set(store.index.active.keys())
    ruleKeys.delete(noRuleKey)
    if (ruleSlots !== null && ruleKeys.size > 0) {
      for (const { record, slotMs, isOutdated } of ruleSlots()) {
        const key = ruleKeyOf(record)
        const hasActiveIncidents = ruleKeys.has(key)
        ruleKeys.delete(key)
        if (hasActiveIncidents && isOutdated())
          for (const entry of store.index.activeOfRule(key)) orphans.set(entry, slotMs)
        yield
      }
      // The keys that are left belong to rules that no longer have a record
      for (const key of ruleKeys) for (const entry of store.index.activeOfRule(key)) orphans.set(entry, nowMs)
    }

    // End only those that were orphans at the previous review too, because an incident may arrive from another node a
    // moment before its alert or the record of its rule
    const previousOrphans = this.#orphans
    // Nothing counts as an orphan while the store may lack what other nodes have recorded
    this.#orphans = new Set(isCurrent() ? orphans.keys() : [])
    for (const entry of this.#orphans.intersection(previousOrphans)) {
      if (entry.endMs === null) setEnd(store, entry, { reason: 'unknown', atMs: orphans.get(entry)! })
      yield
    }
  }

  /** Queues work that refers to this many alerts. A full queue drops it. */
  #enqueue(steps: Steps<unknown>, alerts: number): void {
    if (this.#isClosed) return
    const { store } = this.#deps
    const isUnreadable = !store.isLoaded && store.problem !== null
    const limit = isUnreadable ? unreadableQueuedAlertsMax : queuedAlertsMax
    if (this.#queuedAlerts > limit) return store.noteDropped(alerts, anyTenant)

    this.#queue.push(steps)
    this.#queuedAlerts += alerts
    this.resume()
  }

  /** To be called when the store has been loaded. */
  resume(): void {
    if (this.#deps.store.isLoaded && this.#queue.length > 0) this.#running ??= this.#run()
  }

  async #run(): Promise<void> {
    const { clock } = this.#deps.store.options
    // Yield, so that the caller sends its alerts first
    await clock.sleep(0)
    while (this.#queue.length > 0) {
      const batch = this.#queue
      this.#queue = []
      this.#queuedAlerts = 0
      await takeSlices(this.#inOrder(batch), clock)
    }
    this.#running = null
  }

  *#inOrder(batch: readonly Steps<unknown>[]): Steps {
    const { store } = this.#deps
    for (const steps of batch) {
      try {
        yield* steps
      } catch (thrown) {
        store.noteDropped(leastAlertCount, anyTenant)
        store.options.logger.error({ err: messageOf(thrown) }, 'Cannot record an incident')
      }
      yield
    }
  }

  /** Resolves when the queued facts are in the store. */
  async whenRecorded(): Promise<void> {
    await this.#running
  }

  close(): Promise<void> {
    this.#isClosed = true
    return this.whenRecorded()
  }
}
