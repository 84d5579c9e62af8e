// A backlog with rejected samples is sent by nodes that never applied its records, because they copied their replicas
// later.
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { configurationOf } from '../../src/simulation/configuration.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { Receiver } from '../../src/simulation/receiver.ts'

it('new replicas send exactly the accepted samples of a backlog, and all remove its decisions with the log', async () => {
  const world = new HiveWorld(seededRng(1), {
    shards: 1,
    chunkRangeMs: 7_200_000,
    isSending: true,
    snapshotEveryMs: 20_000,
  })
  const { clock } = world
  calm(world)
  const receiver = new Receiver(() => clock.nowMs())
  let isDown = true
  world.network.serve('receiver', async ({ body, from }) => ({
    status: isDown ? 503 : await receiver.take(body, from),
  }))
  world.startNode('a')
  await clock.advance(15_000)
  const { appender } = world.node('a').storage
  const handles = Uint32Array.from(['healthy', 'old'], (name) => appender.open(['__name__', name]))
  const accepted = new Set()
  for (let i = 0; i < 10; i++) {
    const timeMs = clock.nowMs()
    const times = Float64Array.of(timeMs, timeMs - 7_200_000)
    await world.run(appender.append({ handles, values: new Float64Array(2), times, timeMs, length: i === 0 ? 1 : 2 }))
    accepted.add(timeMs)
    await clock.advance(5_000)
  }
  const decisionsOn = (name: string) =>
    world
      .disk(name)
      .list('/data/promhive/shards/0')
      .filter((file) => file.startsWith('decisions-1-'))
  world.startNode('b')
  await clock.advance(60_000)
  expect(decisionsOn('b')).toHaveLength(1)
  world.crash('a')
  isDown = false
  await clock.advance(30_000)
  expect([receiver.times.get('__name__,healthy'), receiver.times.get('__name__,old')]).toEqual([accepted, undefined])

  world.startNode('a')
  await clock.advance(800_000)
  expect(['a', 'b'].flatMap(decisionsOn)).toEqual([])
  world.end()
})

it.each([
  ['', 'name: one,', 'reload'],
  ['name: one,', 'name: two,', 'restart'],
  ['name: one,', '', 'reload'],
  ['name: one,', null, 'reload'],
  ['name: one,', null, 'restart'],
])('a change from "%s" to "%s" by %s keeps a backlog, or says that it is dropped', async (before, after, how) => {
  const configurationWith = (name) =>
    configurationOf({ '/prometheus.yml': name === null ? '' : `remote_write: [{${name} url: 'http://receiver/'}]` })
  let name = before
  const world = new HiveWorld(seededRng(1), {
    shards: 2,
    chunkRangeMs: 7_200_000,
    work: 'writes',
    configuration: () => configurationWith(name),
  })
  const { clock } = world
  calm(world)
  const receiver = new Receiver(() => clock.nowMs())
  let isDown = true
  world.network.serve('receiver', async ({ body, from }) => ({
    status: isDown ? 503 : await receiver.take(body, from),
  }))
  for (const node of 'ab') world.startNode(node)
  await clock.advance(20_000)
  const { appender } = world.node('a').storage
  const handles = Uint32Array.from('012345', (id) => appender.open(['__name__', 'm', 'id', id]))
  await world.run(
    appender.append({ handles, values: new Float64Array(6), times: null, timeMs: clock.nowMs(), length: 6 }),
  )
  await clock.advance(10_000)
  name = after
  for (const node of 'ab') {
    if (how === 'reload') world.reload(node, 1)
    else await world.run(world.restartNode(node, () => {}))
    await clock.advance(15_000)
  }
  isDown = false
  await clock.advance(30_000)
  const isReported = world.log.some((line) => line.includes('their section of remote_write is gone'))
  expect([receiver.times.size, isReported]).toEqual(after === null ? [0, true] : [6, false])
  world.end()
})
