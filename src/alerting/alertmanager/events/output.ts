// Outputs of the event recorder: their options in the configuration, and the interface of an open output.
import type { HttpClientOptions } from '../../../core/model/http-options.ts'
import type { KafkaProducerOptions } from '../../../core/ports/kafka.ts'

export type WebhookOutputOptions = Readonly<{
  name: string
  url: string
  http: HttpClientOptions
  /** Timeout of one attempt. */
  timeoutMs: number
  /** The maximum number of concurrent requests. */
  workers: number
  attemptsMax: number
  /** Wait before the second attempt; doubled before each further one. */
  retryMs: number
  /** Limits of a batch. Null: a request for each event. */
  batch: Readonly<{ eventsMax: number; bytesMax: number; waitMs: number }> | null
}>
export type KafkaOutputOptions = KafkaProducerOptions &
  Readonly<{
    name: string
    format: 'json' | 'protobuf'
    /** The number of events that may be queued. */
    bufferSize: number
  }>
/** Each `name` is from the configuration; '' if it has none. */
export type EventOutputOptions = Readonly<{
  files: readonly Readonly<{ name: string; path: string }>[]
  webhooks: readonly WebhookOutputOptions[]
  kafkas: readonly KafkaOutputOptions[]
  /** The names of the outputs that write to standard output. */
  stdouts: readonly string[]
}>

export const noEventOutputs: EventOutputOptions = { files: [], webhooks: [], kafkas: [], stdouts: [] }

export interface EventOutput {
  /**
   * Name in metrics and in the log: `file:audit`, or `file:/var/log/events.jsonl` where the configuration has no name
   * for it.
   */
  readonly name: string
  /** Queues one event. False if there is no room for it. */
  write(event: string): boolean
  /** Resolves when all queued events are written, or a timeout has passed. */
  close(): Promise<void>
}
