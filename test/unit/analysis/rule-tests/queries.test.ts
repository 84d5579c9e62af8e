import { expect, it } from 'vitest'
import { TestQueries } from '../../../../src/analysis/rule-tests/queries.ts'
import { minuteMs } from '../../../../src/core/base/time/units.ts'
import { vectorSamplesOf } from '../../../../src/promql/engine.ts'
import { stableFeatures } from '../../../../src/promql/parse/parse.ts'
import { MemoryStorage } from '../../../../src/promql/promqltest/storage.ts'

/** The query's values in four minutes. `early` has the minute as its value, and so has `late` from minute 2 on. */
function valuesOf(query: string): number[][] {
  const storage = new MemoryStorage()
  const queries = new TestQueries(storage, { defaultSubqueryStepMs: minuteMs, features: stableFeatures })
  return [0, 1, 2, 3].map((minute) => {
    const timeMs = minute * minuteMs
    for (const name of minute < 2 ? ['early'] : ['early', 'late']) storage.append(['__name__', name], timeMs, minute)
    return vectorSamplesOf(queries.run(query, timeMs, new AbortController().signal)).map(({ value }) => value)
  })
}

it.each([
  ['early', [[0], [1], [2], [3]]],
  ['early == 1', [[], [1], [], []]],
  ['sum_over_time(early[2m:1m])', [[0], [1], [3], [5]]],
  ['late', [[], [], [2], [3]]],
  ['missing or late', [[], [], [2], [3]]],
  ['missing or minute() == 1', [[], [1], [], []]],
  ['absent(missing) and minute() == 3', [[], [], [], [1]]],
  ['vector(scalar(missing)) and minute() == 1', [[], [NaN], [], []]],
])('repeats %s with the result of each time', (query, expected) => {
  expect(valuesOf(query)).toEqual(expected)
})

it('fails in a part of a query whose needed metric is missing', () => {
  const twoSeries = 'early == 1 or label_replace(early == 1, "a", "b", "", "")'
  expect(() => valuesOf(`missing and label_replace(${twoSeries}, "a", "", "", "")`)).toThrow(/same labelset/)
})
