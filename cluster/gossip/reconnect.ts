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
import type { Gossip } from './gossip.ts'
import type { MemberNode } from './members.ts'
import type { GossipMetrics } from './metrics.ts'
import type { GossipOptions } from './options.ts'

/** How often configured peers are resolved and joined if `reconnectIntervalMs` is 0. */
const refreshMs = 15_000

export class Reconnector {
  readonly #gossip: Gossip
  readonly #options: GossipOptions
  readonly #sockets: Sockets
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #metrics: GossipMetrics
  readonly #configured: readonly NodeAddress[]
  /** Members that are gone, by address. */
  readonly #gone = new Map<string, MemberNode & Readonly<{ sinceMs: number }>>()
  /** Configured addresses that lead back to this peer. */
  readonly #own = new Set<string>()
  /** The configured peers that the last attempt could not resolve or join. */
  #missing: readonly string[] = []
  #timer: Timer | null = null
  #closed = false

  constructor(
    gossip: Gossip,
    configured: readonly NodeAddress[],
    options: GossipOptions,
    sockets: Sockets,
    clock: Clock,
    logger: Logger,
    metrics: GossipMetrics,
  ) {
    this.#gossip = gossip
    this.#options = options
    this.#sockets = sockets
    this.#clock = clock
    this.#logger = logger
    this.#metrics = metrics
    this.#configured = configured
    this.#own.add(printAddress(gossip.self.address))
  }

  /** Joins the configured peers, and schedules regular retries. Resolves after the first attempt. */
  async start(): Promise<void> {
    const joined = await this.#joinConfigured()
    if (this.#configured.length > 0 && joined === 0 && this.#missing.length > 0)
      this.#logger.warn({ peers: this.#missing }, 'Failed to join cluster; trying again')
    this.#schedule()
  }
  #schedule(): void {
    if (this.#closed) return
    this.#timer = this.#clock.after(this.#options.reconnectIntervalMs || refreshMs, () => {
      void Promise.all([this.#joinConfigured(), this.#findGone()]).then(() => this.#schedule())
    })
  }
  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  onJoined({ address }: MemberNode): void {
    this.#gone.delete(printAddress(address))
  }
  onGone({ name, address }: MemberNode): void {
    this.#gone.set(printAddress(address), { name, address, sinceMs: this.#clock.monotonicMs() })
  }

  #live(): Set<string> {
    return new Set(this.#gossip.members.live().map(({ address }) => printAddress(address)))
  }
  /** The addresses of configured peers and former members that are not in the cluster now. */
  missing(): string[] {
    const live = this.#live()
    return [...new Set([...this.#missing, ...this.#gone.keys()])].filter((address) => !live.has(address))
  }

  /** Joins the configured peers that are not members yet, and returns how many of them responded. */
  async #joinConfigured(): Promise<number> {
    const lists = await Promise.all(this.#configured.map((peer) => this.#resolve(peer)))
    const live = this.#live()
    const addresses = new Map(lists.flat().map((address) => [printAddress(address), address]))
    const missing = this.#configured.filter((_, i) => lists[i]!.length === 0).map(printAddress)
    let joined = 0
    await Promise.all(
      Array.from(addresses, async ([text, address]) => {
        if (live.has(text) || this.#own.has(text) || this.#closed) return
        const wasHere = this.#gone.has(text)
        try {
          await this.#gossip.exchange(address, { join: true })
          joined++
          this.#metrics[wasHere ? 'reconnections' : 'refreshes'].inc()
          // An address that responds without becoming a member may be another address of this peer
          if (!this.#live().has(text) && (await this.#isSelf(address))) this.#own.add(text)
        } catch (thrown) {
          missing.push(text)
          this.#metrics[wasHere ? 'reconnectionsFailed' : 'refreshesFailed'].inc()
          this.#logger.debug({ addr: text, err: messageOf(thrown) }, 'Failed to join a peer')
        }
      }),
    )
    this.#missing = missing
    return joined
  }

  /** The addresses of a peer; [] if its name is unknown, or resolving it takes too long. */
  async #resolve({ host, port }: NodeAddress): Promise<NodeAddress[]> {
    const late = new Promise<readonly string[]>((resolve) => {
      const timer = this.#clock.after(this.#options.peersResolveTimeoutMs, () => resolve([]))
      void this.#sockets.lookUp(host).then((found) => {
        timer.cancel()
        resolve(found)
      })
    })
    return (await late).map((address) => ({ host: address, port }))
  }

  /** Resolves to whether the member at an address has this name. Rejects if nothing responds. */
  #ping(name: string, address: NodeAddress): Promise<boolean> {
    const { self } = this.#gossip
    const ping = { kind: 'ping', sequence: 0, node: name, source: self.address, sourceNode: self.name } as const
    return this.#gossip.ping(ping, address, this.#options.tcpTimeoutMs)
  }
  #isSelf(address: NodeAddress): Promise<boolean> {
    return this.#ping(this.#gossip.self.name, address).catch(() => false)
  }

  /**
   * Tries to rejoin the lost members, and forgets those that are gone for too long or whose address has a new owner.
   */
  async #findGone(): Promise<void> {
    const { reconnectTimeoutMs, reconnectIntervalMs } = this.#options
    if (reconnectIntervalMs === 0) return
    const configured = new Set(this.#missing)
    await Promise.all(
      Array.from(this.#gone, async ([text, { name, address, sinceMs }]) => {
        if (reconnectTimeoutMs > 0 && this.#clock.monotonicMs() - sinceMs > reconnectTimeoutMs)
          return void this.#gone.delete(text)
        if (configured.has(text) || this.#closed) return
        try {
          if (await this.#ping(name, address)) {
            await this.#gossip.exchange(address, { join: true })
            this.#metrics.reconnections.inc()
          } else if (this.#gone.get(text)?.name === name) {
            this.#gone.delete(text)
            this.#logger.debug(
              { peer: name, addr: text },
              'Another machine now has the address of a lost peer: it is no longer tried',
            )
          }
        } catch (thrown) {
          this.#metrics.reconnectionsFailed.inc()
          this.#logger.debug({ peer: name, addr: text, err: messageOf(thrown) }, 'Failed to reconnect')
        }
      }),
    )
  }
}
