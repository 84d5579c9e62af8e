// The Helm chart: what it renders is right, current in examples/, and starts. HELM=… names another program than the one
// on PATH.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { loadAlertmanagerConfig } from '../../src/config/alertmanager/alertmanager-config.ts'
import { parseAlertmanagerFlags } from '../../src/config/alertmanager/alertmanager-flags.ts'
import { parseConfig } from '../../src/config/prometheus-config.ts'
import { parseRetentionRules } from '../../src/config/retention/rules-file.ts'
import { parseServeFlags, unsupportedFlags } from '../../src/config/serve-flags.ts'
import { labelPairs, labelsFrom } from '../../src/core/model/labels.ts'
import { parseAddress } from '../../src/core/model/net/address.ts'
import { compileRelabel } from '../../src/ingest/relabel/relabel.ts'
import { actedOnFlags } from '../../src/server/prometheus/settings.ts'
import { chartDirectory as chart, helm } from '../support/kubernetes/helm.ts'
import { KubernetesApi } from '../support/kubernetes/api.ts'
import { serveKubernetes } from '../support/kubernetes/http.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { missingPrograms, until } from '../support/processes.ts'
import { root, ServerHome } from '../support/server.ts'

const exporter = join(root, 'examples/redis-exporter')
const directory = mkdtempSync(join(tmpdir(), 'promhive-chart-'))
afterAll(() => rmSync(directory, { recursive: true }))

type Labels = Readonly<Record<string, string>>
type Container = Readonly<{
  name: string
  args: readonly string[]
  ports: readonly { name: string }[]
  volumeMounts: readonly { name: string }[]
}>
type KubernetesObject = Readonly<{
  apiVersion: string
  kind: string
  metadata: Readonly<{ name: string; labels: Labels }>
  data?: Labels
  stringData?: Labels
  spec: Readonly<{
    selector: Labels & Readonly<{ matchLabels: Labels }>
    serviceName: string
    ports: readonly { targetPort?: string }[]
    template: Readonly<{
      metadata: Readonly<{ labels: Labels }>
      spec: Readonly<{ containers: readonly Container[]; volumes: readonly { name: string }[] }>
    }>
    volumeClaimTemplates?: readonly Readonly<{ metadata: Readonly<{ name: string }> }>[]
  }>
}>

const run = (...args: string[]): string =>
  execFileSync(helm, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] })
const objectsOf = (text: string): KubernetesObject[] =>
  parseAllDocuments(text).flatMap((one) => (one.toJS() as KubernetesObject | null) ?? [])
/** Without dashboards, which are most of the text. */
const template = (...args: string[]): KubernetesObject[] =>
  objectsOf(
    run(
      'template',
      'promhive',
      chart,
      '--namespace',
      'monitoring',
      '--set',
      'grafana.dashboards.enabled=false',
      ...args,
    ),
  )
const find = (objects: readonly KubernetesObject[], kind: string, name: string): KubernetesObject =>
  objects.find((one) => one.kind === kind && one.metadata.name === name)!
const containerOf = (objects: readonly KubernetesObject[], name: string): Container =>
  find(objects, 'StatefulSet', name).spec.template.spec.containers[0]!
const hive = [
  '--set',
  'hive.enabled=true,server.replicaCount=3,alertmanager.replicaCount=2,hive.nats.login.existingSecret=nats',
]

/** What a schema of the API does not know: names that must fit together. */
function check(objects: readonly KubernetesObject[]): void {
  const sets = objects.filter(({ kind }) => kind === 'StatefulSet')
  for (const { metadata, spec } of sets) {
    const { labels } = spec.template.metadata
    expect(labels, metadata.name).toMatchObject(spec.selector.matchLabels)
    expect(find(objects, 'Service', spec.serviceName), spec.serviceName).toBeDefined()
    const volumes = [
      ...spec.template.spec.volumes.map(({ name }) => name),
      ...(spec.volumeClaimTemplates ?? []).map((claim) => claim.metadata.name),
    ]
    for (const { volumeMounts } of spec.template.spec.containers)
      expect(volumes.toSorted()).toEqual(volumeMounts.map(({ name }) => name).toSorted())
  }
  for (const { metadata, spec } of objects.filter(({ kind }) => kind === 'Service')) {
    const chosen = sets.filter((set) =>
      Object.entries(spec.selector).every(([key, value]) => set.spec.template.metadata.labels[key] === value),
    )
    expect(chosen, metadata.name).toHaveLength(1)
    const ports = chosen[0]!.spec.template.spec.containers[0]!.ports.map(({ name }) => name)
    for (const { targetPort } of spec.ports) if (targetPort !== undefined) expect(ports).toContain(targetPort)
  }
  const { config, problems } = parseConfig(
    find(objects, 'ConfigMap', 'promhive').data!['prometheus.yml']!,
    'prometheus.yml',
    {
      readFile: () => new Uint8Array(),
      glob: () => [],
      env: () => undefined,
    },
  )
  expect(problems).toEqual([])
  expect(config!.scrapeJobs.length).toBeGreaterThan(0)
  const flags = parseServeFlags(containerOf(objects, 'promhive').args.slice(1), { program: 'promhive', version: '' })
  expect(flags).toMatchObject({ kind: 'flags', warnings: [] })
  if (flags.kind === 'flags') expect(unsupportedFlags(flags, actedOnFlags)).toEqual([])
}

describe.skipIf(missingPrograms(helm))('the Helm chart', () => {
  it('is clean, and so is that of the exporter', () =>
    expect(run('lint', '--strict', chart, exporter)).toContain('0 chart(s) failed'))

  const variants: [what: string, args: string[]][] = [
    ['as it is', []],
    ['a hive', hive],
    [
      'with everything',
      [
        ...hive,
        '--set', 'server.ingress.enabled=true,server.ingress.hosts={a.example.org},serviceMonitor.enabled=true,server.baseURL=https://a.example.org/p/',
        '--set', 'monitors.selector=a=b,hive.nats.login.mode=disabled,hive.nats.credentialsSecret=nats,server.retentionSize=5GB,server.extraArgs.log\\.level=debug,server.extraArgs.web\\.enable-admin-api=true',
        '--set', 'ruleFiles.mine.groups[0].name=g,alertmanager.templates.mail=text,server.podLabels.a=b,server.persistentVolume.enabled=false',
      ],
    ],
  ] // prettier-ignore
  it.each(variants)('renders objects that fit together: %s', (_, args) => check(template(...args)))

  const receiverFlag = 'server.extraFlags={web.enable-remote-write-receiver}'
  it.each([
    ['server.retention=30d', undefined],
    [receiverFlag, { out_of_order_time_window: '3d' }],
    ['server.extraArgs.web\\.enable-remote-write-receiver=true', { out_of_order_time_window: '3d' }],
    [`${receiverFlag},extraConfig.storage.tsdb.out_of_order_time_window=0s`, { out_of_order_time_window: '0s' }],
    [`${receiverFlag},extraConfig.storage.tsdb.retention.time=1y`, { out_of_order_time_window: '3d', retention: { time: '1y' } }],
  ])('accepts a reordered backlog if it receives remote write: %s', (values, tsdb) => {
    const [config] = parseAllDocuments(find(template('--set', values), 'ConfigMap', 'promhive').data!['prometheus.yml']!)
    expect(config!.toJS().storage?.tsdb).toEqual(tsdb)
  }) // prettier-ignore

  describe('retention rules', () => {
    const rules = [{ match: `{__name__=~"slo:.*|up", job!='a: b'}`, time: '2y' }, { time: '30d' }]
    const withRules = ['--set-json', `server.retentionRules=${JSON.stringify({ rules, delay: '1h' })}`]

    it('become a file that the server reads', () => {
      const objects = template(...withRules, '--set', 'server.retention=730d')
      check(objects)
      expect(containerOf(objects, 'promhive').args).toContain('--storage.retention.file=/etc/promhive/retention.yml')
      const text = find(objects, 'ConfigMap', 'promhive').data!['retention.yml']!
      expect(parseRetentionRules(text, { path: 'retention.yml', generalMs: 0 }).rules).toMatchObject({
        rules: [
          { match: rules[0].match, timeMs: 730 * 86_400_000 },
          { match: '', timeMs: 30 * 86_400_000 },
        ],
        delayMs: 3_600_000,
      })
    })

    it.each([
      ['server.retention=1y52w', 'set server.retention=2y'],
      ['server.retention=2y,extraConfig.storage.tsdb.retention.time=90d', 'only shorten the retention of 90d'],
      ['server.retention=2y,server.extraArgs.objstore\\.config-file=/bucket.yml', 'cannot be used with a bucket'],
    ])('are refused if a pod would not start: %s', (values, message) => {
      expect(() => template(...withRules, '--set', values)).toThrow(message)
    })
  })

  it('has dashboards and a data source that the sidecar of Grafana finds', () => {
    const set = 'grafana.dashboards.enabled=true,grafana.dashboards.label=shown,grafana.datasource.isDefault=true'
    const maps = template('--set', set, '--show-only', 'templates/grafana.yaml')
    const dashboards = maps.filter(({ metadata }) => metadata.labels['shown'] === '1')
    const uids = dashboards.flatMap(({ data }) =>
      Object.values(data!).map((text) => (JSON.parse(text) as { uid: string }).uid),
    )
    expect(new Set(uids).size).toBe(dashboards.length)
    expect(dashboards.length).toBeGreaterThan(20)
    const [sources] = parseAllDocuments(find(maps, 'ConfigMap', 'promhive-datasource').data!['promhive.yaml']!)
    expect(sources!.toJS()).toMatchObject({
      datasources: [
        { type: 'prometheus', isDefault: true, url: 'http://promhive.monitoring:9090/' },
        { type: 'alertmanager' },
      ],
    })
  })

  it('finds its own pods behind prefixes and TLS', () => {
    const set =
      'server.baseURL=https://a/p,server.probeScheme=HTTPS,alertmanager.baseURL=https://a/am,scrapeConfigs.promhive.basic_auth.username=u'
    const text = find(template('--set', set), 'ConfigMap', 'promhive').data!['prometheus.yml']!
    const { config } = parseConfig(text, 'p.yml', {
      readFile: () => new Uint8Array(),
      glob: () => [],
      env: () => undefined,
    })
    const { options } = config!.scrapeJobs.find(({ options: { jobName } }) => jobName === 'promhive')!
    expect(options.http.basicAuth).toMatchObject({ username: 'u' })
    const reached = (component: string) => {
      const pod = {
        __meta_kubernetes_pod_label_app_kubernetes_io_instance: 'promhive',
        __meta_kubernetes_pod_label_app_kubernetes_io_name: 'promhive',
        __meta_kubernetes_pod_container_port_name: 'http',
        __meta_kubernetes_pod_label_app_kubernetes_io_component: component,
      }
      return Object.fromEntries(
        labelPairs(
          compileRelabel(options.relabelRules)
            .steps(labelsFrom(Object.entries(pod)))
            .at(-1)!.labels,
        ),
      )
    }
    expect(reached('server')).toMatchObject({ __scheme__: 'https', __metrics_path__: '/p/metrics' })
    expect(reached('alertmanager')).toMatchObject({ __metrics_path__: '/am/metrics' })
    expect(reached('alertmanager')).not.toHaveProperty('__scheme__')
    expect(text).toContain('path_prefix: /am')
  })

  it('has the default rules but those that the values leave out', () => {
    const of = (...args: string[]) => JSON.stringify(find(template(...args), 'ConfigMap', 'promhive-rules').data)
    const all = of()
    const some = of('--set', 'defaultRules.disabled.KubeCPUOvercommit=true,defaultRules.disabled.kubernetes-storage=true,kubeScheduler.enabled=true,defaultRules.additionalRuleLabels.team=infra')
    for (const name of ['alert: KubeCPUOvercommit', 'name: kubernetes-storage']) expect([all.includes(name), some.includes(name)], name).toEqual([true, false])
    for (const name of ['alert: KubeSchedulerDown', 'team: infra']) expect([all.includes(name), some.includes(name)], name).toEqual([false, true])
    expect(some).not.toContain('KubeControllerManagerDown')
    expect(template('--set', 'defaultRules.create=false').some(({ metadata }) => metadata.name === 'promhive-rules')).toBe(false)
  }) // prettier-ignore

  it.each([
    ['server.global.scrape_interval=2m'],
    ['extraConfig.global.scrape_interval=2m'],
    ['scrapeConfigs.promhive.scrape_interval=2m'],
    ['serviceMonitor.enabled=true,serviceMonitor.interval=2m'],
  ])('lets the alerts on a hive accept samples for three scrapes with %s', (values) => {
    const text = find(template('--set', values), 'ConfigMap', 'promhive-rules').data!['default_promhive.yml']!
    expect(new Set(text.match(/< 3 \* \w+/g))).toEqual(new Set(['< 3 * 2m']))
  })

  it('gives BlindSpot the additional labels of the default alerts, before relabeling of the user', () => {
    const own = 'extraConfig.alerting.alert_relabel_configs[0]'
    const values = `defaultRules.additionalRuleLabels.team=$infra,${own}.source_labels={team},${own}.target_label=owner`
    const text = find(template('--set', values), 'ConfigMap', 'promhive').data!['prometheus.yml']!
    const { config } = parseConfig(text, 'p.yml', {
      readFile: () => new Uint8Array(),
      glob: () => [],
      env: () => undefined,
    })
    const relabeling = compileRelabel(config!.alerting.alertRelabelConfigs)
    const sent = (name: string) =>
      Object.fromEntries(labelPairs(relabeling.steps(labelsFrom([['alertname', name]])).at(-1)!.labels))
    expect(sent('BlindSpot')).toEqual({ alertname: 'BlindSpot', team: '$infra', owner: '$infra' })
    expect(sent('Other')).toEqual({ alertname: 'Other' })
  })

  it.each([['server', 'promhive'], ['alertmanager', 'promhive-alertmanager']])('settings of pods reach those of the %s', (part, name) => {
    const values = {
      nodeSelector: { disk: 'ssd' },
      tolerations: [{ operator: 'Exists' }],
      priorityClassName: 'high',
      securityContext: { runAsUser: 2000 },
      containerSecurityContext: { readOnlyRootFilesystem: false },
      sidecarContainers: { proxy: { image: 'proxy:1' } },
      extraSecretMounts: [{ name: 'web', secretName: 'web', mountPath: '/etc/web' }],
      [part === 'server' ? 'persistentVolume' : 'persistence']: { existingClaim: 'old' },
      ingress: { enabled: true, hosts: ['a.example.org'] },
    }
    const file = join(directory, `${part}.json`)
    writeFileSync(file, JSON.stringify({ [part]: values, networkPolicy: { enabled: true } }))
    const objects = template('--values', file)
    const { spec } = find(objects, 'StatefulSet', name)
    const { nodeSelector, tolerations, priorityClassName } = values
    expect(spec.template.spec).toMatchObject({ nodeSelector, tolerations, priorityClassName, securityContext: { runAsUser: 2000, runAsNonRoot: true } })
    expect(spec.template.spec.containers).toMatchObject([{ securityContext: { readOnlyRootFilesystem: false, allowPrivilegeEscalation: false } }, { name: 'proxy', image: 'proxy:1' }])
    expect(spec.template.spec.containers[0]!.volumeMounts).toContainEqual({ name: 'web', mountPath: '/etc/web' })
    expect(spec.template.spec.volumes).toEqual(expect.arrayContaining([{ name: 'data', persistentVolumeClaim: { claimName: 'old' } }, { name: 'web', secret: { secretName: 'web' } }]))
    expect(spec.volumeClaimTemplates).toBeUndefined()
    for (const [kind, of] of [['Ingress', name], ['NetworkPolicy', `promhive-${part}`]] as const) expect(find(objects, kind, of), kind).toBeDefined()
  }) // prettier-ignore

  it.each([
    ['server.replicaCount=2', 'need hive.enabled'],
    [
      'hive.enabled=true,hive.nats.login.existingSecret=nats,server.replicaCount=2,server.persistentVolume.existingClaim=a',
      'one pod alone',
    ],
    ['alertmanager.config.receivers[0].name=team', 'names the receiver "default"'],
    ['alertmanager.config.route.routes[0].receiver=typo', 'names the receiver "typo"'],
    ['server.retention=long', '/server/retention'],
    ['serverr.retention=1d', 'serverr'],
  ])('refuses %s', (value, message) => expect(() => template('--set', value)).toThrow(message))

  it('manifests in examples/ are current: charts/render.sh makes them anew', () => {
    execFileSync(join(root, 'charts/render.sh'), [directory, directory], { env: { ...process.env, HELM: helm } })
    const committed = join(root, 'examples/kubernetes')
    expect(readdirSync(committed).toSorted()).toEqual(['hive-with-login.yaml', 'promhive.yaml'])
    // the objects count: versions of Helm differ in white space
    const sorted = (folder: string, file: string) =>
      objectsOf(readFileSync(join(folder, file), 'utf8')).toSorted((a, b) =>
        JSON.stringify(a) < JSON.stringify(b) ? -1 : 1,
      )
    for (const file of readdirSync(committed)) expect(sorted(directory, file)).toEqual(sorted(committed, file))
    expect(sorted(directory, 'kubernetes.yml')).toEqual(sorted(exporter, 'kubernetes.yml'))
  })
})

describe('manifests in examples/kubernetes', () => {
  const read = (file: string): KubernetesObject[] =>
    objectsOf(readFileSync(join(root, 'examples/kubernetes', file), 'utf8'))
  it('fit together', () => {
    for (const file of ['promhive.yaml', 'hive-with-login.yaml']) {
      check(read(file))
      const secret = find(read(file), 'Secret', 'promhive-alertmanager')
      const path = join(directory, 'alertmanager.yml')
      writeFileSync(path, secret.stringData!['alertmanager.yml']!)
      expect(
        loadAlertmanagerConfig(path, { readFile: (name) => readFileSync(name), mode: 'fallback' }).problems,
      ).toEqual([])
      expect(
        parseAlertmanagerFlags(containerOf(read(file), 'promhive-alertmanager').args.slice(1), {
          program: '',
          version: '',
        }).kind,
      ).toBe('flags')
    }
  })

  it.each(['10.0.0.1', 'fd00::1'])('let an Alertmanager advertise the address %s of its pod', (ip) => {
    const flag = '--cluster.advertise-address='
    const given = containerOf(read('hive-with-login.yaml'), 'promhive-alertmanager').args.find((arg) =>
      arg.startsWith(flag),
    )!
    expect(parseAddress(given.slice(flag.length).replace('$(POD_IP)', ip))).toEqual({ host: ip, port: 9094 })
  })

  const endpoint = {
    __address__: '10.0.0.1:8080',
    __meta_kubernetes_namespace: 'shop',
    __meta_kubernetes_service_name: 'web',
  }
  const annotation = (name: string): string => `__meta_kubernetes_service_annotation_prometheus_io_${name}`
  const annotatedPod = (ip: string): Labels => ({
    __meta_kubernetes_pod_ip: ip,
    __meta_kubernetes_pod_annotation_prometheus_io_scrape: 'true',
    __meta_kubernetes_pod_annotation_prometheus_io_port: '9100',
  })
  it.each<[string, job: string, discovered: Labels, expected: Labels | null]>([
    ['a kubelet', 'kubernetes-nodes', { __meta_kubernetes_node_name: 'n1', __metrics_path__: '/metrics' }, { job: 'kubelet', node: 'n1', metrics_path: '/metrics' }],
    [
      'a kubelet whose node has labels', 'kubernetes-nodes',
      { instance: 'n1', __meta_kubernetes_node_label_instance: 'large', __meta_kubernetes_node_label_team: 'shop' }, { instance: 'n1', team: 'shop' },
    ],
    ['its containers', 'kubernetes-nodes-cadvisor', { __metrics_path__: '/metrics/cadvisor' }, { job: 'kubelet', metrics_path: '/metrics/cadvisor' }],
    ['the API server', 'kubernetes-apiservers', { __meta_kubernetes_service_name: 'kubernetes', __meta_kubernetes_endpointslice_port_name: 'https' }, { job: 'apiserver' }],
    ['a Service that says nothing', 'kubernetes-service-endpoints', endpoint, null],
    [
      'a Service with annotations', 'kubernetes-service-endpoints',
      { ...endpoint, [annotation('scrape')]: 'true', [annotation('port')]: '9100', [annotation('path')]: '/m', [annotation('scheme')]: 'https', [annotation('param_module')]: 'x' },
      { __address__: '10.0.0.1:9100', __metrics_path__: '/m', __scheme__: 'https', __param_module: 'x', namespace: 'shop', service: 'web' },
    ],
    ['one with IPv6', 'kubernetes-service-endpoints', { ...endpoint, __address__: '[fd00::1]:80', [annotation('scrape')]: 'true', [annotation('port')]: '9100' }, { __address__: '[fd00::1]:9100' }],
    ['one with IPv6 and no port', 'kubernetes-service-endpoints', { ...endpoint, __address__: 'fd00::1', [annotation('scrape')]: 'true', [annotation('port')]: '9100' }, { __address__: '[fd00::1]:9100' }],
    ['a pod', 'kubernetes-pods', annotatedPod('10.0.0.1'), { __address__: '10.0.0.1:9100' }],
    ['a pod with the first IPv6 address of a range', 'kubernetes-pods', annotatedPod('fd00:1::'), { __address__: '[fd00:1::]:9100' }],
  ])('scrape with the labels that usual rules ask for: %s', (_, name, discovered, expected) => {
    const text = find(read('promhive.yaml'), 'ConfigMap', 'promhive').data!['prometheus.yml']!
    const { config } = parseConfig(text, 'p.yml', { readFile: () => new Uint8Array(), glob: () => [], env: () => undefined })
    const { options } = config!.scrapeJobs.find(({ options: { jobName } }) => jobName === name)!
    const steps = compileRelabel(options.relabelRules).steps(labelsFrom([['job', name], ...Object.entries(discovered)]))
    if (expected === null) expect(steps.at(-1)!.keep).toBe(false)
    else expect(Object.fromEntries(labelPairs(steps.at(-1)!.labels))).toMatchObject(expected)
  }) // prettier-ignore

  it('of the exporter have its alerts, for the job that is scraped', () => {
    const objects = objectsOf(readFileSync(join(exporter, 'kubernetes.yml'), 'utf8'))
    const [rules] = parseAllDocuments(readFileSync(join(exporter, 'rules.yml'), 'utf8'))
    expect(find(objects, 'PrometheusRule', 'redis-exporter').spec).toEqual(rules!.toJS())
    const { endpoints } = find(objects, 'ServiceMonitor', 'redis-exporter').spec as unknown as { endpoints: unknown[] }
    expect(endpoints).toEqual([
      expect.objectContaining({ relabelings: [{ targetLabel: 'job', replacement: 'redis' }] }),
    ])
    expect(JSON.stringify(rules)).toContain('up{job=\\"redis\\"}')
  })

  it.skipIf(natsMissing)('a node of the hive starts as rendered, and waits for NATS', async () => {
    const objects = read('hive-with-login.yaml')
    const api = new KubernetesApi()
    const [served, nats] = await Promise.all([serveKubernetes(api), startNats()])
    const home = new ServerHome({
      config: find(objects, 'ConfigMap', 'promhive').data!['prometheus.yml']!,
      files: { kubeconfig: served.kubeconfig, password: 'secret' },
    })
    const local: Readonly<Record<string, string>> = {
      '--config.file': join(home.path, 'prometheus.yml'),
      '--storage.tsdb.path': home.dataDirectory,
      '--cluster.nats': nats.url.replace('//', '//promhive@'),
      '--cluster.nats-password-file': join(home.path, 'password'),
      '--cluster.password-file': join(home.path, 'password'),
      '--cluster.address': 'http://127.0.0.1:1',
    }
    const args = containerOf(objects, 'promhive')
      .args.slice(1)
      .map((arg) => {
        const [flag = ''] = arg.split('=')
        return flag in local ? `${flag}=${local[flag]!}` : arg.replace('$(POD_NAME)', 'promhive-0')
      })
    await nats.kill(0)
    const server = home.spawnBare(...args, `--kubernetes.monitors.kubeconfig-file=${join(home.path, 'kubeconfig')}`)
    try {
      await expect.poll(() => server.log).toContain('NATS cannot be reached yet')
      await nats.restart(0)
      await until(
        'it is ready',
        () => server.log.includes('Server is ready') || (server.ended && expect.fail(server.log)),
        40_000,
      )
      await until('it reads monitors', () => api.requests.some(({ url }) => url.pathname.endsWith('/servicemonitors')))
    } finally {
      await server.stop('SIGKILL')
      await Promise.all([served.close(), nats.close()])
      home.remove()
    }
  })
})
