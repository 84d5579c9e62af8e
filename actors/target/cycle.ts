// The scrape loop of a target: it waits for a slot (a scheduled scrape time), scrapes, and repeats. It is not part of
// the target's state machine, because transitions, timers and child actors for each scrape would be too expensive with
// a hundred thousand targets. The machine (machine.ts) owns the loop, and calls `leave` when the target is removed. The
// loop then finishes its running scrape, stops, and reports that it has "rested".
import type { Timer } from '../../src/core/ports/clock.ts'
import type { SlotTimers } from './slot-timers.ts'

/** When a target is scraped: at `offsetMs + k * intervalMs` on every node. */
export type Slots = Readonly<{ intervalMs: number; offsetMs: number }>

type CycleOptions = Readonly<{
  slots: Slots
  timers: SlotTimers
  /** Does one scrape. If it rejects, `onFailed` gets the error, and the cycle continues. */
  scrape: (slotMs: number) => Promise<unknown>
  /** Called once after `leave`, when no scrape is running. */
  onRested: () => void
  onFailed: (thrown: unknown) => void
  /** The time since which no node has scraped the target. If a slot has passed since then, it is scraped at once. */
  missedFromMs?: number
}>

/** Stands for a slot where there is none yet. It is earlier than every real slot. */
export const noSlot = -Infinity

export class ScrapeCycle {
  /** The slot that the cycle waits for or scrapes. */
  slotMs = noSlot
  /** The slot of the last scrape that has begun. */
  scrapedMs = noSlot
  /** Number of scrapes that have ended. */
  scrapes = 0
  readonly #timers: SlotTimers
  readonly #scrape: (slotMs: number) => Promise<unknown>
  readonly #onRested: () => void
  readonly #onFailed: (thrown: unknown) => void
  #slots: Slots
  #timer: Timer | null = null
  /** Callbacks for a scrape that was requested and has not begun. */
  #requestCallbacks: (() => void)[] | null = null
  #isScraping = false
  /** Set by `leave` and cleared by `stay`. If it is set, the cycle rests after the running scrape. */
  #isLeaving = false
  /** Whether the cycle has ended for good. */
  #isStopped = false

  /** Starts the cycle. */
  constructor({ slots, timers, scrape, onRested, onFailed, missedFromMs = Infinity }: CycleOptions) {
    this.#slots = slots
    this.#timers = timers
    this.#scrape = scrape
    this.#onRested = onRested
    this.#onFailed = onFailed

    const latestMs = slotBefore(slots, timers.nowMs())
    if (latestMs > missedFromMs) this.#waitFor(latestMs)
    else this.#waitForNextSlot()
  }

  /** Uses other slots from now on. A running scrape keeps its slot. */
  changeSlots(slots: Slots): void {
    this.#slots = slots
    if (this.#isScraping || this.#isStopped) return
    this.slotMs = noSlot
    this.#waitForNextSlot()
  }

  /**
   * Scrapes once now. If a scrape is running, another follows it, because the running one may predate the change that
   * the user wants to see.
   */
  scrapeNow(done: () => void): void {
    this.#requestCallbacks ??= []
    this.#requestCallbacks.push(done)
    if (!this.#isScraping) this.#beginScrapeNow()
  }

  /** Starts no more scrapes. A running one is finished. */
  leave(): void {
    this.#isLeaving = true
    if (!this.#isScraping) this.#rest()
  }

  /** Cancels a `leave` that is waiting for a scrape. */
  stay(): void {
    this.#isLeaving = false
  }

  /** Ends the cycle at once. `onRested` is not called. */
  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    this.#timer = null
    for (const done of this.#requestCallbacks?.splice(0) ?? []) done()
  }

  #waitForNextSlot(): void {
    this.#waitFor(nextSlot(this.#slots, this.#timers.nowMs(), this.slotMs))
  }

  #waitFor(slotMs: number): void {
    this.slotMs = slotMs
    this.#timer?.cancel()
    this.#timer = this.#timers.at(this.slotMs, this.#onSlotDue)
  }

  readonly #onSlotDue = (): Promise<void> => {
    this.#timer = null
    const latestMs = slotBefore(this.#slots, this.#timers.nowMs())
    const hasNextSlotPassed = latestMs > this.slotMs
    const wasClockSetBack = this.slotMs - latestMs > this.#slots.intervalMs
    return this.#beginScrape(hasNextSlotPassed || wasClockSetBack ? latestMs : this.slotMs)
  }

  #beginScrapeNow(): void {
    const nowMs = this.#timers.nowMs()
    // Two scrapes must not have the same time
    void this.#beginScrape(nowMs === this.slotMs ? nowMs + 1 : nowMs)
  }

  /** Resolves when the scrape is done. */
  #beginScrape(slotMs: number): Promise<void> {
    this.#timer?.cancel()
    this.#timer = null
    this.slotMs = slotMs
    this.scrapedMs = slotMs
    this.#isScraping = true

    const scrape = this.#scrape(slotMs)
    const requestCallbacks = this.#requestCallbacks
    if (requestCallbacks !== null) {
      this.#requestCallbacks = null
      const notify = (): void => requestCallbacks.forEach((done) => done())
      scrape.then(notify, notify)
    }
    return scrape.then(this.#onScrapeEnded, (thrown: unknown) => {
      this.#onFailed(thrown)
      this.#onScrapeEnded()
    })
  }

  readonly #onScrapeEnded = (): void => {
    this.#isScraping = false
    this.scrapes++
    if (this.#isStopped) return
    if (this.#isLeaving) this.#rest()
    else if (this.#requestCallbacks !== null) this.#beginScrapeNow()
    else this.#waitAfterScrape()
  }

  /**
   * A scrape whose timeout equals the interval ends just after the next slot. That slot is scraped late instead of
   * being skipped.
   */
  #waitAfterScrape(): void {
    const nowMs = this.#timers.nowMs()
    const latestMs = slotBefore(this.#slots, nowMs)
    const hasJustMissedSlot = latestMs > this.slotMs && nowMs - latestMs < this.#slots.intervalMs / 2
    if (hasJustMissedSlot) this.#waitFor(latestMs)
    else this.#waitForNextSlot()
  }

  #rest(): void {
    if (this.#isStopped) return
    this.stop()
    this.#onRested()
  }
}

/** The last slot at or before a time. */
export function slotBefore({ intervalMs, offsetMs }: Slots, nowMs: number): number {
  return Math.floor((nowMs - offsetMs) / intervalMs) * intervalMs + offsetMs
}

/**
 * The first slot after both `nowMs` and `lastMs`. If the clock was set back by more than an interval, `lastMs` is
 * ignored.
 */
export function nextSlot(slots: Slots, nowMs: number, lastMs: number): number {
  const nextMs = slotBefore(slots, nowMs) + slots.intervalMs
  const wasAlreadyScraped = nextMs <= lastMs && lastMs - nextMs < slots.intervalMs
  return wasAlreadyScraped ? nextMs + slots.intervalMs : nextMs
}
