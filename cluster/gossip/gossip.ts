// Implements one member of a cluster that speaks HashiCorp's memberlist protocol, as Alertmanager does. It dispatches
// incoming messages, and gossips changes to a few random members. To make up for lost messages, it regularly exchanges
// its full state with one other member (a push-pull).
//
// Small messages travel in packets, and large ones over a stream, which is a connection for one exchange. The label
// (--cluster.label) marks the messages of this cluster. `join` marks the push-pull by which a member joins.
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
import { aboutNoMember, Broadcasts } from './broadcasts.ts'
import type { ExchangeProblems } from './exchange-problems.ts'
import { Members, type MemberEvents, type MemberNode } from './members.ts'
import type { GossipOptions } from './options.ts'
import { isPingFor, Prober } from './prober.ts'
import { readMessage, type Wire, type WireEvents } from './wire.ts'

/** The data that the members share. */
export interface Payload {
  /** All data, for a push-pull. */
  encode(): Uint8Array
  /** @throws PromhiveError DECODE */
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
  problems: Pick<ExchangeProblems, 'onSuccess' | 'onFailure'>
  events: Omit<MemberEvents, 'broadcast' | 'refuted'> &
    Readonly<{ onAliveMessage: (name: string) => void; onPingAnswered: (name: string, seconds: number) => void }>
}>

/** The largest packet that Prometheus' Alertmanager accepts. The label and checksum must fit into it, too. */
const packetBytesMax = 1400
/**
 * The maximum number of packets per member and round, because Prometheus' Alertmanager queues at most 1,024 messages.
 */
const packetsMax = 16
/** Each round of gossip goes to this many random members, or to more if many peers are configured. */
const fanOutMin = 3
/** The most incoming streams that are handled at once. */
const streamsMax = 128
/** An incoming stream may always buffer this much, which is enough for pings and single changes. */
const streamBytesGranted = 2 << 20
/** Beyond that, a stream is refused while the others buffer this many times the largest state. */
const bufferedStatesMax = 2
/** Responses on a stream do not carry the cluster's label. */
const noLabel = ''
/** The type and the length of a label. */
const labelHeaderBytes = 2
/** A packet's checksum, and the header of the compound message that holds its messages. */
const packetHeaderBytes = 7
/** How many times a leaving member announces that, and the longest pause after each announcement. */
const leaveRounds = 3
const leavePauseMsMax = 200

export class Gossip {
  readonly members: Members
  readonly #deps: GossipDependencies
  readonly #wire: Wire
  readonly #prober: Prober
  readonly #broadcasts = new Broadcasts()
  readonly #fanOut: number
  #gossipTimer: Timer | null = null
  /** When the last round of gossip ran, on the monotonic clock. */
  #lastGossipMs = -Infinity
  #pushPullTimer: Timer | null = null
  #incomingStreamCount = 0
  /** The bytes of the requests and responses of all incoming streams. */
  #bufferedBytes = 0
  #isClosed = false

  private constructor(deps: GossipDependencies, wire: Wire) {
    this.#deps = deps
    this.#wire = wire
    const { self, options, clock, rng, events } = deps
    this.#fanOut = Math.max(Math.floor(options.peers.length / 2), fanOutMin)
    this.members = new Members(self, clock, rng, options.probeIntervalMs, {
      ...events,
      broadcast: (memberName, message) => this.#queueBroadcast(memberName, encodeMessage(message)),
      // Others have suspected this member, so its own health score gets one point worse
      refuted: () => this.#prober.addToHealthScore(1),
    })
    this.#prober = new Prober({
      self,
      members: this.members,
      clock,
      rng,
      probeIntervalMs: options.probeIntervalMs,
      probeTimeoutMs: options.probeTimeoutMs,
      send: (messages, to) => this.#send(messages.map(encodeMessage), to),
      pingByStream: (ping, to, timeoutMs) => this.ping(ping, to, timeoutMs).catch(() => false),
      onPingAnswered: events.onPingAnswered,
    })
    this.#scheduleExchange(rng.next() * options.pushPullIntervalMs)
  }

  /** @param openWire starts listening, and returns the transport and the address to advertise. */
  static async open(
    deps: Omit<GossipDependencies, 'self'> & Readonly<{ name: string }>,
    openWire: (events: WireEvents) => Promise<Readonly<{ wire: Wire; advertised: NodeAddress }>>,
  ): Promise<Gossip> {
    // Whatever arrives before the member exists is dropped
    let gossip: Gossip | null = null
    const { wire, advertised } = await openWire({
      packet: (packet, from) => gossip?.onPacket(packet, from),
      stream: (stream) => (gossip === null ? stream.close() : void gossip.onStream(stream)),
    })
    gossip = new Gossip({ ...deps, self: { name: deps.name, address: advertised } }, wire)
    return gossip
  }

  get self(): MemberNode {
    return this.#deps.self
  }

  /** 0 is healthy. The score rises when this member seems to be the one that has network problems. */
  get healthScore(): number {
    return this.#prober.healthScore
  }

  get queuedCount(): number {
    return this.#broadcasts.size
  }

  /** Cuts the queue of gossip down to `sizeMax` messages, and returns the number dropped. */
  prune(sizeMax: number): number {
    return this.#broadcasts.prune(sizeMax)
  }

  /** Spreads a change that fits into a packet. */
  spread(data: Uint8Array): void {
    this.#queueBroadcast(aboutNoMember, encodeMessage({ kind: 'user', data }))
  }

  #queueBroadcast(memberName: string, message: Uint8Array): void {
    const isAlone = this.members.liveCount === 1
    if (this.#isClosed || isAlone) return
    this.#broadcasts.add(memberName, message)
    this.#scheduleGossip()
  }

  /** Schedules the next round of gossip: at once, unless the last round was less than a gossip interval ago. */
  #scheduleGossip(): void {
    if (this.#gossipTimer !== null || this.#isClosed) return
    const { clock, options } = this.#deps
    const delayMs = Math.max(0, this.#lastGossipMs + options.gossipIntervalMs - clock.monotonicMs())
    this.#gossipTimer = clock.after(delayMs, () => this.#runGossipRound())
  }

  #runGossipRound(): void {
    const { clock, options } = this.#deps
    this.#gossipTimer = null
    this.#lastGossipMs = clock.monotonicMs()

    const labelBytes = options.label === noLabel ? 0 : options.label.length + labelHeaderBytes
    const payloadBytesMax = packetBytesMax - labelBytes - packetHeaderBytes
    const packets = this.#broadcasts.take(packetsMax, payloadBytesMax, compoundOverhead)
    // Members that were just declared dead get the messages too, so that they can refute that
    const receivers = [...this.members.shuffledOthers({ countMax: this.#fanOut }), ...this.members.recentlyDead()]
    for (const packet of packets) for (const { address } of receivers) this.#send(packet, address)

    if (this.#broadcasts.size > 0) this.#scheduleGossip()
  }

  #send(messages: readonly Uint8Array[], to: NodeAddress): void {
    if (!this.#isClosed) this.#wire.send(encodePacket(messages, this.#deps.options.label), to)
  }

  onPacket(packet: Uint8Array, from: NodeAddress): void {
    if (this.#isClosed) return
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
        members.onAlive(message)
        return this.#deps.events.onAliveMessage(message.node)
      case 'suspect':
        return members.onSuspect(message)
      case 'dead':
        return members.onDead(message)
      case 'user':
        return this.#deps.payload.message(message.data)
    }
  }

  /** Handles a stream that another member opened: reads one message, and sends a response if one is expected. */
  async onStream(stream: Stream): Promise<void> {
    const { options, clock, logger, payload, problems, self } = this.#deps
    const { label, tcpTimeoutMs: timeoutMs, stateBytesMax } = options
    if (this.#isClosed || this.#incomingStreamCount >= streamsMax) return stream.close()
    this.#incomingStreamCount++

    let ownBytes = 0
    const reserve = (bytes: number): void => {
      const areOthersFull = this.#bufferedBytes - ownBytes > bufferedStatesMax * stateBytesMax
      if (areOthersFull && ownBytes + bytes > streamBytesGranted)
        throw new PromhiveError('UNAVAILABLE', 'too many large states are being exchanged')
      ownBytes += bytes
      this.#bufferedBytes += bytes
    }
    // The port of an incoming stream differs each time
    const peer = stream.remote.host
    try {
      const message = await readMessage(stream, clock, { label, timeoutMs, stateBytesMax, onBytes: reserve })
      if (message.kind === 'user') payload.message(message.data)
      else if (message.kind === 'ping' && isPingFor(self, message)) {
        const ack = encodeMessage({ kind: 'ack', sequence: message.sequence })
        await stream.write(encodeStreamMessage(ack, noLabel))
      } else if (message.kind === 'pushPull') {
        const response = this.#encodePushPull(message.join, noLabel)
        reserve(response.length)
        await withDeadline(clock, stream, timeoutMs, stream.write(response))
        this.#mergePushPull(peer, message)
      }

      stream.end()
      // The other side closes the stream after reading the response; closing it earlier could discard the response
      await withDeadline(clock, stream, timeoutMs, drain(stream))
    } catch (thrown) {
      // Other failures do not show that the sender is a peer. It may be a health check or a port scanner
      if (thrown instanceof PromhiveError && thrown.code === 'TOO_LARGE')
        problems.onFailure(peer, { kind: 'unreadable', cause: thrown.message })
      logger.debug({ from: printAddress(stream.remote), err: messageOf(thrown) }, 'A stream of a peer failed')
    } finally {
      this.#incomingStreamCount--
      this.#bufferedBytes -= ownBytes
      stream.close()
    }
  }

  #encodePushPull(join: boolean, label: string): Uint8Array {
    return encodePushPull({ join, nodes: this.members.entries(), state: this.#deps.payload.encode() }, label)
  }

  #mergePushPull(peer: string, { nodes, state }: PushPull): void {
    if (this.#isClosed) return
    this.members.merge(nodes)
    for (const { name, state: nodeState } of nodes) if (nodeState === 'alive') this.#deps.events.onAliveMessage(name)
    if (state.length > 0) this.#deps.payload.merge(state)

    // A configured address may lead back to this member
    const isFromOtherMember = nodes.some(({ name }) => name !== this.self.name)
    if (isFromOtherMember) this.#deps.problems.onSuccess(peer)
  }

  /** Exchanges all data with another member. @throws PromhiveError if it does not respond, or violates the protocol */
  async exchange(to: NodeAddress, { join }: Readonly<{ join: boolean }>): Promise<void> {
    const { options, problems } = this.#deps
    const peer = printAddress(to)
    let hasResponded = false
    try {
      const request = (): Uint8Array => this.#encodePushPull(join, options.label)
      const response = await this.#request(to, request, () => (hasResponded = true))
      if (response.kind === 'error') throw new PromhiveError('UNAVAILABLE', `remote error: ${response.message}`)
      if (response.kind !== 'pushPull') throw new PromhiveError('DECODE', `a peer answered with ${response.kind}`)
      this.#mergePushPull(peer, response)
    } catch (thrown) {
      problems.onFailure(peer, { kind: hasResponded ? 'unreadable' : 'unreachable', cause: messageOf(thrown) })
      throw thrown
    }
  }

  /**
   * Pings an address over a stream; returns whether the member there has the ping's name.
   * @throws PromhiveError if nothing responds
   */
  async ping(ping: PingMessage, to: NodeAddress, timeoutMs: number): Promise<boolean> {
    const { clock, options } = this.#deps
    const stream = await this.#wire.open(to, timeoutMs)
    try {
      await stream.write(encodeStreamMessage(encodeMessage(ping), options.label))
      const response = await readMessage(stream, clock, { label: noLabel, timeoutMs, stateBytesMax: 0 })
      return response.kind === 'ack' && response.sequence === ping.sequence
    } catch (thrown) {
      // A member with another name closes the stream without a response
      if (thrown instanceof PromhiveError && thrown.detail['isEof'] === true) return false
      throw thrown
    } finally {
      stream.close()
    }
  }

  /** @param encode is called only once there is a connection, because encoding a large state is costly. */
  async #request(to: NodeAddress, encode: () => Uint8Array, onBytes: () => void): Promise<StreamMessage> {
    const { clock, options } = this.#deps
    const { tcpTimeoutMs: timeoutMs, stateBytesMax } = options
    const stream = await this.#wire.open(to, timeoutMs)
    try {
      await withDeadline(clock, stream, timeoutMs, stream.write(encode()))
      return await readMessage(stream, clock, { label: noLabel, timeoutMs, stateBytesMax, onBytes })
    } finally {
      stream.close()
    }
  }

  /** Sends a change that is too large for a packet. */
  async sendLarge(data: Uint8Array, to: NodeAddress): Promise<void> {
    const { clock, options } = this.#deps
    const stream = await this.#wire.open(to, options.tcpTimeoutMs)
    try {
      const message = encodeStreamMessage(encodeMessage({ kind: 'user', data }), options.label)
      await withDeadline(clock, stream, options.tcpTimeoutMs, stream.write(message))
      stream.end()
      await withDeadline(clock, stream, options.tcpTimeoutMs, drain(stream))
    } finally {
      stream.close()
    }
  }

  #scheduleExchange(delayMs: number): void {
    if (this.#isClosed) return
    const { clock, options, logger } = this.#deps
    this.#pushPullTimer = clock.after(delayMs, () => {
      const [other] = this.members.shuffledOthers({ countMax: 1, includesSuspects: false })
      const exchanged = other === undefined ? Promise.resolve() : this.exchange(other.address, { join: false })
      void exchanged
        .catch((thrown: unknown) => logger.debug({ peer: other?.name, err: messageOf(thrown) }, 'Push/pull failed'))
        .then(() => this.#scheduleExchange(options.pushPullIntervalMs * pushPullScale(this.members.liveCount)))
    })
  }

  /** Notifies all members that this one leaves, and closes. */
  async close(): Promise<void> {
    if (this.#isClosed) return
    const { clock, options } = this.#deps
    const goodbye = encodeMessage(this.members.leave())
    const others = this.members.shuffledOthers()
    for (let round = 0; round < leaveRounds && others.length > 0; round++) {
      for (const { address } of others) this.#send([goodbye], address)
      await clock.sleep(Math.min(options.gossipIntervalMs, leavePauseMsMax))
    }

    this.#isClosed = true
    this.#gossipTimer?.cancel()
    this.#pushPullTimer?.cancel()
    this.#prober.close()
    this.members.close()
    await this.#wire.close()
  }
}

/** Discards the rest of a stream, until the other side closes it. */
async function drain(stream: Stream): Promise<void> {
  while ((await stream.read()) !== null);
}

/**
 * The factor for the interval between push-pulls. Large clusters exchange less often, so that the work of each member
 * stays the same: each doubling beyond `unscaledMembersMax` adds one interval.
 */
function pushPullScale(memberCount: number): number {
  const unscaledMembersMax = 32
  if (memberCount <= unscaledMembersMax) return 1

  const doublings = Math.ceil(Math.log2(memberCount) - Math.log2(unscaledMembersMax))
  return 1 + doublings
}
