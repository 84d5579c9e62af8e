// Shared parts of the scrape jobs for all kinds of prometheus-operator's resources. A `Section` is a part of
// prometheus.yml. A scrape class is a named set of defaults in the Prometheus resource. `given` removes the keys that
// are not set, and `sameFields` copies fields with their names in snake case.
import { PromhiveError } from '../../core/base/errors.ts'
import { httpClient, type HttpClient } from './http-client.ts'
import { withNamespaceLabel } from './namespace-label.ts'
import { relabelRules, type Relabeling } from './relabeling.ts'
import { given, sameFields, type Assets, type Resource, type Section } from './resource.ts'
import { selectorText, type LabelSelector } from './selector.ts'
import { histogramSection, limitSection } from './settings.ts'
import type { Histograms, Limits, MonitorSettings, PrometheusSpec, Protocols, ScrapeClass } from './settings.ts'

/**
 * A section of `scrape_configs`, and the part of the resource that it comes from: `endpoints[0]`, or '' for the whole
 * resource.
 */
export type JobSection = Readonly<{ at: string; job: Section }>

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
  spec: PrometheusSpec,
  assets: Assets,
): Section {
  return {
    ...given({
      honor_labels: endpoint.honorLabels === true && spec.overrideHonorLabels !== true,
      honor_timestamps: honorTimestamps(endpoint.honorTimestamps, spec),
      ...sameFields(endpoint, 'trackTimestampsStaleness', 'scrapeTimeout', 'params'),
      scrape_interval: endpoint.interval,
      metrics_path: endpoint.path,
      scheme: endpoint.scheme?.toLowerCase(),
    }),
    ...httpClient(endpoint, assets, scrapeClass),
  }
}

export function honorTimestamps(own: boolean | undefined, spec: PrometheusSpec): boolean | undefined {
  return spec.overrideHonorTimestamps === true ? false : own
}

/** Limits, protocols and histograms of a resource. */
export function jobSection(own: JobSpec, scrapeClass: ScrapeClass, spec: PrometheusSpec): Section {
  const protocols = own.scrapeProtocols ?? []
  return {
    ...limitSection(own, spec),
    ...given({
      ...histogramSection(own),
      scrape_protocols: protocols.length > 0 ? protocols : undefined,
      fallback_scrape_protocol: own.fallbackScrapeProtocol ?? scrapeClass.fallbackScrapeProtocol,
    }),
  }
}

const noClass: ScrapeClass = { name: '' }

/** The scrape class of a job. Throws if the Prometheus resource has none with this name. */
export function scrapeClassOf(
  { scrapeClass: name = '' }: JobSpec,
  { scrapeClasses = [] }: PrometheusSpec,
): ScrapeClass {
  if (name === '') return scrapeClasses.find((one) => one.default === true) ?? noClass
  const found = scrapeClasses.find((one) => one.name === name)
  if (found === undefined)
    throw new PromhiveError(
      'CONFIG_INVALID',
      `scrapeClass "${name}" is none of the Prometheus resource's scrapeClasses`,
    )
  return found
}

/** An entry of `kubernetes_sd_configs`. By default, it searches only the resource's own namespace. */
export function kubernetesSection(
  role: string,
  selector: NamespaceSelector = {},
  { namespace }: Resource,
  { prometheus, access }: MonitorSettings,
  more: Section = {},
): Section {
  const { any = false, matchNames = [] } = selector
  const own = prometheus.ignoreNamespaceSelectors === true || (!any && matchNames.length === 0)
  const names = own ? [namespace] : any ? [] : matchNames
  return { role, ...(names.length > 0 && { namespaces: { names } }), ...access, ...more }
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
export const keepJobName: Section = { source_labels: ['job'], target_label: '__tmp_prometheus_job_name' }
export const dropFinished: Section = {
  action: 'drop',
  source_labels: ['__meta_kubernetes_pod_phase'],
  regex: '(Failed|Succeeded)',
}
export const copy = (from: string, to: string): Section => ({ source_labels: [from], target_label: to })
export const set = (label: string, value: string): Section => ({ target_label: label, replacement: value })
/** Copies the label only if it has a value. */
export const copyGiven = (from: string, to: string): Section => ({
  ...copy(from, to),
  regex: '(.+)',
  replacement: '${1}',
})

/** Name of a field of a scrape class in messages, to distinguish it from the resource's own fields. */
export const classField = ({ name }: ScrapeClass, field: string): string => `scrapeClass "${name}": ${field}`

/** A job's relabelling: the generated `rules` first, then the scrape class's rules, then the resource's `own`. */
export function relabeling(
  resource: Resource,
  scrapeClass: ScrapeClass,
  settings: MonitorSettings,
  rules: readonly Section[],
  own: Readonly<{ relabelings?: readonly Relabeling[]; metricRelabelings?: readonly Relabeling[] }>,
  field = 'relabelings',
): Section {
  return {
    relabel_configs: [
      ...rules,
      ...relabelRules(scrapeClass.relabelings, classField(scrapeClass, 'relabelings')),
      ...withNamespaceLabel(resource, settings, own.relabelings, field),
    ],
    metric_relabel_configs: [
      ...relabelRules(scrapeClass.metricRelabelings, classField(scrapeClass, 'metricRelabelings')),
      ...withNamespaceLabel(resource, settings, own.metricRelabelings, 'metricRelabelings'),
    ],
  }
}
