// The tables that convert.ts uses. `counterparts` maps the keys of kube-prometheus-stack 88 ("the stack") to those of
// Promhive's chart; values below a key are moved with it. `leftOut` explains the keys that have no counterpart.
import { expandLiterals, readYaml, type Values } from './helm-values.ts'
import { alertmanagerConfig } from './stack-alertmanager.ts'
import { checkFlag, type ActedOnFlags, type FlagValue, type Program } from './stack-flags.ts'

/** Keys of Promhive's chart with their values. A key is a dotted path, or a list of parts if one contains a dot. */
type Found = readonly Readonly<[to: string | readonly string[], value: unknown]>[]
/** `siblings`: the map that contains the key. `leaveOut` reports a part of the value that has no counterpart. */
type Context = Readonly<{ siblings: Values; leaveOut: (why: string) => void; actedOnFlags: ActedOnFlags }>
/** The key in Promhive's chart that gets the value, or a function that converts the value to keys and values. */
type Counterpart = string | ((value: never, context: Context) => Found)
type Container = Readonly<{ name: string; image?: string }>

/** Maps `from.KEY` to `to.KEY` for each of the `keys`, which are separated by spaces. */
const same = (from: string, to: string, keys: string): Record<string, string> =>
  Object.fromEntries(keys.split(' ').map((key) => [`${from}.${key}`, `${to}.${key}`]))

const isTemplate = 'is a template of Helm: write its result instead'
/** The value of a key that the stack renders as a Helm template; null if only the stack can evaluate it. */
function rendered<T>(written: T, what: string, { leaveOut }: Context): T | null {
  const { value, isComplete } = expandLiterals(written)
  if (!isComplete) leaveOut(`${what} ${isTemplate}`)
  return isComplete ? (value as T) : null
}
/** For values that the stack renders as Helm templates. */
const template =
  (to: string) =>
  (written: unknown, context: Context): Found => {
    const value = rendered(written, 'the value', context)
    return value === null ? [] : [[to, value]]
  }
/** For values that the stack quotes, so that users may write them as numbers. */
const asText =
  (to: string) =>
  (value: FlagValue): Found => [[to, String(value)]]

/** For values that become a flag in `extraArgs`, unless the program would refuse it. */
const flag =
  (program: Program, name: string) =>
  (value: FlagValue, { leaveOut, actedOnFlags }: Context): Found => {
    const checked = checkFlag(program, name, value, actedOnFlags)
    if ('value' in checked) return [[[program, 'extraArgs', name], checked.value]]
    leaveOut(checked.problem)
    return []
  }
/** For flags without a value. The list replaces the chart's default, so it repeats `web.enable-lifecycle`. */
const flagIfSet =
  (name: string) =>
  (isOn: unknown): Found =>
    /^(?:true|yes|on|y)$/i.test(String(isOn)) ? [['server.extraFlags', ['web.enable-lifecycle', name]]] : []
const argumentsOf =
  (program: Program) =>
  (list: readonly Readonly<{ name: string; value?: FlagValue | null }>[], context: Context): Found =>
    list.flatMap(({ name, value }) => flag(program, name)(value ?? '', context))

/** A volume's name must be a DNS label, while the name of a Secret or ConfigMap may be longer and contain dots. */
const volumeName = (name: string): string => name.replaceAll('.', '-').slice(0, 63).replace(/-+$/, '')
/** Mounts Secrets and ConfigMaps at the paths where the operator mounts them. */
const mounts = (from: string, to: Program, folder: string): Record<string, Counterpart> => ({
  [`${from}.secrets`]: (names: readonly string[], context) => [
    [
      `${to}.extraSecretMounts`,
      (rendered(names, 'a name', context) ?? []).map((name) => ({
        name: volumeName(`secret-${name}`),
        secretName: name,
        mountPath: `${folder}/secrets/${name}`,
        readOnly: true,
      })),
    ],
  ],
  [`${from}.configMaps`]: (names: readonly string[], context) =>
    (rendered(names, 'a name', context) ?? []).flatMap((name): Found => [
      [`${to}.extraVolumes`, [{ name: volumeName(`configmap-${name}`), configMap: { name } }]],
      [
        `${to}.extraVolumeMounts`,
        [{ name: volumeName(`configmap-${name}`), mountPath: `${folder}/configmaps/${name}`, readOnly: true }],
      ],
    ]),
})

const operatorContainers = new Set([
  'prometheus',
  'alertmanager',
  'config-reloader',
  'init-config-reloader',
  'thanos-sidecar',
])
/** The user's additional containers. Entries that patch a container of the operator are reported and left out. */
function ownContainers(containers: readonly Container[], context: Context): Container[] {
  return containers.flatMap((container) => {
    if (!operatorContainers.has(container.name))
      return rendered(container, `the container ${container.name}`, context) ?? []
    context.leaveOut(`${container.name} is a container of the operator`)
    return []
  })
}

function scrapeConfigs(written: string | readonly Values[], context: Context): Found {
  const text = typeof written === 'string' ? rendered(written, 'the text', context) : null
  const jobs =
    typeof written === 'string'
      ? (readYaml(text ?? '', 'additionalScrapeConfigs') ?? [])
      : written.flatMap((job) => rendered(job, `the job ${String(job['job_name'])}`, context) ?? [])
  if (!Array.isArray(jobs)) throw new TypeError('not a list')
  return [['extraScrapeConfigs', jobs]]
}

type Rules = Readonly<Record<string, Readonly<{ name?: string; groups?: readonly Values[] }>>>
/** The stack accepts a map or a list. Only Thanos knows partial_response_strategy, and the operator removes it. */
function ruleFiles(rules: Rules): Found {
  return Object.entries(rules).map(([key, { name, groups }]) => [
    ['ruleFiles', Array.isArray(rules) ? `${key}-${name ?? 'rules'}` : key],
    { groups: (groups ?? []).map(({ partial_response_strategy: _, ...group }) => group) },
  ])
}

function configOfAlertmanager(_: unknown, { siblings, leaveOut }: Context): Found {
  const found = alertmanagerConfig(siblings)
  if (found?.isComplete === false)
    leaveOut('it has actions of a Helm template, which were copied unchanged: write their results instead')
  return found === null ? [] : [['alertmanager.config', found.config]]
}

/** The stack serves its routes under routePrefix, by default at the root, whatever the path of the external URL is. */
const routePrefix =
  (to: Program) =>
  (_: unknown, context: Context): Found => {
    const { externalUrl, routePrefix: prefix } = context.siblings as Readonly<{
      externalUrl?: string | null
      routePrefix?: string | null
    }>
    const url = rendered(externalUrl ?? '', 'externalUrl', context) ?? ''
    const trimmed = (path: string): string => path.replace(/^\/+|\/+$/g, '')
    const isSame = trimmed(url.replace(/^\w+:\/\/[^/]*/, '')) === trimmed(prefix ?? '')
    const found: Found = url === '' ? [] : [[`${to}.baseURL`, url]]
    return isSame ? found : [...found, [[to, 'extraArgs', 'web.route-prefix'], prefix || '/']]
  }

/** The keys of a persistent volume claim. `emptyDir` turns the volume off. */
const claim = (from: string, to: string): Record<string, Counterpart> => ({
  [`${from}.volumeClaimTemplate.spec.accessModes`]: `${to}.accessModes`,
  [`${from}.volumeClaimTemplate.spec.storageClassName`]: `${to}.storageClass`,
  [`${from}.volumeClaimTemplate.spec.resources.requests.storage`]: asText(`${to}.size`),
  [`${from}.volumeClaimTemplate.metadata.annotations`]: `${to}.annotations`,
  [`${from}.emptyDir`]: () => [[`${to}.enabled`, false]],
})
const ingress = (from: string, to: string): Record<string, Counterpart> => ({
  ...same(from, to, 'enabled ingressClassName pathType'),
  ...Object.fromEntries(['annotations', 'hosts', 'tls'].map((key) => [`${from}.${key}`, template(`${to}.${key}`)])),
  [`${from}.paths`]: ([path = '/', ...others]: readonly string[], { leaveOut }) => {
    if (others.length > 0) leaveOut(`the ingress has one path, so it lacks ${others.join(', ')}`)
    return [[`${to}.path`, path]]
  },
})
const pod = (from: string, to: Program): Record<string, Counterpart> => ({
  ...same(
    from,
    to,
    'resources nodeSelector tolerations affinity topologySpreadConstraints priorityClassName securityContext',
  ),
  [`${from}.podMetadata.annotations`]: `${to}.podAnnotations`,
  [`${from}.podMetadata.labels`]: `${to}.podLabels`,
  [`${from}.containers`]: (containers: readonly Container[], context) =>
    ownContainers(containers, context).map(({ name, ...container }) => [[to, 'sidecarContainers', name], container]),
  [`${from}.initContainers`]: (containers: readonly Container[], context) => [
    [`${to}.extraInitContainers`, ownContainers(containers, context)],
  ],
  [`${from}.volumes`]: `${to}.extraVolumes`,
  [`${from}.volumeMounts`]: `${to}.extraVolumeMounts`,
  [`${from}.externalUrl`]: routePrefix(to),
  [`${from}.routePrefix`]: routePrefix(to),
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

const spec = 'prometheus.prometheusSpec'
const alertmanagerSpec = 'alertmanager.alertmanagerSpec'

export const counterparts: Readonly<Record<string, Counterpart>> = {
  nameOverride: 'nameOverride',
  fullnameOverride: 'fullnameOverride',
  commonLabels: 'commonLabels',
  'global.imagePullSecrets': (secrets: readonly unknown[]) => [
    ['imagePullSecrets', secrets.map((one) => (typeof one === 'string' ? { name: one } : one))],
  ],
  'global.rbac.create': 'rbac.create',

  ...same('defaultRules', 'defaultRules', 'create disabled additionalRuleLabels'),
  'defaultRules.rules': (rules: Readonly<Record<string, boolean>>) => {
    const groups = Object.entries(rules).flatMap(([name, isOn]) => (isOn ? [] : (ruleGroups[name] ?? [])))
    return groups.length === 0
      ? []
      : [['defaultRules.disabled', Object.fromEntries(groups.map((name) => [name, true]))]]
  },
  additionalPrometheusRulesMap: ruleFiles,
  additionalPrometheusRules: (rules: Rules, context) =>
    Object.keys(context.siblings['additionalPrometheusRulesMap'] ?? {}).length > 0 ? [] : ruleFiles(rules),

  ...pod(spec, 'server'),
  ...same(spec, 'server', 'retention retentionSize terminationGracePeriodSeconds'),
  ...claim(`${spec}.storageSpec`, 'server.persistentVolume'),
  ...ingress('prometheus.ingress', 'server.ingress'),
  ...same('prometheus.podDisruptionBudget', 'server.podDisruptionBudget', 'enabled maxUnavailable'),
  ...same('prometheus.service', 'server.service', 'type nodePort annotations labels'),
  'prometheus.service.port': 'server.service.servicePort',
  'prometheus.networkPolicy.enabled': 'networkPolicy.enabled',
  ...same('prometheus.serviceAccount', 'serviceAccounts.server', 'create name annotations'),
  // Several replicas of Prometheus become a hive of at least three nodes
  [`${spec}.replicas`]: (count: number) =>
    count > 1
      ? [
          ['hive.enabled', true],
          ['server.replicaCount', Math.max(3, count)],
        ]
      : [['server.replicaCount', count]],
  [`${spec}.scrapeInterval`]: 'server.global.scrape_interval',
  [`${spec}.scrapeTimeout`]: 'server.global.scrape_timeout',
  [`${spec}.evaluationInterval`]: 'server.global.evaluation_interval',
  [`${spec}.externalLabels`]: template('server.global.external_labels'),
  [`${spec}.additionalScrapeConfigs`]: scrapeConfigs,
  [`${spec}.additionalAlertRelabelConfigs`]: 'extraConfig.alerting.alert_relabel_configs',
  [`${spec}.tsdb.outOfOrderTimeWindow`]: 'extraConfig.storage.tsdb.out_of_order_time_window',
  ...mounts(spec, 'server', '/etc/prometheus'),
  [`${spec}.additionalArgs`]: argumentsOf('server'),
  [`${spec}.logLevel`]: flag('server', 'log.level'),
  [`${spec}.logFormat`]: flag('server', 'log.format'),
  [`${spec}.query.maxConcurrency`]: flag('server', 'query.max-concurrency'),
  [`${spec}.query.maxSamples`]: flag('server', 'query.max-samples'),
  [`${spec}.query.timeout`]: flag('server', 'query.timeout'),
  [`${spec}.query.lookbackDelta`]: flag('server', 'query.lookback-delta'),
  [`${spec}.enableFeatures`]: (names: readonly string[]) => [
    [['server', 'extraArgs', 'enable-feature'], names.join(',')],
  ],
  [`${spec}.enableAdminAPI`]: flagIfSet('web.enable-admin-api'),
  [`${spec}.enableRemoteWriteReceiver`]: flagIfSet('web.enable-remote-write-receiver'),
  [`${spec}.enableOTLPReceiver`]: flagIfSet('web.enable-otlp-receiver'),

  'alertmanager.enabled': 'alertmanager.enabled',
  'alertmanager.config': configOfAlertmanager,
  'alertmanager.stringConfig': configOfAlertmanager,
  // Has no key of its own: `configOfAlertmanager` reads it
  'alertmanager.tplConfig': () => [],
  'alertmanager.templateFiles': 'alertmanager.templates',
  ...pod(alertmanagerSpec, 'alertmanager'),
  ...claim(`${alertmanagerSpec}.storage`, 'alertmanager.persistence'),
  ...ingress('alertmanager.ingress', 'alertmanager.ingress'),
  ...same('alertmanager.podDisruptionBudget', 'alertmanager.podDisruptionBudget', 'enabled maxUnavailable'),
  ...same('alertmanager.service', 'alertmanager.service', 'type nodePort annotations'),
  'alertmanager.networkPolicy.enabled': 'networkPolicy.enabled',
  [`${alertmanagerSpec}.replicas`]: 'alertmanager.replicaCount',
  [`${alertmanagerSpec}.retention`]: flag('alertmanager', 'data.retention'),
  [`${alertmanagerSpec}.logLevel`]: flag('alertmanager', 'log.level'),
  [`${alertmanagerSpec}.logFormat`]: flag('alertmanager', 'log.format'),
  ...mounts(alertmanagerSpec, 'alertmanager', '/etc/alertmanager'),
  [`${alertmanagerSpec}.additionalArgs`]: argumentsOf('alertmanager'),
  [`${alertmanagerSpec}.alertmanagerConfigMatcherStrategy.type`]: (type: string) => [
    ['alertmanager.configs.anyNamespace', type === 'None'],
  ],
  [`${alertmanagerSpec}.alertmanagerConfigSelector.matchLabels`]: (labels: Readonly<Record<string, string>>) => [
    [
      'alertmanager.configs.selector',
      Object.entries(labels)
        .map((pair) => pair.join('='))
        .join(','),
    ],
  ],

  'nodeExporter.enabled': 'prometheus-node-exporter.enabled',
  ...same(
    'prometheus-node-exporter',
    'prometheus-node-exporter',
    'extraArgs resources tolerations nodeSelector affinity podAnnotations podLabels priorityClassName',
  ),
  ...same('prometheus-node-exporter.image', 'prometheus-node-exporter.image', 'registry repository tag'),
  'prometheus-node-exporter.service.port': 'prometheus-node-exporter.service.port',
  'kubeStateMetrics.enabled': 'kube-state-metrics.enabled',
  ...same(
    'kube-state-metrics',
    'kube-state-metrics',
    'extraArgs resources tolerations nodeSelector affinity podAnnotations podLabels priorityClassName',
  ),
  ...same('kube-state-metrics.image', 'kube-state-metrics.image', 'registry repository tag'),
  'kube-state-metrics.metricLabelsAllowlist': (names: readonly string[]) => [
    ['kube-state-metrics.extraArgs', [`--metric-labels-allowlist=${names.join(',')}`]],
  ],
  'kube-state-metrics.metricAnnotationsAllowList': (names: readonly string[]) => [
    ['kube-state-metrics.extraArgs', [`--metric-annotations-allowlist=${names.join(',')}`]],
  ],
  'kubeControllerManager.enabled': 'kubeControllerManager.enabled',
  'kubeScheduler.enabled': 'kubeScheduler.enabled',
  // In Helm, null removes a default, here a job
  'kubelet.enabled': (isOn: boolean) =>
    isOn
      ? []
      : [
          ['scrapeConfigs.kubernetes-nodes', null],
          ['scrapeConfigs.kubernetes-nodes-cadvisor', null],
        ],
  'kubeApiServer.enabled': (isOn: boolean) => (isOn ? [] : [['scrapeConfigs.kubernetes-apiservers', null]]),
  'grafana.sidecar.dashboards.label': 'grafana.dashboards.label',
  'grafana.sidecar.dashboards.labelValue': asText('grafana.dashboards.labelValue'),
  'grafana.sidecar.datasources.label': 'grafana.datasource.label',
  'grafana.sidecar.datasources.labelValue': asText('grafana.datasource.labelValue'),
  'grafana.defaultDashboardsEnabled': 'grafana.dashboards.enabled',
}

const asInFile = (section: string): string => `write it as in prometheus.yml, under extraConfig.${section}`
const selectors =
  'Promhive uses all resources; monitors.selector, monitors.namespaceSelector and monitors.prometheus select some of them'
const noOperator = 'there is no operator'
const ownGrafana =
  "use Grafana's own chart with these values; its sidecar finds the dashboards and the data source of Promhive's chart"

/** Why a key has no counterpart, and what to do instead. */
export const leftOut: Readonly<Record<string, string>> = {
  namespaceOverride: 'everything is in the namespace of the release',
  'global.imageRegistry': 'it is part of image.repository, and image.registry of the exporters',
  crds: 'Promhive works without the definitions of prometheus-operator; installed ones remain',
  prometheusOperator: noOperator,
  cleanPrometheusOperatorObjectNames: noOperator,
  'prometheus.enabled': 'the server is always there',
  [`${spec}.image`]: 'the server is Promhive: image.repository and image.tag',
  [`${alertmanagerSpec}.image`]: 'the Alertmanager is Promhive: image.repository and image.tag',
  [`${spec}.version`]: 'the server is Promhive: image.tag',
  ...Object.fromEntries(
    ['rule', 'serviceMonitor', 'podMonitor', 'probe', 'scrapeConfig'].flatMap((kind) =>
      ['Selector', 'NamespaceSelector', 'SelectorNilUsesHelmValues'].map((key) => [`${spec}.${kind}${key}`, selectors]),
    ),
  ),
  [`${alertmanagerSpec}.alertmanagerConfigNamespaceSelector`]: 'alertmanager.configs.namespaces names namespaces',
  [`${spec}.remoteWrite`]: asInFile('remote_write'),
  [`${spec}.additionalRemoteWrite`]: asInFile('remote_write'),
  [`${spec}.remoteRead`]: asInFile('remote_read'),
  [`${spec}.additionalRemoteRead`]: asInFile('remote_read'),
  [`${spec}.tracingConfig`]: asInFile('tracing'),
  [`${spec}.additionalAlertManagerConfigs`]: `${asInFile('alerting.alertmanagers')}, with that of the chart`,
  [`${spec}.thanos`]: "Thanos' sidecar is a container of server.sidecarContainers, beside --storage.whole-blocks.path",
  [`${spec}.shards`]: 'nodes of a hive share the targets by themselves: hive.enabled, server.replicaCount',
  [`${spec}.walCompression`]: 'the log of Promhive has no such choice',
  [`${spec}.podAntiAffinity`]: 'pods run on different machines if possible; server.affinity can change this',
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
  grafana: ownGrafana,
  thanosRuler: 'Promhive evaluates the rules itself',
  windowsMonitoring: 'use the separate chart of the exporter for Windows',
  'prometheus-windows-exporter': 'use the separate chart of the exporter for Windows',
  extraManifests: 'apply them as objects of their own',
}
