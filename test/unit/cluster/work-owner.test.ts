// The slots of targets.
import { expect, it } from 'vitest'
import { standIn, workSlots } from '../../../cluster/placement/plan-work.ts'
import { groupItem, targetItem, taskItem } from '../../../cluster/placement/work-item.ts'
import { hasDifferentKeys, ownerOf } from '../../../cluster/placement/work-owner.ts'

const nodeOf = (assignment, item) => ownerOf(assignment, item).node
const keyHashOf = (address, key = '') =>
  targetItem('j', { url: `http://${address}/metrics`, labels: ['instance', address, 'job', 'j'], key }).keyHash

/** Nodes that have one name, each with its list of keys. */
const candidatesWith = (lists) =>
  lists.map((keys, i) => ({
    number: i + 1,
    failingJobs: [],
    inventory: { names: new Map([[7, keys]]), keys: new Set(keys) },
  }))

it.each([
  { keys: [1, 1], differ: false },
  { keys: [1, 2], differ: true },
])('tells whether nodes give a target different labels: %j', ({ keys, differ }) => {
  const nodes = candidatesWith(keys.map((key) => [key]))
  expect(hasDifferentKeys({ nodes }, { nameHash: 7, keyHash: 1 })).toBe(differ)
})

it('moves only the changed one of the targets that share a URL', () => {
  const assignment = { slots: [1, 2, 1, 2], nodes: candidatesWith([[0, 1], [0, 2]]) } // prettier-ignore
  const items = [0, 1, 2].map((keyHash) => ({ nameHash: 7, keyHash }))
  expect(items.map((item) => nodeOf(assignment, item))).toEqual([1, 2, 2])
  expect(items.map((item) => hasDifferentKeys(assignment, item))).toEqual([false, true, true])
})

it('gives a target to a node that has it, if the others have only another one with its URL', () => {
  const assignment = { slots: [1], nodes: candidatesWith([[0], [0, 1], [0]]) }
  expect([0, 1].map((keyHash) => nodeOf(assignment, { nameHash: 7, keyHash }))).toEqual([1, 2])
})

it('spreads the targets of a job over all slots', () => {
  const slots = new Set(Array.from({ length: 5_000 }, (_, i) => keyHashOf(`node-${i}.example:9100`) % workSlots))
  expect(slots.size).toBeGreaterThan(0.98 * workSlots)
})

it('gives a target the hash that nodes of release 0.4 give it, whatever its options', () => {
  expect([keyHashOf('h:1', '15s'), keyHashOf('h:1', '1m')]).toEqual([2125742680, 2125742680])
})

/** A node with the same configuration as all others, unless it has an inventory. */
const candidate = (number, rest = {}) => ({ number, inventory: null, failingJobs: [], ...rest })
const failing = { failingJobs: ['j'] }
const lacking = { inventory: { names: new Map(), keys: new Set() } }
const having = (keys) => ({ inventory: candidatesWith([keys])[0].inventory })

// prettier-ignore
it.each([
  ['the node of its slot', [candidate(1), candidate(2), candidate(3)], {}, 2],
  ['a stand-in if that node is down', [candidate(1), candidate(3)], {}, standIn(1, [1, 3])],
  ['no node that fails to discover its job', [candidate(1), candidate(2, failing)], {}, 1],
  ['the node of its slot if all fail to', [candidate(1, failing), candidate(2, failing)], {}, 2],
  ['no node that lacks it', [candidate(1), candidate(2, lacking)], {}, 1],
  ['nobody if all lack it', [candidate(2, lacking)], {}, 0],
  ['any node if it needs no configuration', [candidate(1), candidate(2, lacking)], { nameHash: null }, 2],
  ['the same node if another one has changed it', [candidate(1, having([1])), candidate(2), candidate(3, having([2]))], {}, 2],
  ['the node of the known version if it is newer than all inventories', [1, 2, 3].map((node) => candidate(node, having([2]))), {}, 3],
])('gives an item to %s', (_, nodes, change, owner) => {
  expect(nodeOf({ slots: [1, 2, 3], nodes }, { keyHash: 1, nameHash: 7, job: 'j', ...change })).toBe(owner)
})

it('does not take a node that lacks a target for one that has changed it', () => {
  expect(hasDifferentKeys({ nodes: [candidate(1, lacking), candidate(2)] }, { nameHash: 7, keyHash: 1 })).toBe(false)
})

it('identifies a rule group by the base name of its file, and keeps only groups from running twice', () => {
  const [bare, inDirectory, other] = ['a.yml', '/etc/a.yml', '/etc/b.yml'].map((file) => groupItem({ file, name: 'g' }))
  expect([inDirectory.keyHash === bare.keyHash, other.keyHash === bare.keyHash]).toEqual([true, false])
  const items = [bare, taskItem('t'), targetItem('j', { url: '', labels: [], key: '' })]
  expect(items.map(({ isExclusive }) => isExclusive)).toEqual([true, false, false])
})

const checkItem = (url) => targetItem('checks', { url, labels: ['instance', url], key: url, check: {} })

it.each([
  ['tcp://127.0.0.1:5432', 'loopback'],
  ['ping://localhost', 'loopback'],
  ['http://localhost/search?target=example.org', 'loopback'],
  ['https://example.org/search?target=localhost', undefined],
  ['cron://localhost', undefined],
])('finds whether the check %s belongs to one machine', (url, local) => {
  expect(checkItem(url).local).toBe(local)
})
