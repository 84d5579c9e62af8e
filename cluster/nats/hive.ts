// The entry point of this folder: connects a node to NATS, and builds the ports of cluster/ports.ts on that one
// connection.
import type { NatsOptions } from './options.ts'
import type { MetricFamily } from '../../src/core/base/metrics.ts'
import { DiscardPolicy } from '@nats-io/jetstream'
import type { Bus, SharedLog, Table, VersionedValue } from '../ports.ts'
import { natsBus } from './bus.ts'
import { lastMessage } from './last-message.ts'
import { NatsLink } from './link.ts'
import { openNatsLog } from './log.ts'
import { NatsMetrics } from './metrics.ts'
import { hiveNames, type HiveNames } from './names.ts'
import { ServerHealth } from './server-health.ts'
import { serveRequests, type ServiceHandler } from './service.ts'
import { Streams } from './streams.ts'
import { natsTable } from './table.ts'

/** The streams that belong to one hive. */
export interface HiveStreams {
  readonly log: SharedLog
  /** How far remote write has sent a shard's log. */
  sent(shard: number): VersionedValue
  /** Begins to check the health of the NATS servers that store the table and the logs. */
  watchServers(shardCount: () => number): ServerHealth
  /** Deletes the streams from NATS. */
  remove(): Promise<void>
}

export interface NatsHive {
  readonly bus: Bus
  readonly table: Table
  /**
   * Opens the streams of the hive that the table names.
   * @param scope the hive's id, which keeps its streams apart from those of other hives of the same name (`scopeOf` in
   * cluster-table.ts).
   */
  streamsOf(scope: string): Promise<HiveStreams>
  /** Responds to the requests of other programs. Returns the function that ends this. */
  readonly serve: (handler: ServiceHandler) => () => void
  readonly link: NatsLink
  metrics(): MetricFamily[]
  close(): Promise<void>
}

/**
 * @param processId letters and digits that identify this process. They must differ after each restart of a node.
 * @throws PromhiveError UNAVAILABLE (unless `options.patient` allows a start without NATS) or CONFIG_INVALID, with
 * instructions in the message.
 */
export async function openNatsHive(options: NatsOptions, processId: string): Promise<NatsHive> {
  const names = hiveNames(options.hive)
  const link = await NatsLink.open(options)
  const metrics = new NatsMetrics(link)
  const logs: SharedLog[] = []
  const table = natsTable(link, names)

  return {
    bus: natsBus(link, names, processId),
    table,
    async streamsOf(scope) {
      const streams = await openStreams(link, hiveNames(options.hive, scope), metrics)
      logs.push(streams.log)
      return streams
    },
    serve: (handler) => serveRequests(link, names, handler),
    link,
    metrics: () => metrics.families(),
    async close() {
      await Promise.all(logs.map((log) => log.close()))
      table.close()
      await link.close()
    },
  }
}

async function openStreams(link: NatsLink, names: HiveNames, metrics: NatsMetrics): Promise<HiveStreams> {
  const streams = new Streams(link)
  // The progress of remote write is one stream, which keeps the last message for each shard
  const progressConfig = { subjects: [names.sentSubject('*')], discard: DiscardPolicy.Old, max_msgs_per_subject: 1 }
  const logStreams = (shardCount: number): string[] =>
    Array.from({ length: shardCount }, (_, shard) => names.logStream(shard))
  // A hive that runs NATS itself knows its servers. External servers announce each other's addresses
  const serverAddresses = (): readonly string[] =>
    link.options.managed?.current().addresses ?? link.connection?.info?.connect_urls ?? []

  return {
    log: await openNatsLog(link, names, metrics),
    // `isShared` says that all shards share the stream, so that versions are compared per subject
    sent: (shard) =>
      lastMessage(link, streams, {
        what: 'how far remote write has come',
        stream: names.sentStream,
        subject: names.sentSubject(shard),
        config: progressConfig,
        isShared: true,
      }),
    watchServers: (shardCount) =>
      new ServerHealth({
        streams: () => [names.tableStream, ...logStreams(shardCount())],
        info: (stream) => streams.info(stream),
        addresses: serverAddresses,
        clock: link.options.clock,
        logger: link.options.logger,
      }),
    async remove() {
      for (const subject of [names.logSubject('*'), names.sentSubject('*')])
        for await (const name of link.manager.streams.names(subject)) await link.manager.streams.delete(name)
    },
  }
}
