// One node's part in the protocol by which a hive runs its own NATS servers. It starts before the node becomes a
// member, because membership needs NATS. docs/internals/managed-nats.md explains the protocol.
//
//   generation   the set of nodes that run a NATS server
//   roster       the current generation and the addresses of all nodes
//   takeover     a generation that one node has chosen alone, because NATS had lost its quorum
//   greeting     a direct request by which two nodes exchange their rosters, also while NATS is down
//   preparation  a node's progress towards an announced generation, during which it keeps new records on its own disk
//
//   greetings.ts       another node has a newer generation ─┐              ┌─▶ this node's NATS server
//   server-changes.ts  a node has joined or is draining ────┼─▶ roster.ts ─┤
//   takeover.ts        `drain --dead` without a quorum ─────┘              └─▶ this node's NATS client
import { encodeTable, nodeOf } from '../../protocols/bus/cluster-table.ts'
import type { Greeting, Introduction } from '../../protocols/bus/member-messages.ts'
import { runsNats, type Generation } from '../../protocols/bus/nats-generation.ts'
import type { ClusterStatus } from '../../protocols/http/cluster-responses.ts'
import { currentNodes, hasLeft } from '../../protocols/http/node-states.ts'
import { assert } from '../../src/core/base/assert.ts'
import { utf8Text } from '../../src/core/base/bytes.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { MetricFamily } from '../../src/core/base/metrics.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Address } from '../../src/core/model/net/address.ts'
import { every, within } from '../../src/core/ports/clock.ts'
import { clientAddress, locally, peerUrl } from './addresses.ts'
import { Chores } from './chores.ts'
import { firstRoster, type Start, type StartDependencies } from './first-roster.ts'
import { Greetings } from './greetings.ts'
import type { HiveMember, PeerListener, ServerPlan, SharedFiles } from './ports.ts'
import { contactsIn, Roster } from './roster.ts'
import type { SecretWatch } from './secret-watch.ts'
import { ServerChanges } from './server-changes.ts'
import { managedMetrics, managedStatus, type StatusDependencies } from './status.ts'
import { drainDead } from './takeover.ts'
import { oldStorageKeptMs, pollEveryMs, quietGreetingEveryMs, serverWaitMs, shareEveryMs } from './timers.ts'

export type GenerationsDependencies = StartDependencies &
  Readonly<{ listener: PeerListener; files: SharedFiles; secrets?: SecretWatch }>

export class Generations {
  /** Whether this node has founded a hive at this start. */
  readonly isFounder: boolean
  readonly #deps: GenerationsDependencies
  readonly #roster: Roster
  readonly #greetings: Greetings
  /** Runs repeated tasks. Their failures are logged and shown in the status, and not thrown. */
  readonly #chores: Chores
  readonly #changeHandlers: (() => void)[] = []
  /** Null until the node has become a member. */
  #membership: Readonly<{ member: HiveMember; changes: ServerChanges }> | null = null
  #stopPolling = (): void => {}
  /** The digest of the Alertmanager's file in the last round of greetings. */
  #greetedRoutesDigest = ''

  // When the slower tasks are next due, by the monotonic clock
  #greetingDueMs = 0
  #sharingDueMs = 0
  #cleanupDueMs: number

  private constructor({ role, state }: Start, deps: GenerationsDependencies) {
    this.isFounder = role === 'founder'
    this.#deps = deps
    this.#roster = new Roster(state, deps.node, deps.network)
    this.#greetings = new Greetings({ ...deps, roster: this.#roster, ownGreeting: () => this.#ownGreeting() })
    this.#chores = new Chores(deps.logger)
    this.#cleanupDueMs = deps.clock.monotonicMs() + oldStorageKeptMs
  }

  /** An existing member starts even if its ports or NATS are unusable. For a new node, such a problem is thrown. */
  static async open(deps: GenerationsDependencies): Promise<Generations> {
    const start = await firstRoster(deps)
    const generations = new Generations(start, deps)
    await generations.#start(start.role)
    return generations
  }

  get current(): Generation {
    return this.#roster.generation
  }

  /** The URL of this node's peer port, at which it takes the direct requests of other nodes. */
  get address(): string {
    return peerUrl(this.#roster.ownContact)
  }

  /** Where the NATS client connects. The node's own server is first, because it survives the loss of other machines. */
  get serverAddresses(): Address[] {
    const hasLocalServer = runsNats(this.current, this.#roster.ownContact.node)
    const localServers = hasLocalServer ? [locally(this.#deps.node.listen)] : []
    return [...localServers, ...this.#otherServers].map(clientAddress)
  }

  /** Whether the servers are about to be replaced, so that their logs must not grow. */
  get isRetiring(): boolean {
    return this.#membership !== null && this.#membership.changes.preparation !== null
  }

  /** Describes a change of the servers that is due or in progress; null if there is none. */
  get progress(): string | null {
    return this.#memberParts.changes.progress
  }

  /** Calls the handler whenever `current` or `serverAddresses` may have changed. */
  onChange(handler: () => void): void {
    this.#changeHandlers.push(handler)
  }

  /** To be called when the node has become a member. From then on, it admits others and takes part in changes. */
  attach(member: HiveMember): void {
    const { listener, network } = this.#deps
    const roster = this.#roster
    const changes = new ServerChanges({ ...this.#deps, member, roster, greetings: this.#greetings })
    this.#membership = { member, changes }

    roster.setNumber(member.number)
    roster.merge(contactsIn(member.table()))
    member.onTableChange(() => roster.merge(contactsIn(member.table())))

    // A joining node asks which of its ports this node cannot reach
    listener.handle('probe', (address) => network.closedPorts(address))
    listener.handle('introduce', ({ dialed }, from) => {
      // `dialed` is the host under which the sender has reached this node, which may not know its own address yet
      roster.noteOwnHost(dialed)
      return this.#introduction(member, from)
    })
    this.#runPeriodicTasks()
  }

  /** Exchanges greetings with all nodes now, even if a round is already running. */
  greetAll(): Promise<void> {
    return this.#greetings.exchange(this.#roster.otherContacts.filter(({ node }) => this.#shouldGreet(node)))
  }

  drainDead(dead: readonly NodeId[]): Promise<void> {
    return drainDead(dead, { ...this.#deps, ...this.#memberParts })
  }

  /** Adds the state of NATS to the status of the hive. */
  extendStatus(status: ClusterStatus): ClusterStatus {
    return managedStatus(status, this.#memberParts)
  }

  metrics(): MetricFamily[] {
    return managedMetrics(this.#memberParts)
  }

  async close(): Promise<void> {
    this.#stopPolling()
    this.#roster.onChange = () => {}
    this.#deps.listener.close()
    await this.#deps.server.close()
  }

  get #memberParts(): StatusDependencies {
    assert(this.#membership !== null, 'the node is not a member yet')
    const { secrets } = this.#deps
    return { ...this.#membership, roster: this.#roster, greetings: this.#greetings, chores: this.#chores, secrets }
  }

  get #hasWorkingNats(): boolean {
    return this.#membership?.member.hasWorkingNats() === true
  }

  async #start(role: Start['role']): Promise<void> {
    const { server, disk, dataDirectory, clock } = this.#deps
    if (role !== 'member') this.#roster.save(disk, dataDirectory)
    await this.#openPeerPort()
    // The hive may have changed its servers while this node was down
    await this.#greet()
    // Fetch the target files before joining, or this node would be assigned targets that it does not know
    await this.#shareFiles()

    this.#roster.onChange = () => void this.#applyRoster()
    const serverStart = this.#applyRoster()
    // A returning member can work without NATS, so it waits only briefly
    if (role === 'member') await within(clock, serverWaitMs, serverStart)
    else await serverStart

    if (role === 'founder' && server.problem !== null)
      throw new PromhiveError('UNAVAILABLE', `cannot found a hive: ${server.problem}`)

    this.#stopPolling = every(clock, pollEveryMs, () => this.#runPeriodicTasks())
  }

  #runPeriodicTasks(): void {
    const nowMs = this.#deps.clock.monotonicMs()
    // The hive is steady if NATS works, and no change of its servers is due
    const isSteady = this.#hasWorkingNats && this.progress === null

    // These two only have work to do if an earlier attempt has failed
    void this.#openPeerPort()
    void this.#saveRoster()

    // A reload is announced at once, because the operator watches the status to see it
    const hasReloaded = this.#deps.files.digests.routesDigest !== this.#greetedRoutesDigest
    if (!isSteady || hasReloaded || nowMs >= this.#greetingDueMs) void this.#greet()
    if (nowMs >= this.#sharingDueMs) void this.#shareFiles()

    void this.#chores.run('change the NATS servers', () => this.#membership?.changes.poll())
    void this.#chores.run('remove the storage of former NATS servers', () => this.#removeOldStorage(isSteady))
  }

  #openPeerPort(): Promise<void> {
    return this.#chores.run('open the peer port', () => this.#deps.listener.listen())
  }

  #saveRoster(): Promise<void> {
    const { disk, dataDirectory } = this.#deps
    return this.#chores.run('save the addresses of the hive', () => this.#roster.save(disk, dataDirectory))
  }

  /** Takes what commands have changed on the nodes that have greeted this one. */
  pollChanges(): Promise<void> {
    return this.#deps.files.pollChanges(this.#roster.otherContacts, (node) => this.#greetings.latestFrom(node))
  }

  /** Resolves when this node has the targets. */
  #shareFiles(): Promise<void> {
    const { files, clock } = this.#deps
    this.#sharingDueMs = clock.monotonicMs() + shareEveryMs
    const others = this.#roster.otherContacts
    const greetingOf = (node: NodeId) => this.#greetings.latestFrom(node)
    void this.#chores.run('take what a command has changed on another node', () => this.pollChanges())
    return this.#chores.run('share the targets of `promhive add`', () => files.poll(others, greetingOf))
  }

  #greet(): Promise<void> {
    this.#greetingDueMs = this.#deps.clock.monotonicMs() + quietGreetingEveryMs

    const contacts = this.#roster.otherContacts.filter(({ node }) => this.#shouldGreet(node))
    // Without NATS, the roster may be outdated, so the addresses of --cluster.join are tried too
    const seeds = this.#hasWorkingNats ? [] : this.#deps.seeds
    return this.#chores.run('greet the other nodes', () => {
      this.#greetedRoutesDigest = this.#deps.files.digests.routesDigest
      return this.#greetings.exchange(contacts, seeds)
    })
  }

  #shouldGreet(node: NodeId): boolean {
    const table = this.#membership?.member.table()
    const isFormerMember = table !== undefined && hasLeft(nodeOf(table, node))
    if (!isFormerMember) return true

    // A node that the last takeover gave up may be alive behind a partition, and have made a takeover of its own
    const lastTakeover = this.current.takeovers.at(-1)
    return lastTakeover !== undefined && lastTakeover.dead.includes(node)
  }

  /** Saves the roster, and makes the NATS client and this node's server match it. */
  #applyRoster(): Promise<void> {
    void this.#saveRoster()
    for (const handler of this.#changeHandlers) handler()
    return this.#deps.server.follow(this.#serverPlan())
  }

  get #otherServers(): Address[] {
    const { otherContacts, generation } = this.#roster
    return otherContacts.filter(({ node }) => runsNats(generation, node)).map(({ host, port }) => ({ host, port }))
  }

  /** How to run this node's NATS server; null if it should run none. */
  #serverPlan(): ServerPlan | null {
    const { generation, ownContact } = this.#roster
    const server = generation.servers.find(({ node }) => node === ownContact.node)
    if (server === undefined) return null

    const isOnlyServer = generation.servers.length === 1
    const ownAddress = { host: ownContact.host, port: ownContact.port }
    const cluster = isOnlyServer ? null : { own: ownAddress, others: this.#otherServers }
    return { generationId: generation.id, name: server.name, cluster }
  }

  #ownGreeting(): Greeting {
    const { secrets } = this.#deps
    const { ownContact, generation, allContacts } = this.#roster
    return {
      node: ownContact.node,
      generation,
      contacts: allContacts,
      preparation: this.#membership?.changes.preparation ?? null,
      problem: this.#deps.server.problem ?? '',
      ...this.#deps.files.digests,
      ...(secrets !== undefined && { secret: secrets.ownReport }),
    }
  }

  /**
   * Describes the hive to a node that wants to join or take over.
   * @param seenAs the IP address from which that node's request came.
   */
  async #introduction(member: HiveMember, seenAs: string): Promise<Introduction> {
    const { hiveName, release, clock } = this.#deps
    // Reading the table also tests whether NATS has a quorum
    const [refresh] = await Promise.allSettled([member.refreshTable()])
    const table = member.table()
    const nodeNumbers = currentNodes(table).map(({ number }) => number)

    return {
      greeting: this.#ownGreeting(),
      table: utf8Text(encodeTable(table)),
      hasQuorum: refresh.status === 'fulfilled' && !member.isPartitioned(),
      alive: nodeNumbers.filter((number) => member.isAlive(number)),
      hiveName,
      release,
      nowMs: clock.nowMs(),
      usedBytes: member.usedBytes(),
      seenAs,
    }
  }

  /** Removes the NATS data of earlier generations, once the hive has no replicas left to move or repair. */
  #removeOldStorage(isSteady: boolean): void {
    const { server, clock } = this.#deps
    const nowMs = clock.monotonicMs()
    // Every disturbance restarts the wait
    if (!isSteady) this.#cleanupDueMs = nowMs + oldStorageKeptMs
    if (nowMs < this.#cleanupDueMs) return

    this.#cleanupDueMs = nowMs + oldStorageKeptMs
    if (this.#membership?.member.isHiveSettled() === true) server.removeOtherStorage(this.current.id)
  }
}
