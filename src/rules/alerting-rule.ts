import { PromhiveError } from '../base/errors.ts'
import type { Labels } from '../model/labels.ts'
import { labelsKey, labelValue, metricNameLabel } from '../model/labels.ts'
import { metadataLabels } from '../model/metadata.ts'
import { alertTemplateData, isPlain, parseAlertTemplate, templateSamples, templateValue } from '../template/alert-template.ts'
import type { ExpandLimits, Expansion, ParsedTemplate } from '../template/expand.ts'
import { defaultExpandLimits, expand, expandNow } from '../template/expand.ts'
import type { TemplateEnv } from '../template/functions.ts'
import type { MapValue } from '../template/value.ts'
import type { AlertingRuleOptions, RulePairs } from './options.ts'
import type { QueryFunction, QueryVector } from './querying.ts'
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

/** How long a resolved alert is kept and sent again, so that Alertmanagers hear of the resolution even if one message is lost. */
export const resolvedRetentionMs = 15 * 60_000

/** The surroundings of a rule that its evaluation needs. */
export type AlertEvaluation = Readonly<{
  /** The evaluation's slot. */
  timeMs: number
  queryOffsetMs: number
  /** Whether each element of an incomplete result would also be in the complete one (partial-data.ts). */
  isSureWhereSeen: boolean
  /** Whether the rule may move to another node of a hive. */
  isShared?: boolean
  /** 0 = none. */
  limit: number
  externalLabels: MapValue
  externalUrl: string
  pathPrefix: string
  query: QueryFunction
  signal: AbortSignal
  monotonicMs: () => number
  /** Default: the usual limits. */
  templateLimits?: ExpandLimits
  /** Called for every expansion of a template; `failure` is null if it worked. */
  expanded: (failure: string | null) => void
}>

/** A label or annotation value: a fixed text or a template. */
type Text = string | ParsedTemplate<TemplateEnv>

export class AlertingRule {
  readonly options: AlertingRuleOptions
  /** The labels of the group, the rule and the owner. */
  readonly labels: RulePairs
  /** False until `for` state has been restored. Until then ALERTS_FOR_STATE is not written, because the restoration reads it. */
  restored: boolean
  /** Alerts by the labelsKey of their labels. */
  readonly active = new Map<string, Alert>()
  readonly #labelTexts: readonly (readonly [name: string, text: Text])[]
  readonly #annotationTexts: readonly (readonly [name: string, text: Text])[]

  constructor(options: AlertingRuleOptions, groupLabels: RulePairs, restored: boolean, owner: Labels = []) {
    this.options = options
    this.labels = mergePairs(groupLabels, options.labels, owner)
    this.restored = restored
    const compile = (pairs: RulePairs): (readonly [string, Text])[] => {
      const out: (readonly [string, Text])[] = []
      for (let i = 0; i < pairs.length; i += 2) {
        const text = pairs[i + 1]!
        out.push([pairs[i]!, isPlain(text) ? text : parseAlertTemplate(options.name, text)])
      }
      return out
    }
    // The name of a tenant is never a template
    this.#labelTexts = compile(this.labels).map(([name, text]) => [name, labelValue(owner, name) || text])
    this.#annotationTexts = compile(options.annotations)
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
    const found = isPartial && !isSureWhereSeen ? new Map<string, Alert>() : await this.#alertsOf(vector, evaluation)
    for (const [key, alert] of found) {
      const known = this.active.get(key)
      if (known !== undefined && known.state !== 'inactive') {
        known.isAssumed = false
        known.value = alert.value
        known.annotations = alert.annotations
      } else this.active.set(key, known === undefined ? alert : { ...alert, replaced: known })
    }
    const live: Alert[] = []
    for (const [key, alert] of this.active) {
      if (found.has(key)) alert.keepFiringSinceMs = null
      else if (isPartial && alert.state !== 'inactive') {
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
      this.#age(alert, timeMs)
      live.push(alert)
    }
    if (limit > 0 && live.length > limit) {
      this.active.clear()
      throw new PromhiveError('PROMQL_EXECUTION', `exceeded limit of ${limit} with ${live.length} alerts`, { alert: this.options.name })
    }
    if (this.restored) return this.#samples(live)
    // if the rule moves again before it is restored, the next node must know which alerts were sent, to send their ends
    return evaluation.isShared === true ? firingSamples(live) : noSamples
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
    for (const [key, alert] of await this.#alertsOf(vector, evaluation)) {
      const resolvedAtMs = ended.get(key)
      if (resolvedAtMs !== undefined && !this.active.has(key)) this.active.set(key, { ...alert, state: 'inactive', resolvedAtMs })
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

  /** Continues an alert that fired on another node, while its samples cannot be read. @param firedMs when it is known to have fired. */
  async continueFiring(labels: Labels, firedMs: number, evaluation: AlertEvaluation): Promise<void> {
    const vector = { labels: [labels], values: Float64Array.of(NaN), warnings: [] }
    const activeAtMs = firedMs - this.options.forMs
    for (const alert of (await this.#alertsOf(vector, evaluation)).values())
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

  async #alertsOf(vector: QueryVector, evaluation: AlertEvaluation): Promise<Map<string, Alert>> {
    const { timeMs, externalLabels, externalUrl, pathPrefix } = evaluation
    const found = new Map<string, Alert>()
    const env: TemplateEnv = { nowMs: timeMs, externalUrl, pathPrefix }
    for (let i = 0; i < vector.labels.length; i++) {
      const histogram = vector.histograms?.[i] ?? null
      const value = histogram === null ? vector.values[i]! : 0
      const data = alertTemplateData(vector.labels[i]!, externalLabels, externalUrl, templateValue(value, histogram))
      const changes: string[] = []
      for (const [name, text] of this.#labelTexts) {
        const value = this.#expand(text, data, env, evaluation)
        changes.push(name, typeof value === 'string' ? value : await value)
      }
      // type and unit describe the metric, not the alert, even if the rule itself sets these labels
      for (const name of metadataLabels) changes.push(name, '')
      changes.push('alertname', this.options.name)
      const labels = overrideLabels(vector.labels[i]!, mergePairs(changes))
      const annotations: string[] = []
      for (const [name, text] of this.#annotationTexts) {
        const value = this.#expand(text, data, env, evaluation)
        annotations.push(name, typeof value === 'string' ? value : await value)
      }
      const key = labelsKey(labels)
      if (found.has(key)) {
        throw new PromhiveError('PROMQL_EXECUTION', 'vector contains metrics with the same labelset after applying alert labels', {
          alert: this.options.name,
        })
      }
      found.set(key, {
        state: 'pending',
        labels,
        annotations,
        value,
        activeAtMs: timeMs,
        firedAtMs: null,
        resolvedAtMs: null,
        lastSentAtMs: null,
        validUntilMs: null,
        keepFiringSinceMs: null,
      })
    }
    return found
  }

  /** Returns a promise only if the template runs a query. */
  #expand(text: Text, data: unknown, env: TemplateEnv, evaluation: AlertEvaluation): string | Promise<string> {
    const { expanded, monotonicMs, templateLimits: limits = defaultExpandLimits } = evaluation
    if (typeof text === 'string') {
      expanded(null)
      return text
    }
    if (text.kind === 'failed')
      return this.#finish({ kind: 'failed', message: `error parsing template __alert_${this.options.name}: ${text.message}` }, evaluation)
    const { template } = text
    const now = expandNow(template, { env, data, monotonicMs, limits })
    if (now !== null) return this.#finish(inTemplate(template.name, now), evaluation)
    const respond = async (expr: string): Promise<unknown> => {
      const { labels, values, histograms, lacks } = await evaluation.query(expr, evaluation.timeMs, evaluation.signal)
      // a text has no place for a warning, so an incomplete result is an error
      if (lacks !== undefined) throw new PromhiveError('UNAVAILABLE', lacks.join('; '))
      return templateSamples(labels, values, histograms)
    }
    return expand(template, { env, data, monotonicMs, limits, answer: respond }).then((result) =>
      this.#finish(inTemplate(template.name, result), evaluation),
    )
  }

  #finish(result: Expansion, { expanded }: AlertEvaluation): string {
    if (result.kind === 'ok') {
      expanded(null)
      return result.text
    }
    expanded(result.message)
    return `<error expanding template: ${result.message}>`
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
      for (const time of ['firedAtMs', 'resolvedAtMs', 'lastSentAtMs', 'validUntilMs', 'keepFiringSinceMs'] as const) {
        const before = alert[time]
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

function inTemplate(name: string, result: Expansion): Expansion {
  return result.kind === 'ok' ? result : { kind: 'failed', message: `error executing template ${name}: ${result.message}` }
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
