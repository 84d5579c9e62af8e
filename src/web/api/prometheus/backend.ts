// The interface between the HTTP routes and the rest of the program, with plain data in both directions. src/web/api
// converts to JSON, so backends are independent of HTTP. They throw PromhiveError, whose code determines status and
// errorType (src/web/api/edge/envelope.ts). An AbortSignal aborts when the client disconnects or the server stops: the
// function may then throw any error.
import type { ChangedTargets } from '../../../../protocols/http/targets/changed-targets.ts'
import type { WrittenMetadata } from '../../../../protocols/remote/written-metadata.ts'
import type { DeltaForwarder, WriteForwarder } from '../../../ingest/receiver/forwarder.ts'
import type { PairOptions } from '../../../ingest/ha-pairs/election/pair-appender.ts'
import type { Appender } from '../../../core/model/appender.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { AssetsBackend } from '../edge/web-application.ts'
import type { ProfilesBackend } from '../edge/profiles.ts'
import type { Handler, Route } from '../edge/routes.ts'
import type { TargetEditingBackend } from './targets/added-target-routes.ts'
import type { AdminBackend } from './admin-routes.ts'
import type { BacktestBackend } from './backtest-routes.ts'
import type { ClusterBackend } from './cluster-routes.ts'
import type { DashboardsBackend } from './dashboards/read-routes.ts'
import type { DiagnosisBackend } from './rules/diagnosis-route.ts'
import type { IncidentsBackend } from './rules/incident-routes.ts'
import type { EdgeOf, RequestOrigin } from './prometheus-edge.ts'
import type { QueryCostsBackend } from './usage/query-costs-route.ts'
import type { QueryBackend, QueryLanguage } from './query-routes.ts'
import type { RulesBackend } from './rule-routes.ts'
import type { SeriesBackend } from './series-routes.ts'
import type { StatusBackend } from './status-routes.ts'
import type { TargetsBackend } from './target-routes.ts'
import type { OtlpBackend } from './writes/reserved-otlp.ts'
import type { CardinalityBackend } from './usage/cardinality-routes.ts'
import type { StorageBackend } from './usage/storage-routes.ts'
import type { AnnotationsBackend } from './annotations/routes.ts'
import type { CronBackend } from './writes/cron-route.ts'
import type { BlindSpotsBackend } from './rules/blind-spot-routes.ts'
import type { MaintenanceBackend } from './availability/maintenance-routes.ts'
import type { ObjectivesBackend } from './availability/objective-routes.ts'
import type { AvailabilityBackend } from './availability/report-routes.ts'
import type { KeptAvailabilityBackend } from './availability/retention-routes.ts'
import type { StatusPageBackend } from './availability/status-page-routes.ts'
import type { RulerBackend } from './rules/ruler-routes.ts'
import type { DocumentsBackend } from './rules/saved-document-routes.ts'

/** All functions of a server. Parts that are disabled or missing are null; their routes respond as in Prometheus. */
export interface ApiBackend {
  /** The state of the process, and reloading or stopping it. */
  readonly life: LifeBackend
  /** Parses and formats PromQL. */
  readonly language: QueryLanguage
  readonly queries: QueryBackend
  /** The totals of finished queries, such as by dashboard or caller. */
  readonly queryCosts: QueryCostsBackend
  readonly series: SeriesBackend
  readonly targets: TargetsBackend
  /** Adds, changes and removes machines and checks. */
  readonly targetEditing: TargetEditingBackend
  readonly changedTargets: () => Promise<ChangedTargets>
  /** For each alert of a rule, the ids of the active silences that would mute it in the embedded Alertmanager. */
  readonly silencesOfAlerts: (alerts: readonly Labels[]) => readonly (readonly string[])[]
  readonly rules: RulesBackend
  /** The rule groups that users save through the API. */
  readonly ruler: RulerBackend
  /** All that tenants have saved through the API: rule groups, alert routes and dashboards. */
  readonly documents: DocumentsBackend
  /** Replays alerting rules on stored samples. */
  readonly backtests: BacktestBackend
  /** Explains why a query has no result. */
  readonly diagnose: DiagnosisBackend
  /** The record of alerts, each from pending to resolved. */
  readonly incidents: IncidentsBackend
  readonly availability: AvailabilityBackend
  /** The objectives for requests, with their budgets. */
  readonly objectives: ObjectivesBackend
  /** The times in which downtime counts as maintenance. */
  readonly maintenance: MaintenanceBackend
  /** Whether the series of availability are kept for 400 days. */
  readonly keptAvailability: KeptAvailabilityBackend
  /** What the server should watch and does not, and notifications that it cannot deliver. */
  readonly blindSpots: BlindSpotsBackend
  /** Loads the public status page when it is first needed. */
  readonly statusPage: () => Promise<StatusPageBackend>
  readonly cron: CronBackend
  readonly annotations: () => AnnotationsBackend
  readonly status: StatusBackend
  readonly cardinality: CardinalityBackend
  /** Reports what takes the space of the disk. */
  readonly storage: StorageBackend
  readonly admin: AdminBackend
  /** Receives samples of remote write. Used only with `enableRemoteWriteReceiver`. */
  readonly appender: Appender
  /** Passes requests of remote write to other nodes; null outside a hive, or with --no-cluster.forward-writes. */
  readonly forwarder: WriteForwarder | null
  /** Likewise for requests of OTLP; also null without otlp-deltatocumulative. */
  readonly deltaForwarder: DeltaForwarder | null
  /** Receives the metadata of remote write. Requests read it through `targets`, which filters it for tenants. */
  readonly metadata: WrittenMetadata
  /** Of two servers that send the same targets by remote write (an HA pair), elects the one to store samples from. */
  readonly pairs: Pick<PairOptions, 'elect'>
  /** Null if disabled: then OTLP requests get status 404 and the name of the flag. */
  readonly otlp: OtlpBackend | null
  /** Console templates; null if disabled: then paths below /consoles get status 404. */
  readonly consoles: ConsolesBackend | null
  /** The files of the web application; null for a simple landing page instead. */
  readonly ui: AssetsBackend | null
  /** The files of --web.user-assets; null for none. */
  readonly userAssets: AssetsBackend | null
  /** Profiles for /debug/pprof; null if disabled, for status 404. */
  readonly profiles: ProfilesBackend | null
  readonly dashboards: DashboardsBackend
  /** Null if this node is not in a hive: then /api/v1/cluster gets status 404. */
  readonly cluster: ClusterBackend | null
  /**
   * Returns the handler of the embedded Alertmanager for `‹right› ‹method› ‹path›`.
   * Null if there is no embedded Alertmanager, or if it has a web configuration of its own, and so other users.
   */
  readonly alertmanager: ((key: string) => Handler | null) | null
  /** The labels of the firing alerts of that Alertmanager which come from no rule of this server or hive. */
  readonly postedAlerts: () => readonly Labels[]
  /** The routes of the trial's report, if this server runs as a trial beside a Prometheus (`promhive try`). */
  readonly trialRoutes?: readonly Route[]
}

/** What routes are built from: the backend, the options, and tools such as the clock. */
export type Edge = EdgeOf<ApiBackend>

export interface LifeBackend {
  /** Called for every request that needs the storage. */
  state(): 'starting' | 'ready' | 'stopping'
  /** Loads the configuration file again; rejects with its problems. */
  reload(): Promise<void>
  /** Begins a clean shutdown. Called once. */
  quit(): void
}

export interface ConsolesBackend {
  /**
   * Returns null if there is no such template. Throws if its execution fails. `path` has no leading slash and no dot
   * segments.
   */
  expand(
    path: string,
    parameters: Readonly<Record<string, readonly string[]>>,
    origin: RequestOrigin,
    signal: AbortSignal,
  ): Promise<string | null>
  /** The path of the index of consoles below the external URL, '' if there is none. */
  readonly indexPath: string
}
