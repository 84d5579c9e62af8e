// What the manager (manager.ts) passes to an endpoint (endpoint.ts).
import type { Logger } from '../../core/base/logger.ts'
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { HttpClient } from '../../core/ports/http.ts'
import type { ReadDecisions } from './decision-reader.ts'
import type { SendableLog } from './log-merge.ts'
import type { EndpointMetrics } from './endpoint-metrics.ts'
import type { OtherShards, PaceDependencies } from './pace.ts'
import type { EndpointPositions } from './positions.ts'
import type { PostDependencies } from './post.ts'
import type { SeriesMetadata } from './series-metadata.ts'
import type { Base } from '../../../protocols/bus/peer-responses.ts'

export type EndpointDependencies = Readonly<{
  options: RemoteWriteOptions
  /** Adds external labels, then applies `write_relabel_configs`. Null if the series must not be sent. */
  relabel: (labels: Labels) => Labels | null
  /** See sharding.ts. Null without `shard_by_labels`. */
  shardingSettings: number | null
  log: SendableLog
  /** Asks the storage which samples of the log's records it has stored. */
  decisions: ReadDecisions
  /** The number of shards of the log. */
  shards: number
  /**
   * For each log shard, the checkpoint at which reading starts. It precedes all of `positions`. Records name series
   * only by numbers, and the checkpoint has the labels that belong to these numbers (announced.ts).
   */
  bases: readonly Base[]
  /** How far the log has been sent. The endpoint continues from there. */
  positions: EndpointPositions
  client: HttpClient
  clock: Clock
  logger: Logger
  metrics: EndpointMetrics
  userAgent: string
  retriesDenied?: PostDependencies['retriesDenied']
  /** The source of the metadata that remote write 2.0 sends with each series; undefined if none is sent. */
  metadata?: Pick<SeriesMetadata, 'get' | 'refreshIfOlderThan' | 'mayStillArrive'> | undefined
  /** Whether labels contain the type and unit of series. */
  typeAndUnitLabels?: boolean
  /** In a hive, each shard has its own endpoint. This gives the progress of the others, so that none gets far ahead. */
  otherShards?: OtherShards | undefined
  isHeld?: PaceDependencies['isHeld']
  /**
   * Stores the progress before each request. The request may be sent if this returns nothing, or resolves with true.
   * If it resolves with false, the progress is not stored yet, and it must be called again.
   */
  onSend: () => void | Promise<boolean>
}>
