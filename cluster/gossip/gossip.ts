// Implements one member of a cluster that speaks HashiCorp's memberlist protocol, as Alertmanager does. It dispatches
// incoming messages, and gossips changes to a few random members. To make up for lost messages, it regularly exchanges
// its full state with one other member (a push-pull).
//
// Small messages travel in packets, and large ones over a stream, which is a connection for one exchange. The label
// (--cluster.label) marks the messages of this cluster. Responses on a stream have none, and so pass ''. `join` marks
// the push-pull by which a member joins.
import {
  compoundOverhead,
  decodeMessage,
  decodePacket,
  encodeMessage,
  encodePacket,
  type Message,
  type NodeAddress,
  type PingMessage,
} from '../../protocols/memberlist/messages.ts'
import {
  encodePushPull,
  encodeStreamMessage,
  type PushPull,
  type StreamMessage,
} from '../../protocols/memberlist/streams.ts'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { Rng } from '../../src/core/base/rng.ts'
import type { Clock, Timer } from '../../src/core/ports/clock.ts'
import { printAddress, withDeadline, type Stream } from '../../src/core/ports/sockets.ts'
import { Broadcasts } from './broadcasts.ts'
import { Members, type MemberEvents, type MemberNode } from './members.ts'
import type { GossipOptions } from './options.ts'
import { Prober } from './prober.ts'
import { readMessage, type Wire, type WireEvents } from './wire.ts'

/** The data that the members share. */
export interface Payload {
  /** All data, for a push-pull. */
  encode(): Uint8Array
  merge(state: Uint8Array): void
  /** Applies a change that another member has sent. */
  message(data: Uint8Array): void
}

export type GossipDependencies = Readonly<{
  self: MemberNode
  options: GossipOptions
  clock: Clock
  rng: Rng
  logger: Logger
  payload: Payload
  events: Omit<MemberEvents, 'broadcast' | 'refuted'> &
    Readonly<{ heardAlive: (name: string) => void; answered: (name: string, seconds: number) => void }>
}>

/** The largest packet that Prometheus' Alertmanager accepts. The label and checksum must fit into it, too. */
const packetBytes = 1400
/**
 * The maximum number of packets per member and round, because Prometheus' Alertmanager queues at most 1,024 messages.
 */
const packetsMax = 16
/** Each round of gossip goes to this many random members, or to more if many peers are configured. */
const fanOutMin = 3
/** The most incoming streams that are handled at once. */
const streamsMax = 128

export class Gossip {
  readonly members: Members
  readonly #deps: GossipDependencies
  readonly #wire: Wire
  readonly #prober: Prober
  readonly #broadcasts = new Broadcasts()
  readonly #fanOut: number
  /** The timer of the next round of gossip. */
  #spreading: Timer | null = null
  /** When the last round of gossip ran, on the monotonic clock. */
  #spreadMs = -Infinity
  /** The timer of the next push-pull. */
  #exchanging: Timer | null = null
  #streams = 0
  #closed = false

  private constructor(deps: GossipDependencies, wire: Wire) {
    this.#deps = deps
    this.#wire = wire
    const { self, options, clock, rng, events } = deps
    this.#fanOut = Math.max(Math.floor(options.peers.length / 2), fanOutMin)
    this.members = new Members(self, clock, rng, options.probeIntervalMs, {
      ...events,
      broadcast: (about, message) => this.#spread(about, encodeMessage(message)),
      // Others have suspected this member, so its own health score gets one point worse
      refuted: () => this.#prober.worsen(1),
    })
    this.#prober = new Prober({
      self,
      members: this.members,
      clock,
      rng,
      probeIntervalMs: options.probeIntervalMs,
      probeTimeoutMs: options.probeTimeoutMs,
      send: (messages, to) => this.#send(messages.map(encodeMessage), to),
      requestByStream: (ping, to, timeoutMs) => this.ping(ping, to, timeoutMs).catch(() => false),
      answered: events.answered,
    })
    this.#scheduleExchange(rng.next() * options.pushPullIntervalMs)
  }

  /** @param open starts listening, and returns the transport and the address to advertise. */
  static async open(
    deps: Omit<GossipDependencies, 'self'> & Readonly<{ name: string }>,
    open: (events: WireEvents) => Promise<Readonly<{ wire: Wire; advertised: NodeAddress }>>,
  ): Promise<Gossip> {
    let gossip: Gossip | null = null
    const { wire, advertised } = await open({
      packet: (packet, from) => gossip?.onPacket(packet, from),
      stream: (stream) => (gossip === null ? stream.close() : void gossip.onStream(stream)),
    })
    return (gossip = new Gossip({ ...deps, self: { name: deps.name, address: advertised } }, wire))
  }

  get self(): MemberNode {
    return this.#deps.self
  }
  get health(): number {
    return this.#prober.health
  }
  get queued(): number {
    return this.#broadcasts.size
  }
  /** Cuts the queue of gossip down to `most` messages, and returns the number dropped. */
  prune(most: number): number {
    return this.#broadcasts.prune(most)
  }

  /** Spreads a change that fits into a packet. */
  spread(data: Uint8Array): void {
    // With '', the message is about no member, and replaces no earlier one
    this.#spread('', encodeMessage({ kind: 'user', data }))
  }
  #spread(about: string, message: Uint8Array): void {
    if (this.#closed || this.members.liveCount === 1) return
    this.#broadcasts.add(about, message)
    this.#scheduleSpread()
  }
  /** Schedules the next round of gossip: at once, unless the last round was less than a gossip interval ago. */
  #scheduleSpread(): void {
    if (this.#spreading !== null || this.#closed) return
    const { clock, options } = this.#deps
    this.#spreading = clock.after(Math.max(0, this.#spreadMs + options.gossipIntervalMs - clock.monotonicMs()), () => {
      this.#spreading = null
      this.#spreadMs = clock.monotonicMs()
      // The label has a header of 2 bytes. The checksum and the header of a compound message take 7 more.
      const label = options.label === '' ? 0 : options.label.length + 2
      const packets = this.#broadcasts.take(packetsMax, packetBytes - label - 7, compoundOverhead)
      // Members that were just declared dead get the messages too, so that they can refute that
      const receivers = [...this.members.others(this.#fanOut), ...this.members.lateDead()]
      for (const packet of packets) for (const { address } of receivers) this.#send(packet, address)
      if (this.#broadcasts.size > 0) this.#scheduleSpread()
    })
  }
  #send(messages: readonly Uint8Array[], to: NodeAddress): void {
    if (!this.#closed) this.#wire.send(encodePacket(messages, this.#deps.options.label), to)
  }

  onPacket(packet: Uint8Array, from: NodeAddress): void {
    if (this.#closed) return
    const { options, logger } = this.#deps
    try {
      decodePacket(packet, options.label, (bytes) => this.#onMessage(decodeMessage(bytes), from))
    } catch (thrown) {
      logger.debug({ from: printAddress(from), err: messageOf(thrown) }, 'Cannot read a packet')
    }
  }
  #onMessage(message: Message, from: NodeAddress): void {
    const { members } = this
    switch (message.kind) {
      case 'ping':
        return this.#prober.onPing(message, from)
      case 'indirectPing':
        return this.#prober.onIndirectPing(message, from)
      case 'ack':
      case 'nack':
        return this.#prober.onResponse(message)
      case 'alive':
        members.alive(message)
        return this.#deps.events.heardAlive(message.node)
      case 'suspect':
        return members.suspect(message)
      case 'dead':
        return members.dead(message)
      case 'user':
        return this.#deps.payload.message(message.data)
    }
  }

  /** Handles a stream that another member opened: reads one message, and sends a response if one is expected. */
  async onStream(stream: Stream): Promise<void> {
    const { options, clock, logger, payload, self } = this.#deps
    if (this.#closed || this.#streams >= streamsMax) return stream.close()
    this.#streams++
    try {
      const message = await readMessage(stream, options.label, clock, options.tcpTimeoutMs)
      if (message.kind === 'user') payload.message(message.data)
      else if (message.kind === 'ping' && (message.node === '' || message.node === self.name)) {
        await stream.write(encodeStreamMessage(encodeMessage({ kind: 'ack', sequence: message.sequence }), ''))
      } else if (message.kind === 'pushPull') {
        await withDeadline(clock, stream, options.tcpTimeoutMs, stream.write(this.#encodeAll(message.join, '')))
        this.#merge(message)
      }
      stream.end()
      // the other side closes the stream after reading the response; closing it earlier could discard the response
      await withDeadline(clock, stream, options.tcpTimeoutMs, drain(stream))
    } catch (thrown) {
      logger.debug({ from: printAddress(stream.remote), err: messageOf(thrown) }, 'A stream of a peer failed')
    } finally {
      this.#streams--
      stream.close()
    }
  }

  #encodeAll(join: boolean, label: string): Uint8Array {
    return encodePushPull({ join, nodes: this.members.entries(), state: this.#deps.payload.encode() }, label)
  }
  #merge({ nodes, state }: PushPull): void {
    if (this.#closed) return
    this.members.merge(nodes)
    for (const { name, state: nodeState } of nodes) if (nodeState === 'alive') this.#deps.events.heardAlive(name)
    if (state.length > 0) this.#deps.payload.merge(state)
  }

  /** Exchanges all data with another member. @throws PromhiveError if it does not respond, or violates the protocol */
  async exchange(to: NodeAddress, { join }: Readonly<{ join: boolean }>): Promise<void> {
    const response = await this.#request(
      to,
      this.#encodeAll(join, this.#deps.options.label),
      this.#deps.options.tcpTimeoutMs,
    )
    if (response.kind === 'error') throw new PromhiveError('UNAVAILABLE', `remote error: ${response.message}`)
    if (response.kind !== 'pushPull') throw new PromhiveError('DECODE', `a peer answered with ${response.kind}`)
    this.#merge(response)
  }

  /**
   * Pings an address over a stream; returns whether the member there has the ping's name.
   * @throws PromhiveError if nothing responds
   */
  async ping(ping: PingMessage, to: NodeAddress, timeoutMs: number): Promise<boolean> {
    const stream = await this.#wire.open(to, timeoutMs)
    try {
      await stream.write(encodeStreamMessage(encodeMessage(ping), this.#deps.options.label))
      const response = await readMessage(stream, '', this.#deps.clock, timeoutMs)
      return response.kind === 'ack' && response.sequence === ping.sequence
    } catch (thrown) {
      // a member with another name closes the stream without a response
      if (thrown instanceof PromhiveError && thrown.detail['isEof'] === true) return false
      throw thrown
    } finally {
      stream.close()
    }
  }

  async #request(to: NodeAddress, message: Uint8Array, timeoutMs: number): Promise<StreamMessage> {
    const { clock } = this.#deps
    const stream = await this.#wire.open(to, timeoutMs)
    try {
      await withDeadline(clock, stream, timeoutMs, stream.write(message))
      return await readMessage(stream, '', clock, timeoutMs)
    } finally {
      stream.close()
    }
  }

  /** Sends a change that is too large for a packet. */
  async sendLarge(data: Uint8Array, to: NodeAddress): Promise<void> {
    const { clock, options } = this.#deps
    const stream = await this.#wire.open(to, options.tcpTimeoutMs)
    try {
      await withDeadline(
        clock,
        stream,
        options.tcpTimeoutMs,
        stream.write(encodeStreamMessage(encodeMessage({ kind: 'user', data }), options.label)),
      )
      stream.end()
      await withDeadline(clock, stream, options.tcpTimeoutMs, drain(stream))
    } finally {
      stream.close()
    }
  }

  #scheduleExchange(delayMs: number): void {
    if (this.#closed) return
    const { clock, options, logger } = this.#deps
    this.#exchanging = clock.after(delayMs, () => {
      const [other] = this.members.others(1, 'alive')
      const done = other === undefined ? Promise.resolve() : this.exchange(other.address, { join: false })
      void done
        .catch((thrown: unknown) => logger.debug({ peer: other?.name, err: messageOf(thrown) }, 'Push/pull failed'))
        .then(() => this.#scheduleExchange(options.pushPullIntervalMs * crowdFactor(this.members.liveCount)))
    })
  }

  /** Notifies all members that this one leaves, and closes. */
  async close(): Promise<void> {
    if (this.#closed) return
    const { clock, options } = this.#deps
    const goodbye = encodeMessage(this.members.leave())
    const others = this.members.others(Infinity)
    for (let round = 0; round < 3 && others.length > 0; round++) {
      for (const { address } of others) this.#send([goodbye], address)
      await clock.sleep(Math.min(options.gossipIntervalMs, 200))
    }
    this.#closed = true
    this.#spreading?.cancel()
    this.#exchanging?.cancel()
    this.#prober.close()
    this.members.close()
    await this.#wire.close()
  }
}

/** Discards the rest of a stream, until the other side closes it. */
async function drain(stream: Stream): Promise<void> {
  while ((await stream.read()) !== null);
}

/** Large clusters exchange less often, so that the work of each member stays the same. */
function crowdFactor(count: number): number {
  return count <= 32 ? 1 : Math.ceil(Math.log2(count) - 5) + 1
}
