import { expect, it } from 'vitest'
import { growTo, lengthen } from '../../../../src/core/base/grow-column.ts'

it.each([
  { name: 'growTo', grow: growTo, left: 3 },
  { name: 'lengthen', grow: lengthen, left: 0 },
])('$name gives a longer column, and leaves $left entries in the given one', ({ grow, left }) => {
  for (const column of [Uint8Array.of(1, 2, 3), Uint16Array.of(1, 2, 3), Float64Array.of(1, 2, 3)]) {
    const grown = grow(column, 5)
    expect(grown).toBeInstanceOf(column.constructor)
    expect([...grown]).toEqual([1, 2, 3, 0, 0])
    expect(column).toHaveLength(left)
  }
})
