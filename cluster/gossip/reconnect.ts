// Joins the configured peers, and keeps trying to reach missing ones: configured peers, whose names are resolved again
// each time, and members that were lost.
//
// The address of a lost member may now belong to another machine, in a cloud even to a peer of another cluster.
// Therefore, that machine must confirm its name before it receives any data. Configured addresses are joined without
// this check.
import type { NodeAddress } from '../../protocols/memberlist/messages.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { Clock, Timer } from '../../src/core/ports/clock.ts'
import { printAddress, type Sockets } from '../../src/core/ports/sockets.ts'
import type { ExchangeProblems } from './exchange-problems.ts'
import type { Gossip } from './gossip.ts'
import type { MemberNode } from './members.ts'
import type { GossipMetrics } from './metrics.ts'
import type { GossipOptions } from './options.ts'

/** How often configured peers are resolved and joined if `reconnectIntervalMs` is 0. */
export const refreshEveryMs = 15_000

export class Reconnector {
  readonly #gossip: Gossip
  readonly #options: GossipOptions
  readonly #sockets: Sockets
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #metrics: GossipMetrics
  readonly #problems: ExchangeProblems
  readonly #configuredPeers: readonly NodeAddress[]
  /** Members that are gone, by address. */
  readonly #lostMembers = new Map<string, MemberNode & Readonly<{ sinceMs: number }>>()
  /** Configured addresses that lead back to this peer. */
  readonly #ownAddresses = new Set<string>()
  /** The configured peers that the last attempt could not resolve or join. */
  #unreachedPeers: readonly string[] = []
  #timer: Timer | null = null
  #isClosed = false

  constructor(
    gossip: Gossip,
    configured: readonly NodeAddress[],
    options: GossipOptions,
    sockets: Sockets,
    clock: Clock,
    logger: Logger,
    metrics: GossipMetrics,
    problems: ExchangeProblems,
  ) {
    this.#gossip = gossip
    this.#options = options
    this.#sockets = sockets
    this.#clock = clock
    this.#logger = logger
    this.#metrics = metrics
    this.#problems = problems
    this.#configuredPeers = configured
    this.#ownAddresses.add(printAddress(gossip.self.address))
  }

  /** Joins the configured peers, and schedules regular retries. Resolves after the first attempt. */
  async start(): Promise<void> {
    await this.#joinConfigured()
    this.#schedule()
  }

  #schedule(): void {
    if (this.#isClosed) return
    const delayMs = this.#options.reconnectIntervalMs || refreshEveryMs
    this.#timer = this.#clock.after(delayMs, () => {
      void Promise.all([this.#joinConfigured(), this.#rejoinLostMembers()]).then(() => this.#schedule())
    })
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  onJoined({ address }: MemberNode): void {
    this.#lostMembers.delete(printAddress(address))
  }

  onGone({ name, address }: MemberNode): void {
    this.#lostMembers.set(printAddress(address), { name, address, sinceMs: this.#clock.monotonicMs() })
  }

  #liveAddresses(): Set<string> {
    return new Set(this.#gossip.members.live().map(({ address }) => printAddress(address)))
  }

  /** The addresses of configured peers and former members that are not in the cluster now. */
  missing(): string[] {
    const liveAddresses = this.#liveAddresses()
    const candidates = new Set([...this.#unreachedPeers, ...this.#lostMembers.keys()])
    return [...candidates].filter((address) => !liveAddresses.has(address))
  }

  /** Joins the configured peers that are not members yet. */
  async #joinConfigured(): Promise<void> {
    const resolvedByPeer = await Promise.all(this.#configuredPeers.map((peer) => this.#resolve(peer)))
    const liveAddresses = this.#liveAddresses()
    const addresses = new Map(resolvedByPeer.flat().map((address) => [printAddress(address), address]))
    const unresolvedPeers = this.#configuredPeers.filter((_, i) => resolvedByPeer[i]!.length === 0)

    const unreachedPeers = unresolvedPeers.map(printAddress)
    for (const peer of unreachedPeers)
      this.#problems.onFailure(peer, { kind: 'unreachable', cause: 'cannot resolve its name' })
    await Promise.all(
      Array.from(addresses, async ([addressText, address]) => {
        const isInCluster = liveAddresses.has(addressText) || this.#ownAddresses.has(addressText)
        if (isInCluster || this.#isClosed) return

        const wasMember = this.#lostMembers.has(addressText)
        try {
          await this.#gossip.exchange(address, { join: true })
          this.#metrics[wasMember ? 'reconnections' : 'refreshes'].inc()
          // An address that responds without becoming a member may be another address of this peer
          const hasBecomeMember = this.#liveAddresses().has(addressText)
          if (!hasBecomeMember && (await this.#isSelf(address))) this.#ownAddresses.add(addressText)
        } catch (thrown) {
          unreachedPeers.push(addressText)
          this.#metrics[wasMember ? 'reconnectionsFailed' : 'refreshesFailed'].inc()
          this.#logger.debug({ addr: addressText, err: messageOf(thrown) }, 'Failed to join a peer')
        }
      }),
    )
    this.#unreachedPeers = unreachedPeers
  }

  /** The addresses of a peer; [] if its name is unknown, or resolving it takes too long. */
  async #resolve({ host, port }: NodeAddress): Promise<NodeAddress[]> {
    const lookup = new Promise<readonly string[]>((resolve) => {
      const timer = this.#clock.after(this.#options.peersResolveTimeoutMs, () => resolve([]))
      void this.#sockets.lookUp(host).then((found) => {
        timer.cancel()
        resolve(found)
      })
    })
    const ips = await lookup
    return ips.map((ip) => ({ host: ip, port }))
  }

  /** Resolves to whether the member at an address has this name. Rejects if nothing responds. */
  #ping(name: string, address: NodeAddress): Promise<boolean> {
    const { self } = this.#gossip
    // Any sequence number will do, because this ping has a stream of its own
    const ping = { kind: 'ping', sequence: 0, node: name, source: self.address, sourceNode: self.name } as const
    return this.#gossip.ping(ping, address, this.#options.tcpTimeoutMs)
  }

  #isSelf(address: NodeAddress): Promise<boolean> {
    return this.#ping(this.#gossip.self.name, address).catch(() => false)
  }

  /**
   * Tries to rejoin the lost members, and forgets those that are gone for too long or whose address has a new owner.
   */
  async #rejoinLostMembers(): Promise<void> {
    const { reconnectTimeoutMs, reconnectIntervalMs } = this.#options
    const isReconnectingOff = reconnectIntervalMs === 0
    if (isReconnectingOff) return

    // `#joinConfigured` already retries these addresses
    const configuredAddresses = new Set(this.#unreachedPeers)
    const hasTimeLimit = reconnectTimeoutMs > 0
    await Promise.all(
      Array.from(this.#lostMembers, async ([addressText, { name, address, sinceMs }]) => {
        if (hasTimeLimit && this.#clock.monotonicMs() - sinceMs > reconnectTimeoutMs) {
          this.#lostMembers.delete(addressText)
          return
        }
        if (configuredAddresses.has(addressText) || this.#isClosed) return

        try {
          const hasSameName = await this.#ping(name, address)
          if (hasSameName) {
            await this.#gossip.exchange(address, { join: true })
            this.#metrics.reconnections.inc()
          } else if (this.#lostMembers.get(addressText)?.name === name) {
            this.#lostMembers.delete(addressText)
            this.#logger.debug(
              { peer: name, addr: addressText },
              'Another machine now has the address of a lost peer: it is no longer tried',
            )
          }
        } catch (thrown) {
          this.#metrics.reconnectionsFailed.inc()
          this.#logger.debug({ peer: name, addr: addressText, err: messageOf(thrown) }, 'Failed to reconnect')
        }
      }),
    )
  }
}
