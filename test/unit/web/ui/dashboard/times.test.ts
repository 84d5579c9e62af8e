// Times and steps of a dashboard.
import { expect, it, onTestFinished, vi } from 'vitest'
import { stepsOf } from '../../../../../src/web/ui/dashboard/steps.ts'
import { durationMs, durationOf, timeOf } from '../../../../../src/web/ui/time/times.ts'
import { timeOfPanel } from '../../../../../src/web/ui/dashboard/queries.ts'

const now = Date.UTC(2026, 11, 24, 8, 30, 15)

it.each([
  ['now', 'start', '2026-12-24T08:30:15.000Z'],
  ['now-6h', 'start', '2026-12-24T02:30:15.000Z'],
  ['now-1d/h', 'start', '2026-12-23T08:00:00.000Z'],
  ['now/m', 'end', '2026-12-24T08:30:59.999Z'],
  ['now-1M', 'start', '2026-11-24T08:30:15.000Z'],
  ['1700000000000', 'start', '2023-11-14T22:13:20.000Z'],
  ['2026-12-01T00:00:00Z', 'start', '2026-12-01T00:00:00.000Z'],
  ['2026-12-01 10:30', 'start', '2026-12-01T10:30:00.000Z'],
  ['now-6x', 'start', null],
  ['yesterday', 'start', null],
])('%s as the %s is %s', (text, edge, expected) => {
  const ms = timeOf(text, now, edge)
  expect(ms === null ? null : new Date(ms).toISOString()).toBe(expected)
})

it.each([
  ['Asia/Tokyo', 'now/d', 'start', '2026-12-23T15:00:00.000Z'],
  ['utc', 'now/d', 'end', '2026-12-24T23:59:59.999Z'],
  ['Asia/Kolkata', 'now/h', 'start', '2026-12-24T08:30:00.000Z'],
  // this day has 25 hours
  ['Europe/Berlin', 'now-60d/d', 'start', '2026-10-24T22:00:00.000Z'],
  ['Europe/Berlin', 'now-60d/d', 'end', '2026-10-25T22:59:59.999Z'],
  ['America/New_York', 'now/y', 'end', '2027-01-01T04:59:59.999Z'],
])('with timezone=%s in the URL, %s as the %s is %s', (zone, text, edge, expected) => {
  vi.stubGlobal('location', { search: `?timezone=${zone}` })
  onTestFinished(() => void vi.unstubAllGlobals())
  expect(new Date(timeOf(text, now, edge)).toISOString()).toBe(expected)
})

it.each([
  ['1h30m', 5_400_000, '1h30m'],
  ['>10s', 10_000, '10s'],
  ['90s', 90_000, '1m30s'],
  ['15', 15_000, '15s'],
  ['soon', null, ''],
])('%s lasts %s ms', (text, ms, printed) => {
  expect(durationMs(text)).toBe(ms)
  if (ms !== null) expect(durationOf(ms)).toBe(printed)
})

const plain = { rangeMs: 3_600_000, points: 800, panelInterval: '', queryInterval: '', factor: 1, scrapeMs: 15_000 }
it.each([
  ['the scrape interval', {}, { stepMs: 15_000, interval: '15s', rateMs: 60_000 }],
  ['a slow scrape', { scrapeMs: 60_000 }, { stepMs: 60_000, interval: '1m', rateMs: 240_000 }],
  ['a week', { rangeMs: 604_800_000 }, { stepMs: 900_000, interval: '15m', rateMs: 915_000 }],
  ['the factor of a query', { factor: 2 }, { stepMs: 30_000, interval: '30s', rateMs: 60_000 }],
  ['an interval of the query', { queryInterval: '2m' }, { stepMs: 120_000, interval: '2m', rateMs: 480_000 }],
  [
    'no more points than the server gives',
    { rangeMs: 86_400_000 * 30, points: 1_000_000, scrapeMs: 1_000 },
    { stepMs: 300_000, interval: '5m' },
  ],
])('steps follow %s', (_, given, expected) => {
  expect(stepsOf({ ...plain, ...given })).toMatchObject(expected)
})

it('a panel has a time of its own only while the page shows the present', () => {
  const page = { startMs: now - 3_600_000, endMs: now, isRelative: true }
  expect(timeOfPanel({ timeFrom: '2h', timeShift: '1h' }, page, {})).toMatchObject({
    startMs: now - 3 * 3_600_000,
    endMs: now - 3_600_000,
  })
  expect(timeOfPanel({ timeFrom: '2h', timeShift: '' }, { ...page, isRelative: false }, {}).startMs).toBe(page.startMs)
})

it.each([
  ['2026-03-31', 'now-1M', '2026-02-28'],
  ['2028-02-29', 'now-1y', '2027-02-28'],
  ['2026-01-31', 'now+2M', '2026-03-31'],
])('on %s, %s stays within its month', (today, text, expected) => {
  expect(new Date(timeOf(text, Date.parse(`${today}T12:00Z`), 'start')).toISOString().slice(0, 10)).toBe(expected)
})

it.each([1, 2, 7, 30, 365])('%i days have no more points than the server allows', (days) => {
  const rangeMs = days * 86_400_000
  const { stepMs } = stepsOf({
    rangeMs,
    points: 50_000,
    panelInterval: '',
    queryInterval: '',
    factor: 1,
    scrapeMs: 15_000,
  })
  expect(rangeMs / stepMs).toBeLessThanOrEqual(11_000)
})
