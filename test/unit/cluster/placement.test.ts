import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { DiskSpace } from '../../../cluster/placement/disk-space.ts'
import { planPartial } from '../../../cluster/placement/plan-partial.ts'
import { planShards, shardsWithoutRoom } from '../../../cluster/placement/plan-shards.ts'
import { hashOf, planWork, standIn, workShares, workSlots } from '../../../cluster/placement/plan-work.ts'

const table = (nodes, rows, extra = {}) => ({
  format: 1,
  revision: 1,
  hive: 'h',
  secret: 's',
  copies: 2,
  nodes: nodes.map((node) => ({ number: 0, name: `n${node.number}`, zone: '', address: '', state: 'member', ...node })),
  rows: rows.map(([ready, learning = []]) => ({ ready, learning })),
  work: Array(workSlots).fill(nodes[0].number),
  ...extra,
})
/** Learners become ready, and requested verifications succeed. */
const withWorkDone = ({ ready, learning, verified }) => ({
  ready: [...ready, ...learning],
  learning: [],
  ...(verified && { verified: ready }),
})
/** Plans until nothing changes. The nodes do each step at once. */
function settle(start, isThere = () => true) {
  let now = start
  for (let step = 0; step < 500; step++) {
    const rows = planShards(now, isThere)
    if (rows === now.rows) return now
    for (const { ready } of rows) expect(ready.length).toBeGreaterThan(0)
    now = { ...now, rows: rows.map(withWorkDone) }
  }
  throw new Error('never settles')
}
const loads = ({ nodes, rows }) => nodes.map(({ number }) => rows.filter(({ ready }) => ready.includes(number)).length)

it('a second and a third node get their share', () => {
  const alone = Array.from({ length: 16 }, () => [[1]])
  expect(loads(settle(table([{ number: 1 }, { number: 2 }], alone)))).toEqual([16, 16])
  const three = loads(settle(table([{ number: 1 }, { number: 2 }, { number: 3 }], alone)))
  expect(Math.max(...three) - Math.min(...three)).toBeLessThanOrEqual(1)
})

it('all nodes are the first of equally many shards', () => {
  const alone = Array.from({ length: 16 }, () => [[1]])
  const { rows } = settle(table([{ number: 1 }, { number: 2 }, { number: 3 }], alone))
  expect(
    [1, 2, 3].map((node) => rows.filter(({ ready }) => ready[0] === node).length).toSorted((a, b) => a - b),
  ).toEqual([5, 5, 6])
})

it('a draining node keeps its replicas until others have them', () => {
  const rows = [[[1, 2]], [[1, 3]], [[2, 3]]]
  const nodes = [{ number: 1 }, { number: 2 }, { number: 3, state: 'draining' }]
  const first = planShards(table(nodes, rows), () => true)
  expect(first.every(({ ready }, i) => ready.length === rows[i][0].length)).toBe(true)
  expect(loads(settle(table(nodes, rows)))).toEqual([3, 3, 0])
})

it('nodes that join one after the other get as many replicas as the others in their zone', async () => {
  const zones = fc.array(fc.constantFrom('a', 'b', 'c'), { minLength: 2, maxLength: 9 })
  await fc.assert(
    fc.property(zones, fc.constantFrom(4, 16, 32), fc.constantFrom(1, 2, 3), (all, shards, copies) => {
      const nodes = all.map((zone, i) => ({ number: i + 1, zone }))
      let now = table(nodes.slice(0, 1), Array(shards).fill([[1]]), { copies })
      for (let count = 2; count <= nodes.length; count++)
        now = settle({ ...now, nodes: table(nodes.slice(0, count), []).nodes })
      for (const zone of new Set(all)) {
        const inZone = loads(now).filter((_, i) => all[i] === zone)
        expect(Math.max(...inZone) - Math.min(...inZone)).toBeLessThanOrEqual(1)
      }
    }),
    { seed: 1, numRuns: process.env['LONG'] === '1' ? 2_000 : 30 },
  )
})

it('replicas lie in different zones', () => {
  const nodes = [1, 2, 3, 4].map((number) => ({ number, zone: number < 3 ? 'a' : 'b' }))
  const { rows } = settle(
    table(
      nodes,
      Array.from({ length: 16 }, () => [[1]]),
    ),
  )
  for (const { ready } of rows) expect(new Set(ready.map((node) => node < 3))).toHaveProperty('size', 2)
})

it('whatever the table, planning ends with all replicas, even and without a lost last replica', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.constantFrom('member', 'member', 'member', 'draining'), { minLength: 1, maxLength: 8 }),
      fc.array(fc.array(fc.nat(7), { minLength: 1, maxLength: 3 }), { minLength: 1, maxLength: 32 }),
      fc.nat(7),
      (states, holders, away) => {
        const nodes = states.map((state, i) => ({ number: i + 1, state }))
        nodes[0].state = 'member'
        const isThere = (node) => node === 1 || node !== away
        const rows = holders.map((list) => {
          const ready = [...new Set(list.map((n) => (n % nodes.length) + 1))]
          // where nobody is left to copy from, there is nothing to plan
          return [ready.some(isThere) ? ready : [...ready, 1]]
        })
        const end = settle(table(nodes, rows), isThere)
        const hosts = nodes
          .filter(({ number, state }) => state === 'member' && isThere(number))
          .map(({ number }) => number)
        const counts = hosts.map((node) => end.rows.filter(({ ready }) => ready.includes(node)).length)
        for (const { ready } of end.rows)
          expect(ready.filter((node) => hosts.includes(node))).toHaveLength(Math.min(2, hosts.length))
        expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1)
      },
    ),
    { numRuns: 300 },
  )
})

it('a shard whose replicas are all away goes on with what its log has, until one is back or given up', () => {
  const nodes = [{ number: 1 }, { number: 2 }, { number: 3 }, { number: 4 }]
  const start = table(nodes, [[[3, 4]], [[4, 3]], [[1, 3]]])
  const isHere = (node) => node < 3
  const plan = (now, isAlive, isThere = isAlive) => planPartial(now, now.rows, isAlive, isThere)
  const rows = plan(start, isHere, () => true)
  // the emptiest node comes first
  expect(rows).toEqual([
    { ready: [3, 4], learning: [], partial: [2] },
    { ready: [4, 3], learning: [], partial: [1] },
    { ready: [1, 3], learning: [] },
  ])
  const now = { ...start, rows }
  // nobody makes in-sync replicas of what nobody has
  expect(planShards(now, isHere).slice(0, 2)).toEqual(rows.slice(0, 2))
  expect(plan(now, isHere, () => true)).toBe(rows)
  // a node that is back does not end it by itself: it may have much to catch up with
  expect(plan(now, () => true)).toBe(rows)
  // nor does its being unresponsive: it may have what the servers lose now
  expect(
    plan(
      now,
      (node) => node === 1 || node === 3,
      () => true,
    ),
  ).toBe(rows)
  expect(
    plan(
      now,
      (node) => node === 1,
      () => true,
    )[0],
  ).toEqual({ ready: [3, 4], learning: [], partial: [1] })
  // whoever drains all nodes that had it says that they do not come back
  const givenUp = { ...now, nodes: now.nodes.map((node) => (node.number > 2 ? { ...node, state: 'draining' } : node)) }
  expect(plan(givenUp, isHere).slice(0, 2)).toEqual([
    { ready: [2], learning: [] },
    { ready: [1], learning: [] },
  ])
})

it('work is level, moves little, and stays with who stands in', () => {
  const targets = Array.from({ length: workSlots }, (_, slot) => (slot % 3 === 0 ? 1 : 0) + (slot === 5 ? 3 : 0))
  const weights = { targets, groups: targets.map(() => 0) }
  const share = (work, node) => work.reduce((sum, owner, slot) => sum + (owner === node ? targets[slot] : 0), 0)
  const one = table([{ number: 1 }, { number: 2 }, { number: 3 }], [[[1]]])
  const work = planWork(one, () => true, weights)
  const mean = targets.reduce((a, b) => a + b) / 3
  for (const node of [1, 2, 3]) expect(Math.abs(share(work, node) - mean)).toBeLessThan(mean * 0.05)
  expect(planWork({ ...one, work }, () => true, weights)).toBe(work)
  const first = { ...one, work: work.map(() => 1) }
  const slot = planWork(first, () => true, weights).indexOf(2)
  expect(planWork(first, () => true, weights, { pinned: new Set([slot]) })[slot]).toBe(1)
  const after = planWork({ ...one, work }, (node) => node !== 2, weights)
  const moved = after.filter((owner, slot) => owner !== work[slot])
  expect(after).not.toContain(2)
  expect(moved.length).toBeLessThan(workSlots / 3 + 80)
  expect(
    work.flatMap((owner, slot) => (owner === 2 && after[slot] === standIn(slot, [1, 3]) ? [slot] : [])).length,
  ).toBeGreaterThan(80)
})

it.each([
  { nodeCount: 2, groupCount: 6, targetCount: 1 },
  { nodeCount: 3, groupCount: 3, targetCount: 0 },
  { nodeCount: 3, groupCount: 20, targetCount: 4 },
  { nodeCount: 3, groupCount: 20, targetCount: 5000 },
  { nodeCount: 5, groupCount: 3000, targetCount: 5000 },
  { nodeCount: 20, groupCount: 100, targetCount: 1000 },
])(
  '$nodeCount nodes share $groupCount rule groups and $targetCount targets, and other targets move no group',
  ({ nodeCount, groupCount, targetCount }) => {
    const hashed = (name, length) => {
      const counts = Array(workSlots).fill(0)
      for (let i = 0; i < length; i++) counts[hashOf(`${name}-${i}`) % workSlots]++
      return counts
    }
    const weights = { groups: hashed('group', groupCount), targets: hashed('target', targetCount) }
    const nodes = Array.from({ length: nodeCount }, (_, i) => ({ number: i + 1 }))
    const hive = table(nodes, [[[1]]])
    for (const { number: joined } of nodes) hive.work = planWork(hive, (node) => node <= joined, weights)
    for (const counts of Object.values(weights)) {
      const mean = counts.reduce((a, b) => a + b) / nodeCount
      for (const { number } of nodes) {
        const load = counts.reduce((sum, weight, slot) => sum + (hive.work[slot] === number ? weight : 0), 0)
        expect(Math.abs(load - mean)).toBeLessThan(Math.max(1, mean * 0.06))
      }
    }
    expect(planWork(hive, () => true, weights)).toBe(hive.work)
    const groupOwners = (work) => work.filter((_, slot) => weights.groups[slot] > 0)
    for (const length of [0, 1, 7, 2000])
      expect(groupOwners(planWork(hive, () => true, { ...weights, targets: hashed('other', length) }))).toEqual(
        groupOwners(hive.work),
      )
  },
)

it('says which part of the work a node has by what the slots weigh, not by how many they are', () => {
  const table = { work: [1, 1, 1, 2] }
  const percent = (weights) =>
    Array.from(workShares(table, weights), ([node, share]) => [node, Math.round(100 * share)])
  expect(percent([])).toEqual([
    [1, 75],
    [2, 25],
  ])
  expect(percent([0, 0, 10, 10])).toEqual([[1, 50], [2, 50]]) // prettier-ignore
})

it('counts the slots of a node that takes no work for those that stand in', () => {
  expect([...workShares({ work: [1, 1, 1, 2] }, [], [2])]).toEqual([[2, 1]])
})

it('replicas that were made while there was one zone come apart when another one joins', () => {
  const node = (number, zone) => ({ number, name: String(number), zone, address: '', state: 'member' })
  let rows = Array.from({ length: 16 }, () => ({ ready: [1, 2], learning: [] }))
  const nodes = [node(1, 'a'), node(2, 'a'), node(3, 'b')]
  for (let step = 0; step < 100; step++) {
    const next = planShards({ copies: 2, nodes, rows }, () => true)
    if (next === rows) break
    rows = next.map(withWorkDone)
  }
  expect(planShards({ copies: 2, nodes, rows }, () => true)).toBe(rows)
  expect(rows.map(({ ready }) => [ready.length, ready.includes(3)])).toEqual(rows.map(() => [2, true]))
  expect(rows.filter(({ ready }) => ready.includes(1))).toHaveLength(8)
})

/**
 * Like `settle`, with a size for each shard and a retention limit for each node. No step may take a node beyond its
 * limit.
 */
function settleOnDisks(start, sizes, limits, isThere = () => true) {
  const replicas = ({ rows }, node) =>
    rows.flatMap(({ ready }, shard) => (ready.includes(node) ? [[shard, sizes[shard], 0]] : []))
  const used = (of, node) => replicas(of, node).reduce((sum, [, bytes]) => sum + bytes, 0)
  for (let now = start, step = 0; step < 500; step++) {
    const space = new DiskSpace(now, (node) => ({
      limitBytes: limits[node - 1],
      freeBytes: 1e9,
      replicas: replicas(now, node),
    }))
    const rows = planShards(now, isThere, space)
    if (rows === now.rows) return { loads: loads(now), waiting: shardsWithoutRoom(now, isThere, space).length }
    now = { ...now, rows: rows.map(withWorkDone) }
    for (const node of rows.flatMap(({ learning }) => learning))
      if (used(now, node) > limits[node - 1]) throw new Error('beyond the limit')
  }
  throw new Error('never settles')
}

it.each([
  ['a node is down, and the others are full', [44, 44, 44], 3, { loads: [4, 4, 4], waiting: 4 }],
  ['a node is down, and one has just enough room', [60, 59, 44], 3, { loads: [6, 5, 1], waiting: 1 }],
  ['a dead node of a full hive is replaced', [40, 40, 40, 40], 3, { loads: [4, 4, 0, 4], waiting: 0 }],
  ['a node joins a full hive', [40, 40, 40, 40], 0, { loads: [3, 3, 3, 3], waiting: 0 }],
  ['a small node joins', [99, 99, 99, 21], 0, { loads: [4, 4, 3, 1], waiting: 0 }],
  ['a small node nears its limit', [99, 99, 42], 0, { loads: [5, 4, 3], waiting: 0 }],
])('places only what fits: %s', (_, limits, down, expected) => {
  const rows = Array.from({ length: 6 }, (_, shard) => [[1 + (shard % 3), 1 + ((shard + 1) % 3)]])
  const nodes = limits.map((_, i) => ({ number: i + 1 }))
  const { loads, waiting } = settleOnDisks(table(nodes, rows), Array(6).fill(10), limits, (node) => node !== down)
  expect([loads.slice(0, 2).toSorted((a, b) => b - a), loads.slice(2), waiting].flat()).toEqual([
    ...expected.loads,
    expected.waiting,
  ])
})

it('comes to rest with any sizes of shards and disks', async () => {
  const node = fc.record({ limit: fc.integer({ min: 10, max: 200 }), zone: fc.constantFrom('', 'x', 'y') })
  const sizes = fc.array(fc.integer({ min: 5, max: 20 }), { minLength: 16, maxLength: 16 })
  const settles = (given, sizes) => {
    const nodes = given.map(({ zone }, i) => ({ number: i + 1, zone }))
    const rows = sizes.map((_, shard) => [[1 + (shard % 3), 1 + ((shard + 1) % 3)]])
    const limits = given.map(({ limit }) => limit)
    expect(settleOnDisks(table(nodes, rows), sizes, limits).waiting).toBe(0)
  }
  await fc.assert(fc.property(fc.array(node, { minLength: 3, maxLength: 7 }), sizes, settles), { seed: 1, numRuns: 30 })
})
