import { expect, it } from 'vitest'
import { muteEnds } from '../../../../src/alerting/alertmanager/muting/mute-ends.ts'
import {
  isInside,
  isLocation,
  TimeIntervals,
  type TimeInterval,
} from '../../../../src/alerting/alertmanager/muting/time-intervals.ts'

const always: TimeInterval = { times: null, weekdays: null, daysOfMonth: null, months: null, years: null, location: '' }

it.each<readonly [Partial<TimeInterval>, string, boolean]>([
  { name: 'an empty interval always holds', interval: {}, time: '2026-07-01T00:00:00Z', inside: true },
  {
    name: 'times include their start',
    interval: { times: [{ startMinute: 540, endMinute: 1020 }] },
    time: '2026-07-01T09:00:00Z',
    inside: true,
  },
  {
    name: 'times exclude their end',
    interval: { times: [{ startMinute: 540, endMinute: 1020 }] },
    time: '2026-07-01T17:00:00Z',
    inside: false,
  },
  { name: 'an empty list never holds', interval: { times: [] }, time: '2026-07-01T09:00:00Z', inside: false },
  {
    name: 'weekdays include the last day',
    interval: { weekdays: [{ begin: 1, end: 5 }] },
    time: '2026-07-03T23:59:59Z',
    inside: true,
  },
  {
    name: 'weekdays end at midnight',
    interval: { weekdays: [{ begin: 1, end: 5 }] },
    time: '2026-07-04T00:00:00Z',
    inside: false,
  },
  // friday:monday
  {
    name: 'weekdays wrap around the week',
    interval: { weekdays: [{ begin: 5, end: 1 }] },
    time: '2026-07-05T00:00:00Z',
    inside: true,
  },
  {
    name: 'wrapped weekdays include the last day',
    interval: { weekdays: [{ begin: 5, end: 1 }] },
    time: '2026-07-06T23:59:00Z',
    inside: true,
  },
  {
    name: 'wrapped weekdays end at midnight',
    interval: { weekdays: [{ begin: 5, end: 1 }] },
    time: '2026-07-07T00:00:00Z',
    inside: false,
  },
  {
    name: 'negative days count from the end',
    interval: { daysOfMonth: [{ begin: -3, end: -1 }] },
    time: '2024-02-27T00:00:00Z',
    inside: true,
  },
  {
    name: 'negative days follow a leap year',
    interval: { daysOfMonth: [{ begin: -3, end: -1 }] },
    time: '2024-02-26T00:00:00Z',
    inside: false,
  },
  {
    name: 'days beyond the month never hold',
    interval: { daysOfMonth: [{ begin: 30, end: 31 }] },
    time: '2025-02-28T00:00:00Z',
    inside: false,
  },
  {
    name: 'days are cut to the month',
    interval: { daysOfMonth: [{ begin: 25, end: 31 }] },
    time: '2025-02-28T00:00:00Z',
    inside: true,
  },
  {
    name: 'month and year both match',
    interval: { months: [{ begin: 6, end: 8 }], years: [{ begin: 2025, end: 2026 }] },
    time: '2026-08-31T00:00:00Z',
    inside: true,
  },
  {
    name: 'a month in another year does not match',
    interval: { months: [{ begin: 6, end: 8 }], years: [{ begin: 2025, end: 2026 }] },
    time: '2027-08-31T00:00:00Z',
    inside: false,
  },
  // summer time: 09:00 in Berlin is 07:00 UTC in July and 08:00 in January
  {
    name: 'a location has summer time',
    interval: { times: [{ startMinute: 540, endMinute: 541 }], location: 'Europe/Berlin' },
    time: '2026-07-01T07:00:30Z',
    inside: true,
  },
  {
    name: 'a location has winter time',
    interval: { times: [{ startMinute: 540, endMinute: 541 }], location: 'Europe/Berlin' },
    time: '2026-01-01T08:00:30Z',
    inside: true,
  },
  {
    name: 'a location decides the weekday',
    interval: { weekdays: [{ begin: 3, end: 3 }], location: 'Pacific/Auckland' },
    time: '2026-06-30T13:00:00Z',
    inside: true,
  },
  {
    name: 'a location may differ by half an hour',
    interval: { times: [{ startMinute: 0, endMinute: 1 }], location: 'Asia/Kolkata' },
    time: '2026-06-30T18:30:00Z',
    inside: true,
  },
])('$name', ({ interval, time, inside }) => {
  expect(isInside({ ...always, ...interval }, Date.parse(time))).toBe(inside)
})

it('names which of several hold', () => {
  const intervals = new TimeIntervals(
    new Map([
      ['always', [always]],
      ['never', [{ ...always, years: [] }]],
    ]),
  )
  expect(intervals.containing(['never', 'always'], 0)).toEqual(['always'])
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
  { field: 'months', begin: 6, end: 8, from: '2026-06-01', until: '2026-09-01' },
  { field: 'years', begin: 2025, end: 2026, from: '2025-01-01', until: '2027-01-01' },
  { field: 'weekdays', begin: 3, end: 3, from: '2026-07-01', until: '2026-07-02' },
  { field: 'weekdays', begin: 5, end: 1, from: '1969-12-19', until: '1969-12-23' },
  { field: 'daysOfMonth', begin: 2, end: 4, from: '2026-07-02', until: '2026-07-05' },
  { field: 'daysOfMonth', begin: -3, end: -2, from: '2026-07-29', until: '2026-07-31' },
  { field: 'daysOfMonth', begin: -1, end: -1, from: '2026-07-31', until: '2026-08-01' },
])('$field $begin to $end begin on $from and end before $until', ({ field, begin, end, from, until }) => {
  const times = [from, until].flatMap((day) => [Date.parse(day) - 1, Date.parse(day)])
  expect(times.map((atMs) => isInside({ ...always, [field]: [{ begin, end }] }, atMs))).toEqual([
    false,
    true,
    true,
    false,
  ])
})
