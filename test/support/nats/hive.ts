// Nodes of a hive on real nats-servers.
import type { NatsOptions } from '../../../cluster/nats/options.ts'
import { openNatsHive } from '../../../cluster/nats/hive.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { nodeClock } from '../../../src/core/ports/node/clock.ts'
import type { NatsServers } from './server.ts'

let hives = 0
let processes = 0

/** A name nobody has used. */
export const newHive = (): string => `t${process.pid}-${++hives}`

export function natsOptions(
  servers: Pick<NatsServers, 'addresses'>,
  hive: string,
  more: Partial<NatsOptions> = {},
): NatsOptions {
  return {
    servers: servers.addresses,
    hive,
    credentials: { kind: 'none' },
    tls: null,
    replicas: null,
    streamBytesMax: null,
    name: 'test',
    patient: false,
    clock: nodeClock(),
    logger: silentLogger,
    ...more,
  }
}

/** A connection with the streams of a hive: by default, of one that has no id in its names. */
export async function natsNode(
  servers: Pick<NatsServers, 'addresses'>,
  hive: string,
  more: Partial<NatsOptions> = {},
  scope = '',
) {
  const nats = await openNatsHive(natsOptions(servers, hive, more), `p${process.pid}x${++processes}`)
  return { ...nats, ...(await nats.streamsOf(scope)) }
}
