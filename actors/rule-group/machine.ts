// The state machine that decides when a rule group is evaluated. A slot is a scheduled evaluation time. See `ruleGroup`
// for the states.
import { assign, fromPromise, setup } from 'xstate'
import { slotBefore } from '../../src/alerting/rules/slots.ts'

/**
 * The rule group that the machine controls; GroupState in src/alerting/rules is one. `evaluate` rejects only because of
 * bugs.
 */
export interface GroupWork {
  /**
   * Whether an evaluation since the last `lastSlot` call was quick or could not read samples. If so, the group is not
   * late because of its own cost, and evaluating the missed slots can bring it back on schedule.
   */
  readonly canCatchUp: boolean
  evaluate(slotMs: number): Promise<void>
  /**
   * The last slot since `sinceMs` that another node has evaluated; null if this is unknown. Rejects if the storage is
   * unavailable.
   */
  lastSlot(sinceMs: number): Promise<number | null>
  /** Counts slots that were skipped, for example because an evaluation took too long. */
  missed(slots: number): void
  /** Ends a running evaluation before its next rule. */
  stop(): void
}

export type RuleGroupInput = Readonly<{
  work: GroupWork
  intervalMs: number
  /** The offset of the slots within the interval. */
  phaseMs: number
  nowMs: () => number
  /**
   * The progress of a machine that failed or was replaced. Later slots count as missed, except for the latest, which is
   * evaluated.
   */
  before: RuleGroupProgress | null
  /**
   * If the group is taken over from another node, the approximate time of its last evaluation there; otherwise null.
   * The exact time is looked up in the samples that the group wrote. All later slots are then evaluated, each at its
   * own timestamp.
   */
  takenOverMs: number | null
  /** Whether other nodes may evaluate the group instead of this one. */
  isShared: boolean
}>
export type RuleGroupProgress = {
  /** The last slot that was evaluated; at first the one before the start. */
  slotMs: number
  evaluations: number
}

type Context = RuleGroupInput &
  RuleGroupProgress & {
    /** Slots up to this one are evaluated one by one, however late. Of later overdue slots, only the latest is. */
    catchUpUntilMs: number
    /** The number of failed attempts to look up the previous owner's last evaluation. */
    lookups: number
    /** Whether the group has fallen behind its schedule, and has not been on time since. */
    isBehind: boolean
    /** Whether `stop` has arrived during an evaluation, so that the machine ends after it. */
    stopping: boolean
    /** Called at the end of the running evaluation, if that was requested by a user. */
    onEvaluated: (() => void) | null
  }

function latestSlot({ nowMs, intervalMs, phaseMs }: RuleGroupInput): number {
  return slotBefore(nowMs(), intervalMs, phaseMs)
}

/** Whether the wall clock is now more than an interval before the last evaluated slot. */
const clockWasSetBack = (context: Context): boolean => context.slotMs - latestSlot(context) > context.intervalMs

/**
 * Whether samples of this time are from an evaluation on request, which says nothing about the slots before it. Only a
 * group that was already running here can tell: another node's slots may have another phase.
 */
function isExtraEvaluation({ evaluations, before, slotMs, intervalMs, phaseMs }: Context, timeMs: number): boolean {
  const wasRunning = evaluations > 0 || before !== null
  return wasRunning && timeMs > slotMs && timeMs !== slotBefore(timeMs, intervalMs, phaseMs)
}

/** How far back missed slots are evaluated. */
const catchUpMsMax = 60_000
const lookupsMax = 6
const lookupRetryMs = 1_000

/**
 * The schedule of a rule group. Slots are at `phaseMs + k * intervalMs`; the first one is the next after the start. If
 * an evaluation takes longer than the interval, the latest slot that has passed is evaluated immediately, and those in
 * between count as missed. In a hive, slots that passed while the group moved between nodes or its node was stalled are
 * evaluated late, one after the other; `lookingBack` finds the last one that any node evaluated. A group that is always
 * too slow still misses slots. If the wall clock is set back by more than an interval, the group continues with the
 * slots of the new time.
 *
 *   lookingBack, if another node had the group ──▶ waiting ──slots have passed──▶ lookingBack
 *   waiting ──slot──▶ evaluating ──done──▶ waiting
 *   waiting ──evaluate──▶ answering: one additional evaluation ──done──▶ waiting
 *   stop: at once from lookingBack and waiting; from evaluating and answering when they are done ──▶ stopped (final)
 */
export const ruleGroup = setup({
  types: {
    input: {} as RuleGroupInput,
    context: {} as Context,
    events: {} as { type: 'stop' } | { type: 'evaluate'; done: () => void },
  },
  actors: {
    evaluate: fromPromise<void, { work: GroupWork; slotMs: number }>(({ input }) => input.work.evaluate(input.slotMs)),
    lastSlot: fromPromise<number | null, { work: GroupWork; sinceMs: number }>(({ input }) =>
      input.work.lastSlot(input.sinceMs),
    ),
  },
  delays: {
    // The wait is never longer than one interval, even if the wall clock changes.
    untilSlot: ({ context: { slotMs, intervalMs, nowMs } }) =>
      Math.min(intervalMs, Math.max(0, slotMs + intervalMs - nowMs())),
  },
  actions: {
    // Continues after the slot that the lookup found (`lastMs`; null if none). Never repeats a slot that this machine
    // has evaluated, and goes back at most `catchUpMsMax`.
    resumeAfterLookup: assign(({ context }, lastMs: number | null) => {
      const { slotMs, intervalMs, phaseMs, takenOverMs, evaluations } = context
      const evaluatedHereMs = evaluations > 0 ? slotMs : 0
      const foundMs = lastMs === null || isExtraEvaluation(context, lastMs) ? slotMs : lastMs
      const doneMs = Math.max(foundMs, evaluatedHereMs, takenOverMs! - catchUpMsMax)
      return { catchUpUntilMs: latestSlot(context), slotMs: slotBefore(doneMs, intervalMs, phaseMs) }
    }),
    // A group that has fallen behind is treated as just taken over, because another node may have evaluated it
    startCatchingUp: assign(({ context }) => ({ takenOverMs: context.nowMs(), lookups: 0, isBehind: true })),
    // Chooses the slot to evaluate: the next one while catching up, and otherwise the latest
    takeSlot: assign(({ context }) => {
      const { slotMs, intervalMs, work, evaluations, catchUpUntilMs } = context
      if (slotMs < catchUpUntilMs) return { slotMs: slotMs + intervalMs, evaluations: evaluations + 1 }
      const latest = latestSlot(context)
      const passed = Math.round((latest - slotMs) / intervalMs)
      if (passed > 1) work.missed(passed - 1)
      return { slotMs: latest, evaluations: evaluations + 1, isBehind: passed > 1 }
    }),
    answer: ({ context }) => context.onEvaluated?.(),
    endEarly: assign(({ context }) => {
      context.work.stop()
      return { stopping: true }
    }),
  },
  guards: {
    // A machine that continues the progress of another (`before`) knows its last slot, and needs no lookup
    isTakenOver: ({ context }) => context.takenOverMs !== null && context.before === null,
    mayRetryLookup: ({ context }) => context.takenOverMs !== null && context.lookups < lookupsMax,
    // If the clock was only corrected a little, no slot is evaluated twice
    slotIsNew: ({ context }) => latestSlot(context) > context.slotMs || clockWasSetBack(context),
    // In a hive: more than one slot is due, and the group is neither catching up already nor simply too slow
    slotsHavePassed: ({ context }) =>
      context.isShared &&
      (!context.isBehind || context.work.canCatchUp) &&
      context.slotMs >= context.catchUpUntilMs &&
      latestSlot(context) - context.slotMs > context.intervalMs,
    stopping: ({ context }) => context.stopping,
  },
}).createMachine({
  id: 'rule-group',
  context: ({ input }) => ({
    ...input,
    slotMs: input.before?.slotMs ?? slotBefore(input.takenOverMs ?? input.nowMs(), input.intervalMs, input.phaseMs),
    catchUpUntilMs: input.takenOverMs === null ? 0 : latestSlot(input),
    evaluations: input.before?.evaluations ?? 0,
    lookups: 0,
    isBehind: false,
    stopping: false,
    onEvaluated: null,
  }),
  initial: 'starting',
  states: {
    starting: { always: [{ guard: 'isTakenOver', target: 'lookingBack' }, { target: 'waiting' }] },
    lookingBack: {
      on: { stop: 'stopped' },
      invoke: {
        src: 'lastSlot',
        input: ({ context: { work, takenOverMs } }) => ({ work, sinceMs: takenOverMs! - catchUpMsMax }),
        onDone: { target: 'waiting', actions: { type: 'resumeAfterLookup', params: ({ event }) => event.output } },
        onError: { target: 'lookingAgain', actions: assign({ lookups: ({ context }) => context.lookups + 1 }) },
      },
    },
    // Retrying delays nothing, because rules cannot be evaluated either while the storage is unavailable.
    lookingAgain: {
      on: { stop: 'stopped' },
      after: {
        [lookupRetryMs]: [
          { guard: 'mayRetryLookup', target: 'lookingBack' },
          { target: 'waiting', actions: { type: 'resumeAfterLookup', params: null } },
        ],
      },
    },
    waiting: {
      on: {
        stop: 'stopped',
        evaluate: { target: 'answering', actions: assign({ onEvaluated: ({ event }) => event.done }) },
      },
      after: {
        untilSlot: [
          { guard: 'slotsHavePassed', target: 'lookingBack', actions: 'startCatchingUp' },
          { guard: 'slotIsNew', target: 'evaluating', actions: 'takeSlot' },
          // By the wall clock, the next slot has not come yet
          { target: 'waiting', reenter: true },
        ],
      },
    },
    evaluating: {
      on: { stop: { actions: 'endEarly' } },
      invoke: {
        src: 'evaluate',
        input: ({ context: { work, slotMs } }) => ({ work, slotMs }),
        onDone: [{ guard: 'stopping', target: 'stopped' }, { target: 'waiting' }],
      },
    },
    // An extra evaluation on request. Its time is now, but after the last slot, so that its samples are in order.
    answering: {
      on: { stop: { actions: 'endEarly' } },
      exit: 'answer',
      invoke: {
        src: 'evaluate',
        input: ({ context }) => ({
          work: context.work,
          slotMs: clockWasSetBack(context) ? context.nowMs() : Math.max(context.nowMs(), context.slotMs + 1),
        }),
        onDone: [{ guard: 'stopping', target: 'stopped' }, { target: 'waiting' }],
      },
    },
    stopped: { type: 'final' },
  },
})
