// Simulates the NATS servers of a hive, in one process and in virtual time. Each node gets its own connection, with the
// same Bus, SharedLog and Table ports as `cluster/nats/` provides. Tests inject faults through the methods of
// SimulatedNats.
//
//   node a ── delay, loss, interruptions ──▶ NATS: a stream per shard, the table ◀── delay, loss, interruptions ── node b
//                                      down, without a leader, full, losing its newest records
import type { Wire } from './wire.ts'
import type { Rng } from '../../src/core/base/rng.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import { embeddedBus } from '../embedded/bus.ts'
import type { Bus, SharedLog, Table, VersionedValue } from '../ports.ts'
import { simulatedBus, type BusFaults } from './bus.ts'
import { reconnectingBus } from './reconnecting-bus.ts'
import { simulatedSharedLog, type SimulatedServers } from './shared-log.ts'
import { simulatedTable } from './shared-table.ts'
import { Stream } from './stream.ts'

/**
 * Probabilities per message, and the range of the delay in each direction. Requests of one connection stay in order.
 */
export type NatsFaults = { lostRequest: number; lostReply: number; delayMs: readonly [number, number] }

export interface SimulatedNats {
  /** Faults of appends, reads and the table. They may be changed during a run. */
  readonly faults: NatsFaults
  /** Faults of the bus. */
  readonly busFaults: BusFaults
  /** The speed of each server's disk, and whether clients may change the leaders of streams. */
  readonly servers: SimulatedServers
  /** A node's connection. Connecting again under the same name, as after a crash, ends the one before. */
  connect(node: string): SimulatedConnection
  /** Disconnects a node from NATS, or reconnects it. */
  setCutOff(node: string, cut: boolean): void
  /**
   * Partitions a node's NATS server from the other servers, or heals that. It stores nothing, but still echoes the
   * node's messages.
   */
  setServerCutOff(node: string, cut: boolean): void
  /** Takes NATS down, so that no request gets a response, or brings it back. */
  setDown(isDown: boolean): void
  /**
   * Leaves a shard's stream (null: the table's) without a leader for a time. Requests get no response, but may still be
   * stored.
   */
  loseLeader(shard: number | null, forMs: number): void
  /**
   * Drops the newest records of a shard's stream (null: the table's) although they were acknowledged, as a power
   * failure does on servers without `sync_interval: always`.
   */
  loseEnd(shard: number | null, records: number): void
  /** All servers lose their data, and continue empty. */
  loseAll(): void
  /** Moves a node to a second, initially empty NATS cluster from its next connection on, or back to the first one. */
  move(node: string, isBack?: boolean): void
  hasMoved(node: string): boolean
  /**
   * Points a node's connection at the cluster of a generation, which is one set of the servers that a hive runs itself.
   * Each such cluster begins empty.
   */
  useGeneration(node: string, id: string): void
  setQuorum(generationId: string, hasQuorum: boolean): void
  /** Limits the size of a shard's stream from now on. Default: no limit. */
  limit(shard: number, bytesMax: number): void
  /** A shard's stream in the first NATS cluster, for tests to inspect. */
  stream(shard: number): Stream
}

export interface SimulatedConnection {
  readonly bus: Bus
  readonly log: SharedLog
  readonly table: Table
  /** The stored progress of remote write in a shard. */
  sent(shard: number): VersionedValue
  /**
   * The streams of one hive, for tests with several hives of the same name; `scope` is the hive's id. The first scope
   * that is requested gets the same streams as `log` and `sent` above. Faults of single streams affect only that hive.
   */
  streamsOf(scope: string): Pick<SimulatedConnection, 'log' | 'sent'>
  /** Ends the connection like a crash: messages in transit are lost. */
  close(): void
}

/** The streams of one NATS cluster. */
class Store {
  /** By shard: the log. */
  readonly streams = new Map<number, Stream>()
  readonly table: Stream
  /** By shard: the progress of remote write. */
  readonly sent = new Map<number, Stream>()
  /** The streams of further hives of the same name. */
  readonly others = new Map<string, Store>()
  /** Without a quorum, the servers relay messages, but their streams do not respond. */
  hasQuorum = true
  readonly #origin: Store | undefined

  /** @param origin a cluster from which clients move here, and bring their subscriptions. */
  constructor(origin?: Store) {
    this.#origin = origin
    this.table = new Stream(origin?.table.watchers)
  }

  readonly stream = (shard: number): Stream =>
    getOrCreate(this.streams, shard, () => new Stream(this.#origin?.stream(shard).watchers))
  readonly sentOf = (shard: number): Stream => getOrCreate(this.sent, shard, () => new Stream())

  /** All streams, including those of further hives. */
  get all(): Stream[] {
    return [
      ...this.streams.values(),
      this.table,
      ...this.sent.values(),
      ...[...this.others.values()].flatMap(({ all }) => all),
    ]
  }
}

function getOrCreate<Key, Value>(map: Map<Key, Value>, key: Key, create: () => Value): Value {
  if (!map.has(key)) map.set(key, create())
  return map.get(key)!
}

/** How long a client waits for a response. */
const responseWaitMs = 2000

/**
 * The state of a connection: whether it is open, reaches its server, and reaches the rest of the cluster through that.
 */
type Reach = Readonly<Record<'open' | 'hasServer' | 'isConnected', () => boolean>>

/** Builds one node's link to NATS, which delays and loses requests and responses according to `faults`. */
function wire(clock: Clock, rng: Rng, faults: NatsFaults, { open, hasServer, isConnected }: Reach): Wire {
  const responds = (target: Stream): boolean => clock.monotonicMs() >= target.leaderlessUntilMs
  const delayMs = (): number => faults.delayMs[0] + rng.next() * (faults.delayMs[1] - faults.delayMs[0])
  // When the latest request arrives at the server
  let arrivalMs = 0
  return {
    clock,
    delayMs,
    // A client that has lost its server has noticed that in half of the cases
    refuses: () => !open() || (!hasServer() && rng.chance(0.5)),
    hears: (target) => isConnected() && responds(target),
    async request(target, serve, syncMs = 0) {
      const startMs = clock.monotonicMs()
      const noResponse = async (): Promise<null> => {
        await clock.sleep(startMs + responseWaitMs - clock.monotonicMs())
        return null
      }
      // All messages share one connection, so they arrive in the order in which they were sent.
      arrivalMs = Math.max(arrivalMs, startMs + delayMs())
      await clock.sleep(arrivalMs - startMs)
      if (!isConnected() || rng.chance(faults.lostRequest)) return noResponse()
      if (!responds(target)) {
        // The old leader may have replicated the request before it died, so it can take effect without a response.
        if (rng.chance(0.2)) serve()
        return noResponse()
      }
      // The server's disk is so slow that the request takes effect only after the client has given up
      if (syncMs >= responseWaitMs) {
        clock.after(syncMs, serve)
        return noResponse()
      }
      if (syncMs > 0) await clock.sleep(syncMs)
      const response = serve()
      await clock.sleep(delayMs())
      return !isConnected() || rng.chance(faults.lostReply) ? noResponse() : response
    },
  }
}

export function simulatedNats(clock: Clock, rng: Rng): SimulatedNats {
  const faults: NatsFaults = { lostRequest: 0, lostReply: 0, delayMs: [0, 0] }
  const servers: SimulatedServers = { syncMs: [0, 0, 0], allowsStepDown: true }
  const network = simulatedBus(embeddedBus(clock), clock, rng.fork())
  /** The first NATS cluster, and the one that nodes may move to. */
  const stores = [new Store(), new Store()] as const
  const moved = new Set<string>()
  const generations = new Map<string, Store>()
  const generation = (id: string): Store => getOrCreate(generations, id, () => new Store(stores[0]))
  const generationsByNode = new Map<string, Store>()
  let firstScope: string | undefined
  const connections = new Map<
    string,
    SimulatedConnection & { store(): Store; setConnected(connected: boolean): void }
  >()
  const disconnectedNodes = new Set<string>()
  let allDown = false
  const nodesWithCutServer = new Set<string>()
  const hasServer = (node: string): boolean => !allDown && !disconnectedNodes.has(node)
  const connected = (node: string): boolean => hasServer(node) && !nodesWithCutServer.has(node)
  /** Makes the readers of all streams check for records that they can now receive. */
  const wake = (): void => {
    for (const { all } of stores) for (const target of all) target.changed()
  }

  const connect = (node: string): SimulatedConnection => {
    connections.get(node)?.close()
    let open = true
    const external = stores[moved.has(node) ? 1 : 0]
    const store = (): Store => generationsByNode.get(node) ?? external
    const bus = reconnectingBus(network.member(node), () => open && hasServer(node), clock, rng.fork())
    const route = wire(clock, rng.fork(), faults, {
      open: () => open,
      hasServer: () => hasServer(node),
      isConnected: () => open && connected(node) && store().hasQuorum,
    })
    const streamsIn = (current: () => Store): Pick<SimulatedConnection, 'log' | 'sent'> => ({
      // Only a connected node learns the offsets of the existing streams at its start
      log: simulatedSharedLog(
        route,
        (shard) => current().stream(shard),
        connected(node) ? current().streams : new Map(),
        servers,
      ),
      sent: (shard) => simulatedTable(route, () => current().sentOf(shard)),
    })
    const connection = {
      store,
      bus,
      ...streamsIn(store),
      table: simulatedTable(route, () => store().table),
      streamsOf(scope: string) {
        // The first scope that any node asks for gets the default streams
        if (scope === (firstScope ??= scope)) return streamsIn(store)
        return streamsIn(() => getOrCreate(store().others, scope, () => new Store()))
      },
      setConnected: bus.setConnected,
      close() {
        open = false
        bus.setConnected(false)
        if (connections.get(node) === connection) connections.delete(node)
      },
    }
    connections.set(node, connection)
    updateConnections()
    return connection
  }
  /** Applies changes of connections: messages between disconnected nodes are lost, and subscriptions are renewed. */
  const updateConnections = (): void => {
    for (const [name, connection] of connections) {
      for (const other of connections.keys()) {
        const broken = !connected(name) || !connected(other) || connection.store() !== connections.get(other)!.store()
        network.setPartitioned(name, other, broken)
        network.setPartitioned(other, name, broken)
      }
      connection.setConnected(hasServer(name))
    }
    wake()
  }

  return {
    faults,
    servers,
    busFaults: network.faults,
    connect,
    setCutOff(node, cut) {
      if (cut) disconnectedNodes.add(node)
      else disconnectedNodes.delete(node)
      updateConnections()
    },
    setServerCutOff(node, cut) {
      if (nodesWithCutServer.has(node) === cut) return
      if (cut) nodesWithCutServer.add(node)
      else nodesWithCutServer.delete(node)
      updateConnections()
    },
    setDown(isDown) {
      allDown = isDown
      updateConnections()
    },
    loseLeader(shard, forMs) {
      for (const { table, stream } of stores) {
        const target = shard === null ? table : stream(shard)
        target.leaderlessUntilMs = Math.max(target.leaderlessUntilMs, clock.monotonicMs() + forMs)
        clock.after(forMs, () => target.changed())
      }
    },
    loseEnd: (shard, records) => (shard === null ? stores[0].table : stores[0].stream(shard)).loseEnd(records),
    loseAll() {
      for (const { all } of stores) for (const target of all) target.erase()
    },
    move: (node, isBack = false) => void (isBack ? moved.delete(node) : moved.add(node)),
    hasMoved: (node) => moved.has(node),
    useGeneration(node, id) {
      generationsByNode.set(node, generation(id))
      updateConnections()
    },
    setQuorum(id, hasQuorum) {
      if (generation(id).hasQuorum === hasQuorum) return
      generation(id).hasQuorum = hasQuorum
      wake()
    },
    limit(shard, bytesMax) {
      for (const { stream } of stores) stream(shard).bytesMax = bytesMax
    },
    stream: stores[0].stream,
  }
}
