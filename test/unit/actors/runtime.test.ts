import { assign, fromPromise, setup } from 'xstate'
import { describe, expect, it } from 'vitest'
import { ActorRuntime } from '../../../actors/runtime/runtime.ts'
import type { ActorSpec } from '../../../actors/runtime/supervised.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'

type Input = { start: number; works: () => Promise<void> }
type Events = { type: 'add'; by: number } | { type: 'boom' } | { type: 'work' } | { type: 'stop' }

/** Counts; works on demand, during which it takes no messages; breaks on demand; ends in its own time. */
const counter = setup({
  types: { input: {} as Input, context: {} as Input & { count: number }, events: {} as Events },
  actors: { works: fromPromise<void, () => Promise<void>>(({ input }) => input()) },
  actions: {
    boom: () => {
      throw new Error('BUG: boom')
    },
  },
}).createMachine({
  context: ({ input }) => ({ ...input, count: input.start }),
  initial: 'idle',
  on: {
    add: { actions: assign({ count: ({ context, event }) => context.count + event.by }) },
    boom: { actions: 'boom' },
    stop: '.ending',
  },
  states: {
    idle: { on: { work: 'working' } },
    working: { tags: 'busy', invoke: { src: 'works', input: ({ context }) => context.works, onDone: 'idle' } },
    ending: { after: { 100: 'ended' } },
    ended: { type: 'final' },
  },
})

async function world(overrides: Partial<ActorSpec<typeof counter>> = {}) {
  const clock = simulatedClock()
  const metrics = new MetricsRegistry()
  const runtime = new ActorRuntime({ clock, random: simulatedRandom(1), logger: silentLogger, metrics })
  let finishWork = (): void => {}
  const actor = runtime.start({
    id: 'counter/1',
    kind: 'counter',
    machine: counter,
    input: () => ({ start: 10, works: () => new Promise<void>((resolve) => (finishWork = resolve)) }),
    messagesMax: 3,
    isBusy: (snapshot) => snapshot.hasTag('busy'),
    stopEvent: { type: 'stop' },
    ...overrides,
  })
  await clock.settle()
  const value = async (name: string): Promise<number> =>
    (await metrics.gather()).find((f) => f.name === name)!.samples.find((s) => s.labels[1] === 'counter')?.value ?? 0
  return { clock, runtime, actor, value, finishWork: () => finishWork() }
}

describe('actor runtime', () => {
  it('takes events while the machine is not busy, and keeps a bounded number of them while it is', async () => {
    const { clock, actor, value, finishWork } = await world()
    const add = () => actor.send({ type: 'add', by: 1 })
    expect([add(), actor.snapshot()!.context.count]).toEqual([true, 11])
    actor.send({ type: 'work' })
    expect([add(), add(), add(), add()]).toEqual([true, true, true, false])
    expect([actor.waitingMessages, actor.snapshot()!.context.count]).toEqual([3, 11])
    expect([
      await value('promhive_actor_messages_total'),
      await value('promhive_actor_messages_refused_total'),
    ]).toEqual([2, 1])
    finishWork()
    await clock.settle()
    expect([actor.waitingMessages, actor.snapshot()!.context.count]).toEqual([0, 14])
  })

  it('restarts with a growing back-off, and forgets failures after a quiet time', async () => {
    const { clock, actor, value } = await world({ restart: { firstMs: 100, maxMs: 350, quietMs: 10_000 } })
    const waits: number[] = []
    const boom = async (): Promise<void> => {
      actor.send({ type: 'boom' })
      await clock.settle()
      expect(actor.status).toBe('waiting')
      const before = clock.monotonicMs()
      while (actor.status === 'waiting') await clock.step()
      waits.push(clock.monotonicMs() - before)
    }
    await boom()
    await boom()
    await boom()
    await boom()
    for (const [i, full] of [100, 200, 350, 350].entries()) {
      expect(waits[i]).toBeGreaterThanOrEqual(full / 2)
      expect(waits[i]).toBeLessThanOrEqual(full)
    }
    await clock.advance(10_000)
    await boom()
    expect(waits[4]).toBeLessThanOrEqual(100)
    expect(actor.restarts).toBe(5)
    expect(await value('promhive_actor_restarts_total')).toBe(5)
    expect(await value('promhive_actor_snapshot_failures_total')).toBe(0)
    expect(actor.snapshot()!.context.count).toBe(10)
  })

  it('keeps messages that come during the back-off', async () => {
    const { clock, actor } = await world()
    actor.send({ type: 'boom' })
    actor.send({ type: 'add', by: 7 })
    await clock.settle()
    expect(actor.waitingMessages).toBe(1)
    await clock.advance(1000)
    expect(actor.snapshot()!.context.count).toBe(17)
  })

  it('stops in its own time, or when the time is over', async () => {
    const { clock, runtime, actor, value } = await world()
    const stopped = runtime.stop(1000)
    await clock.advance(99)
    expect(actor.status).toBe('running')
    await clock.advance(1)
    expect(await stopped).toEqual([])
    expect([actor.status, await value('promhive_actors'), runtime.list()]).toEqual(['done', 0, []])
    expect(actor.send({ type: 'work' })).toBe(false)

    const slow = await world()
    const cut = slow.runtime.stop(20)
    await slow.clock.advance(20)
    expect(await cut).toEqual(['counter/1'])
    expect(slow.actor.status).toBe('stopped')
  })

  it('stops in reverse order of start, one kind after the other', async () => {
    const { clock, runtime, actor } = await world()
    const order: string[] = []
    const watch = (handle: { id: string; ended: Promise<void> }): void =>
      void handle.ended.then(() => order.push(handle.id))
    watch(actor)
    for (const [id, kind] of [
      ['store/1', 'store'],
      ['store/2', 'store'],
      ['web', 'web'],
    ] as const)
      watch(
        runtime.start({
          id,
          kind,
          machine: counter,
          input: () => ({ start: 0, works: async () => {} }),
          stopEvent: { type: 'stop' },
        }),
      )
    await clock.settle()
    const before = clock.monotonicMs()
    const stopped = runtime.stop(10_000)
    await clock.advance(300)
    await stopped
    expect(order.slice(0, 1)).toEqual(['web'])
    expect(order.slice(1, 3).sort()).toEqual(['store/1', 'store/2'])
    expect(order[3]).toBe('counter/1')
    expect(clock.monotonicMs() - before).toBe(300)
  })
})
