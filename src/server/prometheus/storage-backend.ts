// Gives the reports of disk usage and retention (the web page "Storage") access to the running server.
import type { Loaded } from '../../config/loaded.ts'
import { shortWindowWarnings } from '../../config/retention/window-warnings.ts'
import { inSlices } from '../../core/base/slices.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { RetentionRule } from '../../core/model/retention-rules.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { maxTimeMs, minTimeMs } from '../../web/api/prometheus/parameters.ts'
import type { SeriesBackend } from '../../web/api/prometheus/series-routes.ts'
import { maxBlockMs } from '../storage/node-storage.ts'
import type { Storage } from '../storage/storage.ts'
import { UsageReports, type UsageDependencies } from '../storage/usage-reports.ts'
import type { Settings } from './settings.ts'

export type StorageBackendDependencies = Readonly<{
  settings: Settings
  disk: Disk
  clock: Clock
  storage: () => Storage
  loaded: () => Loaded
}>

export function usageReports(deps: StorageBackendDependencies, series: SeriesBackend): UsageReports {
  const { settings, disk, clock, loaded } = deps
  // Runs a read with a reservation from the memory for queries
  const adviceIfOutOfMemory = 'try again later'
  const reserving: UsageDependencies['reserving'] = (signal, work) =>
    series.reserving(signal, adviceIfOutOfMemory, work)

  // Warns of alerting and recording rules that read further back than the given retention rules keep samples. This
  // parses all expressions, and the page polls. So the result for the configured retention rules is cached
  const cachedWarnings = new WeakMap<Loaded, Promise<readonly string[]>>()
  function windowWarnings(rules: readonly RetentionRule[]): Promise<readonly string[]> {
    const configuration = loaded()
    const computeWarnings = (): Promise<readonly string[]> =>
      inSlices(shortWindowWarnings(rules, configuration.groups, settings.promql), clock)
    const areConfiguredRules = rules === configuration.retention?.rules
    return areConfiguredRules ? cachedWarnings.getOrInsertComputed(configuration, computeWarnings) : computeWarnings()
  }

  // Whether a selector matches any local series. In doubt it returns true
  const hasSeries: UsageDependencies['hasSeries'] = async (matchers, signal, startMs = minTimeMs) => {
    // `isCheck` keeps this read from counting as a use of the metrics
    const query = { matchers: [matchers], startMs, endMs: maxTimeMs, limit: 1, skipsBucket: true, isCheck: true }
    try {
      const { values, warnings } = await reserving(signal, (reservation) => series.labelNames(query, reservation))
      // The series may be among those that cannot be read now
      return values.length > 0 || warnings.length > 0
    } catch (thrown) {
      // The page must also work while a hive lacks shards, or queries lack memory
      if (thrown instanceof PromhiveError) return true
      throw thrown
    }
  }

  return new UsageReports({
    storage: deps.storage(),
    disk,
    clock,
    dataDirectory: settings.dataDirectory,
    reserving,
    maxBlockMs: (generalMs) => maxBlockMs(settings.flags, generalMs),
    fileWarnings: () => loaded().retention?.warnings ?? [],
    windowWarnings,
    hasSeries,
  })
}
