// Converts a ServiceMonitor or PodMonitor to one scrape job for each endpoint, as prometheus-operator does, but without
// the rules that divide targets between shards. Source: prometheus-operator pkg/prometheus/promcfg.go.
//
// `copy`, `copyGiven` and `set` make relabelling rules: they copy a label, copy it only if it has a value, or set it to
// a text. A scrape class is a named set of defaults in the Prometheus resource. `assets` reads Secrets and ConfigMaps.
import { PromhiveError } from '../../core/base/errors.ts'
import { sanitized } from '../../ingest/discovery/meta-labels.ts'
import type { Assets, Resource, Section } from './resource.ts'
import {
  copy,
  copyGiven,
  dropFinished,
  endpointSection,
  jobSection,
  keepJobName,
  kubernetesSection,
  relabeling,
  roleSelectors,
  scrapeClassOf,
  set,
  type EndpointSpec,
  type JobSection,
  type JobSpec,
  type NamespaceSelector,
} from './scrape-job.ts'
import { selectorRules, type LabelSelector } from './selector.ts'
import type { MonitorSettings } from './settings.ts'

type MonitorSpec = JobSpec &
  Readonly<{
    selector?: LabelSelector
    selectorMechanism?: string
    namespaceSelector?: NamespaceSelector
    jobLabel?: string
    podTargetLabels?: readonly string[]
    attachMetadata?: Readonly<{ node?: boolean }>
  }>
type Port = Readonly<{ port?: string; portNumber?: number; targetPort?: string | number }>
export type ServiceMonitorSpec = MonitorSpec &
  Readonly<{
    targetLabels?: readonly string[]
    serviceDiscoveryRole?: string
    endpoints?: readonly (EndpointSpec & Port)[]
  }>
export type PodMonitorSpec = MonitorSpec & Readonly<{ podMetricsEndpoints?: readonly (EndpointSpec & Port)[] }>

const podLabel = (key: string): string => `__meta_kubernetes_pod_label_${sanitized(key)}`
const serviceLabel = (key: string): string => `__meta_kubernetes_service_label_${sanitized(key)}`

export function serviceMonitorJobs(
  resource: Resource<ServiceMonitorSpec>,
  settings: MonitorSettings,
  assets: Assets,
): JobSection[] {
  const { spec, namespace, name } = resource
  const { prometheus } = settings
  const scrapeClass = scrapeClassOf(spec, prometheus)
  const slices = (spec.serviceDiscoveryRole ?? prometheus.serviceDiscoveryRole) === 'EndpointSlice'
  const role = slices ? 'endpointslice' : 'endpoints'
  const meta = slices ? '__meta_kubernetes_endpointslice' : '__meta_kubernetes_endpoint'
  // A rule that sets `label` to the name of the object behind an address, if that is of this kind
  const addressOf = (kind: string, label: string): Section => ({
    source_labels: [`${meta}_address_target_kind`, `${meta}_address_target_name`],
    separator: ';',
    regex: `${kind};(.*)`,
    replacement: '${1}',
    target_label: label,
  })
  return (spec.endpoints ?? []).map((endpoint, i) =>
    at(`endpoints[${i}]`, () => {
      if (prometheus.arbitraryFSAccessThroughSMs?.deny === true) refuseFiles(endpoint)
      const rules = [
        keepJobName,
        ...selectionRules(spec, 'service'),
        ...portRules(endpoint, `${meta}_port_name`),
        addressOf('Node', 'node'),
        addressOf('Pod', 'pod'),
        copy('__meta_kubernetes_namespace', 'namespace'),
        copy('__meta_kubernetes_service_name', 'service'),
        copy('__meta_kubernetes_pod_name', 'pod'),
        copy('__meta_kubernetes_pod_container_name', 'container'),
        ...(endpoint.filterRunning === false ? [] : [dropFinished]),
        ...(spec.targetLabels ?? []).map((key) => copyGiven(serviceLabel(key), sanitized(key))),
        ...podTargetLabels(spec, settings),
        { ...copy('__meta_kubernetes_service_name', 'job'), replacement: '${1}' },
        ...(spec.jobLabel ? [copyGiven(serviceLabel(spec.jobLabel), 'job')] : []),
        ...endpointLabel(endpoint),
      ]
      return {
        job_name: `serviceMonitor/${namespace}/${name}/${i}`,
        ...endpointSection(endpoint, scrapeClass, prometheus, assets),
        kubernetes_sd_configs: [
          kubernetesSection(role, spec.namespaceSelector, resource, settings, {
            ...attachMetadataSection(spec, scrapeClass),
            ...roleSelectors(spec.selectorMechanism, spec.selector ?? {}, [role, 'service']),
          }),
        ],
        ...relabeling(resource, scrapeClass, settings, rules, endpoint),
        ...jobSection(spec, scrapeClass, prometheus),
      }
    }),
  )
}

export function podMonitorJobs(
  resource: Resource<PodMonitorSpec>,
  settings: MonitorSettings,
  assets: Assets,
): JobSection[] {
  const { spec, namespace, name } = resource
  const scrapeClass = scrapeClassOf(spec, settings.prometheus)
  return (spec.podMetricsEndpoints ?? []).map((endpoint, i) =>
    at(`podMetricsEndpoints[${i}]`, () => {
      const rules = [
        keepJobName,
        ...(endpoint.filterRunning === false ? [] : [dropFinished]),
        ...selectionRules(spec, 'pod'),
        ...portRules(endpoint, '__meta_kubernetes_pod_container_port_name'),
        copy('__meta_kubernetes_namespace', 'namespace'),
        copy('__meta_kubernetes_pod_container_name', 'container'),
        copy('__meta_kubernetes_pod_name', 'pod'),
        ...podTargetLabels(spec, settings),
        set('job', `${namespace}/${name}`),
        ...(spec.jobLabel ? [copyGiven(podLabel(spec.jobLabel), 'job')] : []),
        ...endpointLabel(endpoint),
      ]
      return {
        job_name: `podMonitor/${namespace}/${name}/${i}`,
        ...endpointSection(endpoint, scrapeClass, settings.prometheus, assets),
        kubernetes_sd_configs: [
          kubernetesSection('pod', spec.namespaceSelector, resource, settings, {
            ...attachMetadataSection(spec, scrapeClass),
            ...roleSelectors(spec.selectorMechanism, spec.selector ?? {}, ['pod']),
          }),
        ],
        ...relabeling(resource, scrapeClass, settings, rules, endpoint),
        ...jobSection(spec, scrapeClass, settings.prometheus),
      }
    }),
  )
}

/** Creates the job of an endpoint; errors name the endpoint. */
export function at(place: string, make: () => Section): JobSection {
  try {
    return { at: place, job: make() }
  } catch (thrown) {
    if (thrown instanceof Error && place !== '') thrown.message = `${place}: ${thrown.message}`
    throw thrown
  }
}

/**
 * Rules that keep the selected services or pods; none with `RoleSelector`, where the API server selects them. They are
 * made in both cases, because that throws for an invalid selector.
 */
function selectionRules({ selector = {}, selectorMechanism }: MonitorSpec, resource: 'service' | 'pod'): Section[] {
  const rules = selectorRules(resource, selector)
  return selectorMechanism === 'RoleSelector' ? [] : rules
}

/** Rules that keep only the targets of one port, or all targets if the endpoint names no port. */
function portRules({ port = '', portNumber = 0, targetPort = '' }: Port, nameLabel: string): Section[] {
  const keep = (label: string, value: string): Section[] => [{ action: 'keep', source_labels: [label], regex: value }]
  if (port !== '') return keep(nameLabel, port)
  if (portNumber !== 0) return keep('__meta_kubernetes_pod_container_port_number', String(portNumber))
  if (typeof targetPort === 'string')
    return targetPort === '' ? [] : keep('__meta_kubernetes_pod_container_port_name', targetPort)
  return targetPort === 0 ? [] : keep('__meta_kubernetes_pod_container_port_number', String(targetPort))
}

function endpointLabel({ port = '', targetPort = '' }: Port): Section[] {
  const value = port === '' ? String(targetPort) : port
  return value === '' ? [] : [set('endpoint', value)]
}

function podTargetLabels({ podTargetLabels: own = [] }: MonitorSpec, { prometheus }: MonitorSettings): Section[] {
  return [...own, ...(prometheus.podTargetLabels ?? [])].map((key) => copyGiven(podLabel(key), sanitized(key)))
}

function attachMetadataSection(
  { attachMetadata: own }: MonitorSpec,
  { attachMetadata: general }: Readonly<{ attachMetadata?: { node?: boolean } }>,
): Section {
  const attach = own ?? general
  return attach === undefined ? {} : { attach_metadata: { node: attach.node === true } }
}

function refuseFiles({ bearerTokenFile = '', tlsConfig = {} }: EndpointSpec): void {
  const { caFile = '', certFile = '', keyFile = '' } = tlsConfig
  if (bearerTokenFile + caFile + certFile + keyFile === '') return
  throw new PromhiveError(
    'CONFIG_INVALID',
    'it names files, which arbitraryFSAccessThroughSMs of the Prometheus resource denies',
  )
}
