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
  requestByStream: (ping: PingMessage, to: NodeAddress, timeoutMs: number) => Promise<boolean>
  /** Reports the round trip of a direct ping. */
  answered: (name: string, seconds: number) => void
}>

type PendingProbe = { ack: () => void; nack: () => void }

/** How many other members are asked for an indirect ping. */
const helpersMax = 3
/** At the worst, a probe takes eight times the interval. */
const healthMax = 7

export class Prober {
  /** The health score, where 0 is healthy. Each point adds one interval to the time that a probe waits. */
  health = 0
  readonly #options: ProberOptions
  /** The pings that wait for an ack, by their sequence numbers. */
  readonly #pendingPings = new Map<number, PendingProbe>()
  #sequence = 0
  /** The members that have yet to be probed in this round. */
  #order: string[] = []
  #timer: Timer | null = null
  #closed = false

  constructor(options: ProberOptions) {
    this.#options = options
    this.#schedule(options.rng.next() * options.probeIntervalMs)
  }

  #schedule(delayMs: number): void {
    if (this.#closed) return
    const { clock, probeIntervalMs } = this.#options
    this.#timer = clock.after(delayMs, () => {
      const startMs = clock.monotonicMs()
      void this.#probeNext().then(() => this.#schedule(Math.max(0, startMs + probeIntervalMs - clock.monotonicMs())))
    })
  }
  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  /** Changes the health score. A negative number improves it. */
  worsen(by: number): void {
    this.health = Math.min(healthMax, Math.max(0, this.health + by))
  }

  /** Probes the next member. Each one has its turn once a round, in a new random order. */
  async #probeNext(): Promise<void> {
    const { members } = this.#options
    // If the round is over, the second attempt takes a member from a new one
    for (let attempt = 0; attempt < 2; attempt++) {
      for (let name = this.#order.pop(); name !== undefined; name = this.#order.pop()) {
        const member = members.find(name)
        if (member?.state === 'alive' || member?.state === 'suspect') return this.#probe(name)
      }
      members.forgetDead()
      this.#order = members.others(Infinity).map(({ name }) => name)
    }
  }

  async #probe(name: string): Promise<void> {
    const { members, self, clock, probeIntervalMs, probeTimeoutMs, send, requestByStream, answered } = this.#options
    const { address, state, incarnation } = members.find(name)!
    const sequence = this.#nextSequence()
    const ping: PingMessage = { kind: 'ping', sequence, node: name, source: self.address, sourceNode: self.name }
    const startMs = clock.monotonicMs()
    const wholeMs = probeIntervalMs * (this.health + 1)
    let nacks = 0
    let isDirect = true
    const done = new Promise<boolean>((resolve) => {
      const timer = clock.after(wholeMs, () => resolve(false))
      const ack = (): void => {
        timer.cancel()
        if (isDirect) answered(name, (clock.monotonicMs() - startMs) / 1000)
        resolve(true)
      }
      this.#pendingPings.set(sequence, { ack, nack: () => nacks++ })
    }).finally(() => this.#pendingPings.delete(sequence))
    // a suspected member should soon be informed, so that it can refute the suspicion
    send(state === 'alive' ? [ping] : [ping, { kind: 'suspect', node: name, incarnation, from: self.name }], address)
    const soon = await this.#within(done, Math.min(probeTimeoutMs, wholeMs))
    if (soon === true) return this.worsen(-1)
    isDirect = false
    const helpers = members.others(helpersMax, 'alive', name)
    for (const helper of helpers) send([{ ...ping, kind: 'indirectPing', target: address, nack: true }], helper.address)
    const leftMs = Math.max(0, startMs + wholeMs - clock.monotonicMs())
    const byStream = requestByStream(ping, address, leftMs)
    if ((await done) || (await byStream)) return this.worsen(-1)
    // A helper that cannot reach the member sends a nack. Missing nacks suggest that this member's own network fails.
    this.worsen(helpers.length === 0 ? 1 : helpers.length - nacks)
    if (!this.#closed) members.suspect({ kind: 'suspect', node: name, incarnation, from: self.name })
  }

  /** The result of `work`, or null after the timeout. */
  #within<T>(work: Promise<T>, timeoutMs: number): Promise<T | null> {
    return new Promise((resolve) => {
      const timer = this.#options.clock.after(timeoutMs, () => resolve(null))
      void work.then((value) => {
        timer.cancel()
        resolve(value)
      })
    })
  }
  #nextSequence(): number {
    this.#sequence = (this.#sequence + 1) >>> 0
    return this.#sequence
  }

  onResponse({ kind, sequence }: AckMessage): void {
    // Calls the waiting probe's `ack` or `nack`
    this.#pendingPings.get(sequence)?.[kind]()
  }

  onPing({ sequence, node, source }: PingMessage, from: NodeAddress): void {
    const { self, send } = this.#options
    // a ping with another name is for a member that had this address before
    if (node === '' || node === self.name) send([{ kind: 'ack', sequence }], source ?? from)
  }

  /** Pings a member on behalf of another one. */
  onIndirectPing({ sequence: theirs, node, target, nack, source }: IndirectPingMessage, from: NodeAddress): void {
    const { self, send, clock, probeTimeoutMs } = this.#options
    const requester = source ?? from
    const sequence = this.#nextSequence()
    const timer = clock.after(probeTimeoutMs, () => {
      this.#pendingPings.delete(sequence)
      if (nack) send([{ kind: 'nack', sequence: theirs }], requester)
    })
    const ack = (): void => {
      timer.cancel()
      this.#pendingPings.delete(sequence)
      send([{ kind: 'ack', sequence: theirs }], requester)
    }
    this.#pendingPings.set(sequence, { ack, nack: () => {} })
    send([{ kind: 'ping', sequence, node, source: self.address, sourceNode: self.name }], target)
  }
}
