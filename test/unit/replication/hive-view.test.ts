// Which replica is read while node 2 has a long spool that node 1 lacks, and who has a gap if node 1 is read.
import { expect, it } from 'vitest'
import { HiveView } from '../../../src/replication/reading/hive-view.ts'
import { Gaps } from '../../../src/storage/shared/gaps.ts'

const end = 1_000

function viewOf({ behind, isSure }) {
  const peerView = (offset) => ({
    ends: [end],
    places: [{ log: 1, offset }],
    isSure: [isSure],
    isLost: [],
    isForgotten: [],
    completeMs: [],
  })
  return new HiveView({
    shards: new Map([[0, { ready: [1, 2], droppedMs: -Infinity }]]),
    views: new Map().set(1, peerView(end)).set(2, peerView(end - behind)),
    lacksSpooled: new Map().set(1, [0]).set(2, []),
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
  expect(view.preferred(0, [1, 2])).toEqual([preferred])
  expect({ rule: hasGap(true), client: hasGap(false) }).toEqual({ rule: hasRuleGap, client: true })
})
