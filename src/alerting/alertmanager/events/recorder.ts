// The event recorder writes each event of alerts and silences as JSON to files, standard output, web servers and Kafka.
// Alerting never waits for an output: one that cannot keep up loses events, which are counted.
// Source: alertmanager eventrecorder/recorder.go.
import { messageOf } from '../../../core/base/errors.ts'
import { isShortage } from '../../../core/base/file-errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { MetricsRegistry } from '../../../core/base/metrics.ts'
import { momentOf } from '../../../core/model/moment.ts'
import type { Clock, Timer } from '../../../core/ports/clock.ts'
import type { Http } from '../../../core/ports/http.ts'
import type { OpenKafkaProducer } from '../../../core/ports/kafka.ts'
import type { OpenLineFile } from '../../../core/ports/line-file.ts'
import { randomId, type Random } from '../../../core/ports/random.ts'
import type { AlertGroup } from '../routing/alert-group.ts'
import { timestamp, type EventData } from './event-data.ts'
import { FileOutput } from './file-output.ts'
import { KafkaOutput } from './kafka-output.ts'
import { noEventOutputs, type EventOutput, type EventOutputOptions, type KafkaOutputOptions } from './output.ts'
import { WebhookOutput } from './webhook-output.ts'
import { utf8Length } from '../../../core/base/bytes.ts'

export type RecorderDependencies = Readonly<{
  clock: Clock
  random: Random
  logger: Logger
  metrics: MetricsRegistry
  http: Http
  openFile: OpenLineFile
  openKafka: OpenKafkaProducer
  /** Writes a text to standard output. */
  print: (text: string) => void
  /** Names this Alertmanager in every event. */
  instance: string
  /** Position of this Alertmanager among its peers; 0 without peers. */
  position: () => number
}>

/** The wait before outputs are opened again after a shortage, such as one of file descriptors. */
const reopenMs = 2_000
const lostEventsPerWarning = 1000

export class EventRecorder {
  readonly #deps: RecorderDependencies
  // Counters, whose help texts are in the constructor
  readonly #recordedCounter
  readonly #bytesCounter
  readonly #lostCounter
  readonly #kafkaErrorCounter
  readonly #kafkaRetryCounter
  readonly #groupIds = new WeakMap<AlertGroup, string>()
  #options = noEventOutputs
  #outputs: readonly EventOutput[] = []
  #reopening: Timer | null = null

  constructor(deps: RecorderDependencies) {
    const { metrics } = deps
    this.#deps = deps
    this.#recordedCounter = metrics.counter(
      'alertmanager_events_recorded_total',
      'Events that were handed to an output.',
      ['event_type', 'output', 'result'],
    )
    this.#bytesCounter = metrics.counter(
      'alertmanager_event_recorder_bytes_written_total',
      'Bytes of events that were handed to an output.',
      ['event_type', 'output'],
    )
    this.#lostCounter = metrics.counter(
      'alertmanager_event_output_drops_total',
      'Events an output had no room for, or could not write.',
      ['output'],
    )
    this.#kafkaErrorCounter = metrics.counter(
      'alertmanager_event_kafka_produce_errors_total',
      'Events that a Kafka broker did not accept.',
      ['output', 'error_type'],
    )
    this.#kafkaRetryCounter = metrics.counter(
      'promhive_alertmanager_event_kafka_retries_total',
      'Failed attempts to send events to Kafka that are retried.',
      ['output', 'error_type'],
    )
  }

  /**
   * Opens the outputs of a new configuration.
   * If one of them cannot be opened, all old outputs stay, so that no event reaches only some of the outputs.
   */
  apply(options: EventOutputOptions): void {
    this.#reopening?.cancel()
    if (JSON.stringify(options) === JSON.stringify(this.#options)) return
    const opened: EventOutput[] = []
    try {
      for (const { name, path } of options.files) {
        const outputName = `file:${name || path}`
        const onLost = (count: number, why: string): void => this.#countLost(outputName, { count, why })
        opened.push(new FileOutput(outputName, path, this.#deps, onLost))
      }
      for (const webhook of options.webhooks) {
        const onLost = (name: string, count: number, why: string): void => this.#countLost(name, { count, why })
        // The output compares its name with those in `opened`, to make it unique
        opened.push(new WebhookOutput(webhook, this.#deps, onLost, opened))
      }
      for (const kafka of options.kafkas) opened.push(this.#openKafka(kafka))
    } catch (thrown) {
      this.#deps.logger.error(
        { err: messageOf(thrown) },
        'The outputs of event_recorder cannot be opened; those in use stay',
      )
      this.#closeAll(opened)
      // Only an error that may be temporary is retried
      if (isShortage(thrown)) this.#reopening = this.#deps.clock.after(reopenMs, () => this.apply(options))
      return
    }

    for (const name of options.stdouts) opened.push(this.#openStdout(name))
    this.#closeAll(this.#outputs)
    this.#options = options
    this.#outputs = opened
  }

  record(data: EventData): void {
    if (this.#outputs.length === 0) return
    const { clock, instance, position } = this.#deps
    const clusterPosition = position()
    const event = {
      '@timestamp': timestamp(momentOf(clock.nowMs())),
      instance,
      data,
      ...(clusterPosition > 0 && { clusterPosition }),
    }
    const text = JSON.stringify(event)

    // The only key of `data` names the kind of event, such as `alertCreated`
    const kind = snakeCase(Object.keys(data)[0]!)
    for (const output of this.#outputs) {
      const isQueued = output.write(text)
      this.#recordedCounter.labels(kind, output.name, isQueued ? 'success' : 'error').inc()
      if (isQueued) this.#bytesCounter.labels(kind, output.name).inc(utf8Length(text))
      else this.#countLost(output.name, { count: 1, why: 'too many events wait' })
    }
  }

  /** A UUID that a group keeps for as long as it exists. */
  idOf(group: AlertGroup): string {
    return this.#groupIds.getOrInsertComputed(group, () => randomId(this.#deps.random))
  }

  async close(): Promise<void> {
    this.#reopening?.cancel()
    const outputs = this.#outputs
    this.#outputs = []
    await Promise.all(outputs.map((output) => output.close()))
  }

  #openKafka(options: KafkaOutputOptions): EventOutput {
    const output: KafkaOutput = new KafkaOutput(options, this.#deps, {
      onLost: (count, { kind, message }) => {
        this.#kafkaErrorCounter.labels(output.name, kind).inc(count)
        this.#deps.logger.warn({ output: output.name, count, err: message }, 'Events are lost')
      },
      onRetry: ({ kind }) => this.#kafkaRetryCounter.labels(output.name, kind).inc(),
    })
    return output
  }

  #openStdout(name: string): EventOutput {
    const { print } = this.#deps
    return {
      name: name === '' ? 'stdout' : `stdout:${name}`,
      write: (event) => {
        print(`${event}\n`)
        return true
      },
      close: () => Promise.resolve(),
    }
  }

  #closeAll(outputs: readonly EventOutput[]): void {
    for (const output of outputs) {
      output
        .close()
        .catch((thrown: unknown) =>
          this.#deps.logger.warn({ output: output.name, err: messageOf(thrown) }, 'Closing an output of events failed'),
        )
    }
  }

  #countLost(output: string, { count, why }: Readonly<{ count: number; why: string }>): void {
    const lost = this.#lostCounter.labels(output)
    if (lost.value % lostEventsPerWarning === 0) this.#deps.logger.warn({ output, err: why }, 'Events are lost')
    lost.inc(count)
  }
}

const snakeCase = (name: string): string => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
