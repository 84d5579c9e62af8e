import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { testRules } from '../../../src/cli/tool/test-rules.ts'
import { parseExpr, stableFeatures } from '../../../src/promql/parse/parse.ts'
import { isSureWhereSeen } from '../../../src/alerting/rules/partial-data.ts'

it('the alerts of a hive fire as hive-rules.test.yml expects', { timeout: 60_000 }, async () => {
  const errors = []
  const io = {
    print: () => {},
    printError: (line) => errors.push(line),
    readFile: (path) => readFileSync(path),
    glob: (pattern) => [pattern],
    exists: existsSync,
  }
  const options = { run: [], features: stableFeatures, junit: null, nowMs: () => 0, monotonicMs: () => 0 }
  const code = await testRules([join(import.meta.dirname, 'hive-rules.test.yml')], options, io)
  expect(code, errors.join('\n')).toBe(0)
})

it.each(['examples/hive-rules.yml', 'charts/promhive/rules/promhive.yaml'])(
  'no alert on the hive in %s waits for unavailable shards',
  (file) => {
    const [{ rules }] = parse(readFileSync(join(import.meta.dirname, '../../..', file), 'utf8')).groups
    const waiting = rules.filter(
      ({ expr }) => expr.includes('promhive_cluster_') && !isSureWhereSeen(parseExpr(expr, stableFeatures).expr),
    )
    expect(waiting.map(({ alert }) => alert)).toEqual([])
  },
)
