// A step of the wall clock causes no lost, duplicate or falsely resolved page.
import { describe, expect, it } from 'vitest'
import { configOf, firing, hiveOf, resolved } from '../../../support/alertmanager/embedded-hive.ts'

const minuteMs = 60_000
const dayMs = 86_400_000
const steps = [-400 * dayMs, -10 * minuteMs, 10 * minuteMs, 400 * dayMs]
const config = configOf('', 'group_interval: 10s, repeat_interval: 30m')

describe.each([
  ['alone', 1, false, 'post'],
  ['embedded', 1, true, 'send'],
  ['in a hive', 3, true, 'send'],
])('an Alertmanager %s', (_, count, isEmbedded, how) => {
  async function open() {
    const hive = await hiveOf(count, { config, isEmbedded })
    return { ...hive, fire: () => hive[how](hive.nodes.at(-1), 240), end: () => hive[how](hive.nodes.at(-1), 0) }
  }

  it.each(steps)('notifies of a new alert after a step of %d ms', async (stepMs) => {
    const { clock, fire, pagesWithin } = await open()
    clock.jumpWall(stepMs)
    fire()
    expect(await pagesWithin(5)).toEqual(firing)
  })

  it.each(steps)('sends a resolution after a step of %d ms, and the next incident', async (stepMs) => {
    const { clock, fire, end, pagesWithin, pagesWhile } = await open()
    expect(await pagesWhile(1, fire)).toEqual(firing)
    clock.jumpWall(stepMs)
    end()
    expect(await pagesWithin(45)).toEqual(resolved)
    expect(await pagesWhile(1, fire)).toEqual(firing)
  })

  it.each(steps)('keeps a lasting alert and its repeat_interval through a step of %d ms', async (stepMs) => {
    const { clock, fire, pagesWithin, pagesWhile } = await open()
    expect(await pagesWhile(1, fire)).toEqual(firing)
    clock.jumpWall(stepMs)
    expect(await pagesWithin(60)).toEqual([])
    expect(await pagesWhile(27, fire)).toEqual([])
    expect(await pagesWhile(2, fire)).toEqual(firing)
    // The sender is gone
    expect(await pagesWithin(240)).toEqual(resolved)
  })

  it.each(['resolved', 'expired'])('does not fire an alert again that was %s before a step back', async (ending) => {
    const { clock, fire, end, pagesWithin, pagesWhile } = await open()
    await pagesWhile(1, fire)
    if (ending === 'resolved') end()
    expect(await pagesWithin(240)).toEqual(resolved)
    clock.jumpWall(-10 * minuteMs)
    expect(await pagesWithin(30)).toEqual([])
    expect(await pagesWhile(1, () => {})).toEqual([])
  })

  it('sends a resolution that was due at a step back', async () => {
    const { clock, fire, end, pagesWithin, pagesWhile } = await open()
    await pagesWhile(1, fire)
    end()
    clock.jumpWall(-10 * minuteMs)
    expect(await pagesWithin(15)).toEqual(resolved)
  })

  it('resolves and repeats in time if the clock was set back while it was stopped', async () => {
    const { clock, nodes, fire, end, crash, start, pagesWithin, pagesWhile } = await open()
    await pagesWhile(1, fire)
    for (const node of nodes) crash(node)
    clock.jumpWall(-120 * minuteMs)
    for (const node of nodes) await start(node)
    expect(await pagesWhile(29, fire)).toEqual([])
    expect(await pagesWhile(2, fire)).toEqual(firing)
    end()
    expect(await pagesWithin(15)).toEqual(resolved)
  })
})

it('keeps a posted alert while its sender waits for its clock to catch up', async () => {
  const { clock, nodes, post, pagesWithin } = await hiveOf(1, { config, isEmbedded: false })
  post(nodes[0], 240)
  await pagesWithin(30)
  clock.jumpWall(-10 * minuteMs)
  expect(await pagesWithin(660)).toEqual([])
})

it.each([-10 * minuteMs, 10 * minuteMs])('pages once if the clock of only one node steps by %d ms', async (stepMs) => {
  for (const stepped of [0, 1, 2]) {
    const { nodes, send, pagesWithin, pagesWhile } = await hiveOf(3, { config })
    expect(await pagesWhile(1, () => send(nodes[1]))).toEqual(firing)
    nodes[stepped].machine.skewMs = stepMs
    expect(await pagesWhile(6, () => send(nodes[1]))).toEqual([])
    send(nodes[1], 0)
    expect(await pagesWithin(60)).toEqual(resolved)
    expect(await pagesWhile(2, () => send(nodes[1]))).toEqual(firing)
  }
})

it('remembers the version of a resolved alert from before a step back, which another node may still have', async () => {
  const { clock, nodes, send, crash, start, pagesWithin, pagesWhile } = await hiveOf(2, { config })
  await pagesWhile(1, () => send(nodes[0]))
  send(nodes[0], 0)
  await pagesWithin(600)
  // From now on, the nodes sweep at different times
  crash(nodes[1])
  await start(nodes[1])
  clock.jumpWall(-dayMs)
  await pagesWithin(1_200)
  send(nodes[0])
  expect(await pagesWithin(200)).toEqual(firing)
})

it('a step back neither suspends a silence nor revives one that was expired', async () => {
  const { clock, nodes, post, pagesWithin } = await hiveOf(1, { config, isEmbedded: false })
  const { silences } = nodes[0].alertmanager
  const matcherSets = [[{ name: 'alertname', kind: '=', value: 'Down' }]]
  const draft = {
    id: '',
    matcherSets,
    createdBy: 'a',
    comment: 'b',
    annotations: {},
    startsAtMs: null,
    endsAtMs: clock.nowMs() + dayMs,
  }
  const created = silences.set(draft)
  await pagesWithin(60)
  post(nodes[0], 86_400)
  clock.jumpWall(-10 * minuteMs)
  expect(await pagesWithin(1_200)).toEqual([])
  void silences.expire(await created)
  await clock.advance(100)
  clock.jumpWall(-5 * minuteMs)
  expect(await pagesWithin(15)).toEqual(firing)
})
