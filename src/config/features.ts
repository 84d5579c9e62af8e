// The names that --enable-feature accepts.
import type { ConfigFeatures } from './global-config.ts'

/** All accepted names. Those in noopFeatures no longer have an effect. */
export const featureNames = [
  'auto-recording-metadata',
  'auto-reload-config',
  'concurrent-rule-eval',
  'created-timestamp-zero-ingestion',
  'delayed-compaction',
  'exemplar-storage',
  'extra-scrape-metrics',
  'fast-startup',
  'histograms-st-encoding',
  'memory-snapshot-on-shutdown',
  'metadata-default-time-range',
  'metadata-relabeling',
  'metadata-wal-records',
  'native-histograms',
  'old-ui',
  'openmetrics2',
  'ooo-native-histograms',
  'otlp-deltatocumulative',
  'otlp-native-delta-ingestion',
  'promql-binop-fill-modifiers',
  'promql-delayed-name-removal',
  'promql-duration-expr',
  'promql-experimental-functions',
  'promql-extended-range-selectors',
  'promql-native-histograms-as-classic',
  'promql-per-step-stats',
  'promql-unquoted-utf8-names',
  'query-cost',
  'search-api',
  'st-storage',
  'st-synthesis',
  'type-and-unit-labels',
  'use-start-timestamps',
  'use-uncached-io',
  'xor2-encoding',
  'zstd-scrape',
] as const
export type FeatureName = (typeof featureNames)[number]
const noopFeatures: ReadonlySet<string> = new Set([
  'native-histograms',
  'ooo-native-histograms',
  'promql-duration-expr',
  'promql-extended-range-selectors',
])

/** The features that change defaults of the configuration. */
export function configFeatures(features: ReadonlySet<FeatureName>): ConfigFeatures {
  return {
    protoFirst: features.has('created-timestamp-zero-ingestion') || features.has('st-storage'),
    extraScrapeMetrics: features.has('extra-scrape-metrics'),
    seriesTypes: features.has('metadata-wal-records') || features.has('type-and-unit-labels'),
    startTimes: features.has('st-storage'),
  }
}

/**
 * Parses the values of --enable-feature: names, separated by commas. The warnings concern names that are unknown or
 * have no effect.
 */
export function readFeatures(flagValues: readonly string[]): { features: Set<FeatureName>; warnings: string[] } {
  const features = new Set<FeatureName>()
  const warnings: string[] = []
  for (const name of flagValues.flatMap((part) => part.split(','))) {
    if (!(featureNames as readonly string[]).includes(name))
      warnings.push(`Unknown option for --enable-feature option=${name}`)
    else if (noopFeatures.has(name)) warnings.push(`This option for --enable-feature is now a no-op option=${name}`)
    else {
      if (name === 'otlp-deltatocumulative')
        warnings.push(
          `This option for --enable-feature is deprecated. Use otlp-native-delta-ingestion instead. option=${name}`,
        )
      features.add(name as FeatureName)
    }
  }
  return { features, warnings }
}
