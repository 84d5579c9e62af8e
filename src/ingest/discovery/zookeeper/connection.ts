// A read-only session with one ZooKeeper server: reads nodes, and is notified of changes.
// Source: zookeeper.jute, the same since version 3.4. Big-endian:
//
//   frame: length <4b> | request: number <4b>, operation <4b>, …    response: number <4b>, transaction <8b>, error <4b>, …
//
// Responses arrive in the order of the requests. Two request numbers are special: −1 marks a notification about a
// watched node, and −2 the response to a ping.
import { ByteReader, ByteWriter, utf8Bytes, utf8Text } from '../../../core/base/bytes.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { limits } from '../../../core/base/limits.ts'
import type { Clock, Timer } from '../../../core/ports/clock.ts'
import { printAddress, withDeadline, type Address, type Sockets, type Stream } from '../../../core/ports/sockets.ts'

const operations = { exists: 3, getData: 4, getChildren: 8, ping: 11, closeSession: -11 } as const
const errorTexts: Readonly<Record<number, string>> = {
  [-4]: 'connection loss',
  [-102]: 'not authenticated',
  [-112]: 'session expired',
  [-115]: 'authentication failed',
}
const successCode = 0
/** The error code for a node that does not exist. */
const noNodeCode = -101
// −1 and −2 as unsigned 32-bit numbers.
const notificationNumber = 0xffffffff
const pingNumber = 0xfffffffe
/** Request numbers stay within 31 bits, because negative numbers are reserved for pings and notifications. */
const requestNumberMax = 0x7fffffff
const eventTypes = { created: 1, deleted: 2, dataChanged: 3, childrenChanged: 4 } as const
const lengthBytes = 4
const transactionIdBytes = 8
const passwordBytes = 16
/** The longest wait for the TCP connection. */
const connectTimeoutMs = 5_000

/** A request that awaits its response. It resolves with null if the node does not exist. */
type PendingRequest = Readonly<{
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
  #pingTimer: Timer | null = null
  #lastRequestNumber = 0
  #pending: PendingRequest[] = []
  #failure: PromhiveError | null = null
  #unreadChunks: Uint8Array[] = []
  /** Resolves with the reason when the connection ends. */
  readonly ended: Promise<PromhiveError>
  #resolveEnded: (why: PromhiveError) => void = () => {}

  private constructor(stream: Stream, clock: Clock, server: string, onChange: (path: string) => void) {
    this.#stream = stream
    this.#clock = clock
    this.#server = server
    this.#onChange = onChange
    this.ended = new Promise((resolve) => (this.#resolveEnded = resolve))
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
    const stream = await sockets.connect({ ...server, timeoutMs: Math.min(timeoutMs, connectTimeoutMs) })
    const connection = new ZookeeperConnection(stream, clock, printAddress(server), onChange)
    try {
      await withDeadline(clock, stream, timeoutMs, connection.#openSession(timeoutMs))
    } catch (thrown) {
      stream.close()
      throw connection.#connectionError(thrown)
    }
    return connection
  }

  /** Opens the session, then starts the pings and the reading of responses. */
  async #openSession(timeoutMs: number): Promise<void> {
    const request = new ByteWriter()
    request.u32be(0) // protocol version
    writeInt64(request, 0) // last known transaction
    request.u32be(timeoutMs)
    writeInt64(request, 0) // session id: new
    writeBuffer(request, new Uint8Array(passwordBytes)) // session password: none yet
    request.u8(0) // not read-only: the server must be in contact with the others
    await this.#stream.write(framed(request))

    const response = await this.#readFrame()
    if (response === null) throw new PromhiveError('UNAVAILABLE', 'EOF')
    // Skips the protocol version.
    response.u32be()
    const grantedMs = response.u32be()
    if (grantedMs === 0) throw new PromhiveError('UNAVAILABLE', 'no session was granted')

    this.#sessionTimeoutMs = grantedMs
    this.#lastReceivedMs = this.#clock.monotonicMs()
    this.#schedulePing()
    void this.#readResponses()
  }

  /** Null if the node does not exist; then it is not watched. */
  async data(path: string): Promise<Uint8Array | null> {
    const response = await this.#request(operations.getData, path)
    return response === null ? null : readBuffer(response)
  }

  async children(path: string): Promise<string[] | null> {
    const response = await this.#request(operations.getChildren, path)
    if (response === null) return null
    const childCount = response.u32be()
    return Array.from({ length: childCount }, () => utf8Text(readBuffer(response)))
  }

  /** Also watches for the creation of the node. */
  async exists(path: string): Promise<boolean> {
    return (await this.#request(operations.exists, path)) !== null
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

  #nextNumber(): number {
    this.#lastRequestNumber = (this.#lastRequestNumber % requestNumberMax) + 1
    return this.#lastRequestNumber
  }

  #request(operation: number, path: string): Promise<ByteReader | null> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    const request = new ByteWriter()
    const number = this.#nextNumber()
    request.u32be(number)
    request.u32be(operation)
    writeBuffer(request, utf8Bytes(path))
    request.u8(1) // watch the node
    return new Promise((resolve, reject) => {
      this.#pending.push({ number, resolve, reject })
      this.#stream.write(framed(request)).catch((thrown: unknown) => this.#fail(this.#connectionError(thrown)))
    })
  }

  async #readResponses(): Promise<void> {
    try {
      for (;;) {
        const frame = await this.#readFrame()
        if (frame === null) throw new PromhiveError('UNAVAILABLE', 'EOF')
        this.#handleFrame(frame)
      }
    } catch (thrown) {
      this.#fail(this.#connectionError(thrown))
    }
  }

  #handleFrame(frame: ByteReader): void {
    const number = frame.u32be()
    // Skips the transaction id. `| 0` makes the error code signed.
    frame.raw(transactionIdBytes)
    const error = frame.u32be() | 0
    if (number === pingNumber) return
    if (number === notificationNumber) {
      const eventType = frame.u32be()
      frame.u32be() // the state of the session, which is known because the connection is open
      const isAboutNode = eventType >= eventTypes.created && eventType <= eventTypes.childrenChanged
      if (isAboutNode) this.#onChange(utf8Text(readBuffer(frame)))
      return
    }

    const request = this.#pending.shift()
    if (request?.number !== number) throw new PromhiveError('DECODE', 'answers out of order')
    if (error === successCode) request.resolve(frame)
    else if (error === noNodeCode) request.resolve(null)
    else {
      const errorText = errorTexts[error] ?? `error ${error}`
      request.reject(new PromhiveError('DISCOVERY', `ZooKeeper at ${this.#server}: ${errorText}`, { error }))
    }
  }

  /** The next frame; null if the server has closed the connection. */
  async #readFrame(): Promise<ByteReader | null> {
    // At first only the frame's length is needed, and then the whole frame.
    let neededBytes = lengthBytes
    for (;;) {
      const unreadBytes = this.#unreadChunks.reduce((sum, { length }) => sum + length, 0)
      if (unreadBytes >= neededBytes) {
        const bytes = this.#unreadChunks.length === 1 ? this.#unreadChunks[0]! : Buffer.concat(this.#unreadChunks)
        const length = new ByteReader(bytes).u32be()
        if (length > limits.configBytesMax) throw new PromhiveError('TOO_LARGE', `an answer of ${length} bytes`)
        neededBytes = lengthBytes + length
        const isComplete = unreadBytes >= neededBytes
        this.#unreadChunks = [isComplete ? bytes.subarray(neededBytes) : bytes]
        if (isComplete) return new ByteReader(bytes, lengthBytes, neededBytes)
      }

      const chunk = await this.#stream.read()
      if (chunk === null) return null
      this.#lastReceivedMs = this.#clock.monotonicMs()
      this.#unreadChunks.push(chunk)
    }
  }

  /** Sends three pings per session timeout, and ends the connection if the server is unresponsive for that long. */
  #schedulePing(): void {
    this.#pingTimer = this.#clock.after(this.#sessionTimeoutMs / 3, () => {
      if (this.#clock.monotonicMs() - this.#lastReceivedMs >= this.#sessionTimeoutMs)
        return this.#fail(this.#connectionError(new PromhiveError('UNAVAILABLE', 'no answer')))
      const ping = new ByteWriter()
      ping.u32be(pingNumber)
      ping.u32be(operations.ping)
      this.#stream.write(framed(ping)).catch((thrown: unknown) => this.#fail(this.#connectionError(thrown)))
      this.#schedulePing()
    })
  }

  #connectionError(thrown: unknown): PromhiveError {
    const reason = messageOf(thrown)
    return new PromhiveError('UNAVAILABLE', `lost ZooKeeper at ${this.#server}: ${reason}`, {}, thrown)
  }

  /** Ends the connection, and rejects all pending requests. */
  #fail(reason: PromhiveError): void {
    if (this.#failure !== null) return
    this.#failure = reason
    this.#pingTimer?.cancel()
    this.#stream.close()
    for (const { reject } of this.#pending.splice(0)) reject(reason)
    this.#resolveEnded(reason)
  }
}

function writeInt64(writer: ByteWriter, value: number): void {
  writer.u32be(Math.floor(value / 2 ** 32))
  writer.u32be(value >>> 0)
}

function writeBuffer(writer: ByteWriter, bytes: Uint8Array): void {
  writer.u32be(bytes.length)
  writer.raw(bytes)
}

/** A length of −1 stands for a missing buffer, which is returned as an empty one. */
function readBuffer(reader: ByteReader): Uint8Array {
  const length = reader.u32be() | 0
  return length < 0 ? new Uint8Array(0) : reader.raw(length)
}

function framed(message: ByteWriter): Uint8Array {
  const frame = new ByteWriter(message.length + lengthBytes)
  writeBuffer(frame, message.written())
  return frame.written()
}
