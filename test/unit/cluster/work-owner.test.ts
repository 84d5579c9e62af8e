// The slots of targets.
import { expect, it } from 'vitest'
import { workSlots } from '../../../cluster/placement/plan-work.ts'
import { hasDifferentKeys, targetItem } from '../../../cluster/placement/work-owner.ts'

const keyHashOf = (address, key = '') =>
  targetItem('j', { url: `http://${address}/metrics`, labels: ['instance', address, 'job', 'j'], key }).keyHash

it.each([
  { keys: [1, 1], usesFullKeys: false, differ: false },
  { keys: [1, 2], usesFullKeys: false, differ: true },
  { keys: [1, 2], usesFullKeys: true, differ: false },
])('tells whether nodes give a target different labels: %j', ({ keys, usesFullKeys, differ }) => {
  const candidates = keys.map((key) => ({ inventory: new Map([[7, key]]) }))
  expect(hasDifferentKeys({ candidates, usesFullKeys }, { nameHash: 7 })).toBe(differ)
})

it('spreads the targets of a job over all slots', () => {
  const slots = new Set(Array.from({ length: 5_000 }, (_, i) => keyHashOf(`node-${i}.example:9100`) % workSlots))
  expect(slots.size).toBeGreaterThan(0.98 * workSlots)
})

it('gives a target the hash that nodes of release 0.4 give it, whatever its options', () => {
  expect([keyHashOf('h:1', '15s'), keyHashOf('h:1', '1m')]).toEqual([2125742680, 2125742680])
})
