import { PromhiveError } from '../base/errors.ts'
import { alertLimits } from '../base/limits.ts'
import type { ResumedAlert } from '../model/alerts/origin.ts'
import type { Labels } from '../model/labels.ts'
import { labelPairs, labelsKey, labelValue, metricNameLabel } from '../model/labels.ts'
import { metadataLabels } from '../model/metadata.ts'
import { valueLabelWarning } from '../../protocols/http/value-label.ts'
import { AlertMemory, annotationBytesOf, bytesPerCharacter, labelBytesOf, type AlertAccount } from './alert-memory.ts'
import { AlertTexts, compileTexts, type TextEvaluation, type Texts } from './alert-texts.ts'
import type { AlertingRuleOptions, RulePairs } from './options.ts'
import type { QueryVector } from './querying.ts'
import type { RuleSamples } from './samples.ts'
import { mergePairs, overrideLabels } from '../model/label-changes.ts'

/**
 * The alerts of one alerting rule.
 *
 *              in the result              active for `for`
 *   (nothing) ──────────────▶ pending ─────────────────────▶ firing ──┐ not in the result, within `keep_firing_for`
 *                                │                             │  ▲───┘
 *                 not in the result: forgotten   not in the result ▼
 *                                                           inactive: kept and sent as resolved for 15 minutes
 *
 * If the rule lacks memory, it forgets resolved alerts that were sent, then shortens annotations, and only then drops new alerts.
 *
 * Source: prometheus rules/alerting.go.
 */

export type AlertState = 'inactive' | 'pending' | 'firing'

/** Times are ms since the epoch; null = not set. Only the rule changes it. */
export type Alert = {
  state: AlertState
  readonly labels: Labels
  annotations: Labels
  /** The value at the last evaluation that returned it; 0 for a histogram. */
  value: number
  activeAtMs: number
  firedAtMs: number | null
  resolvedAtMs: number | null
  lastSentAtMs: number | null
  validUntilMs: number | null
  keepFiringSinceMs: number | null
  /** The last evaluation that returned it after the first one. */
  seenAtMs?: number
  /** Of a resumed alert: until then, it keeps firing although results lack it (resume.ts). */
  heldUntilMs?: number
  /**
   * Taken over from series that another node wrote, while the samples of the alert could not be read:
   * this node has not evaluated the alert itself.
   */
  isAssumed?: boolean
  /** Another node has shared the alert with this one, with its times. */
  isInherited?: boolean
  /**
   * Of a pending alert: the resolved one that it replaced.
   * If this one never fires, the end of that one is sent again, as an Alertmanager may have missed it.
   */
  replaced?: Alert | undefined
}

/** A firing alert, as a node of a hive shares it with the others. */
export type SentAlert = Readonly<Pick<Alert, 'labels' | 'annotations' | 'value' | 'activeAtMs' | 'firedAtMs' | 'validUntilMs'>>

/** A pending or firing alert in ALERTS_FOR_STATE. `lastMs` is the time of its last sample. */
export type StoredAlert = Readonly<{ labels: Labels; activeAtMs: number; lastMs: number }>

/** How long a resolved alert is kept and sent again, so that Alertmanagers hear of the resolution even if one message is lost. */
export const resolvedRetentionMs = 15 * 60_000

/** The surroundings of a rule that its evaluation needs. */
export type AlertEvaluation = TextEvaluation &
  Readonly<{
    queryOffsetMs: number
    /** Whether each element of an incomplete result would also be in the complete one (partial-data.ts). */
    isSureWhereSeen: boolean
    /** Whether the rule may move to another node of a hive. */
    isShared?: boolean
    /** Whether the slot is from before this node's start, and thus possibly from a downtime of the whole hive. */
    isBeforeStart?: boolean
    /** 0 = none. */
    limit: number
  }>

/** What an evaluation has left out for lack of memory. `shortenedTo` is a number of characters, or 0. */
type Omissions = Readonly<{ dropped: number; shortenedTo: number }>
const noOmissions: Omissions = { dropped: 0, shortenedTo: 0 }

export class AlertingRule {
  readonly options: AlertingRuleOptions
  /** The labels of the group, the rule and the owner. */
  readonly labels: RulePairs
  /** False until `for` state has been restored. Until then ALERTS_FOR_STATE is not written, because the restoration reads it. */
  restored: boolean
  /** Alerts by the labelsKey of their labels. */
  readonly active = new Map<string, Alert>()
  readonly memory: AlertAccount
  /** Names a label that changes with the value; '' if there is none. */
  readonly labelWarning: string
  /** Of the last evaluation. */
  omissions = noOmissions
  readonly #labelTexts: Texts
  readonly #annotationTexts: Texts

  constructor(
    options: AlertingRuleOptions,
    groupLabels: RulePairs,
    restored: boolean,
    owner: Labels = [],
    memory = new AlertMemory().open(),
  ) {
    this.options = options
    this.labels = mergePairs(groupLabels, options.labels, owner)
    this.restored = restored
    this.memory = memory
    this.labelWarning = valueLabelWarning(labelPairs(this.labels))
    // The name of a tenant is never a template
    this.#labelTexts = compileTexts(options.name, this.labels).map(([name, text]) => [name, labelValue(owner, name) || text])
    this.#annotationTexts = compileTexts(options.name, options.annotations)
  }

  /**
   * Updates every alert from the result. If the result lacks samples, alerts that are not in it stay as they are, and new alerts begin only
   * if more samples could not change that.
   * @returns the samples of ALERTS and ALERTS_FOR_STATE.
   * Throws PromhiveError PROMQL_EXECUTION where two elements end up with the same labels (nothing changes then),
   * or over `limit` (all alerts are dropped).
   */
  async evaluate(vector: QueryVector, evaluation: AlertEvaluation): Promise<RuleSamples> {
    const { timeMs, limit, isSureWhereSeen } = evaluation
    const isPartial = vector.lacks !== undefined
    const { found, omissions } = await this.#alertsOf(isPartial && !isSureWhereSeen ? { ...vector, labels: [] } : vector, evaluation)
    this.omissions = omissions
    for (const [key, alert] of found) {
      const known = this.active.get(key)
      if (known !== undefined && known.state !== 'inactive') {
        // The next result may lack the alert only because nothing was scraped, which must not resolve it.
        // `keep_firing_for` bridges that gap, but applies only to alerts that are not assumed
        if (evaluation.isBeforeStart !== true || this.options.keepFiringForMs > 0) known.isAssumed = false
        known.seenAtMs = timeMs
        known.value = alert.value
        known.annotations = alert.annotations
      } else this.active.set(key, known === undefined ? alert : { ...alert, replaced: known })
    }
    const live: Alert[] = []
    for (const [key, alert] of this.active) {
      if (found.has(key)) alert.keepFiringSinceMs = null
      else if ((isPartial || timeMs <= (alert.heldUntilMs ?? -Infinity)) && alert.state !== 'inactive') {
        live.push(alert)
        continue
      } else if (alert.isAssumed === true) {
        // no end is sent, because another rule may have the same alert: Alertmanagers end it by timeout.
        // A slot from before it fired says nothing
        if (timeMs >= (alert.firedAtMs ?? 0)) this.active.delete(key)
        continue
      } else if (
        alert.state === 'pending' &&
        alert.replaced !== undefined &&
        timeMs - alert.replaced.resolvedAtMs! <= resolvedRetentionMs
      ) {
        this.active.set(key, alert.replaced)
        continue
      } else if (!this.#isKeptFiring(alert, timeMs)) {
        if (alert.state === 'pending' || (alert.resolvedAtMs !== null && timeMs - alert.resolvedAtMs > resolvedRetentionMs)) {
          this.active.delete(key)
        }
        if (alert.state !== 'inactive') {
          alert.state = 'inactive'
          alert.resolvedAtMs = timeMs
        }
        continue
      }
      // A slot that is evaluated late may be from before a resumed alert fired
      if (alert.heldUntilMs === undefined || timeMs >= (alert.firedAtMs ?? 0)) this.#age(alert, timeMs)
      live.push(alert)
    }
    const count = live.length + omissions.dropped
    if (limit > 0 && count > limit) {
      this.active.clear()
      throw new PromhiveError('PROMQL_EXECUTION', `exceeded limit of ${limit} with ${count} alerts`, { alert: this.options.name })
    }
    if (evaluation.isShared !== true) return this.restored ? this.#samples(live) : noSamples
    // A new owner may repeat slots from before a resumed alert fired
    const begun = live.filter(({ heldUntilMs, firedAtMs }) => heldUntilMs === undefined || timeMs >= (firedAtMs ?? 0))
    // if the rule moves again before it is restored, the next node must know which alerts were sent, to send their ends
    return this.restored ? this.#samples(begun) : firingSamples(begun)
  }

  /** Keeps pending and firing alerts as they are, in place of an evaluation. Returns the series that show them. */
  keep(timeMs: number): RuleSamples {
    const live: Alert[] = []
    for (const [key, alert] of this.active) {
      if (alert.state !== 'inactive') live.push(alert)
      else if (alert.resolvedAtMs !== null && timeMs - alert.resolvedAtMs > resolvedRetentionMs) this.active.delete(key)
    }
    return this.restored ? this.#samples(live) : noSamples
  }

  /** Takes over alerts that fired in the given slot and have ended since. @param ended when each alert ended, by key. */
  async addEnded(vector: QueryVector, evaluation: AlertEvaluation, ended: ReadonlyMap<string, number>): Promise<void> {
    for (const [key, alert] of await this.alertsIn(vector, evaluation)) {
      const resolvedAtMs = ended.get(key)
      if (resolvedAtMs !== undefined && !this.active.has(key)) this.active.set(key, { ...alert, state: 'inactive', resolvedAtMs })
    }
  }

  /** The alerts that a result would begin, by key. */
  async alertsIn(vector: QueryVector, evaluation: AlertEvaluation): Promise<ReadonlyMap<string, Alert>> {
    return (await this.#alertsOf(vector, evaluation)).found
  }

  /** Continues alerts that are known to be this rule's, unless it has them or has seen them end. */
  resume(alerts: readonly ResumedAlert[], holdOf: (alert: ResumedAlert) => number): void {
    const rest = {
      state: 'firing',
      resolvedAtMs: null,
      lastSentAtMs: null,
      validUntilMs: null,
      keepFiringSinceMs: null,
      isInherited: true,
    } as const
    for (const alert of alerts) {
      const { labels, annotations, activeAtMs, firedAtMs, seenAtMs } = alert
      const key = labelsKey(labels)
      const known = this.active.get(key)
      if (known?.state === 'firing' && known.isAssumed !== true) continue
      if (((known?.replaced ?? known)?.resolvedAtMs ?? -Infinity) > seenAtMs) continue
      const heldUntilMs = Math.max(seenAtMs, holdOf(alert))
      this.active.set(key, { ...rest, labels, annotations, value: known?.value ?? NaN, activeAtMs, firedAtMs, seenAtMs, heldUntilMs })
    }
  }

  /** Continues the alerts that another node has sent for this rule. Those that a complete evaluation does not find are dropped. */
  inherit(alerts: readonly SentAlert[]): void {
    const rest = { resolvedAtMs: null, lastSentAtMs: null, keepFiringSinceMs: null, isAssumed: true, isInherited: true }
    for (const alert of alerts) {
      const key = labelsKey(alert.labels)
      // if this node has sent the alert or its end already, it knows better
      if ((this.active.get(key)?.state ?? 'pending') === 'pending') this.active.set(key, { ...alert, ...rest, state: 'firing' })
    }
  }

  /**
   * Continues an alert of the previous owner, just before a complete evaluation. That forgets it, unless the result has it.
   * @param ownAtMs a slot in which it was certainly this rule's alert. If it had fired by then, its end is sent at once.
   * @param sentAtMs if not null, it counts as sent in this slot.
   */
  continueStored({ labels, activeAtMs }: StoredAlert, ownAtMs: number, sentAtMs: number | null): void {
    const key = labelsKey(labels)
    const known = this.active.get(key)
    if (known === undefined)
      this.active.set(key, { ...pendingAlert(labels, [], NaN, activeAtMs), lastSentAtMs: sentAtMs, validUntilMs: sentAtMs })
    else if (known.state === 'pending') known.activeAtMs = Math.min(known.activeAtMs, activeAtMs)
    else if ((known.firedAtMs ?? Infinity) <= ownAtMs) known.isAssumed = false
  }

  /** Continues an alert that fired on another node, while its samples cannot be read. @param firedMs when it is known to have fired. */
  async continueFiring(labels: Labels, firedMs: number, evaluation: AlertEvaluation): Promise<void> {
    const vector = { labels: [labels], values: Float64Array.of(NaN), warnings: [] }
    const activeAtMs = firedMs - this.options.forMs
    for (const alert of (await this.alertsIn(vector, evaluation)).values())
      this.active.set(labelsKey(labels), { ...alert, labels, state: 'firing', activeAtMs, firedAtMs: firedMs, isAssumed: true })
  }

  /**
   * Lets a pending alert fire that fired on another node at `firedMs`, at most `gapMsMax` before this node found it.
   * As a pending one it would not be sent again, and neither would its end.
   */
  hasFired(key: string, firedMs: number, gapMsMax: number): void {
    const alert = this.active.get(key)
    if (alert?.state !== 'pending' || alert.activeAtMs - firedMs > gapMsMax) return
    alert.state = 'firing'
    alert.firedAtMs = firedMs
    alert.replaced = undefined
    alert.activeAtMs = Math.min(alert.activeAtMs, firedMs - this.options.forMs)
  }

  /**
   * Sets pending or firing by how long the alert has been active. A firing alert can become pending again when a reload makes `for` longer.
   */
  #age(alert: Alert, timeMs: number): void {
    const isDue = timeMs - alert.activeAtMs >= this.options.forMs
    if (alert.state === 'pending' && isDue) {
      alert.state = 'firing'
      alert.firedAtMs = timeMs
      alert.replaced = undefined
    } else if (alert.state === 'firing' && !isDue) {
      alert.state = 'pending'
      alert.firedAtMs = null
      alert.lastSentAtMs = null
      alert.keepFiringSinceMs = null
    }
  }

  #isKeptFiring(alert: Alert, timeMs: number): boolean {
    const { keepFiringForMs } = this.options
    if (alert.state !== 'firing' || keepFiringForMs === 0) return false
    alert.keepFiringSinceMs ??= timeMs
    return timeMs - alert.keepFiringSinceMs < keepFiringForMs
  }

  async #alertsOf(vector: QueryVector, evaluation: AlertEvaluation): Promise<{ found: Map<string, Alert>; omissions: Omissions }> {
    const { memory } = this
    const texts = new AlertTexts(this.options.name, vector, evaluation, memory.totalBytes)
    const elements = await this.#elementsOf(vector, texts)
    const staysUnseen = ({ state }: Alert): boolean =>
      vector.lacks !== undefined || (state === 'firing' && this.options.keepFiringForMs > 0)
    const known = [...this.active].filter(([key, alert]) => this.#isLive(key) && (elements.has(key) || staysUnseen(alert)))
    let leastBytes = known.reduce((bytes, [key]) => bytes + this.#leastBytes(key), 0)
    let count = known.length
    for (const key of elements.keys()) {
      if (this.#isLive(key)) continue
      if (leastBytes + this.#leastBytes(key) > memory.roomBytes()) elements.delete(key)
      else {
        leastBytes += this.#leastBytes(key)
        count++
      }
    }
    // Rules that are evaluated at the same time must not all take the same free memory
    memory.use(Math.max(memory.usedBytes(), leastBytes))
    const found = new Map<string, Alert>()
    let bytes = 0
    for (const [key, { labels, index }] of elements) {
      const annotations = await texts.expand(this.#annotationTexts, index, this.#charactersMax(count, leastBytes))
      bytes += labelBytesOf(key) + annotationBytesOf(annotations)
      memory.use(Math.max(memory.usedBytes(), bytes))
      const value = (vector.histograms?.[index] ?? null) === null ? vector.values[index]! : 0
      found.set(key, pendingAlert(labels, annotations, value, evaluation.timeMs))
    }
    const charactersMax = this.#charactersMax(count, leastBytes)
    for (const [key, alert] of known)
      if (!found.has(key)) alert.annotations = alert.annotations.map((text, i) => (i % 2 === 0 ? text : texts.shorten(text, charactersMax)))
    return { found, omissions: { dropped: vector.labels.length - found.size, shortenedTo: texts.hasShortened ? charactersMax : 0 } }
  }

  /** The labels of the alerts in a result and their positions in it, by key. Leaves out new alerts that cannot fit. */
  async #elementsOf(vector: QueryVector, texts: AlertTexts): Promise<Map<string, { labels: Labels; index: number }>> {
    const elements = new Map<string, { labels: Labels; index: number }>()
    let bytes = 0
    for (const [index, seriesLabels] of vector.labels.entries()) {
      const changes = await texts.expand(this.#labelTexts, index)
      // type and unit describe the metric, not the alert, even if the rule itself sets these labels
      for (const name of metadataLabels) changes.push(name, '')
      changes.push('alertname', this.options.name)
      const labels = overrideLabels(seriesLabels, mergePairs(changes))
      const key = labelsKey(labels)
      if (elements.has(key)) {
        throw new PromhiveError('PROMQL_EXECUTION', 'vector contains metrics with the same labelset after applying alert labels', {
          alert: this.options.name,
        })
      }
      if (bytes + this.#leastBytes(key) > this.memory.roomBytes() && !this.#isLive(key)) continue
      bytes += this.#leastBytes(key)
      elements.set(key, { labels, index })
    }
    return elements
  }

  #isLive(key: string): boolean {
    return (this.active.get(key)?.state ?? 'inactive') !== 'inactive'
  }

  /** The memory of an alert whose annotations are shortened as far as possible. */
  #leastBytes(key: string): number {
    return labelBytesOf(key) + this.#annotationTexts.length * alertLimits.annotationCharactersMin * bytesPerCharacter
  }

  /** The length that fits for each annotation. A power of two, so that texts do not change with every alert of another rule. */
  #charactersMax(alerts: number, leastBytes: number): number {
    const spare = Math.max(0, this.memory.roomBytes() - leastBytes) / bytesPerCharacter / Math.max(1, alerts * this.#annotationTexts.length)
    return 2 ** Math.floor(Math.log2(alertLimits.annotationCharactersMin + spare))
  }

  /** Counts the memory of the alerts. If it is short, forgets resolved alerts whose end has been sent, the oldest first. */
  settleMemory(): void {
    const bytesOf = (key: string, alert: Alert | undefined): number =>
      alert === undefined ? 0 : labelBytesOf(key) + annotationBytesOf(alert.annotations) + bytesOf(key, alert.replaced)
    let bytes = this.active.entries().reduce((sum, [key, alert]) => sum + bytesOf(key, alert), 0)
    for (const [key, alert] of this.active) {
      if (bytes <= this.memory.roomBytes()) break
      if (alert.resolvedAtMs === null || alert.resolvedAtMs > (alert.lastSentAtMs ?? -Infinity)) continue
      bytes -= bytesOf(key, alert)
      this.active.delete(key)
    }
    this.memory.use(bytes)
  }

  #samples(live: readonly Alert[]): RuleSamples {
    const labels: Labels[] = []
    const values = new Float64Array(live.length * 2)
    live.forEach((alert, i) => {
      labels.push(
        overrideLabels(alert.labels, [metricNameLabel, 'ALERTS', 'alertstate', alert.state]),
        overrideLabels(alert.labels, [metricNameLabel, 'ALERTS_FOR_STATE']),
      )
      values[i * 2] = 1
      values[i * 2 + 1] = Math.floor(alert.activeAtMs / 1000)
    })
    return { labels, values, histograms: null }
  }

  /**
   * Returns the alerts to send now, marks them as sent, and sets the time until which each is valid unless it is sent again.
   * @param nowMs later than `timeMs` when a missed slot is evaluated late.
   *   The alert is valid from this time on, or Alertmanagers would take it for resolved.
   */
  takeUnsent(timeMs: number, resendDelayMs: number, intervalMs: number, nowMs = timeMs): Alert[] {
    const out: Alert[] = []
    for (const alert of this.active.values()) {
      if (!needsSending(alert, timeMs, resendDelayMs)) continue
      alert.lastSentAtMs = timeMs
      // this leaves room for two evaluations or transmissions that fail
      alert.validUntilMs = Math.max(timeMs, nowMs) + 4 * Math.max(resendDelayMs, intervalMs)
      out.push({ ...alert })
    }
    return out
  }

  /** Returns the firing alerts that Alertmanagers will soon take for resolved, and extends their validity. */
  takeExpiring(nowMs: number, resendDelayMs: number, intervalMs: number): Alert[] {
    const stepMs = Math.max(resendDelayMs, intervalMs)
    const out: Alert[] = []
    for (const alert of this.active.values()) {
      // of a restored alert, only the last time is known at which another node found it firing
      const leftMs = (alert.validUntilMs ?? (alert.firedAtMs ?? 0) + 4 * stepMs) - nowMs
      // evaluations that are in time send an alert again when at least two steps are left
      if (alert.state !== 'firing' || leftMs <= 0 || (alert.validUntilMs !== null && leftMs > 1.5 * stepMs)) continue
      alert.validUntilMs = nowMs + 4 * stepMs
      out.push({ ...alert })
    }
    return out
  }

  /** Moves all times of the alerts along when the wall clock was set, so that their durations stay the same. */
  clockWasSet(byMs: number): void {
    for (const alert of this.active.values().flatMap((one) => (one.replaced === undefined ? [one] : [one, one.replaced]))) {
      alert.activeAtMs += byMs
      for (const time of [
        'firedAtMs',
        'resolvedAtMs',
        'lastSentAtMs',
        'validUntilMs',
        'keepFiringSinceMs',
        'seenAtMs',
        'heldUntilMs',
      ] as const) {
        const before = alert[time] ?? null
        if (before !== null) alert[time] = before + byMs
      }
    }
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

function pendingAlert(labels: Labels, annotations: Labels, value: number, activeAtMs: number): Alert {
  return {
    state: 'pending',
    labels,
    annotations,
    value,
    activeAtMs,
    firedAtMs: null,
    resolvedAtMs: null,
    lastSentAtMs: null,
    validUntilMs: null,
    keepFiringSinceMs: null,
  }
}

function firingSamples(alerts: readonly Alert[]): RuleSamples {
  const firing = alerts.filter(({ state }) => state === 'firing')
  const labels = firing.map((alert) => overrideLabels(alert.labels, [metricNameLabel, 'ALERTS', 'alertstate', alert.state]))
  return { labels, values: new Float64Array(labels.length).fill(1), histograms: null }
}

const noSamples: RuleSamples = { labels: [], values: new Float64Array(0), histograms: null }

/** Pending alerts are not sent, resolved ones are sent at once, and firing ones are sent again after the delay. */
export function needsSending(alert: Alert, timeMs: number, resendDelayMs: number): boolean {
  if (alert.state === 'pending') return false
  const lastSentAtMs = alert.lastSentAtMs ?? -Infinity
  if (alert.resolvedAtMs !== null && alert.resolvedAtMs > lastSentAtMs) return true
  return lastSentAtMs + resendDelayMs < timeMs
}
