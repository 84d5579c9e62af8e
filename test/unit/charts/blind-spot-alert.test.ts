import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { utf8Bytes } from '../../../src/core/base/bytes.ts'
import { testRules } from '../../../src/cli/tool/test-rules.ts'
import { stableFeatures } from '../../../src/promql/parse/parse.ts'

const names = new Set(['BlindSpot', 'KubeAPIDown', 'KubeletDown', 'KubeSchedulerDown'])
const rules = ['kubernetes', 'promhive']
  .map((file) => readFileSync(new URL(`../../../charts/promhive/rules/${file}.yaml`, import.meta.url), 'utf8'))
  .flatMap((text) => parse(text).groups.flatMap((group) => group.rules))
  .filter(({ alert }) => names.has(alert))

it.each([
  { empty: ['kubernetes-apiservers'], absent: 'apiserver', firing: ['KubeAPIDown'] },
  { empty: ['kubernetes-nodes', 'kubernetes-nodes-cadvisor'], absent: 'kubelet', firing: ['KubeletDown'] },
  { empty: ['kubernetes-nodes-cadvisor'], firing: ['BlindSpot'] },
  { empty: ['billing'], absent: 'apiserver', firing: ['BlindSpot', 'KubeAPIDown'] },
  { empty: ['kube-scheduler'], absent: 'kube-scheduler', firing: ['KubeSchedulerDown'] },
  { empty: ['kube-scheduler'], firing: ['BlindSpot'] },
])('the empty jobs $empty fire $firing if up is absent for $absent', async ({ empty, absent, firing }) => {
  const series = [
    'kube_node_info{job="kube-state-metrics"}',
    ...['apiserver', 'kubelet', 'kube-scheduler']
      .filter((job) => job !== absent)
      .map((job) => `up{job="${job}", metrics_path="/metrics"}`),
    ...empty.map((job) => {
      const coveredBy = job === 'kube-scheduler' ? ', covered_by="KubeSchedulerDown"' : ''
      return `promhive_blind_spot{job="promhive", kind="empty-job", subject='job "${job}"'${coveredBy}}`
    }),
  ]
  const query = {
    expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
    eval_time: '20m',
    exp_samples: firing.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
  }
  const test = {
    rule_files: ['rules.yml'],
    tests: [
      {
        interval: '1m',
        input_series: series.map((one) => ({ series: one, values: '1x20' })),
        promql_expr_test: [query],
      },
    ],
  }
  const errors = []
  const io = {
    print: () => {},
    printError: (line) => errors.push(line),
    readFile: (path) => utf8Bytes(JSON.stringify(path === 'test.yml' ? test : { groups: [{ name: 'g', rules }] })),
    glob: (pattern) => [pattern],
    exists: () => true,
  }
  const options = { run: [], features: stableFeatures, junit: null, nowMs: () => 0, monotonicMs: () => 0 }
  const code = await testRules(['test.yml'], options, io)
  expect(code, errors.join('\n')).toBe(0)
})
