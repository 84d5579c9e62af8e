// The state machine for the life cycle of a scrape target, from its first scrape to the staleness markers after its
// removal. A slot is a scheduled scrape time. The cycle (cycle.ts) is the target's scrape loop, which has "rested" when
// it has stopped after the target's removal.
import { assign, fromCallback, fromPromise, sendTo, setup, type AnyEventObject } from 'xstate'
import { nextSlot, noSlot, ScrapeCycle, type Slots } from './cycle.ts'
import type { SlotTimers } from './slot-timers.ts'

/** The work of a target, which its machine starts at the right times. Both functions reject only because of bugs. */
export interface TargetWork {
  scrape(slotMs: number): Promise<unknown>
  /** Ends the target's series, with staleness markers at this time. */
  end(timeMs: number): Promise<void>
}

export type TargetInput = Slots &
  Readonly<{
    work: TargetWork
    timers: SlotTimers
    /**
     * For a target taken over from another node, the time since which it has not been scraped. Infinity if no scrape
     * was missed.
     */
    missedFromMs: number
    /** Added to the delay of the staleness markers. */
    graceMs?: number
  }>
type Context = TargetInput & {
  /** While the target is leaving: the last slot that the cycle has scraped. */
  lastScrapedMs: number
  /** While the target is leaving: the first slot that is not scraped, which is the time of the staleness markers. */
  staleAtMs: number
  /** The number of scrapes of all cycles that have rested. */
  scrapes: number
}

/** Messages to the cycle of a target. It responds to `leave` with `rested`, unless `return` comes first. */
export type CycleOrder =
  | { type: 'leave' }
  | { type: 'return' }
  | { type: 'slots'; slots: Slots }
  | { type: 'scrape'; done: () => void }
export type CycleRested = { type: 'rested'; slotMs: number; scrapes: number }
type CycleFailed = { type: 'failed'; thrown: unknown }

/**
 * The state of a scrape target. The cycle (cycle.ts) does the regular scrapes by itself, without this machine. If a
 * scrape rejects, the machine fails, and its supervisor restarts it.
 *
 *   scraping ──slots──▶ other slots from now on (a running scrape is finished)
 *   scraping ──scrape──▶ one additional scrape now
 *   scraping ──leave──▶ the cycle finishes its scrape ──rested──▶ leaving | released if the target was never scraped
 *                       (a `return` before `rested` cancels the `leave`)
 *   leaving ──up to 2.1 intervals + graceMs──▶ ending: writes staleness markers ──▶ released
 *   leaving ──return──▶ scraping, with the same series
 *   release ──▶ released (final), from any state: nothing more is written
 */
export const target = setup({
  types: {
    input: {} as TargetInput,
    context: {} as Context,
    events: {} as { type: 'release' } | CycleOrder | CycleRested | CycleFailed,
  },
  actors: {
    cycle: fromCallback<AnyEventObject, TargetInput>(
      ({ input: { work, timers, missedFromMs, ...slots }, receive, sendBack }) => {
        const cycle = new ScrapeCycle({
          slots,
          timers,
          scrape: (slotMs) => work.scrape(slotMs),
          onRested: () => sendBack({ type: 'rested', slotMs: cycle.scrapedMs, scrapes: cycle.scrapes }),
          onFailed: (thrown) => sendBack({ type: 'failed', thrown }),
          missedFromMs,
        })
        receive((event) => {
          const order = event as CycleOrder
          if (order.type === 'leave') cycle.leave()
          else if (order.type === 'return') cycle.stay()
          else if (order.type === 'slots') cycle.changeSlots(order.slots)
          else if (order.type === 'scrape') cycle.scrapeNow(order.done)
        })
        return () => cycle.stop()
      },
    ),
    end: fromPromise<void, { work: TargetWork; timeMs: number }>(({ input: { work, timeMs } }) => work.end(timeMs)),
  },
  actions: {
    fail: ({ event }) => {
      if (event.type === 'failed') throw event.thrown
    },
    forwardToCycle: sendTo('cycle', ({ event }) => event),
    chooseStaleTime: assign({
      staleAtMs: ({ context }) => nextSlot(context, context.timers.nowMs(), context.lastScrapedMs),
    }),
    storeSlots: assign(({ event }) => (event.type === 'slots' ? event.slots : {})),
    storeCycleResult: assign(({ context, event }) =>
      event.type === 'rested' ? { lastScrapedMs: event.slotMs, scrapes: context.scrapes + event.scrapes } : {},
    ),
  },
  delays: {
    // The markers wait until the slot after the first unscraped one has passed, plus a tenth of an interval
    untilGone: ({ context: { staleAtMs, timers, intervalMs, graceMs = 0 } }) =>
      Math.max(0, staleAtMs + intervalMs * 1.1 + graceMs - timers.nowMs()),
  },
  guards: {
    wasEverScraped: ({ context, event }) => event.type === 'rested' && (context.scrapes > 0 || event.scrapes > 0),
  },
}).createMachine({
  id: 'target',
  context: ({ input }) => ({ ...input, lastScrapedMs: noSlot, staleAtMs: noSlot, scrapes: 0 }),
  initial: 'scraping',
  on: {
    release: '.released',
    // A target that is leaving is not scraped any more
    scrape: { actions: ({ event }) => event.done() },
  },
  states: {
    scraping: {
      invoke: {
        id: 'cycle',
        src: 'cycle',
        input: ({ context: { intervalMs, offsetMs, work, timers, missedFromMs } }) => ({
          intervalMs,
          offsetMs,
          work,
          timers,
          missedFromMs,
        }),
      },
      on: {
        failed: { actions: 'fail' },
        slots: { actions: ['storeSlots', 'forwardToCycle'] },
        leave: { actions: 'forwardToCycle' },
        return: { actions: 'forwardToCycle' },
        scrape: { actions: 'forwardToCycle' },
        rested: [{ guard: 'wasEverScraped', target: 'leaving', actions: 'storeCycleResult' }, { target: 'released' }],
      },
    },
    leaving: {
      entry: 'chooseStaleTime',
      after: { untilGone: 'ending' },
      on: {
        slots: { actions: 'storeSlots' },
        // A target that returns does not make up for the slots that have passed
        return: { target: 'scraping', actions: assign({ missedFromMs: Infinity }) },
      },
    },
    ending: {
      invoke: {
        src: 'end',
        input: ({ context: { work, staleAtMs } }) => ({ work, timeMs: staleAtMs }),
        onDone: 'released',
        onError: 'released',
      },
    },
    released: { type: 'final' },
  },
})
