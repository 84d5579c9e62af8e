// Nodes 1 to 4 are named first, second, third, and second again. The job's slot belongs to node 3, and owner 0 is none.
import { expect, it } from 'vitest'
import { targetItem } from '../../../cluster/placement/work-item.ts'
import { ownerOf } from '../../../cluster/placement/work-owner.ts'

it.each([
  { name: 'belongs to the node of its name', instance: 'second:9100', live: [1, 2, 3], owner: 2 },
  { name: 'has no stand-in for that node', instance: 'second:9100', live: [1, 3], owner: 0 },
  { name: 'goes to a replacement of that name', instance: 'second:9100', live: [1, 3, 4], owner: 4 },
  { name: 'stays with the first node if it has no such name', instance: 'localhost:9100', live: [1, 2, 3], owner: 1 },
  { name: 'has a stand-in for the first node', instance: 'localhost:9100', live: [2, 3], owner: 3 },
  { name: 'moves freely if it is a probe', instance: 'second:9100', query: '?target=a', live: [1, 2, 3], owner: 3 },
])('a loopback target that is not pinned $name', ({ instance, query = '', live, owner }) => {
  const machines = ['first', 'second', 'third', 'second'].map((name, i) => ({ name, number: i + 1 }))
  const nodes = machines.map((node) => ({
    ...node,
    absence: live.includes(node.number) ? undefined : 'down',
    inventory: null,
    failingJobs: [],
  }))
  const item = targetItem('node', { url: `http://127.0.0.1:9100/${query}`, labels: ['instance', instance], key: '' })

  expect(ownerOf({ slots: [3], nodes, prefersFirstNode: true }, item).node).toBe(owner)
  expect(ownerOf({ slots: [3], nodes }, item).node, 'with external NATS').toBe(3)
})
