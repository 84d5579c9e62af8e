// The series with which a check reports its objective and its downtime.
import { expect, it } from 'vitest'
import { responseOfCheck } from '../../../src/ingest/scrape/check-scrape.ts'

const ratio = 'promhive_check_objective_ratio 0.999'

it.each([
  ['99.9', 'up', false, [ratio]],
  ['99.9', 'down', false, [ratio, 'promhive_check_downtime_seconds 30']],
  ['99.9', 'down', true, ['promhive_check_maintenance 1', ratio]],
  ['', 'up', true, ['promhive_check_maintenance 1']],
  ['99.9', 'error', false, [ratio]],
  ['', 'down', false, []],
])('the objective %j of a check that is %s, in maintenance: %s', (objective, state, isInMaintenance, expected) => {
  const target = {
    url: 'tcp://db1:5432',
    labels: [],
    allLabels: ['__promhive_objective__', objective],
    intervalMs: 30_000,
  }
  const result = { state, cause: 'timeout', detail: '', metrics: [] }
  const { body } = responseOfCheck(target, result, { isInMaintenance: () => isInMaintenance })
  expect(
    Buffer.from(body)
      .toString()
      .match(/^promhive_check_(objective|downtime|maintenance).*/gm) ?? [],
  ).toEqual(expected)
})
