// What rule groups need of the server or tool that runs them.
import type { Alert, Period, RecordEntry } from '../../../protocols/bus/rule-records.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Tracer } from '../../core/base/span.ts'
import type { StoredAlert } from '../../core/model/alerts/origin.ts'
import type { Appender } from '../../core/model/appender.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { labelsMap } from '../template/alert-template.ts'
import type { MapValue } from '../template/value.ts'
import type { AlertMemory } from './alert-memory.ts'
import type { AlertEvaluation, AlertingRule, SentAlert } from './alerting-rule.ts'
import type { EvaluationPlaces } from './group-queries.ts'
import type { After } from './group-writes.ts'
import type { RuleFlags, RuleGroup } from './options.ts'
import type { BatchFunction, QueryFunction, SelectLastFunction } from './querying.ts'
import type { RuleRecords } from './records.ts'
import type { RuleMetrics } from './rule-metrics.ts'
import type { SeriesNeed } from './selectors/needs.ts'
import type { TargetSource } from './target-changes.ts'
import type { Uptime } from './uptime.ts'
import type { WarmUp } from './warm-up.ts'

/**
 * Receives the alerts of one rule that must be sent now. `expr` is the rule's expression, and `rule` names the rule in
 * the same way on all nodes.
 */
export type NotifyFunction = (expr: string, alerts: readonly SentAlert[], rule: string) => void

/** An alerting rule after an evaluation. */
export type EvaluatedRule = Readonly<{
  record: Pick<RecordEntry, 'id' | 'identity'>
  expr: string
  /** Returns the series without which the expression has no result. Each call parses the expression again. */
  need: () => SeriesNeed
  forMs: number
  group: string
  file: string
  slotMs: number
  alerts: readonly Alert[]
}>

/** Records incidents, the periods in which alerts were active. It returns at once, and never throws. */
export interface RuleRecorder {
  evaluated(rule: EvaluatedRule): void
}

/** The state of rules that outlives their groups, and in a server also its process. */
export interface RuleStore {
  readonly records: RuleRecords
  readonly incidents?: RuleRecorder | undefined
  readonly uptime: Pick<Uptime, 'downtimes' | 'downMs' | 'repeated' | 'receivedMs'>
  /** Wall time at which this process started, or resumed after a freeze. */
  readonly resumedMs: number
  /** Resolves when the store has received the records of other nodes; undefined if it has them already. */
  whenCurrent(): Promise<void> | undefined
  /** Why this node's clock makes the results of rules meaningless; null if it does not. */
  clockProblem(): string | null
  /** Runs tasks in order, each when all records so far are durable. A slow or failing disk delays them only briefly. */
  whenDurable(task: () => void): void
  /**
   * The last downtime; null if there was none. If a rule has samples in this period, a program has evaluated it without
   * writing records.
   */
  unrecorded(): Period | null
  /** Notes that a program without records has evaluated rules until this time. */
  noteEarlierWork(untilMs: number): void
}

/** What the embedded Alertmanager knows of the alerts of rules. */
export type StoredAlerts = Readonly<{
  /** @param rule the name that `NotifyFunction` gets. */
  firing: (rule: string) => readonly StoredAlert[]
  /** Whether the Alertmanager's data directory is from a program that did not store alerts. */
  lacksAlerts: boolean
}>

/** What the groups of one manager share. The settings change with the configuration. */
export type RuleEnvironment = Readonly<{
  query: QueryFunction
  /** Queries for recording rules. If samples cannot be read, such a query may wait until they can. Default: `query`. */
  wholeQuery?: QueryFunction
  /** Runs several queries as one. Default: each query runs alone. */
  batch?: BatchFunction
  /**
   * A batch runs queries before their rules need the results. This limits the total `cost`, in series, of such results
   * that one group holds. Default: 0, no batches.
   */
  batchCostMax?: number
  /** Sets the timer that ends a group's wait for a slow disk. Default: rules wait for their writes without limit. */
  after?: After
  /** Reads the newest sample of each series in a range. */
  selectLast: SelectLastFunction
  appender: Appender
  notify: NotifyFunction
  /** Default: rules keep no records. */
  store?: RuleStore
  /** Default: there are no warm-ups. */
  warmUpAt?: ((timeMs: number) => WarmUp | null) | undefined
  /** The lookback of queries. Default: 0. */
  lookbackMs?: number | undefined
  /** Whether an outage might notify nobody, so that heartbeats must not fire. Default: never. */
  stopsHeartbeat?: (() => boolean) | undefined
  /** Whether the server reports that its rules lack new samples, as on a full disk. Default: never. */
  reportsLackOfSamples?: (() => boolean) | undefined
  /** Absent without an embedded Alertmanager. */
  ownAlertmanager?: StoredAlerts | undefined
  /** Gives the alerts of an evaluated rule their roles in outages (outages/). Default: they have none. */
  updateOutages?: (rule: AlertingRule, slotMs: number) => void
  /** Names a group in the same way on all nodes. Default: by its file and name. */
  nameOf?: (group: RuleGroup) => string
  /** Whether the user has turned off the built-in rule of this name. Default: no rule is. */
  isTurnedOff?: (name: string) => boolean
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
   * Absent outside of a hive.
   */
  isMoving?: (group: RuleGroup) => boolean
  /** The end of the pause of a group; 0 if it is not paused. Default: no group is. */
  pausedUntilMs?: (group: RuleGroup) => number
  /**
   * If the pause of a target may be why data of this time lacks an alert with these labels, the end of that pause;
   * otherwise null. Default: no target is paused.
   */
  targetPauseEndMs?: ((labels: Labels, dataMs: number) => number | null) | undefined
  /** Lets alerts follow targets that users rename or remove. Default: no target is ever changed. */
  targets?: TargetSource | undefined
  /** A semaphore for --rules.max-concurrent-evals. */
  places: EvaluationPlaces
  /** Default: no limit. */
  alertMemory?: AlertMemory
  /** Makes the function with which one evaluation lets other work use the thread. Default: evaluations do not pause. */
  slices?: () => AlertEvaluation['pause']
}>
export type RuleSettings = { externalLabels: MapValue; queryOffsetMs: number }

export const isInHive = ({ isMoving }: RuleEnvironment): boolean => isMoving !== undefined

export function ruleSettings(externalLabels: readonly string[], queryOffsetMs: number): RuleSettings {
  return { externalLabels: labelsMap(externalLabels), queryOffsetMs }
}
