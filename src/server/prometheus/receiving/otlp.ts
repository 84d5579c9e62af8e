// Receives OpenTelemetry metrics. Loaded only with --web.enable-otlp-receiver, or for the deltas of other nodes.
import type { MetricsRegistry } from '../../../core/base/metrics.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { Appender } from '../../../core/model/appender.ts'
import { formerOtlpThreshold } from '../../../core/model/histogram-reset.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Random } from '../../../core/ports/random.ts'
import { hiveSupports, type OptionalHive } from '../../../../protocols/bus/protocol.ts'
import type { OtlpOptions } from '../../../../protocols/otlp/decoder.ts'
import { OtlpReceiver } from '../../../ingest/receiver/otlp.ts'
import type { WrittenMetadata } from '../../../../protocols/remote/written-metadata.ts'
import type { Loaded } from '../configuration.ts'
import type { Settings } from '../settings.ts'

export type OtlpDependencies = Readonly<{
  settings: Settings
  loaded: () => Loaded
  hive: OptionalHive
  appender: Appender
  metadata: WrittenMetadata
  clock: Clock
  random: Random
  metrics: MetricsRegistry
  logger: Logger
}>

const int32Max = 0x7fffffff

/** What to do with metrics of delta temporality. */
function deltaHandling(features: Settings['features']): OtlpOptions['deltas'] {
  if (features.has('otlp-deltatocumulative')) return 'add up'
  if (features.has('otlp-native-delta-ingestion')) return 'keep'
  return 'refuse'
}

export function otlpReceiver({ settings, loaded, hive, random, ...deps }: OtlpDependencies): OtlpReceiver {
  const { features, flags } = settings
  const deltas = deltaHandling(features)

  // The options are rebuilt only when a reload has replaced the configuration's `otlp` section, or a hive is upgraded
  let cachedSection: Loaded['config']['otlp'] | null = null
  let cachedOptions: OtlpOptions | null = null
  return new OtlpReceiver({
    ...deps,
    headBytes: settings.memory.headBytes,
    // The random seed of hashes over incoming data
    seed: random.below(int32Max),
    options() {
      const { otlp } = loaded().config
      const zeroThreshold = hiveSupports(hive, 'otlpZeroThreshold') ? 0 : formerOtlpThreshold
      if (cachedOptions?.zeroThreshold !== zeroThreshold || cachedSection !== otlp) {
        cachedSection = otlp
        cachedOptions = {
          ...otlp,
          deltas,
          zeroThreshold,
          lookbackMs: flags['query.lookback-delta'],
          typeAndUnitLabels: features.has('type-and-unit-labels'),
          startZeros: features.has('created-timestamp-zero-ingestion'),
          startTimes: features.has('st-storage'),
        }
      }
      return cachedOptions
    },
  })
}
