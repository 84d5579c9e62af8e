import { expect, it } from 'vitest'
import { planWork, workShares } from '../../../cluster/placement/plan-work.ts'
import { costsBySlot, SlotCosts } from '../../../cluster/placement/slot-costs.ts'
import { seededRng } from '../../../src/core/base/rng.ts'

it.each([
  { name: 'ignores a small rise', cost: 149, afterMs: 1, ratio: 1 },
  { name: 'follows a large rise at once', cost: 150, afterMs: 1, ratio: 1.5 },
  { name: 'ignores a fall for 15 minutes', cost: 25, afterMs: 900_000, ratio: 1 },
  { name: 'follows it afterwards', cost: 25, afterMs: 900_001, ratio: 0.25 },
])('$name', ({ cost, afterMs, ratio }) => {
  const costs = new SlotCosts()
  costs.note(
    [
      [0, 100],
      [1, 100],
    ],
    0,
  )
  costs.note([[0, cost]], afterMs)
  const [changed, other, unknown] = costs.weights(
    [0, 1, 2].map((keyHash) => ({ keyHash })),
    3,
  )
  expect([changed / other, unknown]).toEqual([ratio, (changed + other) / 2])
})

it.each(['groups', 'targets'])('spreads heavy %s, and then moves none although their costs swing', (kind) => {
  const rng = seededRng(1)
  const items = Array.from({ length: 60 }, (_, keyHash) => ({ keyHash }))
  // All heavy items begin on node 1
  const peaks = items.map((_, slot) => (slot % 9 === 0 ? 30 : 1))
  const table = {
    nodes: [1, 2, 3].map((number) => ({ number, state: 'member' })),
    work: items.map((_, slot) => 1 + (slot % 3)),
  }
  const costs = new SlotCosts()
  const plans = Array.from({ length: 100 }, (_, round) => {
    costs.note(
      peaks.map((peak, slot) => [slot, peak * ((round + slot) % 3 === 0 ? 1 : 0.2) * (1 + rng.next() / 10)]),
      round * 30_000,
    )
    const none = items.map(() => 0)
    return (table.work = planWork(table, () => true, { groups: none, targets: none, [kind]: costs.weights(items, 60) }))
  })
  expect(new Set(plans.slice(3)).size).toBe(1)
  expect(Math.max(...workShares(table, peaks).values())).toBeLessThan(0.37)
})

it('gives a slot the mean cost of its measured items', () => {
  expect(costsBySlot([[0, 10], [4, 20], [8, 0], [1, 0], [2, 5]], 4)).toEqual([[0, 15], [2, 5]]) // prettier-ignore
})

it('gives an average item the weight 1,000, also before any is measured, and every item at least 1', () => {
  const costs = new SlotCosts()
  const items = [0, 1, 4].map((keyHash) => ({ keyHash }))
  expect(costs.weights(items, 3)).toEqual([1_000, 2_000, 0])
  costs.note(
    [
      [0, 1e-9],
      [1, 30],
    ],
    0,
  )
  expect(costs.weights(items, 3)).toEqual([1, 3_000, 0])
})
