// What a node does with its replica of a shard, for each thing that the table of the hive may say and each replica that
// the node may have.
import { modulusOf } from '../../../protocols/bus/shard-numbers.ts'
import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { ReplicaResponder } from '../../../src/replication/reading/replica-responder.ts'
import { ShardReplicas } from '../../../src/replication/replicas/shard-replicas.ts'
import { KnownLosses } from '../../../src/storage/shards/main/known-losses.ts'

/** Node 1 with a replica of each shard in `held`; `done` lists what it has the storage and the table do. */
function node(rows, held, changes = {}) {
  const clock = simulatedClock(1.7e12)
  const done = []
  const replicas = new Map(held.map((log, shard) => [shard, log]).filter(([, log]) => log !== undefined))
  const change = (what, to) => async (shard) => {
    done.push(`${what} ${shard}`)
    membership.table.rows[shard] = { ...membership.table.rows[shard], ready: [2], learning: [], partial: [], ...to }
  }
  const membership = {
    number: 1,
    isPartitioned: false,
    fullNodes: new Set(),
    steadyMs: Infinity,
    unclaimedMs: () => Infinity,
    alive: [1, 2],
    diskOf: () => undefined,
    table: { rows, nodes: [] },
    isAlive: (one) => membership.alive.includes(one),
    onChange: (handler) => ((membership.changed = handler), () => {}),
    promote: change('promote', { ready: [1, 2] }),
    demote: change('demote', { learning: [1] }),
    dropPartial: change('give way', {}),
    changeRow: async () => {},
  }
  const workers = {
    losses: new KnownLosses(),
    headBytes: 0,
    holds: (shard) => replicas.has(shard),
    positionOf: (shard) => (replicas.has(shard) ? { log: replicas.get(shard), offset: 5 } : null),
    hold: async (shard) => void (done.push(`open ${shard}`), replicas.set(shard, 1)),
    drop: async (shard) => void (done.push(`drop ${shard}`), replicas.delete(shard)),
    modulusOf: (shard) => modulusOf(shard, rows.length),
    awaitsSplit: () => false,
    isFollowing: () => true,
    appliedTo: () => 5,
    receivedTo: () => 5,
    sendDeferred: () => {},
    requestAbout: (_, { name }) =>
      clock.sleep(10).then(() => (name === 'lacking' ? [changes.lacking ?? []] : ['an answer'])),
  }
  const fetcher = {
    progress: new Map(),
    clear: () => {},
    fetchReplica: async (shard, from, clear) => {
      await clear()
      done.push(`fetch ${shard} from ${from}`)
      return { release: async () => void done.push(`release ${shard}`) }
    },
  }
  const hiveLog = {
    forget() {},
    status: { refresh: async () => ({ end: 5 }), sureMs: Infinity, confirmed: { completeMs: () => 0 } },
  }
  const log = { end: () => 5, refresh: async () => {}, exists: async () => true }
  const peers = { request: async () => [] }
  const parts = {
    membership,
    workers,
    fetcher,
    hiveLog,
    log,
    peers,
    clock,
    logger: silentLogger,
    isTorn: () => false,
    ...changes,
  }
  parts.diskRoom = { admits: () => true, fitsAfterCopy: async () => true }
  return { ...parts, replicas: new ShardReplicas(parts), done }
}

const whole = ['fetch 0 from 2', 'open 0', 'release 0', 'promote 0']
const rows = [
  // what the table says of node 1, its replica: undefined, of log 1 or of a former log; what the node does
  [{ ready: [2], learning: [1] }, undefined, whole],
  [{ ready: [2], learning: [1] }, 1, ['promote 0']],
  [{ ready: [2], learning: [1] }, 9, []],
  [{ ready: [1, 2], learning: [] }, undefined, ['demote 0', ...whole]],
  [{ ready: [1, 2], learning: [] }, 1, []],
  [{ ready: [1, 2], learning: [] }, 9, []],
  [{ ready: [3], learning: [], partial: [1] }, undefined, ['open 0']],
  [{ ready: [3], learning: [], partial: [1] }, 1, []],
  [{ ready: [3], learning: [], partial: [1] }, 9, []],
  [{ ready: [2], learning: [], partial: [1] }, undefined, ['open 0', 'give way 0', 'drop 0']],
  [{ ready: [2], learning: [], partial: [1] }, 1, ['give way 0', 'drop 0']],
  [{ ready: [2], learning: [], partial: [1] }, 9, []],
  [{ ready: [3], learning: [1], partial: [1] }, undefined, ['open 0']],
  [{ ready: [3], learning: [1], partial: [1] }, 1, []],
  [{ ready: [2], learning: [] }, undefined, []],
  [{ ready: [2], learning: [] }, 1, ['drop 0']],
  [{ ready: [2], learning: [] }, 9, []],
]

it.each(rows)('%j with a replica of log %s', async (row, log, expected) => {
  const { clock, done } = node([row], [log])
  await clock.advance(100)
  expect(done).toEqual(expected)
})

it('replaces a partial replica where it is to have an in-sync one', async () => {
  const { clock, done } = node([{ ready: [2], learning: [1] }], [1], { lacking: [[0, 1.6e12]] })
  await clock.advance(100)
  expect(done).toEqual(['drop 0', ...whole])
})

it('makes an outdated replica anew', async () => {
  const { clock, replicas, done } = node([{ ready: [1, 2], learning: [] }], [1])
  replicas.renew(0)
  expect(replicas.outdated).toBe(1)
  await clock.advance(100)
  expect(done).toEqual(['demote 0', 'drop 0', ...whole])
  expect(replicas.outdated).toBe(0)
})

it('releases a transfer if the new replica cannot be opened', async () => {
  const { clock, done, workers } = node([{ ready: [2], learning: [1] }], [])
  workers.hold = () => Promise.reject(new Error('the worker has ended'))
  await clock.advance(100)
  expect(done).toEqual(['fetch 0 from 2', 'release 0'])
})

it('makes two replicas at a time, and waits after a failure', async () => {
  const row = { ready: [2], learning: [1] }
  const fetcher = { progress: new Map(), fetchReplica: () => Promise.reject(new Error('the other node ends')) }
  const { clock, replicas } = node([row, row, row], [], { fetcher })
  const moving = () => [0, 1, 2].filter((shard) => replicas.isMoving(shard))
  await clock.advance(1_900)
  expect(moving()).toEqual([0, 1])
  fetcher.fetchReplica = async () => ({ release: async () => {} })
  await clock.advance(2_000)
  expect(moving()).toEqual([])
  expect([0, 1, 2].map((shard) => replicas.matchesTable(shard))).toEqual([true, true, true])
})

it('gives no answer that lacks a replica which was dropped meanwhile', async () => {
  const { clock, membership, ...parts } = node([{ ready: [1, 2], learning: [] }], [1])
  const answers = new ReplicaResponder({ clock, membership, ...parts })
  const ask = () => {
    const answer = answers.request({}, null, { shards: [0], offsets: [5], isLookedUp: false, isLastAttempt: false })
    answer.catch(() => {})
    return answer
  }
  const before = ask()
  await clock.advance(100)
  expect(await before).toEqual(['an answer'])
  const during = ask()
  membership.table = { rows: [{ ready: [2], learning: [] }], nodes: [] }
  membership.changed()
  await clock.advance(100)
  await expect(during).rejects.toMatchObject({ code: 'UNAVAILABLE' })
})

// how long ago: the logs paused, heartbeats paused, another node claimed the shard, the servers confirmed the end of
// its log
it.each([
  {
    name: 'little is written',
    sureMs: 0,
    steadyMs: 600_000,
    unclaimedMs: 600_000,
    completeMs: 60_000,
    expected: 'answers',
  },
  {
    name: 'another node is away',
    sureMs: 600_000,
    steadyMs: 0,
    unclaimedMs: 600_000,
    completeMs: 60_000,
    expected: 'answers',
  },
  {
    name: 'a split has just healed',
    sureMs: 1_000,
    steadyMs: 0,
    unclaimedMs: 600_000,
    completeMs: 60_000,
    expected: 'refuses',
  },
  {
    name: 'a split healed long ago, and this log is still silent',
    sureMs: 30_000,
    steadyMs: 30_000,
    unclaimedMs: 600_000,
    completeMs: 60_000,
    expected: 'refuses',
  },
  {
    name: 'the end was confirmed while another node still acknowledged records',
    sureMs: 30_000,
    steadyMs: 30_000,
    unclaimedMs: 600_000,
    completeMs: 25_000,
    expected: 'refuses',
  },
  {
    name: 'the end was confirmed after that',
    sureMs: 30_000,
    steadyMs: 30_000,
    unclaimedMs: 600_000,
    completeMs: 15_000,
    expected: 'answers',
  },
  {
    name: 'others have not heard this node',
    sureMs: 1_000,
    steadyMs: 600_000,
    unclaimedMs: 1_000,
    completeMs: 60_000,
    expected: 'refuses',
  },
])(
  'the first node of a shard whose log has no leader, when $name',
  async ({ sureMs, steadyMs, unclaimedMs, completeMs, expected }) => {
    const { clock, membership, ...parts } = node([{ ready: [1, 2], learning: [] }], [1])
    Object.assign(membership, { steadyMs, unclaimedMs: () => unclaimedMs })
    const endOf = () => Promise.reject(new Error('refuses'))
    Object.assign(parts.hiveLog.status, {
      sureMs,
      endOf,
      confirmed: { completeMs: () => clock.monotonicMs() - completeMs },
    })
    const answers = new ReplicaResponder({ clock, membership, ...parts })
    const outcome = answers
      .request({}, null, { shards: [0], offsets: [5], isLookedUp: false, isLastAttempt: false })
      .then(
        () => 'answers',
        ({ message }) => message,
      )
    await clock.advance(100)
    expect(await outcome).toBe(expected)
  },
)
