// Finds NATS servers that are missing or behind. The hive works as usual while a majority of each stream's servers
// works, so nothing else would show that one more failure stops the hive. This file reads what the leaders of the
// streams report on their followers, which needs no NATS system account.
//
// In NATS' report on a follower (PeerInfo), `current` says that it is up to date, `lag` is the number of records that
// it lacks, and `active` the nanoseconds since the leader last heard from it, or 0 if the leader never has.
import type { PeerInfo, StreamInfo } from '@nats-io/jetstream'
import { natsServerText, type NatsServerStatus } from '../../protocols/http/cluster-responses.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { MetricFamily } from '../../src/core/base/metrics.ts'
import { compareText } from '../../src/core/model/labels.ts'
import { splitHostPort } from '../../src/core/model/net/address.ts'
import { every, type Clock } from '../../src/core/ports/clock.ts'
import type { NatsRedundancy } from '../ports.ts'

export type ServerHealthDependencies = Readonly<{
  /** The names of the streams that the hive needs. */
  streams: () => readonly string[]
  /** Null without a response. */
  info: (stream: string) => Promise<StreamInfo | null>
  /** The addresses of the servers, which show whether several run on one machine. */
  addresses: () => readonly string[]
  clock: Clock
  logger: Logger
}>

export type NatsHealth = Readonly<{
  servers: readonly NatsServerStatus[]
  redundancy: NatsRedundancy
  laggingNow: ServerHealth['laggingNow']
}>

/** The last response of a stream's leader. It is outdated if no leader has responded to the latest poll. */
type StreamView = Readonly<{ info: StreamInfo; servers: readonly NatsServerStatus[]; isOutdated: boolean }>

const pollEveryMs = 10_000
/** Streams with a problem are always polled. The others take turns. */
const streamsPerPoll = 17
/**
 * Followers respond to their leader every second. NATS may need minutes to call a server offline whose machine has
 * died.
 */
const missingAfterNs = 15e9
/** Stricter limits, for the decision to stop another server. Under load, a follower always lacks a few records. */
const silenceNsMax = 3e9
const lagRecordsMax = 20
/** The fewest replicas of which a majority is left after a loss. */
const redundantReplicasMin = 3
const worstFirst = ['missing', 'behind', 'current'] as const

export class ServerHealth {
  readonly stop: () => void
  readonly #deps: ServerHealthDependencies
  /** By the name of the stream. */
  readonly #views = new Map<string, StreamView>()
  #pollCount = 0
  #isPolling = false

  constructor(deps: ServerHealthDependencies) {
    this.#deps = deps
    this.stop = every(deps.clock, pollEveryMs, () => void this.#poll())
    void this.#poll()
  }

  /** The worst state of each server in any stream. While no stream has a leader, the last known states. */
  get servers(): NatsServerStatus[] {
    const views = [...this.#views.values()]
    const recentViews = views.filter(({ isOutdated }) => !isOutdated)
    const bestViews = recentViews.length > 0 ? recentViews : views

    const statuses = bestViews.flatMap(({ servers }) => servers)
    statuses.sort((a, b) => compareText(a.name, b.name) || worstFirst.indexOf(a.state) - worstFirst.indexOf(b.state))
    // Keeps the first entry of each server, which is its worst state
    return statuses.filter(({ name }, i) => name !== statuses[i - 1]?.name)
  }

  get redundancy(): NatsRedundancy {
    const views = [...this.#views.values()]
    const hasRecentView = (stream: string): boolean => this.#views.get(stream)?.isOutdated === false
    if (!this.#deps.streams().every(hasRecentView)) return 'unknown'
    if (views.some(({ info }) => info.config.num_replicas < redundantReplicasMin)) return 'too-few-replicas'
    if (views.some((view) => countSpareServers(view) < 1)) return 'server-lost'

    // A machine must not run more servers than any stream can lose
    const byHost = Map.groupBy(new Set(this.#deps.addresses()), (address) => splitHostPort(address).host)
    const exceedsSpares = (addressesOfHost: readonly string[]): boolean =>
      views.some((view) => addressesOfHost.length > countSpareServers(view))
    return byHost.values().some(exceedsSpares) ? 'shared-machine' : 'redundant'
  }

  /**
   * Asks all streams for the servers that could not stand in for another one now; null if a stream has no leader.
   * Unlike `servers`, which must not raise false alarms, it gives no server the benefit of the doubt.
   */
  async laggingNow(): Promise<string[] | null> {
    const infos = await Promise.all(this.#deps.streams().map((name) => this.#deps.info(name)))
    const lagging = new Set<string>()
    for (const info of infos) {
      if (info === null) return null
      const lacksLeader = info.config.num_replicas > 1 && !info.cluster?.leader
      if (lacksLeader) return null

      for (const peer of followersOf(info)) if (!canStandIn(peer)) lagging.add(peer.name)
    }
    return [...lagging].sort(compareText)
  }

  metric(): MetricFamily {
    return {
      name: 'promhive_cluster_nats_server',
      help: 'Is 1 for the state of each NATS server that stores replicated streams of the hive: current, behind or missing.',
      kind: 'gauge',
      samples: this.servers.map(({ name, state }) => ({
        suffix: '',
        labels: ['server', name, 'state', state],
        value: 1,
      })),
    }
  }

  async #poll(): Promise<void> {
    if (this.#isPolling) return
    const previous = this.servers
    const streams = this.#deps.streams()

    // The streams are divided into groups of `streamsPerPoll`, which take turns
    const groupCount = Math.ceil(streams.length / streamsPerPoll)
    const currentGroup = this.#pollCount % groupCount
    this.#pollCount++
    const streamsToPoll = streams.filter((name, i) => {
      const isInCurrentGroup = Math.floor(i / streamsPerPoll) === currentGroup
      return isInCurrentGroup || !isHealthy(this.#views.get(name))
    })

    this.#isPolling = true
    await Promise.all(streamsToPoll.map((name) => this.#update(name)))
    this.#isPolling = false

    this.#logChanges(previous)
  }

  #logChanges(previous: readonly NatsServerStatus[]): void {
    for (const server of this.servers) {
      const previousState = previous.find(({ name }) => name === server.name)?.state ?? 'current'
      if (server.state === previousState) continue
      const level = server.state === 'current' ? 'info' : 'warn'
      this.#deps.logger[level]({}, natsServerText(server))
    }
  }

  async #update(stream: string): Promise<void> {
    const info = await this.#deps.info(stream)
    const previous = this.#views.get(stream)
    const leader = info?.cluster?.leader

    if (info?.config.num_replicas === 1) {
      this.#views.set(stream, { info, servers: [], isOutdated: false })
    } else if (info !== null && leader) {
      const followers = followersOf(info).map((peer) => ({
        name: peer.name,
        state: judgeFollower(peer, info, previous?.info),
      }))
      this.#views.set(stream, { info, servers: [{ name: leader, state: 'current' }, ...followers], isOutdated: false })
    } else if (previous !== undefined) {
      this.#views.set(stream, { ...previous, isOutdated: true })
    }
  }
}

const followersOf = (info: StreamInfo): readonly PeerInfo[] => info.cluster?.replicas ?? []
const isCurrent = ({ state }: NatsServerStatus): boolean => state === 'current'
const isHealthy = (view: StreamView | undefined): boolean => view?.isOutdated === false && view.servers.every(isCurrent)

/** Whether a follower could keep up the majority if another server stopped now. */
function canStandIn({ offline, current, active, lag }: PeerInfo): boolean {
  const isResponsive = !offline && active <= silenceNsMax
  // NATS omits a `lag` of 0
  const isNearlyCurrent = active > 0 && (lag ?? 0) <= lagRecordsMax
  return isResponsive && (current || isNearlyCurrent)
}

/** How many more servers a stream can lose. */
function countSpareServers({ info, servers }: StreamView): number {
  const majority = Math.floor(info.config.num_replicas / 2) + 1
  return servers.filter(isCurrent).length - majority
}

/**
 * Judges a follower. One that lags is reported only if it also lagged at the previous poll.
 * @param previous the stream at the previous poll.
 */
function judgeFollower(peer: PeerInfo, info: StreamInfo, previous: StreamInfo | undefined): NatsServerStatus['state'] {
  if (peer.offline || peer.active > missingAfterNs) return 'missing'
  if (peer.current || previous === undefined) return 'current'

  const wasCurrent = followersOf(previous).some(({ name, current }) => name === peer.name && current)
  if (wasCurrent) return 'current'
  // This leader has never heard from the follower
  if (peer.active === 0) return 'missing'

  // Under load, a follower always lacks the newest records. It is behind if it also lacks some from before the last
  // poll
  const recordsSinceLastPoll = info.state.last_seq - previous.state.last_seq
  return peer.lag > recordsSinceLastPoll ? 'behind' : 'current'
}
