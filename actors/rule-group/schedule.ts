// Decides which slot a rule group evaluates next. A slot is a scheduled evaluation time: `phaseMs + k * intervalMs`.
// All functions are pure; machine.ts waits, evaluates and looks up as they say.
//
// The first slot is the next after the start. If several slots are overdue, a single server evaluates the latest, and
// counts the others as missed.
//
// In a hive, slots also pass while a group moves between nodes, or while its node is stalled. The group then looks up
// the last slot that any node has evaluated, and catches up: it evaluates the slots after that one by one, each at its
// own timestamp. A group that is always too slow still misses slots.
//
// If the wall clock is set back by more than an interval, the group continues with the slots of the new time.
import { slotBefore } from '../../src/alerting/rules/slots.ts'

/** How far back a lookup searches, and so how far back missed slots are evaluated. */
const catchUpMsMax = 60_000
const lookupAttemptsMax = 6

export type Timing = Readonly<{
  intervalMs: number
  /** The offset of the slots within the interval. */
  phaseMs: number
  /** Whether other nodes may evaluate the group instead of this one. */
  isShared: boolean
}>

export type Progress = Readonly<{
  /** The last slot that was evaluated; at first the one before the start. */
  slotMs: number
  /** The number of slots that this node has evaluated. */
  evaluations: number
}>

/** What has happened to the group before this schedule starts. */
export type History = Readonly<{
  /** The progress of a machine on this node that failed or was replaced. */
  before: Progress | null
  /** If the group is taken over from another node, the approximate time of its last evaluation there. */
  takenOverMs: number | null
}>

/**
 * A search in the group's samples since `sinceMs` for the last slot that any node has evaluated. `failures` counts its
 * failed attempts.
 */
export type Lookup = Readonly<{ sinceMs: number; failures: number }>

export type Schedule = Timing &
  Progress &
  Readonly<{
    /** Whether the group has run on this node: it has evaluated a slot, or continues an earlier machine. */
    hasRunHere: boolean
    /** The group catches up until it has evaluated this slot. Null if it has never had to. */
    catchUpUntilMs: number | null
    /** Whether the group has fallen behind, and has not been on time since. */
    isBehind: boolean
  }>

/** What to do now, and the schedule from then on. The slot to evaluate is `schedule.slotMs`. */
export type Decision = Readonly<{ schedule: Schedule }> &
  (
    | Readonly<{ action: 'wait' }>
    | Readonly<{ action: 'lookUp'; lookup: Lookup }>
    | Readonly<{ action: 'evaluate'; missedSlots: number }>
  )

export function firstDecision(timing: Timing, { before, takenOverMs }: History, nowMs: number): Decision {
  const schedule = {
    intervalMs: timing.intervalMs,
    phaseMs: timing.phaseMs,
    isShared: timing.isShared,
    slotMs: before?.slotMs ?? latestSlot(timing, takenOverMs ?? nowMs),
    evaluations: before?.evaluations ?? 0,
    hasRunHere: before !== null,
    catchUpUntilMs: takenOverMs === null ? null : latestSlot(timing, nowMs),
    isBehind: false,
  }
  // An earlier machine on this node knows the last slot, so no lookup is needed after it
  if (takenOverMs === null || before !== null) return { action: 'wait', schedule }
  return { action: 'lookUp', schedule, lookup: lookupBefore(takenOverMs) }
}

/** How long to wait for the next slot. It is never longer than one interval, even if the wall clock changes. */
export function waitMs({ slotMs, intervalMs }: Schedule, nowMs: number): number {
  return Math.min(intervalMs, Math.max(0, slotMs + intervalMs - nowMs))
}

/**
 * The decision at the end of a wait.
 * @param canCatchUp whether the group's evaluations are quick enough to bring it back on schedule.
 */
export function nextDecision(schedule: Schedule, nowMs: number, { canCatchUp }: { canCatchUp: boolean }): Decision {
  const { slotMs, intervalMs, catchUpUntilMs } = schedule
  const latestMs = latestSlot(schedule, nowMs)
  // No new slot is due if the timer was early, or if the clock was corrected a little
  if (latestMs <= slotMs && !wasClockSetBack(schedule, nowMs)) return { action: 'wait', schedule }

  const isCatchingUp = catchUpUntilMs !== null && slotMs < catchUpUntilMs
  if (isCatchingUp) return decideToEvaluate(schedule, { slotMs: slotMs + intervalMs, missedSlots: 0 })

  const skippedSlots = Math.round((latestMs - slotMs) / intervalMs) - 1
  if (skippedSlots <= 0) return decideToEvaluate({ ...schedule, isBehind: false }, { slotMs: latestMs, missedSlots: 0 })

  const behind = { ...schedule, isBehind: true }
  // A group that was already behind at its last decision is too slow to catch up, unless its evaluations are quick
  const isTooSlow = schedule.isBehind && !canCatchUp
  if (!schedule.isShared || isTooSlow) return decideToEvaluate(behind, { slotMs: latestMs, missedSlots: skippedSlots })
  // Another node may have evaluated some of the skipped slots
  return { action: 'lookUp', schedule: behind, lookup: lookupBefore(nowMs) }
}

export const mayRetry = ({ failures }: Lookup): boolean => failures < lookupAttemptsMax

/**
 * The schedule that catches up from the result of a lookup to the present.
 * @param foundMs the time of the group's newest samples; null if there are none, or if the lookup was given up.
 */
export function afterLookup(schedule: Schedule, { sinceMs }: Lookup, foundMs: number | null, nowMs: number): Schedule {
  const { slotMs, evaluations } = schedule
  let lastEvaluatedMs = foundMs === null || isExtraEvaluation(schedule, foundMs) ? slotMs : foundMs
  // Before this node's first evaluation, `slotMs` is only an estimate. Later, going back would evaluate a slot twice
  if (evaluations > 0) lastEvaluatedMs = Math.max(lastEvaluatedMs, slotMs)
  return {
    ...schedule,
    slotMs: latestSlot(schedule, Math.max(lastEvaluatedMs, sinceMs)),
    catchUpUntilMs: latestSlot(schedule, nowMs),
  }
}

/** The time of an evaluation on request. It is after the last slot, so that the group's samples stay in order. */
export function extraEvaluationMs(schedule: Schedule, nowMs: number): number {
  return wasClockSetBack(schedule, nowMs) ? nowMs : Math.max(nowMs, schedule.slotMs + 1)
}

function decideToEvaluate(
  schedule: Schedule,
  { slotMs, missedSlots }: { slotMs: number; missedSlots: number },
): Decision {
  const evaluations = schedule.evaluations + 1
  return { action: 'evaluate', schedule: { ...schedule, slotMs, evaluations, hasRunHere: true }, missedSlots }
}

const lookupBefore = (timeMs: number): Lookup => ({ sinceMs: timeMs - catchUpMsMax, failures: 0 })

const latestSlot = ({ intervalMs, phaseMs }: Timing, timeMs: number): number => slotBefore(timeMs, intervalMs, phaseMs)

/** Whether the wall clock is more than an interval before the last evaluated slot. */
function wasClockSetBack(schedule: Schedule, nowMs: number): boolean {
  return schedule.slotMs - latestSlot(schedule, nowMs) > schedule.intervalMs
}

/**
 * Whether samples of this time are from an evaluation on request, which says nothing about the slots before it. Only a
 * group that has run here can tell: the slots of its previous node may have another phase.
 */
function isExtraEvaluation(schedule: Schedule, timeMs: number): boolean {
  return schedule.hasRunHere && timeMs > schedule.slotMs && timeMs !== latestSlot(schedule, timeMs)
}
