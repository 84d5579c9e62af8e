// Which slots a group evaluates or misses. The interval is 10 s, the start is at 1005 s, and all times in tables are
// seconds.
import { expect, it } from 'vitest'
import { createActor } from 'xstate'
import { ruleGroup } from '../../../actors/rule-group/machine.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'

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
  ['on time', shared, 1020, [1010, 1020], [], []],
  ['too slow', { takes: [35] }, 1050, [1010, 1040, 1050], [2], []],
  ['replaced', { ...takenOver, before: { slotMs: 990_000, evaluations: 0 } }, 1010, [1000, 1010], [], []],
  ['taken over', { ...takenOver, last: 980 }, 1010, [990, 1000, 1010], [], [937]],
  ['taken over without samples', takenOver, 1010, [1000, 1010], [], [937]],
  ['taken over after long', { ...takenOver, last: 100 }, 1005, [940, 950, 960, 970, 980, 990, 1000], [], [937]],
  ['taken over without a storage', { ...takenOver, last: 'fails' }, 1015, [1000, 1010], [], Array(6).fill(937)],
  ['stalled', { ...shared, takes: [25], last: 990 }, 1040, [1010, 1020, 1030, 1040], [], [975]],
  ['stalled while another node went on', { ...shared, takes: [25], last: 1020 }, 1040, [1010, 1030, 1040], [], [975]],
  ['stalled twice', { ...shared, takes: [20, 0, 0, 20] }, 1060, [1010, 1020, 1030, 1040, 1050, 1060], [], [970, 1000]],
  ['always slow', { ...shared, takes: [20, 20, 20, 20] }, 1090, [1010, 1020, 1030, 1070, 1090], [3, 1], [970]],
  [
    'slow for lack of samples',
    { ...shared, takes: [20, 20], canCatchUp: true },
    1050,
    [1010, 1020, 1030, 1040, 1050],
    [],
    [970, 990],
  ],
])('a group that is %s', async (_, given, end, slots, missed, lookups) => {
  const { actor, seen, until } = start(given)
  await until(end)
  expect(seen).toMatchObject({ slots, missed, lookups })
  expect(actor.getSnapshot().context.evaluations).toBe(slots.length)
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
