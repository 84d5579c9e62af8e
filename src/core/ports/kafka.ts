import type { TlsOptions } from '../model/http-options.ts'

/** Creates a producer for one topic of Kafka. Nothing is loaded or connected before its first `send`. */
export type OpenKafkaProducer = (options: KafkaProducerOptions) => KafkaProducer

export type KafkaProducerOptions = Readonly<{
  /** `host:port` of brokers, of which one has to respond. The default port is 9092. */
  brokers: readonly string[]
  topic: string
  clientId: string
  /** Which brokers must have stored records before these count as delivered. */
  acks: 'none' | 'leader' | 'all'
  compression: 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd'
  tls: TlsOptions | null
}>

export interface KafkaProducer {
  /**
   * Makes one attempt to write a batch to the partition that Kafka's own clients choose for the key. Only one call at a
   * time. Never rejects, and every wait has a deadline.
   * @returns null if the batch was delivered. After a failure, the next call connects again and looks up the
   * partition's leader.
   */
  send(key: Uint8Array, records: readonly KafkaRecord[]): Promise<KafkaFailure | null>
  /** Closes all connections. A running `send` and all later ones fail. May be repeated. */
  close(): void
}

export type KafkaRecord = Readonly<{ timeMs: number; value: Uint8Array }>

export type KafkaFailure = Readonly<{
  kind: 'timeout' | 'network' | 'broker'
  message: string
  /** Whether the broker will never accept this batch. */
  isPermanent: boolean
}>
