import { Cron } from 'croner'
import { expect, it } from 'vitest'
import { Calendar } from '../../../../../src/alerting/alertmanager/schedules/calendar.ts'
import { scheduleDraft } from '../../../../support/alertmanager/schedules.ts'
import { hourMs } from '../../../../support/alertmanager/shared-state.ts'

const berlin = { timezone: 'Europe/Berlin' }

// prettier-ignore
it.each([
  ['a start in the missing hour', { ...berlin, cron: '30 2 * * *' }, '2027-03-27T00:00Z', ['03-27 01:30', '03-28 01:00', '03-29 00:30']],
  ['a list with the missing hour', { ...berlin, cron: '30 2,14 * * *' }, '2027-03-28T00:00Z', ['03-28 01:00', '03-28 12:30', '03-29 00:30']],
  ['a start in the repeated hour', { ...berlin, cron: '30 2 * * *' }, '2027-10-30T00:00Z', ['10-30 00:30', '10-31 00:30', '11-01 01:30']],
  ['the same, seen from that hour', { ...berlin, cron: '30 2 * * *', durationMs: 60_000 }, '2027-10-31T01:10Z', ['11-01 01:30', '11-02 01:30', '11-03 01:30']],
  ['the last moment of a window', {}, '2027-01-03T03:59:59.999Z', ['01-03 02:00', '01-10 02:00', '01-17 02:00']],
  ['the end of a window', {}, '2027-01-03T04:00Z', ['01-10 02:00', '01-17 02:00', '01-24 02:00']],
  ['a day or a weekday', { cron: '0 2 5 * SUN' }, '2027-01-01T00:00Z', ['01-03 02:00', '01-05 02:00', '01-10 02:00']],
  ['Sundays with an odd date, as in Vixie cron', { cron: '0 2 */2 * SUN' }, '2027-01-01T00:00Z', ['01-03 02:00', '01-17 02:00', '01-31 02:00']],
  ['first Sundays, as in Vixie cron', { cron: '0 2 1-7 * */7' }, '2027-01-01T00:00Z', ['01-03 02:00', '02-07 02:00', '03-07 02:00']],
  ['a first and a last day', { ...berlin, cron: '@daily', firstDay: '2027-03-28', lastDay: '2027-03-29' }, '2027-01-01T00:00Z', ['03-27 23:00', '03-28 22:00']],
  ['a last day in the west', { timezone: 'America/Los_Angeles', cron: '0 23 * * *', lastDay: '2027-01-01' }, '2027-01-01T12:00Z', ['01-02 07:00']],
  ['a day without a midnight', { timezone: 'America/Santiago', cron: '30 23 * * *', firstDay: '2027-09-05', lastDay: '2027-09-05' }, '2027-09-01T00:00Z', ['09-06 02:30']],
])('finds the windows for %s', (_, timing, at, starts) => {
  const calendar = new Calendar(scheduleDraft(timing))
  const windows = calendar.windows(Date.parse(at)).take(3).toArray()
  expect(windows.map(({ startMs }) => new Date(startMs).toISOString().slice(5, 16).replace('T', ' '))).toEqual(starts)
  expect(windows.map(({ startMs }) => calendar.windowAt(startMs))).toEqual(windows)
  expect(calendar.windowAt(windows[0].startMs + 60_000)).toBeNull()
})

const check = (timing) => new Calendar(scheduleDraft(timing)).check(Date.UTC(2027, 9, 1))

it.each([
  [{ cron: '* * * * *' }, 'without a break'],
  [{ cron: '0 * * * *', durationMs: hourMs }, 'without a break'],
  [{ ...berlin, cron: '0 2 * * *', durationMs: 24 * hourMs }, 'without a break'],
  [{ durationMs: 168 * hourMs }, 'without a break'],
  [{ cron: '0 2,3 * * *' }, 'overlap: the duration may be at most 1h'],
  [{ cron: '0 0 30 2 *' }, 'no window in the future'],
  [{ lastDay: '2027-09-30' }, 'no window in the future'],
  [{ lastDay: '2028-02-30' }, 'not a day'],
  [{ cron: '0 2 * *' }, 'use minute, hour, day'],
  [{ cron: '0 0 2 * * SUN' }, 'use minute, hour, day'],
  [{ cron: '2028-01-01T02:00:00' }, 'use minute, hour, day'],
  [{ cron: '0 25 * * *' }, 'Invalid value for hour'],
  [{ cron: '0 2 * * FRI-MON' }, 'write "0 2 * * FRI-SAT,SUN-MON"'],
  [{ cron: '0 22-6 * NOV-JAN *' }, 'write "0 22-23,0-6 * NOV-DEC,JAN *"'],
  [{ cron: '0 2 * March Sunday' }, 'write "0 2 * MAR SUN"'],
  [{ cron: '0/15 2/6 * * *' }, 'write "*/15 2-23/6 * * *"'],
  [{ timezone: 'Berlin' }, 'unknown time zone "Berlin": use Europe/Berlin'],
  [{ timezone: 'europe/berlin' }, 'use Europe/Berlin'],
  [{ timezone: 'Europe/berlin' }, 'use Europe/Berlin'],
  [{ timezone: 'BST' }, 'use Europe/London or Asia/Dhaka'],
  [{ timezone: 'JST' }, 'use Asia/Tokyo'],
])('refuses %j', (timing, why) => expect(() => check(timing)).toThrow(why))

it('accepts whole days in a row, if a break follows', () => {
  expect(() => check({ ...berlin, cron: '0 0 * * SAT,SUN', durationMs: 24 * hourMs })).not.toThrow()
})

it.each([
  ['0 * * * MON-FRI', hourMs, 48 * hourMs],
  ['* 2-3 * * *', 60_000, 22 * hourMs],
  ['0 0 1 * *', 24 * hourMs, 30 * 24 * hourMs],
])('accepts %s on every day of the week', (cron, durationMs, breakMs) => {
  const calendar = new Calendar(scheduleDraft({ cron, durationMs }))
  for (let day = 1; day <= 7; day++) expect(() => calendar.check(Date.UTC(2027, 0, day, 15))).not.toThrow()
  expect(calendar.longestBreakMs()).toBe(breakMs)
})

it.each([
  ['0 2 1-7 * SUN', expect.stringContaining('SUN#1 as the weekday')],
  ['0 2 15-21 * TUE', expect.stringContaining('TUE#3 as the weekday')],
  ['0 2 * * SUN#1', null],
  ['@weekly', null],
])('warns of a day together with a weekday: %s', (cron, warning) => {
  expect(new Calendar(scheduleDraft({ cron })).cron.warning()).toEqual(warning)
})

// Release 0.9 lets the library apply the time zone, and peers must agree on the windows
it.each([
  ['Europe/Berlin', '2027-03-28T01:00Z'],
  ['Europe/Berlin', '2027-10-31T01:00Z'],
  ['Australia/Lord_Howe', '2027-04-03T15:00Z'],
  ['Australia/Lord_Howe', '2027-10-02T15:30Z'],
  ['America/Santiago', '2027-04-04T03:00Z'],
  ['America/Santiago', '2027-09-05T04:00Z'],
])('has the starts of the cron library in %s around %s', (timezone, change) => {
  for (const cron of ['15,45 0-3,23 * * *', '*/20 * * * *', '10 */2 * * *', '* 2 * * *', '@hourly', '@daily']) {
    const theirs = new Cron(cron, { mode: '5-part', fixedTimeRule: 'no-wildcard', timezone })
    const calendar = new Calendar(scheduleDraft({ cron, timezone, durationMs: 1 }))
    for (let minutes = -130; minutes <= 130; minutes += 10) {
      const atMs = Date.parse(change) + minutes * 60_000
      const [window] = calendar.windows(atMs + 1)
      expect([cron, minutes, window.startMs]).toEqual([cron, minutes, theirs.nextRun(new Date(atMs)).getTime()])
    }
  }
})
