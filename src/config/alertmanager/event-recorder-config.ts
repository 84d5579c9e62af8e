// `event_recorder`: the outputs for all events that concern alerts. Source: alertmanager eventrecorder/.
// Names such as 'eventrecorder.plain' are its Go types, which appear in error messages. A missing key is read as 0 or
// '', and `toEventOutputs` fills in the defaults.
import {
  noEventOutputs,
  type EventOutputOptions,
  type KafkaOutputOptions,
  type WebhookOutputOptions,
} from '../../alerting/alertmanager/events/output.ts'
import { quote } from '../../core/model/labels.ts'
import { tlsConfig, toHttpClientOptions, toTlsOptions, type HttpClientValue } from '../../core/schema/http-client.ts'
import { defaultHttpClientOptions } from '../../core/model/http-options.ts'
import { commonFields, secretUrl } from '../../alerting/alertmanager/receivers/fields.ts'
import { bool, duration, field, filePath, int, list, struct, text } from '../../core/schema/schema.ts'
import type { ValueOf } from '../../core/schema/schema.ts'

const mebibyte = 2 ** 20

const fileOutput = struct(
  'eventrecorder.plain',
  { name: field(text()), path: field(filePath()) },
  {
    check({ path }, report) {
      if (path === '') report('path', 'event_recorder file output requires a path')
    },
  },
)

const webhookOutput = struct(
  'eventrecorder.plain',
  {
    name: field(text()),
    url: field(secretUrl()),
    // Borrows the field `http_config` of receivers. The required option `sendsResolvedByDefault` does not affect it
    http_config: commonFields({ sendsResolvedByDefault: true }).http_config,
    timeout: field(duration()),
    workers: field(int()),
    max_retries: field(int()),
    retry_backoff: field(duration()),
    batch: field(bool()),
    batch_max_events: field(int()),
    batch_max_bytes: field(int()),
    batch_flush_interval: field(duration()),
  },
  {
    check(value, report) {
      if (value.url.isEmpty) return report('url', 'event_recorder webhook output requires a url')
      const batchKeys = ['batch_max_events', 'batch_max_bytes', 'batch_flush_interval'] as const
      for (const key of batchKeys) {
        if (value[key] < 0) report(key, 'event_recorder webhook batch settings cannot be negative')
        else if (value[key] > 0 && !value.batch)
          report(key, 'event_recorder webhook batch settings require batch: true')
      }
    },
  },
)

/** The schema of a text that is one of the `names`, or empty. */
const oneOf = (...names: readonly string[]) =>
  text({
    check: (value) =>
      value === '' || names.includes(value)
        ? null
        : `unknown value ${quote(value)}, must be one of ${names.join(', ')}`,
  })

const kafkaOutput = struct(
  'eventrecorder.plain',
  {
    name: field(text()),
    brokers: field(list(text(), '[]string')),
    topic: field(text()),
    client_id: field(text()),
    format: field(oneOf('json', 'protobuf')),
    acks: field(oneOf('none', 'leader', 'all')),
    compression: field(oneOf('none', 'gzip', 'snappy', 'lz4', 'zstd')),
    buffer_size: field(int()),
    tls_config: field(tlsConfig),
  },
  {
    check({ name, brokers, topic }, report) {
      if (name === '') report('name', 'event_recorder kafka output requires a name')
      if (brokers.length === 0 || brokers.includes(''))
        report('brokers', 'event_recorder kafka output requires brokers, each of them host:port')
      if (topic === '') report('topic', 'event_recorder kafka output requires a topic')
    },
  },
)

/**
 * Alertmanager requires a name for every output. Older configurations have none: then the path or address is the name.
 */
export const eventRecorderConfig = struct(
  'eventrecorder.plain',
  {
    file_outputs: field(list(fileOutput, '[]eventrecorder.FileOutputConfig')),
    webhook_outputs: field(list(webhookOutput, '[]eventrecorder.WebhookOutputConfig')),
    kafka_outputs: field(list(kafkaOutput, '[]eventrecorder.KafkaOutputConfig')),
    stdout_outputs: field(
      list(struct('eventrecorder.plain', { name: field(text()) }), '[]eventrecorder.StdoutOutputConfig'),
    ),
  },
  {
    check(value, report) {
      for (const kind of ['file', 'webhook', 'kafka', 'stdout'] as const) {
        const names = value[`${kind}_outputs`].map(({ name }) => name).filter((name) => name !== '')
        const duplicate = names.find((name, i) => names.indexOf(name) < i)
        if (duplicate !== undefined)
          report(`${kind}_outputs`, `event_recorder output name ${quote(duplicate)} is duplicated for type ${kind}`)
      }
    },
  },
)
export type EventRecorderValue = ValueOf<typeof eventRecorderConfig>

export function toEventOutputs(value: EventRecorderValue): EventOutputOptions {
  if (eventRecorderConfig.isZero(value)) return noEventOutputs
  const positiveOr = (given: number, fallback: number): number => (given > 0 ? given : fallback)
  return Object.freeze({
    files: value.file_outputs.map(({ name, path }) => ({ name, path })),
    kafkas: value.kafka_outputs.map((output): KafkaOutputOptions => ({
      name: output.name,
      brokers: output.brokers,
      topic: output.topic,
      clientId: output.client_id || 'alertmanager',
      format: output.format === 'protobuf' ? 'protobuf' : 'json',
      acks: (output.acks || 'leader') as KafkaOutputOptions['acks'],
      compression: (output.compression || 'none') as KafkaOutputOptions['compression'],
      bufferSize: positiveOr(output.buffer_size, 1024),
      tls: tlsConfig.isZero(output.tls_config) ? null : toTlsOptions(output.tls_config),
    })),
    stdouts: value.stdout_outputs.map(({ name }) => name),
    webhooks: value.webhook_outputs.map((output): WebhookOutputOptions => {
      const http = output.http_config as HttpClientValue | null
      return {
        name: output.name,
        url: output.url.reveal(),
        http: http === null ? defaultHttpClientOptions : toHttpClientOptions(http),
        timeoutMs: positiveOr(output.timeout, 10_000),
        workers: positiveOr(output.workers, 4),
        attemptsMax: positiveOr(output.max_retries, 3),
        retryMs: positiveOr(output.retry_backoff, 500),
        batch: output.batch
          ? {
              eventsMax: positiveOr(output.batch_max_events, 100),
              bytesMax: positiveOr(output.batch_max_bytes, mebibyte),
              waitMs: positiveOr(output.batch_flush_interval, 100),
            }
          : null,
      }
    }),
  })
}
