// Alertmanagers that gossip, in virtual time: the production code over simulated sockets, disks and clocks, with a
// Prometheus that sends them alerts and one telephone that they all ring.
import type { GossipOptions } from '../../../cluster/gossip/options.ts'
import { openPeer, type GossipPeer } from '../../../cluster/gossip/peer.ts'
import { NotificationMetrics } from '../../../src/alerting/alertmanager/notifying/notification-metrics.ts'
import { RunningSends } from '../../../src/alerting/alertmanager/notifying/running-sends.ts'
import type { Notification, Receiver } from '../../../src/alerting/alertmanager/notification.ts'
import type { NotificationStore } from '../../../src/alerting/alertmanager/notification-log.ts'
import type { SilenceStore } from '../../../src/alerting/alertmanager/silences.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { seededRng, type Rng } from '../../../src/core/base/rng.ts'
import {
  parseAlertmanagerConfig,
  type AlertmanagerConfig,
} from '../../../src/config/alertmanager/alertmanager-config.ts'
import { labelsFromObject, labelValue } from '../../../src/core/model/labels.ts'
import { momentOf } from '../../../src/core/model/moment.ts'
import type { Clock } from '../../../src/core/ports/clock.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk, type SimulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'
import { simulatedWire, type SimulatedWire } from '../../../src/core/ports/simulated/sockets.ts'
import { Alertmanager } from '../../../actors/alertmanager/alertmanager.ts'
import { defaultGossipOptions } from '../default-options.ts'
import { testRuntime } from '../runtime.ts'
import { openNotifications, openSilences } from './shared-state.ts'

export type AlertStatus = 'firing' | 'resolved'
/** One ring of the telephone. */
export type Call = Readonly<{
  atMs: number
  from: string
  group: string
  alerts: Readonly<Record<string, AlertStatus>>
}>

type Running = Readonly<{
  alertmanager: Alertmanager
  peer: GossipPeer
  silences: SilenceStore
  log: NotificationStore
  end: () => void
}>

export class ClusterMember {
  readonly host: string
  readonly disk: SimulatedDisk
  /** How far its wall clock is off. */
  skewMs = 0
  running: Running | null = null
  constructor(host: string, disk: SimulatedDisk) {
    this.host = host
    this.disk = disk
  }
}

/** Planted to see that the simulation finds them. */
export const mistakes = ['nobody waits', 'the log is not shared', 'changes are not spread', 'nothing is kept'] as const
export type Mistake = (typeof mistakes)[number]

export type ClusterOptions = Readonly<{
  count: number
  config: string
  peerTimeoutMs: number
  gossip: Partial<GossipOptions>
  mistake: Mistake | null
}>

export class AlertmanagerCluster {
  readonly clock = simulatedClock(Date.parse('2026-01-01T00:00:00Z'))
  readonly rng: Rng
  readonly wire: SimulatedWire
  readonly members: readonly ClusterMember[]
  readonly calls: Call[] = []
  /** Of a call: nobody answers; it was heard, but the caller is told otherwise. */
  readonly phone = { refused: 0, lostAnswer: 0, delayMs: [20, 200] as readonly [number, number] }
  /** Says for how long a call is sent away, as by status 429 with Retry-After; null: it is taken. */
  limit: () => number | null = () => null
  /** What a second integration of the receiver was told, which takes everything at once. */
  readonly letters: Call[] = []
  /** Calls that were heard although the caller does not know. */
  readonly unsure: Call[] = []
  readonly #options: ClusterOptions
  readonly #config: AlertmanagerConfig

  constructor(seed: number, options: ClusterOptions) {
    this.rng = seededRng(seed)
    this.#options = options
    this.#config = configOf(options.config)
    this.wire = simulatedWire(this.clock, this.rng.fork())
    this.wire.faults.delayMs = [0.2, 3]
    this.members = Array.from(
      { length: options.count },
      (_, i) => new ClusterMember(`10.0.0.${i + 1}`, simulatedDisk(this.rng.fork())),
    )
  }

  async start(member: ClusterMember): Promise<void> {
    const { clock, end } = clockOf(this.clock, member)
    const random = simulatedRandom(this.rng.below(2 ** 31))
    const metrics = new MetricsRegistry()
    const silences = openSilences(clock, { disk: member.disk, random })
    const log = openNotifications(clock, member.disk)
    const sends = new RunningSends(clock, (): string => peer.name)
    const peers = this.members.map(({ host }) => `${host}:9094`)
    const peer = await openPeer(
      { ...defaultGossipOptions, ...this.#options.gossip, peers },
      {
        sockets: this.wire.sockets(member.host),
        clock,
        random,
        logger: silentLogger,
        metrics,
        states: [silences, log, sends],
      },
    )
    const { mistake } = this.#options
    if (mistake === 'the log is not shared') log.broadcast = log.merge = () => {}
    if (mistake === 'changes are not spread') silences.broadcast = log.broadcast = () => {}
    const receiver = this.#receiver(member, clock)
    const alertmanager = new Alertmanager(
      {
        matcherMode: 'fallback',
        externalUrl: `http://${member.host}`,
        peerTimeoutMs: this.#options.peerTimeoutMs,
        startDelayMs: 0,
        sweepIntervalMs: 1_800_000,
        alertsPerNameMax: 0,
        groupKeysInMetrics: false,
        alertNamesInMetrics: false,
      },
      {
        clock,
        random: random.fork(),
        logger: silentLogger,
        metrics,
        notificationMetrics: new NotificationMetrics(metrics, { receiverNames: false }),
        runtime: testRuntime(clock, metrics),
        silences,
        log,
        peer,
        sends,
        events: null,
        openReceivers: (_, used) => ({
          receivers: new Map(Array.from(used, (name) => [name, [receiver, this.#letterBox(member)]])),
          routeLabels: () => [],
        }),
      },
    )
    alertmanager.apply(this.#config)
    member.running = { alertmanager, peer, silences, log, end }
  }

  /** As by a power cut: nothing is said, and what was not synced may be lost. */
  crash(member: ClusterMember): void {
    member.running?.end()
    member.running = null
    this.wire.crash(member.host)
    member.disk.crash()
    if (this.#options.mistake === 'nothing is kept') member.disk.remove('/data')
  }

  #receiver(member: ClusterMember, clock: Clock): Receiver {
    const { phone } = this
    return {
      integration: 'telephone',
      index: 0,
      sendResolved: true,
      send: async (notification) => {
        const [least, most] = phone.delayMs
        await clock.sleep(least + this.rng.next() * (most - least))
        const failed = { kind: 'failed', retry: true, reason: 'other', message: 'nobody answers' } as const
        if (this.rng.chance(phone.refused)) return failed
        const waitMs = this.limit()
        if (waitMs !== null)
          return { kind: 'failed', retry: true, reason: 'rateLimited', message: 'too many calls', waitMs }
        const call = this.#callOf(member, notification)
        this.calls.push(call)
        if (!this.rng.chance(phone.lostAnswer)) return { kind: 'sent' }
        this.unsure.push(call)
        return failed
      },
      close: async () => {},
    }
  }

  #letterBox(member: ClusterMember): Receiver {
    return {
      integration: 'letter',
      index: 0,
      sendResolved: true,
      send: async (notification) => (this.letters.push(this.#callOf(member, notification)), { kind: 'sent' }),
      close: async () => {},
    }
  }

  #callOf(member: ClusterMember, { alerts, groupLabels }: Notification): Call {
    const told = Object.fromEntries(alerts.map(({ labels, status }) => [labelValue(labels, 'instance'), status]))
    return { atMs: this.clock.nowMs(), from: member.host, group: labelValue(groupLabels, 'alertname'), alerts: told }
  }

  /** Tells every member that runs, as a Prometheus does. */
  post(
    alerts: readonly Readonly<{ labels: Readonly<Record<string, string>>; startsAtMs: number; endsAtMs: number }>[],
  ): void {
    const posted = alerts.map(({ labels, startsAtMs, endsAtMs }) => ({
      labels: labelsFromObject(labels),
      annotations: [],
      startsAt: momentOf(startsAtMs),
      endsAt: momentOf(endsAtMs),
      generatorUrl: '',
    }))
    for (const { running } of this.members) running?.alertmanager.post(posted)
  }

  /** Cuts what one side says to the other, and the other way round where `bothWays`. */
  cut(side: readonly ClusterMember[], bothWays: boolean, isCut = true): void {
    for (const { host } of side) {
      for (const other of this.members) {
        if (side.includes(other)) continue
        this.wire.setPartitioned(host, other.host, isCut)
        if (bothWays) this.wire.setPartitioned(other.host, host, isCut)
      }
    }
  }
  heal(): void {
    for (const one of this.members) this.cut([one], true, false)
    Object.assign(this.wire.faults, { lost: 0, twice: 0, reset: 0, delayMs: [0.2, 3] })
    Object.assign(this.phone, { refused: 0, lostAnswer: 0 })
  }
}

const configs = new Map<string, AlertmanagerConfig>()
function configOf(text: string): AlertmanagerConfig {
  const known = configs.get(text)
  if (known !== undefined) return known
  const { config, problems } = parseAlertmanagerConfig(text, 'alertmanager.yml')
  if (config === null) throw new Error(JSON.stringify(problems))
  configs.set(text, config)
  return config
}

/** The world's time with the member's idea of the date, until the member ends. */
function clockOf(world: Clock, member: ClusterMember): { clock: Clock; end: () => void } {
  let isOver = false
  const after: Clock['after'] = (delayMs, task) => world.after(delayMs, () => (isOver ? undefined : task()))
  return {
    clock: {
      nowMs: () => world.nowMs() + member.skewMs,
      monotonicMs: () => world.monotonicMs(),
      after,
      sleep: (delayMs) => new Promise((resolve) => void after(delayMs, resolve)),
    },
    end: () => (isOver = true),
  }
}
