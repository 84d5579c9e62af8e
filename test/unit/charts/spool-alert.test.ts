import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { utf8Bytes } from '../../../src/core/base/bytes.ts'
import { testRules } from '../../../src/cli/tool/test-rules.ts'
import { stableFeatures } from '../../../src/promql/parse/parse.ts'

const { groups } = parse(readFileSync(new URL('../../../charts/promhive/rules/promhive.yaml', import.meta.url), 'utf8'))
const rules = groups.flatMap((group) => group.rules).filter(({ alert }) => alert === 'PromhiveSpoolFillingUp')

it.each([
  { name: 'fires with room for 23 hours', room: '1400000000-1000000x20', records: 5, firing: 1 },
  { name: 'is silent with room for 25 hours', room: '1520000000-1000000x20', records: 5, firing: 0 },
  { name: 'fires while the spool is full', room: '0x20', records: 5, firing: 1 },
  { name: 'is silent while nothing is spooled', room: '1400000000-1000000x20', records: 0, firing: 0 },
])('the alert for a filling spool $name', async ({ room, records, firing }) => {
  const test = `
rule_files: [rules.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'promhive_cluster_spool_room_bytes{job="promhive"}', values: '${room}'}
      - {series: 'promhive_cluster_records_kept{job="promhive"}', values: '${records}x20'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"}) or vector(0)', eval_time: 20m, exp_samples: [{labels: '{}', value: ${firing}}]}`
  const errors = []
  const io = {
    print: () => {},
    printError: (line) => errors.push(line),
    readFile: (path) => utf8Bytes(path === 'test.yml' ? test : JSON.stringify({ groups: [{ name: 'g', rules }] })),
    glob: (pattern) => [pattern],
    exists: () => true,
  }
  const options = { run: [], features: stableFeatures, junit: null, nowMs: () => 0, monotonicMs: () => 0 }
  const code = await testRules(['test.yml'], options, io)
  expect(code, errors.join('\n')).toBe(0)
})
