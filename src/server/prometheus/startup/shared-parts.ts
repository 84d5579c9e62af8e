// What a server is given, and the parts that it creates before its storage is open. All later parts build on these.
import { WrittenMetadata } from '../../../../protocols/remote/written-metadata.ts'
import { sharedRecordsFolder } from '../../../../protocols/http/backup-responses.ts'
import { MaintenanceStore } from '../../../analysis/availability/maintenance/store.ts'
import { openStatusPageRecords, type StatusPageRecords } from '../../../analysis/status-page/records.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { MetricsRegistry } from '../../../core/base/metrics.ts'
import type { OpenAccess } from '../../access.ts'
import type { ApiBackend } from '../../../web/api/prometheus/backend.ts'
import { Notifications } from '../../../web/api/prometheus/notifications.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Compute } from '../../../core/ports/compute.ts'
import type { Profiler } from '../../../core/ports/profiler.ts'
import { nodeClock } from '../../../core/ports/node/clock.ts'
import type { LogLevel } from '../../../core/ports/node/logger.ts'
import { nodeRandom } from '../../../core/ports/node/random.ts'
import type { EmbeddedAlertmanager } from '../../alertmanager/embedded.ts'
import type { AdminDependencies } from '../admin.ts'
import { buildInfo } from '../build-info.ts'
import type { Loaded } from '../configuration.ts'
import { pairsBackend } from '../receiving/pairs-backend.ts'
import { ReceiverAppender } from '../receiving/receiver-appender.ts'
import { SavedDocuments } from '../saved-documents.ts'
import type { Settings } from '../settings.ts'
import type { HiveNode } from '../../hive/open.ts'
import { AvailabilityRetention } from '../../storage/availability-retention.ts'
import type { OpeningStorage } from '../../storage/node-storage.ts'
import type { Tracing } from '../../tracing/tracing.ts'
import { openTracing } from '../../open-tracing.ts'
import { Incidents } from '../../incidents/incidents.ts'
import { SavedGroups } from '../../saved-rules/saved-groups.ts'
import { defaultTrustedNamespaces } from '../../trusted-namespaces.ts'
import { TeamRules } from '../../saved-rules/team-rules.ts'
import { ruleChecks } from '../rule-checks.ts'
import type { FallbackFiles } from '../../fallback-files.ts'
import type { ServerOutside } from '../../../core/ports/outside.ts'
import { serverOutside, type ServerTrial } from '../outside.ts'

export type ServerDependencies = Readonly<{
  /** The configuration at the start. */
  loaded: Loaded
  /** The files from which `loaded` was read. */
  configFiles: FallbackFiles
  /** The storage, which may still be opening. The server closes it. */
  opening: OpeningStorage
  /** The node's part in a hive; null outside a hive. */
  member: HiveNode | null
  /** The embedded Alertmanager, which is started before the rules and stopped after them. */
  alertmanager: EmbeddedAlertmanager | null
  /** Returns the groups of the embedded Pushgateway for a backup. */
  pushedGroups: AdminDependencies['pushedGroups']
  /** Null without --web.access.file. */
  access: OpenAccess | null
  /** The port to worker threads. */
  compute: Compute
  profiler: Profiler
  onQuit: () => void
  /** Applies `runtime.log_level`. */
  setLogLevel: (level: LogLevel) => void
  /** Set by `promhive try`. */
  trial?: ServerTrial
}>

export type SharedParts = Readonly<{
  settings: Settings
  logger: Logger
  clock: Clock
  random: ReturnType<typeof nodeRandom>
  metrics: MetricsRegistry
  /** The ports for disk and network. */
  outside: ServerOutside
  startTimeMs: number
  /** The label that separates tenants; '' if there is none. It can change with the access file. */
  scopeLabel: () => string
  /** The appender of remote write and OTLP, which is connected to the storage later. */
  receiverAppender: ReceiverAppender
  /** The metadata that this node has received by remote write and OTLP. */
  writtenMetadata: WrittenMetadata
  /** Chooses between the two servers of an HA pair that send by remote write. */
  pairs: ApiBackend['pairs']
  /** The dashboards, rule groups and routes that users save through the API. */
  documents: SavedDocuments
  /** The history of alerts. */
  incidents: Incidents
  /** The times in which downtime counts as maintenance. */
  maintenance: MaintenanceStore
  statusPage: StatusPageRecords
  /** Whether the series of availability are kept for 400 days. */
  keptAvailability: AvailabilityRetention
  tracing: Tracing
  /** The notices in the web application, not the notifications of alerts. */
  notifications: Notifications
  /** Adds the rule groups of tenants to a configuration. */
  teamRules: TeamRules
}>

export function createSharedParts(settings: Settings, logger: Logger, deps: ServerDependencies): SharedParts {
  const clock = nodeClock()
  const random = nodeRandom()
  const metrics = new MetricsRegistry()
  const startTimeMs = clock.nowMs()
  const outside = serverOutside(metrics, deps.trial)
  const { disk, http } = outside
  const scopeLabel = (): string => deps.access?.current().scopeLabel ?? ''

  const pairs = pairsBackend(clock, deps.member?.hive ?? null, settings.memory.headBytes)
  const ports = { disk, clock, random, logger: logger.child({ component: 'documents' }) }
  const documents = new SavedDocuments(settings.dataDirectory, {
    ...ports,
    hive: deps.member?.hive ?? null,
    limitBytes: settings.memory.limitBytes,
  })

  const incidentGossip = deps.member?.storage.incidentGossip ?? null
  const incidents = new Incidents(settings, { ...ports, logger, hive: incidentGossip, scopeLabel })
  if (!settings.isAgent) metrics.collect(() => incidents.metrics())

  const sharedFolder = `${settings.dataDirectory}/${sharedRecordsFolder}`
  const maintenance = new MaintenanceStore({ disk, clock, logger, path: `${sharedFolder}/maintenance.json` })

  const tracing = openTracing('prometheus', buildInfo.version, { clock, random, http, metrics, logger })
  const notifications = new Notifications(
    () => clock.nowMs(),
    settings.flags['web.max-notifications-subscribers'],
    metrics,
  )
  const teamRules = new TeamRules({
    saved: new SavedGroups(documents.store('rules'), ruleChecks(settings.promql), clock, logger),
    scopeLabel,
    unrestricted: settings.flags['kubernetes.monitors.unrestricted-rule-namespaces'].filter((name) => name !== ''),
    trustedByDefault: settings.flags['kubernetes.monitors']
      ? defaultTrustedNamespaces(disk, settings.flags['kubernetes.monitors.prometheus'])
      : [],
    notices: notifications,
    logger,
  })

  return {
    settings,
    logger,
    clock,
    random,
    metrics,
    outside,
    startTimeMs,
    scopeLabel,
    receiverAppender: new ReceiverAppender(),
    writtenMetadata: new WrittenMetadata(),
    pairs,
    documents,
    incidents,
    maintenance,
    statusPage: openStatusPageRecords(settings.dataDirectory, { disk, clock, logger }),
    keptAvailability: new AvailabilityRetention(settings, { disk, clock, logger }),
    tracing,
    notifications,
    teamRules,
  }
}
