// Detects failed members by pinging one after another, as in the SWIM protocol.
//
//   ping ──no ack in time──▶ indirect pings through others, and a ping over a stream ──no ack within the interval──▶ suspected
//
// If the other members do not respond either, this member is probably the faulty one, and waits longer before it
// suspects anybody.
import type {
  AckMessage,
  IndirectPingMessage,
  Message,
  NodeAddress,
  PingMessage,
  SuspectMessage,
} from '../../protocols/memberlist/messages.ts'
import type { Rng } from '../../src/core/base/rng.ts'
import type { Clock, Timer } from '../../src/core/ports/clock.ts'
import type { MemberNode, Members } from './members.ts'

export type ProberOptions = Readonly<{
  self: MemberNode
  members: Members
  clock: Clock
  rng: Rng
  probeIntervalMs: number
  probeTimeoutMs: number
  send: (messages: readonly Message[], to: NodeAddress) => void
  /** Pings a member over a stream; resolves with whether it answered. */
  pingByStream: (ping: PingMessage, to: NodeAddress, timeoutMs: number) => Promise<boolean>
  /** Reports the round trip of a direct ping. */
  onPingAnswered: (name: string, seconds: number) => void
}>

type PendingProbe = { ack: () => void; nack: () => void }

/** The change of the health score after a probe that was answered. */
const successPoints = -1
/** How many other members are asked for an indirect ping. */
const helpersMax = 3
/** At the worst, a probe takes eight times the interval. */
const healthScoreMax = 7

/** A ping with an empty name is for any member. One with another name is for an earlier owner of the address. */
export const isPingFor = (member: MemberNode, ping: PingMessage): boolean =>
  ping.node === '' || ping.node === member.name

export class Prober {
  /** The health score, where 0 is healthy. Each point adds one interval to the time that a probe waits. */
  healthScore = 0
  readonly #options: ProberOptions
  /** The pings that wait for an ack, by their sequence numbers. */
  readonly #pendingPings = new Map<number, PendingProbe>()
  #sequence = 0
  /** The members that have yet to be probed in this round. */
  #namesToProbe: string[] = []
  #timer: Timer | null = null
  #isClosed = false

  constructor(options: ProberOptions) {
    this.#options = options
    this.#schedule(options.rng.next() * options.probeIntervalMs)
  }

  #schedule(delayMs: number): void {
    if (this.#isClosed) return
    const { clock, probeIntervalMs } = this.#options
    this.#timer = clock.after(delayMs, () => {
      const startMs = clock.monotonicMs()
      void this.#probeNext().then(() => this.#schedule(Math.max(0, startMs + probeIntervalMs - clock.monotonicMs())))
    })
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  /** Negative points improve the score. */
  addToHealthScore(points: number): void {
    this.healthScore = Math.min(healthScoreMax, Math.max(0, this.healthScore + points))
  }

  /** Probes the next member. Each one has its turn once a round, in a new random order. */
  async #probeNext(): Promise<void> {
    const { members } = this.#options
    // If the round is over, the second attempt takes a member from a new one
    for (let attempt = 0; attempt < 2; attempt++) {
      while (this.#namesToProbe.length > 0) {
        const name = this.#namesToProbe.pop()!
        const member = members.find(name)
        if (member?.state === 'alive' || member?.state === 'suspect') return this.#probe(name)
      }

      members.forgetDead()
      this.#namesToProbe = members.shuffledOthers().map(({ name }) => name)
    }
  }

  async #probe(name: string): Promise<void> {
    const { members, self, clock, probeIntervalMs, probeTimeoutMs, send, pingByStream, onPingAnswered } = this.#options
    const { address, state, incarnation } = members.find(name)!
    const sequence = this.#nextSequence()
    const ping: PingMessage = { kind: 'ping', sequence, node: name, source: self.address, sourceNode: self.name }
    const suspicion: SuspectMessage = { kind: 'suspect', node: name, incarnation, from: self.name }
    const startMs = clock.monotonicMs()
    const totalWaitMs = probeIntervalMs * (this.healthScore + 1)

    // Waits for an ack, which comes from the member itself or through a helper
    let nackCount = 0
    let isDirect = true
    const acknowledged = new Promise<boolean>((resolve) => {
      const timer = clock.after(totalWaitMs, () => resolve(false))
      const ack = (): void => {
        timer.cancel()
        if (isDirect) onPingAnswered(name, (clock.monotonicMs() - startMs) / 1000)
        resolve(true)
      }
      this.#pendingPings.set(sequence, { ack, nack: () => nackCount++ })
    }).finally(() => this.#pendingPings.delete(sequence))

    // First a direct ping. A suspected member is also told of the suspicion, so that it can soon refute it
    send(state === 'alive' ? [ping] : [ping, suspicion], address)
    const directResult = await this.#withTimeout(acknowledged, Math.min(probeTimeoutMs, totalWaitMs))
    if (directResult === true) return this.addToHealthScore(successPoints)

    // Then indirect pings through other members (the helpers), and a ping over a stream
    isDirect = false
    const helpers = members.shuffledOthers({ countMax: helpersMax, includesSuspects: false, exceptName: name })
    for (const helper of helpers) send([{ ...ping, kind: 'indirectPing', target: address, nack: true }], helper.address)
    const remainingMs = Math.max(0, startMs + totalWaitMs - clock.monotonicMs())
    const answeredOnStream = pingByStream(ping, address, remainingMs)
    if ((await acknowledged) || (await answeredOnStream)) return this.addToHealthScore(successPoints)

    // A helper that cannot reach the member sends a nack. Missing nacks suggest that this member's own network fails.
    this.addToHealthScore(helpers.length === 0 ? 1 : helpers.length - nackCount)
    if (!this.#isClosed) members.onSuspect(suspicion)
  }

  /** The result of `work`, or null after the timeout. */
  #withTimeout<T>(work: Promise<T>, timeoutMs: number): Promise<T | null> {
    return new Promise((resolve) => {
      const timer = this.#options.clock.after(timeoutMs, () => resolve(null))
      void work.then((value) => {
        timer.cancel()
        resolve(value)
      })
    })
  }

  /** Sequence numbers have 32 bits, and wrap around. */
  #nextSequence(): number {
    this.#sequence = (this.#sequence + 1) >>> 0
    return this.#sequence
  }

  onResponse({ kind, sequence }: AckMessage): void {
    const pending = this.#pendingPings.get(sequence)
    if (kind === 'ack') pending?.ack()
    else pending?.nack()
  }

  onPing(ping: PingMessage, from: NodeAddress): void {
    const { self, send } = this.#options
    if (isPingFor(self, ping)) send([{ kind: 'ack', sequence: ping.sequence }], ping.source ?? from)
  }

  /** Pings a member on behalf of another one. */
  onIndirectPing(request: IndirectPingMessage, from: NodeAddress): void {
    const { sequence: requesterSequence, node, target, nack: wantsNack, source } = request
    const { self, send, clock, probeTimeoutMs } = this.#options
    const requester = source ?? from
    const sequence = this.#nextSequence()

    const timer = clock.after(probeTimeoutMs, () => {
      this.#pendingPings.delete(sequence)
      if (wantsNack) send([{ kind: 'nack', sequence: requesterSequence }], requester)
    })
    const ack = (): void => {
      timer.cancel()
      this.#pendingPings.delete(sequence)
      send([{ kind: 'ack', sequence: requesterSequence }], requester)
    }
    this.#pendingPings.set(sequence, { ack, nack: () => {} })
    send([{ kind: 'ping', sequence, node, source: self.address, sourceNode: self.name }], target)
  }
}
