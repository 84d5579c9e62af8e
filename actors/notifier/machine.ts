// The state machine that empties the alert queue of one Alertmanager (send-queue.ts).
import { assign, fromPromise, setup } from 'xstate'

/** The queue of an Alertmanager, which the machine controls. */
export interface SendWork {
  hasAlerts(): boolean
  /** Sends the oldest alerts. Never rejects: if a batch fails, it is dropped and counted. */
  sendBatch(): Promise<void>
  /** Drops all queued alerts. */
  drop(): void
}

/**
 * Sends to one Alertmanager, a batch at a time.
 *
 *   idle ──work──▶ sending ──done, queue empty──▶ idle          sending ──done, more queued──▶ sending
 *   stop ──▶ draining: sends the remaining batches, if `drain` is set ──▶ stopped (final)
 *
 * The event `work` says that alerts were queued. `drain` says whether a stop first sends the queued alerts.
 */
export const sendLoop = setup({
  types: {
    input: {} as { work: SendWork; drain: boolean },
    context: {} as { work: SendWork; drain: boolean; stopping: boolean },
    events: {} as { type: 'work' } | { type: 'stop' },
  },
  actors: { sendBatch: fromPromise<void, SendWork>(({ input }) => input.sendBatch()) },
  actions: { drop: ({ context }) => context.work.drop() },
  guards: {
    stopping: ({ context }) => context.stopping,
    hasAlerts: ({ context }) => context.work.hasAlerts(),
    drains: ({ context }) => context.drain && context.work.hasAlerts(),
  },
}).createMachine({
  id: 'send-loop',
  context: ({ input }) => ({ ...input, stopping: false }),
  initial: 'idle',
  states: {
    idle: {
      always: { guard: 'hasAlerts', target: 'sending' },
      on: { work: { guard: 'hasAlerts', target: 'sending' }, stop: 'draining' },
    },
    sending: {
      on: { stop: { actions: assign({ stopping: true }) } },
      invoke: {
        src: 'sendBatch',
        input: ({ context: { work } }) => work,
        onDone: [{ guard: 'stopping', target: 'draining' }, { target: 'idle' }],
      },
    },
    draining: { always: [{ guard: 'drains', target: 'drainingBatch' }, { target: 'stopped' }] },
    drainingBatch: {
      invoke: { src: 'sendBatch', input: ({ context: { work } }) => work, onDone: 'draining' },
    },
    stopped: { type: 'final', entry: 'drop' },
  },
})
