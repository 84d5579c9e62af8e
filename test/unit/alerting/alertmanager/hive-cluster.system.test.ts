// The cluster of the embedded Alertmanagers of a hive.
import { expect, it } from 'vitest'
import { configOf, firing, hiveOf, resolved } from '../../../support/alertmanager/embedded-hive.ts'

it.each([5, 19])('pages once within three peer timeouts if the first %d of 20 nodes cannot', async (failing) => {
  const { nodes, pager, post, pagesWithin } = await hiveOf(20)
  pager.accepts = (from) => Number(from.slice(1)) >= failing
  post(nodes[7], 600)
  expect(await pagesWithin(47)).toEqual(firing)
  for (const { alertmanager } of nodes)
    expect(alertmanager.decisions.ofGroup('{}:{}').filter(({ kind }) => kind === 'sent')).toHaveLength(1)
})

it('does not revive an alert that has expired', async () => {
  const { nodes, post, pagesWithin, crash, start } = await hiveOf(2)
  post(nodes[1], 90)
  expect(await pagesWithin(30)).toEqual(firing)
  crash(nodes[0])
  expect(await pagesWithin(4_000)).toEqual(resolved)
  crash(nodes[1])
  for (const node of nodes) await start(node)
  expect(await pagesWithin(2_000)).toEqual([])
  expect(nodes.map(({ alertmanager }) => alertmanager.store.size)).toEqual([0, 0])
})

it('does not page for the old alerts of a drained node that starts again', async () => {
  const { nodes, post, pagesWithin, crash, start } = await hiveOf(2)
  post(nodes[1], 90)
  expect(await pagesWithin(30)).toEqual(firing)
  nodes[0].state = 'left'
  crash(nodes[0])
  expect(await pagesWithin(1_900)).toEqual(resolved)
  nodes[0].state = 'member'
  await start(nodes[0], true)
  expect(await pagesWithin(200)).toEqual([])
})

it('gives a new node the resolutions that a node which is down has missed', async () => {
  const { nodes, post, pagesWithin, crash, start } = await hiveOf(3)
  crash(nodes[0])
  post(nodes[1], 90)
  expect(await pagesWithin(30)).toEqual(firing)
  crash(nodes[2])
  expect(await pagesWithin(1_200)).toEqual(resolved)
  await start(nodes[0])
  await pagesWithin(20)
  await start(nodes[2])
  expect(await pagesWithin(200)).toEqual([])
})

it('keeps no copy of the labels for each notification of another node', async () => {
  const { nodes, post, pagesWithin } = await hiveOf(2)
  post(nodes[0], 90)
  await pagesWithin(5)
  const { decisions, store } = nodes[1].alertmanager
  expect(decisions.ofGroup('{}:{}').find(({ kind }) => kind === 'sent').alerts[0]).toBe([...store.all()][0].identity)
})

it('sends a resolution that was due at a crash, even weeks later', async () => {
  const { nodes, post, pagesWithin, crash, start } = await hiveOf(1)
  post(nodes[0], 10)
  expect(await pagesWithin(20)).toEqual(firing)
  crash(nodes[0])
  await pagesWithin(20 * 86_400)
  await start(nodes[0])
  expect(await pagesWithin(70)).toEqual(resolved)
})

it('shares more alerts than fit into one request', async () => {
  const { nodes, post, pagesWithin, crash, start } = await hiveOf(3)
  crash(nodes[2])
  for (let i = 0; i < 50; i++) post(nodes[0], 600, `A${i}`, ['text', 'x'.repeat(100_000)])
  await pagesWithin(2)
  await start(nodes[2])
  expect(nodes.map(({ alertmanager }) => alertmanager.store.size)).toEqual([50, 50, 50])
})

it('names a node without an Alertmanager, and does not wait for it', async () => {
  const { nodes, notices, pagesWithin, crash } = await hiveOf(2)
  crash(nodes[0])
  nodes[0].respond = () => ({ name: '', parts: [] })
  await pagesWithin(7)
  expect([[...notices.values()], nodes[1].alertmanager.peer.position()]).toEqual([[['n0:1']], 0])
})

it("gives match_re Alertmanager's group key, once the incident under the legacy key is resolved", async () => {
  const { nodes, post, pagesWithin } = await hiveOf(2)
  const apply = (route) => nodes.forEach(({ alertmanager }) => alertmanager.apply(configOf(route)))
  // This route has the key that match_re had in release 0.3
  apply('{matchers: [alertname=~"D.*"]}')
  post(nodes[0], 100)
  expect(await pagesWithin(30)).toEqual(['firing {}/{alertname=~"D.*"}:{}'])
  apply('{match_re: {alertname: D.*}}')
  expect(await pagesWithin(150)).toEqual(['resolved {}/{alertname=~"D.*"}:{}'])
  post(nodes[0], 100)
  expect(await pagesWithin(30)).toEqual(['firing {}/{alertname=~"^(?:D.*)$"}:{}'])
})

it('a waiting peer does not page out of turn when the legacy key ends', async () => {
  const { nodes, post, pagesWithin } = await hiveOf(3)
  const apply = (route) =>
    nodes.forEach(({ alertmanager }) => alertmanager.apply(configOf(`{${route}, group_wait: 10s, group_interval: 2s}`)))
  apply('matchers: [alertname=~"D.*"]')
  post(nodes[0], 60)
  expect(await pagesWithin(11)).toHaveLength(1)
  apply('match_re: {alertname: D.*}')
  expect(await pagesWithin(54)).toEqual(['resolved {}/{alertname=~"D.*"}:{}'])
  post(nodes[0], 100)
  expect(await pagesWithin(9)).toEqual([])
  expect(await pagesWithin(60)).toEqual(['firing {}/{alertname=~"^(?:D.*)$"}:{}'])
})

it('keeps the order of peers after an upgrade, also if only the peer at position 0 had sent a notification', async () => {
  const { nodes, pager, post, pagesWithin, crash, start } = await hiveOf(2)
  crash(nodes[1])
  post(nodes[0], 600)
  expect(await pagesWithin(30)).toEqual(firing)
  crash(nodes[0])
  for (const { disk } of nodes) disk.remove('/data/alerts')
  for (const node of nodes) await start(node)
  const senders = []
  pager.accepts = (from) => senders.push(from) && from === 'n1'
  post(nodes[1], 600, 'Other')
  // The peer at position 0 waits 15 seconds for the rules, and the next one a peer timeout longer
  expect([await pagesWithin(25), senders]).toEqual([[], ['n0']])
  expect(await pagesWithin(10)).toEqual(firing)
})

it('pages once if nodes notice at different times that the first one has stopped', async () => {
  const { nodes, pager, post, pagesWithin, crash } = await hiveOf(3)
  const senders = []
  pager.accepts = (from) => senders.push(from)
  crash(nodes[0])
  // Its push fails, so at the flush both nodes count themselves as second
  post(nodes[2], 600)
  expect([await pagesWithin(13), await pagesWithin(2), senders]).toEqual([[], firing, ['n1']])
  expect(await pagesWithin(60)).toEqual([])
})

it('repairs a missed push, and does not exchange unchanged alerts for ever', async () => {
  const { nodes, post, pagesWithin } = await hiveOf(2)
  const { respond } = nodes[1]
  nodes[1].respond = (request) => respond({ ...request, parts: [] })
  post(nodes[0], 3_600)
  await pagesWithin(5)
  expect(nodes[1].alertmanager.store.size).toBe(0)
  const keys = new Set()
  nodes[1].respond = (request) => (request.parts.forEach(({ key }) => keys.add(key)), respond(request))
  await pagesWithin(200)
  expect(nodes[1].alertmanager.store.size).toBe(1)
  keys.clear()
  await pagesWithin(200)
  // The notification log, the decisions and the last deliveries are always sent whole
  expect([...keys]).toEqual(['nfl', 'dec', 'dlv'])
})

it('keeps the latest time at which a rule has seen an alert', async () => {
  const { nodes, pagesWithin } = await hiveOf(2)
  const labels = ['alertname', 'Down']
  const nowMs = nodes[0].machine.clock.nowMs()
  for (const [i, seenAtMs] of [nowMs, nowMs - 60_000].entries()) {
    const origin = { rule: 'r', labels, activeAtMs: 1, seenAtMs }
    nodes[i].own.take([
      { labels, annotations: [], startsAtMs: 1, endsAtMs: nowMs + 60_000 + i, generatorUrl: '', origin },
    ])
    await pagesWithin(1)
  }
  for (const { own } of nodes) expect(own.firing('r')).toMatchObject([{ seenAtMs: nowMs }])
})
