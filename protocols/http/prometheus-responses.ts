// The JSON of the Prometheus HTTP API (/api/v1/*), which src/web/api writes, and the UI and tools read.
// Times are RFC 3339 in UTC unless a field's comment differs. Source: prometheus web/api/v1/api.go.
import type { SavedGroupAddress } from './saved-rules.ts'

export type LabelMap = Readonly<Record<string, string>>

/** `[unix seconds, value as text]` */
export type WireSample = readonly [seconds: number, value: string]
/** `boundaries` says which bounds belong to the bucket: 0 the upper one, 1 the lower one, 2 neither, 3 both. */
export type WireBucket = readonly [boundaries: number, lower: string, upper: string, count: string]
export type WireHistogram = Readonly<{ count: string; sum: string; buckets?: readonly WireBucket[] }>
export type WireSeries = Readonly<{
  metric: LabelMap
  value?: WireSample
  histogram?: readonly [seconds: number, value: WireHistogram]
  values?: readonly WireSample[]
  histograms?: readonly (readonly [seconds: number, value: WireHistogram])[]
  /** An extension of Promhive: one entry per step. NaN and infinities, which JSON can't represent, are texts. */
  column?: readonly (number | string | null)[]
}>
/** The series in the response to a query. */
export type SeriesData = Readonly<{ result: readonly WireSeries[] }>
export type QueryData =
  | (SeriesData & Readonly<{ resultType: 'vector' }>)
  | (SeriesData & Readonly<{ resultType: 'matrix' }>)
  | (SeriesData & Readonly<{ resultType: 'columns' }>)
  | Readonly<{ resultType: 'scalar' | 'string'; result: WireSample }>

export type TargetsData = Readonly<{
  activeTargets: readonly Readonly<{
    discoveredLabels: LabelMap
    labels: LabelMap
    scrapePool: string
    scrapeUrl: string
    globalUrl: string
    lastError: string
    lastScrape: string
    /** Seconds. */
    lastScrapeDuration: number
    health: 'up' | 'down' | 'unknown'
    scrapeInterval: string
    scrapeTimeout: string
    /** An extension of Promhive, only for paused targets. */
    pausedUntil?: string
    /** In a hive: which node does this work and why, if that is unusual. */
    ownerReason?: string
  }>[]
  droppedTargets: readonly Readonly<{ discoveredLabels: LabelMap; scrapePool: string }>[]
  droppedTargetCounts: Readonly<Record<string, number>> | null
}>
export type ActiveTargetData = TargetsData['activeTargets'][number]
/** An extension of Promhive: counts of targets, the reasons of failures, and a limited number of the targets. */
export type TargetsOverview = Readonly<{
  /** The counts cover all targets, also those that the parameter `health` excludes. */
  counts: Readonly<Record<'up' | 'down' | 'unknown', number>>
  reasons: readonly Readonly<{ reason: string; count: number }>[]
  /** Pools with the most failures come first. */
  pools: readonly Readonly<{
    name: string
    up: number
    down: number
    unknown: number
    /** May contain fewer targets than the counts. */
    targets: readonly OverviewTarget[]
  }>[]
}>
export type OverviewTarget = Omit<
  ActiveTargetData,
  'discoveredLabels' | 'scrapePool' | 'globalUrl' | 'scrapeInterval' | 'scrapeTimeout'
> &
  Readonly<{
    /** With the parameter `probes`: set if the scrape has succeeded, and `health` is that of the target's probe. */
    probe?: 'failed' | 'notRun'
  }>
/**
 * Exactly one of `scrapePool` and `alertmanagers` names the section to which the discovery belongs; the other one is
 * ''.
 */
export type DiscoveryTroublesData = readonly Readonly<{
  scrapePool: string
  alertmanagers: string
  mechanism: string
  reason: string
  since: string
}>[]
export type TargetMetadataData = readonly Readonly<{
  target: LabelMap
  metric?: string
  type: string
  help: string
  unit: string
}>[]
export type MetadataData = Readonly<Record<string, readonly Readonly<{ type: string; help: string; unit: string }>[]>>
export type AlertmanagersData = Readonly<{
  activeAlertmanagers: readonly Readonly<{ url: string }>[]
  droppedAlertmanagers: readonly Readonly<{ url: string }>[]
}>

export type AlertData = Readonly<{
  labels: LabelMap
  annotations: LabelMap
  state: string
  activeAt: string
  keepFiringSince?: string
  /** In the format of Go's `%e`: `1e+00`. */
  value: string
}>
export type AlertsData = Readonly<{ alerts: readonly AlertData[] }>
type RuleCommon = Readonly<{
  name: string
  query: string
  labels: LabelMap
  health: 'unknown' | 'ok' | 'err'
  lastError?: string
  /** Seconds. */
  evaluationTime: number
  lastEvaluation: string
  /** An extension of Promhive, only for rules that cannot have a result. */
  emptySelectors?: readonly EmptySelectorData[]
  /** An extension of Promhive, only for rules that come with the program. */
  builtIn?: true
}>
/**
 * A selector that finds nothing. `unknown`: no sample of the metric is stored. `ended`: its series have ended.
 * `labels`: they have other label values. `vanished` names a target that is up, and should expose the metric.
 */
export type EmptySelectorData = Readonly<{
  selector: string
  reason: 'unknown' | 'ended' | 'labels'
  message: string
  lastSample?: string
  vanished?: Readonly<{ metric: string; job: string; instance: string }>
}>
export type RecordingRuleData = RuleCommon & Readonly<{ type: 'recording' }>
export type AlertingRuleData = RuleCommon &
  Readonly<{
    type: 'alerting'
    state: string
    /** Seconds. */
    duration: number
    keepFiringFor: number
    annotations: LabelMap
    /** Null if the request excluded alerts. */
    alerts: readonly AlertData[] | null
  }>
export type RulesData = Readonly<{
  groups: readonly Readonly<{
    name: string
    file: string
    rules: readonly (RecordingRuleData | AlertingRuleData)[]
    /** Seconds. */
    interval: number
    limit: number
    evaluationTime: number
    lastEvaluation: string
    /** An extension of Promhive, only for paused groups. */
    pausedUntil?: string
    /**
     * After a time in which nothing was scraped, queries lack recent samples for a while, which would resolve alerts
     * falsely. So the group keeps its earlier alerts until this time.
     */
    warmUpUntil?: string
    /** In a hive: which node does this work and why, if that is unusual. */
    ownerReason?: string
    /** An extension of Promhive: the labels of the group's tenant. It reads and writes only series that have them. */
    owner?: LabelMap
    /** An extension of Promhive, only for a group that was saved through the API. */
    saved?: SavedGroupAddress
  }>[]
  groupNextToken?: string
}>

export type RuntimeInfoData = Readonly<{
  startTime: string
  CWD: string
  hostname: string
  serverTime: string
  reloadConfigSuccess: boolean
  lastConfigTime: string
  corruptionCount: number
  goroutineCount: number
  GOMAXPROCS: number
  GOMEMLIMIT: number
  GOGC: string
  GODEBUG: string
  storageRetention: string
  /** Where time zones come from. Only with the parameter `time_zone_data`, from release 0.10 on. */
  timeZoneData?: string
}>
export type BuildInfoData = Readonly<{
  version: string
  revision: string
  branch: string
  buildUser: string
  buildDate: string
  goVersion: string
}>
type NamedValue = Readonly<{ name: string; value: number }>
export type TsdbStatusData = Readonly<{
  headStats: Readonly<{
    numSeries: number
    numLabelPairs: number
    chunkCount: number
    minTime: number
    maxTime: number
  }>
  seriesCountByMetricName: readonly NamedValue[]
  labelValueCountByLabelName: readonly NamedValue[]
  memoryInBytesByLabelName: readonly NamedValue[]
  seriesCountByLabelValuePair: readonly NamedValue[]
  /**
   * Only with `match[]` or `focusLabel`: the number of matching series, and their numbers by the values of that label.
   */
  totalSeries?: number
  seriesCountByFocusLabelValue?: readonly NamedValue[]
}>
export type FeaturesData = Readonly<Record<string, Readonly<Record<string, boolean>>>>
/** `details`: the problems of a failed reload. */
export type NotificationData = Readonly<{ text: string; date: string; active: boolean; details?: readonly string[] }>

/**
 * The response of /api/promhive/discovered: for each scrape pool, the number of targets that match the search.
 * Pools without matches are omitted.
 */
export type DiscoveredCounts = Readonly<Record<string, Readonly<{ kept: number; dropped: number }>>>

/** The response of /api/promhive/alert_counts. */
export type AlertCounts = Readonly<{
  firing: number
  pending: number
  /** The number of firing alerts for each value of the label `severity`, '' for alerts without this label. */
  severities: Readonly<Record<string, number>>
  /** The number of targets whose scrapes fail. */
  targetsDown: number
  /** The number of web sites whose probes fail; null if these samples cannot be read. */
  sitesDown: number | null
  /** The number of the hive's nodes that are not heard from. */
  nodesSilent: number
}>

export type ExemplarsData = readonly Readonly<{
  seriesLabels: LabelMap
  exemplars: readonly Readonly<{ labels: LabelMap; value: string; timestamp: number }>[]
}>[]

/** GET takes up to `removedTargetsMax` values of the label `instance`, and returns those that a user has removed. */
export const removedTargetsPath = 'api/promhive/removed_targets'
export const removedTargetsMax = 100

/**
 * What a read does if its result may lack samples:
 * - `true`: it succeeds with a warning.
 * - `false`: it fails.
 * - `'unconfirmed'`: it fails if samples are known to be missing. If a hive only cannot confirm that it has the newest
 *   ones, it succeeds with a warning, so that the survivors of dead machines keep answering. This is the API's default.
 */
export type PartialResponse = boolean | 'unconfirmed'
