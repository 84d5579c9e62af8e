// Which values an import changes to avoid false counter resets, and which stored samples it needs for that.
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { selectNeighbours } from '../../../../src/storage/offline/import/neighbours.ts'
import { removeFalseResets, type Precision } from '../../../../src/storage/offline/import/rounding.ts'

type Samples = Record<number, number>

/** VictoriaMetrics 1.150 returns `up` for `exact`. */
const [exact, up] = [3994.4707707986627, 3994.4707708]
const [other, down] = [0.30000000000000004, 0.3]

function columnsOf(samples: Samples): SampleColumns {
  const columns = new SampleColumns()
  for (const [time, value] of Object.entries(samples)) columns.push(Number(time), value)
  return columns
}

const samplesOf = ({ times, values, length }: SampleColumns): Samples =>
  Object.fromEntries(Array.from({ length }, (_, i) => [times[i], values[i]]))

function corrected(imported: Samples, stored: Samples, precision: Precision = 'rounded'): Samples {
  const columns = columnsOf(imported)
  const changed = removeFalseResets(columns, columnsOf(stored), precision)
  const result = samplesOf(columns)
  expect(changed).toBe(Object.entries(imported).filter(([time, value]) => !Object.is(result[time], value)).length)
  return result
}

// prettier-ignore
it.each<[string, Samples, Samples, Samples]>([
  ['rounded up, before an exact value', { 1: 7.5, 2: up, 3: up }, { 4: exact }, { 1: 7.5, 2: exact, 3: exact }],
  ['across a staleness marker', { 1: up, 2: NaN, 3: up, 4: NaN }, { 5: exact }, { 1: exact, 2: NaN, 3: exact, 4: NaN }],
  ['rounded up to an integer', { 1: 1 }, { 2: 0.9999999999999999 }, { 1: 0.9999999999999999 }],
  ['rounded down, between exact values', { 1: down, 3: down, 5: down }, { 2: other }, { 1: down, 3: other, 5: other }],
  ['rounded up, at the time of an exact value', { 1: up, 2: up }, { 1: exact }, { 1: exact, 2: up }],
  ['rounded down, at the time of an exact value', { 1: down }, { 1: other }, { 1: other }],
  ['from blocks with different exponents', { 1: 1234567.8900000001, 2: 1234567.89 }, {}, { 1: 1234567.89, 2: 1234567.89 }],
  ['cut off beside a large value', { 1: 0.000123456789012, 2: 0.000123456, 3: 5e9 }, {}, { 1: 0.000123456, 2: 0.000123456, 3: 5e9 }],
])('corrects values that are %s', (_, imported, stored, expected) => {
  expect(corrected(imported, stored)).toEqual(expected)
})

// prettier-ignore
it.each<[string, Samples, Samples]>([
  ['a true reset', { 1: up, 2: 0.5 }, { 3: 0.25 }],
  ['a true reset of a small value beside a large one', { 1: 1e-10, 2: 0, 3: 5e9 }, {}],
  ['a decrease beyond the rounding', { 1: 3994.47077081 }, { 2: exact }],
  ['a decrease in the last digit of the source', { 1: 9.000000000002, 2: 9.000000000001 }, {}],
  ['a decrease of a large integer', { 1: 4e15 + 1, 2: 4e15 }, { 3: 4e15 - 1 }],
  ['a decrease of a large fraction, which has 15 digits', { 1: 1799091420.0001 }, { 2: 1799091420 }],
  ['a small decrease beside a large value, if no digits were cut off', { 1: 0.000123456789012, 2: 0.000123456789, 3: 5 }, {}],
  ['infinite values', { 1: Infinity, 2: 1.5, 3: -Infinity }, { 0: Infinity, 4: -Infinity }],
  ['an increase', { 1: down }, { 2: other }],
])('keeps %s', (_, imported, stored) => {
  expect(corrected(imported, stored)).toEqual(imported)
})

it('corrects a series in which rounded and exact values are mixed', () => {
  expect(corrected({ 1: up, 2: exact, 3: up, 4: exact }, {}, 'mixed')).toEqual({
    1: exact,
    2: exact,
    3: exact,
    4: exact,
  })
})

it('moves no value beyond the rounding, however long a gauge falls by less', () => {
  const imported = Object.fromEntries(Array.from({ length: 100 }, (_, i) => [i, 1.5 - i * 1e-12]))
  for (const [time, value] of Object.entries(corrected(imported, {}, 'mixed')))
    expect(Math.abs(value - imported[time])).toBeLessThan(1.52e-12)
})

it('leaves a counter only its true resets, whichever samples each server has', async () => {
  const step = fc.record({
    change: fc.constantFrom('idle', 'idle', 'idle', 'add', 'reset'),
    amount: fc.double({ min: 0.001, max: 1000, noNaN: true }),
    server: fc.constantFrom('source', 'own', 'both'),
  })
  const resetsOf = (values: number[]) => values.filter((value, i) => value < values[i - 1]).length
  const property = fc.property(fc.array(step, { minLength: 2, maxLength: 40 }), fc.nat(20), (steps, startMs) => {
    const [truth, imported, stored]: Samples[] = [{}, {}, {}]
    let value = 1 / 3
    for (const [time, { change, amount, server }] of steps.entries()) {
      if (change !== 'idle') value = change === 'add' ? value + amount : 0
      truth[time] = value
      const isImported = server !== 'own' && time >= startMs && time < 30
      if (isImported) imported[time] = Number(value.toPrecision(13))
      if (server !== 'source' || !isImported) stored[time] = value
    }

    const neighbours = new SampleColumns()
    selectNeighbours(columnsOf(stored), { startMs, endMs: 30 }, neighbours)
    const result = corrected(imported, samplesOf(neighbours))
    // Of two samples with the same time, a query may get either
    for (const merged of [Object.assign({}, stored, result), Object.assign({}, result, stored)])
      expect(resetsOf(Object.values(merged))).toBe(resetsOf(Object.values(truth)))
  })
  await fc.assert(property, { numRuns: 2000 })
})

it('selects few neighbours of a counter that stands still, or has only integers', () => {
  const select = (valueAt: (time: number) => number) => {
    const selected = new SampleColumns()
    const samples = Object.fromEntries(Array.from({ length: 100 }, (_, time) => [time, valueAt(time)]))
    selectNeighbours(columnsOf(samples), { startMs: 10, endMs: 90 }, selected)
    return Object.keys(samplesOf(selected)).map(Number)
  }
  expect(select((time) => time)).toEqual([9, 10, 89, 90])
  expect(select((time) => (time < 50 ? 0.5 : 1.5))).toEqual([9, 10, 49, 50, 89, 90])
})
