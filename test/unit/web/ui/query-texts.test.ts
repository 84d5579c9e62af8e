// The sentences of Explain, and the numbers in a graph's legend.
import { expect, it } from 'vitest'
import { queryParts } from '../../../../src/storage/query/query-parts.ts'
import { stableFeatures } from '../../../../src/promql/parse/parse.ts'
import { parseExpr } from '../../../../src/promql/parse/parse.ts'
import { columnFormat } from '../../../../src/web/ui/graphs/values.ts'
import { describePart } from '../../../../src/web/ui/pages/query/query-descriptions.ts'

it.each([
  ['rate', 'Selects the latest sample of each matching series.'],
  ['max_over_time(a[5m])', 'The maximum of the samples in the range, for each series.'],
  ['sum by (job) (a)', 'The sum of the series, for each value of job.'],
  ['count without (a, b) (c)', 'Counts the series, for each combination of all labels except a, b.'],
  ['a / on (job) b', 'Divides the left side by the right side. Series match if they agree in job.'],
  ['a > bool 1', 'Returns 1 where the left side is above the right side, and otherwise 0.'],
  ['-(a - b)', 'Negates each value.'],
  ['-1 - a', 'Subtracts the right side from the left side.'],
  ['acosh(a)', ''],
])('describes %s', (expr, text) =>
  expect(describePart(queryParts(parseExpr(expr, stableFeatures).expr!).whole)).toBe(text),
)

it.each([
  [[0.00042, 0.005778, 0.16, 0], '0.00042 0.00578 0.16000 0.00000'],
  [[1, 20, 0], '1 20 0'],
  [[1.5, -2, NaN, Infinity], '1.5 -2.0 NaN +Inf'],
  [[900, 3e-9], '900 3.0e-9'],
  [[2500, 1], '2.5k 1'],
])('gives the values %j the same decimals, and shows none as zero that is not', (values, texts) =>
  expect(values.map(columnFormat(values, '')).join(' ')).toBe(texts),
)
