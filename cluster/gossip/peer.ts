// The entry point of this folder: a peer in a cluster of Alertmanagers, which may include Prometheus' own. It shares
// silences and the notification log with the others, and knows its position among them, which decides how long it waits
// before it notifies.
//
//   a state changes ─▶ up to 700 bytes: gossip │ larger: a stream to each peer ─▶ the other peer merges what is newer
//   all states ◀── exchanged with one other peer, by default every minute ──▶
import { decodeFullState, decodePart, encodePart } from '../../protocols/alertmanager/cluster.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { MetricsRegistry } from '../../src/core/base/metrics.ts'
import type { Clock, Timer } from '../../src/core/ports/clock.ts'
import type { Random } from '../../src/core/ports/random.ts'
import { printAddress, type Sockets } from '../../src/core/ports/sockets.ts'
import { advertisedAddress, parseAddress } from './address.ts'
import { ExchangeProblems, type Notices } from './exchange-problems.ts'
import { encodeStatesWithin } from './full-state.ts'
import { Gossip } from './gossip.ts'
import { LargeChanges } from './large-changes.ts'
import { gossipMetrics, type GossipMetrics } from './metrics.ts'
import type { GossipOptions } from './options.ts'
import { Reconnector, refreshEveryMs } from './reconnect.ts'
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
  notices?: Notices | undefined
}>

/** As in Alertmanager, changes up to this size, including their key, are gossiped in packets. */
const gossipedBytesMax = 700
/** Every `pruneEveryMs`, the queue of outgoing gossip is cut down to this many messages. */
const queuedMax = 4096
const pruneEveryMs = 15 * 60_000
/** If the number of members is the same this many times in succession, the cluster is considered complete. */
const stableChecksNeeded = 3
/** The time between those checks, in gossip intervals. */
const gossipIntervalsPerCheck = 10
/** A failed exchange is reported until this many further ones were due. */
const exchangesPerProblem = 3

export class GossipPeer {
  /** Resolves when the number of members is stable, or the settle timeout has passed. Notifications wait for it. */
  readonly settled: Promise<void>
  readonly #gossip: Gossip
  readonly #reconnector: Reconnector
  readonly #problems: ExchangeProblems
  readonly #clock: Clock
  readonly #options: GossipOptions
  readonly #logger: Logger
  #isReady = false
  #isClosed = false
  #pruneTimer: Timer

  constructor(
    gossip: Gossip,
    reconnector: Reconnector,
    problems: ExchangeProblems,
    options: GossipOptions,
    { clock, logger }: PeerDependencies,
    metrics: GossipMetrics,
  ) {
    this.#gossip = gossip
    this.#reconnector = reconnector
    this.#problems = problems
    this.#clock = clock
    this.#options = options
    this.#logger = logger
    this.settled = reconnector.start().then(() => this.#settle())

    const prune = (): void => {
      const pruned = gossip.prune(queuedMax)
      if (pruned > 0) logger.warn({ pruned, limit: queuedMax }, 'Dropping messages because too many are queued')
      metrics.pruned.inc(pruned)
      this.#pruneTimer = clock.after(pruneEveryMs, prune)
    }
    this.#pruneTimer = clock.after(pruneEveryMs, prune)
  }

  get name(): string {
    return this.#gossip.self.name
  }

  /**
   * Rollouts wait for `ready` before they stop the next peer, so a peer that cannot read the cluster's state stays
   * `settling`. It notifies all the same.
   */
  status(): 'ready' | 'settling' {
    return this.#isReady && !this.#problems.hasUnreadableState ? 'ready' : 'settling'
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
    const index = this.#gossip.members.live().findIndex(({ name }) => name === this.name)
    // This peer is missing from the list once it has left
    return Math.max(0, index)
  }

  /**
   * Waits until no more members join, so that a peer that starts knows its position and which notifications were sent.
   */
  async #settle(): Promise<void> {
    const startMs = this.#clock.monotonicMs()
    const intervalMs = this.#options.gossipIntervalMs * gossipIntervalsPerCheck
    const remainingMs = (): number => this.#options.settleTimeoutMs - (this.#clock.monotonicMs() - startMs)

    let memberCount = 0
    let stableChecks = 0
    while (stableChecks < stableChecksNeeded && remainingMs() > 0 && !this.#isClosed) {
      await this.#clock.sleep(Math.min(intervalMs, remainingMs()))
      const { liveCount } = this.#gossip.members
      stableChecks = liveCount === memberCount ? stableChecks + 1 : 0
      memberCount = liveCount
    }

    this.#isReady = true
    this.#logger.info(
      { members: memberCount, elapsedMs: Math.round(this.#clock.monotonicMs() - startMs) },
      'Gossip settled; proceeding',
    )
  }

  /** Leaves the cluster and closes. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#pruneTimer.cancel()
    this.#reconnector.close()
    this.#problems.close()
    await this.#gossip.close()
  }
}

/** Listens, and begins to join the others. @throws PromhiveError if an address is invalid or in use */
export async function openPeer(options: GossipOptions, deps: PeerDependencies): Promise<GossipPeer> {
  const { sockets, clock, random, logger, metrics: registry, states } = deps
  const listenAddress = parseAddress(options.listenAddress, 'listen address')
  const configuredPeers = options.peers.map((peer) => parseAddress(peer, 'peer address'))
  const name = options.peerName === '' ? newName(clock.nowMs(), random) : options.peerName
  const statesByKey = new Map(states.map((state) => [state.key, state]))

  // The callbacks below refer to `gossip` and `reconnector`, which are created further down
  let reconnector: Reconnector | null = null
  const metrics = gossipMetrics(registry, {
    name,
    members: () => gossip.members.liveCount,
    failed: () => reconnector?.missing().length ?? 0,
    position: () => gossip.members.live().findIndex((member) => member.name === name),
    health: () => gossip.healthScore,
    queued: () => gossip.queuedCount,
  })

  const countMessage = (direction: 'received' | 'sent', type: 'full_state' | 'update', bytes: number): void => {
    metrics[direction].labels(type).inc()
    metrics[`${direction}Bytes`].labels(type).inc(bytes)
  }
  const mergeIntoState = (key: string, data: Uint8Array, messageBytes: number): void => {
    const state = statesByKey.get(key)
    // The sender of a large change sends it to all members, so it need not be passed on
    const passOn = messageBytes <= gossipedBytesMax
    if (state !== undefined) state.merge(data, passOn)
    else logger.debug({ key }, 'A peer shares a state that is not known')
  }
  const exchangeEveryMs = Math.max(options.pushPullIntervalMs, options.reconnectIntervalMs || refreshEveryMs)
  const problems = new ExchangeProblems(deps, exchangesPerProblem * exchangeEveryMs)

  const gossip = await Gossip.open(
    {
      name,
      options,
      clock,
      rng: random.fork(),
      logger,
      problems,
      // `encode` and `merge` serve the exchange of all states, and `message` receives a single change
      payload: {
        encode() {
          // Transient states are unknown to Prometheus' Alertmanager, and are left out
          const exchangedStates = states.filter(({ isTransient }) => isTransient !== true)
          const parts = exchangedStates.map((state) => ({ key: state.key, data: state.encode() }))
          const fullState = encodeStatesWithin(parts, options.stateBytesMax, random)
          countMessage('sent', 'full_state', fullState.length)
          return fullState
        },
        merge(bytes) {
          countMessage('received', 'full_state', bytes.length)
          for (const { key, data } of decodeFullState(bytes)) mergeIntoState(key, data, data.length)
        },
        message(bytes) {
          countMessage('received', 'update', bytes.length)
          try {
            const { key, data } = decodePart(bytes)
            mergeIntoState(key, data, bytes.length)
          } catch (thrown) {
            logger.warn({ err: messageOf(thrown) }, 'Cannot read a change from a peer')
          }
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
        onAliveMessage(peer) {
          // Peers that were not accepted as members, because there are too many, get no metrics
          if (gossip.members.find(peer) !== undefined) metrics.alive.labels(peer).inc()
        },
        onPingAnswered: (peer, seconds) => metrics.pings.labels(peer).observe(seconds),
      },
    },
    // Opens the listener, and determines the address that other peers are to use
    async (events) => {
      const { tls, tcpTimeoutMs } = options
      const wire = await (tls === null
        ? openPlainWire(sockets, listenAddress, events)
        : openTlsWire(sockets, listenAddress, { tls, tcpTimeoutMs }, events, logger, registry))
      return { wire, advertised: await advertisedAddress(options, wire.address, sockets, logger) }
    },
  )
  metrics.alive.labels(name).inc()

  // From now on, the states send their changes to the other peers
  for (const state of states) {
    const largeChanges = new LargeChanges(state.key, gossip, clock, logger, metrics)
    state.broadcast = (data) => {
      const part = encodePart({ key: state.key, data })
      countMessage('sent', 'update', part.length)
      if (part.length > gossipedBytesMax) largeChanges.send(data)
      else gossip.spread(part)
    }
  }

  reconnector = new Reconnector(gossip, configuredPeers, options, sockets, clock, logger, metrics, problems)
  return new GossipPeer(gossip, reconnector, problems, options, deps, metrics)
}

const base32Digits = '0123456789ABCDEFGHJKMNPQRSTVWXYZ'
const ulidTimeDigits = 10
const ulidRandomDigits = 16

/** Makes a name for a peer. It is a ULID, so names sort by the time at which they were made. */
export function newName(nowMs: number, random: Random): string {
  let timePart = ''
  let quotient = nowMs
  for (let i = 0; i < ulidTimeDigits; i++) {
    timePart = base32Digits[quotient % 32]! + timePart
    quotient = Math.floor(quotient / 32)
  }

  const randomPart = Array.from(random.bytes(ulidRandomDigits), (byte) => base32Digits[byte % 32]).join('')
  return timePart + randomPart
}
