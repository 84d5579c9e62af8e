// Checks the alerts of a node that was cut off against the samples of the whole hive, before the node shares them or
// notifies (cluster/shared-state/rejoin.ts). Each rule with alerts is queried once more, outside of its schedule.
//
//                                         in the result       not in the result
//   firing                                confirmed           resolved
//   resolved while the node was cut off   fires again         stays resolved
//
// The corrections are dated at the check, so they win against what either side has seen before. Only a complete result
// counts: without one, a rule's alerts stay as they are, and page.
//
// This works on the records of rules (records.ts), because most groups leave the node as soon as it is back. Those that
// stay load the corrected record like one from another node.
import { unpackRecord, type Alert, type RuleAddress } from '../../../protocols/bus/rule-records.ts'
import type { Cancellation } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { finishSteps } from '../../core/base/steps.ts'
import { pathOf } from '../../core/base/url-path.ts'
import { labelsKey } from '../../core/model/labels.ts'
import type { RuleEnvironment, RuleStore } from './environment.ts'
import { originOf } from './group-alerts.ts'
import { isOutdated } from './group-records.ts'
import type { RuleGroup } from './options.ts'
import { restrictedTo } from './owner.ts'
import { readsRecorded } from './recorded-inputs.ts'
import { addressesOf } from './records.ts'
import { openRules, type Rule } from './rule-state.ts'

export type RecheckDependencies = Readonly<{
  /** Its `query` makes a single attempt. */
  environment: RuleEnvironment
  store: RuleStore
  sleep: (delayMs: number) => Promise<void>
  /** The groups of all nodes. */
  groups: readonly RuleGroup[]
  /** The default interval of evaluations. */
  intervalMs: number
}>

type CheckedRule = Readonly<{ group: RuleGroup; groupName: string; rule: Rule; index: number; address: RuleAddress }>
/** The keys of the alerts that a rule returns from the samples of the whole hive. */
type Verdict = Readonly<{ atMs: number; found: ReadonlySet<string> }>

const retryMs = 250

export class Recheck {
  readonly #deps: RecheckDependencies
  /** The wall time since which the node was cut off. */
  readonly #sinceMs: number
  readonly #rules: readonly CheckedRule[]
  readonly #verdicts = new Map<CheckedRule, Verdict>()

  constructor(deps: RecheckDependencies, sinceMs: number) {
    this.#deps = deps
    this.#sinceMs = sinceMs
    this.#rules = deps.groups.flatMap((group) => this.#rulesWithAlerts(group))
  }

  /** Queries the rules, until all have a complete result or the signal ends the check. */
  async run(signal: Cancellation): Promise<void> {
    const abort = new AbortController()
    const aborted = Promise.withResolvers<void>()
    signal.addEventListener('abort', () => {
      abort.abort()
      aborted.resolve()
    })
    await Promise.race([this.#queryAll(abort.signal), aborted.promise])
  }

  /** Corrects the records, and sends all alerts that Alertmanagers may have missed. */
  correct(): void {
    const counts = { withdrawn: 0, restored: 0, uncheckedRules: this.#rules.length - this.#verdicts.size }
    for (const checked of [...this.#rules, ...this.#laterRules()]) {
      const { before, after } = this.#correctRule(checked)
      const changed = after.filter(({ state }, i) => state !== before[i]!.state)
      counts.withdrawn += changed.filter(({ state }) => state === 'inactive').length
      counts.restored += changed.filter(({ state }) => state === 'firing').length
    }
    const level = counts.uncheckedRules > 0 ? 'warn' : 'info'
    this.#deps.environment.logger[level](counts, 'Alerts from the partition were checked against the hive')
  }

  /** The rules that got their first alert during the check. The hold has kept that from separate Alertmanagers. */
  #laterRules(): CheckedRule[] {
    const earlier = Map.groupBy(this.#rules, ({ group }) => group)
    const isLater = ({ group, index }: CheckedRule): boolean =>
      earlier.get(group)?.some((one) => one.index === index) !== true
    return this.#deps.groups.flatMap((group) => this.#rulesWithAlerts(group)).filter(isLater)
  }

  #rulesWithAlerts(group: RuleGroup): CheckedRule[] {
    const { environment, store } = this.#deps
    const groupName = environment.nameOf?.(group) ?? group.name
    const addresses = addressesOf(group, groupName)
    const hasAlerts = addresses.map((address, i) => {
      const entry = group.rules[i]!.kind === 'alert' ? store.records.find(address, null) : undefined
      const record = entry && unpackRecord(entry.body)
      if (record === undefined || isOutdated(record, store, environment.nowMs())) return false
      return record.alerts.some(({ resolvedAtMs }) => (resolvedAtMs ?? Infinity) >= this.#sinceMs)
    })
    if (!hasAlerts.includes(true)) return []

    // Without `alertMemory`, these copies of the rules take nothing from the running ones
    const rules = finishSteps(openRules(group, { features: environment.features, flags: environment.flags }))
    return rules.flatMap((rule, index) =>
      hasAlerts[index]! ? [{ group, groupName, rule, index, address: addresses[index]! }] : [],
    )
  }

  async #queryAll(signal: AbortSignal): Promise<void> {
    const { environment, store, sleep } = this.#deps
    for (const checked of this.#rules) {
      const isPaused = (environment.pausedUntilMs?.(checked.group) ?? 0) > 0
      if (isPaused || store.clockProblem(environment.nowMs()) !== null) continue

      while (!signal.aborted) {
        try {
          this.#verdicts.set(checked, await this.#query(checked, signal))
          break
        } catch (thrown) {
          // The evaluations of a broken rule report its error
          if (!(thrown instanceof PromhiveError) || thrown.code !== 'UNAVAILABLE') break
          await sleep(retryMs)
        }
      }
    }
  }

  /** Throws UNAVAILABLE if the result is incomplete. */
  async #query({ group, rule }: CheckedRule, signal: AbortSignal): Promise<Verdict> {
    const { query, flags, settings, monotonicMs, slices } = restrictedTo(group.owner, this.#deps.environment)
    const atMs = this.#deps.environment.nowMs()
    const queryOffsetMs = group.queryOffsetMs ?? settings.queryOffsetMs

    // The query names no rule group, because rules accept a result without the samples of unreachable nodes
    const vector = await query(rule.query, atMs - queryOffsetMs, signal)
    if (vector.lacks !== undefined) throw new PromhiveError('UNAVAILABLE', vector.lacks.join('; '))

    const found = await rule.alerting!.alertsIn(vector, {
      timeMs: atMs,
      queryOffsetMs,
      isSureWhereSeen: rule.isSureWhereSeen,
      limit: group.limit,
      externalLabels: settings.externalLabels,
      externalUrl: flags.externalUrl,
      pathPrefix: pathOf(flags.externalUrl),
      query,
      signal,
      monotonicMs,
      pause: slices?.(),
      expanded: () => {},
    })
    return { atMs, found: new Set(found.keys()) }
  }

  #correctRule(checked: CheckedRule): Readonly<{ before: readonly Alert[]; after: readonly Alert[] }> {
    const { environment, store, groups, intervalMs } = this.#deps
    const { group, groupName, rule, address } = checked
    // The rule may have been evaluated or removed during the check
    const entry = store.records.find(address, null)
    if (entry === undefined) return { before: [], after: [] }
    const record = unpackRecord(entry.body)

    const verdict = this.#verdicts.get(checked)
    const hasRecordedInput = readsRecorded(rule, groups, environment.features)
    // As in an evaluation, an absence is not always an end
    const mayEndEarlierAlerts =
      !hasRecordedInput && rule.alerting!.options.keepFiringForMs === 0 && !environment.warmUpAt?.(environment.nowMs())
    const validUntilMs =
      environment.nowMs() + 4 * Math.max(environment.flags.resendDelayMs, group.intervalMs ?? intervalMs)
    const options = { sinceMs: this.#sinceMs, mayEndEarlierAlerts, validUntilMs }
    const alerts = record.alerts.map((alert) => (verdict === undefined ? alert : corrected(alert, verdict, options)))

    // A recorded sum may still be that of the other side, which lacked this node's samples. So the rule keeps such an
    // alert, and it fires again without waiting for `for` if the next evaluation returns it.
    const recorded = alerts.map((alert, i) =>
      hasRecordedInput && alert.state === 'inactive' ? record.alerts[i]! : alert,
    )
    if (verdict !== undefined) store.records.write(address, entry.id, { ...record, alerts: recorded })

    const isCurrent = ({ state, resolvedAtMs, validUntilMs }: Alert): boolean =>
      state === 'firing' ? (validUntilMs ?? 0) > environment.nowMs() : (resolvedAtMs ?? -Infinity) >= this.#sinceMs
    environment.notify(rule.query, alerts.filter(isCurrent), originOf(groupName, rule))
    return { before: record.alerts, after: alerts }
  }
}

type Correction = Readonly<{ sinceMs: number; mayEndEarlierAlerts: boolean; validUntilMs: number }>

function corrected(alert: Alert, { atMs, found }: Verdict, correction: Correction): Alert {
  const { sinceMs, mayEndEarlierAlerts, validUntilMs } = correction
  // A pending alert pages nobody, and may hide the resolution of the one that it has replaced
  const latest = alert.replaced ?? alert
  if (latest.firedAtMs === null || latest.seenAtMs > atMs) return alert
  const hasFiredBefore = latest.firedAtMs < sinceMs

  if (found.has(labelsKey(alert.labels))) {
    const isResolvedWrongly = hasFiredBefore && (latest.resolvedAtMs ?? -Infinity) >= sinceMs
    if (latest.state !== 'firing' && !isResolvedWrongly) return alert
    return { ...latest, state: 'firing', resolvedAtMs: null, keepFiringSinceMs: null, seenAtMs: atMs, validUntilMs }
  }

  // An alert that only `keep_firing_for` keeps had gone before the node returned, so the partition was not its cause
  const mayEnd =
    alert.state === 'firing' && alert.keepFiringSinceMs === null && (!hasFiredBefore || mayEndEarlierAlerts)
  return mayEnd ? { ...alert, state: 'inactive', resolvedAtMs: atMs } : alert
}
