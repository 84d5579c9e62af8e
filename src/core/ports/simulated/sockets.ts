// A virtual network for streams and datagrams between machines.
// Delays, losses, broken connections and one-way partitions are drawn from a seed.
// Time comes from the injected clock. With a simulated clock, the test has to advance it.
//
//   datagram ─▶ lost, cut, or delivered after a delay of its own: packets may overtake each other, and some arrive twice
//   stream   ─▶ bytes in order; a cut holds them back until it is restored, when TCP sends them again, or until one side gives up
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
  setPartitioned(from: string, to: string, cut: boolean): void
  /** Closes everything that the machine had open, without telling the others. */
  crash(host: string): void
}

type Accept = { accept: (stream: Stream) => void; secure: boolean }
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
  readonly #cuts = new Set<string>()
  readonly #listeners = new Map<string, Accept>()
  readonly #receivers = new Map<string, Receive>()
  readonly streams = new Set<End>()
  /** The last port that was chosen automatically. */
  #ports = 40_000

  constructor(clock: Clock, rng: Rng) {
    this.clock = clock
    this.rng = rng
  }
  delayMs(): number {
    const [from, to] = this.faults.delayMs
    return from + this.rng.next() * (to - from)
  }
  isCut(from: string, to: string): boolean {
    return this.#cuts.has(`${from} ${to}`)
  }
  setPartitioned(from: string, to: string, cut: boolean): void {
    if (cut) this.#cuts.add(`${from} ${to}`)
    else this.#cuts.delete(`${from} ${to}`)
  }
  crash(host: string): void {
    for (const table of [this.#listeners, this.#receivers])
      for (const key of table.keys()) if (key.startsWith(`${host} `)) table.delete(key)
    for (const end of this.streams) if (end.host === host) end.vanish()
  }

  /** Finds the socket at an address. Sockets are keyed by their machine and port, whatever host they were bound to. */
  #at<T>(table: ReadonlyMap<string, T>, to: Address): T | undefined {
    return table.get(`${to.host} ${to.port}`)
  }
  #bind<T>(
    table: Map<string, T>,
    host: string,
    at: Address,
    value: T,
    kind: string,
  ): { address: Address; release: () => void } {
    const port = at.port === 0 ? ++this.#ports : at.port
    const key = `${host} ${port}`
    if (table.has(key))
      throw new PromhiveError('UNAVAILABLE', `listen ${kind} ${printAddress(at)}: bind: address already in use`)
    table.set(key, value)
    return { address: { host, port }, release: () => void (table.get(key) === value && table.delete(key)) }
  }

  sockets(host: string): Sockets {
    return {
      connect: (options) => this.#connect(host, options),
      listen: async (at, accept, tls): Promise<Listener> => {
        const { address, release } = this.#bind(this.#listeners, host, at, { accept, secure: tls !== undefined }, 'tcp')
        return { address, close: async () => release() }
      },
      datagrams: async (at, receive) => {
        const { address, release } = this.#bind(this.#receivers, host, at, receive, 'udp')
        let open = true
        return {
          address,
          send: (packet, to) => void (open && this.#send(packet.slice(), address, to)),
          close: async () => {
            open = false
            release()
          },
        }
      },
      lookUp: async (name) => this.#lookUp(name),
      ownAddresses: () => [host],
    }
  }

  #lookUp(name: string): readonly string[] {
    return this.names.get(name) ?? (/^[\d.]+$|:/.test(name) ? [name] : [])
  }

  #send(packet: Uint8Array, from: Address, to: Address): void {
    const copies = this.rng.chance(this.faults.lost) ? 0 : this.rng.chance(this.faults.twice) ? 2 : 1
    for (let i = 0; i < copies; i++) {
      this.clock.after(this.delayMs(), () => {
        if (!this.isCut(from.host, to.host)) this.#at(this.#receivers, to)?.(packet, from)
      })
    }
  }

  async #connect(host: string, options: ConnectOptions): Promise<Stream> {
    const [address] = this.#lookUp(options.host)
    if (address === undefined) throw new PromhiveError('UNAVAILABLE', `dial tcp: lookup ${options.host}: no such host`)
    const to = { host: address, port: options.port }
    const deadline = this.clock.monotonicMs() + options.timeoutMs
    for (const [from, into] of [
      [host, address],
      [address, host],
    ] as const) {
      await this.clock.sleep(this.delayMs())
      while (this.isCut(from, into)) {
        const left = deadline - this.clock.monotonicMs()
        if (left <= 0) throw dialTimeout(to, options.timeoutMs)
        await this.clock.sleep(Math.min(left, resendMs))
      }
    }
    const listener = this.#at(this.#listeners, to)
    if (listener === undefined)
      throw new PromhiveError('UNAVAILABLE', `dial tcp ${printAddress(to)}: connect: connection refused`)
    if (listener.secure !== (options.tls !== undefined))
      throw new PromhiveError(
        'UNAVAILABLE',
        listener.secure ? 'EOF' : 'tls: first record does not look like a TLS handshake',
      )
    const here = new End(this, host, to, listener.secure)
    const there = new End(this, address, { host, port: ++this.#ports }, listener.secure)
    here.peer = there
    there.peer = here
    listener.accept(there)
    return here
  }
}

/** One end of a stream. */
class End implements Stream {
  readonly host: string
  readonly remote: Address
  secure: boolean
  peer!: End
  readonly #wire: Wire
  /** Data that has arrived and was not read yet. Null is the end of the stream, and stays in the list. */
  readonly #arrived: (Uint8Array | null)[] = []
  /** Data that was written and has not arrived, in order. Null is the end of the stream. */
  readonly #onWay: (Uint8Array | null)[] = []
  #failure: PromhiveError | null = null
  #wake: (() => void) | null = null
  /** Whether a delivery of `#onWay` is scheduled. */
  #moving = false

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
        if (next !== null) this.#arrived.shift()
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
    this.#onWay.push(bytes.slice())
    this.#move()
  }
  end(): void {
    if (this.#failure !== null) return
    this.#onWay.push(null)
    this.#move()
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
    this.#onWay.push(null)
    this.#move()
  }
  /** Called if the machine has crashed: nothing more is sent, and the other side notices this when it writes. */
  vanish(): void {
    this.#onWay.length = 0
    this.fail('use of closed network connection')
  }
  fail(why: string): void {
    this.#failure ??= new PromhiveError('UNAVAILABLE', why)
    this.#wire.streams.delete(this)
    this.#wakeUp()
  }
  #wakeUp(): void {
    const wake = this.#wake
    this.#wake = null
    wake?.()
  }

  /** Delivers written data to the other end, piece by piece. */
  #move(): void {
    if (this.#moving) return
    this.#moving = true
    const step = (): void => {
      if (this.#wire.isCut(this.host, this.peer.host)) {
        // If the writer has given up, the rest is not delivered
        if (this.#failure !== null) this.#onWay.length = 0
        else return void this.#wire.clock.after(resendMs, step)
      }
      const all = this.#onWay.splice(0)
      this.#moving = false
      if (all.length > 0) this.peer.#take(all)
    }
    this.#wire.clock.after(this.#wire.delayMs(), step)
  }
  #take(all: readonly (Uint8Array | null)[]): void {
    if (this.#failure !== null) {
      // The other end is gone, so its machine answers with a reset
      if (!this.peer.#isDone()) this.peer.fail('write: connection reset by peer')
      return
    }
    if (this.#arrived.at(-1) !== null) appendAll(this.#arrived, all)
    this.#wakeUp()
  }
  #isDone(): boolean {
    return this.#failure !== null
  }
}
