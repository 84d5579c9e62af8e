// Single steps of the planners; placement.test.ts checks where they end. A row is written as its in-sync nodes, then
// `+` and its learners, `~` and its partial replicas, and `?` and its verified nodes: `12+3` is in-sync on the nodes 1
// and 2, and is being copied to node 3.
import { describe, expect, it } from 'vitest'
import { DiskSpace } from '../../../cluster/placement/disk-space.ts'
import { Hosts } from '../../../cluster/placement/hosts.ts'
import { planPartial, withoutPartial } from '../../../cluster/placement/plan-partial.ts'
import { planShards, shardsWithoutRoom } from '../../../cluster/placement/plan-shards.ts'
import { planWork, standIn } from '../../../cluster/placement/plan-work.ts'

const numbersOf = (digits?: string) => digits?.split('').map(Number)

function parseRow(text: string) {
  const [ready, learning = [], partial, verified] = /^(\d*)(?:\+(\d+))?(?:~(\d+))?(?:\?(\d*))?$/
    .exec(text)
    .slice(1)
    .map(numbersOf)
  return { ready, learning, partial, verified }
}

const printRow = ({ ready, learning, partial, verified }) =>
  [ready, learning.length > 0 ? ['+', learning] : [], partial ? ['~', partial] : [], verified ? ['?', verified] : []]
    .flat(2)
    .join('')

/** Each replica has the size `bytes`. `limits` has the retention limit of each node, and `zones` a letter for each. */
function hive(
  rows,
  { count = 3, copies = 2, down = [], draining = [], left = [], zones = '', limits = [], bytes = 10 } = {},
) {
  const stateOf = (node) => (draining.includes(node) ? 'draining' : left.includes(node) ? 'left' : 'member')
  const nodes = Array.from({ length: count }, (_, i) => ({
    number: i + 1,
    zone: zones[i] ?? '',
    state: stateOf(i + 1),
  }))
  const table = { copies, nodes, rows: rows.split(' ').map(parseRow) }
  const replicas = (node) => table.rows.flatMap(({ ready }, shard) => (ready.includes(node) ? [[shard, bytes, 0]] : []))
  const space = new DiskSpace(table, (node) => ({
    limitBytes: limits[node - 1] ?? 0,
    freeBytes: 1e9,
    replicas: replicas(node),
  }))
  return { table, space, isThere: (node) => !down.includes(node) }
}

/** @param expected null: the plan is the same array. */
function expectPlan(planned, { rows }, expected): void {
  expect(planned === rows ? null : planned.map(printRow).join(' ')).toBe(expected)
}

// prettier-ignore
it.each([
  ['waits while no node is there', '1+2', { down: [1, 2, 3] }, null],
  ['replaces a learner that is down', '1+2', { down: [2] }, '1+3'],
  ['counts a learner as a replica', '1+2', {}, null],
  ['builds two replicas at a time on a node', '1 1 1', { count: 2 }, '1+2 1+2 1'],
  ['counts the replicas that a node is building already', '1+2 1 1', { count: 2 }, '1+2 1+2 1'],
  ['keeps replicas that are down until their learners are in-sync', '134+2', { count: 4, down: [3, 4] }, null],
  ['keeps a lost replica that no node can replace, but not as the leader', '21 12 12', { count: 2, down: [2] }, '12 12 12'],
  ['gives it no leadership back', '12 12 12', { count: 2, down: [2] }, null],
  ['keeps it while fewer than all are replaced', '1234', { count: 4, copies: 3, down: [3, 4] }, null],
  ['removes it once it is replaced', '123?13', { down: [2] }, '13'],
  ['removes surplus replicas evenly', '123?123 123?123 123?123', {}, '12 13 23'],
  ['has the remaining replicas verified before it removes one', '123', {}, '123?'],
  ['waits for all of them', '123?13', {}, null],
  ['then removes the replica', '123?12', {}, '12'],
  ['ends the verification if no replica is surplus any more', '12?1', {}, '12'],
  ['balances nothing while a replica is built', '12+3 12 12', {}, null],
  ['balances nothing while a removal waits', '123? 12 12', {}, null],
  ['balances nothing while a replica has no room', '13 12 12', { down: [3], limits: [0, 20] }, null],
  ['balances although all replicas of a shard are down', '34 12 12', { count: 4, down: [3, 4] }, '34 21 12'],
  ['makes the least busy replica the leader', '123 123 123', { copies: 3 }, '213 312 123'],
  ['passes leadership on over several shards', '12 12 12 23 23', { zones: 'aba' }, '21 12 12 32 23'],
  ['moves no more replicas than needed', '1 1 1', { count: 2, copies: 1 }, '1+2 1 1'],
  ['moves different shards to different nodes', '1 1 1', { copies: 1 }, '1+2 1+3 1'],
  ['moves from the fullest node', '1 1 1 2 2', { copies: 1 }, '1+3 1 1 2 2'],
  ['moves from the newer of equally full nodes', '1 1 2 2', { copies: 1 }, '1 1 2+3 2'],
  ['moves to the emptiest node', '2 1 1 1', { copies: 1 }, '2 1+3 1 1'],
  ['moves one replica at a time to nodes with little room', '1 1 1 1 1', { copies: 1, bytes: 17, limits: [100, 21, 21] }, '1+2 1 1 1 1'],
  ['moves none to a node that would be as full', '1 1 1 1 1', { copies: 1, bytes: 17, limits: [100, 20, 20] }, null],
  ['leaves a node alone at 90 % of its limit', '1', { copies: 1, bytes: 72, limits: [80, 90, 10] }, null],
  ['relieves it above that, if another stays within 80 %', '1', { copies: 1, bytes: 72, limits: [79, 90, 10] }, '1+2'],
  ['does not relieve it otherwise', '1', { copies: 1, bytes: 72, limits: [79, 89, 10] }, null],
])('the planner of shards %s', (_, rows, options, expected) => {
  const { table, isThere, space } = hive(rows, options)
  expectPlan(planShards(table, isThere, space), table, expected)
})

// prettier-ignore
it.each([
  ['keeps its replica, but not as the leader', '21', { down: [2] }, '12'],
  ['does not replace it', '12', { down: [2] }, null],
  ['replaces it as a learner', '1+2', { down: [2] }, '1+3'],
  ['replaces a node whose wait is over', '12 13', { count: 4, down: [2, 3], awaited: [2] }, '12 13+4'],
  ['replaces it if a second replica is down', '123', { count: 5, copies: 3, down: [2, 3] }, '123+4'],
  ['adds a replica that the shard lacks anyway', '12', { count: 4, copies: 3, down: [2] }, '12+3'],
  ['adds only that one', '12+3', { count: 4, copies: 3, down: [2] }, null],
  ['replaces it, so that another node can be drained', '12+3', { count: 4, down: [2], draining: [1] }, '12+34'],
  ['moves no replica for balance', '12 13 13 13', { count: 4, down: [2] }, '12 31 31 13'],
])('while a node is awaited, the planner %s', (_, rows, { awaited, ...options }, expected) => {
  const { table, isThere, space } = hive(rows, options)
  const isAwaited = (node) => (awaited ?? options.down).includes(node)
  expectPlan(planShards(table, isThere, space, { isAwaited }), table, expected)
})

it.each([
  ['leaves its shards to the other replicas', '12 21', [], '21 21'],
  ['gets none for the sake of balance', '21 21', [], null],
  ['keeps those whose other replica is down', '12 21', [2], null],
])('a node that is catching up %s', (_, rows, down, expected) => {
  const { table, isThere, space } = hive(rows, { count: 2 })
  const conditions = { isCatchingUp: (node) => node === 1, isDown: (node) => down.includes(node) }
  expectPlan(planShards(table, isThere, space, conditions), table, expected)
})

it.each([
  ['1', { limits: [0, 9, 9] }, [0]],
  ['1', { limits: [0, 9, 10] }, []],
  ['1', { count: 1 }, []],
  ['1+2', { copies: 3, limits: [0, 99, 9] }, [0]],
])('the shards without room in %s with %j are %j', (rows, options, expected) => {
  const { table, isThere, space } = hive(rows, options)
  expect(shardsWithoutRoom(table, isThere, space)).toEqual(expected)
})

describe('the choice of a node', () => {
  const hostsOf = (rows, options) => {
    const { table, isThere, space } = hive(rows, options)
    return new Hosts(table, isThere, space)
  }

  it.each([
    ['another zone', '1 3', { zones: 'aab', limits: [0, 0, 20] }, 3],
    ['ample room', '1 3', { limits: [0, 12, 25] }, 3],
    ['few replicas, if all have ample room', '1 2 2 3', { limits: [0, 1000, 25] }, 3],
    ['a low number', '1', {}, 2],
  ])('for a new replica prefers %s', (_, rows, options, node) => {
    const hosts = hostsOf(rows, options)
    expect(
      [
        [2, 3],
        [3, 2],
      ].map((among) => hosts.chooseHost(0, parseRow('1'), among)),
    ).toEqual([node, node])
  })

  it.each([
    ['a shared zone', '123 3', { zones: 'aab', limits: [0, 0, 20] }, 2],
    ['a disk near its limit', '123 3', { limits: [10] }, 1],
    ['many replicas', '123 1', { limits: [0, 12] }, 1],
    ['a high number', '123', {}, 3],
  ])('for a removal prefers %s', (_, rows, options, node) => {
    const hosts = hostsOf(rows, options)
    expect(
      [
        [1, 2, 3],
        [3, 2, 1],
      ].map((ready) => hosts.mostDispensable(ready)),
    ).toEqual([node, node])
  })
})

describe('disk space', () => {
  const mib = 1 << 20
  const spaceOf = (rows, reports) =>
    new DiskSpace(
      hive(rows).table,
      (node) => reports[node] && { limitBytes: 0, freeBytes: mib, replicas: [], shards: 2, ...reports[node] },
    )

  it.each([
    { name: 'keeps a reserve of its free space', report: { freeBytes: 8 * mib }, bytes: 9 * mib },
    { name: 'keeps its limit', report: { freeBytes: 8 * mib, limitBytes: 5 * mib }, bytes: 5 * mib },
    { name: 'keeps a limit below its present size', report: { freeBytes: mib, limitBytes: 100 }, bytes: 100 },
    { name: 'takes nothing without the reserve', report: { freeBytes: mib - 1 }, bytes: -1 },
  ])('a node with 2 MiB of replicas $name', ({ report, bytes }) => {
    const space = spaceOf('1', { 1: { replicas: [[0, 2 * mib, 0]], ...report } })
    expect([space.fits(1, bytes), space.fits(1, bytes + 1), space.fits(2, Infinity)]).toEqual([bytes >= 0, false, true])
  })

  it('expects a replica to be as large as the largest in-sync one, or else as the average shard', () => {
    const space = spaceOf('12 1 3', { 1: { replicas: [[0, 30], [1, 10], [2, 1]] }, 2: { replicas: [[0, 20]] } }) // prettier-ignore
    expect([space.sizeOf(2, 0), space.sizeOf(3, 0), space.sizeOf(1, 2)]).toEqual([20, 30, 20])
  })

  it('expects every replica to grow by the pending imports of the others', () => {
    const space = spaceOf('12', {
      1: { replicas: [[0, 30]], pending: [[0, 20]] },
      2: { replicas: [[0, 35]], pending: [[0, 5]] },
    })
    expect([1, 2, 3].map((node) => space.finalSizeOf(node, 0))).toEqual([50, 50, 50])
  })

  it.each([
    [2, 103],
    [3, 110],
    [4, 113],
  ])('the splits up to shard %i need %i bytes', (child, bytes) => {
    const fits = (limitBytes, node = 1) =>
      spaceOf('1 1', {
        1: {
          limitBytes,
          replicas: [
            [0, 40, 3],
            [1, 60, 7],
          ],
        },
      }).fitsSplit(node, child)
    expect([fits(bytes), fits(bytes - 1), fits(1, 2)]).toEqual([true, false, true])
  })
})

// prettier-ignore
it.each([
  ['serves a shard whose replicas have all lost their disks', '+1', {}, '+1~2'],
  ['then makes that replica an in-sync one', '+1~2', {}, '2'],
  ['waits while no node is alive', '1', { down: [1, 2, 3] }, null],
  ['avoids draining nodes', '1', { down: [1], draining: [2] }, '1~3'],
  ['avoids learners', '1+2 3 3', { down: [1] }, '1+2~3 3 3'],
  ['takes a learner if there is no other node', '1+23', { down: [1] }, '1+23~2'],
  ['forgets one that is down beside a live one', '1~23', { down: [1, 2] }, '1~3'],
  ['forgets one on a node that has left', '1~23', { left: [2], draining: [3] }, '1~3'],
  ['promotes none while the lost node is a member', '1~2', { down: [1] }, null],
  ['promotes none while the draining node may return', '1~2', { down: [1], draining: [1], mayReturn: true }, null],
  ['promotes one when the draining node is given up', '1+3~2', { down: [1], draining: [1] }, '2'],
  ['builds one before it gives that node up', '1', { down: [1], draining: [1] }, '1~2'],
])('the planner of partial replicas %s', (_, rows, options, expected) => {
  const { table, isThere: isAlive } = hive(rows, options)
  expectPlan(planPartial(table, table.rows, isAlive, options.mayReturn ? () => true : isAlive), table, expected)
})

it('a node drops only its own partial replica', () => {
  expect(['1~23', '1~2', '1'].map((row) => printRow(withoutPartial(parseRow(row), 2)))).toEqual(['1~3', '1', '1'])
})

// prettier-ignore
it.each([
  ['waits while no node is alive', '12', [1, 1], { down: [1, 2] }, '12'],
  ['takes work from a draining node', '12', [1, 1], { draining: [2] }, '11'],
  ['accepts 5 % more than the mean', '112', [5, 100, 95], {}, '112'],
  ['moves a slot above that', '112', [5, 101, 94], {}, '212'],
  ['moves no slot that would only reverse the gap', '112', [20, 20, 20], {}, '112'],
  ['moves no empty slot to balance weights', '1112', [0, 10, 10, 0], {}, '1212'],
  ['gives a slot to the older of equally idle nodes', '33', [1, 1], { count: 3 }, '13'],
  ['takes from the next node if the busiest has one large slot', '12223', [100, 40, 40, 10, 10], { count: 3 }, '13223'],
  ['takes from no node that is at the mean or below', '1223', [70, 20, 20, 10], { count: 3 }, '1223'],
  ['ignores a gap of 1 % of the mean', '112', [1, 1004, 995], { uneven: 0 }, '112'],
  ['narrows a larger one', '112', [1, 1005, 994], { uneven: 0 }, '212'],
])('the planner of work %s', (_, work, groups, options, expected) => {
  const { table, isThere } = hive('1', { count: 2, ...options })
  const weights = { groups, targets: groups.map(() => 0) }
  expect(planWork({ ...table, work: numbersOf(work) }, isThere, weights, options).join('')).toBe(expected)
})

it('chooses the stand-ins that nodes of release 0.4 choose', () => {
  expect(Array.from({ length: 12 }, (_, slot) => standIn(slot, [1, 2, 3])).join('')).toBe('122132122332')
})

it('fits no replica into the reserve of a disk', () => {
  const report = { limitBytes: 0, freeBytes: 100e6, reservedBytes: 60e6, replicas: [], shards: 1 }
  const space = new DiskSpace(hive('1', {}).table, () => report)
  expect([space.fits(2, 40e6), space.fits(2, 41e6)]).toEqual([true, false])
})
