// Rule groups as the configuration provides them: validated and frozen, without files or clocks. Expressions and
// templates are texts, which were checked when the file was read.
import { hourMs } from '../../core/base/time/units.ts'
import type { Metadata } from '../../core/model/metadata.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { RuleGroupStatus } from '../../../protocols/bus/status.ts'
import type { ObjectiveDefinition } from '../../../protocols/http/availability/objectives.ts'

/**
 * Labels or annotations of a rule as written: `[name, value, name, value, …]` sorted by name, names unique. Unlike
 * `Labels` a value may be empty: an empty label value removes the label of that name from the result.
 */
export type RulePairs = readonly string[]

/** A position in a file; line and column count from 1. */
export type RulePosition = Readonly<{ line: number; column: number }>

/**
 * `built-in`: the rule comes with the program. `starter`: likewise, and it runs in place of an unedited copy that an
 * earlier release wrote into a file. `objective`: it was generated from one of its group's objectives. The user's rules
 * have no origin.
 */
export type RuleOrigin = 'built-in' | 'starter' | 'objective'

export type RecordingRuleOptions = Readonly<{
  kind: 'record'
  /** The metric name results are recorded under. */
  name: string
  /** PromQL as written. */
  expr: string
  labels: RulePairs
  /** Type, unit and help text of the recorded series, for programs that read metadata. */
  metadata?: Metadata
  position: RulePosition
  origin?: RuleOrigin
}>

export type AlertingRuleOptions = Readonly<{
  kind: 'alert'
  /** The value of the `alertname` label. */
  name: string
  /** PromQL as written. */
  expr: string
  /**
   * A cheap query that has a result whenever `expr` has one, so that a healthy server can skip `expr`. Only built-in
   * rules have it: in a file, an edit of the expression could make it wrong.
   */
  precondition?: string
  forMs: number
  keepFiringForMs: number
  /** Values are templates. */
  labels: RulePairs
  /** Values are templates. */
  annotations: RulePairs
  position: RulePosition
  origin?: RuleOrigin
}>

export type RuleOptions = RecordingRuleOptions | AlertingRuleOptions

export type RuleGroup = Readonly<{
  name: string
  /** Absolute path of the file that contains the group. Name and file together identify a group. */
  file: string
  /** Null: `global.evaluation_interval`. */
  intervalMs: number | null
  /** Null: `global.rule_query_offset`. */
  queryOffsetMs: number | null
  /** The maximum number of alerts or series per rule; 0 = no limit. */
  limit: number
  /** Labels of every rule; a rule's own label of the same name wins. */
  labels: RulePairs
  /** Those that were written come first, and then those of the objectives. */
  rules: readonly RuleOptions[]
  objectives?: readonly ObjectiveDefinition[]
  /**
   * The labels of the group's tenant. The group reads only series with these labels, and all its series and alerts get
   * them (owner.ts). Absent: it is unrestricted.
   */
  owner?: Labels
  /** Whether series limits apply to the results of its rules. A tenant could otherwise use rules to exceed them. */
  isLimited?: boolean
  /** Only for the built-in group of a service: it is dormant while this metric does not exist (dormancy.ts). */
  needsMetric?: string
  /** Only for a group of a PrometheusRule: its namespace in Kubernetes. */
  namespace?: string
  /** When that PrometheusRule was created. */
  createdAt?: string
  /** Only for a group that was saved by API. */
  saved?: RuleGroupStatus['saved']
}>

/** Settings for all groups of one configuration. */
export type RuleManagerOptions = Readonly<{
  groups: readonly RuleGroup[]
  /** `global.evaluation_interval`. */
  intervalMs: number
  /** `global.rule_query_offset`. */
  queryOffsetMs: number
  /** `global.external_labels`, for templates. */
  externalLabels: readonly string[]
  /** The names of the built-in rules that the user has turned off. Default: none. */
  turnedOff?: readonly string[]
}>

/** Command-line flags for rules, with Prometheus' defaults. */
export type RuleFlags = Readonly<{
  /** --web.external-url, without a trailing slash. */
  externalUrl: string
  /** --rules.alert.resend-delay */
  resendDelayMs: number
  /** --rules.alert.for-outage-tolerance */
  outageToleranceMs: number
  /** --rules.alert.for-grace-period */
  forGracePeriodMs: number
  /** --rules.max-concurrent-evals; used only with concurrentEvals. */
  maxConcurrentEvals: number
  /** --enable-feature=concurrent-rule-eval */
  concurrentEvals: boolean
  /**
   * Whether the `for` state is also restored for groups that a reload adds, and not only after a start. This is off in
   * Prometheus' server, which has no flag for it.
   */
  restoreNewRuleGroups: boolean
  /** --enable-feature=type-and-unit-labels: recorded series say their type and unit in labels. */
  typeAndUnitLabels: boolean
  /** --enable-feature=auto-recording-metadata */
  autoRecordingMetadata: boolean
}>

export const defaultRuleFlags: RuleFlags = {
  externalUrl: '',
  resendDelayMs: 60_000,
  outageToleranceMs: hourMs,
  forGracePeriodMs: 600_000,
  maxConcurrentEvals: 4,
  concurrentEvals: false,
  restoreNewRuleGroups: false,
  typeAndUnitLabels: false,
  autoRecordingMetadata: false,
}
