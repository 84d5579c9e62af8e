// The transport between gossip members: packets go over UDP, and streams over TCP on the same port. tls-wire.ts is the
// TLS variant.
import type { NodeAddress } from '../../protocols/memberlist/messages.ts'
import { decodeStreamMessage, type StreamMessage } from '../../protocols/memberlist/streams.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import { withDeadline, type Sockets, type Stream } from '../../src/core/ports/sockets.ts'

export interface Wire {
  /** The address that this member listens on. */
  readonly address: NodeAddress
  /** Sends a packet, without a confirmation. */
  send(packet: Uint8Array, to: NodeAddress): void
  open(to: NodeAddress, timeoutMs: number): Promise<Stream>
  close(): Promise<void>
}

export type WireEvents = Readonly<{
  packet: (packet: Uint8Array, from: NodeAddress) => void
  stream: (stream: Stream) => void
}>

/** With port 0, this many ports are tried, because the one that the system picks for TCP may be in use for UDP. */
const portAttempts = 10
const initialBufferBytes = 4096

export async function openPlainWire(sockets: Sockets, listenAddress: NodeAddress, events: WireEvents): Promise<Wire> {
  for (let attempt = 1; ; attempt++) {
    const listener = await sockets.listen(listenAddress, events.stream)
    const address = { host: listenAddress.host, port: listener.address.port }
    try {
      const datagrams = await sockets.datagrams(address, events.packet)
      return {
        address: listener.address,
        send: (packet, to) => datagrams.send(packet, to),
        open: (to, timeoutMs) => sockets.connect({ ...to, timeoutMs }),
        close: async () => void (await Promise.all([listener.close(), datagrams.close()])),
      }
    } catch (thrown) {
      await listener.close()
      const isPortFixed = listenAddress.port !== 0
      if (isPortFixed || attempt === portAttempts) throw thrown
    }
  }
}

export type ReadOptions = Readonly<{
  /** The cluster's label that must precede the message, or '' for none. */
  label: string
  timeoutMs: number
  stateBytesMax: number
  /** Called before more bytes are buffered. It may throw to end the reading. */
  onBytes?: (count: number) => void
}>

/**
 * Reads one message of a stream.
 * @throws PromhiveError UNAVAILABLE if the stream ends before the message does; also DECODE, TOO_LARGE or QUERY_TIMEOUT
 */
export function readMessage(stream: Stream, clock: Clock, options: ReadOptions): Promise<StreamMessage> {
  const { label, timeoutMs, stateBytesMax, onBytes } = options
  const read = async (): Promise<StreamMessage> => {
    let buffer = new Uint8Array(initialBufferBytes)
    let receivedBytes = 0
    let neededBytes = 1
    for (;;) {
      const chunk = await stream.read()
      if (chunk === null) throw new PromhiveError('UNAVAILABLE', 'EOF', { isEof: true })
      onBytes?.(chunk.length)

      if (receivedBytes + chunk.length > buffer.length) {
        const grown = new Uint8Array(Math.max(2 * buffer.length, receivedBytes + chunk.length))
        grown.set(buffer.subarray(0, receivedBytes))
        buffer = grown
      }
      buffer.set(chunk, receivedBytes)
      receivedBytes += chunk.length
      if (receivedBytes < neededBytes) continue

      const message = decodeStreamMessage(buffer.subarray(0, receivedBytes), label, stateBytesMax)
      // A number means that the message is incomplete, and says how many bytes to have before trying again
      if (typeof message !== 'number') return message
      neededBytes = message
    }
  }
  return withDeadline(clock, stream, timeoutMs, read())
}
