// Settings for all resources: selectors, limits and defaults. They come from a Prometheus resource of
// prometheus-operator, if one is named. A `Section` is a part of prometheus.yml. An enforced limit, such as
// `enforcedSampleLimit`, is an upper bound for the limit of that name in all resources.
import type { Authorization, TlsConfig } from './http-client.ts'
import type { Relabeling } from './relabeling.ts'
import { withoutUnset, snakeCaseFields, type MonitorKind, type Resource, type Section } from './resource.ts'
import { selects, selectorText, type LabelSelector } from './selector.ts'
import { readSize } from '../../core/schema/quantity.ts'

const limitKeys = {
  sampleLimit: 'sample_limit',
  targetLimit: 'target_limit',
  labelLimit: 'label_limit',
  labelNameLengthLimit: 'label_name_length_limit',
  labelValueLengthLimit: 'label_value_length_limit',
  keepDroppedTargets: 'keep_dropped_targets',
} as const
type LimitKey = keyof typeof limitKeys
export type Limits = Readonly<{ [K in LimitKey]?: number } & { bodySizeLimit?: string }>
type EnforcedLimits = Readonly<
  { [K in `enforced${Capitalize<LimitKey>}`]?: number } & { enforcedBodySizeLimit?: string }
>

/** Settings for the native histograms of one job, or of all jobs. */
export type Histograms = Readonly<{
  scrapeNativeHistograms?: boolean
  scrapeClassicHistograms?: boolean
  convertClassicHistogramsToNHCB?: boolean
  nativeHistogramBucketLimit?: number
  nativeHistogramMinBucketFactor?: number | string
}>
export type Protocols = Readonly<{ scrapeProtocols?: readonly string[]; fallbackScrapeProtocol?: string }>
type AttachMetadata = Readonly<{ node?: boolean }>

/** A named set of defaults for jobs. The `default` one applies to resources that name none. */
export type ScrapeClass = Readonly<{
  name: string
  default?: boolean
  tlsConfig?: TlsConfig
  authorization?: Authorization
  relabelings?: readonly Relabeling[]
  metricRelabelings?: readonly Relabeling[]
  fallbackScrapeProtocol?: string
  attachMetadata?: AttachMetadata
}>

type SelectorKey = 'serviceMonitor' | 'podMonitor' | 'probe' | 'scrapeConfig' | 'rule'
type Selectors = Readonly<{ [K in `${SelectorKey}${'Selector' | 'NamespaceSelector'}`]?: LabelSelector | null }>
const selectorKeys: Readonly<Record<MonitorKind, SelectorKey>> = {
  ServiceMonitor: 'serviceMonitor',
  PodMonitor: 'podMonitor',
  Probe: 'probe',
  ScrapeConfig: 'scrapeConfig',
  PrometheusRule: 'rule',
}

/** The fields of a Prometheus resource that concern scraping and rules. */
export type PrometheusSpec = Readonly<{
  scrapeInterval?: string
  scrapeTimeout?: string
  evaluationInterval?: string
  ruleQueryOffset?: string
  nameValidationScheme?: string
  nameEscapingScheme?: string
  overrideHonorLabels?: boolean
  overrideHonorTimestamps?: boolean
  ignoreNamespaceSelectors?: boolean
  enforcedNamespaceLabel?: string
  excludedFromEnforcement?: readonly Readonly<{ resource?: string; namespace?: string; name?: string }>[]
  podTargetLabels?: readonly string[]
  serviceDiscoveryRole?: string
  scrapeClasses?: readonly ScrapeClass[]
  arbitraryFSAccessThroughSMs?: Readonly<{ deny?: boolean }>
}> &
  Selectors &
  Limits &
  EnforcedLimits &
  Histograms &
  Protocols

export type MonitorSettings = Readonly<{
  prometheus: PrometheusSpec
  /** Namespace of the Prometheus resource; '' if there is none. */
  namespace: string
  /** How the jobs' discovery reaches the API server: keys of kubernetes_sd_configs. */
  access: Section
}>

/**
 * The selectors for resources of a kind, or null if none are selected. If `namespaces` is null, only resources in the
 * namespace of the Prometheus resource are selected.
 */
export function selectionOf(kind: MonitorKind, { prometheus }: MonitorSettings): Selection | null {
  const key = selectorKeys[kind]
  const labels = prometheus[`${key}Selector`] ?? null
  return labels === null ? null : { labels, namespaces: prometheus[`${key}NamespaceSelector`] ?? null }
}
export type Selection = Readonly<{ labels: LabelSelector; namespaces: LabelSelector | null }>

/** Why a resource is left out; '' if it is selected. */
export function whyUnselected(
  { kind, namespace, labels }: Pick<Resource, 'kind' | 'namespace' | 'labels'>,
  settings: MonitorSettings,
  labelsOfNamespace: (namespace: string) => Readonly<Record<string, string>>,
): string {
  const selection = selectionOf(kind, settings)
  if (selection === null) return `the Prometheus resource has no ${selectorKeys[kind]}Selector`
  if (!selects(selection.labels, labels))
    return `its labels do not match the selector ${selectorText(selection.labels)}`

  if (selection.namespaces === null)
    return namespace === settings.namespace ? '' : `only those in namespace ${settings.namespace} are selected`
  const isNamespaceSelected = selects(selection.namespaces, labelsOfNamespace(namespace))
  return isNamespaceSelected
    ? ''
    : `the labels of its namespace do not match the selector ${selectorText(selection.namespaces)}`
}

/** The `global` section with the settings of a Prometheus resource. */
export function globalSection(spec: PrometheusSpec): Section {
  const limits = Object.entries(limitKeys).map(([key, name]) => {
    // 0 means that a limit is not set
    const limit = spec[key as LimitKey] ?? 0
    const enforcedMax = enforcedLimit(spec, key as LimitKey)
    if (limit > 0 && enforcedMax > 0) return [name, Math.min(limit, enforcedMax)]
    return [name, limit || enforcedMax || undefined]
  })
  return withoutUnset({
    scrape_interval: spec.scrapeInterval ?? '30s',
    ...snakeCaseFields(spec, 'scrapeTimeout', 'scrapeProtocols', 'scrapeNativeHistograms'),
    body_size_limit: bodySizeLimit(spec.bodySizeLimit, spec),
    ...Object.fromEntries(limits),
    ...nameSchemes(spec),
    convert_classic_histograms_to_nhcb: spec.convertClassicHistogramsToNHCB,
    always_scrape_classic_histograms: spec.scrapeClassicHistograms,
  })
}

const escapingSchemes: Readonly<Record<string, string>> = {
  AllowUTF8: 'allow-utf-8',
  Underscores: 'underscores',
  Dots: 'dots',
  Values: 'values',
}

export function nameSchemes(spec: Readonly<{ nameValidationScheme?: string; nameEscapingScheme?: string }>): Section {
  return {
    metric_name_validation_scheme: spec.nameValidationScheme?.toLowerCase(),
    metric_name_escaping_scheme: spec.nameEscapingScheme && escapingSchemes[spec.nameEscapingScheme],
  }
}

/** The upper bound for a limit, such as `enforcedSampleLimit` for `sampleLimit`; 0 if there is none. */
function enforcedLimit(spec: PrometheusSpec, key: LimitKey): number {
  const capitalizedKey = (key[0]!.toUpperCase() + key.slice(1)) as Capitalize<LimitKey>
  return spec[`enforced${capitalizedKey}`] ?? 0
}

/**
 * Limits of a job: its own, but not above the enforced ones. A job without limits inherits those of the global section.
 */
export function limitSection(jobLimits: Limits, spec: PrometheusSpec): Section {
  const section: Record<string, unknown> = {}
  for (const [key, name] of Object.entries(limitKeys)) {
    const value = jobLimits[key as LimitKey] ?? 0
    const enforcedMax = enforcedLimit(spec, key as LimitKey)
    if (value > 0) section[name] = enforcedMax > 0 ? Math.min(value, enforcedMax) : value
  }
  section['body_size_limit'] = bodySizeLimit(jobLimits.bodySizeLimit, spec)
  return withoutUnset(section)
}

/** The lower of a size and the enforced one; 0 means no limit. An invalid size is kept, so that it is reported. */
function bodySizeLimit(requested: string | undefined, spec: PrometheusSpec): string {
  const size = requested ?? ''
  const enforcedMax = spec.enforcedBodySizeLimit ?? ''
  return size === '' || limitBytes(size) > limitBytes(enforcedMax) ? enforcedMax : size
}

/** Infinity for 0. NaN for an invalid text, so that every comparison with it is false. */
function limitBytes(text: string): number {
  const size = readSize(text)
  if (typeof size !== 'number') return NaN
  return size || Infinity
}

export function histogramSection(histograms: Histograms): Section {
  return {
    scrape_native_histograms: histograms.scrapeNativeHistograms,
    always_scrape_classic_histograms: histograms.scrapeClassicHistograms,
    convert_classic_histograms_to_nhcb: histograms.convertClassicHistogramsToNHCB,
    native_histogram_bucket_limit: histograms.nativeHistogramBucketLimit,
    native_histogram_min_bucket_factor:
      histograms.nativeHistogramMinBucketFactor === undefined
        ? undefined
        : parseQuantity(histograms.nativeHistogramMinBucketFactor),
  }
}

/** Parses a quantity of Kubernetes: `1.1` or `1100m`. */
function parseQuantity(value: number | string): number {
  const isInThousandths = typeof value === 'string' && value.endsWith('m')
  return isInThousandths ? Number(value.slice(0, -1)) / 1000 : Number(value)
}
