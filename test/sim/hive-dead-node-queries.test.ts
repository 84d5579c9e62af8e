// While a machine dies and returns under writes, no query of the other nodes fails with the API's default.
import { expect, it, onTestFinished } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { variants } from '../support/long-tests.ts'
import { instantQuery } from '../support/paging/site.ts'

const seriesPerNode = 20
const turnMs = 250

const deaths = [
  ['a node', ['a', 'b', 'c'], () => {}],
  ['a node with a leader of NATS', ['a', 'b', 'c'], (nats, isDead) => isDead && nats.loseLeader(null, 8_000)],
  ['one of two nodes with NATS', ['a', 'b'], (nats, isDead) => nats.setDown(isDead)],
] as const
const rows = deaths.flatMap((death) => variants([1, 2, 3, 4, 5, 6], 1).map((seed) => [...death, seed] as const))

it.each(rows)('%s dies', { timeout: 120_000 }, async (_, names, affectNats, seed) => {
  const world = new HiveWorld(seededRng(seed), { shards: 4, chunkRangeMs: 7_200_000, work: 'writes' })
  onTestFinished(() => world.end())
  calm(world)
  const { clock } = world
  for (const name of names) {
    world.startNode(name)
    await clock.advance(15_000)
  }

  const dead = names[seed % names.length]
  const survivors = names.filter((name) => name !== dead)
  const writers = new Map(
    names.map((name) => {
      const appender = world.node(name).storage.appender.receiving()
      const open = (_, i) => appender.open(['__name__', 'written', 'i', `${name}${i}`])
      return [name, { appender, handles: Uint32Array.from({ length: seriesPerNode }, open) }]
    }),
  )
  const write = (name) => {
    const { appender, handles } = writers.get(name)
    const values = new Float64Array(seriesPerNode)
    return appender.append({ length: seriesPerNode, handles, values, times: null, timeMs: Math.floor(clock.nowMs()) })
  }
  const count = async (name) => {
    const input = { ...instantQuery('count(written)', Math.floor(clock.nowMs())), partialResponse: 'unconfirmed' }
    const { data } = await world.node(name).roles.queries.instant(input, new Cancel())
    return JSON.parse(Buffer.concat(data).toString()).result[0].value[1]
  }

  const results: Promise<string>[] = []
  const live = async (durationMs, writing) => {
    for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += turnMs) {
      for (const name of writing) write(name).catch(() => {})
      // Queries begin at various stages of the writes
      const delayMs = results.length % 23
      await clock.advance(delayMs)
      for (const name of survivors) results.push(count(name).catch(messageOf))
      await clock.advance(turnMs - delayMs)
    }
  }
  const setDead = (isDead) => {
    affectNats(world.nats, isDead)
    // Unlike a dead process, a dead machine does not refuse connections
    for (const name of survivors) {
      world.network.setPartitioned(name, dead, isDead)
      world.network.setPartitioned(dead, name, isDead)
    }
  }

  await world.run(Promise.all(names.map(write)))
  await live(2_000, names)
  world.crash(dead)
  setDead(true)
  await live(30_000, survivors)
  setDead(false)
  world.startNode(dead)
  await live(30_000, survivors)

  expect(new Set(await world.run(Promise.all(results)))).toEqual(new Set([String(names.length * seriesPerNode)]))
})
