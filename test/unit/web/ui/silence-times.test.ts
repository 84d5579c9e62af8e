import { expect, it } from 'vitest'
import { silenceTimes, timeFieldsOf } from '../../../../src/web/ui/pages/silences/silence-times.ts'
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
  ['a start in the past', null, { start: timeText(at(-1)) }, 'start'],
  ['an end beyond the calendar', null, { duration: '999999y' }, 'duration'],
])('the times of %s', (_, stored, changes, wanted) => expect(silenceTimes(stored, changes, at(0))).toEqual(wanted))

it('shows the length of a scheduled silence, and the rest of an active one', () => {
  expect(timeFieldsOf(times(72, 74), at(0))).toEqual({ start: timeText(at(72)), duration: '2h' })
  expect(timeFieldsOf(times(-5, 24.5), at(0))).toEqual({ start: '', duration: '1d30m' })
})
