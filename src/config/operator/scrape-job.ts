// Shared parts of the scrape jobs for all kinds of prometheus-operator's resources. A `Section` is a part of
// prometheus.yml. A scrape class is a named set of defaults in the Prometheus resource.
import { PromhiveError } from '../../core/base/errors.ts'
import { httpClient, type HttpClient } from './http-client.ts'
import { withNamespaceLabel } from './namespace-label.ts'
import { relabelRules, type Relabeling } from './relabeling.ts'
import { withoutUnset, snakeCaseFields, type Assets, type Resource, type Section } from './resource.ts'
import { selectorText, type LabelSelector } from './selector.ts'
import { histogramSection, limitSection } from './settings.ts'
import type { Histograms, Limits, MonitorSettings, PrometheusSpec, Protocols, ScrapeClass } from './settings.ts'

/** An item of `scrape_configs`. `origin` is the part of the resource that it comes from, such as `endpoints[0]`. */
export type JobSection = Readonly<{ origin: string; job: Section }>
/** The `origin` of a job that comes from the resource as a whole. */
export const wholeResource = ''

/** Creates a job by calling `make`. If that throws, prefixes the error's message with `origin`. */
export function makeJobSection(origin: string, make: () => Section): JobSection {
  try {
    return { origin, job: make() }
  } catch (thrown) {
    if (thrown instanceof Error && origin !== wholeResource) thrown.message = `${origin}: ${thrown.message}`
    throw thrown
  }
}

export type NamespaceSelector = Readonly<{ any?: boolean; matchNames?: readonly string[] }>
export type JobSpec = Limits & Histograms & Protocols & Readonly<{ scrapeClass?: string }>

/** When and how an endpoint is scraped. */
export type EndpointSpec = HttpClient &
  Readonly<{
    interval?: string
    scrapeTimeout?: string
    path?: string
    scheme?: string
    params?: Readonly<Record<string, readonly string[]>>
    honorLabels?: boolean
    honorTimestamps?: boolean
    trackTimestampsStaleness?: boolean
    filterRunning?: boolean
    relabelings?: readonly Relabeling[]
    metricRelabelings?: readonly Relabeling[]
  }>

export function endpointSection(
  endpoint: EndpointSpec,
  scrapeClass: ScrapeClass,
  prometheus: PrometheusSpec,
  assets: Assets,
): Section {
  return {
    ...withoutUnset({
      honor_labels: endpoint.honorLabels === true && prometheus.overrideHonorLabels !== true,
      honor_timestamps: honorTimestamps(endpoint.honorTimestamps, prometheus),
      ...snakeCaseFields(endpoint, 'trackTimestampsStaleness', 'scrapeTimeout', 'params'),
      scrape_interval: endpoint.interval,
      metrics_path: endpoint.path,
      scheme: endpoint.scheme?.toLowerCase(),
    }),
    ...httpClient(endpoint, assets, scrapeClass),
  }
}

export function honorTimestamps(requested: boolean | undefined, prometheus: PrometheusSpec): boolean | undefined {
  return prometheus.overrideHonorTimestamps === true ? false : requested
}

/** Limits, protocols and histograms of a resource. */
export function limitAndProtocolKeys(spec: JobSpec, scrapeClass: ScrapeClass, prometheus: PrometheusSpec): Section {
  const protocols = spec.scrapeProtocols ?? []
  return {
    ...limitSection(spec, prometheus),
    ...withoutUnset({
      ...histogramSection(spec),
      scrape_protocols: protocols.length > 0 ? protocols : undefined,
      fallback_scrape_protocol: spec.fallbackScrapeProtocol ?? scrapeClass.fallbackScrapeProtocol,
    }),
  }
}

const noClass: ScrapeClass = { name: '' }

/** The scrape class of a job. Throws if the Prometheus resource has none with this name. */
export function scrapeClassOf(
  { scrapeClass: name = '' }: JobSpec,
  { scrapeClasses = [] }: PrometheusSpec,
): ScrapeClass {
  if (name === '') return scrapeClasses.find((candidate) => candidate.default === true) ?? noClass
  const scrapeClass = scrapeClasses.find((candidate) => candidate.name === name)
  if (scrapeClass === undefined)
    throw new PromhiveError(
      'CONFIG_INVALID',
      `scrapeClass "${name}" is none of the Prometheus resource's scrapeClasses`,
    )
  return scrapeClass
}

/** An entry of `kubernetes_sd_configs`. By default, it searches only the resource's own namespace. */
export function kubernetesSection(
  role: string,
  selector: NamespaceSelector = {},
  { namespace }: Resource,
  { prometheus, access }: MonitorSettings,
  extraKeys: Section = {},
): Section {
  const { any = false, matchNames = [] } = selector
  // An empty list means all namespaces
  let names: readonly string[]
  if (prometheus.ignoreNamespaceSelectors === true) names = [namespace]
  else if (any) names = []
  else names = matchNames.length === 0 ? [namespace] : matchNames

  return { role, ...(names.length > 0 && { namespaces: { names } }), ...access, ...extraKeys }
}

/** With `selectorMechanism: RoleSelector`, the API server filters by these selectors, instead of relabelling rules. */
export function roleSelectors(
  mechanism: string | undefined,
  selector: LabelSelector,
  roles: readonly string[],
): Section {
  const label = selectorText(selector)
  return mechanism === 'RoleSelector' ? { selectors: roles.map((role) => ({ role, label })) } : {}
}

/** A relabelling rule that saves the job's name in a temporary label, before later rules replace `job`. */
export const saveJobName: Section = { source_labels: ['job'], target_label: '__tmp_prometheus_job_name' }
export const dropFinishedPods: Section = {
  action: 'drop',
  source_labels: ['__meta_kubernetes_pod_phase'],
  regex: '(Failed|Succeeded)',
}

// These three functions return relabelling rules
export const copyLabel = (from: string, to: string): Section => ({ source_labels: [from], target_label: to })
export const setLabel = (label: string, value: string): Section => ({ target_label: label, replacement: value })
export const copyLabelIfSet = (from: string, to: string): Section => ({
  ...copyLabel(from, to),
  regex: '(.+)',
  replacement: '${1}',
})

/** Name of a field of a scrape class in messages, to distinguish it from the resource's own fields. */
export const classField = ({ name }: ScrapeClass, field: string): string => `scrapeClass "${name}": ${field}`

/** A job's relabelling: the generated rules first, then those of the scrape class, then those of the resource. */
export function relabelSections(
  resource: Resource,
  scrapeClass: ScrapeClass,
  settings: MonitorSettings,
  generatedRules: readonly Section[],
  resourceRules: Readonly<{ relabelings?: readonly Relabeling[]; metricRelabelings?: readonly Relabeling[] }>,
  field = 'relabelings',
): Section {
  return {
    relabel_configs: [
      ...generatedRules,
      ...relabelRules(scrapeClass.relabelings, classField(scrapeClass, 'relabelings')),
      ...withNamespaceLabel(resource, settings, resourceRules.relabelings, field),
    ],
    metric_relabel_configs: [
      ...relabelRules(scrapeClass.metricRelabelings, classField(scrapeClass, 'metricRelabelings')),
      ...withNamespaceLabel(resource, settings, resourceRules.metricRelabelings, 'metricRelabelings'),
    ],
  }
}
