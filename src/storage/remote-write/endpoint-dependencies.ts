// What the manager (manager.ts) passes to an endpoint (endpoint.ts).
import type { Logger } from '../../core/base/logger.ts'
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { HttpClient } from '../../core/ports/http.ts'
import type { ReadDecisions } from './decision-reader.ts'
import type { SendableLog } from './log-merge.ts'
import type { EndpointMetrics } from './endpoint-metrics.ts'
import type { OtherShards } from './pace.ts'
import type { EndpointPositions } from './positions.ts'
import type { SeriesMetadata } from './series-metadata.ts'
import type { Base } from '../../../protocols/bus/peer-responses.ts'

export type EndpointDependencies = Readonly<{
  options: RemoteWriteOptions
  /** Adds external labels, then applies `write_relabel_configs`. Null if the series must not be sent. */
  relabel: (labels: Labels) => Labels | null
  log: SendableLog
  /** Asks the storage which samples of the log's records it has stored. */
  decisions: ReadDecisions
  /** The number of shards of the log. */
  shards: number
  /**
   * For each log shard, a checkpoint that precedes all of `positions`. It has the labels behind the numbers by which
   * later records name their series (announced.ts).
   */
  bases: readonly Base[]
  /** How far the log has been sent. The endpoint continues from there. */
  positions: EndpointPositions
  client: HttpClient
  clock: Clock
  logger: Logger
  metrics: EndpointMetrics
  userAgent: string
  /** The metadata that version 2 sends with a series, by metric name; undefined for none. */
  metadata?: Pick<SeriesMetadata, 'of' | 'since' | 'mayLack'> | undefined
  /** Whether labels contain the type and unit of series. */
  typeAndUnitLabels?: boolean
  /** In a hive, each shard has its own endpoint. This gives the progress of the others, so that none gets far ahead. */
  otherShards?: OtherShards | undefined
  /**
   * Stores the progress before each request. May return a promise: true allows the request, false asks for another
   * call.
   */
  onSend: () => void | Promise<boolean>
}>
