// Which replica is read while node 2 has a long spool that node 1 lacks, and who has a gap if node 1 is read.
import { expect, it } from 'vitest'
import { HiveView } from '../../../src/replication/reading/hive-view.ts'
import { Gaps } from '../../../src/storage/shards/shared/gaps.ts'
import { rankReplicas } from '../../../src/replication/reading/replica-ranking.ts'

const end = 1_000

function preferredIn(view, nodes) {
  const replicas = nodes.map((node) => ({ node, isAlive: true, isReachable: true, polled: view.replica(0, node) }))
  return rankReplicas(replicas, false).quickest
}

function viewOf({ behind, isSure, ready = [1, 2], lacking = [1] }) {
  const peerView = (offset) => ({
    ends: [end],
    places: [{ log: 1, offset }],
    isSure: [isSure],
    isLost: [],
    isForgotten: [],
    completeMs: [],
  })
  return new HiveView({
    shards: new Map([[0, { ready, droppedMs: -Infinity }]]),
    views: new Map().set(1, peerView(end)).set(2, peerView(end - behind)),
    lacksSpooled: new Map([1, 2].map((node) => [node, lacking.includes(node) ? [0] : []])),
    unreached: [],
    isTakenOver: true,
    acceptsGaps: true,
    isWithoutLogs: !isSure,
  })
}

it.each([
  { name: 'node 2 was the survivor', behind: 200, isSure: true, preferred: 2, hasRuleGap: true },
  { name: 'node 2 returns from a long partition', behind: 201, isSure: true, preferred: 1, hasRuleGap: false },
  {
    name: 'NATS is down, so that the spool has the only new samples',
    behind: 201,
    isSure: false,
    preferred: 1,
    hasRuleGap: true,
  },
])('$name', ({ preferred, hasRuleGap, ...state }) => {
  const view = viewOf(state)
  const hasGap = (isOfRule) => {
    const gaps = new Gaps({ startMs: 0, isOfRule })
    view.noteGaps(gaps, 0, 1)
    return !gaps.isEmpty
  }
  expect(preferredIn(view, [1, 2])).toEqual([preferred])
  expect({ rule: hasGap(true), client: hasGap(false) }).toEqual({ rule: hasRuleGap, client: true })
})

it.each([
  { name: 'its replica is far behind', behind: 201, isBacklogged: true },
  { name: 'it has no in-sync replica', behind: 0, ready: [1], isBacklogged: true },
  { name: 'its replica is current', behind: 200, isBacklogged: false },
  { name: 'its current replica has yet to get the hints', behind: 0, lacking: [1, 2], isBacklogged: false },
  { name: 'node 1 has the hints', behind: 201, lacking: [], isBacklogged: false },
  { name: 'no current replica responds', behind: 201, ready: [2, 3], lacking: [2], isBacklogged: false },
])('node 2 is backlogged if $name: $isBacklogged', ({ isBacklogged, ...state }) => {
  expect(viewOf({ ...state, isSure: true }).isBacklogged(0, 2)).toBe(isBacklogged)
})

it.each([
  { behind: 0, preferred: [2, 1] },
  { behind: 1, preferred: [1] },
])('without a spool, $preferred may be read if the leader is $behind behind', ({ behind, preferred }) => {
  expect(preferredIn(viewOf({ behind, isSure: true, lacking: [] }), [2, 1])).toEqual(preferred)
})
