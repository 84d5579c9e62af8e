import { expect, it } from 'vitest'
import { BacktestBudget } from '../../../../src/analysis/backtest/allowance.ts'
import { Coverage } from '../../../../src/analysis/backtest/coverage.ts'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { stableFeatures as features } from '../../../../src/promql/parse/parse.ts'
import { readExpression } from '../../../../src/alerting/rules/expression.ts'

it.each(['instant', 'range'])('warns if the %s query for the samples of a selector fails', async (failing) => {
  const source = async (_, { stepMs }) => {
    if (failing === (stepMs === 0 ? 'instant' : 'range')) throw new Error('timeout')
    return []
  }
  const allowance = new BacktestBudget(1, () => 0, new Cancel())
  const coverage = new Coverage({ groups: [], startMs: 0, endMs: 3_600_000 }, { source, features }, allowance)

  expect(await coverage.check('A', readExpression('up == 0', features).expr, false)).toEqual([
    'A: cannot check whether up has samples: timeout',
  ])
})
