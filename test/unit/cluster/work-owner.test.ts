// The slots of targets.
import { expect, it } from 'vitest'
import { workSlots } from '../../../cluster/placement/plan-work.ts'
import { hasDifferentKeys, ownerOf, targetItem } from '../../../cluster/placement/work-owner.ts'

const keyHashOf = (address, key = '') =>
  targetItem('j', { url: `http://${address}/metrics`, labels: ['instance', address, 'job', 'j'], key }).keyHash

/** Nodes that have one name, each with its list of keys. */
const candidatesWith = (lists) =>
  lists.map((keys, i) => ({ number: i + 1, failingJobs: [], inventory: { names: new Map([[7, keys]]), keys: new Set(keys) } }))

it.each([
  { keys: [1, 1], usesFullKeys: false, differ: false },
  { keys: [1, 2], usesFullKeys: false, differ: true },
  { keys: [1, 2], usesFullKeys: true, differ: false },
])('tells whether nodes give a target different labels: %j', ({ keys, usesFullKeys, differ }) => {
  const candidates = candidatesWith(keys.map((key) => [key]))
  expect(hasDifferentKeys({ candidates, usesFullKeys }, { nameHash: 7, keyHash: 1 })).toBe(differ)
})

it('moves only the changed one of the targets that share a URL, unless an older node takes work', () => {
  const assignment = { slots: [1, 2, 1, 2], candidates: candidatesWith([[0, 1], [0, 2]]) } // prettier-ignore
  const items = [0, 1, 2].map((keyHash) => ({ nameHash: 7, keyHash }))
  expect(items.map((item) => ownerOf(assignment, item))).toEqual([1, 2, 2])
  expect(items.map((item) => hasDifferentKeys(assignment, item))).toEqual([false, true, true])
  expect(items.map((item) => ownerOf({ ...assignment, usesFullKeys: true }, item))).toEqual([2, 2, 2])
})

it('gives a target to a node that has it, if the others have only another one with its URL', () => {
  const assignment = { slots: [1], candidates: candidatesWith([[0], [0, 1], [0]]) }
  expect([0, 1].map((keyHash) => ownerOf(assignment, { nameHash: 7, keyHash }))).toEqual([1, 2])
})

it('spreads the targets of a job over all slots', () => {
  const slots = new Set(Array.from({ length: 5_000 }, (_, i) => keyHashOf(`node-${i}.example:9100`) % workSlots))
  expect(slots.size).toBeGreaterThan(0.98 * workSlots)
})

it('gives a target the hash that nodes of release 0.4 give it, whatever its options', () => {
  expect([keyHashOf('h:1', '15s'), keyHashOf('h:1', '1m')]).toEqual([2125742680, 2125742680])
})
