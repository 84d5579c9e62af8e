// What becomes of a values file of kube-prometheus-stack.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { chartValues } from '../../../../src/cli/tool/chart-values.ts'
import { convertValues } from '../../../../src/config/chart/convert.ts'
import { actedOnFlags } from '../../../../src/server/prometheus/settings.ts'
import { counterparts } from '../../../../src/config/chart/stack-values.ts'
import { parseAlertmanagerConfig } from '../../../../src/config/alertmanager/alertmanager-config.ts'
import { parseConfig } from '../../../../src/config/prometheus-config.ts'
import { helmMissing, named, render } from '../../../support/kubernetes/helm.ts'

const convertStack = (stack) => convertValues(stack, actedOnFlags)

const claim = {
  volumeClaimTemplate: { spec: { storageClassName: 'ssd', resources: { requests: { storage: '50Gi' } } } },
}

it.each([
  [{ prometheus: { prometheusSpec: { retention: '30d', storageSpec: claim } } }, { server: { retention: '30d', persistentVolume: { storageClass: 'ssd', size: '50Gi' } } }],
  [{ prometheus: { prometheusSpec: { replicas: 2 } } }, { hive: { enabled: true }, server: { replicaCount: 3 } }],
  [{ prometheus: { prometheusSpec: { enableAdminAPI: true, enableRemoteWriteReceiver: true } } }, { server: { extraFlags: ['web.enable-admin-api', 'web.enable-remote-write-receiver'] } }],
  [{ prometheus: { prometheusSpec: { query: { timeout: '1m' }, additionalArgs: [{ name: 'web.page-title', value: 'x' }, { name: 'web.enable-admin-api' }] } } }, { server: { extraArgs: { 'query.timeout': '1m', 'web.page-title': 'x', 'web.enable-admin-api': true } } }],
  [{ prometheus: { prometheusSpec: { containers: [{ name: 'a', image: 'b' }] }, ingress: { enabled: true, paths: ['/p'] } } }, { server: { sidecarContainers: { a: { image: 'b' } }, ingress: { enabled: true, path: '/p' } } }],
  [{ alertmanager: { alertmanagerSpec: { secrets: ['slack'] } } }, { alertmanager: { extraSecretMounts: [{ name: 'secret-slack', secretName: 'slack', mountPath: '/etc/alertmanager/secrets/slack', readOnly: true }] } }],
  [{ defaultRules: { rules: { kubernetesStorage: false, node: true }, disabled: { KubeAPIDown: true } } }, { defaultRules: { disabled: { 'kubernetes-storage': true, KubeAPIDown: true } } }],
  [{ kubelet: { enabled: false }, nodeExporter: { enabled: false } }, { scrapeConfigs: { 'kubernetes-nodes': null, 'kubernetes-nodes-cadvisor': null }, 'prometheus-node-exporter': { enabled: false } }],
])('%j', (stack, values) => expect(convertStack(stack)).toEqual({ values, lost: [] })) // prettier-ignore

it('tells once what has no counterpart, and why; what is not set is no loss', () => {
  const stack = {
    prometheusOperator: { resources: { limits: { cpu: 1 } }, image: { tag: 'x' } },
    grafana: { adminPassword: 'x', sidecar: { dashboards: { label: 'd' } } },
    prometheus: {
      verticalPodAutoscaler: { minAllowed: { cpu: 1 }, maxAllowed: { cpu: 2 } },
      prometheusSpec: { paused: false, configMaps: [] },
    },
  }
  const { values, lost } = convertStack(stack)
  expect(values).toEqual({ grafana: { dashboards: { label: 'd' } } })
  expect(lost.map(({ path }) => path)).toEqual(['prometheusOperator', 'grafana', 'prometheus.verticalPodAutoscaler'])
  expect(lost[0].why).toBe('there is no operator')
})

it('names values that the chart has', () => {
  const { properties } = parse(
    readFileSync(join(import.meta.dirname, '../../../../charts/promhive/values.schema.json'), 'utf8'),
  )
  const isKnown = (path: string): boolean => {
    let schema = { properties }
    for (const key of path.split('.')) {
      if (schema.properties === undefined) return true
      if (schema.properties[key] === undefined) return false
      schema = schema.properties[key]
    }
    return true
  }
  const names = Object.values(counterparts).filter((one) => typeof one === 'string')
  expect(names.length).toBeGreaterThan(80)
  expect(names.filter((name) => !isKnown(name))).toEqual([])
})

/** The output of the tool. */
function convert(text: string): string {
  let out = ''
  chartValues('stack.yaml', {
    readFile: () => Buffer.from(text),
    print: (line) => (out += `${line}\n`),
    write: (more) => (out += more),
  })
  return out
}
const converted = (text: string) => parse(convert(text), { version: '1.1' })

it.each([
  ['prometheus: {prometheusSpec: {enableAdminAPI: no, enableOTLPReceiver: "false"}}', {}],
  ['prometheus: {prometheusSpec: {externalLabels: {a: "no", b: "y", c: "010", d: "1_0", e: "1:30", f: "~"}}}', { server: { global: { external_labels: { a: 'no', b: 'y', c: '010', d: '1_0', e: '1:30', f: '~' } } } }],
  ['prometheus: {prometheusSpec: {volumes: [{secret: {defaultMode: 0440}}]}}', { server: { extraVolumes: [{ secret: { defaultMode: 288 } }] } }],
  ['nodeExporter: {enabled: Off}\nkubeScheduler: {enabled: ture}', { 'prometheus-node-exporter': { enabled: false }, kubeScheduler: { enabled: true } }],
  ['commonLabels: {a: b}\ncommonLabels: {c: d}', { commonLabels: { c: 'd' } }],
  ['%YAML 1.1\n---\ncommonLabels: {a: b}\n---\n', { commonLabels: { a: 'b' } }],
  ['commonLabels: {a: b}\n--- # more\ncommonLabels: {c: d}', { commonLabels: { a: 'b', c: 'd' } }],
  ['commonLabels:\r  a: b\r', { commonLabels: { a: 'b' } }],
  ['\ufeffcommonLabels:\r\n  a: b\r\n', { commonLabels: { a: 'b' } }],
  ['# nothing', {}],
  ['kube-prometheus-stack: {commonLabels: {a: b}}', { commonLabels: { a: 'b' } }],
])('reads and writes YAML as Helm does: %j', (text, values) => expect(converted(text)).toEqual(values)) // prettier-ignore

it.each([
  ['a: b\n---\ngrafana:\n\tenabled: false', /^stack.yaml:4:1: .*tab/i],
  ['- a', /^stack.yaml:1: values must be a map/],
])('names the place of a mistake: %j', (text, message) => expect(() => convert(text)).toThrow(message))

const ofSpec = (prometheusSpec: object) => convertStack({ prometheus: { prometheusSpec } })

it.each([
  [{ additionalArgs: [{ name: 'web.enable-admin-api', value: '' }, { name: 'storage.tsdb.no-lockfile', value: 'false' }] }, { server: { extraArgs: { 'web.enable-admin-api': true, 'storage.tsdb.no-lockfile': false } } }],
  [{ additionalScrapeConfigs: '- job_name: a\n  honor_labels: yes' }, { extraScrapeConfigs: [{ job_name: 'a', honor_labels: true }] }],
  [{ externalUrl: 'https://a/p' }, { server: { baseURL: 'https://a/p', extraArgs: { 'web.route-prefix': '/' } } }],
  [{ externalUrl: 'https://a/p/', routePrefix: '/p' }, { server: { baseURL: 'https://a/p/' } }],
  [{ configMaps: ['a.b'] }, { server: { extraVolumes: [{ name: 'configmap-a-b', configMap: { name: 'a.b' } }], extraVolumeMounts: [{ name: 'configmap-a-b', mountPath: '/etc/prometheus/configmaps/a.b', readOnly: true }] } }],
])('%j', (spec, values) => expect(ofSpec(spec)).toEqual({ values, lost: [] })) // prettier-ignore

it.each([
  [{ additionalArgs: [{ name: 'no-such-flag' }] }, 'no-such-flag'],
  [{ containers: [{ name: 'prometheus', startupProbe: { failureThreshold: 9 } }] }, 'container of the operator'],
  [{ externalUrl: 'https://{{ .Values.host }}' }, 'template of Helm'],
  [{ secrets: 'one' }, 'another type'],
])('leaves out what would not start: %j', (spec, why) =>
  expect(ofSpec(spec)).toEqual({ values: {}, lost: [{ path: expect.any(String), why: expect.stringContaining(why) }] }),
)

it('takes rules from a list, too', () => {
  const rules = [
    { name: 'a', additionalLabels: { b: 'c' }, groups: [{ name: 'g', partial_response_strategy: 'warn' }] },
  ]
  for (const key of ['additionalPrometheusRules', 'additionalPrometheusRulesMap'])
    expect(convertStack({ [key]: rules }).values).toEqual({ ruleFiles: { '0-a': { groups: [{ name: 'g' }] } } })
})

it("an Alertmanager configuration has the stack's defaults, and none of ours", () => {
  const { config } = converted(
    'alertmanager: {config: {route: {group_wait: null, routes: []}, receivers: [{name: "null"}, {name: a}]}}',
  ).alertmanager
  expect(config.route).toEqual({
    receiver: 'null',
    group_by: ['namespace'],
    group_interval: '5m',
    repeat_interval: '12h',
    routes: [],
  })
  expect(config.inhibit_rules).toContainEqual({ target_matchers: ['alertname = InfoInhibitor'] })
  expect(config.inhibit_rules[0].equal).toEqual(['namespace', 'alertname', 'subject'])
  const stringConfig =
    'route: {receiver: a}\nreceivers: [{name: a, slack_configs: [{text: \'{{ "{{" }} .Status }}\'}]}]'
  expect(
    convertStack({ alertmanager: { tplConfig: true, stringConfig, config: { route: { receiver: 'b' } } } }).values
      .alertmanager.config,
  ).toEqual({
    route: { receiver: 'a', group_by: [], routes: [] },
    receivers: [{ name: 'a', slack_configs: [{ text: '{{ .Status }}' }] }],
    inhibit_rules: [],
  })
})

it.skipIf(helmMissing)('the chart renders valid configurations from the result', () => {
  const objects = render(
    convert(`
defaultRules: {create: no}
grafana: {defaultDashboardsEnabled: no}
prometheus:
  prometheusSpec:
    additionalScrapeConfigs: [{job_name: kubernetes-pods, sample_limit: 1000000}, {job_name: node-exporter}, {job_name: kubernetes-nodes}]
alertmanager:
  templateFiles: {a.tmpl: "  indented\\nnot"}
  config:
    route: {routes: [{match: {page: "yes"}, receiver: pager}]}
    receivers: [{name: "null"}, {name: pager}]
`),
  )
  const text = named(objects, 'ConfigMap', 'promhive').data['prometheus.yml']
  expect(
    parseConfig(text, 'p.yml', { readFile: () => new Uint8Array(), glob: () => [], env: () => undefined }).problems,
  ).toEqual([])
  const jobs = Object.fromEntries(parse(text).scrape_configs.map((job) => [job.job_name, job]))
  expect(jobs['kubernetes-pods']).toEqual({ job_name: 'kubernetes-pods', sample_limit: 1_000_000 })
  expect(jobs['chart/kubernetes-pods']).toBeUndefined()
  expect(jobs['chart/node-exporter'].relabel_configs[0]).toEqual({ target_label: 'job', replacement: 'node-exporter' })
  expect(jobs['chart/kubernetes-nodes'].relabel_configs.at(-1)).toEqual({ target_label: 'job', replacement: 'kubelet' })
  const { stringData } = named(objects, 'Secret', 'promhive-alertmanager')
  const { config, problems } = parseAlertmanagerConfig(stringData['alertmanager.yml'], 'a.yml')
  expect(problems).toEqual([])
  expect(config.route).toMatchObject({ receiver: 'null', routes: [{ matchers: [{ name: 'page', value: 'yes' }] }] })
  expect(stringData['a.tmpl']).toBe('  indented\nnot')
})

it('reports the paths of an ingress that it leaves out', () => {
  const { lost } = convertStack({ prometheus: { ingress: { paths: ['/a', '/b'] } } })
  expect(lost).toEqual([{ path: 'prometheus.ingress.paths', why: 'the ingress has one path, so it lacks /b' }])
})
