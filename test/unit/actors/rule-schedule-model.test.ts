// Runs the schedule of a rule group through random histories. The model knows only which times have samples, and what
// must become of each slot.
import { expect, it } from 'vitest'
import { afterLookup, extraEvaluationMs, firstDecision } from '../../../actors/rule-group/schedule.ts'
import { nextDecision, waitMs } from '../../../actors/rule-group/schedule.ts'
import { seededRng } from '../../../src/core/base/rng.ts'

const first = Number(process.env['SEED'] ?? 1)
const seeds = Array.from({ length: 60 }, (_, i) => first + i)

/**
 * Returns the slots that had passed at the end, and what became of them.
 * @param isSlow whether evaluations take up to three intervals. Otherwise they are quick, but the node stalls.
 */
function run(seed: number, { isShared, isSlow }: { isShared: boolean; isSlow: boolean }) {
  const rng = seededRng(seed)
  const intervalMs = [1_000, 5_000, 15_000][rng.below(3)]
  const timing = { intervalMs, phaseMs: rng.below(intervalMs), isShared }
  const startSlotMs = 100_000 * intervalMs + timing.phaseMs
  const slotsBetween = (afterMs: number, untilMs: number): number[] =>
    Array.from({ length: Math.floor((untilMs - afterMs) / intervalMs) }, (_, i) => afterMs + (i + 1) * intervalMs)

  const here: number[] = []
  const elsewhere: number[] = []
  let missed = 0
  // The previous node has evaluated `startSlotMs`, which the new one knows only roughly
  const takenOverMs = isShared && rng.chance(0.5) ? startSlotMs + rng.below(30_000) - 10_000 : null
  let newestSampleMs = takenOverMs === null ? null : startSlotMs
  let nowMs = takenOverMs === null ? startSlotMs + rng.below(intervalMs) : Math.max(takenOverMs, startSlotMs) + 8_000
  let decision = firstDecision(timing, { before: null, takenOverMs }, nowMs)
  const write = (timeMs: number) => (newestSampleMs = Math.max(newestSampleMs ?? timeMs, timeMs))

  for (let round = 0; round < 150; round++) {
    let { schedule } = decision
    if (decision.action === 'lookUp') {
      nowMs += rng.below(100)
      const isFound = newestSampleMs !== null && newestSampleMs >= decision.lookup.sinceMs
      schedule = afterLookup(schedule, decision.lookup, isFound ? newestSampleMs : null, nowMs)
    } else if (decision.action === 'evaluate') {
      expect(schedule.slotMs, `seed ${seed}`).toBeLessThanOrEqual(nowMs)
      here.push(schedule.slotMs)
      write(schedule.slotMs)
      missed += decision.missedSlots
      nowMs += rng.below(isSlow ? 3 * intervalMs : 50)
    }

    const isOnTime = here.length > 0 && waitMs(schedule, nowMs) > 0
    if (isOnTime && !isSlow && rng.chance(0.2)) {
      nowMs += rng.below(50_000 - intervalMs)
      const dueSlots = slotsBetween(schedule.slotMs, nowMs).length
      if (isShared && dueSlots > 1 && rng.chance(0.5)) {
        // Another node has had the group for a part of the stall. A single due slot is evaluated without a lookup
        const slots = slotsBetween(schedule.slotMs, nowMs - rng.below(20_000))
        elsewhere.push(...slots)
        slots.forEach(write)
      } else if (rng.chance(0.5)) {
        // A request has waited for the end of the stall. Samples at exactly a slot's time would count as that slot's
        if ((nowMs - timing.phaseMs) % intervalMs === 0) nowMs++
        write(extraEvaluationMs(schedule, nowMs))
      }
    } else if (isOnTime && rng.chance(0.1)) {
      // The machine fails, and its successor continues
      schedule = firstDecision(timing, { before: schedule, takenOverMs: null }, nowMs).schedule
    }

    // Timers may fire a little early
    nowMs += Math.max(0, waitMs(schedule, nowMs) - (rng.chance(0.1) ? 1 : 0))
    decision = nextDecision(schedule, nowMs, { canCatchUp: !isSlow })
  }
  const lastMs = here.at(-1)!
  return { slots: slotsBetween(startSlotMs, lastMs), here, elsewhere: elsewhere.filter((ms) => ms < lastMs), missed }
}

const ascending = (times: number[]): number[] => times.toSorted((a, b) => a - b)

it('in a hive, exactly one node evaluates each slot of a quick group, through takeovers and stalls', () => {
  let slotsElsewhere = 0
  for (const seed of seeds) {
    const { slots, here, elsewhere, missed } = run(seed, { isShared: true, isSlow: false })
    expect(here, `seed ${seed}`).toEqual(ascending(here))
    expect({ evaluated: ascending([...here, ...elsewhere]), missed }, `seed ${seed}`).toEqual({
      evaluated: slots,
      missed: 0,
    })
    slotsElsewhere += elsewhere.length
  }
  expect(slotsElsewhere).toBeGreaterThan(0)
})

it.each([
  { name: 'a single server that stalls', isShared: false, isSlow: false },
  { name: 'a slow group', isShared: false, isSlow: true },
  { name: 'a slow group in a hive', isShared: true, isSlow: true },
])('each slot of $name is evaluated once, or counted as missed', (world) => {
  let allMissed = 0
  for (const seed of seeds) {
    const { slots, here, missed } = run(seed, world)
    const evaluated = new Set(here)
    expect(here, `seed ${seed}`).toEqual(slots.filter((slotMs) => evaluated.has(slotMs)))
    expect(here.length + missed, `seed ${seed}`).toBe(slots.length)
    allMissed += missed
  }
  expect(allMissed).toBeGreaterThan(0)
})

it.each([
  { backMs: 10_000, decision: { action: 'wait' }, extraMs: 1_010_001 },
  { backMs: 60_000, decision: { action: 'evaluate', schedule: { slotMs: 950_000 }, missedSlots: 0 }, extraMs: 955_000 },
])('a clock that is set back by $backMs ms leads to "$decision.action"', ({ backMs, decision, extraMs }) => {
  const timing = { intervalMs: 10_000, phaseMs: 0, isShared: true }
  const before = { slotMs: 1_010_000, evaluations: 1 }
  const { schedule } = firstDecision(timing, { before, takenOverMs: null }, 1_015_000)
  const nowMs = 1_015_000 - backMs
  expect(waitMs(schedule, nowMs)).toBe(10_000)
  expect(nextDecision(schedule, nowMs, { canCatchUp: true })).toMatchObject(decision)
  expect(extraEvaluationMs(schedule, nowMs)).toBe(extraMs)
})
