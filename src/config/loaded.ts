// A server's configuration, with all files that it refers to.
import type { RetentionRules } from '../core/model/retention-rules.ts'
import type { SeriesLimits } from '../core/model/series-limits.ts'
import type { RuleGroup } from '../alerting/rules/options.ts'
import type { PrometheusConfig } from './prometheus-config.ts'
import type { KnownRuleFiles } from './rule-files.ts'
import type { TenantLimits } from './tenant-limits.ts'

export type LoadedRetention = RetentionRules & Readonly<{ file: string; warnings: readonly string[] }>

export type Loaded = Readonly<{
  config: PrometheusConfig
  groups: readonly RuleGroup[]
  /** The parsed rule files by path, which the next reload reuses if they are unchanged. */
  ruleFiles: KnownRuleFiles
  seriesLimits: SeriesLimits
  tenantLimits?: TenantLimits | undefined
  /** Undefined without --storage.retention.file. */
  retention?: LoadedRetention | undefined
  warnings: readonly string[]
  /** The directories that patterns of files have skipped, because they cannot be read. */
  skippedDirectories?: readonly string[]
  /**
   * The checksum of each file as it was read. The files may have changed since, even before the configuration is
   * applied.
   */
  checksums: ReadonlyMap<string, number>
  /** One checksum of the whole configuration. It is equal on all nodes that have it, whatever directory it is in. */
  sharedChecksum: number
}>
