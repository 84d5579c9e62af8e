import { expect, it } from 'vitest'
import { resolvePeriod } from '../../../../src/analysis/availability/period.ts'

const nowMs = Date.parse('2027-01-09T23:30:00Z')
const timezone = 'Europe/Berlin'
const iso = (ms: number) => new Date(ms).toISOString().slice(0, 16)

// prettier-ignore
it.each([
  [{ month: '2026-10', timezone }, '2026-09-30T22:00', '2026-10-31T23:00', 31, false],
  [{ month: '2027-01' }, '2027-01-01T00:00', '2027-01-09T23:30', 9, true],
  [{ days: 2, timezone }, '2027-01-08T23:00', '2027-01-09T23:30', 2, false],
  [{}, '2026-12-11T00:00', '2027-01-09T23:30', 30, false],
  [{ since: '2026-12-24', until: '2026-12-24' }, '2026-12-24T00:00', '2026-12-25T00:00', 1, false],
  [{ until: '2026-12-30' }, '2026-12-01T00:00', '2026-12-31T00:00', 30, false],
  [{ since: '2026-12-24T18:00:00+01:00', until: '1798200000' }, '2026-12-24T17:00', '2026-12-25T12:00', 2, false],
  // Midnight is skipped on that day
  [{ since: '2025-09-07', until: '2025-09-07', timezone: 'America/Santiago' }, '2025-09-07T04:00', '2025-09-08T03:00', 1, false],
])('resolves %o', (request, ...expected) => {
  const { period, days } = resolvePeriod(request, nowMs)
  expect([iso(period.startMs), iso(period.endMs), days.length, period.isUnfinished]).toEqual(expected)
})

it.each([
  [{ month: '2027-02', timezone }, 'the month 2027-02 is in the future: today is 2027-01-10 in Europe/Berlin'],
  [{ month: '2026-13' }, '"2026-13" is not a month: give its year and number, such as 2026-12'],
  [{ month: '2026-12', since: '2026-12-02' }, 'give only one period'],
  [{ since: '2026-02-30' }, '"since" must be a date such as 2026-12-24'],
  [{ since: '20261224' }, '"since" must be a date such as 2026-12-24'],
  [{ since: '2026-12-24', until: '2026-12-01' }, 'the period must begin before it ends'],
  [{ since: '1999-01-01' }, 'may have at most 3660 days'],
  [{ days: NaN }, 'a whole number from 1 to 3660'],
  [{ timezone: 'CEST' }, 'unknown time zone "CEST": use Europe/Berlin'],
])('refuses %o', (request, message) => {
  expect(() => resolvePeriod(request, nowMs)).toThrow(message)
})
