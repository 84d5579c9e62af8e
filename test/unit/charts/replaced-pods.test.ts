// After a rollout, the series of a replaced pod may lack their staleness markers.
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { utf8Bytes } from '../../../src/core/base/bytes.ts'
import { testRules } from '../../../src/cli/tool/test-rules.ts'
import { stableFeatures } from '../../../src/promql/parse/parse.ts'

const { groups } = parse(readFileSync(new URL('../../../charts/promhive/rules/promhive.yaml', import.meta.url), 'utf8'))
const rules = groups.flatMap((group) => group.rules)

it.each([
  ['PromhiveShardsShortOfCopies', 'promhive_cluster_shards_short_of_copies', 15],
  ['PromhiveShardsAway', 'promhive_cluster_shards_away', 5],
  ['PromhiveNodeSlow', 'promhive_cluster_slow_node', 5],
  ['PromhiveNatsServerDegraded', 'promhive_cluster_nats_server', 5],
  ['PromhiveNodeCannotScrape', 'promhive_cluster_node_scrapes_failing', 5],
  ['PromhiveNodeIdle', 'promhive_cluster_idle_node', 10],
  ['PromhiveNodeCannotNotify', 'promhive_cluster_missing_receiver', 10],
  ['PromhiveCutOff', 'promhive_cluster_cut_off', 5],
])('%s fires for a lasting report, but not for the last one of a replaced pod', async (name, metric, minutes) => {
  const row = (values: string, firing: number) => ({
    interval: '30s',
    input_series: [{ series: `${metric}{job="promhive", state="handed-over"}`, values }],
    promql_expr_test: [
      {
        expr: 'count(ALERTS{alertstate="firing"}) or vector(0)',
        eval_time: `${minutes}m`,
        exp_samples: [{ labels: '{}', value: firing }],
      },
    ],
  })
  const tests = [row('1x40', 1), row('1 _ _ 1x40', 1), row(`1x${2 * (minutes - 4)}`, 0)]
  const files = {
    'test.yml': { rule_files: ['rules.yml'], evaluation_interval: '30s', tests },
    'rules.yml': { groups: [{ name: 'g', rules: rules.filter(({ alert }) => alert === name) }] },
  }
  const errors = []
  const io = {
    print: () => {},
    printError: (line) => errors.push(line),
    readFile: (path) => utf8Bytes(JSON.stringify(files[path])),
    glob: (pattern) => [pattern],
    exists: () => true,
  }
  const options = { run: [], features: stableFeatures, junit: null, nowMs: () => 0, monotonicMs: () => 0 }
  const code = await testRules(['test.yml'], options, io)
  expect(code, errors.join('\n')).toBe(0)
})
