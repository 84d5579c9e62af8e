// Alerts that no sender confirms are neither resolved nor repeated, so a heartbeat stops.
import { expect, it } from 'vitest'
import { decodeAlert, encodeAlert } from '../../../../src/alerting/alertmanager/alerts/alert-encoding.ts'
import { AlertIdentity } from '../../../../src/alerting/alertmanager/alerts/alert.ts'
import { splitDelimited } from '../../../../protocols/alertmanager/delimited.ts'
import { configOf, firing, hiveOf, resolved } from '../../../support/alertmanager/embedded-hive.ts'

const config = configOf('', 'group_interval: 1m, repeat_interval: 50s')

it.each(['send', 'post'])('a heartbeat stops while its sender (%s) cannot be reached, and resumes', async (how) => {
  const hive = await hiveOf(3, { config })
  const { nodes, crash, start, pagesWithin, pagesWhile } = hive
  await pagesWhile(1, () => hive[how](nodes[2], 240))
  expect(await pagesWhile(3, () => hive[how](nodes[2], 240))).toHaveLength(3)
  // Without NATS, the last node cannot tell whether the others still evaluate rules
  for (const node of nodes.slice(1)) {
    crash(node)
    node.respond = () => expect.unreachable()
  }
  await pagesWithin(200)
  // Longer than the notification log keeps an entry
  expect(await pagesWithin(2_400)).toEqual([])
  expect(nodes[0].alertmanager.decisions.ofGroup('{}:{}').at(-1)).toMatchObject({
    kind: 'held',
    why: expect.stringMatching(/confirms/),
  })
  for (const node of nodes.slice(1)) await start(node)
  expect(await pagesWithin(100)).toEqual([])
  expect(await pagesWhile(2, () => hive[how](nodes[2], 240))).toHaveLength(2)
})

it('holds an alert that its rule repeats without having seen it, also through restarts, and sends its resolution', async () => {
  const { clock, nodes, send, crash, start, pagesWhile } = await hiveOf(1, { config })
  const seenAtMs = clock.nowMs()
  const repeat = () => send(nodes[0], 240, seenAtMs)
  expect(await pagesWhile(40, repeat)).toHaveLength(4)
  for (const stepMs of [0, -7_200_000, 7_200_000]) {
    crash(nodes[0])
    clock.jumpWall(stepMs)
    await start(nodes[0])
    expect(await pagesWhile(6, repeat)).toEqual([])
  }
  send(nodes[0], 0)
  expect(await pagesWhile(2, () => {})).toEqual(resolved)
})

it('sends the first notification of a held alert, and repeats it with a confirmed one', async () => {
  const { clock, nodes, send, post, pagesWhile } = await hiveOf(1, { config })
  const repeat = () => send(nodes[0], 240, clock.nowMs() - 3_600_000)
  expect(await pagesWhile(3, repeat)).toEqual(firing)
  post(nodes[0], 600, 'Other')
  expect(await pagesWhile(3, repeat)).toHaveLength(3)
})

it.each(['send', 'post'])('a restart does not repeat an alert (%s) that release 0.4.0 has stored', async (how) => {
  const hive = await hiveOf(1, { config })
  const { nodes, crash, start, pagesWithin, pagesWhile } = hive
  await pagesWhile(2, () => hive[how](nodes[0], 240))
  crash(nodes[0])
  const older = []
  splitDelimited(nodes[0].disk.read('/data/alerts'), ({ message }) => {
    const { confirmedUntilMs: _, ...alert } = decodeAlert(message, (labels) => new AlertIdentity(labels))
    older.push(encodeAlert(alert))
  })
  nodes[0].disk.write('/data/alerts', Buffer.concat(older))
  await pagesWithin(300)
  await start(nodes[0])
  expect(await pagesWithin(130)).toEqual([])
  expect(await pagesWhile(1, () => hive[how](nodes[0], 240))).toEqual(firing)
})

it.each([1, 3])(
  'an alert that fired in an old backup of %d nodes is resolved, and pages when it fires again',
  async (count) => {
    const { nodes, send, crash, start, pagesWithin, pagesWhile } = await hiveOf(count)
    expect(await pagesWhile(2, () => send(nodes[0]))).toEqual(firing)
    const backup = ['/data/alerts', '/data/nflog'].map((path) => [
      path,
      Buffer.concat(nodes.map(({ disk }) => disk.read(path))),
    ])
    for (const days of [0.1, 30]) {
      for (const node of nodes) crash(node)
      await pagesWithin(days * 86_400)
      for (const { disk } of nodes) for (const [path, bytes] of backup) disk.write(path, bytes)
      for (const node of nodes) await start(node)
      expect(await pagesWithin(100)).toEqual([])
      send(nodes.at(-1), 0)
      expect(await pagesWithin(120)).toEqual(resolved)
      expect(await pagesWhile(2, () => send(nodes[0]))).toEqual(firing)
    }
  },
)
