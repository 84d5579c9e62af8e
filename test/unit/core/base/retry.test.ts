import { expect, it } from 'vitest'
import { doubledWaitMs, retry } from '../../../../src/core/base/back-off.ts'

it.each([
  { failing: 0, outcome: 'done', waits: [] },
  { failing: 2, outcome: 'done', waits: [10, 20] },
  { failing: 3, outcome: 'error 3', waits: [10, 20] },
])('with $failing failures and two retries, the outcome is $outcome', async ({ failing, ...expected }) => {
  const waits: number[] = []
  let attempts = 0
  const outcome = await retry(
    { sleep: async (ms) => void waits.push(ms) },
    () => (++attempts > failing ? Promise.resolve('done') : Promise.reject(new Error(`error ${attempts}`))),
    (_, failures) => (failures < 2 ? doubledWaitMs({ firstMs: 10 }, failures) : null),
  ).catch((thrown: Error) => thrown.message)
  expect({ outcome, waits }).toEqual(expected)
})
