// What panels show, as CSV.
import { afterEach, expect, it, vi } from 'vitest'
import { csvOf } from '../../../../../src/web/ui/dashboard/csv.ts'
import { itemsOf } from '../../../../../src/web/ui/dashboard/fields.ts'

const field = (name, kind, values, legend = '') => ({ name, kind, values, labels: {}, legend })
const series = (legend, times, values) => ({
  ref: 'A',
  fields: [field('Time', 'time', times), field('Value', 'number', values, legend)],
})
const mappings = [{ kind: 'value', match: '0', from: null, to: null, text: 'Empty', color: '' }]
const itemsIn = (...frames) => itemsOf({ kind: 'table', field: { unit: 'bytes', mappings }, overrides: [] }, frames)
const linesOf = (drawn, zone = 'utc') => {
  vi.stubGlobal('location', { search: `?timezone=${zone}` })
  return csvOf(drawn).split('\r\n').slice(0, -1)
}
afterEach(() => vi.unstubAllGlobals())

it('joins series by time, with exact numbers and mapped values', () => {
  const items = itemsIn(series('a', [0, 1000, 2500], [1234.5678, null, 0]), series('b "x"', [1000, 2500], [-2, NaN]))
  expect(linesOf({ kind: 'series', items })).toEqual([
    '"Time","a","b ""x"""',
    '"1970-01-01 00:00:00","1234.5678",""',
    '"1970-01-01 00:00:01","","-2"',
    '"1970-01-01 00:00:02.500","Empty","NaN"',
  ])
})

it("has the times in the page's zone", () => {
  const items = itemsIn(series('a', [Date.UTC(2026, 2, 31, 20)], [1]))
  expect(linesOf({ kind: 'series', items }, 'Asia/Tokyo')[1]).toBe('"2026-04-01 05:00:00","1"')
})

it('writes the chosen rows of a table as they are shown, except for formulas, and adds the exact numbers', () => {
  const fields = [field('pod', 'string', ['=1+1', 'b', 'c']), field('Value', 'number', [2050, 5, 0])]
  expect(linesOf({ kind: 'table', columns: itemsIn({ ref: 'A', fields }), rows: [2, 0] })).toEqual([
    '"pod","Value","Value (exact)"',
    '"c","Empty","0"',
    `"'=1+1","2 KiB","2050"`,
  ])
})

it.each([
  [-5, { unit: 'ms' }, '-5 ms'],
  [-2048, { unit: 'binBps' }, '-2 KiB/s'],
  [-5, { unit: 'percent' }, '-5%'],
  [-5, { unit: 'currencyUSD' }, '-$5'],
  [-5, { unit: 'suffix:+SUM(A1)' }, "'-5 +SUM(A1)"],
  [5, { unit: 'prefix:=' }, "'=5"],
  [-Infinity, {}, "'-Inf"],
  [0, { mappings: [{ ...mappings[0], text: '-5 ms' }] }, "'-5 ms"],
  ['-5 ms', {}, "'-5 ms"],
])('protects only what may be a formula: %s with %j is %s', (value, display, text) => {
  const [, item] = itemsOf({ field: display, overrides: [] }, [series('a', [0], [value])])
  expect(linesOf({ kind: 'singles', singles: [{ name: 'a', value, item }] })[1].split(',')[1]).toBe(`"${text}"`)
})

it('adds no column for numbers that are shown exactly', () => {
  const [, item] = itemsOf({ field: {}, overrides: [] }, [series('a', [0], [7])])
  expect(linesOf({ kind: 'singles', singles: [{ name: 'a', value: 7, item }] })).toEqual(['"Name","Value"', '"a","7"'])
})

it('leaves out hidden columns', () => {
  const overrides = [{ matcher: 'byName', match: ['Time'], field: { isHidden: true } }]
  const items = itemsOf({ field: {}, overrides }, [series('a', [0], [1])])
  expect(linesOf({ kind: 'series', items })).toEqual(['"a"', '"1"'])
})
