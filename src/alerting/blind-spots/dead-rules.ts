// Finds "dead" rules, which once had results and no longer can: a metric or label that they select is gone, or a join
// has lost all its pairs. Each is listed as a blind spot (records.ts). src/alerting/rules/selectors/ finds these
// causes, on the node that evaluates the rule. An entry ends only with evidence of a repair, so it outlasts the samples
// that led to it.
//
// A blind spot is a fault that keeps alerts from firing. Its record is "reported" while it is listed or dismissed. The
// owner of a rule is the labels of its tenant, which are empty without one. A pair is two series that a join matches.
import type { Report } from '../../../protocols/bus/blind-spot-records.ts'
import type { Steps } from '../../core/base/steps.ts'
import {
  labelPairs,
  labelsFromObject,
  labelsKey,
  mergeLabels,
  metricNameLabel,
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
  /** The series that the rules of this owner read. */
  stored: (owner: Labels) => StoredSeries
  queryOf: (group: RuleGroup) => JoinQuery
  /** Runs long work in slices. */
  run: (steps: Steps<void>) => Promise<unknown>
  onFailure: (thrown: unknown) => void
}>

type OwnRule = Readonly<{
  group: RuleGroup
  rule: RuleOptions
  joins: readonly JoinWatch[]
  /** Selects the series that only this rule records; null if there are none. */
  output: Selector | null
}>

/** Metrics that may vanish without a fault: with the last object of their kind, or a section of the configuration. */
const endingByDesign = new RegExp(
  [
    '^kube_(job|horizontalpodautoscaler|persistentvolume|poddisruptionbudget|resourcequota|statefulset)',
    '^kube_(node_spec_taint|pod_status_reason|pod_container_status_waiting_reason)$',
    '^(kubelet_volume_stats|prometheus_remote_storage|prometheus_sd|promhive_history|promhive_kubernetes)_',
  ].join('|'),
)

/** A rule keeps its id when it moves to another group, and loses it when its expression changes. */
function ruleId({ owner = [] }: RuleGroup, { name, expr }: RuleOptions): string {
  return subjectId('dead-rule', [name, expr, ...owner])
}

/** Equal for recording rules that write the same metric with the same labels. */
const outputKey = ({ name, labels }: RuleOptions): string => labelsKey([name, ...labels])

function outputOf({ name, labels }: RuleOptions): Selector {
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
  /** The groups from which `#configuredIds` and `#own` were built. */
  #applied: readonly RuleGroup[] | null = null
  /** The ids of the checked rules of all nodes. */
  #configuredIds = new Set<string>()
  /** The checked rules that this node evaluates, by id. */
  #own = new Map<string, OwnRule>()

  constructor(deps: DeadRuleDependencies) {
    this.#deps = deps
  }

  async check(rules: CheckedRules, round: Round): Promise<void> {
    const { records, run, onFailure } = this.#deps
    if (rules.own !== this.#applied) await run(this.#apply(rules))

    // An entry ends if its rule was changed or removed, or if one of the selectors in `repairedBy` has series again
    for (const record of records.subjects('dead-rule').filter(isReported)) {
      const { id, repairedBy } = record.report.rule!
      const own = this.#own.get(id)
      const isChanged = !this.#configuredIds.has(id) && round.mayForget(record)
      if (isChanged || (own !== undefined && (await this.#hasSeries(own.group, repairedBy).catch(onFailure))))
        records.end(record)
    }
    for (const regression of rules.regressions) await this.#report(regression).catch(onFailure)
    const periodMs = joinPeriodMs(rules.periodMs, round.expectAfterMs)
    for (const own of this.#own.values())
      for (const watch of own.joins) await this.#checkJoin(own, watch, round, periodMs).catch(onFailure)
  }

  /** Rebuilds the state for new rules. The joins of unchanged rules keep their state. */
  *#apply({ all, own }: CheckedRules): Steps<void> {
    const configuredIds = new Set<string>()
    // The number of recording rules with each `outputKey`
    const recorders = new Map<string, number>()
    for (const group of all) {
      for (const rule of group.rules.filter(areSelectorsChecked)) {
        configuredIds.add(ruleId(group, rule))
        if (rule.kind === 'record') recorders.set(outputKey(rule), (recorders.get(outputKey(rule)) ?? 0) + 1)
      }
      yield
    }

    const ownRules = new Map<string, OwnRule>()
    for (const group of own)
      for (const rule of group.rules.filter(areSelectorsChecked)) {
        const id = ruleId(group, rule)
        const joins = this.#own.get(id)?.joins ?? this.#joinsOf(rule).map((join) => new JoinWatch(join))
        const isSoleRecorder = rule.kind === 'record' && recorders.get(outputKey(rule)) === 1
        ownRules.set(id, { group, rule, joins, output: isSoleRecorder ? outputOf(rule) : null })
        yield
      }
    this.#configuredIds = configuredIds
    this.#own = ownRules
    this.#applied = own
  }

  #joinsOf({ expr }: RuleOptions): Join[] {
    return neededJoins(readExpression(expr, this.#deps.features).expr)
  }

  async #hasSeries({ owner = [] }: RuleGroup, selectors: readonly Selector[]): Promise<boolean> {
    const stored = this.#deps.stored(owner)
    for (const selector of selectors) if (await stored.isCurrent(selector)) return true
    return false
  }

  async #report({ group, rule, regression }: RuleRegression): Promise<void> {
    const { records } = this.#deps
    const { cause, lost, text, repairedBy } = regression
    if (cause === 'vanished' && endingByDesign.test(lost.metric)) return
    const subject = deadRule(group, rule, lost)
    // The finding may be some minutes old.
    // "Waived" means that a user has dismissed or exempted the entry
    if (isReported(records.get(subject)) || records.isWaived(subject) || (await this.#hasSeries(group, repairedBy)))
      return

    const report = reportOf({ group, rule }, text, repairedBy)
    records.open(subject, cause === 'vanished' ? { ...report, alsoShownBy: 'vanished-metric' } : report)
  }

  async #checkJoin(own: OwnRule, watch: JoinWatch, round: Round, periodMs: number): Promise<void> {
    const { records, queryOf } = this.#deps
    if (!watch.isDue(round.nowMs)) return
    const subject = deadRule(own.group, own.rule, { join: watch.join.text })
    const isKnown = isReported(records.get(subject))
    // Evaluating a join is expensive. If the rule currently records series, its join must have pairs, so skip it.
    if (!isKnown && own.output !== null && (await this.#hasSeries(own.group, [own.output])))
      return watch.skip(round.nowMs, periodMs)
    const verdict = await watch.check(queryOf(own.group), { ...round, periodMs, isKnown })

    if (verdict.kind === 'paired') records.end(subject)
    else if (verdict.kind === 'broken') records.open(subject, reportOf(own, verdict.text, []))
  }
}

function reportOf(
  { group, rule }: Pick<OwnRule, 'group' | 'rule'>,
  cause: string,
  repairedBy: readonly Selector[],
): Report {
  return {
    subject: rule.name,
    message: `The rule ${rule.name} can have no result. ${cause} Correct the rule, or dismiss this entry.`,
    rule: { id: ruleId(group, rule), repairedBy },
  }
}
