import { expect, it } from 'vitest'
import { shortWindowWarnings } from '../../../src/config/retention/window-warnings.ts'
import { finishSteps } from '../../../src/core/base/steps.ts'
import { promqlFeatures } from '../../../src/promql/features.ts'
import { rulesOf } from '../../support/storage/retention-rules.ts'

const { rules } = rulesOf({ '{__name__=~"slo:.*"}': '2y', '{job="dev"}': '3d', '': '30d' })
const warningsOf = (expr: string, group = {}) =>
  finishSteps(shortWindowWarnings(rules, [{ rules: [{ name: 'r', expr }], ...group }], promqlFeatures([])))

it.each([
  ['rate(x[3d])', []],
  ['avg_over_time(slo:x[1y])', []],
  ['rate(x[1w])', ['the rule for {job="dev"} keeps 3d, but r may read 1w of its series']],
  ['rate(x{job="prod"}[1w])', []],
  ['x{job="dev"} offset 1y', [expect.stringContaining('{job="dev"}')]],
  ['max_over_time(rate(x{job!="dev"}[1d])[29d:1h] offset 1d)', [expect.stringMatching(/all series .* 31d/)]],
])('%s', (expr, warnings) => expect(warningsOf(expr)).toEqual(warnings))

it("knows that a tenant's rule reads only its series", () => {
  expect(warningsOf('rate(x[1w])', { owner: ['job', 'prod'] })).toEqual([])
})
