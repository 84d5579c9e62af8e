import { expect, it } from 'vitest'
import { budgetMetrics, cacheBytes, memoryBudget } from '../../../src/base/memory-budget.ts'

it.each([64, 240, 500, 1024, 65_536])('the shares of %d MiB add up to the limit, and none is empty', (mebibytes) => {
  const { limitBytes, ...parts } = memoryBudget(mebibytes * 2 ** 20)
  const left = Object.values(parts).reduce((rest, bytes) => rest - bytes, limitBytes)
  expect(left).toBeGreaterThanOrEqual(0)
  expect(left).toBeLessThan(8)
  for (const bytes of Object.values(parts)) expect(bytes).toBeGreaterThan(1 << 20)
})

it('a cache shrinks only if the budget is small', () => {
  expect(cacheBytes(memoryBudget(Infinity), 'headChunks', 256 << 20)).toBe(256 << 20)
  expect(cacheBytes(memoryBudget(2 ** 34), 'headChunks', 256 << 20)).toBe(256 << 20)
  expect(cacheBytes(memoryBudget(500 << 20), 'headChunks', 256 << 20)).toBeLessThan(32 << 20)
})

it('without a limit, nothing is bounded or reported', () => {
  expect(memoryBudget(Infinity).queryBytes).toBe(Infinity)
  expect(budgetMetrics(memoryBudget(Infinity))).toEqual([])
})
