// Converts a Probe to a scrape job of a prober, such as the blackbox exporter. The probed targets come from a list or
// from ingresses.
//
// `copy` and `set` make relabelling rules, and `given` removes the keys that are not set. A scrape class is a named set
// of defaults in the Prometheus resource. `assets` reads Secrets and ConfigMaps.
import { PromhiveError } from '../../core/base/errors.ts'
import { httpClient, type HttpClient } from './http-client.ts'
import { at } from './monitors.ts'
import type { Relabeling } from './relabeling.ts'
import { given, type Assets, type Resource, type Section } from './resource.ts'
import {
  copy,
  honorTimestamps,
  jobSection,
  keepJobName,
  kubernetesSection,
  relabeling,
  scrapeClassOf,
  set,
  type JobSection,
  type JobSpec,
  type NamespaceSelector,
} from './scrape-job.ts'
import { selectorRules, type LabelSelector } from './selector.ts'
import type { MonitorSettings } from './settings.ts'

export type ProbeSpec = JobSpec &
  HttpClient &
  Readonly<{
    jobName?: string
    module?: string
    interval?: string
    scrapeTimeout?: string
    prober?: HttpClient & Readonly<{ url: string; path?: string; scheme?: string }>
    params?: readonly Readonly<{ name: string; values?: readonly string[] }>[]
    targets?: Readonly<{
      staticConfig?: Readonly<{
        static?: readonly string[]
        labels?: Readonly<Record<string, string>>
        relabelingConfigs?: readonly Relabeling[]
      }>
      ingress?: Readonly<{
        selector?: LabelSelector
        namespaceSelector?: NamespaceSelector
        relabelingConfigs?: readonly Relabeling[]
      }>
    }>
    metricRelabelings?: readonly Relabeling[]
  }>

export function probeJobs(resource: Resource<ProbeSpec>, settings: MonitorSettings, assets: Assets): JobSection[] {
  const { spec, namespace, name } = resource
  const { prometheus } = settings
  const { prober, module = '', targets = {}, metricRelabelings = [] } = spec
  const { staticConfig, ingress } = targets
  const scrapeClass = scrapeClassOf(spec, prometheus)
  if (prober === undefined || !isAddress(prober.url)) {
    throw wrong(`prober.url "${prober?.url ?? ''}" is neither a host nor host:port`)
  }
  if (staticConfig === undefined && ingress === undefined)
    throw wrong('targets: either staticConfig or ingress is required')
  const params = Object.fromEntries((spec.params ?? []).map((param) => [param.name, param.values ?? []]))
  const { proxyUrl, noProxy, proxyFromEnvironment, proxyConnectHeader } = prober
  const proxy = given({ proxyUrl, noProxy, proxyFromEnvironment, proxyConnectHeader })
  const own = { relabelings: (staticConfig ?? ingress)?.relabelingConfigs ?? [], metricRelabelings }
  const rules = [
    keepJobName,
    ...(spec.jobName ? [set('job', spec.jobName)] : []),
    ...(staticConfig !== undefined ? [copy('__address__', '__param_target')] : ingressRules(ingress?.selector ?? {})),
    copy('__param_target', 'instance'),
    set('__address__', prober.url),
  ]
  // `at` notes which part of the resource a job comes from, for error messages; '' is the whole resource
  return [
    at('', () => ({
      job_name: `probe/${namespace}/${name}`,
      ...given({
        honor_timestamps: honorTimestamps(true, prometheus),
        metrics_path: prober.path ?? '/probe',
        scheme: prober.scheme?.toLowerCase(),
        scrape_interval: spec.interval,
        scrape_timeout: spec.scrapeTimeout,
      }),
      params: { ...params, ...(module !== '' && { module: [module] }) },
      ...httpClient({ ...spec, ...proxy }, assets, scrapeClass),
      ...(staticConfig !== undefined
        ? { static_configs: [{ targets: staticConfig.static ?? [], labels: { namespace, ...staticConfig.labels } }] }
        : { kubernetes_sd_configs: [kubernetesSection('ingress', ingress?.namespaceSelector, resource, settings)] }),
      ...relabeling(
        resource,
        scrapeClass,
        settings,
        rules,
        own,
        `targets.${staticConfig === undefined ? 'ingress' : 'staticConfig'}.relabelingConfigs`,
      ),
      ...jobSection(spec, scrapeClass, prometheus),
    })),
  ]
}

function ingressRules(selector: LabelSelector): Section[] {
  return [
    ...selectorRules('ingress', selector),
    {
      source_labels: ['__meta_kubernetes_ingress_scheme', '__address__', '__meta_kubernetes_ingress_path'],
      separator: ';',
      regex: '(.+);(.+);(.+)',
      target_label: '__param_target',
      replacement: '${1}://${2}${3}',
    },
    copy('__meta_kubernetes_namespace', 'namespace'),
    copy('__meta_kubernetes_ingress_name', 'ingress'),
    copy('__address__', '__tmp_ingress_address'),
  ]
}

/** Whether a text is an address such as `example.org`, `10.0.0.1:9115` or `[::1]:9115`, and not a URL. */
function isAddress(text: string): boolean {
  const match =
    /^(?:\[[\da-fA-F:.]+\]|[\da-fA-F]*:[\da-fA-F:.]+(?!.)|[A-Za-z0-9_](?:[A-Za-z0-9_.-]*[A-Za-z0-9_.])?)(?::(\d{1,5}))?$/.exec(
      text,
    )
  return match !== null && (match[1] === undefined || (Number(match[1]) > 0 && Number(match[1]) < 65_536))
}

function wrong(message: string): PromhiveError {
  return new PromhiveError('CONFIG_INVALID', message)
}
