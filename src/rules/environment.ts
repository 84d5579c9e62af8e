// What rule groups need of the server or tool that runs them.
import type { Logger } from '../base/logger.ts'
import type { Tracer } from '../base/span.ts'
import type { Appender } from '../model/appender.ts'
import type { PromqlFeatures } from '../promql/ast.ts'
import { labelsMap } from '../template/alert-template.ts'
import type { MapValue } from '../template/value.ts'
import type { AlertMemory } from './alert-memory.ts'
import type { Alert, AlertEvaluation } from './alerting-rule.ts'
import type { EvaluationPlaces } from './group-queries.ts'
import type { After } from './group-writes.ts'
import type { RuleFlags, RuleGroup } from './options.ts'
import type { BatchFunction, QueryFunction, SelectLastFunction } from './querying.ts'
import type { Resumption } from './resume.ts'
import type { RuleMetrics } from './rule-metrics.ts'

/** Takes the alerts of one rule that are to be sent now. `expr` is the rule's expression, and `rule` its key for resumption. */
export type NotifyFunction = (expr: string, alerts: readonly Alert[], rule?: string) => void

/** What the groups of one manager share. The settings change with the configuration. */
export type RuleEnvironment = Readonly<{
  query: QueryFunction
  /** Queries for recording rules. If samples cannot be read, such a query may wait until they can. Default: `query`. */
  wholeQuery?: QueryFunction
  /** Default: each query runs alone. */
  batch?: BatchFunction
  batchCostMax?: number
  /** Sets a timer. Default: rules wait for their writes, however long these take. */
  after?: After
  selectLast: SelectLastFunction
  appender: Appender
  notify: NotifyFunction
  /** In a hive: receives the same alerts as `notify`. `rule` is the position in the group, and the name. */
  onAlertsSent?: (group: RuleGroup, rule: string, alerts: readonly Alert[]) => void
  resumption?: Resumption | undefined
  /** Wall time at which this process began to scrape. Default: long ago. */
  startedMs?: () => number
  nowMs: () => number
  monotonicMs: () => number
  logger: Logger
  metrics: RuleMetrics
  tracer?: Tracer
  flags: RuleFlags
  features: PromqlFeatures
  settings: RuleSettings
  /**
   * Whether another node may evaluate the group for the same slots.
   * Samples that the other node wrote first are then refused here, which is no failure.
   */
  isMoving?: (group: RuleGroup) => boolean
  /** The end of the pause of a group; 0 if it is not paused. Default: no group is. */
  pausedUntilMs?: (group: RuleGroup) => number
  /** Limits how many rules run at the same time as others. */
  places: EvaluationPlaces
  /** Default: no limit. */
  alertMemory?: AlertMemory
  /** Makes the `pause` of one evaluation. Default: evaluations do not pause. */
  slices?: () => AlertEvaluation['pause']
}>
export type RuleSettings = { externalLabels: MapValue; queryOffsetMs: number }

export function ruleSettings(externalLabels: readonly string[], queryOffsetMs: number): RuleSettings {
  return { externalLabels: labelsMap(externalLabels), queryOffsetMs }
}
