// Finds the alerts that a group had under an earlier program, such as Prometheus or an older release, which has left no
// records. older-records.ts derives one rule's record; this file decides which rules need that, and when to try again.
import { PromhiveError, messageOf } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import type { AlertEvaluation } from './alerting-rule.ts'
import type { RuleEnvironment } from './environment.ts'
import type { GroupRecords } from './group-records.ts'
import { writtenMatchers } from './left-series.ts'
import { olderRecord } from './older-records.ts'
import type { Rule } from './rule-state.ts'

type SearchedGroup = Readonly<{
  key: string
  rules: readonly Rule[]
  records: GroupRecords
  logger: Logger
  signal: AbortSignal
  isStopped: () => boolean
  /** The rule's name in the embedded Alertmanager. */
  nameOf: (rule: Rule) => string
  evaluationOf: (rule: Rule, slotMs: number) => AlertEvaluation & Readonly<{ intervalMs: number }>
}>

export class OlderAlertSearch {
  /** Whether some rules may still have alerts of an earlier program. */
  isPending: boolean
  readonly #group: SearchedGroup
  readonly #environment: RuleEnvironment
  /** The time of the first search for such alerts. Later samples are this group's own. */
  #searchedMs: number | null = null
  /** The rules for which that search is over. */
  readonly #searched = new Set<Rule>()

  /** @param mayHaveRun whether an earlier program may have evaluated the group. */
  constructor(group: SearchedGroup, mayHaveRun: boolean, environment: RuleEnvironment) {
    this.isPending = mayHaveRun
    this.#group = group
    this.#environment = environment
  }

  isOverFor(rule: Rule): boolean {
    return !this.isPending || this.#searched.has(rule)
  }

  /** Gives alerts to the rules without a current record. Stays pending until all samples can be read. Never rejects. */
  async run(): Promise<void> {
    const { key, rules, records, logger, isStopped, nameOf, evaluationOf } = this.#group
    const { store, ownAlertmanager, metrics, nowMs, monotonicMs } = this.#environment
    const started = monotonicMs()

    if (this.#searchedMs === null)
      for (const rule of rules) if (rule.alerting === null || !(await this.#lacksRecord(rule))) this.#searched.add(rule)
    this.#searchedMs ??= nowMs()

    for (const rule of rules) {
      if (this.#searched.has(rule) || isStopped()) continue
      const stored = ownAlertmanager?.firing(nameOf(rule)) ?? []
      try {
        const record = await olderRecord(rule, evaluationOf(rule, this.#searchedMs), stored, this.#environment)
        if (record.slotMs > -Infinity) store?.noteEarlierWork(record.slotMs)
        records.apply(rule, record)
        if (record.isComplete) this.#searched.add(rule)
      } catch (thrown) {
        if (thrown instanceof PromhiveError && ['UNAVAILABLE', 'QUERY_CANCELED'].includes(thrown.code)) continue
        logger.error({ alertname: rule.options.name, err: messageOf(thrown) }, "Failed to restore 'for' state")
        this.#searched.add(rule)
      }
    }

    this.isPending = this.#searched.size < rules.length
    metrics.groupLastRestoreDuration.labels(key).set((monotonicMs() - started) / 1000)
  }

  /**
   * A record is outdated if the rule has written samples in what the store takes for a downtime: an older release has
   * run meanwhile, or the file could not be written. The rule then forgets its alerts.
   */
  async #lacksRecord(rule: Rule): Promise<boolean> {
    const { records, signal } = this.#group
    if (!records.has(rule)) return true

    const { store, selectLast, nowMs } = this.#environment
    const [startMs, endMs] = store!.unrecorded() ?? [Infinity, 0]
    if (startMs >= Math.min(endMs, nowMs()) || rule.alerting!.slotMs >= startMs) return false

    const selection = selectLast(writtenMatchers(rule, 'ALERTS_FOR_STATE'), startMs, Math.min(endMs, nowMs()), signal)
    const hasRun = await selection.then(({ labels }) => labels.length > 0).catch(() => false)
    if (hasRun) rule.alerting!.forget()
    return hasRun
  }
}
