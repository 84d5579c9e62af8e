// Numbers and times as people read and type them.
import { expect, it } from 'vitest'
import { countText, durationText, seriesText, shortNumber, tickTexts, timeText } from '../../../../src/web/ui/text.ts'
import { valueText } from '../../../../src/web/ui/pages/query/query-value.ts'
import { ticksWithUnit, loadUnits } from '../../../../src/web/ui/graphs/values.ts'
import { readTime } from '../../../../src/web/ui/time/read-time.ts'

it.each([
  [0, '0'],
  [1234.5678, '1.235k'],
  [0.25, '0.25'],
  [0.0000312, '3.1e-5'],
  [-2.5e9, '-2.5G'],
  [Infinity, '+Inf'],
])('%d is %s', (value, text) => expect(shortNumber(value)).toBe(text))

it('numbers of an axis can be told apart', () => {
  expect(tickTexts([0.14282, 0.14284, 0.14286])).toEqual(['0.14282', '0.14284', '0.14286'])
  expect(tickTexts([1_000_100, 1_000_200])).toEqual(['1.0001M', '1.0002M'])
  expect(tickTexts([0, 50, 100])).toEqual(['0', '50', '100'])
})

it('a label cannot turn those behind it', () => {
  expect(seriesText({ __name__: 'up', a: '\u202egnp.exe', b: 'שלום' })).toBe('up{a="\\u202egnp.exe", b="שלום"}')
})

it('counts and durations', () => {
  expect([999, 1000, 1234567].map(countText)).toEqual(['999', '1,000', '1,234,567'])
  expect([12, 45_000, 3_700_000, 90_000_000].map(durationText)).toEqual(['12 ms', '45 s', '1 h 1 min', '1 d 1 h'])
  expect([9.97, 999.6, 59_999.7].map(durationText)).toEqual(['10 ms', '1 s', '1 min'])
})

it('reads the times it writes', () => {
  const summer = Date.parse('2026-07-01T12:34:56Z')
  expect(readTime(timeText(summer))).toBe(summer)
  expect(readTime(timeText(summer).slice(0, 16))).toBe(summer - 56_000)
  expect(readTime('12:30')).not.toBeNull()
  for (const day of ['', '2026-07-01 ']) expect(timeText(readTime(`${day}9:30`))).toContain(`${day}09:30`)
  for (const text of ['', 'soon', '2026-02-30', '2026-04-31 10:00', '2026-13-01 00:00', '25 h'])
    expect(readTime(text)).toBeNull()
})

it('a range in the table has floats and native histograms in the order of time', () => {
  expect(valueText({ metric: {}, values: [[2, '7']], histograms: [[1, { count: '3', sum: '4' }]] })).toBe(
    'count 3, sum 4 @1  7 @2',
  )
})

it.each([0.2, 10, 3600, 365 * 86_400])(
  'timestamps on an axis that are %s s apart have different labels',
  async (step) => {
    await loadUnits()
    const ticks = [0, 1, 2].map((i) => 1_610_000_040 + i * step)
    expect(new Set(ticksWithUnit(ticks, 'time')).size).toBe(3)
  },
)
