// The state machine that flushes the alert groups of a route (route.ts) when they are due.
//
// To flush a group is to pass its alerts to the notification pipeline.
import { fromPromise, setup } from 'xstate'

/** The groups of a route, which the machine controls. */
export interface RouteWork {
  /** Time until the next group is due; null if there is none. */
  untilDueMs(): number | null
  /** Starts flushes for a limited number of the groups that are due, and returns at once. */
  flushDue(): void
  /** Resolves when all flushes have ended. Never rejects. */
  drained(): Promise<void>
}

/**
 * Keeps the schedule of a route. Alerts are added by function calls, because a request may have thousands. The machine
 * gets `changed` when another group is the next one to be due.
 *
 *   idle ──changed──▶ waiting ──the next group is due──▶ flushed ──▶ waiting | idle if there are no more groups
 *   stop ──▶ leaving: waits for running notifications ──▶ stopped (final)
 */
export const routeMachine = setup({
  types: {
    input: {} as { work: RouteWork },
    context: {} as { work: RouteWork },
    events: {} as { type: 'changed' } | { type: 'stop' },
  },
  actors: { drained: fromPromise<void, RouteWork>(({ input }) => input.drained()) },
  actions: { flushDue: ({ context }) => context.work.flushDue() },
  guards: { hasGroups: ({ context }) => context.work.untilDueMs() !== null },
  delays: { untilDue: ({ context }) => context.work.untilDueMs() ?? 0 },
}).createMachine({
  id: 'route',
  context: ({ input }) => input,
  initial: 'idle',
  on: { stop: '.leaving' },
  states: {
    idle: {
      always: { guard: 'hasGroups', target: 'waiting' },
      on: { changed: { guard: 'hasGroups', target: 'waiting' } },
    },
    waiting: {
      after: { untilDue: 'flushed' },
      on: { changed: { target: 'waiting', reenter: true } },
    },
    flushed: { entry: 'flushDue', always: 'idle' },
    leaving: {
      // A second stop must not enter this state again
      on: { stop: {} },
      invoke: { src: 'drained', input: ({ context: { work } }) => work, onDone: 'stopped' },
    },
    stopped: { type: 'final' },
  },
})
