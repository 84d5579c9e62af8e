// The entry point of this folder: a peer in a cluster of Alertmanagers, which may include Prometheus' own. It shares
// silences and the notification log with the others, and knows its position among them, which decides how long it waits
// before it notifies.
//
//   a state changes ─▶ up to 700 bytes: gossip │ larger: a stream to each peer ─▶ the other peer merges what is newer
//   all states ◀── exchanged with one other peer, by default every minute ──▶
import { decodeFullState, decodePart, encodePart } from '../../protocols/alertmanager/cluster.ts'
import { stateBytesMax } from '../../protocols/memberlist/messages.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { MetricsRegistry } from '../../src/core/base/metrics.ts'
import type { Clock, Timer } from '../../src/core/ports/clock.ts'
import type { Random } from '../../src/core/ports/random.ts'
import { printAddress, type Sockets } from '../../src/core/ports/sockets.ts'
import { advertisedAddress, parseAddress } from './address.ts'
import { fittingState } from './full-state.ts'
import { Gossip } from './gossip.ts'
import { LargeChanges } from './large-changes.ts'
import { gossipMetrics, type GossipMetrics } from './metrics.ts'
import type { GossipOptions } from './options.ts'
import { Reconnector } from './reconnect.ts'
import { openTlsWire } from './tls-wire.ts'
import { openPlainWire } from './wire.ts'
import type { SharedState } from '../shared-state/state.ts'

export type PeerDependencies = Readonly<{
  sockets: Sockets
  clock: Clock
  random: Random
  logger: Logger
  metrics: MetricsRegistry
  states: readonly SharedState[]
}>

/** As in Alertmanager, changes up to this size, including their key, are gossiped in packets. */
const smallBytes = 700
/** Every `pruneMs`, the queue of outgoing gossip is cut down to this many messages. */
const queuedMax = 4096
const pruneMs = 15 * 60_000
/** If the number of members is the same this many times in succession, the cluster is considered complete. */
const equalCounts = 3

export class GossipPeer {
  /** Resolves when the number of members is stable, or the settle timeout has passed. Notifications wait for it. */
  readonly settled: Promise<void>
  readonly #gossip: Gossip
  readonly #reconnector: Reconnector
  readonly #clock: Clock
  readonly #options: GossipOptions
  readonly #logger: Logger
  #isReady = false
  #closed = false
  #pruning: Timer

  constructor(
    gossip: Gossip,
    reconnector: Reconnector,
    options: GossipOptions,
    { clock, logger }: PeerDependencies,
    metrics: GossipMetrics,
  ) {
    this.#gossip = gossip
    this.#reconnector = reconnector
    this.#clock = clock
    this.#options = options
    this.#logger = logger
    this.settled = reconnector.start().then(() => this.#settle())
    const prune = (): void => {
      const pruned = gossip.prune(queuedMax)
      if (pruned > 0) logger.warn({ pruned, limit: queuedMax }, 'Dropping messages because too many are queued')
      metrics.pruned.inc(pruned)
      this.#pruning = clock.after(pruneMs, prune)
    }
    this.#pruning = clock.after(pruneMs, prune)
  }

  get name(): string {
    return this.#gossip.self.name
  }
  status(): 'ready' | 'settling' {
    return this.#isReady ? 'ready' : 'settling'
  }
  members(): { name: string; address: string }[] {
    return this.#gossip.members.live().map(({ name, address }) => ({ name, address: printAddress(address) }))
  }
  /** The addresses of configured peers and former members that are not in the cluster now. */
  missing(): string[] {
    return this.#reconnector.missing()
  }
  /** The number of live members whose names sort before this one's. */
  position(): number {
    return Math.max(
      0,
      this.#gossip.members.live().findIndex(({ name }) => name === this.name),
    )
  }

  /**
   * Waits until no more members join, so that a peer that starts knows its position and which notifications were sent.
   */
  async #settle(): Promise<void> {
    const startMs = this.#clock.monotonicMs()
    const intervalMs = this.#options.gossipIntervalMs * 10
    const leftMs = (): number => this.#options.settleTimeoutMs - (this.#clock.monotonicMs() - startMs)
    let count = 0
    for (let equal = 0; equal < equalCounts && leftMs() > 0 && !this.#closed;) {
      await this.#clock.sleep(Math.min(intervalMs, leftMs()))
      const now = this.#gossip.members.liveCount
      equal = now === count ? equal + 1 : 0
      count = now
    }
    this.#isReady = true
    this.#logger.info(
      { members: count, elapsedMs: Math.round(this.#clock.monotonicMs() - startMs) },
      'Gossip settled; proceeding',
    )
  }

  /** Leaves the cluster and closes. */
  async close(): Promise<void> {
    this.#closed = true
    this.#pruning.cancel()
    this.#reconnector.close()
    await this.#gossip.close()
  }
}

/** Listens, and begins to join the others. @throws PromhiveError if an address is invalid or in use */
export async function openPeer(options: GossipOptions, deps: PeerDependencies): Promise<GossipPeer> {
  const { sockets, clock, random, logger, metrics: registry, states } = deps
  const listen = parseAddress(options.listenAddress, 'listen address')
  const configured = options.peers.map((peer) => parseAddress(peer, 'peer address'))
  const name = options.peerName === '' ? newName(clock.nowMs(), random) : options.peerName
  const byKey = new Map(states.map((state) => [state.key, state]))
  let reconnector: Reconnector | null = null
  const failed = (): number => reconnector?.missing().length ?? 0
  const metrics = gossipMetrics(registry, {
    name,
    members: () => gossip.members.liveCount,
    failed,
    position: () => gossip.members.live().findIndex((member) => member.name === name),
    health: () => gossip.health,
    queued: () => gossip.queued,
  })

  const count = (direction: 'received' | 'sent', type: 'full_state' | 'update', bytes: number): void => {
    metrics[direction].labels(type).inc()
    metrics[`${direction}Bytes`].labels(type).inc(bytes)
  }
  const merge = (key: string, data: Uint8Array, messageBytes: number): void => {
    const state = byKey.get(key)
    // the sender of a large change sends it to all members, so it need not be passed on
    const passOn = messageBytes <= smallBytes
    if (state !== undefined) state.merge(data, passOn)
    else logger.debug({ key }, 'A peer shares a state that is not known')
  }
  const guarded = (what: string, work: () => void): void => {
    try {
      work()
    } catch (thrown) {
      logger.warn({ err: messageOf(thrown) }, what)
    }
  }

  const gossip = await Gossip.open(
    {
      name,
      options,
      clock,
      rng: random.fork(),
      logger,
      // `encode` and `merge` serve the exchange of all states, and `message` receives a single change
      payload: {
        encode() {
          // Cuts the states down to the size that peers accept. Transient states are unknown to Prometheus'
          // Alertmanager, and are left out
          const all = fittingState(
            states
              .filter(({ isTransient }) => isTransient !== true)
              .map((state) => ({ key: state.key, data: state.encode() })),
            stateBytesMax,
            random,
          )
          count('sent', 'full_state', all.length)
          return all
        },
        merge(bytes) {
          count('received', 'full_state', bytes.length)
          guarded('Cannot read the state of a peer', () => {
            for (const { key, data } of decodeFullState(bytes)) merge(key, data, data.length)
          })
        },
        message(bytes) {
          count('received', 'update', bytes.length)
          guarded('Cannot read a change from a peer', () => {
            const { key, data } = decodePart(bytes)
            merge(key, data, bytes.length)
          })
        },
      },
      events: {
        joined(member) {
          metrics.joined.inc()
          reconnector?.onJoined(member)
          logger.debug({ peer: member.name, addr: printAddress(member.address) }, 'Peer joined')
        },
        gone(member) {
          metrics.left.inc()
          reconnector?.onGone(member)
          logger.debug({ peer: member.name, addr: printAddress(member.address) }, 'Peer left')
        },
        updated: () => metrics.updated.inc(),
        forgotten(peer) {
          metrics.alive.remove(peer)
          metrics.pings.remove(peer)
        },
        conflict(peer, known, other) {
          metrics.conflicts.inc()
          logger.warn({ peer, known: printAddress(known), other: printAddress(other) }, 'Found conflicting peer IDs')
        },
        // peers that were not accepted as members, because there are too many, get no metrics
        heardAlive: (peer) => void (gossip.members.find(peer) !== undefined && metrics.alive.labels(peer).inc()),
        answered: (peer, seconds) => metrics.pings.labels(peer).observe(seconds),
      },
    },
    // Opens the listener, and determines the address that other peers are to use
    async (events) => {
      const { tls, tcpTimeoutMs } = options
      const wire = await (tls === null
        ? openPlainWire(sockets, listen, events)
        : openTlsWire(sockets, listen, { tls, tcpTimeoutMs }, events, logger, registry))
      return { wire, advertised: await advertisedAddress(options, wire.address, sockets, logger) }
    },
  )
  metrics.alive.labels(name).inc()

  // From now on, the states send their changes to the other peers
  for (const state of states) {
    const large = new LargeChanges(state.key, gossip, clock, logger, metrics)
    state.broadcast = (data) => {
      const part = encodePart({ key: state.key, data })
      count('sent', 'update', part.length)
      if (part.length > smallBytes) large.send(data)
      else gossip.spread(part)
    }
  }

  reconnector = new Reconnector(gossip, configured, options, sockets, clock, logger, metrics)
  return new GossipPeer(gossip, reconnector, options, deps, metrics)
}

const crockford = '0123456789ABCDEFGHJKMNPQRSTVWXYZ'

/** A ULID: sorts by the time it was made. */
export function newName(nowMs: number, random: Random): string {
  let time = ''
  for (let rest = nowMs, i = 0; i < 10; i++, rest = Math.floor(rest / 32)) time = crockford[rest % 32]! + time
  return time + Array.from(random.bytes(16), (byte) => crockford[byte & 31]).join('')
}
