// Ranks replicas with all combinations of facts. The expected results come from scores, instead of from narrowing.
import { expect, it } from 'vitest'
import { onFewestNodes, rankReplicas } from '../../../src/replication/reading/replica-ranking.ts'

/** The desirable value of each fact of a poll, the most important first. */
const bestPoll = {
  hasResponded: true,
  isFarBehind: false,
  lacksSpooled: false,
  isStuck: false,
  isPartitioned: false,
  hasReachedEnd: true,
  isEndConfirmed: true,
}
const healthy = { isLocal: false, hasLoss: false, isAlive: true, isReachable: true, isSlow: false, isInSameZone: true }

const combinations = (example) =>
  Object.keys(example).reduce(
    (all, key) => all.flatMap((one) => [false, true].map((value) => ({ ...one, [key]: value }))),
    [{}],
  )
const unpolled = combinations(healthy).map((facts) => ({ ...facts, polled: null }))
const polls = combinations(bestPoll)
const withPolls = (replicas, given) => replicas.flatMap((facts) => given.map((polled) => ({ ...facts, polled })))

/** Adds the scores. Higher is better. */
function scored(replica, node, isPartitioned) {
  const { hasLoss, polled, isLocal, isAlive, isReachable, isSlow, isInSameZone } = replica
  const digits = [!hasLoss, ...Object.keys(bestPoll).map((key) => polled?.[key] === bestPoll[key])]
  const completeness = parseInt(digits.map(Number).join(''), 2)
  const health = isPartitioned ? (isLocal ? 1 : 2 * isReachable) : isAlive * (1 + isReachable)
  return { ...replica, node, completeness, safety: 3 * completeness + health, speed: 2 * !isSlow + isInSameZone }
}

const bestBy = (score, replicas) => replicas.filter((one) => replicas.every((other) => one[score] >= other[score]))

function isRankedByScores(replicas, isPartitioned) {
  const { safest, quickest } = rankReplicas(replicas, isPartitioned)
  const usable = bestBy('completeness', replicas).filter(({ isAlive, isReachable }) => isAlive && isReachable)
  return (
    safest === bestBy('safety', replicas)[0].node &&
    quickest.join() ===
      bestBy('speed', usable)
        .map(({ node }) => node)
        .join()
  )
}

it.each([
  { name: 'two replicas without a poll', choices: [unpolled, unpolled] },
  { name: 'three replicas in one zone', choices: Array(3).fill(unpolled.filter(({ isInSameZone }) => isInSameZone)) },
  { name: 'two polled replicas', choices: Array(2).fill(withPolls([healthy], polls)) },
  {
    name: 'a leader beside a dead but complete follower',
    choices: [withPolls(unpolled, polls), withPolls([{ ...healthy, isAlive: false, isReachable: false }], [bestPoll])],
  },
  {
    name: 'a follower beside a leader with a loss',
    choices: [withPolls([{ ...healthy, hasLoss: true }], [bestPoll]), withPolls(unpolled, polls)],
  },
])('all combinations of $name', ({ choices }) => {
  for (const isPartitioned of [false, true]) {
    const shards = choices
      .map((replicas, i) => replicas.map((replica) => scored(replica, i + 1, isPartitioned)))
      .reduce((all, replicas) => all.flatMap((before) => replicas.map((replica) => [...before, replica])), [[]])

    expect(shards.length).toBeGreaterThanOrEqual(64 * 64)
    expect(shards.find((replicas) => !isRankedByScores(replicas, isPartitioned))).toBeUndefined()
  }
})

it.each([
  { name: 'a healthy follower', follower: {}, chosen: 2 },
  { name: 'a slow follower', follower: { isSlow: true }, chosen: 2 },
  { name: 'a dead follower', follower: { isAlive: false }, chosen: 1 },
  { name: 'a follower that lacks them too', follower: { lacksUnapplied: true }, chosen: 1 },
])('a leader that lacks unapplied records, beside $name', ({ follower, chosen }) => {
  const replicas = [
    { ...healthy, node: 1, polled: null, lacksUnapplied: true },
    { ...healthy, node: 2, polled: null, lacksUnapplied: false, ...follower },
  ]
  const { safest, quickest } = rankReplicas(replicas, false)
  expect([safest, quickest[0]]).toEqual([chosen, chosen])
})

it('a shard without replicas has no ranking', () => {
  expect(rankReplicas([], false)).toBeNull()
})

it.each([
  { name: 'this node comes first', own: 1, candidates: '21 23 23', chosen: [1, 2, 2] },
  { name: 'then the node with the most shards', own: 1, candidates: '24 34', chosen: [4, 4] },
  { name: 'a tie goes to the next number', own: 2, candidates: '143', chosen: [3] },
  { name: 'the first number follows the last', own: 4, candidates: '21', chosen: [1] },
  { name: 'a shard without candidates is left out', own: 1, candidates: ' 2', chosen: [undefined, 2] },
])('on the fewest nodes, $name', ({ own, candidates, chosen }) => {
  const byShard = candidates.split(' ').map((digits) => Array.from(digits, Number))
  const nodes = onFewestNodes(new Map(byShard.entries()), own)
  expect(byShard.map((_, shard) => nodes.get(shard))).toEqual(chosen)
})
