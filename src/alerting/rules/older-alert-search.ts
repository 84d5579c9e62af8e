// Finds the alerts that a group had under an earlier program, such as Prometheus or an older release, which has left no
// records. older-records.ts derives one rule's record; this file decides which rules need that, and when to try again.
// A record is the stored state of a rule, with its alerts (records.ts).
import { PromhiveError, messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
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
  #firstSearchMs: number | null = null
  /** The rules that need no further search. */
  readonly #finishedRules = new Set<Rule>()

  /** @param mayHaveRun whether an earlier program may have evaluated the group. */
  constructor(group: SearchedGroup, mayHaveRun: boolean, environment: RuleEnvironment) {
    this.isPending = mayHaveRun
    this.#group = group
    this.#environment = environment
  }

  isOverFor(rule: Rule): boolean {
    return !this.isPending || this.#finishedRules.has(rule)
  }

  /**
   * Restores the alerts of rules without a current record, from ALERTS_FOR_STATE and the embedded Alertmanager. Stays
   * pending until all samples can be read. Never rejects.
   */
  async run(): Promise<void> {
    const { key, rules, records, logger, isStopped, nameOf, evaluationOf } = this.#group
    const { store, ownAlertmanager, metrics, nowMs, monotonicMs } = this.#environment
    const started = monotonicMs()

    // The first run excludes recording rules, and rules with a current record
    if (this.#firstSearchMs === null)
      for (const rule of rules)
        if (rule.alerting === null || !(await this.#lacksRecord(rule))) this.#finishedRules.add(rule)
    this.#firstSearchMs ??= nowMs()

    for (const rule of rules) {
      if (this.#finishedRules.has(rule) || isStopped()) continue
      // The rule's firing alerts that the embedded Alertmanager has stored
      const stored = ownAlertmanager?.firing(nameOf(rule)) ?? []
      try {
        const record = await olderRecord(rule, evaluationOf(rule, this.#firstSearchMs), stored, this.#environment)
        // The time in which the earlier program evaluated the rule must not count as a downtime.
        // `slotMs` is the earlier program's last evaluation of the rule; −Infinity if none was found.
        if (record.slotMs > -Infinity) store?.noteEarlierWork(record.slotMs)
        records.apply(rule, record)
        if (record.isComplete) this.#finishedRules.add(rule)
      } catch (thrown) {
        // The next run tries this rule again
        if (thrown instanceof PromhiveError && ['UNAVAILABLE', 'QUERY_CANCELED'].includes(thrown.code)) continue
        logger.error({ alertname: rule.options.name, err: messageOf(thrown) }, "Failed to restore 'for' state")
        this.#finishedRules.add(rule)
      }
    }

    this.isPending = this.#finishedRules.size < rules.length
    metrics.groupLastRestoreDuration.labels(key).set((monotonicMs() - started) / 1000)
  }

  /**
   * Whether the rule's record is missing or outdated. It is outdated if the rule has written samples during the last
   * recorded downtime: an older release has run meanwhile, or the file of records could not be written. In that case,
   * this also clears the rule's alerts.
   */
  async #lacksRecord(rule: Rule): Promise<boolean> {
    const { records, signal } = this.#group
    if (!records.has(rule)) return true

    const { store, selectLast, nowMs } = this.#environment
    // The last downtime, or an empty range if there was none
    const [startMs, endMs] = store!.unrecorded() ?? [Infinity, 0]
    if (startMs >= Math.min(endMs, nowMs()) || rule.alerting!.slotMs >= startMs) return false

    const selection = selectLast(writtenMatchers(rule, 'ALERTS_FOR_STATE'), startMs, Math.min(endMs, nowMs()), signal)
    const hasRun = await selection.then(({ labels }) => labels.length > 0).catch(() => false)
    if (hasRun) rule.alerting!.forget()
    return hasRun
  }
}
