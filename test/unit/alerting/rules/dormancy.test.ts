import { expect, it } from 'vitest'
import { Dormancy } from '../../../../src/alerting/rules/dormancy.ts'

/** The seconds at which a group asks for its metric in its first three minutes. The metric appears after 70 s. */
async function secondsOfQueries(interval: number) {
  const dormancy = new Dormancy('pg_up')
  const seconds = []
  for (let second = 0; second < 180; second += interval)
    await dormancy.check(second * 1000, interval * 1000, async () => {
      seconds.push(second)
      return { labels: second < 70 ? [] : [[]] }
    })
  expect(dormancy.isAbsent).toBe(false)
  return seconds
}

it.each([
  [5, [0, 10, 20, 30, 40, 50, 60, 70]],
  [15, [0, 30, 60, 90]],
  [30, [0, 30, 60, 90]],
  [120, [0, 120]],
])('with an interval of %d s, a dormant group looks for its metric at %j', async (interval, expected) => {
  expect(await secondsOfQueries(interval)).toEqual(expected)
})
