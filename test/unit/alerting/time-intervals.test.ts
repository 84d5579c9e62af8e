import { expect, it } from 'vitest'
import { muteEnds } from '../../../src/alerting/muting/mute-ends.ts'
import { isInside, isLocation, TimeIntervals, type TimeInterval } from '../../../src/alerting/muting/time-intervals.ts'

const always: TimeInterval = { times: null, weekdays: null, daysOfMonth: null, months: null, years: null, location: '' }

it.each<readonly [Partial<TimeInterval>, string, boolean]>([
  [{}, '2026-07-01T00:00:00Z', true],
  [{ times: [{ startMinute: 540, endMinute: 1020 }] }, '2026-07-01T09:00:00Z', true],
  [{ times: [{ startMinute: 540, endMinute: 1020 }] }, '2026-07-01T17:00:00Z', false],
  [{ times: [] }, '2026-07-01T09:00:00Z', false],
  [{ weekdays: [{ begin: 1, end: 5 }] }, '2026-07-03T23:59:59Z', true],
  [{ weekdays: [{ begin: 1, end: 5 }] }, '2026-07-04T00:00:00Z', false],
  // friday:monday
  [{ weekdays: [{ begin: 5, end: 1 }] }, '2026-07-05T00:00:00Z', true],
  [{ weekdays: [{ begin: 5, end: 1 }] }, '2026-07-06T23:59:00Z', true],
  [{ weekdays: [{ begin: 5, end: 1 }] }, '2026-07-07T00:00:00Z', false],
  [{ daysOfMonth: [{ begin: -3, end: -1 }] }, '2024-02-27T00:00:00Z', true],
  [{ daysOfMonth: [{ begin: -3, end: -1 }] }, '2024-02-26T00:00:00Z', false],
  [{ daysOfMonth: [{ begin: 30, end: 31 }] }, '2025-02-28T00:00:00Z', false],
  [{ daysOfMonth: [{ begin: 25, end: 31 }] }, '2025-02-28T00:00:00Z', true],
  [{ months: [{ begin: 6, end: 8 }], years: [{ begin: 2025, end: 2026 }] }, '2026-08-31T00:00:00Z', true],
  [{ months: [{ begin: 6, end: 8 }], years: [{ begin: 2025, end: 2026 }] }, '2027-08-31T00:00:00Z', false],
  // summer time: 09:00 in Berlin is 07:00 UTC in July and 08:00 in January
  [{ times: [{ startMinute: 540, endMinute: 541 }], location: 'Europe/Berlin' }, '2026-07-01T07:00:30Z', true],
  [{ times: [{ startMinute: 540, endMinute: 541 }], location: 'Europe/Berlin' }, '2026-01-01T08:00:30Z', true],
  [{ weekdays: [{ begin: 3, end: 3 }], location: 'Pacific/Auckland' }, '2026-06-30T13:00:00Z', true],
  [{ times: [{ startMinute: 0, endMinute: 1 }], location: 'Asia/Kolkata' }, '2026-06-30T18:30:00Z', true],
])('%j at %s: %s', (interval, time, inside) => {
  expect(isInside({ ...always, ...interval }, Date.parse(time))).toBe(inside)
})

it('names which of several hold', () => {
  const intervals = new TimeIntervals(
    new Map([
      ['always', [always]],
      ['never', [{ ...always, years: [] }]],
    ]),
  )
  expect(intervals.holding(['never', 'always'], 0)).toEqual(['always'])
})

it('knows the names of time zones, as Go does', () => {
  expect(['', 'UTC', 'Local', 'America/New_York', 'Mars/Olympus', '+01:00'].map(isLocation)).toEqual([
    true,
    true,
    true,
    true,
    false,
    false,
  ])
})

it('finds the end of a mute, looks at each minute once, and a day ahead at most', () => {
  const minute = 60_000
  let looks = 0
  const ends = (endMs: number) => muteEnds((_, atMs) => (looks++, atMs < endMs))
  const route = {} as Parameters<ReturnType<typeof muteEnds>>[0]
  const soon = ends(5 * minute)
  expect([soon(route, 10, 5 * minute), soon(route, 20, 6 * minute), soon(route, 30, 6 * minute)]).toEqual([
    null,
    5 * minute,
    5 * minute,
  ])
  expect(looks).toBe(5)
  expect(ends(Infinity)(route, 10, 3 * 1440 * minute)).toBe(1440 * minute + 10)
  expect(ends(Infinity)(route, 10, 60 * minute)).toBeNull()
})

it.each([
  ['months', 6, 8, '2026-06-01', '2026-09-01'],
  ['years', 2025, 2026, '2025-01-01', '2027-01-01'],
  ['weekdays', 3, 3, '2026-07-01', '2026-07-02'],
  ['weekdays', 5, 1, '1969-12-19', '1969-12-23'],
  ['daysOfMonth', 2, 4, '2026-07-02', '2026-07-05'],
  ['daysOfMonth', -3, -2, '2026-07-29', '2026-07-31'],
  ['daysOfMonth', -1, -1, '2026-07-31', '2026-08-01'],
])('%s %i to %i begin on %s and end before %s', (field, begin, end, from, until) => {
  const times = [from, until].flatMap((day) => [Date.parse(day) - 1, Date.parse(day)])
  expect(times.map((atMs) => isInside({ ...always, [field]: [{ begin, end }] }, atMs))).toEqual([
    false,
    true,
    true,
    false,
  ])
})
