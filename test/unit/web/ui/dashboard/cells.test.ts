import { expect, it } from 'vitest'
import { layOutCells, fittingFontPx, nameWithin } from '../../../../../src/web/ui/dashboard/panels/cells.ts'

it.each([
  {
    name: 'one number fills its panel',
    width: 180,
    height: 30,
    count: 1,
    expected: { columns: 1, width: 180, height: 30 },
  },
  {
    name: 'a wide panel has one line',
    width: 1212,
    height: 100,
    count: 4,
    expected: { columns: 4, width: 300, height: 100 },
  },
  {
    name: 'a tall panel has one column',
    width: 180,
    height: 412,
    count: 4,
    expected: { columns: 1, width: 180, height: 100 },
  },
  {
    name: 'too many numbers overflow downwards',
    width: 224,
    height: 100,
    count: 25,
    expected: { columns: 3, width: 72, height: 44 },
  },
])('$name', ({ width, height, count, expected }) => {
  expect(layOutCells({ width, height }, count, 2.2, { width: 72, height: 44 })).toEqual(expected)
})

it('short numbers have one size, and only long texts are smaller', () => {
  expect([1, 4, 7, 12, 100].map((length) => fittingFontPx({ width: 180, height: 105 }, length))).toEqual([
    32, 32, 32, 20, 10,
  ])
})

it('keeps the end of a name that is too long for its cell', () => {
  expect([120, 85].map((widthPx) => nameWithin('127.0.0.1:19091', widthPx))).toEqual(['127.0.0.1:19091', '127.0…19091'])
})
