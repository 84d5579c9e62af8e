import { expect, it } from 'vitest'
import {
  budgetMetrics,
  cacheBytes,
  memoryBudget,
  workersWithin,
} from '../../../../src/core/base/memory/memory-budget.ts'
import { garbageFlags } from '../../../../src/core/ports/node/garbage/garbage-limit.ts'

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

it('a small limit allows few storage workers', () => {
  expect([64, 450, 767, 768, 3686, Infinity].map((mib) => workersWithin(memoryBudget(mib * 2 ** 20)))).toEqual([
    1,
    1,
    1,
    2,
    7,
    Infinity,
  ])
})

it.each([
  { usedBytes: 100, usualPercent: 100, flags: '--heap-growing-percent=100 --no-optimize-for-size' },
  { usedBytes: 250, usualPercent: 100, flags: '--heap-growing-percent=100 --no-optimize-for-size' },
  { usedBytes: 250, usualPercent: 50, flags: '--heap-growing-percent=50 --no-optimize-for-size' },
  { usedBytes: 500, usualPercent: 50, flags: '--heap-growing-percent=33 --no-optimize-for-size' },
  { usedBytes: 950, usualPercent: 50, flags: '--heap-growing-percent=10 --no-optimize-for-size' },
  { usedBytes: 951, usualPercent: 50, flags: '--heap-growing-percent=10 --optimize-for-size' },
  { usedBytes: 2000, usualPercent: 100, flags: '--heap-growing-percent=10 --optimize-for-size' },
])(
  'with $usedBytes of 1,000 bytes used and a usual growth of $usualPercent, V8 gets $flags',
  ({ usedBytes, usualPercent, flags }) => {
    expect(garbageFlags(1000, usedBytes, usualPercent)).toBe(flags)
  },
)

it('without a limit, nothing is bounded or reported', () => {
  expect(memoryBudget(Infinity).queryBytes).toBe(Infinity)
  expect(budgetMetrics(memoryBudget(Infinity))).toEqual([])
})
