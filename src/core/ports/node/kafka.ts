// Writes to Kafka. A library implements the protocol and the compressions. It is loaded with the first batch.
// It has no option for a socket or a lookup function, so it resolves and dials by Node's defaults, and not through
// net/dial.ts.
import type { TLSSocket } from 'node:tls'
import type { Broker, Producer } from '@platformatic/kafka'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import { parseAddress } from '../../model/net/address.ts'
import { nameToResolve } from '../http-url.ts'
import type { KafkaFailure, KafkaProducer, KafkaProducerOptions, KafkaRecord } from '../kafka.ts'
import { certificateRemedy } from './net/errors.ts'
import { CredentialFiles } from './net/files.ts'
import { handshakeOptions } from './net/handshake.ts'
import { TlsSource } from './net/tls.ts'

// Naming the exports lets the bundler leave out the library's consumer and schema registry
const loadLibrary = async () => {
  const { Producer, compatibilityPartitioner } = await import('@platformatic/kafka')
  return { Producer, compatibilityPartitioner }
}
type Client = Producer<Buffer, Buffer, Buffer, Buffer>

const defaultPort = 9092
/** The numbers by which Kafka's protocol names the settings of `acks`. */
const acksCodes = { none: 0, leader: 1, all: -1 }
/** Without acks, only fresh metadata shows that a partition has a new leader. */
const metadataAgeMsMax = 5_000

/** Errors of a broker that another attempt with the same batch would get again. */
const permanentErrors = new Set([
  'MESSAGE_TOO_LARGE', 'INVALID_TOPIC_EXCEPTION', 'RECORD_LIST_TOO_LARGE', 'TOPIC_AUTHORIZATION_FAILED',
  'UNSUPPORTED_VERSION', 'UNSUPPORTED_FOR_MESSAGE_FORMAT', 'UNSUPPORTED_COMPRESSION_TYPE', 'INVALID_RECORD',
]) // prettier-ignore

/** @param timeoutMs for connecting, and for each request. */
export function nodeKafkaProducer(options: KafkaProducerOptions, timeoutMs = 10_000): KafkaProducer {
  const { topic } = options
  const tls = options.tls === null ? null : new TlsSource(options.tls, new CredentialFiles())
  let client: Client | null = null
  let isClosed = false
  /** Makes the running `send` fail at once. */
  let abort = (): void => {}

  async function connect(): Promise<Client> {
    const { Producer, compatibilityPartitioner } = await loadLibrary()
    if (isClosed) throw closedError()
    // Certificate files are read again for each client, so renewed ones are used after a failure
    const tlsSettings = tls?.current().options
    const libraryTlsOptions = { ...tlsSettings }
    client = new Producer({
      clientId: options.clientId,
      bootstrapBrokers: addressesOf(options.brokers),
      compression: options.compression,
      partitioner: compatibilityPartitioner,
      timeout: timeoutMs,
      connectTimeout: timeoutMs,
      requestTimeout: timeoutMs,
      // The caller retries, and `send` below refreshes the metadata
      retries: 0,
      repeatOnStaleMetadata: false,
      metadataMaxAge: Number.MAX_SAFE_INTEGER,
      ...(tlsSettings !== undefined && { tls: libraryTlsOptions, tlsServerName: false }),
    })
    // The library opens its own sockets, with one TLS options object for all brokers. It reads that object right after
    // this event, so the broker's name is set here
    if (tlsSettings !== undefined)
      client.connections.on('connecting', ({ broker, connection }) =>
        Object.assign(
          libraryTlsOptions,
          handshakeOptions(tlsSettings, [broker.host], () => connection.socket as TLSSocket),
        ),
      )
    return client
  }

  async function trySend(key: Uint8Array, records: readonly KafkaRecord[]): Promise<KafkaFailure | null> {
    let isProducing = false
    try {
      const producer = client ?? (await connect())
      // For a topic without partitions, the library would throw in a socket's event handler, which ends the process
      const { topics } = await producer.metadata({ topics: [topic], metadataMaxAge: metadataAgeMsMax })
      if (!topics.get(topic)?.partitionsCount)
        return { kind: 'broker', message: `topic ${topic} has no partitions`, isPermanent: false }

      isProducing = true
      const topicAndKey = { topic, key: bufferOf(key) }
      await producer.send({
        acks: acksCodes[options.acks],
        messages: records.map(({ timeMs, value }) => ({
          ...topicAndKey,
          value: bufferOf(value),
          timestamp: BigInt(Math.floor(timeMs)),
        })),
      })
      return null
    } catch (thrown) {
      return failureOf(thrown, { isProducing })
    }
  }

  function disconnect(): void {
    if (client === null) return
    const sockets = Array.from(client.connections, ([, connection]) => connection.socket)
    client.close().catch(() => {})
    client = null
    // The library waits until unsent bytes have left, which they never do if the broker has stopped reading
    for (const socket of sockets) setTimeout(() => socket?.destroy(), timeoutMs).unref()
  }

  return {
    async send(key, records) {
      const aborted = new Promise<KafkaFailure>((resolve) => {
        abort = () => resolve(failureOf(closedError(), { isProducing: false }))
      })
      const failure = await Promise.race([trySend(key, records), aborted])
      if (failure !== null) disconnect()
      return failure
    },
    close() {
      isClosed = true
      abort()
      disconnect()
    },
  }
}

const closedError = (): Error => new PromhiveError('UNAVAILABLE', 'the producer is closed')
const bufferOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)

/** Leaves out addresses with an invalid port, for which the library would throw in an event handler. */
function addressesOf(brokers: readonly string[]): Broker[] {
  const valid = brokers.flatMap((broker) => parseAddress(broker, defaultPort) ?? []).filter(({ port }) => port > 0)
  if (valid.length === 0) throw new PromhiveError('CONFIG_INVALID', `no broker has a valid port: ${brokers.join(', ')}`)
  return valid.map(({ host, port }) => ({ host: nameToResolve(host), port }))
}

/** @param isProducing false for errors before the batch was sent, which are never the batch's fault */
function failureOf(thrown: unknown, { isProducing }: Readonly<{ isProducing: boolean }>): KafkaFailure {
  const causes = rootCauses(thrown)
  const message = [...new Set(causes.map(messageOf))].join('; ')

  // Errors that come from a broker have an `apiId`, such as MESSAGE_TOO_LARGE
  const brokerErrorIds = causes.flatMap((cause) =>
    cause instanceof Error && 'apiId' in cause ? [String(cause.apiId)] : [],
  )
  if (brokerErrorIds.length > 0)
    return { kind: 'broker', message, isPermanent: isProducing && brokerErrorIds.some((id) => permanentErrors.has(id)) }
  return { kind: kindFromMessage(message), message: message + certificateRemedy(message), isPermanent: false }
}

/** The library has no error codes for unknown topics and timeouts, so their messages are matched. */
function kindFromMessage(message: string): KafkaFailure['kind'] {
  if (message.startsWith('Unknown topic ')) return 'broker'
  return /\btimed out\b/.test(message) ? 'timeout' : 'network'
}

/** The library wraps errors several times, and only the innermost ones name the cause. */
function rootCauses(thrown: unknown): unknown[] {
  if (thrown instanceof AggregateError && thrown.errors.length > 0) return thrown.errors.flatMap(rootCauses)
  const isWrapper = thrown instanceof Error && !(thrown instanceof PromhiveError) && thrown.cause !== undefined
  return isWrapper ? rootCauses(thrown.cause) : [thrown]
}
