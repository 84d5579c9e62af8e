// A read-only session with one ZooKeeper server: reads nodes, and is notified of changes.
// Source: zookeeper.jute, the same since version 3.4. Big-endian:
//
//   frame: length <4b> | request: number <4b>, operation <4b>, …    response: number <4b>, transaction <8b>, error <4b>, …
//
// Responses arrive in the order of the requests. Two request numbers are special: −1 marks a notification about a
// watched node, and −2 the response to a ping.
import { ByteReader, ByteWriter, utf8Bytes, utf8Text } from '../../../core/base/bytes.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { limits } from '../../../core/base/limits.ts'
import type { Clock, Timer } from '../../../core/ports/clock.ts'
import { printAddress, withDeadline, type Address, type Sockets, type Stream } from '../../../core/ports/sockets.ts'

const operations = { exists: 3, getData: 4, getChildren: 8, ping: 11, closeSession: -11 } as const
const errors: Readonly<Record<number, string>> = {
  [-4]: 'connection loss',
  [-102]: 'not authenticated',
  [-112]: 'session expired',
  [-115]: 'authentication failed',
}
/** The error code for a node that does not exist. */
const noNode = -101
// −1 and −2 as unsigned 32-bit numbers.
const notificationNumber = 0xffffffff
const pingNumber = 0xfffffffe
/** The longest wait for the TCP connection. */
const dialMs = 5_000

/** A request that awaits its response. It resolves with null if the node does not exist. */
type Waiting = Readonly<{
  number: number
  resolve: (response: ByteReader | null) => void
  reject: (why: PromhiveError) => void
}>

export class ZookeeperConnection {
  readonly #stream: Stream
  readonly #clock: Clock
  readonly #onChange: (path: string) => void
  readonly #server: string
  #sessionTimeoutMs = 0
  #lastReceivedMs = 0
  #heartbeat: Timer | null = null
  /** The number of the last request. */
  #numbers = 0
  #waiting: Waiting[] = []
  #failure: PromhiveError | null = null
  /** Received bytes that are not read yet. */
  #parts: Uint8Array[] = []
  /** Resolves with the reason when the connection ends. */
  readonly ended: Promise<PromhiveError>
  #end: (why: PromhiveError) => void = () => {}

  private constructor(stream: Stream, clock: Clock, server: string, onChange: (path: string) => void) {
    this.#stream = stream
    this.#clock = clock
    this.#server = server
    this.#onChange = onChange
    this.ended = new Promise((resolve) => (this.#end = resolve))
  }

  /**
   * @param timeoutMs the requested session timeout; the server may grant another value.
   * @param onChange is called once after a node that was read has changed, or was created or deleted.
   *   Reading the node again requests the next notification.
   */
  static async open(
    { sockets, clock }: Readonly<{ sockets: Sockets; clock: Clock }>,
    server: Address,
    timeoutMs: number,
    onChange: (path: string) => void,
  ): Promise<ZookeeperConnection> {
    const stream = await sockets.connect({ ...server, timeoutMs: Math.min(timeoutMs, dialMs) })
    const connection = new ZookeeperConnection(stream, clock, printAddress(server), onChange)
    try {
      await withDeadline(clock, stream, timeoutMs, connection.#greet(timeoutMs))
    } catch (thrown) {
      stream.close()
      throw connection.#failed(thrown)
    }
    return connection
  }

  /** Opens the session, then starts the pings and the reading of responses. */
  async #greet(timeoutMs: number): Promise<void> {
    const hello = new ByteWriter()
    hello.u32be(0) // protocol version
    int64(hello, 0) // last known transaction
    hello.u32be(timeoutMs)
    int64(hello, 0) // session id: new
    buffer(hello, new Uint8Array(16)) // session password
    hello.u8(0) // not read-only: the server must be in contact with the others
    await this.#stream.write(framed(hello))
    const response = await this.#frame()
    if (response === null) throw new PromhiveError('UNAVAILABLE', 'EOF')
    // Skips the protocol version.
    response.u32be()
    const grantedMs = response.u32be()
    if (grantedMs === 0) throw new PromhiveError('UNAVAILABLE', 'no session was granted')
    this.#sessionTimeoutMs = grantedMs
    this.#lastReceivedMs = this.#clock.monotonicMs()
    this.#schedulePing()
    void this.#listen()
  }

  /** Null if the node does not exist; then it is not watched. */
  async data(path: string): Promise<Uint8Array | null> {
    const response = await this.#ask(operations.getData, path)
    return response === null ? null : bytesOf(response)
  }

  async children(path: string): Promise<string[] | null> {
    const response = await this.#ask(operations.getChildren, path)
    return response === null ? null : Array.from({ length: response.u32be() }, () => utf8Text(bytesOf(response)))
  }

  /** Also watches for the creation of the node. */
  async exists(path: string): Promise<boolean> {
    return (await this.#ask(operations.exists, path)) !== null
  }

  /** Ends the session explicitly, so that the server need not wait for its timeout. */
  close(): void {
    if (this.#failure !== null) return
    const request = new ByteWriter()
    request.u32be(this.#nextNumber())
    request.u32be(operations.closeSession)
    this.#stream.write(framed(request)).catch(() => {}) // the connection is closed anyway
    this.#fail(new PromhiveError('UNAVAILABLE', 'closed'))
  }

  /** Request numbers stay within 31 bits, because negative numbers are reserved for pings and notifications. */
  #nextNumber(): number {
    return (this.#numbers = (this.#numbers % 0x7fffffff) + 1)
  }

  #ask(operation: number, path: string): Promise<ByteReader | null> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    const request = new ByteWriter()
    const number = this.#nextNumber()
    request.u32be(number)
    request.u32be(operation)
    buffer(request, utf8Bytes(path))
    request.u8(1) // watch the node
    return new Promise((resolve, reject) => {
      this.#waiting.push({ number, resolve, reject })
      this.#stream.write(framed(request)).catch((thrown: unknown) => this.#fail(this.#failed(thrown)))
    })
  }

  async #listen(): Promise<void> {
    try {
      for (;;) {
        const frame = await this.#frame()
        if (frame === null) throw new PromhiveError('UNAVAILABLE', 'EOF')
        this.#take(frame)
      }
    } catch (thrown) {
      this.#fail(this.#failed(thrown))
    }
  }

  #take(frame: ByteReader): void {
    const number = frame.u32be()
    // Skips the transaction id. `| 0` makes the error code signed.
    frame.raw(8)
    const error = frame.u32be() | 0
    if (number === pingNumber) return
    if (number === notificationNumber) {
      const kind = frame.u32be()
      frame.u32be() // the state of the session, which is known because the connection is open
      // The kinds 1 to 4: the node was created, was deleted, its data changed, or its children changed.
      if (kind >= 1 && kind <= 4) this.#onChange(utf8Text(bytesOf(frame)))
      return
    }
    const waiting = this.#waiting.shift()
    if (waiting?.number !== number) throw new PromhiveError('DECODE', 'answers out of order')
    if (error === 0) waiting.resolve(frame)
    else if (error === noNode) waiting.resolve(null)
    else
      waiting.reject(
        new PromhiveError('DISCOVERY', `ZooKeeper at ${this.#server}: ${errors[error] ?? `error ${error}`}`, { error }),
      )
  }

  /** The next frame; null if the server has closed the connection. */
  async #frame(): Promise<ByteReader | null> {
    // `wanted` is the number of bytes needed: first the 4 of the length, then the whole frame.
    for (let wanted = 4; ;) {
      const size = this.#parts.reduce((sum, { length }) => sum + length, 0)
      if (size >= wanted) {
        const bytes = this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts)
        const length = new ByteReader(bytes).u32be()
        if (length > limits.configBytesMax) throw new PromhiveError('TOO_LARGE', `an answer of ${length} bytes`)
        wanted = 4 + length
        this.#parts = [size < wanted ? bytes : bytes.subarray(wanted)]
        if (size >= wanted) return new ByteReader(bytes, 4, wanted)
      }
      const part = await this.#stream.read()
      if (part === null) return null
      this.#lastReceivedMs = this.#clock.monotonicMs()
      this.#parts.push(part)
    }
  }

  /** Sends three pings per session timeout, and ends the connection if the server is unresponsive for that long. */
  #schedulePing(): void {
    this.#heartbeat = this.#clock.after(this.#sessionTimeoutMs / 3, () => {
      if (this.#clock.monotonicMs() - this.#lastReceivedMs >= this.#sessionTimeoutMs)
        return this.#fail(this.#failed(new PromhiveError('UNAVAILABLE', 'no answer')))
      const ping = new ByteWriter()
      ping.u32be(pingNumber)
      ping.u32be(operations.ping)
      this.#stream.write(framed(ping)).catch((thrown: unknown) => this.#fail(this.#failed(thrown)))
      this.#schedulePing()
    })
  }

  /** Only builds the error for a lost connection. `#fail` ends the connection. */
  #failed(thrown: unknown): PromhiveError {
    const why = thrown instanceof Error ? thrown.message : String(thrown)
    return new PromhiveError('UNAVAILABLE', `lost ZooKeeper at ${this.#server}: ${why}`, {}, thrown)
  }

  #fail(why: PromhiveError): void {
    if (this.#failure !== null) return
    this.#failure = why
    this.#heartbeat?.cancel()
    this.#stream.close()
    for (const { reject } of this.#waiting.splice(0)) reject(why)
    this.#end(why)
  }
}

function int64(writer: ByteWriter, value: number): void {
  writer.u32be(Math.floor(value / 2 ** 32))
  writer.u32be(value >>> 0)
}

function buffer(writer: ByteWriter, bytes: Uint8Array): void {
  writer.u32be(bytes.length)
  writer.raw(bytes)
}

/** A length of −1 stands for a missing buffer, which is returned as an empty one. */
function bytesOf(reader: ByteReader): Uint8Array {
  const length = reader.u32be() | 0
  return length < 0 ? new Uint8Array(0) : reader.raw(length)
}

function framed(message: ByteWriter): Uint8Array {
  const frame = new ByteWriter(message.length + 4)
  buffer(frame, message.written())
  return frame.written()
}
