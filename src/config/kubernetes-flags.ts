// Flags of `promhive serve` for objects that are read from a Kubernetes API server, besides discovery: resources of
// prometheus-operator, and dashboards.
// A flag is declared as `kind(default or options, help)`; the first argument is optional, and `initial` is the default.
// `words` are separated by commas. `onlyIn('server', …)` refuses the flags with --agent.
import { bool, onlyIn, text, words } from './flag-table.ts'

export const kubernetesFlagTable = onlyIn('server', {
  'kubernetes.monitors': bool(
    'Use ServiceMonitors, PodMonitors, Probes, ScrapeConfigs and PrometheusRules from the Kubernetes API server in addition to the configuration file.',
  ),
  'kubernetes.monitors.namespaces': words(
    { initial: '', placeholder: '<names>' },
    'Namespaces that --kubernetes.monitors reads, separated by commas. Default: all.',
  ),
  'kubernetes.monitors.namespace-selector': text(
    { initial: '', placeholder: '<selector>' },
    'Use only resources in namespaces with these labels, such as team=shop,stage in (test,live).',
  ),
  'kubernetes.monitors.selector': text(
    { initial: '', placeholder: '<selector>' },
    'Use only resources with these labels, such as release=kube-prometheus-stack.',
  ),
  'kubernetes.monitors.prometheus': text(
    { initial: '', placeholder: '<namespace/name>' },
    'Prometheus resource whose selectors, scrape classes, limits and intervals apply, instead of the selectors in flags.',
  ),
  'kubernetes.monitors.file-namespaces': words(
    { initial: '', placeholder: '<names>' },
    'Namespaces whose resources may name files of this server, such as bearerTokenFile, separated by commas; * for all. Default: with --web.access.file, those of this pod and of its Prometheus resource; otherwise all, with a warning.',
  ),
  'kubernetes.monitors.unrestricted-rule-namespaces': words(
    { initial: '', placeholder: '<names>' },
    'Namespaces whose PrometheusRules may read and write all tenants of --web.access.file, separated by commas; * for all. Others reach only the tenant that is named like their namespace. Default: those of this pod and of its Prometheus resource.',
  ),
  'kubernetes.monitors.kubeconfig-file': text(
    { initial: '', placeholder: '<path>' },
    'Kubeconfig for access to the API server from outside the cluster.',
  ),
  'kubernetes.dashboards': text(
    { initial: '', placeholder: '<selector>' },
    'Display the dashboards in ConfigMaps with these labels, such as grafana_dashboard.',
  ),
})
