// The alerts of a node that was drained never fire again, because the others have forgotten their resolutions.
import { expect, it } from 'vitest'
import { firing, hiveOf, resolved } from '../../../support/alertmanager/embedded-hive.ts'

/** Node 0 freezes while an alert fires and is drained. The alert ends, and two hours pass. */
async function frozen() {
  const hive = await hiveOf(3)
  const { nodes, table, send, pagesWithin } = hive
  send(nodes[1])
  expect(await pagesWithin(30)).toEqual(firing)
  const [node] = nodes
  const { respond } = node
  node.machine.pause()
  delete node.respond
  node.staleTable = {
    revision: table.revision,
    nodes: nodes.map(({ number, state, address }) => ({ number, state, address })),
  }
  const setState = (state) => ((node.state = state), table.revision++)
  setState('left')
  send(nodes[1], 0)
  expect(await pagesWithin(7_200)).toEqual(resolved)
  const wake = () => ((node.respond = respond), node.machine.resume())
  return { ...hive, node, setState, wake, sizes: () => nodes.map(({ alertmanager }) => alertmanager.store.size) }
}

it.each(['learns it from the table', 'has no NATS'])(
  'a frozen node that was drained and %s revives nothing',
  async (how) => {
    const { nodes, node, setState, wake, sizes, send, pager, pagesWithin } = await frozen()
    if (how !== 'has no NATS') delete node.staleTable
    wake()
    expect([await pagesWithin(100), sizes()]).toEqual([[], [0, 0, 0]])
    delete node.staleTable
    setState('member')
    expect([await pagesWithin(400), sizes()]).toEqual([[], [0, 0, 0]])
    pager.accepts = (from) => from === 'n0'
    send(nodes[1])
    expect(await pagesWithin(5)).toEqual(firing)
  },
)

it('a node that has learned of its drain from a peer does not find the alerts on its disk again', async () => {
  const { node, setState, wake, sizes, crash, start, pagesWithin } = await frozen()
  wake()
  await pagesWithin(5)
  crash(node)
  delete node.staleTable
  setState('member')
  await start(node)
  expect([await pagesWithin(400), sizes()]).toEqual([[], [0, 0, 0]])
})

it('a node that is restored while it runs has the alerts of the others, and none that it got meanwhile', async () => {
  const { nodes, table, post, pagesWithin } = await hiveOf(2)
  post(nodes[1], 3_600)
  expect(await pagesWithin(30)).toEqual(firing)
  for (const state of ['left', 'member']) {
    nodes[0].state = state
    table.revision++
    await pagesWithin(2)
    expect(nodes[0].alertmanager.peer.standing().kind === 'leave-to-others').toBe(state === 'left')
    if (state === 'left') post(nodes[0], 3_600, 'Stray')
    expect(await pagesWithin(100)).toEqual([])
  }
  for (const { alertmanager } of nodes)
    expect([...alertmanager.store.all()].map(({ identity }) => identity.name)).toEqual(['Down'])
})

it.each(['request', 'response'])('ignores the state in a %s of a node that has left', async (where) => {
  const { nodes, post, crash, start, pagesWithin } = await hiveOf(2)
  crash(nodes[1])
  post(nodes[0], 3_600)
  const request = { kind: 'gossip', from: 1, name: 'x', parts: [], pull: 'all' }
  const { parts } = nodes[0].respond(request)
  await pagesWithin(0)
  crash(nodes[0])
  const response = Promise.withResolvers()
  nodes[0].respond = () => response.promise
  await start(nodes[1])
  nodes[0].state = 'left'
  if (where === 'request') nodes[1].respond({ ...request, from: 0, parts })
  else response.resolve({ name: 'x', parts })
  expect([await pagesWithin(30), nodes[1].alertmanager.store.size]).toEqual([[], 0])
})
