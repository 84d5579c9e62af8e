// The slots of targets.
import { expect, it } from 'vitest'
import { workSlots } from '../../../cluster/placement/plan-work.ts'
import { targetItem } from '../../../cluster/placement/work-owner.ts'

const keyHashOf = (address, key = '') =>
  targetItem('j', { url: `http://${address}/metrics`, labels: ['instance', address, 'job', 'j'], key }).keyHash

it('spreads the targets of a job over all slots', () => {
  const slots = new Set(Array.from({ length: 5_000 }, (_, i) => keyHashOf(`node-${i}.example:9100`) % workSlots))
  expect(slots.size).toBeGreaterThan(0.98 * workSlots)
})

it('gives a target the hash that nodes of release 0.4 give it, whatever its options', () => {
  expect([keyHashOf('h:1', '15s'), keyHashOf('h:1', '1m')]).toEqual([2125742680, 2125742680])
})
