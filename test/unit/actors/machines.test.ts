// The transitions that machines draw in their comments. A path has states and, between them, what happens: an event,
// `done` for the end of the work under way, or milliseconds that pass.
import { expect, it } from 'vitest'
import { createActor } from 'xstate'
import { sendLoop } from '../../../actors/notifier/machine.ts'
import { routeMachine } from '../../../actors/route/machine.ts'
import { ruleGroup } from '../../../actors/rule-group/machine.ts'
import { xstateClock } from '../../../actors/runtime/clock.ts'
import { scrapePool } from '../../../actors/scrape-pool/machine.ts'
import { storageShard } from '../../../actors/storage-shard/machine.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'

/** Work that ends when the path says `done`, and what was called. */
function rig() {
  const clock = simulatedClock(1_000_000)
  const calls = []
  let done = () => {}
  const call = (name) => void calls.push(name)
  const work = (name) => {
    call(name)
    return new Promise((resolve) => (done = resolve))
  }
  return { clock, calls, call, work, done: () => done() }
}

/** Goes the path, and gives it back as it really was. */
async function walk(machine, input, path, { clock, done }) {
  const actor = createActor(machine, { input, clock: xstateClock(clock) }).start()
  const gone = [actor.getSnapshot().value]
  for (const what of path.split(' ').filter((_, i) => i % 2 === 1)) {
    if (what === 'done') done()
    else if (/^\d+$/.test(what)) await clock.advance(Number(what))
    else actor.send({ type: what })
    await clock.settle()
    gone.push(what, actor.getSnapshot().value)
  }
  return gone.join(' ')
}

it.each([
  { name: 'stays idle without alerts', batches: 0, drain: true, path: 'idle work idle stop stopped', calls: 'drop' },
  { name: 'sends a batch', batches: 1, drain: true, path: 'sending done idle', calls: 'send' },
  {
    name: 'sends batches in turn',
    batches: 2,
    drain: true,
    path: 'sending done sending done idle',
    calls: 'send send',
  },
  {
    name: 'drains its queue at a stop',
    batches: 2,
    drain: true,
    path: 'sending stop sending done drainingBatch done stopped',
    calls: 'send send drop',
  },
  {
    name: 'drops its queue without draining',
    batches: 2,
    drain: false,
    path: 'sending stop sending done stopped',
    calls: 'send drop',
  },
])('an Alertmanager $name', async ({ batches, drain, path, calls }) => {
  const world = rig()
  const work = {
    hasAlerts: () => batches > 0,
    sendBatch: () => world.work('send').then(() => void batches--),
    drop: () => world.call('drop'),
  }
  expect(await walk(sendLoop, { work, drain }, path, world)).toBe(path)
  expect(world.calls.join(' ')).toBe(calls)
})

it.each([
  { name: 'stays idle without groups', due: [], path: 'idle changed idle stop leaving done stopped', calls: 'drain' },
  { name: 'flushes a group when it is due', due: [1000], path: 'waiting 999 waiting 1 idle', calls: 'flush' },
  {
    name: 'flushes groups in turn',
    due: [1000, 3000],
    path: 'waiting 1000 waiting changed waiting 2000 idle',
    calls: 'flush flush',
  },
  {
    name: 'flushes nothing while it leaves',
    due: [1000],
    path: 'waiting stop leaving stop leaving 1000 leaving done stopped',
    calls: 'drain',
  },
])('a route $name', async ({ due, path, calls }) => {
  const world = rig()
  const startMs = world.clock.nowMs()
  const work = {
    untilDueMs: () => (due.length === 0 ? null : startMs + due[0] - world.clock.nowMs()),
    flushDue() {
      due = due.slice(1)
      world.call('flush')
    },
    drained: () => world.work('drain'),
  }
  expect(await walk(routeMachine, { work }, path, world)).toBe(path)
  expect(world.calls.join(' ')).toBe(calls)
})

it.each([
  // path, calls
  ['waiting 1000 evaluating done waiting 1000 evaluating done waiting stop stopped', 'evaluate evaluate'],
  ['waiting 1000 evaluating 2500 evaluating done waiting 0 evaluating', 'evaluate missed evaluate'],
  ['waiting 1000 evaluating stop evaluating done stopped', 'evaluate stop'],
  // an evaluation that somebody asked for moves no slot
  ['waiting 400 waiting evaluate answering done waiting 600 evaluating done waiting', 'evaluate evaluate'],
  ['waiting evaluate answering stop answering done stopped', 'evaluate stop'],
])('a rule group: %s', async (path, calls) => {
  const world = rig()
  const work = {
    evaluate: () => world.work('evaluate'),
    missed: () => world.call('missed'),
    stop: () => world.call('stop'),
  }
  const input = {
    work,
    intervalMs: 1000,
    phaseMs: 0,
    nowMs: () => world.clock.nowMs(),
    before: null,
    takenOverMs: null,
    isShared: false,
  }
  expect(await walk(ruleGroup, input, path, world)).toBe(path)
  expect(world.calls.join(' ')).toBe(calls)
})

it('a rule group of another node begins behind the last slot that was written', async () => {
  const world = rig()
  let tries = 0
  const work = {
    evaluate: (slotMs) => world.work(`evaluate ${slotMs}`),
    lastSlot: async () => {
      if (tries++ === 0) throw new Error('nobody answers')
      return 997_000
    },
  }
  const input = {
    work,
    intervalMs: 1000,
    phaseMs: 0,
    nowMs: () => world.clock.nowMs(),
    before: null,
    takenOverMs: 999_500,
    isShared: true,
  }
  const path = 'lookingBack 0 lookingAgain 1000 evaluating done waiting 0 evaluating'
  expect(await walk(ruleGroup, input, path, world)).toBe(path)
  expect(world.calls).toEqual(['evaluate 998000', 'evaluate 999000'])
})

it.each([
  {
    name: 'ignores a sync while it dissolves',
    isRestart: false,
    path: 'scraping sync scraping reload scraping dissolve dissolving sync dissolving',
    calls: 'sync reload dissolve',
  },
  { name: 'recovers after a restart', isRestart: true, path: 'scraping sync scraping', calls: 'recover sync' },
])('a scrape pool $name', async ({ isRestart, path, calls }) => {
  const world = rig()
  const pool = Object.fromEntries(
    ['sync', 'reload', 'dissolve', 'recover'].map((name) => [name, () => world.call(name)]),
  )
  expect(await walk(scrapePool, { pool, groups: () => undefined, isRestart }, path, world)).toBe(path)
  expect(world.calls.join(' ')).toBe(calls)
})

it.each([
  {
    name: 'does not cut during a replay',
    isReplaying: true,
    path: 'replaying windowPassed replaying caughtUp ready close closed',
    calls: 'last',
  },
  {
    name: 'takes snapshots by size and by time',
    isReplaying: false,
    path: 'ready logGrew snapshotting snapshotEnded ready 60000 snapshotting',
    calls: 'snapshot end snapshot',
  },
  {
    name: 'interrupts a snapshot for a cut',
    isReplaying: false,
    path: 'ready logGrew snapshotting windowPassed cutting cutEnded snapshotting',
    calls: 'snapshot end cut snapshot',
  },
  {
    name: 'takes a last snapshot if closed during a cut',
    isReplaying: false,
    path: 'ready windowPassed cutting close closed',
    calls: 'cut last',
  },
  { name: 'takes no snapshot if abandoned', isReplaying: false, path: 'ready abandon abandoned', calls: '' },
])('a shard $name', async ({ isReplaying, path, calls }) => {
  const world = rig()
  const input = {
    nowMs: () => world.clock.nowMs(),
    snapshotEveryMs: 60_000,
    snapshotOffsetMs: 0,
    isReplaying,
    snapshot: () => world.call('snapshot'),
    giveUpSnapshot: () => world.call('end'),
    lastSnapshot: () => world.call('last'),
    isFarBehind: () => false,
    cut: () => world.call('cut'),
  }
  expect(await walk(storageShard, input, path, world)).toBe(path)
  expect(world.calls.join(' ')).toBe(calls)
})
