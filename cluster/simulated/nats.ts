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
  readonly logs = new Map<number, Stream>()
  readonly table: Stream
  /** By shard: the progress of remote write. */
  readonly sent = new Map<number, Stream>()
  /** By hive id: the streams of further hives of the same name. */
  readonly otherHives = new Map<string, Store>()
  /** Without a quorum, the servers relay messages, but their streams do not respond. */
  hasQuorum = true
  readonly #origin: Store | undefined

  /** @param origin a cluster from which clients move here, and bring their subscriptions. */
  constructor(origin?: Store) {
    this.#origin = origin
    this.table = new Stream(origin?.table.watchers)
  }

  readonly stream = (shard: number): Stream =>
    getOrCreate(this.logs, shard, () => new Stream(this.#origin?.stream(shard).watchers))
  readonly sentOf = (shard: number): Stream => getOrCreate(this.sent, shard, () => new Stream())

  /** All streams, including those of further hives. */
  get allStreams(): Stream[] {
    const ofOtherHives = [...this.otherHives.values()].flatMap(({ allStreams }) => allStreams)
    return [...this.logs.values(), this.table, ...this.sent.values(), ...ofOtherHives]
  }
}

function getOrCreate<Key, Value>(map: Map<Key, Value>, key: Key, create: () => Value): Value {
  if (!map.has(key)) map.set(key, create())
  return map.get(key)!
}

/** How long a client waits for a response. */
const responseWaitMs = 2000
/** The probability that a client that has lost its server has already noticed that. */
const noticedLossChance = 0.5
/** The probability that a stream's leader has replicated a request before it died. */
const replicatedBeforeDeathChance = 0.2

type ConnectionState = Readonly<{
  isOpen: () => boolean
  /** Whether the client reaches its server. */
  hasServer: () => boolean
  /** Whether it also reaches the rest of the cluster through that server. */
  isConnected: () => boolean
}>

/** What `simulatedNats` keeps of each connection. */
type TrackedConnection = SimulatedConnection & { store(): Store; setConnected(connected: boolean): void }

/** Builds one node's link to NATS, which delays and loses requests and responses according to `faults`. */
function createWire(clock: Clock, rng: Rng, faults: NatsFaults, state: ConnectionState): Wire {
  const { isOpen, hasServer, isConnected } = state
  const hasLeader = (target: Stream): boolean => clock.monotonicMs() >= target.leaderlessUntilMs
  const delayMs = (): number => {
    const [minMs, maxMs] = faults.delayMs
    return minMs + rng.next() * (maxMs - minMs)
  }
  // When the latest request arrives at the server
  let arrivalMs = 0

  return {
    clock,
    delayMs,
    knowsItIsDisconnected: () => !isOpen() || (!hasServer() && rng.chance(noticedLossChance)),
    receivesFrom: (target) => isConnected() && hasLeader(target),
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

      if (!hasLeader(target)) {
        // The old leader may have replicated the request before it died, so it can take effect without a response.
        if (rng.chance(replicatedBeforeDeathChance)) serve()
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
      const isResponseLost = !isConnected() || rng.chance(faults.lostReply)
      return isResponseLost ? noResponse() : response
    },
  }
}

export function simulatedNats(clock: Clock, rng: Rng): SimulatedNats {
  const faults: NatsFaults = { lostRequest: 0, lostReply: 0, delayMs: [0, 0] }
  const servers: SimulatedServers = { syncMs: [0, 0, 0], allowsStepDown: true }
  const network = simulatedBus(embeddedBus(clock), clock, rng.fork())

  // The two external NATS clusters: the one on which all nodes begin, and the one to which they may move
  const firstStore = new Store()
  const secondStore = new Store()
  const stores = [firstStore, secondStore]
  const movedNodes = new Set<string>()

  // The clusters that a hive runs itself
  const storesByGeneration = new Map<string, Store>()
  const storeOfGeneration = (id: string): Store => getOrCreate(storesByGeneration, id, () => new Store(firstStore))
  const generationStoresByNode = new Map<string, Store>()

  let firstScope: string | undefined
  const connections = new Map<string, TrackedConnection>()
  const disconnectedNodes = new Set<string>()
  let isAllDown = false
  const nodesWithCutServer = new Set<string>()
  const hasServer = (node: string): boolean => !isAllDown && !disconnectedNodes.has(node)
  const isConnected = (node: string): boolean => hasServer(node) && !nodesWithCutServer.has(node)

  /** Makes the readers of all streams check for records that they can now receive. */
  const wakeReaders = (): void => {
    for (const { allStreams } of stores) for (const target of allStreams) target.notifyWatchers()
  }

  const connect = (node: string): SimulatedConnection => {
    connections.get(node)?.close()
    let isOpen = true
    const externalStore = movedNodes.has(node) ? secondStore : firstStore
    const store = (): Store => generationStoresByNode.get(node) ?? externalStore

    const bus = reconnectingBus(network.member(node), () => isOpen && hasServer(node), clock, rng.fork())
    const wire = createWire(clock, rng.fork(), faults, {
      isOpen: () => isOpen,
      hasServer: () => hasServer(node),
      isConnected: () => isOpen && isConnected(node) && store().hasQuorum,
    })
    const streamsIn = (current: () => Store): Pick<SimulatedConnection, 'log' | 'sent'> => ({
      // Only a connected node learns the offsets of the existing streams at its start
      log: simulatedSharedLog(
        wire,
        (shard) => current().stream(shard),
        isConnected(node) ? current().logs : new Map(),
        servers,
      ),
      sent: (shard) => simulatedTable(wire, () => current().sentOf(shard)),
    })

    const connection = {
      store,
      bus,
      ...streamsIn(store),
      table: simulatedTable(wire, () => store().table),
      streamsOf(scope: string) {
        // The first scope that any node asks for gets the default streams
        firstScope ??= scope
        if (scope === firstScope) return streamsIn(store)
        return streamsIn(() => getOrCreate(store().otherHives, scope, () => new Store()))
      },
      setConnected: bus.setConnected,
      close() {
        isOpen = false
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
      for (const [other, otherConnection] of connections) {
        const areBothConnected = isConnected(name) && isConnected(other)
        const isBlocked = !areBothConnected || connection.store() !== otherConnection.store()
        network.setPartitioned(name, other, isBlocked)
        network.setPartitioned(other, name, isBlocked)
      }
      connection.setConnected(hasServer(name))
    }
    wakeReaders()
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
      isAllDown = isDown
      updateConnections()
    },
    loseLeader(shard, forMs) {
      for (const { table, stream } of stores) {
        const target = shard === null ? table : stream(shard)
        target.leaderlessUntilMs = Math.max(target.leaderlessUntilMs, clock.monotonicMs() + forMs)
        clock.after(forMs, () => target.notifyWatchers())
      }
    },
    loseEnd(shard, records) {
      const target = shard === null ? firstStore.table : firstStore.stream(shard)
      target.loseEnd(records)
    },
    loseAll() {
      for (const { allStreams } of stores) for (const target of allStreams) target.erase()
    },
    move(node, isBack = false) {
      if (isBack) movedNodes.delete(node)
      else movedNodes.add(node)
    },
    hasMoved: (node) => movedNodes.has(node),
    useGeneration(node, id) {
      generationStoresByNode.set(node, storeOfGeneration(id))
      updateConnections()
    },
    setQuorum(id, hasQuorum) {
      if (storeOfGeneration(id).hasQuorum === hasQuorum) return
      storeOfGeneration(id).hasQuorum = hasQuorum
      wakeReaders()
    },
    limit(shard, bytesMax) {
      for (const { stream } of stores) stream(shard).bytesMax = bytesMax
    },
    stream: firstStore.stream,
  }
}
