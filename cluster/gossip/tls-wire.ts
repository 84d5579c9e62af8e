// The gossip transport over mutual TLS, compatible with Alertmanager's. There is no UDP: packets to a member are sent
// as frames on one shared connection, and each stream gets a connection of its own.
import { decodeTlsFrame, encodeTlsFrame } from '../../protocols/alertmanager/tls-frame.ts'
import type { NodeAddress } from '../../protocols/memberlist/messages.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { printAddress, type Sockets, type Stream } from '../../src/core/ports/sockets.ts'
import { parseAddress } from './address.ts'
import type { GossipOptions } from './options.ts'
import type { Wire, WireEvents } from './wire.ts'

/** The maximum number of packets queued per connection. Further ones are dropped, which the protocol tolerates. */
const waitingMax = 256

export async function openTlsWire(
  sockets: Sockets,
  at: NodeAddress,
  { tls, tcpTimeoutMs }: Readonly<{ tls: NonNullable<GossipOptions['tls']>; tcpTimeoutMs: number }>,
  events: WireEvents,
  logger: Logger,
  registry: MetricsRegistry,
): Promise<Wire> {
  const metrics = tlsMetrics(registry)
  // The incoming connections that are being read for frames
  const open = new Set<Stream>()
  const receive = async (stream: Stream): Promise<void> => {
    open.add(stream)
    try {
      let bytes: Uint8Array = new Uint8Array(0)
      for (;;) {
        const part = await stream.read()
        if (part === null) return stream.close()
        bytes = bytes.length === 0 ? part : Buffer.concat([bytes, part])
        for (let next = decodeTlsFrame(bytes); next !== null; next = decodeTlsFrame(bytes)) {
          bytes = bytes.subarray(next.end)
          // This frame says that the rest of the connection is a stream
          if (next.frame.kind === 'stream') {
            metrics.streamsReceived.inc()
            return events.stream(withHead(stream, bytes))
          }
          metrics.packetsReceived.inc(next.frame.packet.length)
          events.packet(next.frame.packet, parseAddress(next.frame.from, 'sender of a packet'))
        }
      }
    } catch (thrown) {
      metrics.readErrors.inc()
      logger.debug({ from: printAddress(stream.remote), err: messageOf(thrown) }, 'error reading from connection')
      stream.close()
    } finally {
      open.delete(stream)
    }
  }
  const listener = await sockets.listen(at, (stream) => void receive(stream), tls.server)
  const from = printAddress(listener.address)
  // By address: the connection for the packets to that member
  const lines = new Map<string, PacketConnection>()
  const connect = (to: NodeAddress, timeoutMs: number): Promise<Stream> =>
    sockets.connect({ ...to, timeoutMs, tls: tls.client })

  return {
    address: listener.address,
    send(packet, to) {
      const key = printAddress(to)
      let line = lines.get(key)
      if (line === undefined) {
        const failed = (thrown: unknown): void => {
          metrics.writeErrors.labels('packet').inc()
          logger.debug({ to: key, err: messageOf(thrown) }, 'Cannot send packets over TLS')
        }
        const closed = (): void => void lines.delete(key)
        lines.set(key, (line = new PacketConnection(() => connect(to, tcpTimeoutMs), failed, closed)))
      }
      metrics.packetsSent.inc(packet.length)
      line.send(encodeTlsFrame({ kind: 'packet', from, packet }))
    },
    async open(to, timeoutMs) {
      try {
        const stream = await connect(to, timeoutMs)
        await stream.write(encodeTlsFrame({ kind: 'stream' }))
        metrics.streamsSent.inc()
        return stream
      } catch (thrown) {
        metrics.writeErrors.labels('stream').inc()
        throw thrown
      }
    },
    async close() {
      await listener.close()
      for (const line of lines.values()) line.close()
      for (const stream of open) stream.close()
    },
  }
}

/** The connection that carries the packets to one member. Once it is broken, the next packet creates a new one. */
class PacketConnection {
  #isBroken = false
  readonly #waiting: Uint8Array[] = []
  readonly #failed: (thrown: unknown) => void
  readonly #closed: () => void
  readonly #stream: Promise<Stream>
  #writing = false

  constructor(connect: () => Promise<Stream>, failed: (thrown: unknown) => void, closed: () => void) {
    this.#failed = failed
    this.#closed = closed
    this.#stream = connect()
    void this.#watch()
  }
  /** Reads only to notice the end of the connection, because the other side sends nothing on it. */
  async #watch(): Promise<void> {
    try {
      while ((await (await this.#stream).read()) !== null);
      this.close()
    } catch (thrown) {
      if (!this.#isBroken) this.#failed(thrown)
      this.close()
    }
  }
  send(frame: Uint8Array): void {
    if (this.#waiting.length >= waitingMax) return
    this.#waiting.push(frame)
    if (!this.#writing) void this.#write()
  }
  /**
   * Writes packets one by one, each in its own TLS record: Prometheus' Alertmanager loses data after a packet in the
   * same record.
   */
  async #write(): Promise<void> {
    this.#writing = true
    try {
      const stream = await this.#stream
      for (let frame = this.#waiting.shift(); frame !== undefined; frame = this.#waiting.shift())
        await stream.write(frame)
    } catch {
      this.close()
    }
    this.#writing = false
  }
  close(): void {
    if (this.#isBroken) return
    this.#isBroken = true
    this.#closed()
    this.#waiting.length = 0
    void this.#stream.then(
      (stream) => stream.close(),
      () => {},
    )
  }
}

/** Returns the stream with `head`, bytes that were already read from it, put back in front. */
function withHead(stream: Stream, head: Uint8Array): Stream {
  if (head.length === 0) return stream
  let first: Uint8Array | null = head
  return {
    remote: stream.remote,
    secure: stream.secure,
    read: async () => {
      const bytes = first
      first = null
      return bytes ?? stream.read()
    },
    write: (bytes) => stream.write(bytes),
    end: () => stream.end(),
    startTls: (tls, serverName) => stream.startTls(tls, serverName),
    close: () => stream.close(),
  }
}

function tlsMetrics(metrics: MetricsRegistry) {
  const counter = (name: string, help: string, labels: string[] = []) =>
    metrics.counter(`alertmanager_tls_transport_${name}`, help, labels)
  return {
    packetsSent: counter(
      'packet_bytes_sent_total',
      'The number of packet bytes sent to outgoing connections (excluding internal metadata).',
    ),
    packetsReceived: counter(
      'packet_bytes_received_total',
      'The number of packet bytes received from incoming connections (excluding internal metadata).',
    ),
    streamsSent: counter('stream_connections_sent_total', 'The number of stream connections sent.'),
    streamsReceived: counter('stream_connections_received_total', 'The number of stream connections received.'),
    readErrors: counter(
      'read_errors_total',
      'The number of errors encountered while reading from incoming connections.',
    ),
    writeErrors: counter(
      'write_errors_total',
      'The number of errors encountered while writing to outgoing connections.',
      ['connection_type'],
    ),
  }
}
