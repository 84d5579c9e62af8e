// Makes a node a member of a hive: connects to the NATS servers and registers the node in the hive's table.
// Only loaded for a node of a hive.
import { hostname } from 'node:os'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { MetricFamily } from '../../core/base/metrics.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { isWildcard, printAddress, splitHostPort } from '../../core/model/net/address.ts'
import { redactUrl } from '../../core/model/net/url.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { parseHttpUrl } from '../../core/ports/http-url.ts'
import type { Random } from '../../core/ports/random.ts'
import { parseNatsAddresses } from '../../../cluster/nats/address.ts'
import { AnonymousAccess } from '../../../cluster/nats/anonymous-access.ts'
import { chooseCredentials } from '../../../cluster/nats/credentials.ts'
import { openNatsHive, type NatsHive } from '../../../cluster/nats/hive.ts'
import type { NatsOptions } from '../../../cluster/nats/options.ts'
import type { NatsHealth } from '../../../cluster/nats/server-health.ts'
import type { Bus, SharedLog, VersionedValue } from '../../../cluster/ports.ts'
import { scopeOf } from '../../../protocols/bus/cluster-table.ts'
import { isDenseByDefault } from '../../storage/data-directory/dense-default.ts'
import { isSealed } from '../../storage/data-directory/sealed-blocks.ts'
import { readIdentity } from '../../../actors/membership/identity.ts'
import { lostMs } from '../../../actors/membership/timers.ts'
import { printDuration } from '../../core/model/duration.ts'
import { NodeMembership } from '../../../actors/membership/node-membership.ts'
import type { ManagedNode } from './managed/managed-node.ts'
import { checkIsOnly, announcePresence } from '../../../actors/membership/one-process.ts'
import { clusterMetrics } from '../../replication/status/hive-metrics.ts'

export type JoinOptions = Readonly<{
  flags: ServeFlags
  dataDirectory: string
  routePrefix: string
  /** Set if the hive runs its own NATS servers; null with external ones (--cluster.nats). */
  managed: ManagedNode | null
  /** The node's availability zone; '' for none. Null if it is unknown, in which case the previous zone is kept. */
  zone: string | null
  /** Returns the SHA-256 of this node's current TLS certificate; null for plain HTTP. */
  certificate: (() => string) | null
  /** The node's memory for series. */
  headBytes: number
  /**
   * The number of shards that an existing data directory has, or is prepared for. If this node founds the hive, the
   * hive gets that many shards. Null for a new directory.
   */
  shards: number | null
  /** Moves existing samples aside, so that the node can join an existing hive; null if there are none. */
  setDataAside: (() => Promise<void>) | null
}>
export type JoinDependencies = Readonly<{ clock: Clock; random: Random; disk: Disk; logger: Logger }>

/** The services that a member of a hive has in addition to a single node. */
export interface Hive {
  /** The name of this node. */
  readonly name: string
  readonly bus: Bus
  /** Sets the handler for requests of other programs on NATS (actor-subjects.ts). */
  readonly serve: NatsHive['serve']
  readonly log: SharedLog
  /** How far remote write has sent a shard's log. This value is stored in NATS, and shared by all nodes. */
  sent(shard: number): VersionedValue
  readonly membership: NodeMembership
  /** Why JetStream currently rejects writes for lack of storage; null if it does not. */
  natsFull(): string | null
  readonly natsHealth: NatsHealth
  /** What the operator should change in the setup of NATS. */
  natsWarnings(): readonly string[]
  metrics(): MetricFamily[]
  close(): Promise<void>
}

/**
 * How long a new pod waits for NATS, which the chart starts at the same time. An exit would fail `helm --wait`. The
 * chart's startup probe allows five minutes.
 */
const podNatsWaitMs = 240_000
const defaultPort = '9090'

/** @throws PromhiveError if flags or servers are unusable, or if the data directory belongs to another hive. */
export async function joinHive(options: JoinOptions, deps: JoinDependencies): Promise<Hive> {
  const { flags, dataDirectory, managed } = options
  const { clock, random, disk, logger } = deps
  const directory = `${dataDirectory}/promhive`
  const natsAddresses = managed?.servers.current().addresses.join() ?? flags['cluster.nats']
  const { servers, tls, credentials } = parseNatsAddresses(natsAddresses)

  const [, port = defaultPort] = /:(\d+)$/.exec(firstListenAddress(flags)) ?? []
  const isReachedAtWebPort = flags['cluster.address'] === '' && managed === null
  // Port 0 is not refused, because a hive of one node works with it
  if (isReachedAtWebPort && Number(port) === 0)
    logger.warn({}, 'Other nodes cannot reach this one, because --web.listen-address has port 0: give it a fixed port')

  const name = managed?.name ?? (flags['cluster.name'] || `${hostname()}:${port}`)
  const layout = managed?.layout ?? { shards: flags['cluster.shards'], copies: flags['cluster.replicas'] }

  const isPod = flags['cluster.stateful-set'] !== ''
  const nats = await openNatsHive(
    {
      servers,
      managed: managed?.servers,
      hive: flags['cluster.hive'],
      credentials: chooseCredentials(credentials, {
        credentials: flags['cluster.nats-credentials'],
        password: flags['cluster.nats-password-file'],
      }),
      tls: natsTlsOptions(flags, tls),
      // These two flags are 0 by default, which leaves the choice to `openNatsHive`
      replicas: flags['cluster.nats-replicas'] || null,
      streamBytesMax: flags['cluster.nats-log-size'] || null,
      name,
      // Whether to continue while NATS is unreachable. A member can work from its stored state, and managed servers or
      // those of the chart may still be starting
      patient: managed !== null || isPod || disk.exists(`${directory}/member.json`),
      clock,
      logger,
    },
    randomProcessId(random),
  )

  try {
    const storedIdentity = readIdentity(disk, directory)
    const startsWithoutNats = !nats.link.connected
    // Throws if another process is running as the same node
    if (storedIdentity !== null) await checkIsOnly(nats.bus, storedIdentity, dataDirectory)

    const membership = await NodeMembership.open(
      {
        directory,
        hive: flags['cluster.hive'],
        name,
        zone: options.zone,
        address: advertisedUrl(options, port, nats),
        // The address and the certificate can change while the node runs
        reachedBy: () => ({ address: advertisedUrl(options, port, nats), certificate: options.certificate?.() ?? '' }),
        headBytes: options.headBytes,
        replaceAfterMs: flags['cluster.replace-after'],
        minority: flags['cluster.minority'] === 'wait' ? 'wait' : 'work',
        isLockedOut: (table) => managed?.isLockedOutByMajority(table) === true,
        setDataAside: options.setDataAside,
        ...(isPod && { natsWaitMs: podNatsWaitMs }),
        mayFound: managed?.mayFound ?? true,
        shards: options.shards ?? layout.shards,
        copies: layout.copies,
        isDenseByDefault: isDenseByDefault({ disk, dataDirectory }),
      },
      { table: nats.table, bus: nats.bus, clock, random, disk, logger },
    )

    const { table, number } = membership
    const streams = await nats.streamsOf(scopeOf(table))
    // `hive` is the hive's unique id, and `called` its name
    const identity = { hive: table.hive, called: flags['cluster.hive'], number }
    nats.link.whenConnected(() => {
      // A process that started without NATS could not yet check that it is the only one with this identity. After the
      // check, `announcePresence` responds to the same check of later processes
      const checked = startsWithoutNats ? checkIsOnly(nats.bus, identity, dataDirectory) : Promise.resolve()
      void checked
        .catch((thrown: unknown) => logger.error({}, `${messageOf(thrown)}. End this process`))
        .then(() => announcePresence(nats.bus, identity, () => advertisedUrl(options, port, nats)))
    })

    logger.info(
      { hive: flags['cluster.hive'], node: number, nodes: table.nodes.length, shards: table.rows.length },
      'Member of a hive',
    )

    // The table has one row for each shard, and each shard has a stream
    const natsHealth = streams.watchServers(() => membership.table.rows.length)
    // Managed servers always demand a certificate
    const anonymousAccess = managed === null ? new AnonymousAccess(nats.link, randomProcessId(random)) : null
    return {
      name,
      bus: membership.bus,
      serve: nats.serve,
      log: streams.log,
      sent: (shard) => streams.sent(shard),
      membership,
      natsFull: () => nats.link.fullStorage.reason,
      natsHealth,
      natsWarnings: () => anonymousAccess?.warnings ?? [],
      metrics: () => [
        ...clusterMetrics(membership),
        ...nats.metrics(),
        natsHealth.metric(),
        ...(managed?.metrics() ?? []),
      ],
      async close() {
        natsHealth.stop()
        anonymousAccess?.stop()
        membership.stop()
        // The directory is sealed if this hive is being replaced by another, for which this node has written its
        // samples as blocks. The abandoned streams would count against the limits of NATS for ever
        if (isSealed(disk, dataDirectory))
          await streams
            .remove()
            .catch((thrown: unknown) =>
              logger.warn({ err: messageOf(thrown) }, 'Cannot remove the streams of the former hive'),
            )
        await nats.close()
        await managed?.close()
      },
    }
  } catch (thrown) {
    await nats.close()
    throw thrown
  }
}

export function checkHiveFlags(flags: ServeFlags): void {
  const refuse = (name: keyof ServeFlags, why: string, value = redactUrl(String(flags[name]))): never => {
    throw new PromhiveError('CONFIG_INVALID', `cannot use --${name}=${value}: ${why}`)
  }

  const shards = flags['cluster.shards']
  const isPowerOfTwo = shards >= 1 && (shards & (shards - 1)) === 0
  if (!isPowerOfTwo || shards > 256) refuse('cluster.shards', 'it must be a power of two up to 256')

  const replicas = flags['cluster.replicas']
  if (replicas < 1 || replicas > 3) refuse('cluster.replicas', 'it must be 1, 2 or 3')

  const replaceAfterMs = flags['cluster.replace-after']
  if (replaceAfterMs < lostMs)
    refuse('cluster.replace-after', `it must be at least ${printDuration(lostMs)}`, printDuration(replaceAfterMs))

  // With external NATS the address is a URL. A hive that runs NATS itself takes a host and a port instead
  const hasExternalNats = flags['cluster.nats'] !== ''
  const address = flags['cluster.address']
  if (hasExternalNats && address !== '' && parseHttpUrl(address) === null) refuse('cluster.address', 'it is not a URL')

  const hasCert = flags['cluster.nats-cert'] !== ''
  const hasKey = flags['cluster.nats-key'] !== ''
  if (hasCert !== hasKey)
    refuse('cluster.nats-cert', '--cluster.nats-cert and --cluster.nats-key must be given together')
}

/** The first --web.listen-address; '' if there is none. */
function firstListenAddress(flags: ServeFlags): string {
  return flags['web.listen-address'][0] ?? ''
}

/** Letters and digits that differ after each restart. */
function randomProcessId(random: Random): string {
  return Array.from(random.bytes(8), (byte) => byte.toString(36)).join('')
}

/** Null unless a flag or a tls:// address asks for TLS. */
function natsTlsOptions(flags: ServeFlags, hasTlsAddress: boolean): NatsOptions['tls'] {
  const ca = flags['cluster.nats-ca']
  const cert = flags['cluster.nats-cert']
  const key = flags['cluster.nats-key']
  if (!hasTlsAddress && ca === '' && cert === '') return null

  return { ...(ca !== '' && { ca }), ...(cert !== '' && { cert }), ...(key !== '' && { key }) }
}

/** The URL at which other nodes reach this one. */
function advertisedUrl(
  { flags, routePrefix, certificate, managed }: JoinOptions,
  port: string,
  { link }: NatsHive,
): string {
  if (managed !== null) return managed.address
  if (flags['cluster.address'] !== '') return flags['cluster.address'].replace(/\/+$/, '')

  const listenHost = splitHostPort(firstListenAddress(flags)).host
  // A node that listens on all interfaces uses the address of its connection to NATS
  const host = isWildcard(listenHost) ? (link.clientAddress ?? hostname()) : listenHost
  const scheme = certificate === null ? 'http' : 'https'
  const prefix = routePrefix === '/' ? '' : routePrefix
  return `${scheme}://${printAddress({ host, port })}${prefix}`
}
