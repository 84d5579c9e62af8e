import { expect, it } from 'vitest'
import { retentionTimeMs } from '../../../../src/storage/tsdb/compact/retention-time.ts'

const hour = 3_600_000

// prettier-ignore
it.each([
  ['no samples',                               [],                                       500, 500],
  ['samples until now',                        [[0, 500]],                               500, 500],
  ['a night without samples',                  [[0, 484]],                               500, 500],
  ['a start after a long gap',                 [[0, 100]],                               500, 100],
  ['some hours after a long gap',              [[0, 100], [480, 490], [490, 500]],       500, 100],
  ['the same hours in two shards',             [[0, 100], [480, 500], [480, 500]],       500, 100],
  ['a day after a long gap',                   [[0, 100], [476, 490], [490, 500]],       500, 500],
  ['two long gaps with a few hours between',   [[0, 100], [300, 303], [499, 500]],       500, 100],
  ['two long gaps with a day between',         [[0, 100], [300, 330], [499, 500]],       500, 330],
  ['a corrected clock, with samples ahead',    [[0, 100], [9000, 9003]],                 104, 104],
])('the time of retention with %s', (_, ranges, now, expected) => {
  const times = ranges.map(([from, to]) => ({ minTime: from * hour, maxTime: to * hour }))
  expect(retentionTimeMs(times, now * hour) / hour).toBe(expected)
})
