// Options of the connection to the NATS servers of a hive.
import type { Logger } from '../../src/base/logger.ts'
import type { Clock } from '../../src/ports/clock.ts'
import type { NatsCredentials } from './credentials.ts'

export type NatsOptions = Readonly<{
  /** `host:port`, see `parseNatsAddresses`. */
  servers: readonly string[]
  /** Name of the hive: several hives may share the same servers. */
  hive: string
  credentials: NatsCredentials
  /** Paths of PEM files, which are read for every connection. Null: TLS only if the server requires it. */
  tls: Readonly<{ ca?: string; cert?: string; key?: string }> | null
  /** Replicas of every stream. Null: three on a cluster of servers, one on a single server. */
  replicas: number | null
  /** Bytes a shard's stream may hold before appends are `full`. Null: as many as JetStream has room for. */
  streamBytesMax: number | null
  /** The client name that NATS shows in its list of connections. */
  name: string
  /** Whether to start without a connection if NATS is unreachable. Wrong credentials and unsuitable servers are still errors. */
  patient: boolean
  clock: Clock
  logger: Logger
}>
