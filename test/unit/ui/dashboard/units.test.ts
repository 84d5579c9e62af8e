// Numbers with their units, as panels write them.
import { expect, it } from 'vitest'
import { withUnit } from '../../../../src/ui/dashboard/units.ts'

it.each([
  [0, 'short', undefined, '0'],
  [1234.5, 'short', undefined, '1.23 K'],
  [2_500_000, 'short', undefined, '2.5 Mil'],
  [0.012345, 'none', undefined, '0.0123'],
  [1234.5, 'none', undefined, '1235'],
  [12.3456, 'none', 1, '12.3'],
  [5, 'none', 2, '5.00'],
  [0.256, 'percentunit', undefined, '25.6%'],
  [25.6, 'percent', 0, '26%'],
  [1536, 'bytes', undefined, '1.5 KiB'],
  [1500, 'decbytes', undefined, '1.5 kB'],
  [3, 'mbytes', undefined, '3 MiB'],
  [3000, 'decmbytes', undefined, '3 GB'],
  [1_500_000, 'Bps', undefined, '1.5 MB/s'],
  [1536, 'binBps', undefined, '1.5 KiB/s'],
  [2_000, 'bps', undefined, '2 kb/s'],
  [2_000, 'KBs', undefined, '2 MB/s'],
  [3_000, 'pps', undefined, '3 kp/s'],
  [90, 's', undefined, '1.5 min'],
  [0.0025, 's', undefined, '2.5 ms'],
  [1500, 'ms', undefined, '1.5 s'],
  [86_400 * 3, 's', undefined, '3 days'],
  [93_600, 'dtdurations', 1, '1 day, 2 hours'],
  [3725, 'dthms', undefined, '01:02:05'],
  [1234567, 'locale', undefined, '1,234,567'],
  [1, 'bool_yes_no', undefined, 'Yes'],
  [21.5, 'celsius', undefined, '21.5 °C'],
  [0.005, 'amp', undefined, '5 mA'],
  [1_200, 'currencyUSD', undefined, '$1.2K'],
  [7, 'reqps', undefined, '7 req/s'],
  [7, 'connections', undefined, '7 connections'],
  [7, 'suffix: apples', undefined, '7 apples'],
  [NaN, 's', undefined, 'NaN'],
  [Infinity, 'bytes', undefined, '+Inf'],
  [1e25, 'none', undefined, '1.00e+25'],
])('%s in %s with %s decimals is %s', (value, unit, decimals, text) => {
  expect(withUnit(value, unit, decimals).replace(/\s+/g, ' ')).toBe(text)
})

it('scales negative values', () => {
  expect(withUnit(-2048, 'bytes')).toBe('-2 KiB')
})

it('shows a number that is too large for a date as a number', () => {
  expect(withUnit(1.7e18, 'dateTimeAsIso')).toBe('1700000000000000000')
})
