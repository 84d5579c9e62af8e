import { expect, it } from 'vitest'
import { SampleColumns } from '../../../../src/core/model/samples.ts'

it('reuses the memory of weights, but not the weights of the previous series', () => {
  const columns = new SampleColumns(4)
  const read = (...weights) => {
    columns.clear()
    for (const [i, weight] of weights.entries()) {
      columns.push(i, 0)
      if (weight !== 1) columns.weigh(i, weight)
    }
    expect([...columns.weights.subarray(0, columns.length)]).toEqual(weights)
    return columns.weights
  }
  expect(read(5, 6, 7)).toBe(read(1, 2, 1, 1))
  read(3, 1, 1, 1, 1, 4)
  expect(read(1, 1, 1, 1, 1, 1, 9)).toBe(read(2, 1))
})
