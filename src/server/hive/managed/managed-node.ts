// Connects the protocol by which a hive runs its own NATS servers (cluster/generations/) to this machine, the flags and
// the API. These parts start before the node becomes a member, and end after it. Only loaded with
// --cluster.secret-file.
//
// A generation is one set of nodes that run the NATS servers. The peer port takes direct requests of other nodes. With
// `promhive cluster drain --dead`, the surviving nodes take over from nodes that are gone for good. A node's lineage
// identifies the last such takeover that it knows.
//
// The server calls `open` first, and `attach` once the node is a member. It passes its API through `extend` and each
// configuration through `adapt`, and calls `ready` when its start is complete.
import { toleranceMs } from '../../../../actors/membership/clock-check.ts'
import { hiveMember, storedMember } from '../../../../actors/membership/managed-member.ts'
import type { NodeMembership } from '../../../../actors/membership/node-membership.ts'
import { parsePeerAddress } from '../../../../cluster/generations/addresses.ts'
import { Generations } from '../../../../cluster/generations/generations.ts'
import { hasOwnLineage, withLineage } from '../../../../cluster/generations/lineage.ts'
import { lockoutText, type Lockout } from '../../../../cluster/generations/secret-steps.ts'
import { hiveEndpoints, type EndpointSources } from '../../../../cluster/generations/hive-endpoints.ts'
import { ClientServers } from '../../../../cluster/nats/managed/client-servers.ts'
import { MemberClient } from '../../../../cluster/nats/managed/member-client.ts'
import { localNetwork } from '../../../../cluster/nats/managed/node-ports.ts'
import { PeerPort } from '../../../../cluster/nats/managed/peer-port.ts'
import { NatsSupervisor } from '../../../../cluster/nats/managed/supervisor.ts'
import type { ManagedServers } from '../../../../cluster/nats/options.ts'
import { nodeOf, type ClusterNode, type ClusterTable } from '../../../../protocols/bus/cluster-table.ts'
import { currentNodes } from '../../../../protocols/http/node-states.ts'
import type { ClusterBackend } from '../../../web/api/prometheus/cluster-routes.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { MetricFamily } from '../../../core/base/metrics.ts'
import type { Loaded } from '../../../config/loaded.ts'
import { withOwnMachine } from '../../../config/own-machine.ts'
import type { Address } from '../../../core/model/net/address.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { makeDurableDirectory, type DiskLock, type Disk } from '../../../core/ports/disk.ts'
import type { Http } from '../../../core/ports/http.ts'
import type { Random } from '../../../core/ports/random.ts'
import { buildInfo } from '../../prometheus/build-info.ts'
import { natsMemoryBytes, type Settings } from '../../prometheus/settings.ts'
import { nodeNamed } from '../cluster-backend.ts'
import type { MemberStorage } from '../member-storage.ts'
import type { ChangeActions } from './change-sharing.ts'
import { ConfigSharing } from './config-sharing.ts'
import { nodeOptionsOf } from './node-options.ts'
import { NodeSecrets } from './node-secrets.ts'
import { withSelfMonitoring } from './self-monitoring.ts'

type Ports = Readonly<{ clock: Clock; random: Random; disk: Disk; logger: Logger }>

type Parts = Readonly<{
  settings: Settings
  name: string
  /** Agrees with the other nodes on which of them run NATS. */
  generations: Generations
  secrets: NodeSecrets
  server: NatsSupervisor
  servers: ClientServers
  client: MemberClient
  /** The listener for direct requests of other nodes. */
  port: PeerPort
  sharing: ConfigSharing
  lock: DiskLock
}>

/** With these defaults, a small hive has all series on every node, which costs least. */
const defaultShards = 1
const defaultReplicas = 3
const conflictStatus = 409

export class ManagedNode {
  readonly name: string
  /** Whether this node may found a new hive. */
  readonly mayFound: boolean
  /** The numbers of shards and of replicas (`copies`) if this node founds a hive. */
  readonly layout: Readonly<{ shards: number; copies: number }>
  /** Tells the NATS client which servers to connect to, and when they change. */
  readonly servers: ManagedServers
  /** For requests to other nodes. */
  readonly http: Http
  readonly #parts: Parts
  /** Null until `attach`. */
  #membership: NodeMembership | null = null
  /** Null until `extend`. */
  #backend: ClusterBackend | null = null

  private constructor(parts: Parts) {
    const { settings, generations, client } = parts
    const { flags, given: givenFlags } = settings
    this.#parts = parts
    this.name = parts.name
    this.mayFound = generations.isFounder
    this.layout = {
      shards: givenFlags.has('cluster.shards') ? flags['cluster.shards'] : defaultShards,
      copies: givenFlags.has('cluster.replicas') ? flags['cluster.replicas'] : defaultReplicas,
    }
    this.servers = parts.servers
    // Adds a header with this node's lineage to each request
    this.http = withLineage(client.http, generations)
    parts.secrets.start(() => this.#members)
  }

  /** An existing member starts even if its ports or NATS are unusable. For a new node, such a problem is thrown. */
  static async open(settings: Settings, ports: Ports): Promise<ManagedNode> {
    const { flags, dataDirectory } = settings
    const { disk, logger } = ports
    const node = nodeOptionsOf(flags)
    const seeds = parseSeeds(flags['cluster.join'])
    const loaded = NodeSecrets.readFirst(settings, ports)

    // This lock keeps a second process from starting a NATS server in the directory. The storage's lock comes too late
    const directory = `${dataDirectory}/cluster`
    makeDurableDirectory(disk, directory)
    const lock = disk.lock(`${directory}/lock`)

    const client = new MemberClient(loaded)
    const secrets = new NodeSecrets(loaded, { ...ports, file: flags['cluster.secret-file'], directory, client })
    const port = new PeerPort(node.listen, secrets.peerCredentials())
    const sharing = new ConfigSharing({ settings, client, port, clock: ports.clock, logger })
    const server = new NatsSupervisor({
      ...ports,
      secrets: loaded,
      directory: `${directory}/nats`,
      listen: node.listen,
      memoryBytes: natsMemoryBytes(flags),
      logger: logger.child({ child: 'nats-server' }),
    })

    const generations = await Generations.open({
      ...ports,
      node,
      seeds,
      hiveName: flags['cluster.hive'],
      mayFound: flags['cluster.init'],
      release: buildInfo.version,
      skewMsMax: toleranceMs,
      dataDirectory,
      storedMember: storedMember(dataDirectory, disk, logger),
      client,
      listener: port,
      network: localNetwork,
      server,
      files: sharing,
      secrets: secrets.watch,
    })

    const servers = new ClientServers(generations, loaded, {
      logger,
      countMessagesBy: (count) => server.countMessagesBy(count),
    })
    return new ManagedNode({
      settings,
      name: node.name,
      generations,
      secrets,
      server,
      servers,
      client,
      port,
      sharing,
      lock,
    })
  }

  /** The URL of the peer port. */
  get address(): string {
    return this.#parts.generations.address
  }

  /** To be called when the node has become a member. */
  attach(membership: NodeMembership, storage: MemberStorage): void {
    const { generations, secrets, port } = this.#parts
    this.#membership = membership
    secrets.watch.ownNumber = membership.number

    const routePrefix = '/'
    const { serve } = storage.endpoint(routePrefix)
    port.servePeer = (request, response) => {
      // If `drain --dead` was used during a partition, the two sides have continued as separate hives. They then have
      // different lineages, and must not exchange data
      if (hasOwnLineage(request.headers, generations)) serve(request, response)
      else response.writeHead(conflictStatus).end()
    }

    // Settled means that all replicas are on their intended nodes
    const isHiveSettled = (): boolean => this.#backend?.status().settled === true
    generations.attach(hiveMember({ membership, storage, isHiveSettled }))
  }

  /** Adds the state of NATS and `drain --dead` to the API of the hive. */
  extend(backend: ClusterBackend): ClusterBackend {
    const { generations, secrets } = this.#parts
    this.#backend = {
      ...backend,
      status: () => secrets.extendStatus(generations.extendStatus(backend.status())),
      whyNotAvailable: () => {
        const lockout = this.#lockout
        return lockout === null ? backend.whyNotAvailable() : `this node ${lockoutText(lockout)}`
      },
      async okToStop(node) {
        const check = await backend.okToStop(node)
        // While the set of NATS servers is being changed, `progress` describes that, and no node may be stopped
        const { progress } = generations
        if (progress === null) return check
        return { ...check, ok: false, reasons: [...check.reasons, progress] }
      },
      drainDead: async (names) => {
        // The others only seem dead, and giving them up would split the hive
        const lockout = this.#lockout
        if (lockout !== null) throw new PromhiveError('BAD_REQUEST', `cannot drain: this node ${lockoutText(lockout)}`)
        const numbers = names.map((name) => nodeNamed(backend.status().nodes, name).number)
        return generations.drainDead(numbers)
      },
    }
    return this.#backend
  }

  /** Loads the secret file again. Rejects if it is invalid, or if it would cut this node off from another member. */
  reloadSecrets(): Promise<void> {
    const { generations, secrets, server, servers, port, client } = this.#parts
    return secrets.reload({
      members: () => this.#members,
      greetAll: () => generations.greetAll(),
      useOnServer: (loaded) => server.useSecrets(loaded),
      useOnNode(loaded) {
        servers.useSecrets(loaded)
        port.useCredentials(secrets.peerCredentials())
        client.useSecrets(loaded)
      },
    })
  }

  isLockedOutByMajority(table: ClusterTable): boolean {
    return this.#parts.secrets.watch.lockout(currentNodes(table))?.mayWait === true
  }

  /** The secrets that sign the cookies of sessions: the first signs, and all are accepted. */
  sessionSecrets(): string[] {
    return this.#parts.secrets.sessionSecrets(this.#membership!.table.secret)
  }

  get #members(): ClusterNode[] {
    return this.#membership === null ? [] : currentNodes(this.#membership.table)
  }

  get #lockout(): Lockout | null {
    return this.#parts.secrets.watch.lockout(this.#members)
  }

  metrics(): MetricFamily[] {
    return this.#parts.generations.metrics()
  }

  /** To be called with each loaded configuration. Returns it as it applies to this machine. */
  adapt(loaded: Loaded): Loaded {
    const { settings, sharing } = this.#parts
    const { table, number } = this.#membership!
    sharing.loadedFiles = [...loaded.checksums.keys()]
    sharing.membership = this.#membership

    const name = nodeOf(table, number)?.name ?? this.name
    // All nodes share the jobs with which a node watches its own machine. This puts this machine's name into them
    const adapted = withOwnMachine(loaded, name)
    return settings.flags['cluster.self-monitoring'] ? withSelfMonitoring(adapted, name, settings) : adapted
  }

  /** Sets the source of the Alertmanager's applied configuration file, which nodes compare. */
  compareRoutes(appliedRoutes: () => Uint8Array | null): void {
    this.#parts.sharing.appliedRoutes = appliedRoutes
  }

  /** Begins to apply what commands have changed on other nodes. */
  takeChanges(actions: ChangeActions): void {
    this.#parts.sharing.changes.actions = actions
  }

  /** Takes the changes of users that this node has missed, so that it refuses no new sender once it is ready. */
  async catchUpWithChanges(): Promise<void> {
    const { generations, sharing } = this.#parts
    // The next poll reports a refusal
    await Promise.allSettled([generations.pollChanges()])
    sharing.changes.hasStarted = true
  }

  /** Begins to tell joining machines the status of the hive, and the addresses that they must be able to reach. */
  ready(sources: EndpointSources): void {
    const { secrets, port } = this.#parts
    secrets.noteReady()
    port.useCredentials(secrets.peerCredentials())

    port.handle('status', () => this.#backend!.status())
    port.handle('endpoints', () => hiveEndpoints(sources))
  }

  async close(): Promise<void> {
    const { generations, secrets, client, lock } = this.#parts
    secrets.stop()
    await generations.close()
    await client.close()
    lock.release()
  }
}

/** The seeds are the members that a new node contacts to join. */
function parseSeeds(list: string): Address[] {
  const seeds = list.split(',').filter((seed) => seed !== '')
  return seeds.map((seed) => parsePeerAddress(seed, '--cluster.join'))
}
