// The alerts of one alerting rule.
//
//              in the result              active for `for`
//   (nothing) ──────────────▶ pending ─────────────────────▶ firing ──┐ not in the result, within `keep_firing_for`
//                                │                             │  ▲───┘
//                 not in the result: forgotten   not in the result ▼
//                                                           inactive: kept and sent as resolved for 15 minutes
//
// A result can also leave an alert unknown: when samples cannot be read, when a result during a warm-up lacks it, when
// it fires and its target is paused, when its target was just changed (alert-continuity.ts), or when its rule asks for
// that while the target is down (unobserved-targets.ts). An unknown alert keeps its state. It neither resolves nor
// comes closer to firing, and does not count against the limit.
//
// An alert is live while it is pending or firing.
//
// Fields of an alert:
//   beganAtMs      when it became pending. This identifies its incident, and never changes
//   activeAtMs     the start of `for`: at first `beganAtMs`, then postponed by time in which the alert was unknown
//   seenAtMs       the last slot that confirmed it
//   lastSentAtMs   the last slot that sent it. Setting this to null has it sent again without the resend delay
//   validUntilMs   when Alertmanagers resolve it by timeout, unless it is sent again
//   replaced       of a pending alert: the resolved one with the same labels, which returns if this one never fires
//
// If the rule lacks memory, it forgets resolved alerts that were sent, then shortens annotations, and only then drops
// new alerts.
//
// Source: prometheus rules/alerting.go.
import { PromhiveError } from '../../core/base/errors.ts'
import { alertLimits } from '../../core/base/limits.ts'
import { printIsoSeconds } from '../../core/base/time/text.ts'
import { alertForMs, forAnnotation } from '../../core/model/alerts/hold-duration.ts'
import { pausedTargetAnnotation } from '../../core/model/alerts/paused-target.ts'
import type { Removal } from '../../core/model/alerts/removal.ts'
import { hasOtherProblem, withContinuedProblem } from '../../core/model/alerts/problem.ts'
import type { Labels } from '../../core/model/labels.ts'
import {
  labelPairs,
  labelsEqual,
  labelsKey,
  labelValue,
  metricNameLabel,
  onlyLabels,
  withLabel,
} from '../../core/model/labels.ts'
import { metadataLabels } from '../../core/model/metadata.ts'
import type { Alert } from '../../../protocols/bus/rule-records.ts'
import { ruleAnnotations } from '../../../protocols/http/rules/annotations.ts'
import { valueLabelWarning } from '../../../protocols/http/value-label.ts'
import { AlertAdmission } from './alert-admission.ts'
import { AlertContinuity, presentLabelsOf, withChangeNote, withRemovalNote } from './alert-continuity.ts'
import type { ContinuityContext, ResultElement } from './alert-continuity.ts'
import { shifted, supersedes } from './alert-versions.ts'
import { AlertMemory, annotationBytesOf, bytesPerCharacter, labelBytesOf, type AlertAccount } from './alert-memory.ts'
import { AlertTexts, compileTexts, type TextEvaluation, type Texts } from './alert-texts.ts'
import type { AlertingRuleOptions, RulePairs } from './options.ts'
import { withTargetSeverities } from './target-changes.ts'
import { unobservedAnnotation, unobservedText } from './unobserved-targets.ts'
import type { QueryVector } from './querying.ts'
import type { RuleSamples } from './samples.ts'
import { mergePairs, overrideLabels } from '../../core/model/label-changes.ts'

export type { Alert }
export type AlertState = Alert['state']

/**
 * An alert for the notifier. `hasExpired` marks an unknown alert that external Alertmanagers have resolved by timeout,
 * or are meant to. The notifier withholds it from them, because it would page again. Only the embedded Alertmanager
 * gets it, and uses the new validity only if it still has the alert as firing.
 */
export type SentAlert = Readonly<Alert & { hasExpired?: boolean }>

/**
 * How long a resolved alert is kept and sent again, so that Alertmanagers hear of the resolution even if one message is
 * lost.
 */
export const resolvedRetentionMs = 15 * 60_000

/**
 * A sent alert is valid for this many resend periods, which leaves room for two evaluations or transmissions that fail.
 * A resend period is the resend delay, or the group's interval if that is longer.
 */
const validResendPeriods = 4
/** An alert with at most this many resend periods left is about to expire. Timely evaluations leave at least two. */
const expiringResendPeriods = 1.5

/** The surroundings of a rule that its evaluation needs. */
export type AlertEvaluation = TextEvaluation &
  Readonly<{
    queryOffsetMs: number
    /**
     * Whether each element of a partial result would also be in the complete one (partial-data.ts). If not, a partial
     * result begins and confirms no alerts.
     */
    isSureWhereSeen: boolean
    /** An absent alert with one of these values of `instance` ends, although the result is partial. */
    completeInstances?: ReadonlySet<string> | undefined
    /** During a warm-up: alerts that began before this time cannot end. */
    keepsBeforeMs?: number | undefined
    /**
     * Whether the result may still show the samples from before a downtime. It then confirms no alert that was firing
     * at that time.
     */
    mayBeOutdated?: boolean
    /**
     * The end of those samples. An alert that was resolved later has seen newer ones, which were only in memory, so
     * the result does not begin it again.
     */
    outdatedSinceMs?: number | undefined
    /** The most by which this evaluation postpones unknown alerts. Default: the whole time since the last one. */
    intervalMs?: number
    /** If the result may lack an alert because its target is paused, the end of that pause; otherwise null. */
    targetPauseEndMs?: ((labels: Labels) => number | null) | undefined
    /** Whether the result may lack an alert with these labels because its target is down. Default: no. */
    isUnobserved?: ((labels: Labels) => boolean) | undefined
    /** Default: no target is ever changed. */
    continuity?: ContinuityContext | undefined
    /** The maximum number of alerts; 0 for no limit. */
    limit: number
  }>

/**
 * What an evaluation has left out for lack of memory. `dropped` is a number of new alerts. `shortenedTo` is the number
 * of characters to which annotations were cut; 0 if none was.
 */
type Omissions = Readonly<{ dropped: number; shortenedTo: number }>
const noOmissions: Omissions = { dropped: 0, shortenedTo: 0 }

type DowntimeSettings = Readonly<{
  intervalMs: number
  /** After a longer downtime, alerts begin again, except for those that an Alertmanager still has. */
  toleranceMs: number
  /** A pending alert with at least this `for` waits at least this long from now. */
  graceMs: number
  /** Whether an embedded Alertmanager has kept all firing alerts. */
  isKept: boolean
}>

export class AlertingRule {
  readonly options: AlertingRuleOptions
  /** The labels of the group, the rule and the tenant (`owner`). */
  readonly labels: RulePairs
  /** Live and recently resolved alerts, by the labelsKey of their labels. */
  readonly active = new Map<string, Alert>()
  /** This rule's share of the memory for all alerts. */
  readonly memory: AlertAccount
  /** A warning for users about a label that changes with the alert's value; '' if there is no such label. */
  readonly labelWarning: string
  /** What the last evaluation has left out for lack of memory. */
  omissions = noOmissions
  /** The slot that the alerts are from. */
  slotMs = -Infinity
  /** Grows when an alert begins, changes its state or ends. group-records.ts then writes the record. */
  changes = 0
  readonly #owner: Labels
  readonly #labelNames: ReadonlySet<string>
  readonly #labelTexts: Texts
  readonly #annotationTexts: Texts

  constructor(
    options: AlertingRuleOptions,
    groupLabels: RulePairs,
    owner: Labels = [],
    memory = new AlertMemory().open(),
  ) {
    this.options = options
    this.labels = mergePairs(groupLabels, options.labels, owner)
    this.#owner = owner
    this.memory = memory
    this.labelWarning = valueLabelWarning(labelPairs(this.labels))
    this.#labelNames = new Set(labelPairs(this.labels).map(([name]) => name))
    // The name of a tenant is never a template
    this.#labelTexts = compileTexts(options.name, this.labels).map(([name, text]) => [
      name,
      labelValue(owner, name) || text,
    ])
    this.#annotationTexts = compileTexts(options.name, options.annotations)
  }

  /**
   * Updates every alert from the result. If the result lacks samples, new alerts begin only if more samples could not
   * change that. Throws PromhiveError PROMQL_EXECUTION where two elements end up with the same labels (nothing changes
   * then), or over `limit` (all alerts are dropped).
   */
  async evaluate(vector: QueryVector, evaluation: AlertEvaluation): Promise<void> {
    const { timeMs, limit, isSureWhereSeen, intervalMs = Infinity } = evaluation
    const isPartial = vector.lacks !== undefined
    const trustedVector =
      isPartial && !isSureWhereSeen
        ? { ...vector, labels: [] }
        : withTargetSeverities(vector, this.options.labels, evaluation.continuity?.targets)
    const continuity = evaluation.continuity && new AlertContinuity(this.active, timeMs, evaluation.continuity)
    const { found, omissions } = await this.#buildAlerts(trustedVector, evaluation, continuity)
    if (continuity?.hasChanged === true) this.changes++
    this.omissions = omissions
    // The time by which this evaluation postpones unknown alerts
    const elapsedMs = Math.max(0, Math.min(intervalMs, timeMs - this.slotMs))
    this.slotMs = timeMs
    const hasAlerts = found.size > 0 || this.active.size > 0
    if (!hasAlerts && omissions.dropped === 0) return

    this.#removeOutdated(found, evaluation)
    this.#refreshAlerts(found, evaluation)

    const isUnknownIfAbsent = (alert: Alert): boolean =>
      continuity?.isUnknown(alert) === true ||
      ((isPartial || isWarmingUp(alert, evaluation)) &&
        evaluation.completeInstances?.has(labelValue(presentLabelsOf(alert), 'instance')) !== true)

    // Advance each alert: it is present, unknown or absent. `count` has the alerts that count against the limit.
    let count = omissions.dropped
    for (const [key, alert] of this.active) {
      if (found.has(key)) {
        if (alert.keepFiringSinceMs !== null) this.changes++
        alert.keepFiringSinceMs = null
      } else if (continuity?.isRemoved(alert) === true) {
        this.#endRemoved(key, alert, 'target', timeMs)
        continue
      } else if (alert.state !== 'inactive' && (isUnknownIfAbsent(alert) || this.#applyUnobserved(alert, evaluation))) {
        this.#postpone(alert, elapsedMs, timeMs)
        continue
      } else if (this.#applyTargetPause(alert, evaluation)) {
        continue
      } else if (!this.#applyKeepFiring(alert, timeMs)) {
        this.#endAbsent(key, alert, timeMs)
        continue
      }
      this.#updateStateByAge(alert, timeMs)
      count++
    }

    if (limit > 0 && count > limit) {
      this.active.clear()
      throw new PromhiveError('PROMQL_EXECUTION', `exceeded limit of ${limit} with ${count} alerts`, {
        alert: this.options.name,
      })
    }
  }

  #removeOutdated(found: Map<string, Alert>, { outdatedSinceMs }: AlertEvaluation): void {
    if (outdatedSinceMs === undefined) return
    for (const [key, { state, resolvedAtMs }] of this.active)
      if (state === 'inactive' && resolvedAtMs! > outdatedSinceMs) found.delete(key)
  }

  /** Refreshes the alerts that are in the result, and adds the new ones. */
  #refreshAlerts(found: ReadonlyMap<string, Alert>, evaluation: AlertEvaluation): void {
    const { timeMs } = evaluation
    for (const [key, alert] of found) {
      const existing = this.active.get(key)
      if (existing !== undefined && existing.state !== 'inactive') {
        const isUnconfirmed =
          evaluation.mayBeOutdated === true && existing.state === 'firing' && isWarmingUp(existing, evaluation)
        const annotations =
          existing.state === 'firing'
            ? withContinuedProblem(existing.annotations, alert.annotations, !isUnconfirmed)
            : alert.annotations

        const wasUnknownWhenSent = existing.seenAtMs < (existing.lastSentAtMs ?? -Infinity)
        if (hasTimedOut(existing, timeMs) || wasUnknownWhenSent) existing.lastSentAtMs = null
        if (hasOtherProblem(existing.annotations, annotations)) {
          existing.lastSentAtMs = null
          this.changes++
        }
        this.#followSeries(existing, alert.overriddenLabels)

        Object.assign(existing, {
          seenAtMs: isUnconfirmed ? existing.seenAtMs : timeMs,
          value: alert.value,
          annotations: withChangeNote(annotations, existing),
        })
      } else {
        this.active.set(key, existing === undefined ? alert : { ...alert, replaced: existing })
        this.changes++
      }
    }
  }

  /** Series that differ only in labels which the rule overrides give the same alert. */
  #followSeries(alert: Alert, overriddenLabels: Labels | undefined): void {
    const before = alert.overriddenLabels ?? []
    const now = overriddenLabels ?? []
    if (labelsEqual(before, now)) return
    alert.overriddenLabels = overriddenLabels
    this.changes++
    // A renamed target is still the same one
    if (alert.renamed !== undefined) return
    const changed = this.#labelNames.values().filter((name) => labelValue(before, name) !== labelValue(now, name))
    alert.changedLabels = [...new Set([...(alert.changedLabels ?? []), ...changed])]
  }

  /**
   * Takes over the alerts of a record. The rule may have alerts already, if two nodes have evaluated it at the same
   * time.
   * @param slotMs the slot that `alerts` are from.
   */
  load(alerts: readonly Alert[], slotMs: number): void {
    const loaded = new Map(alerts.map((alert) => [labelsKey(alert.labels), alert]))
    // A pending alert leaves no trace when it ends, so one that a newer record lacks has ended
    for (const [key, { state }] of this.active)
      if (state === 'pending' && slotMs > this.slotMs && !loaded.has(key)) this.active.delete(key)

    for (const [key, alert] of loaded) {
      const existing = this.active.get(key)
      // Likewise, a pending alert that only an older record has is not brought back
      const mayBeAdded = alert.state !== 'pending' || slotMs >= this.slotMs
      const isNewer = existing === undefined ? mayBeAdded : supersedes(alert, existing)
      // A record is written before its alerts are sent, so they may be unsent
      if (isNewer) this.active.set(key, { ...alert, lastSentAtMs: null })
      // The other node may have sent its outdated state to the Alertmanagers
      else if (existing !== undefined && existing.state !== alert.state) existing.lastSentAtMs = null
    }
    this.slotMs = Math.max(this.slotMs, slotMs)
    this.settleMemory()
  }

  /** Keeps a downtime since the last evaluation from counting towards `for` and `keep_firing_for`. */
  skipDowntime(downMs: number, timeMs: number, { intervalMs, toleranceMs, graceMs, isKept }: DowntimeSettings): void {
    for (const [key, alert] of this.active) {
      const forMs = forMsOf(alert, this.options.forMs)
      const isGoneFromAlertmanagers = !isKept && (alert.validUntilMs ?? 0) <= timeMs
      const isLost = alert.state === 'pending' || (alert.state === 'firing' && isGoneFromAlertmanagers)
      if (isLost && downMs > toleranceMs) this.active.delete(key)
      // Only whole slots are left out, so a restart between two of them delays nothing
      this.#postpone(alert, downMs - (downMs % intervalMs), timeMs)
      alert.renamed &&= { ...alert.renamed, settledMs: alert.renamed.settledMs + downMs }
      if (alert.state === 'pending' && graceMs > 0 && forMs >= graceMs)
        alert.activeAtMs = Math.max(alert.activeAtMs, timeMs + graceMs - forMs)
      this.changes++
    }
  }

  /** Drops all alerts without resolving them. */
  forget(): void {
    this.active.clear()
    this.changes++
  }

  /** Ends all alerts, because a user has deleted the rule or turned it off. */
  endAll(timeMs: number): void {
    this.slotMs = Math.max(this.slotMs, timeMs)
    for (const [key, alert] of this.active) this.#endRemoved(key, alert, 'rule', this.slotMs)
  }

  #endRemoved(key: string, alert: Alert, removal: Removal, timeMs: number): void {
    if (alert.state === 'firing')
      Object.assign(alert, { annotations: withRemovalNote(alert, removal), lastSentAtMs: null })
    this.#endAbsent(key, alert, timeMs)
  }

  /** The alerts that a result would begin, by key. */
  async alertsIn(vector: QueryVector, evaluation: AlertEvaluation): Promise<ReadonlyMap<string, Alert>> {
    const { found } = await this.#buildAlerts(vector, evaluation)
    return found
  }

  /** Makes `for` and `keep_firing_for` last longer. */
  #postpone(alert: Alert, byMs: number, timeMs: number): void {
    if (alert.state === 'pending') alert.activeAtMs = Math.min(timeMs, alert.activeAtMs + byMs)
    else if (alert.state === 'firing' && alert.keepFiringSinceMs !== null) alert.keepFiringSinceMs += byMs
  }

  /**
   * Handles an alert that is absent from the result, by its state:
   * - firing: it is resolved;
   * - inactive: it is forgotten after `resolvedRetentionMs`;
   * - pending: it is forgotten, and the resolved alert that it replaced returns for the rest of its retention.
   */
  #endAbsent(key: string, alert: Alert, timeMs: number): void {
    const resolved = alert.state === 'pending' ? alert.replaced : alert
    if (alert.state !== 'inactive') this.changes++
    if (alert.state === 'firing') Object.assign(alert, { state: 'inactive', resolvedAtMs: timeMs })
    else if (resolved === undefined || timeMs - resolved.resolvedAtMs! > resolvedRetentionMs) this.active.delete(key)
    else this.active.set(key, resolved)
  }

  /**
   * Sets pending or firing by how long the alert has been active. A firing alert can become pending again when a reload
   * makes `for` longer, unless its `for` comes from a template, whose value may change during an outage.
   */
  #updateStateByAge(alert: Alert, timeMs: number): void {
    const isDue = timeMs - alert.activeAtMs >= forMsOf(alert, this.options.forMs)
    if (alert.state === 'pending' && isDue && labelValue(alert.annotations, ruleAnnotations.staysPending) !== 'true') {
      alert.state = 'firing'
      alert.firedAtMs = timeMs
      alert.replaced = undefined
      this.changes++
    } else if (alert.state === 'firing' && !isDue && labelValue(this.options.annotations, forAnnotation) === '') {
      alert.state = 'pending'
      alert.firedAtMs = null
      alert.lastSentAtMs = null
      alert.keepFiringSinceMs = null
      this.changes++
    }
  }

  /** Holds an absent alert while its target is paused, and says so in an annotation. Returns whether it is held. */
  #applyTargetPause(alert: Alert, { targetPauseEndMs }: AlertEvaluation): boolean {
    // Within `keep_firing_for`, the problem had ended before the pause
    if (targetPauseEndMs === undefined || alert.state !== 'firing' || alert.keepFiringSinceMs !== null) return false

    // A label of the rule, such as `team`, may differ from the target's label of that name
    const removals = [...this.#labelNames].flatMap((name) => [name, ''])
    const endMs = targetPauseEndMs(overrideLabels(presentLabelsOf(alert), mergePairs(removals, this.#owner)))
    const text =
      endMs === null ? '' : `This alert is not checked, because its target is paused until ${printIsoSeconds(endMs)}.`
    if (labelValue(alert.annotations, pausedTargetAnnotation) !== text) {
      alert.annotations = withLabel(alert.annotations, pausedTargetAnnotation, text)
      alert.lastSentAtMs = null
      this.changes++
    }
    return endMs !== null
  }

  /** Holds an absent alert while its target is down, and says so in an annotation. Returns whether it is held. */
  #applyUnobserved(alert: Alert, { isUnobserved }: AlertEvaluation): boolean {
    const isHeld = isUnobserved?.(presentLabelsOf(alert)) === true
    const wasHeld = labelValue(alert.annotations, unobservedAnnotation) === unobservedText
    if (isHeld !== wasHeld) {
      alert.annotations = withLabel(alert.annotations, unobservedAnnotation, isHeld ? unobservedText : '')
      alert.lastSentAtMs = null
      this.changes++
    }
    return isHeld
  }

  /** Applies `keep_firing_for` to an alert that is absent. Returns whether it still fires. */
  #applyKeepFiring(alert: Alert, timeMs: number): boolean {
    const ownText = labelValue(alert.annotations, ruleAnnotations.keepFiringFor)
    const keepFiringForMs = alertForMs(ownText, this.options.keepFiringForMs)
    if (alert.state !== 'firing' || keepFiringForMs === 0) return false
    if (alert.keepFiringSinceMs === null) this.changes++
    alert.keepFiringSinceMs ??= timeMs
    if (timeMs - alert.keepFiringSinceMs >= keepFiringForMs) return false
    alert.seenAtMs = timeMs
    return true
  }

  /** Makes a pending alert of each element of a result, as far as the memory allows. */
  async #buildAlerts(
    vector: QueryVector,
    evaluation: AlertEvaluation,
    continuity?: AlertContinuity,
  ): Promise<{ found: Map<string, Alert>; omissions: Omissions }> {
    const { memory } = this
    const texts = new AlertTexts(this.options.name, vector, evaluation, memory.totalBytes)
    const labelled = await this.#labelElements(vector, texts)
    const elements = continuity?.assign(labelled) ?? labelled
    const wantedCount = vector.labels.length - labelled.size + elements.size

    // Decide which alerts fit: the live ones that remain get memory first, and new ones share the rest
    const survivesAbsence = ({ state }: Alert): boolean =>
      vector.lacks !== undefined || (state === 'firing' && this.options.keepFiringForMs > 0)
    const survivors = [...this.active].filter(
      ([key, alert]) => this.#isLive(key) && (elements.has(key) || survivesAbsence(alert)),
    )
    const admission = new AlertAdmission(memory)
    for (const [key, { labels }] of survivors) admission.add(labels, this.#minimumBytes(key))
    for (const [key, { labels }] of elements) {
      if (this.#isLive(key)) continue
      if (admission.fits(labels, this.#minimumBytes(key))) admission.add(labels, this.#minimumBytes(key))
      else elements.delete(key)
    }

    const { count, bytes: minimumBytes } = admission
    // Reserve the memory before the next await, so that concurrent rules do not count on the same free bytes
    memory.use(Math.max(memory.usedBytes(), minimumBytes))

    // Expand the annotations, each within its share of the memory
    const found = new Map<string, Alert>()
    let bytes = 0
    for (const [key, { labels, index, ...targetState }] of elements) {
      const annotations = await texts.expand(this.#annotationTexts, index, this.#charactersMax(count, minimumBytes))
      bytes += labelBytesOf(key) + annotationBytesOf(annotations)
      memory.use(Math.max(memory.usedBytes(), bytes))
      const histogram = vector.histograms?.[index] ?? null
      const value = histogram === null ? vector.values[index]! : 0
      const alert = { ...pendingAlert(labels, annotations, value, evaluation.timeMs), ...targetState }
      const overriddenLabels = onlyLabels(vector.labels[index]!, this.#labelNames)
      if (overriddenLabels.length > 0) alert.overriddenLabels = overriddenLabels
      found.set(key, alert)
    }

    // Alerts that remain although they are absent get the same limit
    const charactersMax = this.#charactersMax(count, minimumBytes)
    for (const [key, alert] of survivors) {
      if (found.has(key)) continue
      alert.annotations = alert.annotations.map((text, i) => {
        const isName = i % 2 === 0
        return isName ? text : texts.shorten(text, charactersMax)
      })
    }
    return {
      found,
      omissions: { dropped: wantedCount - found.size, shortenedTo: texts.hasShortened ? charactersMax : 0 },
    }
  }

  /**
   * The labels of the alerts in a result and their positions in it, by key. The admission here only bounds this map for
   * a huge result. `#buildAlerts` makes the final choice, once it is known which live alerts remain.
   */
  async #labelElements(vector: QueryVector, texts: AlertTexts): Promise<Map<string, ResultElement>> {
    const elements = new Map<string, ResultElement>()
    const admission = new AlertAdmission(this.memory)
    for (const [index, seriesLabels] of vector.labels.entries()) {
      const changes = await texts.expand(this.#labelTexts, index)
      // type and unit describe the metric, not the alert, even if the rule itself sets these labels.
      // An empty value removes the label.
      for (const name of metadataLabels) changes.push(name, '')
      changes.push('alertname', this.options.name)
      const labels = overrideLabels(seriesLabels, mergePairs(changes))
      const key = labelsKey(labels)
      if (elements.has(key)) {
        throw new PromhiveError(
          'PROMQL_EXECUTION',
          'vector contains metrics with the same labelset after applying alert labels',
          { alert: this.options.name },
        )
      }
      if (!admission.fits(labels, this.#minimumBytes(key)) && !this.#isLive(key)) continue
      admission.add(labels, this.#minimumBytes(key))
      elements.set(key, { labels, index })
    }
    return elements
  }

  #isLive(key: string): boolean {
    return (this.active.get(key)?.state ?? 'inactive') !== 'inactive'
  }

  /** The memory of an alert whose annotations are shortened as far as possible. */
  #minimumBytes(key: string): number {
    return labelBytesOf(key) + this.#annotationTexts.length * alertLimits.annotationCharactersMin * bytesPerCharacter
  }

  /**
   * The maximum length of each annotation. It is rounded down to a power of two, so that the texts do not change
   * whenever another rule gains or loses an alert.
   */
  #charactersMax(alertCount: number, minimumBytes: number): number {
    const spareBytes = Math.max(0, this.memory.roomBytes() - minimumBytes)
    const annotationCount = Math.max(1, alertCount * this.#annotationTexts.length)
    const spareCharacters = spareBytes / bytesPerCharacter / annotationCount
    return 2 ** Math.floor(Math.log2(alertLimits.annotationCharactersMin + spareCharacters))
  }

  /**
   * Counts the memory of the alerts. If they need more than the rule may use, forgets resolved alerts whose resolution
   * was sent, the oldest first.
   */
  settleMemory(): void {
    const bytesOf = (key: string, alert: Alert | undefined): number =>
      alert === undefined ? 0 : labelBytesOf(key) + annotationBytesOf(alert.annotations) + bytesOf(key, alert.replaced)
    let bytes = this.active.entries().reduce((sum, [key, alert]) => sum + bytesOf(key, alert), 0)
    for (const [key, alert] of this.active) {
      if (bytes <= this.memory.roomBytes()) break
      if (alert.resolvedAtMs === null || hasUnsentResolution(alert)) continue
      bytes -= bytesOf(key, alert)
      this.active.delete(key)
    }
    this.memory.use(bytes)
  }

  /** The samples of ALERTS and ALERTS_FOR_STATE. */
  samples(): RuleSamples {
    const live = [...this.active.values()].filter(({ state }) => state !== 'inactive')
    // Two values for each alert: 1 for ALERTS, and the start in seconds for ALERTS_FOR_STATE
    const values = new Float64Array(live.length * 2).fill(1)
    live.forEach(({ activeAtMs }, i) => {
      values[i * 2 + 1] = Math.floor(activeAtMs / 1000)
    })
    return { labels: live.flatMap(seriesOf), values, histograms: null }
  }

  /**
   * Returns the alerts to send now, marks them as sent, and sets the time until which each is valid unless it is sent
   * again.
   * @param nowMs later than `timeMs` when a missed slot is evaluated late.
   *   The alert is valid from this time on, or Alertmanagers would take it for resolved.
   * @param extendsUnknown false lets unknown alerts expire in external Alertmanagers.
   */
  takeUnsent(
    timeMs: number,
    resendDelayMs: number,
    intervalMs: number,
    nowMs = timeMs,
    extendsUnknown = true,
  ): SentAlert[] {
    const alerts: SentAlert[] = []
    for (const alert of this.active.values()) {
      if (!needsSending(alert, timeMs, resendDelayMs)) continue
      alert.lastSentAtMs = timeMs
      const validUntilMs = Math.max(timeMs, nowMs) + validResendPeriods * Math.max(resendDelayMs, intervalMs)

      // If an unknown alert has timed out or must not be extended, the rule keeps the validity that external
      // Alertmanagers know, and only the returned copy has the new one
      const isUnknown = alert.state === 'firing' && alert.seenAtMs < timeMs
      const hasExpired = isUnknown && (!extendsUnknown || hasTimedOut(alert, nowMs))
      if (!hasExpired) alert.validUntilMs = validUntilMs
      alerts.push({ ...alert, validUntilMs, ...(hasExpired && { hasExpired }) })
    }
    return alerts
  }

  /** Returns the firing alerts that Alertmanagers will soon take for resolved, and extends their validity. */
  takeExpiring(nowMs: number, resendDelayMs: number, intervalMs: number): SentAlert[] {
    const resendPeriodMs = Math.max(resendDelayMs, intervalMs)
    const alerts: SentAlert[] = []
    for (const alert of this.active.values()) {
      const leftMs = (alert.validUntilMs ?? nowMs) - nowMs
      if (alert.state !== 'firing' || leftMs <= 0 || leftMs > expiringResendPeriods * resendPeriodMs) continue
      alert.validUntilMs = nowMs + validResendPeriods * resendPeriodMs
      alerts.push({ ...alert })
    }
    return alerts
  }

  /**
   * Moves all times along when the wall clock was set, so that durations stay the same. Alertmanagers get the new times
   * at once.
   */
  clockWasSet(byMs: number): void {
    this.slotMs += byMs
    for (const alert of this.active.values()) Object.assign(alert, shifted(alert, byMs), { lastSentAtMs: null })
    this.changes += this.active.size
  }

  /** The most urgent state of all alerts. */
  state(): AlertState {
    let state: AlertState = 'inactive'
    for (const alert of this.active.values()) {
      if (alert.state === 'firing') return 'firing'
      if (alert.state === 'pending') state = 'pending'
    }
    return state
  }
}

export function forMsOf({ annotations }: Pick<Alert, 'annotations'>, ruleForMs: number): number {
  return alertForMs(labelValue(annotations, forAnnotation), ruleForMs)
}

/** Whether the warm-up keeps an alert from ending. One that began in the future is from before a clock change. */
function isWarmingUp({ beganAtMs }: Alert, { keepsBeforeMs, timeMs }: AlertEvaluation): boolean {
  return keepsBeforeMs !== undefined && (beganAtMs < keepsBeforeMs || beganAtMs > timeMs)
}

/** Whether Alertmanagers have resolved a sent alert by timeout. */
function hasTimedOut({ validUntilMs }: Alert, timeMs: number): boolean {
  return (validUntilMs ?? Infinity) <= timeMs
}

function hasUnsentResolution({ resolvedAtMs, lastSentAtMs }: Alert): boolean {
  return resolvedAtMs !== null && resolvedAtMs > (lastSentAtMs ?? -Infinity)
}

export function pendingAlert(labels: Labels, annotations: Labels, value: number, activeAtMs: number): Alert {
  return {
    state: 'pending',
    labels,
    annotations,
    value,
    activeAtMs,
    beganAtMs: activeAtMs,
    seenAtMs: activeAtMs,
    firedAtMs: null,
    resolvedAtMs: null,
    lastSentAtMs: null,
    validUntilMs: null,
    keepFiringSinceMs: null,
  }
}

/** The labels of an alert's series in ALERTS and ALERTS_FOR_STATE. */
export function seriesOf({ labels, state }: Alert): Labels[] {
  return [
    overrideLabels(labels, [metricNameLabel, 'ALERTS', 'alertstate', state]),
    overrideLabels(labels, [metricNameLabel, 'ALERTS_FOR_STATE']),
  ]
}

/** Pending alerts are not sent, resolved ones are sent at once, and firing ones are sent again after the delay. */
export function needsSending(alert: Alert, timeMs: number, resendDelayMs: number): boolean {
  if (alert.state === 'pending') return false
  if (hasUnsentResolution(alert)) return true
  return (alert.lastSentAtMs ?? -Infinity) + resendDelayMs < timeMs
}
