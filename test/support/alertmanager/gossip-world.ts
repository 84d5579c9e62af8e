// Alertmanager peers with their stores on a simulated network, each with a wall clock and a disk of its own.
import { openPeer, type GossipPeer } from '../../../cluster/gossip/peer.ts'
import { type GossipOptions } from '../../../cluster/gossip/options.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import type { NotificationStore } from '../../../src/alerting/alertmanager/notification-log.ts'
import type { SilenceStore } from '../../../src/alerting/alertmanager/silences.ts'
import type { Clock } from '../../../src/core/ports/clock.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'
import { simulatedWire, type SimulatedWire } from '../../../src/core/ports/simulated/sockets.ts'
import { defaultGossipOptions } from '../default-options.ts'
import { openNotifications, openSilences } from './shared-state.ts'

export const gossipPort = 9094

export type SimulatedPeer = Readonly<{
  host: string
  peer: GossipPeer
  silences: SilenceStore
  log: NotificationStore
  metrics: MetricsRegistry
  /** The details of the present notices, by their texts. */
  notices: ReadonlyMap<string, readonly string[]>
}>

export class GossipWorld {
  readonly clock = simulatedClock(Date.parse('2026-01-01T00:00:00Z'))
  readonly wire: SimulatedWire
  #seed: number

  constructor(seed = 1) {
    this.#seed = seed * 1000
    this.wire = simulatedWire(this.clock, seededRng(seed))
    this.wire.faults.delayMs = [0.2, 2]
  }

  /** A peer on the machine with this address. */
  async start(
    host: string,
    others: readonly string[],
    options: Partial<GossipOptions> = {},
    clock: Clock = this.clock,
  ): Promise<SimulatedPeer> {
    const random = simulatedRandom(++this.#seed)
    const metrics = new MetricsRegistry()
    const silences = openSilences(clock, { random })
    const log = openNotifications(clock)
    const peers = others.map((other) => `${other}:${gossipPort}`)
    const notices = new Map<string, readonly string[]>()
    const opening = openPeer(
      { ...defaultGossipOptions, peers, ...options },
      {
        sockets: this.wire.sockets(host),
        clock,
        random,
        logger: silentLogger,
        metrics,
        states: [silences, log],
        notices: { add: (text, details) => notices.set(text, details), remove: (text) => notices.delete(text) },
      },
    )
    return { host, peer: await opening, silences, log, metrics, notices }
  }

  /** What each sees, by address. */
  seen(...peers: readonly SimulatedPeer[]): string[] {
    return peers.map(({ peer }) =>
      peer
        .members()
        .map(({ address }) => address.replace(`:${gossipPort}`, ''))
        .sort((a, b) => (a < b ? -1 : 1))
        .join(' '),
    )
  }
}
