import { expect, it } from 'vitest'
import { TimeIntervals } from '../../../../../src/alerting/alertmanager/muting/time-intervals.ts'
import { mutingIntervals } from '../../../../../src/alerting/alertmanager/notifying/group-snapshot.ts'

const hours = (start, end) => [
  {
    times: [{ startMinute: 60 * start, endMinute: 60 * end }],
    weekdays: null,
    daysOfMonth: null,
    months: null,
    years: null,
    location: '',
  },
]

it.each([
  [7, ['work']],
  [10, []],
  [16, ['evening']],
  [18, ['work', 'evening']],
])('in hour %i, a route is muted by %j', (hour, want) => {
  const intervals = new TimeIntervals(new Map(Object.entries({ work: hours(8, 17), evening: hours(16, 24) })))
  expect(
    mutingIntervals({ activeTimeIntervals: ['work'], muteTimeIntervals: ['evening'] }, intervals, hour * 3_600_000),
  ).toEqual(want)
})
