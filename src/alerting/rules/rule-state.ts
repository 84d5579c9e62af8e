// The state of one rule in a running group: creates it from the configuration, and describes it for the API. group.ts
// updates it in each slot, which is the scheduled time of an evaluation.
import { alertLimits } from '../../core/base/limits.ts'
import type { Steps } from '../../core/base/steps.ts'
import { labelPairs, labelsKey, labelValue } from '../../core/model/labels.ts'
import type { AlertStatus, RuleHealth, RuleStatus } from '../../../protocols/bus/status.ts'
import { ruleAnnotations } from '../../../protocols/http/rules/annotations.ts'
import { mergePairs } from '../../core/model/label-changes.ts'
import type { Metadata } from '../../core/model/metadata.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { maySetLabel } from '../../promql/kept-labels.ts'
import type { AlertMemory } from './alert-memory.ts'
import { AlertingRule } from './alerting-rule.ts'
import { dependencyFinder } from './dependencies.ts'
import { largest } from '../../core/base/extremes.ts'
import { needOf, outlastMsOf, selectorNeeds } from './selectors/needs.ts'
import { isHeartbeat, readExpression } from './expression.ts'
import type { RecordingRuleOptions, RuleFlags, RuleGroup, RulePairs } from './options.ts'
import { annotationsWithOutage } from './outages/texts.ts'
import { isSureWhereSeen, staysWithinInstances } from './partial-data.ts'
import { derivesMetadata, keepsSeries, type MetadataRule } from './recorded-metadata.ts'
import { WrittenSeriesSet } from './written-series.ts'

export type Rule = {
  readonly options: RecordingRuleOptions | AlertingRule['options']
  /** Null for a recording rule. */
  readonly alerting: AlertingRule | null
  readonly labels: RulePairs
  /** `labels` without the tenant's, because Grafana matches a running rule with the saved one by its labels. */
  readonly shownLabels: RulePairs
  /** The text of the expression. Its syntax tree is not kept, because it would take ten times as much memory. */
  readonly query: string
  /** Whether each alert in a result from partial data would also be there with all samples. */
  readonly isSureWhereSeen: boolean
  /** The same for a result that lacks only whole targets. */
  readonly staysWithinInstances: boolean
  /** Whether an alert may have another `instance` than its series. */
  readonly mayRenameInstances: boolean
  /** Whether it is an alerting rule such as `vector(1)`, whose alert shows that alerting works (expression.ts). */
  readonly isHeartbeat: boolean
  /** How far an alerting rule's ranges and offsets reach into the past. */
  readonly reachMs: number
  /** How long an alerting rule's result can outlast its series. It is at most `reachMs`. */
  readonly outlastMs: number
  /** How many earlier rules of the group have the same name and labels. */
  readonly namesakes: number
  /** The index of the last earlier rule whose series this one may read; −1 if there is none. */
  readonly lastDependency: number
  /** The estimated work of the last query, in series; 0 before the first. */
  cost: number
  /** Whether the last query would have succeeded in a batch with those of other rules. */
  canBatch: boolean
  /** Determines the metadata of recorded samples. */
  readonly metadataRule: MetadataRule
  /** Metadata of the samples that were written last. */
  metadata: Metadata | null
  /** Slot of the last evaluation that lacked samples; −Infinity if none has. */
  lackedMs: number
  /** Queries before this time lack samples of this recording rule (recorded-inputs.ts); 0 if none do. */
  incompleteUntilMs: number
  /**
   * The hashes of series left by an earlier run: the rule's stored record (records.ts) lists them, but this process has
   * written neither a sample nor a staleness marker for them.
   */
  leftoverHashes: ReadonlySet<number>
  /** When the rule last loaded a record; −Infinity if never. Another node may have written the slots until then. */
  loadedMs: number
  /** Whether the last evaluation failed, for another reason than missing samples. */
  isBroken: boolean
  /** Whether the last evaluation has failed for any reason. A result that the storage refuses is no failure. */
  hasFailed: boolean
  /** The series that the rule currently writes, which get staleness markers when a result lacks them. */
  written: WrittenSeriesSet
  health: RuleHealth
  lastError: string
  /** How long the last evaluation took. */
  evaluationMs: number
  /** When the last evaluation began; 0 before the first. */
  lastEvaluationMs: number
}

const noSeries: ReadonlySet<number> = new Set()

const setsInstance = (labels: RulePairs): boolean => [...labelPairs(labels)].some(([name]) => name === 'instance')

/** Creates the rules of a group. The syntax trees of their expressions are not kept. */
export function* openRules(
  options: RuleGroup,
  { features, flags, alertMemory }: Readonly<{ features: PromqlFeatures; flags: RuleFlags; alertMemory?: AlertMemory }>,
): Steps<readonly Rule[]> {
  const tenant = labelsKey(options.owner ?? [])
  const findLastDependency = dependencyFinder()
  const countsByIdentity = new Map<string, number>()
  const rules: Rule[] = []

  for (const [i, rule] of options.rules.entries()) {
    const { expr, text } = readExpression(rule.expr, features)
    const alerting =
      rule.kind === 'alert' ? new AlertingRule(rule, options.labels, options.owner, alertMemory?.open(tenant)) : null
    const labels = alerting?.labels ?? mergePairs(options.labels, rule.labels, options.owner ?? [])
    const identity = ruleIdentity({ options: rule, labels })
    const namesakes = countsByIdentity.get(identity) ?? 0
    countsByIdentity.set(identity, namesakes + 1)
    const need = alerting === null ? null : needOf(expr)
    const reachMs = need === null ? 0 : largest([0, ...selectorNeeds(need).map((selector) => selector.reachMs)])

    rules.push({
      options: rule,
      alerting,
      labels,
      shownLabels: options.owner === undefined ? labels : mergePairs(options.labels, rule.labels),
      // Reuses the configuration's string if it is equal, so that only one copy stays in memory
      query: text === rule.expr ? rule.expr : text,
      isSureWhereSeen:
        alerting !== null &&
        (isSureWhereSeen(expr) || labelValue(alerting.options.annotations, ruleAnnotations.partialData) === 'true'),
      staysWithinInstances: alerting !== null && staysWithinInstances(expr),
      mayRenameInstances: alerting !== null && (maySetLabel(expr, 'instance') || setsInstance(labels)),
      isHeartbeat: alerting !== null && isHeartbeat(expr),
      reachMs,
      outlastMs: need === null ? 0 : Math.min(reachMs, outlastMsOf(need)),
      namesakes,
      lastDependency: findLastDependency({ kind: rule.kind, name: rule.name, expr }, i),
      cost: 0,
      canBatch: false,
      metadataRule: {
        given: rule.kind === 'record' ? (rule.metadata ?? null) : null,
        keepsSeries: flags.autoRecordingMetadata ? keepsSeries(expr) : null,
        isLabelled: flags.typeAndUnitLabels,
      },
      metadata: null,
      lackedMs: -Infinity,
      incompleteUntilMs: 0,
      leftoverHashes: noSeries,
      loadedMs: -Infinity,
      isBroken: false,
      hasFailed: false,
      written: createSeriesSet(options, alerting),
      health: 'unknown',
      lastError: '',
      evaluationMs: 0,
      lastEvaluationMs: 0,
    })
    yield
  }
  return rules
}

/**
 * If a label of a rule contains the alert's value, each new value creates series, which would fill the head. So such a
 * rule may open only (memory for all alerts / this size) series per hour.
 */
const bytesPerHourlySeries = 2_048

/**
 * Creates the set of series that a rule writes, with two hourly quotas: how many new series are exempt from the
 * storage's series limits, and how many the rule may open at all.
 */
function createSeriesSet({ isLimited = false }: RuleGroup, alerting: AlertingRule | null): WrittenSeriesSet {
  if (alerting === null) {
    const exemptMax = isLimited ? 0 : Infinity
    return new WrittenSeriesSet(exemptMax)
  }

  // A rule with stable labels needs no cap: when its alerts flap, it only reopens known series.
  // `labelWarning` is set if a label contains the alert's value.
  const hasStableLabels = alerting.labelWarning === ''
  const openedMax = hasStableLabels ? Infinity : alerting.memory.totalBytes / bytesPerHourlySeries
  const exemptMax = alertLimits.exemptSeries[isLimited ? 'ofTenant' : 'other']
  return new WrittenSeriesSet(exemptMax, openedMax)
}

/**
 * Describes what the last evaluation has left out. Shortened texts alone are no failure.
 * @param refused why the storage refused samples; '' if it took all.
 */
export function limitProblems({ alerting }: Rule, refused: string): Readonly<{ message: string; isFailure: boolean }> {
  const { dropped = 0, shortenedTo = 0 } = alerting?.omissions ?? {}
  const isFailure = dropped > 0 || refused !== ''

  const problems: string[] = []
  if (dropped > 0)
    problems.push(`${dropped} new alerts are dropped, because the rule has used up its share of the memory limit`)
  if (shortenedTo > 0) problems.push(`annotations are shortened to ${shortenedTo} characters to fit the memory limit`)
  if (refused) problems.push(refused)
  if (isFailure && alerting?.labelWarning) problems.push(alerting.labelWarning)
  return { message: problems.join('; '), isFailure }
}

function ruleIdentity(rule: Pick<Rule, 'options' | 'labels'>): string {
  return labelsKey([rule.options.name, ...rule.labels])
}

export type RuleFailure = Readonly<{ group: RuleGroup; rule: string; isBroken: boolean; droppedCount: number }>

/** The rules whose last evaluation has failed, or has dropped alerts. */
export function failuresOf(group: RuleGroup, rules: readonly Rule[]): RuleFailure[] {
  return rules.flatMap(({ options, hasFailed, isBroken, alerting }) => {
    const droppedCount = alerting?.omissions.dropped ?? 0
    return hasFailed || droppedCount > 0 ? [{ group, rule: options.name, isBroken, droppedCount }] : []
  })
}

export function statusOf(rule: Rule): RuleStatus {
  const status = rule.alerting === null ? recordingStatusOf(rule) : alertingStatusOf(rule, rule.alerting)
  return rule.options.origin === undefined ? status : { ...status, isBuiltIn: true }
}

// The next two functions repeat their common fields, because spreading them takes most of the time of a request
function recordingStatusOf(rule: Rule): RuleStatus {
  const { options, query, shownLabels: labels, health, lastError, evaluationMs, lastEvaluationMs, metadata } = rule
  const { name } = options
  const status = { kind: 'recording', name, query, labels, health, lastError, evaluationMs, lastEvaluationMs } as const
  return metadata !== null && derivesMetadata(rule.metadataRule) ? { ...status, metadata } : status
}

function alertingStatusOf(rule: Rule, alerting: NonNullable<Rule['alerting']>): RuleStatus {
  const alerts: AlertStatus[] = []
  for (const alert of alerting.active.values()) {
    if (alert.resolvedAtMs !== null) continue
    const { labels, renamed, overriddenLabels, changedLabels, state, activeAtMs, keepFiringSinceMs, value } = alert
    alerts.push({
      labels,
      ...(renamed !== undefined && { presentLabels: renamed.labels }),
      ...(overriddenLabels !== undefined && { overriddenLabels }),
      ...(changedLabels !== undefined && { changedLabels }),
      annotations: annotationsWithOutage(alert),
      state,
      activeAtMs,
      keepFiringSinceMs: keepFiringSinceMs ?? 0,
      value,
    })
  }
  const wasEvaluated = rule.lastEvaluationMs !== 0
  return {
    kind: 'alerting',
    name: rule.options.name,
    query: rule.query,
    labels: rule.shownLabels,
    health: rule.health,
    lastError: rule.lastError,
    evaluationMs: rule.evaluationMs,
    lastEvaluationMs: rule.lastEvaluationMs,
    state: wasEvaluated || alerts.length > 0 ? alerting.state() : 'unknown',
    holdMs: alerting.options.forMs,
    keepFiringMs: alerting.options.keepFiringForMs,
    annotations: alerting.options.annotations,
    alerts,
  }
}
