// What status pages show of targets, rules and alerts: plain data, as nodes send it over the message bus.
// Times and durations are in milliseconds. The time 0 means never, or not set.
import type { Labels } from '../../src/core/model/labels.ts'
import type { Matcher } from '../../src/core/model/matcher.ts'
import type { Metadata, MetricType } from '../../src/core/model/metadata.ts'
import type { SavedGroupAddress } from '../http/saved-rules.ts'

export type TargetHealth = 'up' | 'down' | 'unknown'
export type ActiveTarget = Readonly<{
  scrapePool: string
  discoveredLabels: Labels
  labels: Labels
  scrapeUrl: string
  lastError: string
  /** 0: never. */
  lastScrapeMs: number
  lastScrapeDurationMs: number
  health: TargetHealth
  /** In the form in which Prometheus prints durations: 15s. */
  scrapeInterval: string
  scrapeTimeout: string
  /** The end of a pause; undefined if the target is not paused. */
  pausedUntilMs?: number
  /** Set while another node of a hive may scrape or list the target too. */
  isMoving?: boolean
  /** In a hive: which node does this work and why, if that is unusual. */
  ownerReason?: string
  /** Set if `health` is that of the target's probe, and not of its scrape. Only with the filter's `probes`. */
  probe?: ProbeProblem
}>
export type TargetFilter = Readonly<{
  /** Selects all pools if it is missing or ''. */
  pool?: string
  /** Words that must all occur in the target's pool, URL, label values or error. */
  search?: string
  /** Makes `search` look at the pool and at labels as `name=value`, including the discovered ones. */
  searchesDiscovery?: boolean
  /** Matchers that restrict a tenant's request. */
  scope?: readonly Matcher[]
  /** Gives these targets the health of their probes. */
  probes?: ProbeProblems
}>
/** `notRun`: the server cannot run the check. */
export type ProbeProblem = 'failed' | 'notRun'
/** The targets with each problem, by the `hashOfLabels` of their labels, so that very many fit into a message. */
export type ProbeProblems = Readonly<Record<ProbeProblem, readonly number[]>>
export type TargetSelection = TargetFilter &
  Readonly<{
    /** Selects all states if it is missing or empty. */
    health?: readonly string[]
    /** Only these pools, each with at most this number of targets. */
    limits?: readonly (readonly [pool: string, limit: number])[]
  }>
/**
 * A request for counts of targets. A target that is moving between two nodes may be scraped by both. So each reports it
 * in a `TargetCount` of its own, and the caller removes the duplicate. `movingHashes`: hashes of the targets that some
 * node knows to be moving.
 */
export type TargetCounting = TargetFilter & Readonly<{ movingHashes?: readonly number[] }>
export type TargetCount = Readonly<{
  scrapePool: string
  health: TargetHealth
  /** The scrape error without its addresses; '' unless the scrapes fail. */
  reason: string
  count: number
  /** Set if this entry counts a single target that is moving between nodes. */
  moving?: Readonly<{ key: string; lastScrapeMs: number }>
}>
export type DroppedTarget = Readonly<{ scrapePool: string; discoveredLabels: Labels }>
/** `rule`: the relabel rule in the form of the configuration, as JSON. */
export type RelabelStep = Readonly<{ rule: Readonly<Record<string, unknown>>; output: Labels; keep: boolean }>
export type TargetMetadata = Readonly<{
  target: Labels
  entries: readonly Readonly<{ metric: string; type: MetricType; help: string; unit: string }>[]
}>

/** Says why service discovery fails. The targets that it found last stay in use. */
export type DiscoveryTrouble = Readonly<{
  /** Whether it discovers the targets of a scrape job, or Alertmanagers to notify. */
  of: 'scrape' | 'notify'
  /** The name of the job, or of the entry in `alerting.alertmanagers`. */
  set: string
  mechanism: string
  reason: string
  sinceMs: number
}>

/** The URLs to which alerts are sent, and those that relabelling has dropped. */
export type AlertmanagerUrls = Readonly<{ active: readonly string[]; dropped: readonly string[] }>

export type RuleGroupStatus = Readonly<{
  name: string
  file: string
  intervalMs: number
  limit: number
  /** How long the last evaluation took. */
  evaluationMs: number
  /** 0: never. */
  lastEvaluationMs: number
  /** The end of a pause; undefined if the group is not paused. */
  pausedUntilMs?: number
  /**
   * After a time in which nothing was scraped, queries lack recent samples for a while, which would resolve alerts
   * falsely. So the group keeps its earlier alerts until this time. Undefined if there is no such warm-up.
   */
  warmUpUntilMs?: number
  /** In a hive: which node does this work and why, if that is unusual. */
  ownerReason?: string
  /** The labels of the group's tenant: it reads only series that have them. Release 0.2 omits this and `saved`. */
  owner?: Labels
  /** Set for a group that was saved through the API. */
  saved?: SavedGroupAddress
  rules: readonly RuleStatus[]
}>
/** With `onlyAlerts`, the caller reads only alerts, so a node may omit other rules, and `emptySelectors`. */
export type RuleSelection = Readonly<{ onlyAlerts?: boolean }>

export type RuleStatus = AlertingRuleStatus | RecordingRuleStatus
export type RuleHealth = 'unknown' | 'ok' | 'err'
type RuleCommon = Readonly<{
  name: string
  /** The expression as PromQL prints it. */
  query: string
  labels: Labels
  health: RuleHealth
  lastError: string
  evaluationMs: number
  lastEvaluationMs: number
  /** Undefined if there are none. Releases before 0.5 omit it. */
  emptySelectors?: readonly EmptySelector[]
  /** Set for a rule that comes with the program. */
  isBuiltIn?: true
}>
/** A selector that finds nothing, so that its rule cannot have a result. */
export type EmptySelector = Readonly<{
  selector: string
  /**
   * `unknown`: no sample of the metric is stored. `ended`: its series have ended. `labels`: its current series have
   * other label values.
   */
  reason: 'unknown' | 'ended' | 'labels'
  message: string
  lastSampleMs?: number
  /** A target that is up and should expose the metric, but does not. */
  vanished?: Readonly<{ metric: string; job: string; instance: string }>
}>
export type RecordingRuleStatus = RuleCommon &
  Readonly<{
    kind: 'recording'
    /** Metadata of the rule's series, if the feature auto-recording-metadata is enabled. */
    metadata?: Metadata
  }>
export type AlertingRuleStatus = RuleCommon &
  Readonly<{
    kind: 'alerting'
    state: 'unknown' | 'inactive' | 'pending' | 'firing'
    /** The rule's `for` and `keep_firing_for`. */
    holdMs: number
    keepFiringMs: number
    annotations: Labels
    alerts: readonly AlertStatus[]
  }>
export type AlertStatus = Readonly<{
  labels: Labels
  /** Set if its target was changed since it began: the labels that it would get now. */
  presentLabels?: Labels
  /** The labels of its series that the rule has replaced or removed. Default: none. */
  overriddenLabels?: Labels
  /** The names of those that have changed while it was live, as when another series has continued it. */
  changedLabels?: readonly string[]
  annotations: Labels
  state: 'inactive' | 'pending' | 'firing'
  activeAtMs: number
  /** Since when only `keep_firing_for` has kept the alert firing; otherwise 0. */
  keepFiringSinceMs: number
  value: number
}>

/** A route of the Alertmanager on one node, with its alert groups. `dueMs` is the time of a group's next flush. */
export type RouteStatus = Readonly<{
  node: string
  route: string
  receiver: string
  groups: readonly Readonly<{ key: string; labels: Labels; alerts: number; dueMs: number }>[]
}>
