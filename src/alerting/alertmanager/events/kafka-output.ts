// Sends events to a Kafka topic, one batch at a time, so that they stay in order.
// Source: alertmanager eventrecorder/kafka.go, kafka/client.go.
//
//   write ─▶ queue ─▶ batch ─▶ producer ─▶ delivered, or refused for good
//                       ▲          │ any other failure
//                       └── wait ──┘
import { utf8Bytes } from '../../../core/base/bytes.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { KafkaFailure, KafkaProducer, KafkaRecord, OpenKafkaProducer } from '../../../core/ports/kafka.ts'
import { eventProtobuf } from './event-protobuf.ts'
import type { EventOutput, KafkaOutputOptions } from './output.ts'
import { doubledWaitMs } from '../../../core/base/back-off.ts'

/** Wait before a batch is sent, because events often come in groups. */
const lingerMs = 5
/** Below the default limit of a broker, 1 MB. */
const batchBytesMax = 512 << 10
const retryMs = 250
const retryMsMax = 5_000
/** How long `close` waits for events that have not been delivered. */
const closingMsMax = 10_000
/** The queue holds this many events in addition to `buffer_size`, because Alertmanager's Kafka client does too. */
const extraQueuedMax = 10_000
/** The room that is allowed for the framing of each record in a batch. */
const recordOverheadBytes = 32

export type KafkaDependencies = Readonly<{
  clock: Clock
  logger: Logger
  openKafka: OpenKafkaProducer
  /** The name of this Alertmanager. It is the key of every Kafka record. */
  instance: string
}>
type Listeners = Readonly<{
  onLost: (count: number, failure: KafkaFailure) => void
  onRetry: (failure: KafkaFailure) => void
}>

export class KafkaOutput implements EventOutput {
  readonly name: string
  readonly #options: KafkaOutputOptions
  readonly #dependencies: KafkaDependencies
  readonly #key: Uint8Array
  readonly #listeners: Listeners
  readonly #queue: KafkaRecord[] = []
  readonly #producer: KafkaProducer
  /** The loop that sends the queue; null while the queue is empty. */
  #deliveryLoop: Promise<void> | null = null
  #isClosing = false
  /** `close` has waited for `closingMsMax`, so failed batches are no longer retried. */
  #hasCloseTimedOut = false

  constructor(options: KafkaOutputOptions, dependencies: KafkaDependencies, listeners: Listeners) {
    this.name = `kafka:${options.name}`
    this.#options = options
    this.#dependencies = dependencies
    this.#producer = dependencies.openKafka(options)
    this.#key = utf8Bytes(dependencies.instance)
    this.#listeners = listeners
  }

  write(event: string): boolean {
    if (this.#queue.length >= this.#options.bufferSize + extraQueuedMax) return false
    const value = this.#options.format === 'json' ? utf8Bytes(event) : eventProtobuf(JSON.parse(event) as object)
    this.#queue.push({ timeMs: this.#dependencies.clock.nowMs(), value })
    this.#deliveryLoop ??= this.#deliverQueue()
    return true
  }

  async close(): Promise<void> {
    this.#isClosing = true
    const timer = this.#dependencies.clock.after(closingMsMax, () => {
      this.#hasCloseTimedOut = true
      this.#producer.close()
    })
    await this.#deliveryLoop
    timer.cancel()
    this.#producer.close()
  }

  async #deliverQueue(): Promise<void> {
    while (this.#queue.length > 0) {
      if (!this.#isClosing) await this.#dependencies.clock.sleep(lingerMs)
      const records = this.#nextBatch()
      await this.#send(records)
      this.#queue.splice(0, records.length)
    }
    this.#deliveryLoop = null
  }

  /** The events of the next batch. They stay in the queue until they are delivered. */
  #nextBatch(): readonly KafkaRecord[] {
    let count = 0
    for (let bytes = 0; count < this.#queue.length; count++) {
      bytes += this.#queue[count]!.value.length + this.#key.length + recordOverheadBytes
      if (count > 0 && bytes > batchBytesMax) break
    }
    return this.#queue.slice(0, count)
  }

  async #send(records: readonly KafkaRecord[]): Promise<void> {
    const { clock, logger } = this.#dependencies
    const { onLost, onRetry } = this.#listeners
    for (let attempt = 1; ; attempt++) {
      const failure = await this.#producer.send(this.#key, records)
      if (failure === null) return
      if (failure.isPermanent || this.#hasCloseTimedOut) return onLost(records.length, failure)
      onRetry(failure)
      logger.warn({ output: this.name, attempt, err: failure.message }, 'Events cannot be sent, will retry later')
      await clock.sleep(doubledWaitMs({ firstMs: retryMs, maxMs: retryMsMax }, attempt - 1))
      if (this.#hasCloseTimedOut) return onLost(records.length, failure)
    }
  }
}
