import { expect, it } from 'vitest'
import { withDraining } from '../../../actors/membership/drains.ts'
import { isDrainComplete } from '../../../src/cli/tool/drain-progress.ts'

const nodes = ['a', 'b', 'c'].map((name, i) => ({
  number: i + 1,
  name,
  state: 'member',
  alive: true,
  silentSeconds: 0,
}))
const dead = { alive: false, silentSeconds: 61 }
const draining = { ...dead, state: 'draining' }

const statusOf = ({ b, c = {}, ready = ['a', 'c'] }) => ({
  settled: false,
  nodes: [nodes[0], { ...nodes[1], ...b }, { ...nodes[2], ...c }],
  shards: [{ ready }],
})

it('drains several nodes in one change, or none', () => {
  const changed = withDraining({ nodes }, [2, 3, 2])
  expect(changed.nodes.map(({ state }) => state)).toEqual(['member', 'draining', 'draining'])
  expect(withDraining(changed, [2, 3])).toBeNull()
  expect(() => withDraining({ nodes }, [2, 4])).toThrow('no node 4')
  expect(() => withDraining({ nodes }, [1, 2, 3])).toThrow('cannot drain a, b, c: they are the last nodes')
})

it.each([
  { name: 'does not wait for another dead node', b: { state: 'left' }, c: dead, isComplete: true },
  { name: 'waits until a healthy hive has settled', b: { ...dead, state: 'left' }, isComplete: false },
  { name: 'waits for its own node', b: draining, c: dead, ready: ['a', 'b', 'c'], isComplete: false },
  { name: 'waits if all holders are being drained', b: draining, c: draining, ready: ['b', 'c'], isComplete: false },
  {
    name: 'waits for a holder that restarts',
    b: draining,
    c: { ...dead, silentSeconds: 59 },
    ready: ['b', 'c'],
    isComplete: false,
  },
])('a drain $name', (row) => {
  expect(isDrainComplete(statusOf(row), ['b'])).toBe(row.isComplete)
})

it('a drain names the dead node that has the only other replica', () => {
  expect(() => isDrainComplete(statusOf({ b: draining, c: dead, ready: ['b', 'c'] }), ['b'])).toThrow(
    'promhive cluster drain b c',
  )
})
