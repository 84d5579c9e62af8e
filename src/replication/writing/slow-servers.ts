// Finds a server of a NATS cluster that is alive but slow, and moves the leadership of its streams to the others. A
// stream needs only a majority of its servers, but always its leader, and NATS does not replace a leader that still
// sends heartbeats.
//
// A server is slow if all appends to the streams that it leads are slow, and those to all other streams are not.
// Leaders are looked up before and after the appends that decide, so that the pause of an election is not blamed on its
// winner. A server with a slow disk does not respond to these lookups, so they are also made in advance.
//
// If one server leads all streams, as with one shard, there is nothing to compare it with. Very slow streams are then
// moved as a trial, and the server counts as slow if that helps. If it does not, the streams stay with their new
// leader, so leadership does not circle.
//
// Each shard's log is one stream. Every node watches its own appends, and announces its findings and trials to the
// other nodes, so that they do not all move streams at once.
import { publish, subscribe } from '../../../cluster/messaging.ts'
import type { Bus, SharedLog } from '../../../cluster/ports.ts'
import { subjects } from '../../../protocols/bus/subjects.ts'
import { messageOf } from '../../base/errors.ts'
import { smallest } from '../../base/extremes.ts'
import type { Logger } from '../../base/logger.ts'
import type { ShardId } from '../../model/ids.ts'
import type { Clock, Timer } from '../../ports/clock.ts'

export type SlowServersDependencies = Readonly<{
  log: Pick<SharedLog, 'leaderOf' | 'stepDown' | 'leaveServer'>
  bus: Bus
  clock: Clock
  logger: Logger
}>

/** Appends are examined in windows of this length. A server must be the suspect of two windows in a row. */
const windowMs = 4_000
const lookupEveryMs = 60_000
/**
 * A stream is slow if its quickest append of a window takes `slowMs`, and `slowFactor` times as long as the quickest of
 * all streams.
 */
const slowMs = 250
const slowFactor = 4
/** The limit for a server that leads all streams. */
const soleLeaderSlowMs = 1_000
/** How long a trial that has not helped prevents the next one, unless appends become quick meanwhile. */
const failedTrialMs = 3_600_000
/** After a server was found slow, no other one loses its streams for this long. */
const nextServerMs = 60_000
/** A trial has helped if appends become quick within this time. */
const trialMs = nextServerMs
/** After any node has asked for new leaders, no node does so for this long. */
const pauseMs = windowMs
/** Lets the announcement and the requests to step down go out before this node disconnects from a slow server. */
const leaveAfterMs = 1_000
/** How long a server counts as slow. Without streams, nothing shows that it has recovered. */
const rememberedMs = 600_000

/** A server that was slow in one window, with the shards whose streams it leads. */
type Suspect = Readonly<{ server: string; shards: readonly ShardId[]; isSoleLeader: boolean }>
/**
 * The latest trial by any node, which moved the streams away from `server`. `isWitnessed`: this node suspected the
 * server too. Only then do its quick appends afterwards show that the trial has helped.
 */
type Trial = Readonly<{ server: string; atMs: number; isWitnessed: boolean }>

export class SlowServers {
  readonly #deps: SlowServersDependencies
  readonly #unsubscribers: readonly (() => void)[]
  /** By shard: the quickest append of the current window. */
  readonly #quickestMs = new Map<ShardId, number>()
  /** By shard: the last server that has responded as its leader. */
  readonly #leaders = new Map<ShardId, string>()
  /** Shards that were slow, and so may have changed their leader, until a later lookup succeeds. */
  readonly #unconfirmed = new Set<ShardId>()
  #lookedUpMs = -Infinity
  #suspect: Suspect | null = null
  #trial: Trial | null = null
  /** The last server that any node has found slow. */
  #found = { server: '', atMs: -Infinity }
  /** Set from the first append of a window until it has been examined. */
  #timer: Timer | null = null
  #isStopped = false

  constructor(deps: SlowServersDependencies) {
    this.#deps = deps
    this.#unsubscribers = [
      subscribe(deps.bus, subjects.slowServer, (server) => this.#markSlow(server)),
      subscribe(deps.bus, subjects.suspectedServer, (server) => this.#noteTrial(server)),
    ]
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
    for (const end of this.#unsubscribers) end()
  }

  async #endWindow(): Promise<void> {
    const before = this.#suspect
    const suspect = await this.#findSuspect()
    this.#suspect = suspect
    if (this.#isStopped) return

    if (suspect !== null && suspect.server === before?.server)
      await (suspect.isSoleLeader ? this.#beginTrial(suspect) : this.#moveFromSlowServer(suspect))
    else if (this.#quickestMs.values().every((durationMs) => durationMs <= slowMs)) this.#endTrial()
    this.#quickestMs.clear()
    this.#timer = null
  }

  async #findSuspect(): Promise<Suspect | null> {
    const quickestMs = smallest([...this.#quickestMs.values()])
    const areAllSlow = quickestMs > soleLeaderSlowMs
    const limitMs = areAllSlow ? soleLeaderSlowMs : Math.max(slowMs, slowFactor * quickestMs)
    const all = [...this.#quickestMs.keys()]
    const slow = all.filter((shard) => this.#quickestMs.get(shard)! > limitMs)

    const isLookupDue = this.#deps.clock.monotonicMs() - this.#lookedUpMs > lookupEveryMs
    const mayHaveMoved = all.some((shard) => this.#unconfirmed.has(shard))
    if (slow.length > 0 || isLookupDue || mayHaveMoved || this.#trial !== null) await this.#lookUpLeaders(all)

    // If the server was already slow when this node started, no lookup has returned its name. Wait longer for it
    const leaders = this.#leaders
    const isSlowLeaderUnknown = slow.length > 0 && !slow.some((shard) => leaders.has(shard))
    if (isSlowLeaderUnknown) await this.#lookUpLeaders(slow, { waitsForSync: true })

    // Slow streams may get a new leader. Learn its name in the next window, while that server still responds
    for (const shard of slow) if (leaders.has(shard)) this.#unconfirmed.add(shard)

    // There is a suspect only if one server leads all slow streams, and leads no quick one
    const [server, ...others] = new Set(slow.flatMap((shard) => leaders.get(shard) ?? []))
    const shards = all.filter((shard) => leaders.get(shard) === server)
    if (server === undefined || others.length > 0 || !shards.every((shard) => slow.includes(shard))) return null
    return { server, shards, isSoleLeader: areAllSlow }
  }

  /**
   * Returns the leader of each shard; null if it is unknown.
   * @param waitsForSync waits long enough for a server with a slow disk.
   */
  async #lookUpLeaders(shards: readonly ShardId[], { waitsForSync = false } = {}): Promise<(string | null)[]> {
    this.#lookedUpMs = this.#deps.clock.monotonicMs()
    const servers = await Promise.all(shards.map((shard) => this.#deps.log.leaderOf(shard, waitsForSync)))
    for (const [i, server] of servers.entries()) {
      if (server === null) continue
      this.#leaders.set(shards[i]!, server)
      this.#unconfirmed.delete(shards[i]!)
    }
    return servers
  }

  async #beginTrial({ server, shards }: Suspect): Promise<void> {
    const last = this.#trial
    const sinceMs = this.#deps.clock.monotonicMs() - (last?.atMs ?? -Infinity)
    // If the last trial suspected another server, moving the streams has not helped, so wait much longer
    if (sinceMs < (last?.server === server ? pauseMs : failedTrialMs)) return

    // Confirm that the suspect still leads. Appends also time out if it is dead, or its successor is just as slow
    const leaders = await this.#lookUpLeaders(shards, { waitsForSync: true })
    const led = shards.filter((_, i) => leaders[i] === server)
    // Another node may have begun a trial during the lookup
    if (led.length === 0 || this.#trial !== last || this.#isStopped) return

    this.#noteTrial(server)
    this.#announce(subjects.suspectedServer, server)
    await this.#move(server, led, last === null ? 'warn' : 'debug')
  }

  #noteTrial(server: string): void {
    const isWitnessed = this.#suspect?.server === server || (this.#trial?.server === server && this.#trial.isWitnessed)
    this.#trial = { server, atMs: this.#deps.clock.monotonicMs(), isWitnessed }
  }

  /**
   * Called after a window in which all appends were quick. If the trial has just moved the streams, their former leader
   * was the cause, and counts as slow.
   */
  #endTrial(): void {
    if (this.#trial === null) return
    const { server, atMs, isWitnessed } = this.#trial
    this.#trial = null
    const hasMoved = this.#quickestMs.keys().every((shard) => this.#leaders.get(shard) !== server)
    if (!isWitnessed || !hasMoved || this.#deps.clock.monotonicMs() - atMs > trialMs) return

    this.#markSlow(server)
    this.#announce(subjects.slowServer, server)
  }

  async #moveFromSlowServer({ server, shards }: Suspect): Promise<void> {
    const sinceFoundMs = this.#deps.clock.monotonicMs() - this.#found.atMs
    const waitMs = server === this.server ? pauseMs : nextServerMs
    if (sinceFoundMs < waitMs) return

    // Only the first failure to move streams is worth a warning
    const level = this.server === null ? 'warn' : 'debug'
    this.#markSlow(server)
    this.#announce(subjects.slowServer, server)
    await this.#move(server, shards, level)
  }

  #announce(topic: typeof subjects.slowServer, server: string): void {
    try {
      publish(this.#deps.bus, topic, server)
    } catch (thrown) {
      this.#deps.logger.debug({ server, err: messageOf(thrown) }, 'Cannot notify other nodes of a slow NATS server')
    }
  }

  async #move(server: string, shards: readonly ShardId[], level: 'warn' | 'debug'): Promise<void> {
    const { log, logger } = this.#deps
    try {
      await Promise.all(shards.map((shard) => log.stepDown(shard)))
    } catch (thrown) {
      logger[level]({ server, err: messageOf(thrown) }, 'Cannot move the streams of a slow NATS server to others')
    }
  }

  /** Records a finding of any node. If it is new, also makes this node's connection leave that server. */
  #markSlow(server: string): void {
    const { log, clock, logger } = this.#deps
    if (server !== this.server) {
      logger.warn({ server }, 'A NATS server is much slower than the others')
      // The server also holds up its clients' requests about streams that others lead
      clock.after(leaveAfterMs, () => {
        if (!this.#isStopped) log.leaveServer?.(server)
      })
    }
    this.#found = { server, atMs: clock.monotonicMs() }
  }
}
