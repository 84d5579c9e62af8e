// Answers the API's requests for the status of the server.
import { hostname } from 'node:os'
import type { MetricsRegistry } from '../../core/base/metrics.ts'
import { printDuration } from '../../core/model/duration.ts'
import { printSize } from '../../core/schema/quantity.ts'
import type { StatusBackend } from '../../web/api/prometheus/status-routes.ts'
import { flagsForApi, serveFlagDefaults } from '../../config/serve-flags.ts'
import type { HistoryOverview } from '../../../protocols/http/history-responses.ts'
import type { MonitorsStatus } from '../../../protocols/http/monitor-responses.ts'
import { apiBuildInfo } from './build-info.ts'
import type { Loaded } from './configuration.ts'
import { featureList } from './feature-list.ts'
import { withTargets } from './monitor-targets.ts'
import { maxBlockMs } from '../storage/node-storage.ts'
import type { Settings } from './settings.ts'
import type { ReplayProgress } from '../../storage/shards/main/workers-options.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import { limitStatus, limitStatusOf } from '../storage/limit-status.ts'
import type { Storage } from '../storage/storage.ts'
import { tsdbStatus } from './cardinality-backend.ts'
import { targetsBackend, type ControlDependencies } from './control-backend.ts'
import { withCountMemory, type ReadDependencies } from './read-backend.ts'
import { countRules } from '../saved-rules/rule-limits.ts'
import { groupsOf, type RulerDependencies } from '../saved-rules/ruler.ts'
import { limitOfTenant } from '../../config/tenant-limits.ts'

export type StatusDependencies = ControlDependencies &
  Pick<ReadDependencies, 'queries'> &
  Pick<RulerDependencies, 'savedGroups' | 'scopeLabel'> &
  Readonly<{
    settings: Settings
    metrics: MetricsRegistry
    startTimeMs: number
    /** The state of the object storage bucket; null without one. */
    history: () => Promise<HistoryOverview | null>
    /** The state of the resources of prometheus-operator; null without --kubernetes.monitors. */
    monitors: () => MonitorsStatus | null
    /** When a configuration was last applied; 0 if never. */
    lastConfigMs: () => number
    reloadSucceeded: () => boolean
    storage: () => Storage
    /** Progress of the storage's start. */
    replay: () => Readonly<ReplayProgress>
  }>

export function statusBackend(deps: StatusDependencies): StatusBackend {
  const { settings } = deps
  /** Values of flags that follow from other flags and the configuration. */
  const derivedFlags = (): Partial<Settings['flags']> => {
    const address = { 'web.route-prefix': settings.routePrefix, 'web.external-url': settings.externalUrl }
    if (settings.isAgent) return address
    const { retentionTimeMs, retentionSizeBytes } = deps.loaded().config.storage
    return {
      ...address,
      'storage.tsdb.retention.time': retentionTimeMs,
      'storage.tsdb.retention.size': retentionSizeBytes,
      'storage.tsdb.max-block-duration': maxBlockMs(settings.flags, retentionTimeMs),
    }
  }
  return {
    configYaml: () => deps.loaded().config.yaml,
    history: () => deps.history(),
    async monitors() {
      const status = deps.monitors()
      return status === null ? null : withTargets(status, deps.loaded().config.scrapeJobs, targetsBackend(deps))
    },
    flags: () => flagsForApi(settings.flags, derivedFlags()),
    flagDefaults: () => {
      const defaults = serveFlagDefaults()
      // A derived value counts as the default only if the flag was not given
      const derivedDefaults = Object.entries(derivedFlags()).filter(
        ([name]) => !settings.given.has(name as keyof typeof defaults),
      )
      return flagsForApi(defaults, Object.fromEntries(derivedDefaults))
    },
    limits: () => limitStatus(deps.storage(), settings.memory),
    tenantLimits: async (tenants) => ({
      ...(await limitStatusOf(deps.scopeLabel(), tenants, deps.storage(), settings.memory)),
      tenants: await Promise.all(
        tenants.map(async (tenant) => ({
          tenant,
          rules: countRules(await groupsOf(deps, tenant)),
          ...limitOfTenant(deps.loaded().tenantLimits, tenant),
        })),
      ),
    }),
    buildInfo: () => apiBuildInfo,
    runtimeInfo: () => ({
      startTimeMs: deps.startTimeMs,
      workingDirectory: process.cwd(),
      hostname: hostname(),
      serverTimeMs: deps.clock.nowMs(),
      reloadConfigSuccess: deps.reloadSucceeded(),
      lastConfigTimeMs: deps.lastConfigMs(),
      corruptionCount: deps.storage().logFiles.damage.length,
      // Node has no goroutines, so this counts what the event loop waits for
      goroutineCount: process.getActiveResourcesInfo().length,
      // The storage workers and the main thread
      maxProcs: deps.storage().workers.count + 1,
      memoryLimitBytes: Math.min(settings.memory.limitBytes, Number.MAX_SAFE_INTEGER),
      gogc: String(deps.loaded().config.gogc),
      godebug: '',
      storageRetention: retentionText(deps.loaded().config.storage),
    }),
    tsdb: (query, signal) =>
      withCountMemory(deps, signal, (reservation) => tsdbStatus(deps.queries().queryable, query, reservation)),
    async blocks() {
      // `holders` reach one replica of every shard
      const blockLists = await deps.storage().holders.requestAll(operations.blocks, null)
      return blockLists.flat().sort((a, b) => Number(a['minTime']) - Number(b['minTime']))
    },
    walReplay() {
      const { total, done } = deps.replay()
      return { min: 0, max: total, current: done }
    },
    externalLabels: () => deps.loaded().config.global.externalLabels,
    features: () => featureList(settings),
    metrics: () => deps.metrics.gather(),
  }
}

function retentionText({
  retentionTimeMs,
  retentionSizeBytes,
  retentionPercentage,
}: Loaded['config']['storage']): string {
  const parts: string[] = []
  if (retentionTimeMs > 0) parts.push(printDuration(retentionTimeMs))
  if (retentionSizeBytes > 0) parts.push(printSize(retentionSizeBytes))
  if (retentionPercentage > 0) parts.push(`${retentionPercentage}%`)
  return parts.join(' or ')
}
