// The entry point of this folder: connects a node to NATS, and builds the ports of cluster/ports.ts on that one connection.
import type { NatsOptions } from './options.ts'
import type { MetricFamily } from '../../src/base/metrics.ts'
import { DiscardPolicy } from '@nats-io/jetstream'
import type { Bus, SentName, SharedLog, Table, VersionedValue } from '../ports.ts'
import { natsBus } from './bus.ts'
import { lastMessage } from './last-message.ts'
import { NatsLink } from './link.ts'
import { openNatsLog } from './log.ts'
import { NatsCounts } from './metrics.ts'
import { hiveNames } from './names.ts'
import { Streams } from './streams.ts'
import { natsTable } from './table.ts'

export interface NatsHive {
  readonly bus: Bus
  readonly log: SharedLog
  readonly table: Table
  sent(name: SentName): VersionedValue
  readonly link: NatsLink
  metrics(): MetricFamily[]
  close(): Promise<void>
}

/**
 * @param process letters and digits that identify this process; they must differ even after a restart of the same node.
 * @throws PromhiveError UNAVAILABLE (unless `options.patient` is set) or CONFIG_INVALID, with instructions in the message.
 */
export async function openNatsHive(options: NatsOptions, process: string): Promise<NatsHive> {
  const names = hiveNames(options.hive)
  const link = await NatsLink.open(options)
  const counts = new NatsCounts(link)
  const log = await openNatsLog(link, names, counts)
  const table = natsTable(link, names)
  const streams = new Streams(link)
  const config = { subjects: [names.sentSubject('*')], discard: DiscardPolicy.Old, max_msgs_per_subject: 1 }
  return {
    bus: natsBus(link, names, process),
    log,
    table,
    sent: (name) =>
      lastMessage(link, streams, {
        what: name === 'alerts' ? 'which alerts fire' : 'how far remote write has come',
        stream: names.sentStream,
        subject: names.sentSubject(name),
        config,
        isBesideOthers: true,
      }),
    link,
    metrics: () => counts.families(),
    async close() {
      await log.close()
      table.close()
      await link.close()
    },
  }
}
