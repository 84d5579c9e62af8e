// Updates the Kubernetes rules and dashboards in the Helm chart from a checkout of prometheus-operator/kube-prometheus.
// They come from the mixins of Kubernetes, node-exporter, kube-state-metrics, Prometheus and Alertmanager, which all
// have the Apache License 2.0.
//
// Usage: node scripts/mixins/main.ts DIRECTORY
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse, stringify } from 'yaml'
import type { Json } from '../../src/web/dashboards/json.ts'
import { correctedExpr, withOptionalCluster, withSendDurations } from './corrections.ts'

type Rule = Readonly<{ alert?: string; record?: string; expr: string }>
type Group = Readonly<{ name: string; rules: readonly Rule[] }>
type Manifest = Readonly<{ spec: Readonly<{ groups: readonly Group[] }> }>
type ConfigMaps = Readonly<{ items: readonly Readonly<{ data: Readonly<Record<string, string>> }>[] }>

const chart = join(import.meta.dirname, '../../charts/promhive')

/**
 * Files of the chart, by the manifest that they are made from.
 * Rules for the operator and for Grafana are left out, because the chart installs neither.
 */
const ruleFiles = {
  general: 'kubePrometheus',
  kubernetes: 'kubernetesControlPlane',
  'kube-state-metrics': 'kubeStateMetrics',
  'node-exporter': 'nodeExporter',
  alertmanager: 'alertmanager',
  prometheus: 'prometheus',
} as const

/** Dashboards that are left out, because they are for other operating systems or for Grafana itself. */
const otherDashboards = /windows|aix|darwin|grafana-overview/

/**
 * Rewrites kube-prometheus' selectors for Promhive's pods. These are one job, in which the label `component` tells
 * servers and Alertmanagers apart.
 */
const ownJob = (text: string): string =>
  text
    .replaceAll(/job=(\\?")prometheus-k8s\\?",namespace=\\?"monitoring\\?"/g, 'job=$1promhive$1,component=$1server$1')
    .replaceAll(
      'job="alertmanager-main",container="alertmanager",namespace="monitoring"',
      'job="promhive",component="alertmanager"',
    )

function takeMixins(from: string): void {
  const version = execFileSync('git', ['-C', from, 'log', '-1', '--format=%H'], { encoding: 'utf8' }).trim()
  const credit = `kube-prometheus ${version}, whose authors have it under the Apache License 2.0`
  const read = (file: string): string => ownJob(readFileSync(join(from, 'manifests', file), 'utf8'))

  mkdirSync(join(chart, 'rules'), { recursive: true })
  for (const [file, manifest] of Object.entries(ruleFiles)) {
    const { spec } = parse(read(`${manifest}-prometheusRule.yaml`)) as Manifest
    const header = `# Made by scripts/mixins/main.ts from ${credit}.\n# Changed: the selectors of Promhive's own job, and what scripts/mixins/corrections.ts says.\n`
    const groups = spec.groups.map((group) => ({
      ...group,
      rules: group.rules.map((rule) => ({ ...rule, expr: correctedExpr(rule.expr) })),
    }))
    writeFileSync(join(chart, 'rules', `${file}.yaml`), header + stringify({ groups }, { lineWidth: 0 }))
  }

  rmSync(join(chart, 'dashboards'), { recursive: true, force: true })
  mkdirSync(join(chart, 'dashboards'), { recursive: true })
  const { items } = parse(read('grafana-dashboardDefinitions.yaml')) as ConfigMaps
  for (const [file, text] of items.flatMap(({ data }) => Object.entries(data))) {
    if (otherDashboards.test(file)) continue
    const dashboard = withOptionalCluster(JSON.parse(text) as Json)
    const corrected = file === 'prometheus-remote-write.json' ? withSendDurations(dashboard) : dashboard
    writeFileSync(join(chart, 'dashboards', file), JSON.stringify(corrected) + '\n')
  }
  writeFileSync(
    join(chart, 'dashboards/NOTICE'),
    `Made by scripts/mixins/main.ts from ${credit}.\nChanged: the selectors of Promhive's own job, and what scripts/mixins/corrections.ts says.\n`,
  )
}

takeMixins(process.argv[2] ?? '.')
