// Which SeriesCache reads a target's responses, and when it has to be replaced.
// A cache remembers a target's series between scrapes. `layout` compares each line with the previous response. `keyed`
// looks each series up by a fingerprint, and so do `protobuf` and `openmetrics2`.
import { labelValue } from '../../core/model/labels.ts'
import type { ExpositionFormat } from '../../../protocols/exposition/formats.ts'
import { schemaOfFactor } from './histogram-limits.ts'
import { DescribedSeries } from './described-series.ts'
import { KeyedScrape } from './keyed-scrape.ts'
import { LayoutScrape } from './layout-scrape.ts'
import type { ScrapeFeatures, ScrapeOptions } from './options.ts'
import { SampleLabels } from './sample-labels.ts'
import type { SeriesCache } from './series-cache.ts'
import type { Target } from './target.ts'
import type { JobDependencies, ScrapeDependencies } from './dependencies.ts'

export type CacheKind = 'layout' | 'keyed' | 'protobuf' | 'openmetrics2'

/**
 * The quick cache (LayoutScrape) if it can read this format under these options. Protobuf and OpenMetrics 2.0 have
 * caches of their own, because they name series differently than text.
 */
export function cacheKindFor(format: ExpositionFormat, target: Target, features: ScrapeFeatures): CacheKind {
  if (format === 'protobuf' || format === 'openmetrics2') return format
  const needsKeyedCache =
    target.convertClassicHistogramsToNhcb ||
    features.typeAndUnitLabels ||
    features.metadataRelabeling ||
    features.synthesizesStarts ||
    (format === 'openmetrics' && readsStartTimes(features))
  return needsKeyedCache ? 'keyed' : 'layout'
}

/**
 * The label of tenants if the target has a tenant, and could claim another by `honor_labels`; otherwise ''.
 * In Kubernetes, `namespace` only says where a target runs. The kubelet and kube-state-metrics report on all
 * namespaces.
 */
export function enforcedLabelOf({ labels, discovered }: Target, options: ScrapeOptions, tenantLabel: string): string {
  if (!options.honorLabels || tenantLabel === '' || labelValue(labels, tenantLabel) === '') return ''
  const isLocation = tenantLabel === 'namespace' && labelValue(discovered, '__meta_kubernetes_namespace') !== ''
  return isLocation ? '' : tenantLabel
}

/** Serializes all settings that the cache depends on. The cache can be reused as long as this text stays the same. */
export function cacheRulesText(kind: CacheKind, target: Target, options: ScrapeOptions): string {
  return JSON.stringify([
    kind,
    target.labels,
    options.honorLabels,
    options.honorTimestamps,
    options.trackTimestampsStaleness,
    options.labelLimit,
    options.labelNameLengthLimit,
    options.labelValueLengthLimit,
    options.metricNameValidationScheme,
    // JSON has no bigint
    options.metricRelabelRules.map((rule) => ({ ...rule, modulus: String(rule.modulus) })),
    // The layout cache reads no native histograms, so their settings do not affect it.
    kind !== 'layout' && [
      options.nativeHistogramBucketLimit,
      options.nativeHistogramMinBucketFactor,
      target.scrapeNativeHistograms,
      target.alwaysScrapeClassicHistograms,
      target.convertClassicHistogramsToNhcb,
    ],
  ])
}

export function newCache(
  kind: CacheKind,
  target: Target,
  job: JobDependencies,
  enforcedLabel: string,
  { appender, features, metrics }: ScrapeDependencies,
): SeriesCache {
  const { options, sampleRelabeling } = job
  const onLabelLimit = (): void => metrics.exceededLabelLimits.inc()
  const onTooLarge = (reason: string): void => {
    metrics.seriesTooLarge.inc()
    job.logger.warn({ target: target.url, err: reason }, 'Series refused')
  }
  const labels = new SampleLabels(
    target.labels,
    { ...options, enforcedLabel },
    sampleRelabeling,
    onLabelLimit,
    onTooLarge,
  )

  const rules = {
    honorTimestamps: options.honorTimestamps,
    trackTimestampsStaleness: options.trackTimestampsStaleness,
    sampleLimit: options.sampleLimit,
    exemplars: features.exemplarStorage,
  }
  if (kind === 'layout') return new LayoutScrape(labels, appender, rules)

  const reading = {
    nativeHistograms: target.scrapeNativeHistograms,
    keepClassic: target.alwaysScrapeClassicHistograms,
    convertClassic: target.convertClassicHistogramsToNhcb,
    startTimes: readsStartTimes(features),
    typeAndUnitLabels: features.typeAndUnitLabels,
  }
  const keyedRules = {
    ...rules,
    schemaMax: schemaOfFactor(options.nativeHistogramMinBucketFactor),
    bucketLimit: options.nativeHistogramBucketLimit,
    reading,
    zeroAtStart: features.createdTimestampZeroIngestion,
    keepsStarts: features.startTimes,
    synthesizesStarts: features.synthesizesStarts,
  }
  if (!features.metadataRelabeling) return new KeyedScrape(labels, appender, keyedRules)

  const describedSeries = new DescribedSeries(labels, job.metadataRelabeling(), features.typeAndUnitLabels)
  return new KeyedScrape(labels, appender, keyedRules, describedSeries)
}

/** Whether a feature needs the start times of counters from the response. */
function readsStartTimes({ createdTimestampZeroIngestion, startTimes }: ScrapeFeatures): boolean {
  return createdTimestampZeroIngestion || startTimes
}
