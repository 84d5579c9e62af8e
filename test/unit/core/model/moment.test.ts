import { expect, it } from 'vitest'
import { isZeroMoment, momentOf, parseMoment, printMoment, zeroMoment } from '../../../../src/core/model/moment.ts'

it.each([
  ['2026-01-02T03:04:05Z', '2026-01-02T03:04:05Z'],
  ['2026-01-02T03:04:05.810Z', '2026-01-02T03:04:05.81Z'],
  ['2026-01-02T03:04:05.123456789+05:30', '2026-01-02T03:04:05.123456789+05:30'],
  ['2026-01-01T00:00:00.000000001-08:00', '2026-01-01T00:00:00.000000001-08:00'],
  ['0001-01-01T00:00:00Z', '0001-01-01T00:00:00Z'],
  ['2024-02-29t03:04:05.1234567899z', '2024-02-29T03:04:05.123456789Z'],
])('%s keeps its zone and digits', (text, printed) => {
  const moment = parseMoment(text)!
  expect(printMoment(moment)).toBe(printed)
  expect(moment.ms).toBe(Date.parse(text.replace(/\.(\d{3})\d+/, '.$1')))
})

it.each([
  '',
  'now',
  '2026-02-30T00:00:00Z',
  '2026-13-01T00:00:00Z',
  '2026-01-00T00:00:00Z',
  '2026-01-01T24:00:00Z',
  '2026-01-01T00:00:00',
])('%j is no time', (text) => expect(parseMoment(text)).toBeNull())

it('never is the first moment of year 1', () => {
  expect(isZeroMoment(parseMoment('0001-01-01T00:00:00Z')!)).toBe(true)
  expect(isZeroMoment(momentOf(0))).toBe(false)
  expect(printMoment(zeroMoment)).toBe('0001-01-01T00:00:00Z')
})
