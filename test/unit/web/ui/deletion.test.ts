// What the form for deleting samples sends, and what it asks before.
import { expect, it } from 'vitest'
import { deletionOf } from '../../../../src/web/ui/pages/storage/deletion.ts'

const from = '2026-12-24 15:00'
const until = '2026-12-24 16:00'
const seconds = (text) => String(new Date(text.replace(' ', 'T')).getTime() / 1000)

it.each([
  ['', '', {}, 'all samples'],
  [from, '', { start: seconds(from) }, `samples from ${from}:00`],
  ['', until, { end: seconds(until) }, `samples until ${until}:00`],
  [from, until, { start: seconds(from), end: seconds(until) }, `samples from ${from}:00 until ${until}:00`],
])('from "%s" until "%s"', (start, end, times, what) => {
  expect(deletionOf(' up ', start, end)).toEqual({ parameters: { 'match[]': 'up', ...times }, what })
})

it.each([
  ['soon', '', '“soon” is not a time such as'],
  ['', 'soon', '“soon” is not a time such as'],
  [until, from, 'The end is before the beginning.'],
])('refuses from "%s" until "%s"', (start, end, problem) => {
  expect(deletionOf('up', start, end)).toEqual({ problem: expect.stringContaining(problem) })
})
