// Hundreds of groups at a time for receivers that are slow or have a limit: everybody hears of everything once,
// and nobody waits for somebody else.
import { expect, it } from 'vitest'
import { AlertmanagerCluster } from '../support/alertmanager/cluster.ts'

type Storm = { groups: number; peers?: number; peerTimeoutMs?: number; lastsMs: number }

async function storm(
  { groups, peers = 1, peerTimeoutMs = 15_000, lastsMs }: Storm,
  prepare: (cluster: AlertmanagerCluster) => void,
): Promise<{ calls: string[]; atMs: number[]; letters: number[] }> {
  const config =
    'route: { receiver: telephone, group_by: [alertname], group_wait: 1s }\nreceivers: [{ name: telephone }]'
  const cluster = new AlertmanagerCluster(Number(process.env['SIM_SEED'] ?? 7), {
    count: peers,
    config,
    peerTimeoutMs,
    gossip: {},
    mistake: null,
  })
  prepare(cluster)
  for (const member of cluster.members) void cluster.start(member)
  await cluster.clock.advance(20_000)
  const startsAtMs = cluster.clock.nowMs()
  const alerts = Array.from({ length: groups }, (_, i) => ({
    labels: { alertname: `Down${i}`, instance: 'a' },
    startsAtMs,
    endsAtMs: startsAtMs + 86_400_000,
  }))
  cluster.post(alerts)
  await cluster.clock.advance(lastsMs)
  for (const member of cluster.members) cluster.crash(member)
  const since = ({ atMs }: { atMs: number }): number => atMs - startsAtMs
  return {
    calls: cluster.calls.map(({ group }) => group),
    atMs: cluster.calls.map(since),
    letters: cluster.letters.map(since),
  }
}

const each = (groups: number): string[] => Array.from({ length: groups }, (_, i) => `Down${i}`).sort()

it('half of 300 groups are sent away for a second: all are told once, and soon', async () => {
  let count = 0
  const { calls, atMs, letters } = await storm({ groups: 300, lastsMs: 120_000 }, (cluster) => {
    cluster.limit = () => (count++ % 2 === 0 ? 1_000 : null)
  })
  expect(calls.toSorted()).toEqual(each(300))
  expect(Math.max(...atMs)).toBeLessThan(20_000)
  expect(letters).toHaveLength(300)
  expect(Math.max(...letters)).toBeLessThan(1_100)
})

/** One call a second, as Slack has it; whoever comes too early is to wait a second. */
function oneEachSecond(cluster: AlertmanagerCluster): { refused: () => number } {
  let freeMs = 0
  let refused = 0
  cluster.limit = () => {
    const nowMs = cluster.clock.nowMs()
    if (nowMs < freeMs) return (refused++, 1_000)
    freeMs = nowMs + 1_000
    return null
  }
  return { refused: () => refused }
}

it.each([1, 3])(
  'a receiver takes one call a second of %i peers: 60 groups are told once, with few attempts in vain',
  async (peers) => {
    let refused = (): number => 0
    const { calls } = await storm(
      { groups: 60, peers, lastsMs: 200_000 },
      (cluster) => ({ refused } = oneEachSecond(cluster)),
    )
    expect(calls.toSorted()).toEqual(each(60))
    expect(refused()).toBeLessThan(4 * 60 + 64 * peers)
  },
)

it('three peers and a receiver that takes three seconds for an answer: 100 groups are told once', async () => {
  const { calls } = await storm(
    { groups: 100, peers: 3, peerTimeoutMs: 5_000, lastsMs: 60_000 },
    ({ phone }) => (phone.delayMs = [3_000, 3_000]),
  )
  expect(calls.toSorted()).toEqual(each(100))
})
