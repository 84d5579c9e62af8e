// Numbers with their units, as panels write them.
import { expect, it } from 'vitest'
import { withUnit } from '../../../../../src/web/ui/dashboard/units.ts'

it.each([
  { value: 0, unit: 'short', decimals: undefined, text: '0' },
  { value: 1234.5, unit: 'short', decimals: undefined, text: '1.23 K' },
  { value: 2_500_000, unit: 'short', decimals: undefined, text: '2.5 Mil' },
  { value: 0.012345, unit: 'none', decimals: undefined, text: '0.0123' },
  { value: 1234.5, unit: 'none', decimals: undefined, text: '1235' },
  { value: 12.3456, unit: 'none', decimals: 1, text: '12.3' },
  { value: 5, unit: 'none', decimals: 2, text: '5.00' },
  { value: 0.256, unit: 'percentunit', decimals: undefined, text: '25.6%' },
  { value: 25.6, unit: 'percent', decimals: 0, text: '26%' },
  { value: 1536, unit: 'bytes', decimals: undefined, text: '1.5 KiB' },
  { value: 1500, unit: 'decbytes', decimals: undefined, text: '1.5 kB' },
  { value: 3, unit: 'mbytes', decimals: undefined, text: '3 MiB' },
  { value: 3000, unit: 'decmbytes', decimals: undefined, text: '3 GB' },
  { value: 1_500_000, unit: 'Bps', decimals: undefined, text: '1.5 MB/s' },
  { value: 1536, unit: 'binBps', decimals: undefined, text: '1.5 KiB/s' },
  { value: 2_000, unit: 'bps', decimals: undefined, text: '2 kb/s' },
  { value: 2_000, unit: 'KBs', decimals: undefined, text: '2 MB/s' },
  { value: 3_000, unit: 'pps', decimals: undefined, text: '3 kp/s' },
  { value: 90, unit: 's', decimals: undefined, text: '1.5 min' },
  { value: 0.0025, unit: 's', decimals: undefined, text: '2.5 ms' },
  { value: 1500, unit: 'ms', decimals: undefined, text: '1.5 s' },
  { value: 86_400 * 3, unit: 's', decimals: undefined, text: '3 days' },
  { value: 93_600, unit: 'dtdurations', decimals: 1, text: '1 day, 2 hours' },
  { value: 3725, unit: 'dthms', decimals: undefined, text: '01:02:05' },
  { value: 1234567, unit: 'locale', decimals: undefined, text: '1,234,567' },
  { value: 1, unit: 'bool_yes_no', decimals: undefined, text: 'Yes' },
  { value: 21.5, unit: 'celsius', decimals: undefined, text: '21.5 °C' },
  { value: 0.005, unit: 'amp', decimals: undefined, text: '5 mA' },
  { value: 1_200, unit: 'currencyUSD', decimals: undefined, text: '$1.2K' },
  { value: 7, unit: 'reqps', decimals: undefined, text: '7 req/s' },
  { value: 7, unit: 'connections', decimals: undefined, text: '7 connections' },
  { value: 7, unit: 'suffix: apples', decimals: undefined, text: '7 apples' },
  { value: NaN, unit: 's', decimals: undefined, text: 'NaN' },
  { value: Infinity, unit: 'bytes', decimals: undefined, text: '+Inf' },
  { value: 1e25, unit: 'none', decimals: undefined, text: '1.00e+25' },
])('$value in $unit with $decimals decimals is $text', ({ value, unit, decimals, text }) => {
  expect(withUnit(value, unit, decimals).replace(/\s+/g, ' ')).toBe(text)
})

it('scales negative values', () => {
  expect(withUnit(-2048, 'bytes')).toBe('-2 KiB')
})

it('shows a number that is too large for a date as a number', () => {
  expect(withUnit(1.7e18, 'dateTimeAsIso')).toBe('1700000000000000000')
})
