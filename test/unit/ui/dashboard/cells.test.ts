import { expect, it } from 'vitest'
import { cellsOf, fontSizeOf, nameWithin } from '../../../../src/ui/dashboard/panels/cells.ts'

it.each([
  ['one number fills its panel', 180, 30, 1, { columns: 1, width: 180, height: 30 }],
  ['a wide panel has one line', 1212, 100, 4, { columns: 4, width: 300, height: 100 }],
  ['a tall panel has one column', 180, 412, 4, { columns: 1, width: 180, height: 100 }],
  ['too many numbers overflow downwards', 224, 100, 25, { columns: 3, width: 72, height: 44 }],
])('%s', (_, width, height, count, expected) => {
  expect(cellsOf({ width, height }, count, 2.2, { width: 72, height: 44 })).toEqual(expected)
})

it('short numbers have one size, and only long texts are smaller', () => {
  expect([1, 4, 7, 12, 100].map((length) => fontSizeOf({ width: 180, height: 105 }, length))).toEqual([
    32, 32, 32, 20, 10,
  ])
})

it('keeps the end of a name that is too long for its cell', () => {
  expect([120, 85].map((widthPx) => nameWithin('127.0.0.1:19091', widthPx))).toEqual(['127.0.0.1:19091', '127.0…19091'])
})
