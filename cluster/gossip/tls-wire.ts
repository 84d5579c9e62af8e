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
const queuedFramesMax = 256

export async function openTlsWire(
  sockets: Sockets,
  listenAddress: NodeAddress,
  { tls, tcpTimeoutMs }: Readonly<{ tls: NonNullable<GossipOptions['tls']>; tcpTimeoutMs: number }>,
  events: WireEvents,
  logger: Logger,
  registry: MetricsRegistry,
): Promise<Wire> {
  const metrics = tlsMetrics(registry)
  // The incoming connections that are being read for frames
  const incomingConnections = new Set<Stream>()
  const receive = async (stream: Stream): Promise<void> => {
    incomingConnections.add(stream)
    try {
      let bytes: Uint8Array = new Uint8Array(0)
      for (;;) {
        const chunk = await stream.read()
        if (chunk === null) return stream.close()
        bytes = bytes.length === 0 ? chunk : Buffer.concat([bytes, chunk])

        // Handles all complete frames, and leaves an incomplete one in `bytes`
        for (let decoded = decodeTlsFrame(bytes); decoded !== null; decoded = decodeTlsFrame(bytes)) {
          bytes = bytes.subarray(decoded.end)
          // This frame says that the rest of the connection is a stream
          if (decoded.frame.kind === 'stream') {
            metrics.streamsReceived.inc()
            return events.stream(withHead(stream, bytes))
          }
          metrics.packetsReceived.inc(decoded.frame.packet.length)
          events.packet(decoded.frame.packet, parseAddress(decoded.frame.from, 'sender of a packet'))
        }
      }
    } catch (thrown) {
      metrics.readErrors.inc()
      logger.debug({ from: printAddress(stream.remote), err: messageOf(thrown) }, 'error reading from connection')
      stream.close()
    } finally {
      incomingConnections.delete(stream)
    }
  }

  const listener = await sockets.listen(listenAddress, (stream) => void receive(stream), tls.server)
  const senderAddress = printAddress(listener.address)
  // By address: the connection for the packets to that member
  const packetConnections = new Map<string, PacketConnection>()
  const connect = (to: NodeAddress, timeoutMs: number): Promise<Stream> =>
    sockets.connect({ ...to, timeoutMs, tls: tls.client })

  return {
    address: listener.address,
    send(packet, to) {
      const addressText = printAddress(to)
      let connection = packetConnections.get(addressText)
      if (connection === undefined) {
        const onError = (thrown: unknown): void => {
          metrics.writeErrors.labels('packet').inc()
          logger.debug({ to: addressText, err: messageOf(thrown) }, 'Cannot send packets over TLS')
        }
        const onClose = (): void => void packetConnections.delete(addressText)
        connection = new PacketConnection(() => connect(to, tcpTimeoutMs), onError, onClose)
        packetConnections.set(addressText, connection)
      }
      metrics.packetsSent.inc(packet.length)
      connection.send(encodeTlsFrame({ kind: 'packet', from: senderAddress, packet }))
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
      for (const connection of packetConnections.values()) connection.close()
      for (const stream of incomingConnections) stream.close()
    },
  }
}

/** The connection that carries the packets to one member. Once it is broken, the next packet creates a new one. */
class PacketConnection {
  #isClosed = false
  readonly #queuedFrames: Uint8Array[] = []
  readonly #onError: (thrown: unknown) => void
  readonly #onClose: () => void
  readonly #stream: Promise<Stream>
  #isWriting = false

  constructor(connect: () => Promise<Stream>, onError: (thrown: unknown) => void, onClose: () => void) {
    this.#onError = onError
    this.#onClose = onClose
    this.#stream = connect()
    void this.#closeOnEnd()
  }

  /** Reads only to notice the end of the connection, because the other side sends nothing on it. */
  async #closeOnEnd(): Promise<void> {
    try {
      const stream = await this.#stream
      while ((await stream.read()) !== null);
      this.close()
    } catch (thrown) {
      if (!this.#isClosed) this.#onError(thrown)
      this.close()
    }
  }

  send(frame: Uint8Array): void {
    if (this.#queuedFrames.length >= queuedFramesMax) return
    this.#queuedFrames.push(frame)
    if (!this.#isWriting) void this.#writeQueued()
  }

  /**
   * Writes packets one by one, each in its own TLS record. Prometheus' Alertmanager loses any data that follows a
   * packet within one record.
   */
  async #writeQueued(): Promise<void> {
    this.#isWriting = true
    try {
      const stream = await this.#stream
      while (this.#queuedFrames.length > 0) await stream.write(this.#queuedFrames.shift()!)
    } catch {
      this.close()
    }
    this.#isWriting = false
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#onClose()
    this.#queuedFrames.length = 0
    // If connecting has failed, there is nothing to close
    void this.#stream.then(
      (stream) => stream.close(),
      () => {},
    )
  }
}

/** Returns the stream with `head`, bytes that were already read from it, put back in front. */
function withHead(stream: Stream, head: Uint8Array): Stream {
  if (head.length === 0) return stream
  let unreadHead: Uint8Array | null = head
  return {
    remote: stream.remote,
    secure: stream.secure,
    read: async () => {
      const bytes = unreadHead
      unreadHead = null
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
