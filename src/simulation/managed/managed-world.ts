// A simulated hive that runs its own NATS servers. It connects the real protocol of generations (cluster/generations/)
// to simulated ports, as src/server/hive/managed/ connects it to real ones. A machine's name is also its address.
import { toleranceMs } from '../../../actors/membership/clock-check.ts'
import { hiveMember, storedMember } from '../../../actors/membership/managed-member.ts'
import { defaultPeerPort } from '../../../cluster/generations/addresses.ts'
import { Generations, type GenerationsDependencies } from '../../../cluster/generations/generations.ts'
import { hasOwnLineage, withLineage } from '../../../cluster/generations/lineage.ts'
import type { PeerListener } from '../../../cluster/generations/ports.ts'
import { SimulatedManagedServers } from '../../../cluster/simulated/managed-servers.ts'
import type { SimulatedConnection } from '../../../cluster/simulated/nats.ts'
import { simulatedPeerClient, SimulatedPeerPort } from '../../../cluster/simulated/peer-port.ts'
import { nodeOf } from '../../../protocols/bus/cluster-table.ts'
import { silentLogger } from '../../core/base/logger.ts'
import type { Rng } from '../../core/base/rng.ts'
import { printAddress, type Address } from '../../core/model/net/address.ts'
import { makeDurableDirectory } from '../../core/ports/disk.ts'
import { simulatedRandom } from '../../core/ports/simulated/random.ts'
import { buildInfo } from '../../server/prometheus/build-info.ts'
import { calm } from '../faults.ts'
import { HiveWorld, type HiveNode } from '../hive-world.ts'
import { Machine } from '../machine.ts'
import type { HiveWorldOptions, MachinePorts, NodeLinks } from '../world-options.ts'

export type ManagedOptions = Pick<HiveWorldOptions, 'shards' | 'mistake'> &
  Readonly<{
    /** Plants a bug between the protocol and its ports, to show that the checks find it. */
    tamper?: (deps: GenerationsDependencies) => GenerationsDependencies
  }>

const twoHoursMs = 7_200_000

const peerAddress = (host: string): Address => ({ host, port: defaultPeerPort })

export class ManagedWorld {
  readonly world: HiveWorld
  readonly servers: SimulatedManagedServers
  /** Whether a machine has died for good with records that NATS did not have yet. */
  hasLostSpool = false
  readonly #options: ManagedOptions
  readonly #rng: Rng
  /** By machine: the `Generations` of its latest process. */
  readonly #generations = new Map<string, Generations>()
  /** By machine: its seeds, as given by --cluster.join. */
  readonly #seeds = new Map<string, readonly Address[]>()

  constructor(rng: Rng, options: ManagedOptions) {
    this.#options = options
    this.#rng = rng
    this.world = new HiveWorld(rng.fork(), {
      ...options,
      replicas: 3,
      chunkRangeMs: twoHoursMs,
      isEmbedded: true,
      openLinks: (name, machine, ports) => this.#openLinks(name, machine, ports),
    })
    this.servers = new SimulatedManagedServers(this.world.nats, this.world.clock, rng.fork())
    calm(this.world)
  }

  /** The running nodes that are neither draining nor drained, as far as they know. */
  get members(): HiveNode[] {
    return this.world.nodes.filter(({ membership }) => nodeOf(membership.table, membership.number)?.state === 'member')
  }

  generationsOf({ name }: HiveNode): Generations {
    return this.#generations.get(name)!
  }

  /** Starts a node on a new machine, and returns its name. Without a seed, it founds the hive. */
  addNode(seed: HiveNode | null): string {
    // Machines are named a, b, c and so on
    const name = String.fromCharCode('a'.charCodeAt(0) + this.#seeds.size)
    this.#seeds.set(name, seed === null ? [] : [peerAddress(seed.name)])
    this.world.startNode(name)
    return name
  }

  /** Cuts a machine off from the other nodes, or reconnects it. It still reaches its targets and the pager. */
  setIsolated(name: string, isCut: boolean): void {
    const { network, names } = this.world
    if (isCut) this.servers.isolated.add(name)
    else this.servers.isolated.delete(name)

    const setPartitioned = (client: string, server: string): void => {
      const port = printAddress(peerAddress(server))
      network.setPartitioned(client, port, isCut)
      network.setPartitioned(port, client, isCut)
    }
    for (const other of names.filter((candidate) => candidate !== name)) {
      setPartitioned(name, other)
      setPartitioned(other, name)
    }
  }

  /** Begins to start a node on a copy of another one's disk, and stops it again. Rejects if the start is refused. */
  async tryCopyOf({ name }: HiveNode): Promise<void> {
    const host = `${name}-copy`
    const machine = new Machine(this.world.clock, this.world.disk(name)!.copy(this.#rng.fork()))
    const { clock, disk } = machine
    const http = machine.http(this.world.network.http(host))
    const ports = { clock, disk, http, random: simulatedRandom(1), logger: silentLogger }

    try {
      await this.#openGenerations(host, machine, ports, new SimulatedPeerPort())
    } finally {
      machine.die()
    }
  }

  #openGenerations(name: string, machine: Machine, ports: MachinePorts, listener: PeerListener): Promise<Generations> {
    const address = peerAddress(name)
    const seeds = this.#seeds.get(name) ?? []
    makeDurableDirectory(ports.disk, '/data/cluster')

    const deps: GenerationsDependencies = {
      ...ports,
      node: { name, listen: address, advertised: null },
      hiveName: 'h',
      seeds,
      mayFound: seeds.length === 0,
      release: buildInfo.version,
      skewMsMax: toleranceMs,
      dataDirectory: '/data',
      storedMember: storedMember('/data', ports.disk, ports.logger),
      client: simulatedPeerClient(ports.http),
      listener,
      server: this.servers.serverOn(name, machine),
      // There are no firewalls, and no files to share
      network: {
        hasAddress: (host) => host === name,
        closedPorts: async () => [],
        whileListening: async (_, task) => void (await task()),
      },
      files: { digests: { targetsDigest: '', routesDigest: '' }, poll: async () => {}, pollChanges: async () => {} },
    }
    return Generations.open(this.#options.tamper?.(deps) ?? deps)
  }

  #logChanges(name: string, generations: Generations): void {
    let loggedId = generations.current.id
    generations.onChange(() => {
      const { id, number, servers } = generations.current
      if (id !== loggedId)
        this.world.addToLog(`${name} adopts generation ${number}: ${servers.map((server) => server.name).join(', ')}`)
      loggedId = id
    })
  }

  async #openLinks(name: string, machine: Machine, ports: MachinePorts): Promise<NodeLinks> {
    const { world } = this
    const port = new SimulatedPeerPort()
    // If only the process has crashed, its machine refuses connections. Otherwise they time out
    const refusesAfterCrash = this.#rng.chance(0.5)
    world.network.serve(printAddress(peerAddress(name)), async (request) => {
      if (machine.isDead && refusesAfterCrash) throw new Error('connection refused')
      return port.respond(await machine.arrive(Promise.resolve(request)))
    })

    const generations = await this.#openGenerations(name, machine, ports, port)
    this.#generations.set(name, generations)
    this.servers.addClient(name, generations)
    this.#logChanges(name, generations)

    // A lineage identifies the last time that a node replaced the NATS servers on its own, after `drain --dead`.
    // Requests between nodes carry it, and are refused if it differs, so that the two sides of a partition do not mix
    return {
      connection: refusingWhileRetiring(world.nats.connect(name), generations),
      address: generations.address,
      mayFound: generations.isFounder,
      http: withLineage(ports.http, generations),
      attach(handler, membership, storage) {
        port.servePeer = (request) => (hasOwnLineage(request.headers, generations) ? handler(request) : { status: 409 })
        generations.attach(hiveMember({ membership, storage, isHiveSettled: () => storage.unsettled().length === 0 }))
        return () => port.close()
      },
    }
  }
}

/** Like cluster/nats/log.ts, appends nothing to servers that are about to be replaced. */
function refusingWhileRetiring(connection: SimulatedConnection, generations: Generations): SimulatedConnection {
  return {
    ...connection,
    streamsOf(scope) {
      const { log, sent } = connection.streamsOf(scope)
      const append: typeof log.append = async (shard, record, id) =>
        generations.isRetiring
          ? { kind: 'unavailable', why: 'NATS is moving to other nodes' }
          : log.append(shard, record, id)
      return { log: { ...log, append }, sent }
    },
  }
}
