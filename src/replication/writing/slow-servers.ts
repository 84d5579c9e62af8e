// Finds a server of a NATS cluster that is alive but slow, and moves the leadership of its streams to the others. A stream needs only a
// majority of its servers, but always its leader, and NATS does not replace a leader that still sends heartbeats.
//
// A server is slow if all appends to the streams that it leads are slow, and those to all other streams are not. Leaders are looked up
// before and after the appends that decide, so that the pause of an election is not blamed on its winner. A server with a slow disk does
// not respond to these lookups, so they are also made in advance.
import { publish, subscribe } from '../../../cluster/messaging.ts'
import type { Bus, SharedLog } from '../../../cluster/ports.ts'
import { subjects } from '../../../protocols/bus/subjects.ts'
import { messageOf } from '../../base/errors.ts'
import { smallest } from '../../base/extremes.ts'
import type { Logger } from '../../base/logger.ts'
import type { ShardId } from '../../model/ids.ts'
import type { Clock, Timer } from '../../ports/clock.ts'

export type SlowServersDependencies = Readonly<{ log: Pick<SharedLog, 'leaderOf' | 'stepDown'>; bus: Bus; clock: Clock; logger: Logger }>

const windowMs = 4_000
const lookupEveryMs = 60_000
/** A stream is slow if its quickest append of a window takes `slowMs`, and `slowFactor` times as long as the quickest of all streams. */
const slowMs = 250
const slowFactor = 4
/** After any node has asked for new leaders, no node does so for this long. */
const pauseMs = windowMs
/** How long a server counts as slow. Without streams, nothing shows that it has recovered. Meanwhile no other server loses its streams. */
const rememberedMs = 600_000

type Suspect = Readonly<{ server: string; shards: readonly ShardId[] }>

export class SlowServers {
  readonly #deps: SlowServersDependencies
  readonly #unsubscribe: () => void
  /** By shard: the quickest append of the current window. */
  readonly #quickestMs = new Map<ShardId, number>()
  /** By shard: the last server that has responded as its leader. */
  readonly #leaders = new Map<ShardId, string>()
  #lookedUpMs = -Infinity
  #suspect: Suspect | null = null
  #found = { server: '', atMs: -Infinity }
  /** Set from the first append of a window until it has been examined. */
  #timer: Timer | null = null
  #isStopped = false

  constructor(deps: SlowServersDependencies) {
    this.#deps = deps
    this.#unsubscribe = subscribe(deps.bus, subjects.slowServer, (server) => this.#remember(server))
  }

  /** The name of the server that a node has recently found slow. */
  get server(): string | null {
    return this.#deps.clock.monotonicMs() - this.#found.atMs < rememberedMs ? this.#found.server : null
  }

  /** Notes an append that has succeeded or timed out. */
  note(shard: ShardId, durationMs: number): void {
    if (this.#isStopped) return
    this.#quickestMs.set(shard, Math.min(durationMs, this.#quickestMs.get(shard) ?? Infinity))
    this.#timer ??= this.#deps.clock.after(windowMs, () => void this.#endWindow())
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    this.#unsubscribe()
  }

  async #endWindow(): Promise<void> {
    const before = this.#suspect
    const suspect = (this.#suspect = await this.#findSuspect())
    if (suspect !== null && suspect.server === before?.server && !this.#isStopped) await this.#relieve(suspect)
    this.#quickestMs.clear()
    this.#timer = null
  }

  async #findSuspect(): Promise<Suspect | null> {
    const limitMs = Math.max(slowMs, slowFactor * smallest([...this.#quickestMs.values()]))
    const all = [...this.#quickestMs.keys()]
    const slow = all.filter((shard) => this.#quickestMs.get(shard)! > limitMs)
    if (slow.length > 0 || this.#deps.clock.monotonicMs() - this.#lookedUpMs > lookupEveryMs) await this.#lookUp(all)
    const leaders = this.#leaders
    const [server, ...others] = new Set(slow.flatMap((shard) => leaders.get(shard) ?? []))
    const shards = all.filter((shard) => leaders.get(shard) === server)
    return server !== undefined && others.length === 0 && shards.every((shard) => slow.includes(shard)) ? { server, shards } : null
  }

  async #lookUp(shards: readonly ShardId[]): Promise<void> {
    this.#lookedUpMs = this.#deps.clock.monotonicMs()
    const servers = await Promise.all(shards.map((shard) => this.#deps.log.leaderOf(shard)))
    for (const [i, server] of servers.entries()) if (server !== null) this.#leaders.set(shards[i]!, server)
  }

  async #relieve({ server, shards }: Suspect): Promise<void> {
    const { log, bus, clock, logger } = this.#deps
    if ((this.server ?? server) !== server || clock.monotonicMs() - this.#found.atMs < pauseMs) return
    const level = this.server === null ? 'warn' : 'debug'
    this.#remember(server)
    try {
      publish(bus, subjects.slowServer, server)
      await Promise.all(shards.map((shard) => log.stepDown(shard)))
    } catch (thrown) {
      logger[level]({ server, err: messageOf(thrown) }, 'Cannot move the streams of a slow NATS server to others')
    }
  }

  #remember(server: string): void {
    if (server !== this.server) this.#deps.logger.warn({ server }, 'A NATS server is much slower than the others')
    this.#found = { server, atMs: this.#deps.clock.monotonicMs() }
  }
}
