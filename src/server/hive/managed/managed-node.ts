// The parts that a node has if its hive manages NATS: the peer port, the roster, and possibly a NATS server. They start
// before the node becomes a member, and end after it. Only loaded with --cluster.secret-file.
//
//   peer port    the listener for direct requests of other nodes, which work without NATS
//   generation   the set of nodes that run a NATS server
//   roster       the current generation and the addresses of all nodes
//   greeting     the message by which nodes exchange their rosters
//   takeover     a generation that `drain --dead` has forced without a quorum
//   seeds        the addresses of --cluster.join
//   role         how this node starts: as the founder of a hive, as a joiner, or as a member from an earlier run
//
// See docs/internals/managed-nats.md.
import type { NodeMembership } from '../../../../actors/membership/node-membership.ts'
import { clientTls, natsCredentials } from '../../../../cluster/nats/managed/certificates.ts'
import { clientAddress, closedPorts, parsePeerAddress } from '../../../../cluster/nats/managed/node-ports.ts'
import { readSecret, writeNewSecret } from '../../../../cluster/nats/managed/secret.ts'
import type { ServerPlan } from '../../../../cluster/nats/managed/server-files.ts'
import { locally, NatsSupervisor } from '../../../../cluster/nats/managed/supervisor.ts'
import type { ManagedServers } from '../../../../cluster/nats/options.ts'
import { usedBytes } from '../../../../cluster/placement/disk-space.ts'
import { encodeTable, nodeOf } from '../../../../protocols/bus/cluster-table.ts'
import {
  lineageHeader,
  type Contact,
  type Greeting,
  type Introduction,
} from '../../../../protocols/bus/member-messages.ts'
import { lineageOf, runsNats } from '../../../../protocols/bus/nats-generation.ts'
import { currentNodes, hasLeft } from '../../../../protocols/http/node-states.ts'
import type { ClusterBackend } from '../../../api/prometheus/cluster-routes.ts'
import { utf8Text } from '../../../base/bytes.ts'
import { PromhiveError } from '../../../base/errors.ts'
import type { MetricFamily } from '../../../base/metrics.ts'
import type { Loaded } from '../../../config/loaded.ts'
import { printAddress, type Address } from '../../../model/net/address.ts'
import { every } from '../../../ports/clock.ts'
import { makeDurableDirectory, type DiskLock } from '../../../ports/disk.ts'
import type { Http } from '../../../ports/http.ts'
import { buildInfo } from '../../prometheus/build-info.ts'
import { natsMemoryBytes, type Settings } from '../../prometheus/settings.ts'
import type { MemberStorage } from '../member-storage.ts'
import type { ReceiverCheck } from '../receiver-check.ts'
import { Chores } from './chores.ts'
import { ConfigSharing } from './config-sharing.ts'
import { firstRoster, type Start, type StartDependencies } from './first-roster.ts'
import { Greetings } from './greetings.ts'
import { managedBackend, managedMetrics, type StatusDependencies } from './managed-backend.ts'
import { MemberClient, peerUrl } from './member-client.ts'
import { nodeOptionsOf } from './node-options.ts'
import { withOwnMachine } from './own-machine.ts'
import { withSelfMonitoring } from './self-monitoring.ts'
import { PeerPort } from './peer-port.ts'
import { contactsIn, Roster } from './roster.ts'
import { scrapedEndpoints, type ScrapedTarget } from './scraped-endpoints.ts'
import { ServerChanges } from './server-changes.ts'

type Dependencies = StartDependencies & Readonly<{ secret: string; lock: DiskLock }>
type Member = Readonly<{ membership: NodeMembership; storage: MemberStorage; changes: ServerChanges }>

const pollEveryMs = 1_000
/** While nothing changes, nodes greet each other only this often. */
const quietGreetingMs = 10_000
const shareEveryMs = 5_000
/** How long the start of a member waits for its own server. */
const serverWaitMs = 2_000
/** The storage of earlier generations is removed when the hive has been settled for this long. */
const settledMsMin = 60_000

export class ManagedNode {
  readonly name: string
  /** Whether this node may found a new hive. */
  readonly mayFound: boolean
  /** For a new hive. With the defaults, a small hive has all series on every node, which costs least. */
  readonly layout: Readonly<{ shards: number; copies: number }>
  /** Tells the NATS client which servers to connect to, and when they change. */
  readonly servers: ManagedServers
  /** For requests to other nodes. */
  readonly http: Http
  readonly #deps: Dependencies
  readonly #roster: Roster
  readonly #port: PeerPort
  readonly #greetings: Greetings
  /** Runs this node's NATS server as a child process. */
  readonly #supervisor: NatsSupervisor
  /** Fetches the target files of `promhive add` from other nodes. */
  readonly #sharing: ConfigSharing
  /** Runs repeated tasks. Their failures are logged and shown in the status, and not thrown. */
  readonly #chores: Chores
  /** Null until `attach`. */
  #member: Member | null = null
  /** Null until `extend`. */
  #backend: ClusterBackend | null = null
  /** Caches the TLS credentials for the current generation. */
  #endpoint: ReturnType<ManagedServers['current']> | null = null
  #onServersChanged = (): void => {}
  #messagesFrom: (server: string) => number = () => 0
  #stopPolling = (): void => {}
  #greetedMs = -Infinity
  #sharedMs = -Infinity
  /** The start of the wait for `settledMsMin`. Like the two times above, it is on the monotonic clock. */
  #cleanupWaitStartMs: number

  private constructor({ role, state }: Start, deps: Dependencies) {
    const { settings, node, client, directory, clock, logger } = deps
    const { flags, given } = settings
    this.#deps = deps
    this.name = node.name
    this.mayFound = role === 'founder'
    this.layout = {
      shards: given.has('cluster.shards') ? flags['cluster.shards'] : 1,
      copies: given.has('cluster.replicas') ? flags['cluster.replicas'] : 3,
    }

    this.#cleanupWaitStartMs = clock.monotonicMs()
    this.#chores = new Chores(logger)
    this.#roster = new Roster(state, node.listen.port, node.advertised)
    this.#port = new PeerPort(node.listen, client.credentials)
    this.#greetings = new Greetings({ ...deps, roster: this.#roster, port: this.#port, own: () => this.#greeting() })
    this.#sharing = new ConfigSharing({ ...deps, roster: this.#roster, port: this.#port, greetings: this.#greetings })
    this.#supervisor = new NatsSupervisor({
      ...deps,
      directory: `${directory}/nats`,
      listen: node.listen,
      memoryBytes: natsMemoryBytes(flags),
      messagesFrom: (server) => this.#messagesFrom(server),
      logger: logger.child({ child: 'nats-server' }),
    })

    this.http = client.forPeers(() => lineageOf(this.#roster.generation))
    this.servers = {
      current: () => this.#currentServers(),
      // True while the hive prepares to move to other servers
      isRetiring: () => this.#member !== null && this.#member.changes.preparation !== null,
      onChange: (handler) => void (this.#onServersChanged = handler),
      countMessagesBy: (count) => void (this.#messagesFrom = count),
    }
  }

  /** An existing member starts even if its ports or NATS are unusable. For a new node, such a problem is thrown. */
  static async open(
    settings: Settings,
    ports: Pick<Dependencies, 'clock' | 'random' | 'disk' | 'logger'>,
  ): Promise<ManagedNode> {
    const { flags, dataDirectory } = settings
    const { disk, logger } = ports
    const node = nodeOptionsOf(flags)
    const seeds = flags['cluster.join']
      .split(',')
      .flatMap((seed) => (seed === '' ? [] : parsePeerAddress(seed, '--cluster.join')))

    const file = flags['cluster.secret-file']
    if (flags['cluster.init'] && !disk.exists(file) && !disk.exists(`${dataDirectory}/promhive/member.json`)) {
      writeNewSecret(file)
      logger.info({ file }, 'Wrote a new secret. Other nodes need a copy of this file to join')
    }
    const secret = readSecret(file)

    // The storage takes its own lock too late to keep a second NATS server off this directory
    const directory = `${dataDirectory}/cluster`
    makeDurableDirectory(disk, directory)
    const deps = {
      ...ports,
      settings,
      node,
      seeds,
      secret,
      directory,
      lock: disk.lock(`${directory}/lock`),
      client: new MemberClient(secret),
    }

    const start = await firstRoster(deps)
    const managed = new ManagedNode(start, deps)
    await managed.#start(start.role)
    return managed
  }

  /** The URL of the peer port. */
  get address(): string {
    return peerUrl(this.#roster.own)
  }

  /** To be called when the node has become a member. */
  attach(membership: NodeMembership, storage: MemberStorage): void {
    const roster = this.#roster
    const changes = new ServerChanges({ ...this.#deps, membership, storage, roster, greetings: this.#greetings })
    this.#member = { membership, storage, changes }
    roster.setNumber(membership.number)
    roster.merge(contactsIn(membership.table))
    membership.onChange(() => roster.merge(contactsIn(membership.table)))

    const { serve } = storage.endpoint('/')
    this.#port.servePeer = (request, response) => {
      // The lineage names the last takeover. Two sides of a split hive differ in it, and must not mix their tables
      if (request.headers[lineageHeader] === lineageOf(roster.generation)) serve(request, response)
      else response.writeHead(409).end()
    }
    // Another node asks which of its ports cannot be reached from here
    this.#port.handle('probe', closedPorts)
    this.#port.handle('introduce', ({ dialed }, from) => {
      // `dialed` is the host at which the caller has reached this node
      roster.noteOwnHost(dialed)
      return this.#introduction(membership, from)
    })
    this.#poll()
  }

  /** Adds the state of NATS and `drain --dead` to the API of the hive. */
  extend(backend: ClusterBackend): ClusterBackend {
    this.#backend = managedBackend(backend, this.#statusDependencies)
    return this.#backend
  }

  metrics(): MetricFamily[] {
    return managedMetrics(this.#statusDependencies)
  }

  /** To be called with each loaded configuration. Returns it as it applies to this machine. */
  adapt(loaded: Loaded): Loaded {
    const { table, number } = this.#member!.membership
    this.#sharing.loadedFiles = [...loaded.checksums.keys()]

    const { settings } = this.#deps
    const name = nodeOf(table, number)?.name ?? this.name
    const adapted = withOwnMachine(loaded, name)
    return settings.flags['cluster.self-monitoring'] ? withSelfMonitoring(adapted, name, settings) : adapted
  }

  /** To be called when the server is ready. @param targets returns those of all nodes. */
  ready(targets: () => Promise<readonly ScrapedTarget[]>, receivers: Pick<ReceiverCheck, 'reachable'>): void {
    this.#port.handle('status', () => this.#backend!.status())
    this.#port.handle('endpoints', async () => {
      const [scraped, notified] = await Promise.all([targets(), receivers.reachable()])
      return [...scrapedEndpoints(scraped), ...notified.map((address) => ({ ...address, kind: 'receiver' as const }))]
    })
  }

  get #statusDependencies(): StatusDependencies {
    return { ...this.#member!, roster: this.#roster, greetings: this.#greetings, chores: this.#chores }
  }

  async close(): Promise<void> {
    this.#stopPolling()
    this.#roster.onChange = () => {}
    this.#port.close()
    await this.#supervisor.close()
    await this.#deps.client.close()
    this.#deps.lock.release()
  }

  async #start(role: Start['role']): Promise<void> {
    const { disk, directory, clock } = this.#deps
    if (role !== 'member') this.#roster.save(disk, directory)
    await this.#listen()
    // The hive may have changed its servers while this node was down
    await this.#greet()
    // Fetch the target files before joining, or this node would be assigned targets that it does not know
    await this.#share()

    this.#roster.onChange = () => void this.#followRoster()
    const following = this.#followRoster()
    await (role === 'member' ? Promise.race([following, clock.sleep(serverWaitMs)]) : following)
    if (role === 'founder' && this.#supervisor.problem !== '')
      throw new PromhiveError('UNAVAILABLE', `cannot found a hive: ${this.#supervisor.problem}`)

    this.#stopPolling = every(clock, pollEveryMs, () => this.#poll())
  }

  #poll(): void {
    void this.#listen()
    void this.#saveRoster()
    // Quiet means that NATS works, and that no change of its servers is due or in progress
    const isQuiet = this.#isConnected && this.#member?.changes.progress === null
    if (!isQuiet || this.#deps.clock.monotonicMs() - this.#greetedMs >= quietGreetingMs) void this.#greet()
    if (this.#deps.clock.monotonicMs() - this.#sharedMs >= shareEveryMs) void this.#share()

    void this.#chores.run('change the NATS servers', () => this.#member?.changes.poll())
    void this.#chores.run('remove the storage of former NATS servers', () => this.#removeOldStorage(isQuiet))
  }

  #listen(): Promise<void> {
    return this.#chores.run('open the peer port', () => this.#port.listen())
  }

  #saveRoster(): Promise<void> {
    return this.#chores.run('save the addresses of the hive', () =>
      this.#roster.save(this.#deps.disk, this.#deps.directory),
    )
  }

  #share(): Promise<void> {
    this.#sharedMs = this.#deps.clock.monotonicMs()
    return this.#chores.run('share the targets of `promhive add`', () => this.#sharing.poll())
  }

  #greet(): Promise<void> {
    const { others, generation } = this.#roster
    const table = this.#member?.membership.table
    // Nodes that have left are not greeted, unless the last takeover gave them up. Those may be alive behind a
    // partition and have made a takeover of their own, which a greeting would reveal
    const isWanted = ({ node }: Contact): boolean =>
      table === undefined || !hasLeft(nodeOf(table, node)) || generation.takeovers.at(-1)?.dead.includes(node) === true

    this.#greetedMs = this.#deps.clock.monotonicMs()
    const seeds = this.#isConnected ? [] : this.#deps.seeds
    return this.#chores.run('greet the other nodes', () => this.#greetings.exchange(others.filter(isWanted), seeds))
  }

  /** Saves the roster, and makes the NATS client and this node's server match it. */
  #followRoster(): Promise<void> {
    void this.#saveRoster()
    this.#onServersChanged()
    return this.#supervisor.follow(this.#serverPlan())
  }

  get #otherServers(): Address[] {
    const { others, generation } = this.#roster
    return others.filter(({ node }) => runsNats(generation, node)).map(({ host, port }) => ({ host, port }))
  }

  /** How to run this node's NATS server; null if it should run none. */
  #serverPlan(): ServerPlan | null {
    const { generation, own } = this.#roster
    const server = generation.servers.find(({ node }) => node === own.node)
    if (server === undefined) return null

    const cluster =
      generation.servers.length === 1 ? null : { own: { host: own.host, port: own.port }, others: this.#otherServers }
    return { generationId: generation.id, name: server.name, cluster }
  }

  #currentServers(): ReturnType<ManagedServers['current']> {
    const { node, secret, logger } = this.#deps
    const { generation, own } = this.#roster
    // A connection to the node's own server survives the loss of any other machine
    const hosts = [...(runsNats(generation, own.node) ? [locally(node.listen)] : []), ...this.#otherServers]
    const addresses = hosts.map((host) => printAddress(clientAddress(host)))
    if (this.#endpoint?.id === generation.id) return { ...this.#endpoint, addresses }

    const servers = generation.servers.map(({ name }) => name).join(', ')
    logger.info({ generation: generation.number, servers }, 'Using the NATS servers of the hive')
    this.#endpoint = { id: generation.id, addresses, tls: clientTls(natsCredentials(secret, generation.id)) }
    return this.#endpoint
  }

  get #isConnected(): boolean {
    return this.#member?.membership.isApart === false
  }

  #greeting(): Greeting {
    const { own, generation, all } = this.#roster
    const preparation = this.#member?.changes.preparation ?? null
    return {
      node: own.node,
      generation,
      contacts: all,
      preparation,
      problem: this.#supervisor.problem,
      ...this.#sharing.digests,
    }
  }

  /**
   * Describes the hive to a node that wants to join or take over.
   * @param seenAs the IP address from which that node's request came.
   */
  async #introduction(membership: NodeMembership, seenAs: string): Promise<Introduction> {
    const [read] = await Promise.allSettled([membership.refresh()])
    const { table, number } = membership
    const report = membership.diskOf(number)

    return {
      greeting: this.#greeting(),
      table: utf8Text(encodeTable(table)),
      hasQuorum: read.status === 'fulfilled' && !membership.isPartitioned,
      alive: currentNodes(table).flatMap((node) => (membership.isAlive(node.number) ? node.number : [])),
      hiveName: this.#deps.settings.flags['cluster.hive'],
      release: buildInfo.version,
      nowMs: this.#deps.clock.nowMs(),
      usedBytes: report === undefined ? 0 : usedBytes(report),
      seenAs,
    }
  }

  /** Removes the NATS data of earlier generations, once the hive has no replicas left to move or repair. */
  #removeOldStorage(isQuiet: boolean): void {
    const nowMs = this.#deps.clock.monotonicMs()
    if (!isQuiet) this.#cleanupWaitStartMs = nowMs
    if (nowMs - this.#cleanupWaitStartMs < settledMsMin) return

    this.#cleanupWaitStartMs = nowMs
    if (this.#backend?.status().settled === true) this.#supervisor.removeOthers(this.#roster.generation.id)
  }
}
