// A hive in one process and in virtual time: whole nodes and Alertmanagers with simulated NATS servers, networks and
// disks, all from one seed. It runs the code of the server, and only the ports are simulated.
//
//   exporters ──scrape──▶ nodes a, b, c, … ──alerts──▶ Alertmanagers ──▶ pager
//
// Nodes are connected by NATS, and Alertmanagers by gossip. A fault may make a node found a second hive of the same
// name. When the hives meet, that node is displaced: it exits, and joins the first hive at its next start.
import { lostMs } from '../../actors/membership/timers.ts'
import { NodeMembership } from '../../actors/membership/node-membership.ts'
import { sealedDirectory, startOver } from '../storage/data-directory/sealed-blocks.ts'
import { startWorker } from '../../actors/storage-shard/worker.ts'
import { simulatedNats, type SimulatedNats } from '../../cluster/simulated/nats.ts'
import { scopeOf } from '../../protocols/bus/cluster-table.ts'
import { peerSecretHeader } from '../../protocols/bus/peer-message.ts'
import { Destinations } from '../alerting/alertmanager/receivers/destinations.ts'
import { readAlerts } from '../web/api/alertmanager/alert-routes.ts'
import { utf8Text } from '../core/base/bytes.ts'
import { Cancel } from '../core/base/cancel.ts'
import { messageOf } from '../core/base/errors.ts'
import type { Logger } from '../core/base/logger.ts'
import { MetricsRegistry } from '../core/base/metrics.ts'
import type { Rng } from '../core/base/rng.ts'
import { utc } from '../core/base/time-zone.ts'
import { promisesOnly, simulatedClock, type SimulatedClock } from '../core/ports/simulated/clock.ts'
import { quickCopy, simulatedCompute } from '../core/ports/simulated/compute.ts'
import { simulatedDisk, type SimulatedDisk } from '../core/ports/simulated/disk.ts'
import { simulatedNetwork, type SimulatedNetwork, type HostHandler } from '../core/ports/simulated/http.ts'
import { simulatedRandom } from '../core/ports/simulated/random.ts'
import { simulatedWire, type SimulatedWire } from '../core/ports/simulated/sockets.ts'
import { openAlertmanager, type AlertmanagerPorts, type OpenAlertmanager } from '../server/alertmanager/assemble.ts'
import { MemberStorage } from '../server/hive/member-storage.ts'
import type { RolePorts } from '../server/prometheus/role-parts.ts'
import { Incidents } from '../server/incidents/incidents.ts'
import { Roles } from '../server/prometheus/roles.ts'
import { openStorage, type Storage } from '../server/storage/storage.ts'
import type { StorageSettings } from '../server/storage/storage-options.ts'
import {
  alertmanagerConfiguration,
  nodeConfiguration,
  team,
  teamConfiguration,
  type NodeConfiguration,
} from './configuration.ts'
import { Machine, type Connection } from './machine.ts'
import { honest, type Mistake } from './mistakes.ts'
import { oldOffsets, oldSequences } from './old-counters.ts'
import { readSampleValues, type SampleValues } from './series-difference.ts'
import { smallWorld } from './small-storage.ts'
import { idlePorts, unused } from './idle-ports.ts'
import type { HiveWorldOptions, MachinePorts, NodeLinks } from './world-options.ts'

/** A group of targets in a response of HTTP service discovery. */
export type DiscoveredGroup = Readonly<{ targets: readonly string[]; labels?: Readonly<Record<string, string>> }>

/** A running node. `member` connects its storage to the hive, and `roles` runs its scrapes, rules and queries. */
export type HiveNode = Readonly<{
  name: string
  membership: NodeMembership
  member: MemberStorage
  storage: Storage
  roles: Roles
  alertmanager: OpenAlertmanager | null
  incidents: Incidents
  metrics: MetricsRegistry
}>
/** A running server that is not part of a hive. */
export type LoneServer = Omit<HiveNode, 'membership' | 'member'> & Readonly<{ membership: null }>
/** A machine on which a program should run, across its restarts. When the program ends, it is started again. */
type Place<T> = {
  readonly name: string
  /** Survives crashes, unlike `machine`, which each start replaces. */
  readonly disk: SimulatedDisk
  machine: Machine
  /** Null while the program is starting or down. */
  running: T | null
  /** Disconnects the program from the network. */
  end: () => void
  /** Whether the program is starting or running. */
  isWanted: boolean
}

type RemovalListener = (name: string, path: string, membership: NodeMembership) => void

const restartDelayMs = 2_000
/** A node that takes longer to shut down is killed. */
const shutdownMsMax = 10_000
const maintainEveryMs = 60_000
const startWallMs = 1_700_000_000_000
const ampleDiskBytes = 2 ** 40
const coresPerMachine = 1

function keepMaintained(storage: Storage, { clock, logger }: MachinePorts): void {
  const maintain = (): void => {
    void storage
      .maintain()
      .catch((thrown: unknown) => logger.warn({ err: messageOf(thrown) }, 'a periodic task failed'))
    clock.after(maintainEveryMs, maintain)
  }
  clock.after(maintainEveryMs, maintain)
}

export class HiveWorld {
  readonly clock: SimulatedClock = simulatedClock(startWallMs, promisesOnly())
  readonly nats: SimulatedNats
  readonly network: SimulatedNetwork
  /** The network between Alertmanagers. */
  readonly wire: SimulatedWire
  readonly log: string[] = []
  /** Nodes whose service discovery does not respond. */
  readonly unregistered = new Set<string>()
  /** By node: the addresses that its service discovery finds beside those that all nodes find. */
  readonly extraTargets = new Map<string, readonly string[]>()
  /** By node: further groups that its service discovery returns (loopback-edits.ts). */
  readonly loopbackJobs = new Map<string, readonly DiscoveredGroup[]>()
  /** By node: the retention rules that it reads at a start. */
  readonly retentionRules = new Map<string, StorageSettings['retentionRules']>()
  /** Share of calls that the pager refuses. */
  pagerFailureRate = 0
  /** Wall time at which a node of a second hive last exited, to join the first hive; −Infinity if none has. */
  displacedMs = -Infinity
  /** The samples that this node has brought. */
  secondHiveSamples: SampleValues = new Map()
  /** The last version of the configuration whose rollout has begun. */
  newestVersion = 0
  /** The version of the configuration on each machine. A new machine gets the newest. */
  readonly #versions = new Map<string, number>()
  readonly #nodes = new Map<string, Place<HiveNode | LoneServer>>()
  readonly #alertmanagers = new Map<string, Place<OpenAlertmanager>>()
  readonly #rng: Rng
  /** The number of shards with which the hive is founded. */
  readonly shards: number
  readonly #options: HiveWorldOptions
  /** A sample is refused if it is more than this much older than the newest one of its shard. */
  readonly oldestMs: number
  /** Wraps ports to plant a bug. `honest` leaves them unchanged. */
  readonly #mistake: Mistake
  /**
   * Nodes whose clone is running. They are not crashed or restarted meanwhile, because the disk of one of the two is
   * discarded.
   */
  readonly #cloned = new Set<string>()
  /** The identity of the hive that the first node has founded. */
  #firstHiveId: string | undefined
  readonly #removalListeners: RemovalListener[] = []

  constructor(rng: Rng, options: HiveWorldOptions) {
    this.#rng = rng
    this.#options = options
    this.shards = options.shards
    this.oldestMs = options.chunkRangeMs / 2
    this.#mistake = options.mistake ?? honest
    this.nats = simulatedNats(this.clock, rng.fork())
    this.network = simulatedNetwork(this.clock, rng.fork())
    this.wire = simulatedWire(this.clock, rng.fork())
  }

  /** Running nodes of the hive. */
  get nodes(): HiveNode[] {
    return this.servers.filter((node) => this.isMember(node))
  }

  /** All running nodes, including those of a second hive. */
  get servers(): HiveNode[] {
    return this.names.map((name) => this.node(name)).filter((node) => node !== null)
  }

  /** False for a node that has founded a second hive, and has not joined the first one yet. */
  isMember({ membership }: HiveNode): boolean {
    return membership.table.hive === this.#firstHiveId
  }

  /** Names of all machines for nodes, whether a node is running or not. */
  get names(): string[] {
    return [...this.#nodes.keys()]
  }

  /** Null unless a node of a hive is running on this machine. `server` also returns a server without a hive. */
  node(name: string): HiveNode | null {
    const server = this.server(name)
    return server?.membership === null ? null : server
  }

  server(name: string): HiveNode | LoneServer | null {
    return this.#nodes.get(name)?.running ?? null
  }

  machine(name: string): Machine | null {
    return (this.#nodes.get(name) ?? this.#alertmanagers.get(name))?.machine ?? null
  }

  disk(name: string): SimulatedDisk | null {
    return this.#nodes.get(name)?.disk ?? null
  }

  alertmanager(host: string): OpenAlertmanager | null {
    return this.#alertmanagers.get(host)?.running ?? null
  }

  /** Calls the listener before the storage of a node removes a file or directory. */
  beforeRemoval(listener: RemovalListener): void {
    this.#removalListeners.push(listener)
  }

  /** Adds a line to `log`, with the virtual time in seconds. */
  addToLog(text: string): void {
    this.log.push(`${(this.clock.monotonicMs() / 1000).toFixed(3).padStart(9)} ${text}`)
  }

  /** Advances the clock until the promise settles. Throws if this takes more than `limitMs`. */
  async run<T>(promise: Promise<T>, limitMs = 300_000): Promise<T> {
    let outcome: { value: T } | { thrown: unknown } | null = null
    promise.then(
      (value) => (outcome = { value }),
      (thrown: unknown) => (outcome = { thrown }),
    )
    // A function, because TypeScript does not see that the callbacks assign `outcome`
    const settled = (): typeof outcome => outcome

    const endMs = this.clock.monotonicMs() + limitMs
    for (;;) {
      await this.clock.settle()
      const done = settled()
      if (done !== null) {
        if ('thrown' in done) throw done.thrown
        return done.value
      }

      const hasRunTimer = this.clock.monotonicMs() <= endMs && (await this.clock.step())
      if (!hasRunTimer) throw new Error('the simulation hangs')
    }
  }

  /** Starts a node on this machine, and keeps it running. */
  startNode(name: string): void {
    if (this.#cloned.has(name)) return
    this.#start(this.#nodes, name, (place) =>
      this.#options.isLone === true ? this.#openLoneServer(place) : this.#openNode(place),
    )
  }

  startAlertmanager(host: string): void {
    this.#start(this.#alertmanagers, host, (place) => this.#serveAlertmanager(place))
  }

  /**
   * Shuts a node down gracefully, as a service manager does, and starts it again.
   * @param onCleanStop called between the two, if the shutdown was clean.
   * @param isWiped whether it starts with an empty disk.
   */
  async restartNode(name: string, onCleanStop: () => void, { isWiped = false } = {}): Promise<void> {
    if (!(await this.stopNode(name, onCleanStop))) return
    if (isWiped) this.replaceDisk(name, simulatedDisk(this.#rng.fork()))
    this.startNode(name)
  }

  /** Shuts a node down gracefully. Returns false if it was not running, or has crashed meanwhile. */
  async stopNode(name: string, onCleanStop: () => void = () => {}): Promise<boolean> {
    const place = this.#nodes.get(name)
    if (place === undefined || place.running === null || this.#cloned.has(name)) return false

    const { machine, running } = place
    const linesBefore = this.log.length
    // The node gets no more requests
    place.running = null
    const shutdown = running.roles
      .stop()
      .then(() => running.alertmanager?.close())
      .then(() => running.incidents.close())
      .then(() => running.storage.close())
    const hasStopped = await Promise.race([
      shutdown.then(() => true).catch(() => false),
      this.clock.sleep(shutdownMsMax).then(() => false),
    ])

    // It may have crashed and restarted meanwhile
    if (place.machine !== machine || machine.isDead) return false
    running.membership?.stop()
    // A shutdown that could not write its files does not count as clean
    const hasWriteError = this.log.slice(linesBefore).some((line) => line.includes(`${name} error cannot write`))
    if (hasStopped && !hasWriteError) onCleanStop()
    this.crash(name)
    return true
  }

  /** Gives the machine of a stopped node another disk. */
  replaceDisk(name: string, disk: SimulatedDisk): void {
    this.#nodes.set(name, { ...this.#nodes.get(name)!, disk })
  }

  /** Puts a version of the configuration on a machine, unless it has a newer one. A running node loads it. */
  reload(name: string, version: number): void {
    // A machine that has no version yet is skipped, because it gets the newest at its first start
    const currentVersion = this.#versions.get(name)
    if (currentVersion === undefined || version <= currentVersion) return

    this.#versions.set(name, version)
    const node = this.server(name)
    if (node === null) return
    this.addToLog(`---- ${name} loads version ${version}`)
    // `pass` runs the task on the machine, as soon as that is not suspended
    this.machine(name)!.pass(() => {
      const { loaded } = this.#configuration(version)
      void node.roles.apply(loaded).then(() => node.membership?.configure(`version ${version}`))
    })
  }

  #configuration(version: number): NodeConfiguration {
    const { configuration, isSending = false, work, isEmbedded } = this.#options
    if (typeof configuration === 'function') return configuration(version)
    return configuration ?? nodeConfiguration(isSending, work, version, isEmbedded)
  }

  /** Crashes a machine like a power cut: data that was not synced may be lost. */
  crash(name: string): void {
    const place = this.#nodes.get(name) ?? this.#alertmanagers.get(name)
    if (place === undefined || this.#cloned.has(name)) return
    place.isWanted = false
    this.#stop(place)
    this.wire.crash(name)
  }

  /** Takes a node's machine away for good, with its disk. */
  destroy(name: string): void {
    this.crash(name)
    this.#nodes.delete(name)
  }

  /**
   * Suspends a node, and starts a clone on a copy of its disk. The returned function resumes the original. When that
   * has exited, the clone moves to its machine.
   */
  cloneNode(name: string): () => void {
    const original = this.#nodes.get(name)
    if (original === undefined || original.running === null || this.#cloned.has(name)) return () => {}
    const clone = `${name}2`
    original.machine.pause()
    this.#cloned.add(name)
    this.#copyDisk(original, clone)
    this.startNode(clone)

    const end = async (): Promise<void> => {
      original.machine.resume()
      // A clone that has started supersedes the original, which then exits. Otherwise the clone is discarded
      const keepsClone = this.node(clone) !== null
      while (keepsClone && original.isWanted) await this.clock.sleep(100)
      this.crash(clone)
      if (keepsClone) this.#copyDisk(this.#nodes.get(clone)!, name)
      this.#nodes.delete(clone)
      this.#cloned.delete(name)
      this.startNode(name)
    }
    return () => void end()
  }

  #copyDisk(from: Place<unknown>, name: string): void {
    const disk = from.disk.copy(this.#rng.fork())
    disk.setFree(ampleDiskBytes)
    this.#nodes.set(name, {
      name,
      disk,
      machine: new Machine(this.clock, disk),
      running: null,
      end: () => {},
      isWanted: false,
    })
  }

  /** Ends all programs. */
  end(): void {
    this.#cloned.clear()
    for (const name of [...this.#nodes.keys(), ...this.#alertmanagers.keys()]) this.crash(name)
  }

  #stop(place: Place<unknown>): void {
    place.machine.die()
    place.end()
    place.end = () => {}
    place.running = null
    place.disk.crash()
  }

  #start<T>(places: Map<string, Place<T>>, name: string, open: (place: Place<T>) => Promise<T>): void {
    const existing = places.get(name)
    if (existing?.isWanted === true) return

    const disk = existing?.disk ?? simulatedDisk(this.#rng.fork())
    // A wrong clock, a slow disk and a slow network outlast a restart
    const { skewMs, syncMs, distanceMs } = existing?.machine ?? { skewMs: 0, syncMs: 0, distanceMs: 0 }
    const machine = Object.assign(new Machine(this.clock, disk), { skewMs, syncMs, distanceMs })
    const place = existing ?? { name, disk, machine, running: null, end: () => {}, isWanted: true }
    Object.assign(place, { machine, isWanted: true })
    places.set(name, place)

    open(place).then(
      (running) => {
        if (!machine.isDead) place.running = running
      },
      (thrown: unknown) => {
        if (machine.isDead) return
        const isUnexpected = thrown instanceof Error && !/simulated|cannot/.test(thrown.message)
        this.addToLog(`${name} cannot start: ${isUnexpected ? thrown.stack : messageOf(thrown)}`)
        place.isWanted = false
        this.#stop(place)
        // Restarts it like a service manager
        this.clock.after(restartDelayMs, () => this.#start(places, name, open))
      },
    )
  }

  #logger(name: string, machine: Machine): Logger {
    const logAt =
      (level: string) =>
      (fields: Readonly<Record<string, unknown>>, message: string): void => {
        if (!machine.isDead) this.addToLog(`${name} ${level} ${message} ${JSON.stringify(fields)}`)
      }
    const logger: Logger = {
      debug: () => {},
      info: logAt('info'),
      warn: logAt('warn'),
      error: logAt('error'),
      child: () => logger,
    }
    return logger
  }

  async #openNode(place: Place<unknown>): Promise<HiveNode> {
    const { name, machine } = place
    const ports = this.#machinePorts(name, machine)
    const { logger } = ports
    const { openLinks } = this.#options
    const links = openLinks === undefined ? this.#externalLinks(name, ports) : await openLinks(name, machine, ports)
    const { connection } = links
    let stopServing = (): void => {}
    place.end = () => {
      stopServing()
      connection.close()
    }
    // Passes the connection to NATS through the machine's faults and the planted bug, if any.
    // `streams` replaces parts of it
    const withFaults = (streams: Partial<Connection> = {}): Connection =>
      this.#mistake.connection(machine.connection({ ...connection, ...streams }), name)

    // If the node has left a second hive, keeps only the blocks that it has saved for the first one
    startOver(ports.disk, '/data')
    const { shards, openHistory, replaceAfterMs = lostMs, minority = 'work' } = this.#options
    const membership = await NodeMembership.open(
      {
        directory: '/data/promhive',
        hive: 'h',
        name,
        zone: this.#options.zones?.[name] ?? null,
        setDataAside: null,
        address: links.address,
        mayFound: links.mayFound,
        shards,
        copies: this.#options.replicas ?? 2,
        headBytes: this.#options.storage?.memory?.headBytes ?? Infinity,
        workSlots: 64,
        replaceAfterMs: typeof replaceAfterMs === 'number' ? replaceAfterMs : replaceAfterMs(name),
        minority: typeof minority === 'string' ? minority : minority(name),
      },
      { ...withFaults(), ...ports },
    )
    this.#firstHiveId ??= membership.table.hive

    // Each hive has its own streams, so the logs can be connected only now that the node knows its hive
    const hiveConnection = { ...withFaults(connection.streamsOf(scopeOf(membership.table))), bus: membership.bus }
    const remove = (path: string): void => {
      if (!machine.isDead) for (const listener of this.#removalListeners) listener(name, path, membership)
      ports.disk.remove(path)
    }
    const deps = { ...hiveConnection, ...ports, disk: { ...ports.disk, remove } }
    const member = new MemberStorage({
      ...deps,
      ...oldOffsets(this.#options.countersNear),
      http: links.http,
      membership,
      dataDirectory: '/data',
    })
    const servePeer: HostHandler = ({ headers, body }) => {
      const closed = new Cancel()
      const respond = () =>
        member.respond(headers[peerSecretHeader] ?? '', body!, closed).finally(() => closed.cancel())
      // The request waits while the machine is suspended, and both directions take the machine's delay
      return machine.exchange(() => new Promise((resolve) => machine.pass(() => resolve(respond()))))
    }
    stopServing = links.attach(servePeer, membership, member)
    member.watchAvailability()

    const incidents = new Incidents(this.#configuration(this.newestVersion).settings, {
      ...ports,
      hive: member.incidentGossip,
    })
    const alertmanager = await this.#openEmbeddedAlertmanager(name, machine, {
      hive: member.gossip,
      incidents: incidents.recorder,
    })
    const storage = await this.#openStorage(name, deps, member)
    incidents.open()
    const history = await openHistory?.({ machine, logger, storage, member, membership, bus: hiveConnection.bus })

    const version = this.#versions.getOrInsert(name, this.newestVersion)
    const { settings, loaded } = this.#configuration(version)
    const stubs = this.#stubPorts(name, alertmanager)
    const roles = new Roles(settings, storage, loaded, {
      ...deps,
      incidents,
      hostname: name,
      hive: {
        membership,
        work: this.#mistake.work(membership.work),
        bus: hiveConnection.bus,
        gossip: member.ruleGossip,
      },
      ...stubs,
      ...(history !== undefined && { history }),
    })
    await roles.apply(loaded)
    // The text stands in for the checksum of the configuration. A node takes no work until it has one
    membership.configure(`version ${version}`)
    roles.start()
    keepMaintained(storage, ports)

    // The node exits when a clone supersedes it, or when its hive is displaced
    void member.fenced.then((fence) => {
      if (machine.isDead) return
      this.addToLog(`${name} exits: ${fence}`)
      if (fence === 'displaced') {
        this.displacedMs = this.clock.nowMs()
        this.secondHiveSamples = readSampleValues(place.disk, `${sealedDirectory('/data')}/blocks`)
      }
      place.isWanted = false
      this.#stop(place)
      this.startNode(name)
    })
    this.addToLog(`${name} serves`)
    return { name, membership, member, storage, roles, alertmanager, incidents, metrics: stubs.metrics }
  }

  /** The links of a node whose hive has external NATS servers. */
  #externalLinks(name: string, { http }: MachinePorts): NodeLinks {
    return {
      connection: this.nats.connect(name),
      address: `http://${name}:80`,
      mayFound: true,
      http,
      attach: (handler) => this.network.serve(name, handler),
    }
  }

  async #openLoneServer({ name, machine }: Place<unknown>): Promise<LoneServer> {
    const ports = this.#machinePorts(name, machine)
    const incidents = new Incidents(this.#configuration(this.newestVersion).settings, { ...ports, hive: null })
    const alertmanager = await this.#openEmbeddedAlertmanager(name, machine, {
      hive: null,
      incidents: incidents.recorder,
    })
    const storage = await this.#openStorage(name, ports, null)
    incidents.open()
    const version = this.#versions.getOrInsert(name, this.newestVersion)
    const { settings, loaded } = this.#configuration(version)
    const stubs = this.#stubPorts(name, alertmanager)
    const roles = new Roles(settings, storage, loaded, {
      ...ports,
      ...stubs,
      incidents,
      hostname: name,
      hive: null,
    })
    await roles.apply(loaded)
    roles.start()
    keepMaintained(storage, ports)
    this.addToLog(`${name} serves`)
    return { name, membership: null, storage, roles, alertmanager, incidents, metrics: stubs.metrics }
  }

  #newRandom(): MachinePorts['random'] {
    const seed = this.#rng.below(1 << 30)
    return simulatedRandom(seed)
  }

  #machinePorts(name: string, machine: Machine): MachinePorts {
    return {
      disk: this.#mistake.disk(machine.disk),
      clock: machine.clock,
      random: this.#newRandom(),
      logger: this.#logger(name, machine),
      http: this.#mistake.http(machine.http(this.network.http(name))),
    }
  }

  #stubPorts(
    name: string,
    alertmanager: OpenAlertmanager | null,
  ): Omit<RolePorts, keyof MachinePorts | 'hive' | 'hostname'> {
    return {
      metrics: new MetricsRegistry(),
      sockets: this.wire.sockets(name),
      ...idlePorts,
      ownAlertmanager: alertmanager?.own ?? null,
    }
  }

  /** @param member null for a lone server. */
  async #openStorage(
    name: string,
    { disk, clock, random, logger }: MachinePorts,
    member: MemberStorage | null,
  ): Promise<Storage> {
    const { chunkRangeMs, retentionMs = 0, snapshotEveryMs } = this.#options
    const storage = await openStorage(
      {
        dataDirectory: '/data',
        lockFile: false,
        ...smallWorld,
        ...oldSequences(this.#options.countersNear),
        ...this.#options.storage,
        blocks: { ...smallWorld.blocks, retentionMs, ...this.#options.storage?.blocks },
        retentionRules: this.retentionRules.get(name),
        chunkRangeMs,
        ...(snapshotEveryMs !== undefined && { snapshotEveryMs }),
        shards: member?.firstShards ?? this.shards,
      },
      {
        disk,
        clock,
        random,
        compute: simulatedCompute(coresPerMachine, quickCopy),
        logger,
        ...(member !== null && { hive: member }),
        workerProgram: (port, setup) =>
          startWorker(port, setup as Parameters<typeof startWorker>[1], { disk, clock, random }),
      },
    )
    return this.#mistake.storage(storage, clock)
  }

  async #openEmbeddedAlertmanager(
    name: string,
    machine: Machine,
    embedded: AlertmanagerPorts['embedded'],
  ): Promise<OpenAlertmanager | null> {
    if (this.#options.isEmbedded !== true) return null
    const opened = await this.#openAlertmanager(name, machine, embedded)
    if (this.#options.alertmanagerConfiguration === undefined) opened.alertmanager.apply(teamConfiguration(), team.name)
    return opened
  }

  #openAlertmanager(
    name: string,
    machine: Machine,
    embedded?: AlertmanagerPorts['embedded'],
  ): Promise<OpenAlertmanager> {
    const { clock, disk } = machine
    const configure = this.#options.alertmanagerConfiguration ?? alertmanagerConfiguration
    const isEmbedded = embedded !== undefined
    const { settings, config } = configure(name, isEmbedded)
    // In a hive with the default configuration, the team is a tenant with routes of its own
    const hasTenants = Boolean(embedded?.hive) && this.#options.alertmanagerConfiguration === undefined
    return openAlertmanager(settings, config, {
      clock,
      disk,
      random: this.#newRandom(),
      sockets: this.#mistake.sockets(this.wire.sockets(name)),
      logger: this.#logger(name, machine),
      metrics: new MetricsRegistry(),
      embedded,
      ...(hasTenants && { tenancy: () => ({ label: team.label }) }),
      receivers: {
        destinations: new Destinations([team.destination]),
        http: machine.http(this.network.http(name)),
        mail: { send: unused },
        clouds: { aws: unused },
        files: disk,
        templateFiles: { readFile: () => new Uint8Array(0), glob: () => [] },
        localZone: utc,
        environment: {},
      },
      events: { openFile: unused, openKafka: unused, print: unused, instance: name },
      clusterTls: null,
    })
  }

  async #serveAlertmanager(place: Place<OpenAlertmanager>): Promise<OpenAlertmanager> {
    const { name, machine } = place
    const opened = await this.#openAlertmanager(name, machine)
    place.end = this.network.serve(`${name}:9093`, async ({ body }) => {
      // Waits while the machine is suspended
      await machine.arrive(Promise.resolve())
      const alerts = await readAlerts(JSON.parse(utf8Text(body!)), machine.clock)
      const problems = await opened.alertmanager.postInSlices(alerts)
      return { status: problems.length > 0 ? 400 : 200 }
    })
    this.addToLog(`${name} serves`)
    return opened
  }
}
