import { expect, it } from 'vitest'
import { cronOf, cronText, windowText } from '../../../../src/web/ui/pages/silences/recurrence.ts'
import { readStart, silenceTimes, timeFieldsOf } from '../../../../src/web/ui/pages/silences/silence-times.ts'
import { timeText } from '../../../../src/web/ui/text.ts'

const at = (hours: number) => Date.UTC(2026, 0, 10) + hours * 3_600_000
const times = (start: number, end: number) => ({
  startsAt: new Date(at(start)).toISOString(),
  endsAt: new Date(at(end)).toISOString(),
})

it.each([
  ['a new silence', null, {}, times(0, 2)],
  ['a new one for later', null, { start: timeText(at(5)) }, times(5, 7)],
  ['an active one, unchanged', times(-1.0001, 1.0001), {}, times(-1.0001, 1.0001)],
  ['an active one, extended', times(-1, 1), { duration: '4h' }, times(-1, 4)],
  ['a scheduled one, extended', times(72, 74), { duration: '4h' }, times(72, 76)],
  ['a scheduled one, moved', times(72, 74), { start: timeText(at(5)) }, times(5, 7)],
  ['a scheduled one, started now', times(72, 74), { start: '' }, times(0, 2)],
  ['a start in the past', null, { start: timeText(at(-1)) }, { invalidField: 'start' }],
  ['an end beyond the calendar', null, { duration: '999999y' }, { invalidField: 'duration' }],
])('the times of %s', (_, stored, changes, wanted) => expect(silenceTimes(stored, changes, at(0))).toEqual(wanted))

it('shows the length of a scheduled silence, and the rest of an active one', () => {
  expect(timeFieldsOf(times(72, 74), at(0))).toEqual({ start: timeText(at(72)), duration: '2h' })
  expect(timeFieldsOf(times(-5, 24.5), at(0))).toEqual({ start: '', duration: '1d30m' })
})

it.each([
  ['sunday 02:00', '2026-01-11 02:00:00'],
  ['Sat 13:00', '2026-01-10 13:00:00'],
  ['saturday 9:00', '2026-01-17 09:00:00'],
  ['tomorrow 02:00', '2026-01-11 02:00:00'],
  ['sunday 25:00', null],
  ['someday 02:00', null],
])('reads the start %s on a Saturday at noon', (text, wanted) => {
  const ms = readStart(text, new Date(2026, 0, 10, 12).getTime())
  expect(ms && timeText(ms)).toBe(wanted)
})

it('converts between the choices for a schedule and cron', () => {
  const fields = { time: '02:05', days: ['Sun', 'Mon'], cron: ' 0 2 1 * * ' }
  const expressions = ['daily', 'weekly', 'cron'].map((repeat) => cronOf(repeat, fields))
  expect(expressions).toEqual(['5 2 * * *', '5 2 * * MON,SUN', '0 2 1 * *'])
  expect(expressions.map(cronText)).toEqual(['Every day at 02:05', 'Every Mon, Sun at 02:05', null])
  expect([cronOf('weekly', { ...fields, days: [] }), cronText('0 2 * * SUN#1')]).toEqual(['', null])
})

it('shows a window in the time zone of its schedule', () => {
  expect(windowText(times(1, 3), 'Europe/Berlin')).toBe('Sat 2026-01-10 02:00 – 04:00')
  expect(windowText(times(3, 6), 'America/New_York')).toBe('Fri 2026-01-09 22:00 – Sat 01:00')
  expect(windowText(times(1, 3), 'Only/OnTheServer')).toBe('Sat 2026-01-10 01:00 – 03:00 UTC')
})
