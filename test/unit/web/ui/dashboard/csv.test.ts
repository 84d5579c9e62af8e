// The data of panels as CSV.
import { expect, it } from 'vitest'
import { csvOf } from '../../../../../src/web/ui/dashboard/csv.ts'
import { itemsOf } from '../../../../../src/web/ui/dashboard/fields.ts'

const field = (name, kind, values, legend = '') => ({ name, kind, values, labels: {}, legend })
const series = (legend, times, values) => ({
  ref: 'A',
  fields: [field('Time', 'time', times), field('Value', 'number', values, legend)],
})
const csv = (...frames) => csvOf(itemsOf({ field: { unit: 'bytes' }, overrides: [] }, frames)).split('\r\n')

it('joins series by time, with exact numbers', () => {
  expect(csv(series('a', [0, 1000], [1234.5678, null]), series('b "x"', [1000, 2000], [-2, NaN]))).toEqual([
    '"Time","a","b ""x"""',
    '"1970-01-01T00:00:00.000Z","1234.5678",""',
    '"1970-01-01T00:00:01.000Z","","-2"',
    '"1970-01-01T00:00:02.000Z","","NaN"',
    '',
  ])
})

it('writes a table as it is, except for formulas', () => {
  const table = { ref: 'A', fields: [field('pod', 'string', ['=1+1', 'b']), field('Value', 'number', [1, 2])] }
  expect(csv(table)).toEqual(['"pod","Value"', `"'=1+1","1"`, '"b","2"', ''])
})

it('leaves out hidden columns', () => {
  const overrides = [{ matcher: 'byName', match: ['Time'], field: { isHidden: true } }]
  expect(csvOf(itemsOf({ field: {}, overrides }, [series('a', [0], [1])]))).toBe('"a"\r\n"1"\r\n')
})
