// Objectives for requests in rule files, and the arithmetic of budgets.
import { describe, expect, it } from 'vitest'
import { parseObjectivePercent, printBudget, remainingBudget } from '../../../protocols/http/availability/objectives.ts'
import { groupsText } from '../../../src/config/built-in-rules/rule-file.ts'
import { loadRuleFiles, parseRuleFile } from '../../../src/config/rule-files.ts'
import { allFeatures } from '../../../src/promql/parse/parse.ts'
import { ruleChecks } from '../../../src/server/prometheus/rule-checks.ts'

const checks = ruleChecks(allFeatures)
const checkout = { name: 'checkout', objective: 99.9, failed: 'requests_total{code=~"5.."}', total: 'requests_total' }
const fileWith = (...objectives: object[]): string =>
  JSON.stringify({ groups: [{ name: 'shop', labels: { team: 'shop' }, objectives }] })

describe('a percentage', () => {
  it.each(['99.9', '99,9', '99.9%', ' 99,90 % '])('is read from %j', (text) => {
    expect(parseObjectivePercent(text).value).toBe(99.9)
  })

  it.each([
    ['100', 'allows no failure'],
    ['1', 'allows no failure'],
    ['0.999', 'Give 99.9'],
    [',9995', 'Give 99.95'],
    ['999', 'below 100'],
    ['0.1', 'at least 50'],
    ['three nines', 'such as 99.9'],
    ['99.9999', 'at most 3 decimals'],
  ])('is refused as %j', (text, problem) => {
    expect(parseObjectivePercent(text).problem).toContain(problem)
  })
})

it.each([
  [99.9, 1_000_000, 0, '100 % left'],
  [99.9, 1e12, 1, '99.9 % left'],
  [99.9, 9_995, 5, '50 % left'],
  [99.9, 999, 1, '0 % left'],
  [99.999, 99_999, 1, '0 % left'],
  [99.9, 998_999, 1_000, 'overspent by 0.1 %'],
  [99, 97, 3, 'overspent by 200 %'],
  [99.9, 0, 0, 'no data'],
])('the budget for %d %% with %d good and %d bad is %s', (percent, good, bad, text) => {
  expect(printBudget(remainingBudget(percent, { good, bad }, 1))).toBe(text)
})

it('gives a young objective the budget of all 30 days', () => {
  // 21.6 of 43.2 minutes, on the first day
  expect(printBudget(remainingBudget(99.9, { good: 1440 - 21.6, bad: 21.6 }, 1 / 30))).toBe('50 % left')
})

describe('an objective in a rule file', () => {
  it.each([
    checkout,
    { ...checkout, failed: 'rate(a_count[{{.window}}]) - on (job) rate(a_bucket{le="1"}[{{ .window }}]) # slow' },
  ])('becomes rules that are valid when they are printed', (objective) => {
    const { groups, problems } = parseRuleFile(fileWith(objective), 'shop.yml', checks)
    expect(problems).toEqual([])
    const printed = parseRuleFile(groupsText(groups), 'printed.yml', checks)
    expect(printed.problems).toEqual([])
    expect(printed.groups[0].rules.map(({ name }) => name)).toEqual([
      'promhive_objective_ratio',
      'promhive_objective_total_rate',
      'promhive_objective_failed_rate',
      'promhive_objective_total_remainder',
      'promhive_objective_failed_remainder',
      'ErrorBudgetBurnsFast',
      'ErrorBudgetBurnsSlowly',
    ])
    expect(printed.groups[0].rules[5].labels).toEqual(['objective', 'checkout', 'severity', 'critical', 'team', 'shop'])
  })

  it.each([
    [{ objective: 0.999 }, 'objective "checkout": "objective" is a percentage'],
    [{ objective: undefined }, '"objective" must be a percentage'],
    [{ name: 'a"b' }, '"name" must be'],
    [{ total: '' }, '"total" must be a counter'],
    [{ total: 'sum(rate(requests_total[5m]))' }, 'or a rate with the range [{{.window}}]'],
    [{ failed: 'requests_total{code=}' }, '1:21: parse error'],
    [{ failed: checkout.total }, 'every request would count as failed'],
    [{ labels: { severity: 'page' } }, 'set the label severity themselves'],
    [{ labels: { team: '{{ $value }}' } }, 'cannot be a template'],
    [{ disabled: ['Slow'] }, 'its alerts are ErrorBudgetBurnsFast and'],
    [{ window: '7d' }, 'window'],
  ])('is refused with %j', (change, message) => {
    const { problems } = parseRuleFile(fileWith({ ...checkout, ...change }), 'shop.yml', checks)
    expect(problems.map((problem) => problem.message)).toEqual([expect.stringContaining(message)])
  })

  it('records its figures without the alerts that are turned off', () => {
    const objective = { ...checkout, disabled: ['ErrorBudgetBurnsSlowly'], labels: { check: 'a "quoted" name' } }
    const { groups } = parseRuleFile(fileWith(objective), 'shop.yml', checks)
    expect(groups[0].rules.map(({ kind }) => kind)).toEqual([...Array(5).fill('record'), 'alert'])
    expect(groups[0].rules[5].name).toBe('ErrorBudgetBurnsFast')
    expect(parseRuleFile(groupsText(groups), 'printed.yml', checks).problems).toEqual([])
  })

  it('cannot have the name of another one', () => {
    expect(parseRuleFile(fileWith(checkout, checkout), 'shop.yml', checks).problems).toHaveLength(1)
    const files = { glob: (path: string) => [path], readFile: () => Buffer.from(fileWith(checkout)) }
    expect(loadRuleFiles(['/a.yml', '/b.yml'], { ...files, ...checks }).problems).toMatchObject([
      { file: '/b.yml', message: 'the objective "checkout" is already in the group "shop" of /a.yml' },
    ])
  })
})
