import { expect, it } from 'vitest'
import { embeddedBus } from '../../cluster/embedded/bus.ts'
import { simulatedClock, type SimulatedClock } from '../../src/core/ports/simulated/clock.ts'
import { simulatedBus } from '../../cluster/simulated/bus.ts'
import { simulatedNats } from '../../cluster/simulated/nats.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { busConformance, type BusWorld } from './bus.ts'

/** Time passes while something is waited for. */
const onClock = (clock: SimulatedClock): Pick<BusWorld, 'settle' | 'run' | 'close'> => ({
  settle: () => clock.advance(0),
  async run(promise) {
    let pending = true
    const done = promise.finally(() => (pending = false))
    done.catch(() => {})
    await clock.settle()
    while (pending) await clock.advance(10)
    return done
  },
  close: async () => {},
})

busConformance('embedded', async () => {
  const clock = simulatedClock()
  const bus = embeddedBus(clock)
  return {
    a: bus,
    b: bus,
    ...onClock(clock),
  }
})

busConformance('simulated network without faults', async () => {
  const clock = simulatedClock()
  const network = simulatedBus(embeddedBus(clock), clock, seededRng(1))
  return {
    a: network.member('a'),
    b: network.member('b'),
    ...onClock(clock),
  }
})

it('simulated network: faults happen, by seed, and partitions cut one way', async () => {
  const play = async (seed: number): Promise<unknown> => {
    const clock = simulatedClock()
    const network = simulatedBus(embeddedBus(clock), clock, seededRng(seed))
    const a = network.member('a')
    const b = network.member('b')
    const seen: number[] = []
    b.subscribe('s', ({ body }) => seen.push(body as number))
    b.subscribe('ask', ({ body }, reply) => reply.send({ body }))
    network.faults.lost = 0.2
    network.faults.duplicated = 0.2
    network.faults.delayMs = [0, 50]
    for (let i = 0; i < 200; i++) a.publish('s', { body: i })
    await clock.advance(100)
    expect(new Set(seen).size).toBeGreaterThan(130)
    expect(new Set(seen).size).toBeLessThan(190)
    expect(seen.length).toBeGreaterThan(new Set(seen).size)
    expect(seen).not.toEqual(seen.toSorted((x, y) => x - y))

    network.faults.lost = 0
    network.faults.lostReply = 0.5
    const answers = Promise.allSettled(Array.from({ length: 40 }, (_, i) => a.request('ask', { body: i }, 500)))
    await clock.advance(1000)
    const ok = (await answers).filter((r) => r.status === 'fulfilled').length
    expect(ok).toBeGreaterThan(8)
    expect(ok).toBeLessThan(32)

    network.faults.lostReply = 0
    network.setPartitioned('b', 'a', true)
    const before = seen.length
    a.publish('s', { body: -1 })
    const cut = a.request('ask', { body: 1 }, 500)
    cut.catch(() => {})
    await clock.advance(600)
    expect(seen.length).toBeGreaterThan(before) // a reaches b, b does not reach a
    await expect(cut).rejects.toMatchObject({ code: 'QUERY_TIMEOUT' })
    network.setPartitioned('b', 'a', false)
    const mended = a.request('ask', { body: 'back' }, 500)
    await clock.advance(200)
    expect((await mended).body).toBe('back')
    return [seen, ok]
  }
  expect(await play(5)).toEqual(await play(5))
})

busConformance('simulated servers', async () => {
  const clock = simulatedClock()
  const nats = simulatedNats(clock, seededRng(1))
  return { a: nats.connect('a').bus, b: nats.connect('b').bus, ...onClock(clock) }
})

it('simulated servers: a node that is partitioned hears nothing and is not asked, until it is back', async () => {
  const clock = simulatedClock()
  const { run } = onClock(clock)
  const nats = simulatedNats(clock, seededRng(1))
  const a = nats.connect('a').bus
  const b = nats.connect('b').bus
  const seen: unknown[] = []
  b.subscribe('news', ({ body }) => seen.push(body))
  b.subscribe('ask', ({ body }, reply) => reply.send({ body }))
  nats.setCutOff('b', true)
  a.publish('news', { body: 1 })
  await expect(run(a.request('ask', { body: 1 }, 500))).rejects.toMatchObject({ code: 'UNAVAILABLE' })
  const codes = new Set<string>()
  for (let i = 0; i < 20; i++) await run(b.request('ask', { body: 1 }, 500)).catch(({ code }) => codes.add(code))
  expect([...codes].sort()).toEqual(['QUERY_TIMEOUT', 'UNAVAILABLE'])
  nats.setCutOff('b', false)
  a.publish('news', { body: 2 })
  expect(await run(a.request('ask', { body: 1 }, 500))).toEqual({ body: 1 })
  expect(seen).toEqual([2])
  // A restarted node has none of the subscriptions of its former self.
  nats.connect('b')
  await expect(run(a.request('ask', { body: 1 }, 500))).rejects.toMatchObject({ code: 'UNAVAILABLE' })
})
