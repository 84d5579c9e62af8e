import { expect, it } from 'vitest'
import { columnOf } from '../../../../src/web/ui/graphs/columns.ts'

it('a column has only the finite values within its range', () => {
  const points = ['0', '1', 'NaN', '3', '4'].map((value, seconds) => [seconds, value] as const)
  expect(columnOf(points, 1000, 1000, 3)).toEqual([1, null, 3])
})
