// The tables that convert.ts uses. `counterparts` maps the keys of kube-prometheus-stack 88 ("the stack") to those of
// Promhive's chart; values below a key are moved with it. `leftOut` explains the keys that have no counterpart.
import { expandLiterals, readYaml, type Values } from './helm-values.ts'
import { alertmanagerConfig } from './stack-alertmanager.ts'
import { checkFlag, type ActedOnFlags, type FlagValue, type Program } from './stack-flags.ts'

/** A key of Promhive's chart: a dotted path, or a list of its parts if a part contains a dot. */
type ChartKey = string | readonly string[]
type Assignment = readonly [to: ChartKey, value: unknown]
/** `siblings`: the map that contains the key. `leaveOut` reports a part of the value that has no counterpart. */
type Context = Readonly<{ siblings: Values; leaveOut: (why: string) => void; actedOnFlags: ActedOnFlags }>
/** The key in Promhive's chart that gets the value, or a function that converts the value to keys and values. */
type Counterpart = string | ((value: never, context: Context) => Assignment[])
type Container = Readonly<{ name: string; image?: string }>

const assign = (to: ChartKey, value: unknown): Assignment => [to, value]
/** Removes a default job of Promhive's chart. In Helm, null removes a default. */
const removeJob = (name: string): Assignment => assign(`scrapeConfigs.${name}`, null)

/** Maps `from.KEY` to `to.KEY` for each of the `keys`, which are separated by spaces. */
const sameKeys = (from: string, to: string, keys: string): Record<string, string> =>
  Object.fromEntries(keys.split(' ').map((key) => [`${from}.${key}`, `${to}.${key}`]))

const templateAdvice = 'is a template of Helm: write its result instead'
/** The value of a key that the stack renders as a Helm template; null if only the stack can evaluate it. */
function render<T>(written: T, subject: string, { leaveOut }: Context): T | null {
  const { value, isComplete } = expandLiterals(written)
  if (!isComplete) leaveOut(`${subject} ${templateAdvice}`)
  return isComplete ? (value as T) : null
}
/** For values that the stack renders as Helm templates. */
const asRenderedTemplate =
  (to: string) =>
  (written: unknown, context: Context): Assignment[] => {
    const value = render(written, 'the value', context)
    return value === null ? [] : [assign(to, value)]
  }
/** For values that the stack quotes, so that users may write them as numbers. */
const asText =
  (to: string) =>
  (value: FlagValue): Assignment[] => [assign(to, String(value))]

/** For values that become a flag in `extraArgs`, unless the program would refuse it. */
const asFlag =
  (program: Program, name: string) =>
  (value: FlagValue, { leaveOut, actedOnFlags }: Context): Assignment[] => {
    const checked = checkFlag(program, name, value, actedOnFlags)
    if (checked.problem === null) return [assign([program, 'extraArgs', name], checked.value)]
    leaveOut(checked.problem)
    return []
  }
/** For flags without a value. */
const asSwitchFlag =
  (name: string) =>
  (value: unknown): Assignment[] => {
    const isOn = /^(?:true|yes|on|y)$/i.test(String(value))
    return isOn ? [assign('server.extraFlags', [name])] : []
  }
/** For `additionalArgs`, a list of flags with their values. */
const asFlags =
  (program: Program) =>
  (list: readonly Readonly<{ name: string; value?: FlagValue | null }>[], context: Context): Assignment[] =>
    list.flatMap(({ name, value }) => asFlag(program, name)(value ?? '', context))

/** A volume's name must be a DNS label, while the name of a Secret or ConfigMap may be longer and contain dots. */
function volumeName(name: string): string {
  const dnsLabelLengthMax = 63
  return name.replaceAll('.', '-').slice(0, dnsLabelLengthMax).replace(/-+$/, '')
}

/** Mounts Secrets and ConfigMaps at the paths where the operator mounts them. */
const mountKeys = (from: string, to: Program, folder: string): Record<string, Counterpart> => ({
  [`${from}.secrets`]: (names: readonly string[], context) => {
    const renderedNames = render(names, 'a name', context) ?? []
    const mounts = renderedNames.map((name) => ({
      name: volumeName(`secret-${name}`),
      secretName: name,
      mountPath: `${folder}/secrets/${name}`,
      readOnly: true,
    }))
    return [assign(`${to}.extraSecretMounts`, mounts)]
  },
  [`${from}.configMaps`]: (names: readonly string[], context) => {
    const renderedNames = render(names, 'a name', context) ?? []
    return renderedNames.flatMap((name) => {
      const volume = { name: volumeName(`configmap-${name}`), configMap: { name } }
      const mount = { name: volume.name, mountPath: `${folder}/configmaps/${name}`, readOnly: true }
      return [assign(`${to}.extraVolumes`, [volume]), assign(`${to}.extraVolumeMounts`, [mount])]
    })
  },
})

const operatorContainers = new Set([
  'prometheus',
  'alertmanager',
  'config-reloader',
  'init-config-reloader',
  'thanos-sidecar',
])
/** The user's additional containers. Entries that patch a container of the operator are reported and left out. */
function additionalContainers(containers: readonly Container[], context: Context): Container[] {
  return containers.flatMap((container) => {
    if (!operatorContainers.has(container.name))
      return render(container, `the container ${container.name}`, context) ?? []
    context.leaveOut(`${container.name} is a container of the operator`)
    return []
  })
}

function convertScrapeConfigs(written: string | readonly Values[], context: Context): Assignment[] {
  let jobs: unknown
  if (typeof written === 'string') {
    const text = render(written, 'the text', context) ?? ''
    jobs = readYaml(text, 'additionalScrapeConfigs') ?? []
  } else {
    jobs = written.flatMap((job) => render(job, `the job ${String(job['job_name'])}`, context) ?? [])
  }

  // convert.ts reports a TypeError as a value of the wrong type
  if (!Array.isArray(jobs)) throw new TypeError('not a list')
  return [assign('extraScrapeConfigs', jobs)]
}

type Rules = Readonly<Record<string, Readonly<{ name?: string; groups?: readonly Values[] }>>>
/** The stack accepts a map or a list. Only Thanos knows partial_response_strategy, and the operator removes it. */
function convertRuleFiles(rules: Rules): Assignment[] {
  return Object.entries(rules).map(([key, { name, groups }]) => {
    const fileName = Array.isArray(rules) ? `${key}-${name ?? 'rules'}` : key
    const plainGroups = (groups ?? []).map(({ partial_response_strategy: _, ...group }) => group)
    return assign(['ruleFiles', fileName], { groups: plainGroups })
  })
}

function convertAlertmanagerConfig(_: unknown, { siblings, leaveOut }: Context): Assignment[] {
  const converted = alertmanagerConfig(siblings)
  if (converted === null) return []
  if (!converted.isComplete)
    leaveOut('it has actions of a Helm template, which were copied unchanged: write their results instead')
  return [assign('alertmanager.config', converted.config)]
}

/** The stack serves its routes under routePrefix, by default at the root, whatever the path of the external URL is. */
const convertUrlAndPrefix =
  (to: Program) =>
  (_: unknown, context: Context): Assignment[] => {
    const { externalUrl, routePrefix: prefix } = context.siblings as Readonly<{
      externalUrl?: string | null
      routePrefix?: string | null
    }>
    const url = render(externalUrl ?? '', 'externalUrl', context) ?? ''
    const urlPath = url.replace(/^\w+:\/\/[^/]*/, '')
    const trimSlashes = (path: string): string => path.replace(/^\/+|\/+$/g, '')
    const isPrefixUrlPath = trimSlashes(urlPath) === trimSlashes(prefix ?? '')

    const assignments: Assignment[] = []
    if (url !== '') assignments.push(assign(`${to}.baseURL`, url))
    if (!isPrefixUrlPath) assignments.push(assign([to, 'extraArgs', 'web.route-prefix'], prefix || '/'))
    return assignments
  }

/** The keys of a persistent volume claim. `emptyDir` turns the volume off. */
const volumeClaimKeys = (from: string, to: string): Record<string, Counterpart> => ({
  [`${from}.volumeClaimTemplate.spec.accessModes`]: `${to}.accessModes`,
  [`${from}.volumeClaimTemplate.spec.storageClassName`]: `${to}.storageClass`,
  [`${from}.volumeClaimTemplate.spec.resources.requests.storage`]: asText(`${to}.size`),
  [`${from}.volumeClaimTemplate.metadata.annotations`]: `${to}.annotations`,
  [`${from}.emptyDir`]: () => [assign(`${to}.enabled`, false)],
})
const ingressKeys = (from: string, to: string): Record<string, Counterpart> => ({
  ...sameKeys(from, to, 'enabled ingressClassName pathType'),
  ...Object.fromEntries(
    ['annotations', 'hosts', 'tls'].map((key) => [`${from}.${key}`, asRenderedTemplate(`${to}.${key}`)]),
  ),
  [`${from}.paths`]: ([path = '/', ...others]: readonly string[], { leaveOut }) => {
    if (others.length > 0) leaveOut(`the ingress has one path, so it lacks ${others.join(', ')}`)
    return [assign(`${to}.path`, path)]
  },
})
const podKeys = (from: string, to: Program): Record<string, Counterpart> => ({
  ...sameKeys(
    from,
    to,
    'resources nodeSelector tolerations affinity topologySpreadConstraints priorityClassName securityContext',
  ),
  [`${from}.podMetadata.annotations`]: `${to}.podAnnotations`,
  [`${from}.podMetadata.labels`]: `${to}.podLabels`,
  [`${from}.containers`]: (containers: readonly Container[], context) =>
    additionalContainers(containers, context).map(({ name, ...container }) =>
      assign([to, 'sidecarContainers', name], container),
    ),
  [`${from}.initContainers`]: (containers: readonly Container[], context) => [
    assign(`${to}.extraInitContainers`, additionalContainers(containers, context)),
  ],
  [`${from}.volumes`]: `${to}.extraVolumes`,
  [`${from}.volumeMounts`]: `${to}.extraVolumeMounts`,
  [`${from}.externalUrl`]: convertUrlAndPrefix(to),
  [`${from}.routePrefix`]: convertUrlAndPrefix(to),
})

/** Switches of kube-prometheus-stack for its rules, with the rule groups that they control. */
const ruleGroups: Readonly<Record<string, readonly string[]>> = {
  alertmanager: ['alertmanager.rules'],
  general: ['general.rules'],
  kubeApiserverAvailability: ['kube-apiserver-availability.rules'],
  kubeApiserverBurnrate: ['kube-apiserver-burnrate.rules'],
  kubeApiserverHistogram: ['kube-apiserver-histogram.rules'],
  kubeApiserverSlos: ['kube-apiserver-slos'],
  k8sContainerCpuUsageSecondsTotal: ['k8s.rules.container_cpu_usage_seconds_total'],
  k8sContainerMemoryCache: ['k8s.rules.container_memory_cache'],
  k8sContainerMemoryRss: ['k8s.rules.container_memory_rss'],
  k8sContainerMemorySwap: ['k8s.rules.container_memory_swap'],
  k8sContainerMemoryWorkingSetBytes: ['k8s.rules.container_memory_working_set_bytes'],
  k8sPodOwner: ['k8s.rules.pod_owner'],
  k8sContainerResource: [
    'k8s.rules.container_memory_requests',
    'k8s.rules.container_cpu_requests',
    'k8s.rules.container_memory_limits',
    'k8s.rules.container_cpu_limits',
  ],
  kubelet: ['kubelet.rules'],
  kubePrometheusGeneral: ['kube-prometheus-general.rules'],
  kubePrometheusNodeRecording: ['kube-prometheus-node-recording.rules'],
  kubeSchedulerAlerting: ['kubernetes-system-scheduler'],
  kubeSchedulerRecording: ['kube-scheduler.rules'],
  kubeStateMetrics: ['kube-state-metrics'],
  kubernetesApps: ['kubernetes-apps'],
  kubernetesResources: ['kubernetes-resources'],
  kubernetesStorage: ['kubernetes-storage'],
  kubernetesSystem: ['kubernetes-system', 'kubernetes-system-apiserver', 'kubernetes-system-kubelet'],
  kubeControllerManager: ['kubernetes-system-controller-manager'],
  network: ['node-network'],
  node: ['node.rules'],
  nodeExporterAlerting: ['node-exporter'],
  nodeExporterRecording: ['node-exporter.rules'],
  prometheus: ['prometheus'],
}

const prometheusSpec = 'prometheus.prometheusSpec'
const alertmanagerSpec = 'alertmanager.alertmanagerSpec'

export const counterparts: Readonly<Record<string, Counterpart>> = {
  nameOverride: 'nameOverride',
  fullnameOverride: 'fullnameOverride',
  commonLabels: 'commonLabels',
  'global.imagePullSecrets': (secrets: readonly unknown[]) => {
    const references = secrets.map((secret) => (typeof secret === 'string' ? { name: secret } : secret))
    return [assign('imagePullSecrets', references)]
  },
  'global.rbac.create': 'rbac.create',

  ...sameKeys('defaultRules', 'defaultRules', 'create disabled additionalRuleLabels'),
  'defaultRules.rules': (rules: Readonly<Record<string, boolean>>) => {
    const disabledGroups = Object.entries(rules).flatMap(([name, isOn]) => (isOn ? [] : (ruleGroups[name] ?? [])))
    if (disabledGroups.length === 0) return []
    return [assign('defaultRules.disabled', Object.fromEntries(disabledGroups.map((name) => [name, true])))]
  },
  additionalPrometheusRulesMap: convertRuleFiles,
  additionalPrometheusRules: (rules: Rules, context) => {
    const hasRulesMap = Object.keys(context.siblings['additionalPrometheusRulesMap'] ?? {}).length > 0
    return hasRulesMap ? [] : convertRuleFiles(rules)
  },

  ...podKeys(prometheusSpec, 'server'),
  ...sameKeys(prometheusSpec, 'server', 'retention retentionSize terminationGracePeriodSeconds'),
  ...volumeClaimKeys(`${prometheusSpec}.storageSpec`, 'server.persistentVolume'),
  ...ingressKeys('prometheus.ingress', 'server.ingress'),
  ...sameKeys('prometheus.podDisruptionBudget', 'server.podDisruptionBudget', 'enabled maxUnavailable'),
  ...sameKeys('prometheus.service', 'server.service', 'type nodePort annotations labels'),
  'prometheus.service.port': 'server.service.servicePort',
  'prometheus.networkPolicy.enabled': 'networkPolicy.enabled',
  ...sameKeys('prometheus.serviceAccount', 'serviceAccounts.server', 'create name annotations'),
  // Several replicas of Prometheus become a hive of at least three nodes
  [`${prometheusSpec}.replicas`]: (count: number) =>
    count > 1
      ? [assign('hive.enabled', true), assign('server.replicaCount', Math.max(3, count))]
      : [assign('server.replicaCount', count)],
  [`${prometheusSpec}.scrapeInterval`]: 'server.global.scrape_interval',
  [`${prometheusSpec}.scrapeTimeout`]: 'server.global.scrape_timeout',
  [`${prometheusSpec}.evaluationInterval`]: 'server.global.evaluation_interval',
  [`${prometheusSpec}.externalLabels`]: asRenderedTemplate('server.global.external_labels'),
  [`${prometheusSpec}.additionalScrapeConfigs`]: convertScrapeConfigs,
  [`${prometheusSpec}.additionalAlertRelabelConfigs`]: 'extraConfig.alerting.alert_relabel_configs',
  [`${prometheusSpec}.tsdb.outOfOrderTimeWindow`]: 'extraConfig.storage.tsdb.out_of_order_time_window',
  ...mountKeys(prometheusSpec, 'server', '/etc/prometheus'),
  [`${prometheusSpec}.additionalArgs`]: asFlags('server'),
  [`${prometheusSpec}.logLevel`]: asFlag('server', 'log.level'),
  [`${prometheusSpec}.logFormat`]: asFlag('server', 'log.format'),
  [`${prometheusSpec}.query.maxConcurrency`]: asFlag('server', 'query.max-concurrency'),
  [`${prometheusSpec}.query.maxSamples`]: asFlag('server', 'query.max-samples'),
  [`${prometheusSpec}.query.timeout`]: asFlag('server', 'query.timeout'),
  [`${prometheusSpec}.query.lookbackDelta`]: asFlag('server', 'query.lookback-delta'),
  [`${prometheusSpec}.enableFeatures`]: (names: readonly string[]) => [
    assign(['server', 'extraArgs', 'enable-feature'], names.join(',')),
  ],
  [`${prometheusSpec}.enableAdminAPI`]: asSwitchFlag('web.enable-admin-api'),
  [`${prometheusSpec}.enableRemoteWriteReceiver`]: asSwitchFlag('web.enable-remote-write-receiver'),
  [`${prometheusSpec}.enableOTLPReceiver`]: asSwitchFlag('web.enable-otlp-receiver'),

  'alertmanager.enabled': 'alertmanager.enabled',
  'alertmanager.config': convertAlertmanagerConfig,
  'alertmanager.stringConfig': convertAlertmanagerConfig,
  // Has no key of its own: `convertAlertmanagerConfig` reads it
  'alertmanager.tplConfig': () => [],
  'alertmanager.templateFiles': 'alertmanager.templates',
  ...podKeys(alertmanagerSpec, 'alertmanager'),
  ...volumeClaimKeys(`${alertmanagerSpec}.storage`, 'alertmanager.persistence'),
  ...ingressKeys('alertmanager.ingress', 'alertmanager.ingress'),
  ...sameKeys('alertmanager.podDisruptionBudget', 'alertmanager.podDisruptionBudget', 'enabled maxUnavailable'),
  ...sameKeys('alertmanager.service', 'alertmanager.service', 'type nodePort annotations'),
  'alertmanager.networkPolicy.enabled': 'networkPolicy.enabled',
  [`${alertmanagerSpec}.replicas`]: 'alertmanager.replicaCount',
  [`${alertmanagerSpec}.retention`]: asFlag('alertmanager', 'data.retention'),
  [`${alertmanagerSpec}.logLevel`]: asFlag('alertmanager', 'log.level'),
  [`${alertmanagerSpec}.logFormat`]: asFlag('alertmanager', 'log.format'),
  ...mountKeys(alertmanagerSpec, 'alertmanager', '/etc/alertmanager'),
  [`${alertmanagerSpec}.additionalArgs`]: asFlags('alertmanager'),
  [`${alertmanagerSpec}.alertmanagerConfigMatcherStrategy.type`]: (type: string) => [
    assign('alertmanager.configs.anyNamespace', type === 'None'),
  ],
  [`${alertmanagerSpec}.alertmanagerConfigSelector.matchLabels`]: (labels: Readonly<Record<string, string>>) => {
    const pairs = Object.entries(labels).map((pair) => pair.join('='))
    return [assign('alertmanager.configs.selector', pairs.join(','))]
  },

  'nodeExporter.enabled': 'prometheus-node-exporter.enabled',
  ...sameKeys(
    'prometheus-node-exporter',
    'prometheus-node-exporter',
    'extraArgs resources tolerations nodeSelector affinity podAnnotations podLabels priorityClassName',
  ),
  ...sameKeys('prometheus-node-exporter.image', 'prometheus-node-exporter.image', 'registry repository tag'),
  'prometheus-node-exporter.service.port': 'prometheus-node-exporter.service.port',
  'kubeStateMetrics.enabled': 'kube-state-metrics.enabled',
  ...sameKeys(
    'kube-state-metrics',
    'kube-state-metrics',
    'extraArgs resources tolerations nodeSelector affinity podAnnotations podLabels priorityClassName',
  ),
  ...sameKeys('kube-state-metrics.image', 'kube-state-metrics.image', 'registry repository tag'),
  'kube-state-metrics.metricLabelsAllowlist': (names: readonly string[]) => [
    assign('kube-state-metrics.extraArgs', [`--metric-labels-allowlist=${names.join(',')}`]),
  ],
  'kube-state-metrics.metricAnnotationsAllowList': (names: readonly string[]) => [
    assign('kube-state-metrics.extraArgs', [`--metric-annotations-allowlist=${names.join(',')}`]),
  ],
  'kubeControllerManager.enabled': 'kubeControllerManager.enabled',
  'kubeScheduler.enabled': 'kubeScheduler.enabled',
  'kubelet.enabled': (isOn: boolean) =>
    isOn ? [] : [removeJob('kubernetes-nodes'), removeJob('kubernetes-nodes-cadvisor')],
  'kubeApiServer.enabled': (isOn: boolean) => (isOn ? [] : [removeJob('kubernetes-apiservers')]),
  'grafana.sidecar.dashboards.label': 'grafana.dashboards.label',
  'grafana.sidecar.dashboards.labelValue': asText('grafana.dashboards.labelValue'),
  'grafana.sidecar.datasources.label': 'grafana.datasource.label',
  'grafana.sidecar.datasources.labelValue': asText('grafana.datasource.labelValue'),
  'grafana.defaultDashboardsEnabled': 'grafana.dashboards.enabled',
}

const asInFile = (section: string): string => `write it as in prometheus.yml, under extraConfig.${section}`
const selectorsAdvice =
  'Promhive uses all resources; monitors.selector, monitors.namespaceSelector and monitors.prometheus select some of them'
const noOperator = 'there is no operator'
const grafanaAdvice =
  "use Grafana's own chart with these values; its sidecar finds the dashboards and the data source of Promhive's chart"

/** Why a key has no counterpart, and what to do instead. */
export const leftOut: Readonly<Record<string, string>> = {
  namespaceOverride: 'everything is in the namespace of the release',
  'global.imageRegistry': 'it is part of image.repository, and image.registry of the exporters',
  crds: 'Promhive works without the definitions of prometheus-operator; installed ones remain',
  prometheusOperator: noOperator,
  cleanPrometheusOperatorObjectNames: noOperator,
  'prometheus.enabled': 'the server is always there',
  [`${prometheusSpec}.image`]: 'the server is Promhive: image.repository and image.tag',
  [`${alertmanagerSpec}.image`]: 'the Alertmanager is Promhive: image.repository and image.tag',
  [`${prometheusSpec}.version`]: 'the server is Promhive: image.tag',
  ...Object.fromEntries(
    ['rule', 'serviceMonitor', 'podMonitor', 'probe', 'scrapeConfig'].flatMap((kind) =>
      ['Selector', 'NamespaceSelector', 'SelectorNilUsesHelmValues'].map((key) => [
        `${prometheusSpec}.${kind}${key}`,
        selectorsAdvice,
      ]),
    ),
  ),
  [`${alertmanagerSpec}.alertmanagerConfigNamespaceSelector`]: 'alertmanager.configs.namespaces names namespaces',
  [`${prometheusSpec}.remoteWrite`]: asInFile('remote_write'),
  [`${prometheusSpec}.additionalRemoteWrite`]: asInFile('remote_write'),
  [`${prometheusSpec}.remoteRead`]: asInFile('remote_read'),
  [`${prometheusSpec}.additionalRemoteRead`]: asInFile('remote_read'),
  [`${prometheusSpec}.tracingConfig`]: asInFile('tracing'),
  [`${prometheusSpec}.additionalAlertManagerConfigs`]: `${asInFile('alerting.alertmanagers')}, with that of the chart`,
  [`${prometheusSpec}.thanos`]:
    "Thanos' sidecar is a container of server.sidecarContainers, beside --storage.whole-blocks.path",
  [`${prometheusSpec}.shards`]: 'nodes of a hive share the targets by themselves: hive.enabled, server.replicaCount',
  [`${prometheusSpec}.walCompression`]: 'the log of Promhive has no such choice',
  [`${prometheusSpec}.podAntiAffinity`]: 'pods run on different machines if possible; server.affinity can change this',
  [`${alertmanagerSpec}.podAntiAffinity`]:
    'pods run on different machines if possible; alertmanager.affinity can change this',
  'prometheus.serviceMonitor': 'the job `promhive` scrapes servers and Alertmanagers',
  'alertmanager.serviceMonitor': 'the job `promhive` scrapes servers and Alertmanagers',
  [`${alertmanagerSpec}.useExistingSecret`]:
    'write the configuration under alertmanager.config, with secrets in files of alertmanager.extraSecretMounts',
  [`${alertmanagerSpec}.configSecret`]:
    'write the configuration under alertmanager.config, with secrets in files of alertmanager.extraSecretMounts',
  'prometheus.route': 'apply it as a separate object',
  'alertmanager.route': 'apply it as a separate object',
  'prometheus.extraSecret': 'apply it as a separate object',
  'alertmanager.extraSecret': 'apply it as a separate object',
  'defaultRules.appNamespacesTarget': 'the alerts are about all namespaces',
  'defaultRules.appNamespacesOperator': 'the alerts are about all namespaces',
  'defaultRules.labels': 'the rules are no PrometheusRules',
  'defaultRules.annotations': 'the rules are no PrometheusRules',
  customRules: 'leave the alert out by defaultRules.disabled, and write your own under ruleFiles',
  kubernetesServiceMonitors: 'the jobs are under scrapeConfigs; null leaves one out',
  'kube-state-metrics.prometheus': 'the job `kube-state-metrics` scrapes it',
  'prometheus-node-exporter.prometheus': 'the job `node-exporter` scrapes it',
  'prometheus.additionalServiceMonitors': 'apply them as objects of their own',
  'prometheus.additionalPodMonitors': 'apply them as objects of their own',
  'kubelet.serviceMonitor': 'the jobs are scrapeConfigs.kubernetes-nodes and scrapeConfigs.kubernetes-nodes-cadvisor',
  'kubeApiServer.serviceMonitor': 'the job is scrapeConfigs.kubernetes-apiservers',
  coreDns: 'its Service has annotations, by which it is scraped',
  kubeDns: 'its Service has annotations, by which it is scraped',
  kubeEtcd: 'needs a job in extraScrapeConfigs',
  kubeProxy: 'needs a job in extraScrapeConfigs',
  grafana: grafanaAdvice,
  thanosRuler: 'Promhive evaluates the rules itself',
  windowsMonitoring: 'use the separate chart of the exporter for Windows',
  'prometheus-windows-exporter': 'use the separate chart of the exporter for Windows',
  extraManifests: 'apply them as objects of their own',
}
