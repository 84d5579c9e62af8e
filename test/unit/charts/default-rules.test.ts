// The rules that the Helm chart brings along, as the rendered manifests have them.
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { utf8Bytes } from '../../../src/core/base/bytes.ts'
import { correctedExpr, withOptionalCluster, withSendDurations } from '../../../scripts/mixins/corrections.ts'
import { testRules } from '../../../src/cli/tool/test-rules.ts'
import { parseConfig } from '../../../src/config/prometheus-config.ts'
import { parseRuleFile } from '../../../src/config/rule-files.ts'
import { metricsIn } from '../../../src/web/dashboards/expression-metrics.ts'
import { stableFeatures } from '../../../src/promql/parse/parse.ts'
import { ruleChecks } from '../../../src/server/prometheus/rule-checks.ts'

type ConfigMap = Readonly<{
  kind: string
  metadata: Readonly<{ name: string }>
  data: Readonly<Record<string, string>>
}>

const manifest = readFileSync(join(import.meta.dirname, '../../../examples/kubernetes/promhive.yaml'), 'utf8')
const objects = parseAllDocuments(manifest).map((one) => one.toJS() as ConfigMap | null)
const configMap = (name: string): ConfigMap['data'] =>
  objects.find((one) => one?.kind === 'ConfigMap' && one.metadata.name === name)!.data
const files = Object.entries(configMap('promhive-rules')).map(([file, text]) =>
  parseRuleFile(text, file, ruleChecks(stableFeatures)),
)
const rules = files.flatMap(({ groups }) => groups.flatMap((group) => group.rules))

it('load', () => {
  expect(files.flatMap(({ problems }) => problems)).toEqual([])
  expect(rules.length).toBeGreaterThan(200)
})

it('ask for jobs that the chart scrapes', () => {
  const { config } = parseConfig(configMap('promhive')['prometheus.yml']!, 'p.yml', {
    readFile: () => new Uint8Array(),
    glob: () => [],
    env: () => undefined,
  })
  const scraped = config!.scrapeJobs.flatMap(({ options }) => [
    options.jobName,
    ...options.relabelRules.flatMap((rule) => (rule.targetLabel === 'job' ? [rule.replacement] : [])),
  ])
  const asked = new Set(rules.flatMap(({ expr }) => [...expr.matchAll(/\bjob="([^"]+)"/g)].map(([, job]) => job!)))
  expect([...asked].toSorted()).toEqual(['apiserver', 'kube-state-metrics', 'kubelet', 'node-exporter', 'promhive'])
  expect(scraped).toEqual(expect.arrayContaining([...asked]))
})

it('ask for metrics that exist', () => {
  const lines = readFileSync(join(import.meta.dirname, 'exposed-metrics.txt'), 'utf8').split('\n')
  const known = new Set([
    ...lines,
    'up',
    'ALERTS',
    ...rules.flatMap((rule) => (rule.kind === 'record' ? [rule.name] : [])),
  ])
  const asked = rules.flatMap(({ expr, name }) => [...metricsIn(expr)].map((metric) => ({ name, metric })))
  expect(asked.filter(({ metric }) => !known.has(metric))).toEqual([])
})

it('tell of remote write that fails for more than one percent of all samples', async () => {
  const test = (failed: string): string => `
rule_files: [prometheus.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'prometheus_remote_storage_samples_total{job="promhive",component="server"}', values: '0+10000x30'}
      - {series: 'prometheus_remote_storage_samples_failed_total{job="promhive",component="server"}', values: '0+${failed}x30'}
    alert_rule_test: [{eval_time: 25m, alertname: PrometheusRemoteStorageFailures, exp_alerts: []}]`
  const outcome = async (failed: string): Promise<readonly [code: number, isFiring: boolean]> => {
    const printed: string[] = []
    const io = {
      print: (line: string) => void printed.push(line),
      printError: (line: string) => void printed.push(line),
      readFile: (path: string) =>
        utf8Bytes(path === 'test.yml' ? test(failed) : configMap('promhive-rules')['default_prometheus.yml']!),
      glob: (pattern: string) => [pattern],
      exists: () => true,
      readStdin: () => Promise.resolve(new Uint8Array()),
    }
    const options = {
      run: [],
      diff: false,
      debug: false,
      ignoreUnknownFields: false,
      features: stableFeatures,
      junit: null,
      nowMs: () => 0,
      monotonicMs: () => 0,
    }
    const code = await testRules(['test.yml'], options, io)
    return [code, printed.join('\n').includes('failed to send 1.0% of the samples')]
  }
  expect(await outcome('100')).toEqual([0, false])
  expect(await outcome('101')).toEqual([1, true])
})

it('come with a dashboard that says how long requests of remote write take', () => {
  const file = join(import.meta.dirname, '../../../charts/promhive/dashboards/prometheus-remote-write.json')
  type Panels = Readonly<{
    panels: readonly Readonly<{ title: string; targets: readonly Readonly<{ expr: string }>[] }>[]
  }>
  const { panels } = JSON.parse(readFileSync(file, 'utf8')) as Panels
  const made = withSendDurations({ panels: panels.slice(0, -2) }) as Panels
  expect(made.panels).toEqual(panels)
  expect(withSendDurations(made)).toBe(made)
  const asked = made.panels.at(-1)!.targets.map(({ expr }) => [...metricsIn(expr.replaceAll('$', ''))].join())
  const metric = 'prometheus_remote_storage_sent_batch_duration_seconds'
  expect(asked).toEqual([`${metric}_bucket`, `${metric}_bucket`, metric, metric])
  for (const { expr } of rules) expect(correctedExpr(expr)).toBe(expr)
})

it('come with dashboards that need no label `cluster`', () => {
  const variables = (allValue) => ({ templating: { list: [{ name: 'cluster', includeAll: true, allValue }] } })
  expect(withOptionalCluster(variables('.+'))).toEqual(variables('.*'))
  for (const file of globSync(join(import.meta.dirname, '../../../charts/promhive/dashboards/*.json'))) {
    const dashboard = JSON.parse(readFileSync(file, 'utf8'))
    expect(dashboard.templating, file).toEqual(withOptionalCluster(dashboard).templating)
  }
})
