// Finds "dead" rules, which once had results and no longer can: a metric or label that they select is gone, or the two
// sides of a join no longer match. src/alerting/rules/selectors/ finds these causes, on the node that evaluates the
// rule.
//
// Each dead rule gets an entry in the list of blind spots (records.ts), the faults that keep alerts from firing. The
// entry ends only with evidence of a repair, so it outlasts the samples that led to it.
import type { Report } from '../../../protocols/bus/blind-spot-records.ts'
import type { Steps } from '../../core/base/steps.ts'
import {
  labelPairs,
  labelsFromObject,
  labelsKey,
  mergeLabels,
  metricNameLabel,
  printLabels,
  withoutLabels,
  type Labels,
} from '../../core/model/labels.ts'
import { equals } from '../../core/model/matcher.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { readExpression } from '../rules/expression.ts'
import type { RuleGroup, RuleOptions } from '../rules/options.ts'
import { joinPeriodMs, JoinWatch, type JoinQuery } from '../rules/selectors/join-watch.ts'
import { neededJoins, type Join } from '../rules/selectors/joins.ts'
import { areSelectorsChecked } from '../rules/selectors/needs.ts'
import type { RuleRegression } from '../rules/selectors/regression.ts'
import type { Selector, StoredSeries } from '../rules/selectors/stored-series.ts'
import { isReported, subjectId, type BlindSpotRecords, type Subject } from './records.ts'
import type { Round } from './round.ts'

/** `all` has the rules of all nodes, and `own` those that this node evaluates. */
export type CheckedRules = Readonly<{
  all: readonly RuleGroup[]
  own: readonly RuleGroup[]
  /** The problems that the checks of the rules' selectors have found. */
  regressions: readonly RuleRegression[]
  /** How often a selector that works is checked. */
  periodMs: number
}>

export type DeadRuleDependencies = Readonly<{
  records: BlindSpotRecords
  features: PromqlFeatures
  /** The series that the rules of a tenant read. `owner` is the tenant's labels, and empty without a tenant. */
  stored: (owner: Labels) => StoredSeries
  queryOf: (group: RuleGroup) => JoinQuery
  /** Runs long work in slices. */
  run: (steps: Steps<void>) => Promise<unknown>
}>

/** A rule that this node evaluates. */
type LocalRule = Readonly<{
  group: RuleGroup
  rule: RuleOptions
  joins: readonly JoinWatch[]
  /** Selects the series that only this rule records; null if there are none. */
  output: Selector | null
}>

/** Metrics that may vanish without a fault: with the last object of their kind, or a section of the configuration. */
const endingByDesign = new RegExp(
  [
    '^kube_(job|cronjob|daemonset|statefulset|replicationcontroller|horizontalpodautoscaler|poddisruptionbudget)',
    '^kube_(persistentvolume|volumeattachment|resourcequota|limitrange|ingress|networkpolicy|certificatesigningrequest)',
    '^kube_(node_spec_taint|pod_status_reason|pod_status_unschedulable|pod_deletion_timestamp|pod_completion_time)$',
    '^kube_pod_(init_container_|container_status_(waiting_reason|terminated_reason|last_terminated_))',
    '^(kubelet_volume_stats|prometheus_remote_storage|prometheus_sd|promhive_history|promhive_kubernetes)_',
  ].join('|'),
)

/** A rule keeps its id when it moves to another group, and loses it when its expression changes. */
function ruleId({ owner = [] }: RuleGroup, { name, expr }: RuleOptions): string {
  return subjectId('dead-rule', [name, expr, ...owner])
}

/** Equal for recording rules that write the same metric with the same labels. */
const outputKey = ({ name, labels }: RuleOptions): string => labelsKey([name, ...labels])

function outputSelector({ name, labels }: RuleOptions): Selector {
  return [equals(metricNameLabel, name), ...Array.from(labelPairs(labels), ([label, value]) => equals(label, value))]
}

/** @param lost labels that name what the rule has lost. */
export function deadRule(group: RuleGroup, rule: RuleOptions, lost: Readonly<Record<string, string>>): Subject {
  const labels = labelsFromObject({ rule_group: group.name, rule: rule.name, ...lost })
  const identity = [ruleId(group, rule), ...withoutLabels(labels, new Set(['rule_group']))]
  return { id: subjectId('dead-rule', identity), kind: 'dead-rule', labels: mergeLabels(labels, group.owner ?? []) }
}

export class DeadRules {
  readonly #deps: DeadRuleDependencies
  /** The groups from which `#configuredIds` and `#localRules` were built. */
  #appliedGroups: readonly RuleGroup[] | null = null
  /** The ids of the checked rules of all nodes. */
  #configuredIds = new Set<string>()
  /** The checked rules that this node evaluates, by id. */
  #localRules = new Map<string, LocalRule>()

  constructor(deps: DeadRuleDependencies) {
    this.#deps = deps
  }

  /** Checks all rules, and then rejects if the check of one has failed. */
  async check(rules: CheckedRules, round: Round): Promise<void> {
    const { records, run } = this.#deps
    const failures: unknown[] = []
    const onFailure = (thrown: unknown): void => void failures.push(thrown)
    if (rules.own !== this.#appliedGroups) await run(this.#rebuild(rules))

    // A listed or dismissed entry ends if its rule was changed or removed, or if one of the selectors in `repairedBy`
    // has series again
    for (const record of records.subjects('dead-rule').filter(isReported)) {
      const { id, repairedBy } = record.report.rule!
      const localRule = this.#localRules.get(id)
      const isChanged = !this.#configuredIds.has(id) && round.mayForget(record)
      if (isChanged) records.end(record)
      else if (localRule !== undefined) {
        const isRepaired = await this.#hasSeries(localRule.group, repairedBy).catch(onFailure)
        if (isRepaired) records.end(record)
      }
    }

    for (const regression of rules.regressions) await this.#reportRegression(regression).catch(onFailure)

    const periodMs = joinPeriodMs(rules.periodMs, round.expectAfterMs)
    for (const localRule of this.#localRules.values())
      for (const watch of localRule.joins) await this.#checkJoin(localRule, watch, round, periodMs).catch(onFailure)
    if (failures.length > 0) throw failures[0]
  }

  /** Rebuilds the state for new rules. The joins of unchanged rules keep their state. */
  *#rebuild({ all: allGroups, own: localGroups }: CheckedRules): Steps<void> {
    const configuredIds = new Set<string>()
    // The number of recording rules with each `outputKey`
    const recorderCounts = new Map<string, number>()
    for (const group of allGroups) {
      for (const rule of group.rules.filter(areSelectorsChecked)) {
        configuredIds.add(ruleId(group, rule))
        if (rule.kind === 'record') recorderCounts.set(outputKey(rule), (recorderCounts.get(outputKey(rule)) ?? 0) + 1)
      }
      yield
    }

    const localRules = new Map<string, LocalRule>()
    for (const group of localGroups)
      for (const rule of group.rules.filter(areSelectorsChecked)) {
        const id = ruleId(group, rule)
        const joins = this.#localRules.get(id)?.joins ?? this.#neededJoins(rule).map((join) => new JoinWatch(join))
        const isSoleRecorder = rule.kind === 'record' && recorderCounts.get(outputKey(rule)) === 1
        localRules.set(id, { group, rule, joins, output: isSoleRecorder ? outputSelector(rule) : null })
        yield
      }
    this.#configuredIds = configuredIds
    this.#localRules = localRules
    this.#appliedGroups = localGroups
  }

  #neededJoins({ expr }: RuleOptions): Join[] {
    return neededJoins(readExpression(expr, this.#deps.features).expr)
  }

  async #hasSeries({ owner = [] }: RuleGroup, selectors: readonly Selector[]): Promise<boolean> {
    const stored = this.#deps.stored(owner)
    for (const selector of selectors) if (await stored.isCurrent(selector)) return true
    return false
  }

  async #reportRegression({ group, rule, regression }: RuleRegression): Promise<void> {
    const { records } = this.#deps
    const { cause, lost, text, repairedBy } = regression
    if (cause === 'vanished' && endingByDesign.test(lost.metric)) return
    const subject = deadRule(group, rule, lost)
    // A waived subject is one that a user has dismissed or exempted
    if (isReported(records.get(subject)) || records.isWaived(subject)) return
    // The regression may be some minutes old, and repaired by now
    if (await this.#hasSeries(group, repairedBy)) return

    records.open(subject, deadRuleReport({ group, rule }, text, repairedBy))
  }

  async #checkJoin(localRule: LocalRule, watch: JoinWatch, round: Round, periodMs: number): Promise<void> {
    const { records, queryOf } = this.#deps
    if (!watch.isDue(round.nowMs)) return
    const subject = deadRule(localRule.group, localRule.rule, { join: watch.join.text })
    const isAlreadyReported = isReported(records.get(subject))
    // Evaluating a join is expensive. If the rule currently records series, the sides of its join match, so skip it.
    if (!isAlreadyReported && localRule.output !== null && (await this.#hasSeries(localRule.group, [localRule.output])))
      return watch.skip(round.nowMs, periodMs)
    const verdict = await watch.check(queryOf(localRule.group), { ...round, periodMs, isKnown: isAlreadyReported })

    if (verdict.kind === 'paired') records.end(subject)
    else if (verdict.kind === 'broken') records.open(subject, deadRuleReport(localRule, verdict.text))
  }
}

function deadRuleReport(
  { group, rule }: Pick<LocalRule, 'group' | 'rule'>,
  cause: string,
  repairedBy: readonly Selector[] = [],
): Report {
  const subject = !group.owner?.length ? rule.name : `${rule.name} of ${printLabels(group.owner)}`
  return {
    subject,
    message: `The rule ${subject} can have no result. ${cause} Correct the rule, or dismiss this entry.`,
    rule: { id: ruleId(group, rule), repairedBy },
  }
}
