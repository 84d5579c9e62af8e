// What one report reads from the server. All of it is restricted to what the caller may see.
import type { ReportedKind } from '../../../protocols/http/availability/reports.ts'
import type { ListedIncident } from '../../../protocols/http/incidents.ts'
import type { HalfOpenRange } from '../../core/base/time/ranges.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import type { Runs } from '../../core/model/runs/sample-runs.ts'
import type { FormerName } from '../../core/model/targets/setting-labels.ts'

export type Selector = readonly Matcher[]
export type SeriesRuns = Readonly<{ labels: Labels; runs: Runs }>

/** A target that this server or hive has now. */
export type ConfiguredTarget = Readonly<{
  labels: Labels
  /** What a check or a probe tests; for an exporter, its host and port. */
  address: string
  /** Null for an exporter. */
  kind: ReportedKind | null
  formerNames: readonly FormerName[]
  objectivePercent: number | null
}>

/** A metric that is 0 while an exporter cannot reach its service, such as `pg_up`, and the built-in alert for that. */
export type ExporterSignal = Readonly<{ metric: string; alert: string }>

/** The reads throw UNAVAILABLE if samples are known to be missing. */
export interface ReportSource {
  readonly configured: readonly ConfiguredTarget[]
  readonly exporterSignals: readonly ExporterSignal[]
  /** The nodes of a hive learn of a changed target at different times. */
  readonly isHive: boolean
  /** The labels that tell the servers of an HA pair apart. */
  readonly replicaLabels: readonly string[]
  /** The label whose values are the tenants; '' if there are none. */
  readonly tenantLabel: string
  /** The series that match any selector, possibly repeated. It may return only some if there are more than `limit`. */
  series(selectors: readonly Selector[], range: HalfOpenRange, limit: number): Promise<readonly Labels[]>
  /** Like `series`, without those that have ended with a staleness marker. */
  liveSeries(selectors: readonly Selector[], range: HalfOpenRange): Promise<readonly Labels[]>
  /** Throws TOO_LARGE if there are more than `runsMax`. */
  runs(selector: Selector, range: HalfOpenRange, runsMax?: number): Promise<readonly SeriesRuns[]>
  /** The alerts that have fired in the range. */
  incidents(selector: Selector, range: HalfOpenRange): Promise<readonly ListedIncident[]>
  /** Lets the main thread do other work if it is time to. Throws if the request is cancelled. */
  pause(): Promise<void>
  /** What the reads so far could not confirm, such as that a hive has the newest samples. */
  warnings(): readonly string[]
}
