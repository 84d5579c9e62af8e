// The dependencies that scrapes share: per thread, and per job.
import type { Logger } from '../../core/base/logger.ts'
import type { Appender } from '../../core/model/appender.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { BodyMemory } from '../../core/ports/body-buffer.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { HttpClient } from '../../core/ports/http.ts'
import type { Check } from '../checks/definition.ts'
import type { CheckResult } from '../checks/result.ts'
import type { CheckSettings } from '../checks/run.ts'
import { compileMetadataRelabel, compileRelabel, type MetadataRelabeling, type Relabeling } from '../relabel/relabel.ts'
import type { BufferPool } from './buffers.ts'
import type { ScrapeMetrics } from './metrics.ts'
import type { ScrapeFeatures, ScrapeOptions } from './options.ts'
import type { ScrapeMemory } from './scrape-memory.ts'

/** Logs failed scrapes (`scrape_failure_log_file`). The adapter writes lines of JSON with the time. */
export interface FailureLog {
  write(record: Readonly<Record<string, unknown>>): void
}

/** Runs a check of any kind once. Never rejects. */
export type RunCheck = (check: Check, settings: CheckSettings) => Promise<CheckResult>

/** What all targets of a thread share. */
export type ScrapeDependencies = Readonly<{
  appender: Appender
  clock: Clock
  metrics: ScrapeMetrics
  features: ScrapeFeatures
  buffers: BufferPool
  /** Memory for responses. It is released when the response has been parsed. */
  bodies: BodyMemory
  /** Limits the memory of large responses. Default: no limit. */
  memory?: ScrapeMemory
  userAgent: string
  /** Default: the scrapes of checks fail. */
  runCheck?: RunCheck | undefined
  /** Whether a failure of this check is maintenance now, and so spends no error budget. Default: it never is. */
  isInMaintenance?: ((kind: Check['kind'], labels: Labels) => boolean) | undefined
  /** Whether only silences that were not made for this check mute the alert for its outage. Default: none does. */
  isOutageMutedBroadly?: ((kind: Check['kind'], labels: Labels) => boolean) | undefined
  /** Names the cause of a failed request, as a check would. Default: `connection failed`. */
  causeOfRequest?: ((thrown: unknown) => string) | undefined
  /** Whether all targets get the series of detail-series.ts. Default: only those with a label `__promhive_…`. */
  areDetailsWanted?: (() => boolean) | undefined
  /** The label whose values are the tenants. Default: there are none. */
  tenantLabel?: (() => string) | undefined
}>

/** What all targets of a job share. */
export type JobDependencies = Readonly<{
  options: ScrapeOptions
  /** Compiled `relabel_configs`. */
  relabeling: Relabeling
  /** Compiled `metric_relabel_configs`. */
  sampleRelabeling: Relabeling
  /** The same rules with --enable-feature=metadata-relabeling; compiled when the first target needs them. */
  metadataRelabeling: () => MetadataRelabeling
  client: HttpClient
  failureLog: FailureLog | null
  logger: Logger
}>

export function jobDependencies(
  options: ScrapeOptions,
  client: HttpClient,
  failureLog: FailureLog | null,
  logger: Logger,
): JobDependencies {
  let metadataRelabeling: MetadataRelabeling | null = null
  return {
    options,
    relabeling: compileRelabel(options.relabelRules),
    sampleRelabeling: compileRelabel(options.metricRelabelRules),
    metadataRelabeling: () => (metadataRelabeling ??= compileMetadataRelabel(options.metricRelabelRules)),
    client,
    failureLog,
    logger,
  }
}
