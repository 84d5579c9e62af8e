// Every node of a hive refreshes a range query, while all nodes write and the hive goes through events. Each response
// must be that of the same query without reuse.
import { expect, it, onTestFinished } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { releasePages } from '../../src/core/base/memory/shared-pages.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { queryDefaults } from '../support/storage/refreshing-client.ts'

const stepMs = 10_000

/** Runs the clock until the promise has settled. */
async function settled<T>(world: HiveWorld, promise: Promise<T>): Promise<T> {
  let isSettled = false
  void promise.catch(() => {}).then(() => (isSettled = true))
  while (!isSettled) await world.clock.advance(50)
  return promise
}

/** Each node writes a sample that is some minutes old, of a new series. */
async function write(world: HiveWorld, round: number): Promise<void> {
  const appends = world.nodes.map(({ name, storage: { appender } }, i) =>
    appender.append({
      length: 1,
      handles: Uint32Array.of(appender.open(['__name__', 'load', 'node', name, 'round', `${round}`])),
      values: Float64Array.of(round),
      times: null,
      timeMs: Math.floor(world.clock.nowMs()) - ((round + i) % 4) * 90_000,
    }),
  )
  await settled(world, Promise.all(appends))
  await world.clock.advance(2_000)
}

/** Returns the number of nodes that have reused steps. */
async function refresh(world: HiveWorld): Promise<number> {
  const endMs = Math.floor(world.clock.nowMs() / stepMs) * stepMs
  const input = { ...queryDefaults, query: 'sum by (node) (load)', startMs: endMs - 60 * stepMs, endMs, stepMs }
  let reusing = 0
  for (const { roles } of world.nodes) {
    const ask = async (options) => {
      const { data, warnings, reuse } = await settled(
        world,
        roles.queries.range({ ...input, ...options }, new Cancel()),
      )
      const text = Buffer.concat(data).toString()
      releasePages(data)
      if (reuse?.kind === 'reused') reusing++
      return { text, warnings }
    }
    expect(await ask({ mayReuse: true })).toEqual(await ask({ mayReuse: false }))
  }
  return reusing
}

it.each([1, 4])('a hive of %i shards reuses steps, and stays exact through events', async (shards) => {
  const world = new HiveWorld(seededRng(1), { shards, replicas: 2, chunkRangeMs: 7_200_000, work: 'writes' })
  onTestFinished(() => world.end())
  calm(world)
  for (const name of ['a', 'b', 'c']) {
    world.startNode(name)
    await world.clock.advance(2_000)
  }

  let round = 0
  /** Returns the result of the last refresh. */
  const carryOn = async (): Promise<number> => {
    await refresh(world)
    await world.clock.advance(20_000)
    let reusing = 0
    for (let i = 0; i < 3; i++) {
      await write(world, round++)
      reusing = await refresh(world)
    }
    return reusing
  }
  await world.clock.advance(20_000)
  expect(await carryOn()).toBe(3)

  world.nats.setDown(true)
  await carryOn()
  world.nats.setDown(false)
  await world.clock.advance(10_000)
  expect(await carryOn()).toBe(3)

  world.crash('a')
  await carryOn()
  world.startNode('a')
  await world.clock.advance(30_000)
  expect(await carryOn()).toBe(3)
})
