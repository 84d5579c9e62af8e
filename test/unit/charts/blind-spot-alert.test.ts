import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { blindSpotRuleFile } from '../../../src/alerting/blind-spots/alert-rule.ts'
import { utf8Bytes } from '../../../src/core/base/bytes.ts'
import { testRules } from '../../../src/cli/tool/test-rules.ts'
import { stableFeatures } from '../../../src/promql/parse/parse.ts'

const names = new Set(['BlindSpot', 'KubeAPIDown', 'KubeletDown', 'KubeSchedulerDown', 'PromhiveRuleMetricVanished'])
const rules = ['kubernetes', 'promhive']
  .map((file) => readFileSync(new URL(`../../../charts/promhive/rules/${file}.yaml`, import.meta.url), 'utf8'))
  .flatMap((text) => parse(text).groups.flatMap((group) => group.rules))
  .filter(({ alert }) => names.has(alert))

it.each([
  { empty: ['kubernetes-apiservers'], absent: 'apiserver', firing: ['BlindSpot', 'KubeAPIDown'] },
  {
    empty: ['kubernetes-nodes', 'kubernetes-nodes-cadvisor'],
    absent: 'kubelet',
    firing: ['BlindSpot', 'BlindSpot', 'KubeletDown'],
  },
  { empty: ['kubernetes-nodes-cadvisor'], firing: ['BlindSpot'] },
  { empty: ['billing'], absent: 'apiserver', firing: ['BlindSpot', 'KubeAPIDown'] },
  { empty: ['kube-scheduler'], absent: 'kube-scheduler', firing: ['BlindSpot', 'KubeSchedulerDown'] },
  { empty: ['kube-scheduler'], firing: ['BlindSpot'] },
])('the empty jobs $empty fire $firing if up is absent for $absent', async ({ empty, absent, firing }) => {
  const series = [
    'kube_node_info{job="kube-state-metrics"}',
    ...['apiserver', 'kubelet', 'kube-scheduler']
      .filter((job) => job !== absent)
      .map((job) => `up{job="${job}", metrics_path="/metrics"}`),
    ...empty.map((job) => `promhive_blind_spot{job="promhive", kind="empty-job", subject='job "${job}"'}`),
  ]
  await expectFiring(rules, series, firing)
})

describe.each([
  { origin: 'the chart', blindSpot: rules.filter(({ alert }) => alert === 'BlindSpot') },
  { origin: 'init', blindSpot: parse(blindSpotRuleFile).groups[0].rules },
])('the alert of $origin', ({ blindSpot }) => {
  const entry = 'promhive_blind_spot{job="promhive", kind="dead-rule", subject="A"}'
  const vanished = (rule: string) => `promhive_rule_metric_vanished{job="promhive", rule="${rule}"}`
  const both = [...rules.filter(({ alert }) => alert === 'PromhiveRuleMetricVanished'), ...blindSpot]

  it('fires beside the alert for a vanished metric', () =>
    expectFiring(both, [entry, vanished('A')], ['BlindSpot', 'PromhiveRuleMetricVanished']))

  it('fires for an entry that has outlasted that alert', () => expectFiring(both, [entry], ['BlindSpot']))

  it('fires while that alert is about another rule', () =>
    expectFiring(both, [entry, vanished('B')], ['BlindSpot', 'PromhiveRuleMetricVanished']))
})

/** Expects the names of the alerts that fire after the series have been 1 for 20 minutes. */
async function expectFiring(evaluated: readonly object[], series: readonly string[], firing: readonly string[]) {
  const query = {
    expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
    eval_time: '20m',
    exp_samples: [...Map.groupBy(firing, (name) => name)].map(([name, { length }]) => ({
      labels: `{alertname="${name}"}`,
      value: length,
    })),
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
    readFile: (path) =>
      utf8Bytes(JSON.stringify(path === 'test.yml' ? test : { groups: [{ name: 'g', rules: evaluated }] })),
    glob: (pattern) => [pattern],
    exists: () => true,
  }
  const options = { run: [], features: stableFeatures, junit: null, nowMs: () => 0, monotonicMs: () => 0 }
  const code = await testRules(['test.yml'], options, io)
  expect(code, errors.join('\n')).toBe(0)
}
