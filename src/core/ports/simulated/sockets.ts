// A virtual network for streams and datagrams between machines.
// Delays, losses, broken connections and one-way partitions are drawn from a seed.
// Time comes from the injected clock. With a simulated clock, the test has to advance it.
//
//   datagram ─▶ lost, or delivered after a delay of its own: packets may overtake each other, and some arrive twice
//   stream   ─▶ bytes in order; a partition holds them back until it ends, or until the writer gives up
import { appendAll } from '../../base/append-all.ts'
import { PromhiveError } from '../../base/errors.ts'
import type { Rng } from '../../base/rng.ts'
import type { Clock } from '../clock.ts'
import {
  printAddress,
  type Address,
  type ConnectOptions,
  type Listener,
  type Sockets,
  type Stream,
  dialTimeout,
} from '../sockets.ts'

/** Probabilities, and the range of the delay in each direction. */
export type WireFaults = {
  /** Share of datagrams that are lost. */
  lost: number
  /** Share of datagrams that arrive twice. */
  twice: number
  /** Share of writes to a stream that break the connection. */
  reset: number
  /** The shortest and the longest delay. */
  delayMs: readonly [number, number]
}

export interface SimulatedWire {
  /** The faults from now on. May be changed during a run. */
  readonly faults: WireFaults
  /** Addresses of names, for every machine. */
  readonly names: Map<string, readonly string[]>
  /** A Sockets port for the machine with this address. */
  sockets(host: string): Sockets
  /** Cuts or restores the direction from `from` to `to`. The other direction is separate. */
  setPartitioned(from: string, to: string, isCut: boolean): void
  /** Closes everything that the machine had open, without telling the others. */
  crash(host: string): void
}

type Acceptor = { accept: (stream: Stream) => void; secure: boolean }
type Receive = (packet: Uint8Array, from: Address) => void

/** Time after which TCP sends lost data again. */
const resendMs = 250

export function simulatedWire(clock: Clock, rng: Rng): SimulatedWire {
  return new Wire(clock, rng)
}

class Wire implements SimulatedWire {
  readonly faults: WireFaults = { lost: 0, twice: 0, reset: 0, delayMs: [0, 0] }
  readonly names = new Map<string, readonly string[]>()
  readonly clock: Clock
  readonly rng: Rng
  /** As `from to`. */
  readonly #cutDirections = new Set<string>()
  /** Listeners of streams and receivers of datagrams are keyed by `machine port`, whatever host they were bound to. */
  readonly #listeners = new Map<string, Acceptor>()
  readonly #receivers = new Map<string, Receive>()
  readonly streams = new Set<StreamEnd>()
  /** The last port that was chosen automatically. */
  #lastPort = 40_000

  constructor(clock: Clock, rng: Rng) {
    this.clock = clock
    this.rng = rng
  }

  delayMs(): number {
    const [minMs, maxMs] = this.faults.delayMs
    return minMs + this.rng.next() * (maxMs - minMs)
  }

  isCut(from: string, to: string): boolean {
    return this.#cutDirections.has(`${from} ${to}`)
  }

  setPartitioned(from: string, to: string, isCut: boolean): void {
    if (isCut) this.#cutDirections.add(`${from} ${to}`)
    else this.#cutDirections.delete(`${from} ${to}`)
  }

  crash(host: string): void {
    for (const table of [this.#listeners, this.#receivers])
      for (const key of table.keys()) if (key.startsWith(`${host} `)) table.delete(key)
    for (const end of this.streams) if (end.host === host) end.vanish()
  }

  #socketAt<T>(table: ReadonlyMap<string, T>, to: Address): T | undefined {
    return table.get(`${to.host} ${to.port}`)
  }

  #bind<T>(
    table: Map<string, T>,
    host: string,
    requested: Address,
    value: T,
    protocol: string,
  ): { address: Address; release: () => void } {
    const port = requested.port === 0 ? this.#nextPort() : requested.port
    const key = `${host} ${port}`
    if (table.has(key))
      throw new PromhiveError(
        'UNAVAILABLE',
        `listen ${protocol} ${printAddress(requested)}: bind: address already in use`,
      )
    table.set(key, value)
    const release = (): void => {
      if (table.get(key) === value) table.delete(key)
    }
    return { address: { host, port }, release }
  }

  #nextPort(): number {
    this.#lastPort++
    return this.#lastPort
  }

  sockets(host: string): Sockets {
    return {
      connect: (options) => this.#connect(host, options),
      listen: async (requested, accept, tls): Promise<Listener> => {
        const acceptor = { accept, secure: tls !== undefined }
        const { address, release } = this.#bind(this.#listeners, host, requested, acceptor, 'tcp')
        return { address, close: async () => release() }
      },
      datagrams: async (requested, receive) => {
        const { address, release } = this.#bind(this.#receivers, host, requested, receive, 'udp')
        let isOpen = true
        return {
          address,
          send: (packet, to) => {
            if (isOpen) this.#sendDatagram(packet.slice(), address, to)
          },
          close: async () => {
            isOpen = false
            release()
          },
        }
      },
      lookUp: async (name) => this.#lookUp(name),
      ownAddresses: () => [host],
    }
  }

  #lookUp(name: string): readonly string[] {
    const isIpAddress = /^[\d.]+$|:/.test(name)
    return this.names.get(name) ?? (isIpAddress ? [name] : [])
  }

  #sendDatagram(packet: Uint8Array, from: Address, to: Address): void {
    if (this.rng.chance(this.faults.lost)) return
    const copies = this.rng.chance(this.faults.twice) ? 2 : 1
    for (let i = 0; i < copies; i++) {
      this.clock.after(this.delayMs(), () => {
        if (!this.isCut(from.host, to.host)) this.#socketAt(this.#receivers, to)?.(packet, from)
      })
    }
  }

  async #connect(host: string, options: ConnectOptions): Promise<Stream> {
    const [address] = this.#lookUp(options.host)
    if (address === undefined) throw new PromhiveError('UNAVAILABLE', `dial tcp: lookup ${options.host}: no such host`)
    const to = { host: address, port: options.port }
    const deadlineMs = this.clock.monotonicMs() + options.timeoutMs

    // The handshake of TCP has to pass in both directions
    const directions = [
      { sender: host, receiver: address },
      { sender: address, receiver: host },
    ]
    for (const { sender, receiver } of directions) {
      await this.clock.sleep(this.delayMs())
      while (this.isCut(sender, receiver)) {
        const remainingMs = deadlineMs - this.clock.monotonicMs()
        if (remainingMs <= 0) throw dialTimeout(to, options.timeoutMs)
        await this.clock.sleep(Math.min(remainingMs, resendMs))
      }
    }

    const listener = this.#socketAt(this.#listeners, to)
    if (listener === undefined)
      throw new PromhiveError('UNAVAILABLE', `dial tcp ${printAddress(to)}: connect: connection refused`)
    if (listener.secure !== (options.tls !== undefined))
      throw new PromhiveError(
        'UNAVAILABLE',
        listener.secure ? 'EOF' : 'tls: first record does not look like a TLS handshake',
      )

    const clientEnd = new StreamEnd(this, host, to, listener.secure)
    const serverEnd = new StreamEnd(this, address, { host, port: this.#nextPort() }, listener.secure)
    clientEnd.peer = serverEnd
    serverEnd.peer = clientEnd
    listener.accept(serverEnd)
    return clientEnd
  }
}

/** Follows the last data of a stream. */
const endOfStream = null
type Piece = Uint8Array | typeof endOfStream

/** One end of a stream. */
class StreamEnd implements Stream {
  readonly host: string
  readonly remote: Address
  secure: boolean
  peer!: StreamEnd
  readonly #wire: Wire
  /** Data that has arrived and was not read yet. `endOfStream` stays in the list, for every later read. */
  readonly #arrived: Piece[] = []
  /** Data that was written and has not arrived, in order. */
  readonly #inTransit: Piece[] = []
  #failure: PromhiveError | null = null
  /** Resumes the `read` that waits for data. */
  #wake: (() => void) | null = null
  #isDeliveryScheduled = false

  constructor(wire: Wire, host: string, remote: Address, secure: boolean) {
    this.#wire = wire
    this.host = host
    this.remote = remote
    this.secure = secure
    wire.streams.add(this)
  }

  async read(): Promise<Uint8Array | null> {
    for (;;) {
      const next = this.#arrived[0]
      if (next !== undefined) {
        if (next !== endOfStream) this.#arrived.shift()
        return next
      }
      if (this.#failure !== null) throw this.#failure
      await new Promise<void>((resolve) => (this.#wake = resolve))
    }
  }

  async write(bytes: Uint8Array): Promise<void> {
    if (this.#failure !== null) throw this.#failure
    if (bytes.length === 0) return
    if (this.#wire.rng.chance(this.#wire.faults.reset)) {
      this.peer.fail('read: connection reset by peer')
      this.fail('write: connection reset by peer')
      throw this.#failure!
    }
    this.#inTransit.push(bytes.slice())
    this.#scheduleDelivery()
  }

  end(): void {
    if (this.#failure !== null) return
    this.#inTransit.push(endOfStream)
    this.#scheduleDelivery()
  }

  async startTls(): Promise<Stream> {
    await this.#wire.clock.sleep(this.#wire.delayMs() + this.#wire.delayMs())
    if (this.#failure !== null) throw this.#failure
    this.secure = true
    this.peer.secure = true
    return this
  }

  close(): void {
    if (this.#failure !== null) return
    this.fail('use of closed network connection')
    // Earlier data still arrives before the end
    this.#inTransit.push(endOfStream)
    this.#scheduleDelivery()
  }

  /** Called if the machine has crashed: nothing more is sent, and the other side notices this when it writes. */
  vanish(): void {
    this.#inTransit.length = 0
    this.fail('use of closed network connection')
  }

  fail(reason: string): void {
    this.#failure ??= new PromhiveError('UNAVAILABLE', reason)
    this.#wire.streams.delete(this)
    this.#wakeUp()
  }

  #wakeUp(): void {
    const wake = this.#wake
    this.#wake = null
    wake?.()
  }

  /** Delivers the written data to the other end after a delay, and after any partition has ended. */
  #scheduleDelivery(): void {
    if (this.#isDeliveryScheduled) return
    this.#isDeliveryScheduled = true
    const deliver = (): void => {
      if (this.#wire.isCut(this.host, this.peer.host)) {
        if (this.#failure === null) return void this.#wire.clock.after(resendMs, deliver)
        // The writer has given up, so the rest is not delivered
        this.#inTransit.length = 0
      }
      const pieces = this.#inTransit.splice(0)
      this.#isDeliveryScheduled = false
      if (pieces.length > 0) this.peer.#receive(pieces)
    }
    this.#wire.clock.after(this.#wire.delayMs(), deliver)
  }

  #receive(pieces: readonly Piece[]): void {
    if (this.#failure !== null) {
      // This end is closed, so its machine answers the writer with a reset
      if (this.peer.#failure === null) this.peer.fail('write: connection reset by peer')
      return
    }
    if (this.#arrived.at(-1) !== endOfStream) appendAll(this.#arrived, pieces)
    this.#wakeUp()
  }
}
