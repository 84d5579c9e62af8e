// Receives OpenTelemetry metrics. Loaded only with --web.enable-otlp-receiver.
import type { MetricsRegistry } from '../../../core/base/metrics.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { Appender } from '../../../core/model/appender.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Random } from '../../../core/ports/random.ts'
import type { OtlpOptions } from '../../../../protocols/otlp/decoder.ts'
import { OtlpReceiver } from '../../../ingest/receiver/otlp.ts'
import type { WrittenMetadata } from '../../../../protocols/remote/written-metadata.ts'
import type { Loaded } from '../configuration.ts'
import type { Settings } from '../settings.ts'

export type OtlpDependencies = Readonly<{
  settings: Settings
  loaded: () => Loaded
  appender: Appender
  metadata: WrittenMetadata
  clock: Clock
  random: Random
  metrics: MetricsRegistry
  logger: Logger
}>

export function otlpReceiver({ settings, loaded, random, ...deps }: OtlpDependencies): OtlpReceiver {
  const { features, flags } = settings
  // What to do with metrics of delta temporality
  const deltas = features.has('otlp-deltatocumulative')
    ? 'add up'
    : features.has('otlp-native-delta-ingestion')
      ? 'keep'
      : 'refuse'
  // `options` are rebuilt only when a reload has replaced the configuration's `otlp` section
  let section: Loaded['config']['otlp'] | null = null
  let options: OtlpOptions | null = null
  return new OtlpReceiver({
    ...deps,
    headBytes: settings.memory.headBytes,
    seed: random.below(0x7fffffff),
    options() {
      const { otlp } = loaded().config
      if (options === null || section !== otlp) {
        section = otlp
        options = {
          ...otlp,
          deltas,
          lookbackMs: flags['query.lookback-delta'],
          typeAndUnitLabels: features.has('type-and-unit-labels'),
          startZeros: features.has('created-timestamp-zero-ingestion'),
          startTimes: features.has('st-storage'),
        }
      }
      return options
    },
  })
}
