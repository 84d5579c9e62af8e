// Which slots a group evaluates or misses. The interval is 10 s, the start is at 1005 s, and all times in tables are
// seconds.
import { expect, it } from 'vitest'
import { createActor } from 'xstate'
import { ruleGroup } from '../../../../actors/rule-group/machine.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

/** @param given `takes` has the durations of the first evaluations, and `last` the result of each look-up. */
function start({ takes = [], last = null, canCatchUp = false, ...input } = {}) {
  const clock = new VirtualClock(1_005_000)
  const seen = { slots: [], missed: [], lookups: [], stops: 0 }
  const work = {
    canCatchUp,
    evaluate: (slotMs) => clock.sleep(1000 * (takes[seen.slots.push(slotMs / 1000) - 1] ?? 0)),
    async lastSlot(sinceMs) {
      seen.lookups.push(sinceMs / 1000)
      if (last === 'fails') throw new Error('unavailable')
      return last && 1000 * last
    },
    missed: (count) => seen.missed.push(count),
    stop: () => seen.stops++,
  }
  const actor = createActor(ruleGroup, {
    input: {
      work,
      intervalMs: 10_000,
      phaseMs: 0,
      nowMs: () => clock.nowMs(),
      before: null,
      takenOverMs: null,
      isShared: false,
      ...input,
    },
    clock: { setTimeout: (task, ms) => clock.after(ms, task), clearTimeout: (timer) => timer.cancel() },
  }).start()
  return { actor, seen, until: (seconds) => clock.advance(1000 * seconds - clock.nowMs()) }
}
const shared = { isShared: true }
const takenOver = { ...shared, takenOverMs: 997_000 }

it.each([
  { name: 'on time', given: shared, end: 1020, slots: [1010, 1020], missed: [], lookups: [] },
  { name: 'too slow', given: { takes: [35] }, end: 1050, slots: [1010, 1040, 1050], missed: [2], lookups: [] },
  {
    name: 'replaced',
    given: { ...takenOver, before: { slotMs: 990_000, evaluations: 0 } },
    end: 1010,
    slots: [1000, 1010],
    missed: [],
    lookups: [],
  },
  {
    name: 'taken over',
    given: { ...takenOver, last: 980 },
    end: 1010,
    slots: [990, 1000, 1010],
    missed: [],
    lookups: [937],
  },
  {
    name: 'replaced while it was catching up, after an evaluation on request',
    given: { ...shared, before: { slotMs: 970_000, evaluations: 0 }, last: 1004 },
    end: 1010,
    slots: [980, 990, 1000, 1010],
    missed: [],
    lookups: [945],
  },
  {
    name: 'stalled, with an evaluation on request afterwards',
    given: { ...shared, takes: [35], last: 1044 },
    end: 1050,
    slots: [1010, 1020, 1030, 1040, 1050],
    missed: [],
    lookups: [985],
  },
  {
    name: 'taken over from a node with another phase',
    given: { ...takenOver, last: 1004 },
    end: 1010,
    slots: [1010],
    missed: [],
    lookups: [937],
  },
  { name: 'taken over without samples', given: takenOver, end: 1010, slots: [1000, 1010], missed: [], lookups: [937] },
  {
    name: 'taken over after long',
    given: { ...takenOver, last: 100 },
    end: 1005,
    slots: [940, 950, 960, 970, 980, 990, 1000],
    missed: [],
    lookups: [937],
  },
  {
    name: 'taken over without a storage',
    given: { ...takenOver, last: 'fails' },
    end: 1015,
    slots: [1000, 1010],
    missed: [],
    lookups: Array(6).fill(937),
  },
  {
    name: 'stalled',
    given: { ...shared, takes: [25], last: 990 },
    end: 1040,
    slots: [1010, 1020, 1030, 1040],
    missed: [],
    lookups: [975],
  },
  {
    name: 'stalled while another node went on',
    given: { ...shared, takes: [25], last: 1020 },
    end: 1040,
    slots: [1010, 1030, 1040],
    missed: [],
    lookups: [975],
  },
  {
    name: 'stalled twice',
    given: { ...shared, takes: [20, 0, 0, 20] },
    end: 1060,
    slots: [1010, 1020, 1030, 1040, 1050, 1060],
    missed: [],
    lookups: [970, 1000],
  },
  {
    name: 'always slow',
    given: { ...shared, takes: [20, 20, 20, 20] },
    end: 1090,
    slots: [1010, 1020, 1030, 1070, 1090],
    missed: [3, 1],
    lookups: [970],
  },
  {
    name: 'slow for lack of samples',
    given: { ...shared, takes: [20, 20], canCatchUp: true },
    end: 1050,
    slots: [1010, 1020, 1030, 1040, 1050],
    missed: [],
    lookups: [970, 990],
  },
])('a group that is $name', async ({ given, end, slots, missed, lookups }) => {
  const { actor, seen, until } = start(given)
  await until(end)
  expect(seen).toMatchObject({ slots, missed, lookups })
  expect(actor.getSnapshot().context.schedule.evaluations).toBe(slots.length)
})

it.each([
  [1010, 1010.001],
  [1012, 1012],
])('an evaluation on request at %d is at %d, and a stop waits for it', async (now, slot) => {
  const { actor, seen, until } = start({ takes: [0, 3] })
  let isAnswered = false
  await until(now)
  actor.send({ type: 'evaluate', done: () => (isAnswered = true) })
  actor.send({ type: 'stop' })
  expect([isAnswered, seen.stops]).toEqual([false, 1])
  await until(1030)
  expect([isAnswered, seen.slots, actor.getSnapshot().status]).toEqual([true, [1010, slot], 'done'])
})
