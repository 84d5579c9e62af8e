// Which nodes a query asks for which shards, and what its answer lacks.
import { expect, it } from 'vitest'
import { PromhiveError } from '../../../src/core/base/errors.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { HiveHolders } from '../../../src/replication/reading/hive-holders.ts'
import { Gaps } from '../../../src/storage/shards/shared/gaps.ts'
import { operations } from '../../../src/storage/shards/shared/operations.ts'

const nowMs = 1.7e12
/** Shard 0 is first on this node, node 1; shard 1 on node 2; shard 2 on node 3. */
const table = {
  revision: 1,
  copies: 2,
  nodes: [1, 2, 3].map((number) => ({ number, name: `node ${number}`, state: 'member' })),
  rows: [
    { ready: [1, 2], learning: [] },
    { ready: [2, 3], learning: [] },
    { ready: [3, 1], learning: [] },
  ],
}

/**
 * A hive as node 1 sees it. `asked` lists the requests: node:shards, then `?` where the node first looks up the ends of
 * the logs, `!` where no other node could answer, and `~` where partial replicas may.
 */
function hive({
  dead = [],
  unreached = [],
  failing = [],
  cutOff = [],
  rows = table.rows,
  quietMs = 0,
  lacking = -Infinity,
  logLost = [],
  behind = [],
} = {}) {
  const clock = simulatedClock(nowMs)
  const world = {
    dead: new Set(dead),
    unreached: new Set([...dead, ...unreached]),
    failing: new Set(failing),
    cutOff: new Set(cutOff),
  }
  const asked = []
  const ask = (node, name, { shards, offsets, isLookedUp, isPatient, isLastAttempt = isPatient, isPartial }) => {
    if (name === operations.lacking.name) return [shards.map((shard) => [shard, lacking])]
    asked.push(`${node}:${shards}${isLookedUp ? '?' : ''}${isLastAttempt ? '!' : ''}${isPartial ? '~' : ''}`)
    if (behind.includes(node) && offsets.includes(7)) throw new PromhiveError('UNAVAILABLE', 'the replica is behind')
    const mayMissWrites = (world.cutOff.has(node) || shards.some((shard) => logLost.includes(shard))) && !isLastAttempt
    if (!mayMissWrites && !world.failing.has(node) && !world.unreached.has(node))
      return shards.map((shard) => `${shard} of ${node}`)
    throw new PromhiveError('UNAVAILABLE', `node ${node} is away`, world.unreached.has(node) ? { node } : {})
  }
  const poll = (node, shards) => {
    if (world.unreached.has(node)) throw new PromhiveError('UNAVAILABLE', 'no answer')
    const isPartitioned = world.cutOff.has(node)
    const isLost = shards.map((shard) => logLost.includes(shard))
    return {
      isCutOff: isPartitioned,
      ends: shards.map(() => 7),
      isSure: shards.map(() => !isPartitioned),
      places: shards.map(() => ({ log: 1, offset: behind.includes(node) ? 6 : 7 })),
      isLost,
      isForgotten: shards.map(() => false),
      completeMs: shards.map(() => nowMs - 60_000),
      kept: [],
      table: null,
    }
  }
  const membership = {
    number: 1,
    table: { ...table, rows },
    fence: null,
    connectedForMs: Infinity,
    get isPartitioned() {
      return world.cutOff.has(1)
    },
    slowPartOf: () => undefined,
    sinceHeartbeatMs: () => 0,
    diskOf: () => undefined,
    unappliedOf: () => [],
    isAlive: (node) => !world.dead.has(node),
    isTakenOver: (node) => world.dead.has(node),
    onChange: () => () => {},
    learn: () => {},
  }
  const own = {
    quietMs,
    request: async (operation, _, about) => ask(1, operation.name, about),
    written: () => 0,
    probe: async () => {},
    view: async (shards) => poll(1, shards),
  }
  const peers = {
    request: async (node, request) => {
      if (request.kind === 'ping') return world.unreached.has(node) ? new Promise(() => {}) : 0
      return request.kind === 'look' ? poll(node, request.shards) : ask(node, request.operation, request)
    },
  }
  const holders = new HiveHolders({ membership, own, peers, clock, unsentSpools: { isEmpty: true } })
  const query = async (gaps) => {
    const answer = holders.requestAll(operations.series, null, undefined, gaps).catch((thrown) => thrown)
    await clock.advance(1_000)
    const found = await answer
    return Array.isArray(found) ? found.map(String).sort().join(', ') : found
  }
  return { query, asked, world, clock, own }
}

const gapsOf = (options) => new Gaps({ startMs: nowMs - 3_600_000, ...options })

it.each([
  ['each shard is read from its first node', {}, ['1:0', '2:1', '3:2'], '0 of 1, 1 of 2, 2 of 3'],
  ['a dead node is not asked', { dead: [3] }, ['1:0,2?', '2:1'], '0 of 1, 1 of 2, 2 of 1'],
  ['another node is asked where one fails', { failing: [2] }, ['1:0', '2:1', '3:2', '3:1?'], '0 of 1, 1 of 3, 2 of 3'],
  [
    'other replicas are better than those of a node that is cut off',
    { cutOff: [1] },
    ['2:0,1?!', '3:2!'],
    '0 of 2, 1 of 2, 2 of 3',
  ],
  [
    'ends are looked up where replicas are moving',
    { rows: [{ ready: [1, 2], learning: [3] }, { ready: [2, 3, 1], learning: [] }, table.rows[2]] },
    ['1:0?', '2:1?', '3:2'],
    '0 of 1, 1 of 2, 2 of 3',
  ],
  [
    'ends are looked up where the servers are quiet',
    { quietMs: 4_000 },
    ['1:0?', '2:1?', '3:2?'],
    '0 of 1, 1 of 2, 2 of 3',
  ],
])('%s', async (_, world, expected, answer) => {
  const { query, asked, clock } = hive(world)
  await clock.advance(11_000)
  expect(await query()).toBe(answer)
  expect(asked).toEqual(expected)
})

it('asks all nodes again before it gives up a shard', async () => {
  const { query, asked, world, clock } = hive({ failing: [2, 3] })
  void clock.sleep(200).then(() => world.failing.delete(3))
  expect(await query()).toBe('0 of 1, 1 of 3, 2 of 3')
  expect(asked).toEqual(['1:0', '2:1', '3:2', '2:1!', '3:2!', '3:1?!'])
})

it('says why a shard cannot be read', async () => {
  const { query } = hive({ dead: [2, 3] })
  const failure = await query()
  expect(failure).toMatchObject({ code: 'UNAVAILABLE', detail: { shard: 1 } })
  expect(failure.message).toBe('cannot read shard 1: no node with a replica responds: node 2 is down; node 3 is down')
})

it('answers without a lost shard where the caller takes gaps, and does not ask for it again at once', async () => {
  const { query, asked, world, clock } = hive({ dead: [2, 3] })
  const gaps = gapsOf()
  expect(await query(gaps)).toBe('0 of 1, 2 of 1')
  expect(gaps.warnings()).toEqual([expect.stringContaining('the series of 1 of 3 shards are missing')])
  asked.length = 0
  await query(gapsOf())
  expect(asked).toEqual(['1:0,2?'])
  world.dead.clear()
  world.unreached.clear()
  await clock.advance(10_000)
  const later = gapsOf()
  expect(await query(later)).toBe('0 of 1, 1 of 2, 2 of 3')
  expect(later.isEmpty).toBe(true)
})

it('does not wait for the nodes of a lost shard again, until one of them answers a ping', async () => {
  const { query, asked, world, clock } = hive({ dead: [2, 3] })
  await query(gapsOf())
  await clock.advance(60_000)
  asked.length = 0
  expect(await query(gapsOf())).toBe('0 of 1, 2 of 1')
  expect(asked).toEqual(['1:0,2'])
  // it is still unresponsive on the servers
  world.unreached.delete(2)
  await clock.advance(5_000)
  expect(await query(gapsOf())).toBe('0 of 1, 1 of 2, 2 of 1')
})

const partial = [table.rows[0], { ready: [2], learning: [], partial: [3] }, table.rows[2]]
const lackingMs = nowMs - 600_000
it.each([
  [
    'says which samples it lacks',
    {},
    lackingMs,
    '1 of 3',
    'samples from before 2023-11-14T22:03:20.000Z may be missing',
  ],
  [
    'is not read for a value over the whole range',
    { needsWholeRange: true },
    lackingMs,
    '',
    'the series of 1 of 3 shards are missing',
  ],
  ['lacks nothing that the query needs', { needsWholeRange: true }, nowMs - 7_200_000, '1 of 3', undefined],
])('a partial replica %s', async (_, options, lacking, answer, warning) => {
  const { query } = hive({ dead: [2], rows: partial, lacking })
  const gaps = gapsOf(options)
  expect(await query(gaps)).toBe(['0 of 1', answer, '2 of 3'].filter((one) => one !== '').join(', '))
  expect(gaps.warnings()).toEqual(warning === undefined ? [] : [expect.stringContaining(warning)])
})

it('waits for samples of a lost log that another node has yet to write', async () => {
  const owed = [{ first: 9, base: 5, owed: { nodes: [2], toMs: lackingMs } }]
  const rows = [{ ready: [1, 2], learning: [], logs: owed }, ...table.rows.slice(1)]
  const some = gapsOf()
  const whole = gapsOf({ needsWholeRange: true })
  expect(await hive({ rows }).query(some)).toBe('0 of 1, 1 of 2, 2 of 3')
  expect(some.warnings()).toEqual([expect.stringContaining('samples from before')])
  expect(await hive({ rows }).query(whole)).toBe('1 of 2, 2 of 3')
  expect(whole.warnings()).toEqual([expect.stringContaining('the series of 1 of 3 shards are missing')])
})

it('says that samples may be missing while the servers have lost a log', async () => {
  const gaps = gapsOf()
  expect(await hive({ logLost: [1] }).query(gaps)).toBe('0 of 1, 1 of 2, 2 of 3')
  expect(gaps.warnings()).toEqual([
    'partial response: in 1 of 3 shards, samples may be missing until their log continues, because the NATS servers have lost it',
  ])
})

it('without NATS, a node that was dead before may have returned behind a split', async () => {
  const { query } = hive({ cutOff: [1, 2], dead: [3], quietMs: 10_000 })
  const gaps = gapsOf()
  await query(gaps)
  expect(gaps.warnings()).toEqual([expect.stringContaining('because this part of the hive is cut off')])
})

it('says since when a part of the hive that is partitioned may lack samples', async () => {
  const { query, asked } = hive({ cutOff: [1, 2], unreached: [3] })
  const gaps = gapsOf()
  expect(await query(gaps)).toBe('0 of 2, 1 of 2, 2 of 1')
  expect(gaps.warnings()).toEqual([
    expect.stringContaining(`samples written since ${new Date(nowMs - 60_000).toISOString()} may be missing`),
  ])
  expect(asked).toEqual(['2:0,1!', '1:2!'])
})

const everywhere = [{ ready: [2, 3, 1], learning: [] }]
it.each([
  { name: 'a rule has no gap once the others are taken over', isOfRule: true, world: { dead: [2, 3] }, hasGap: false },
  {
    name: 'a rule has a gap while one of them keeps its work',
    isOfRule: true,
    world: { dead: [2], unreached: [3] },
    hasGap: true,
  },
  { name: 'a client keeps its warning', isOfRule: false, world: { dead: [2, 3] }, hasGap: true },
  {
    name: 'a rule reads a replica that lacks the last acked record',
    isOfRule: true,
    world: { dead: [2, 3], behind: [1] },
    hasGap: false,
  },
  {
    name: 'a client reads that replica with a warning',
    isOfRule: false,
    world: { dead: [2, 3], behind: [1] },
    hasGap: true,
  },
])('on a survivor without NATS, $name', async ({ isOfRule, world, hasGap }) => {
  const { query, asked } = hive({ rows: everywhere, cutOff: [1], ...world })
  const gaps = gapsOf({ isOfRule })
  expect(await query(gaps)).toBe('0 of 1')
  expect(asked).toHaveLength(1)
  expect(gaps.isEmpty).toBe(!hasGap)
})

it('does not read a replica that is behind for a caller that accepts no gaps', async () => {
  const { query } = hive({ rows: everywhere, cutOff: [1], dead: [2, 3], behind: [1] })
  expect(await query()).toMatchObject({ code: 'UNAVAILABLE' })
})

it('reads a replica that has yet to follow a new log, and skips first attempts while it spools', async () => {
  const { query, asked, own } = hive({ rows: [{ ready: [1, 2], learning: [] }], logLost: [0], behind: [1, 2] })
  const requestsOfRule = async () => {
    expect(await query(gapsOf({ isOfRule: true }))).toBe('0 of 1')
    return asked.splice(0)
  }
  own.isSpooling = true
  expect(await requestsOfRule()).toEqual(['1:0', '2:0?', '1:0!'])
  expect(await requestsOfRule()).toEqual(['1:0!'])
  own.isSpooling = false
  expect(await requestsOfRule()).toEqual(['1:0', '2:0?', '1:0!'])
})
