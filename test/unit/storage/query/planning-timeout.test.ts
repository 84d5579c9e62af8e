import { expect, it } from 'vitest'
import { stableFeatures } from '../../../../src/promql/parse/parse.ts'
import { DrivenWorker } from '../../../support/storage/driven-worker.ts'

it.each(['query', 'queryStart'])('%s stops planning at the timeout', (operation) => {
  const worker = new DrivenWorker()
  // The planner would refuse the last operand, if it got there
  const query = `${'m + '.repeat(200)}count_values("\\xff", m)`
  const failureWithin = (timeoutMs) => {
    worker.request(operation, {
      query,
      timeoutMs,
      promql: stableFeatures,
      startMs: 0,
      endMs: 0,
      stepMs: 0,
      lookbackMs: 1,
    })
    return JSON.stringify(worker.response)
  }
  expect(failureWithin(1_000)).toContain('invalid label name')
  expect(failureWithin(0)).toContain('query timed out in query preparation')
})
