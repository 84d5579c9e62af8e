// A peer that is still sending to a receiver known as slow keeps its turn, unless it dies, hangs or keeps failing.
import { expect, it } from 'vitest'
import { AlertmanagerCluster } from '../../../support/alertmanager/cluster.ts'
import { configOf, firing, hiveOf, resolved } from '../../../support/alertmanager/embedded-hive.ts'

async function slowHive(takesMs, groupInterval = '5m') {
  const hive = await hiveOf(3, { config: configOf('', `group_interval: ${groupInterval}`) })
  hive.pager.takesMs = takesMs
  hive.post(hive.nodes[1], 3_600)
  return hive
}

it.each([
  [20, 2],
  [40, 3],
])('a receiver that takes %d seconds gets the first notification %d times, and others once', async (seconds, count) => {
  const { nodes, post, pagesWithin } = await slowHive(() => seconds * 1000)
  expect(await pagesWithin(200)).toHaveLength(count)
  post(nodes[1], 0)
  expect(await pagesWithin(600)).toEqual(resolved)
  post(nodes[1], 3_600)
  expect(await pagesWithin(200)).toEqual(firing)
  expect(nodes[1].alertmanager.decisions.ofGroup('{}:{}').map(({ why }) => why)).toContain(
    'another peer is still sending',
  )
  post(nodes[1], 0)
  expect(await pagesWithin(600)).toEqual(resolved)
})

it('only the next peer takes over, and soon, if the sender dies', async () => {
  const { nodes, crash, post, pagesWithin } = await slowHive(() => 40_000)
  await pagesWithin(200)
  post(nodes[1], 0)
  await pagesWithin(600)
  post(nodes[1], 3_600)
  expect(await pagesWithin(35)).toEqual(firing)
  crash(nodes[0])
  expect(await pagesWithin(8)).toEqual(firing)
  expect(await pagesWithin(200)).toEqual([])
})

it.each([
  ['fail at once', 0, '5m', 17],
  ['fail after 10 seconds', 10_000, '5m', 17],
  ['hang', 3_600_000, '5m', 17],
  ['hang at each of many flushes', 3_600_000, '10s', 17],
])('the next peer pages if the requests of the first one %s', async (_, takesMs, groupInterval, seconds) => {
  const { pager, pagesWithin } = await slowHive((from) => (from === 'n0' ? takesMs : 0), groupInterval)
  Object.assign(pager, { accepts: (from) => from !== 'n0', refusal: 503 })
  expect(await pagesWithin(seconds)).toEqual(firing)
  expect(await pagesWithin(200)).toEqual([])
})

it('separate Alertmanagers wait for each other too', async () => {
  const config = 'route: {receiver: r, group_wait: 1s, group_by: [alertname]}\nreceivers: [{name: r}]'
  const cluster = new AlertmanagerCluster(1, { count: 3, config, peerTimeoutMs: 15_000, gossip: {}, mistake: null })
  cluster.phone.delayMs = [20_000, 20_000]
  for (const member of cluster.members) await cluster.start(member)
  await cluster.clock.advance(15_000)
  for (const alertname of ['First', 'Second']) {
    const nowMs = cluster.clock.nowMs()
    cluster.post([{ labels: { alertname }, startsAtMs: nowMs, endsAtMs: nowMs + 600_000 }])
    await cluster.clock.advance(60_000)
  }
  expect(cluster.calls.map(({ group }) => group)).toEqual(['First', 'First', 'Second'])
})
