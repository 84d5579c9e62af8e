// The scrape loop of a target: it waits for a slot (a scheduled scrape time), scrapes, and repeats. It is not part of
// the target's state machine, because transitions, timers and child actors for each scrape would be too expensive with
// a hundred thousand targets. The machine (machine.ts) owns the loop, and is notified when the loop has stopped after
// `leave`. The loop has then "rested".
import type { Timer } from '../../src/core/ports/clock.ts'
import type { SlotTimers } from './slot-timers.ts'

/** When a target is scraped: at `offsetMs + k * intervalMs` on every node. */
export type Slots = Readonly<{ intervalMs: number; offsetMs: number }>

export class ScrapeCycle {
  /** The slot that the cycle waits for or scrapes. */
  slotMs = -Infinity
  /** The slot of the last scrape that has begun. */
  scrapedMs = -Infinity
  /** Number of scrapes that have ended. */
  scrapes = 0
  readonly #timers: SlotTimers
  readonly #scrape: (slotMs: number) => Promise<unknown>
  readonly #rested: () => void
  readonly #failed: (thrown: unknown) => void
  #slots: Slots
  #timer: Timer | null = null
  /** Callbacks for a scrape that was requested and has not begun. */
  #asked: (() => void)[] | null = null
  #scraping = false
  /** Set by `leave` and cleared by `stay`. If it is set, the cycle rests after the running scrape. */
  #left = false
  /** Whether the cycle has ended for good. */
  #stopped = false

  /**
   * Starts the cycle.
   * @param missedFromMs the time since which no node has scraped the target. If a slot has passed since then, it is
   * scraped at once.
   * @param scrape does one scrape. If it rejects, `failed` gets the error, and the cycle continues.
   * @param rested called once after `leave`, when no scrape is running.
   */
  constructor(
    slots: Slots,
    timers: SlotTimers,
    scrape: (slotMs: number) => Promise<unknown>,
    rested: () => void,
    failed: (thrown: unknown) => void,
    missedFromMs = Infinity,
  ) {
    this.#slots = slots
    this.#timers = timers
    this.#scrape = scrape
    this.#rested = rested
    this.#failed = failed
    const latestMs = slotBefore(slots, timers.nowMs())
    if (latestMs > missedFromMs) this.#waitFor(latestMs)
    else this.#wait()
  }

  /** Uses other slots from now on. A running scrape keeps its slot. */
  changeSlots(slots: Slots): void {
    this.#slots = slots
    if (this.#scraping || this.#stopped) return
    this.slotMs = -Infinity
    this.#wait()
  }

  /**
   * Scrapes once now. If a scrape is running, another follows it, because it may predate the change that the user wants
   * to see.
   */
  scrapeNow(done: () => void): void {
    ;(this.#asked ??= []).push(done)
    if (!this.#scraping) this.#beginNow()
  }

  /** Starts no more scrapes. A running one is finished. */
  leave(): void {
    this.#left = true
    if (!this.#scraping) this.#rest()
  }

  /** Cancels a `leave` that is waiting for a scrape. */
  stay(): void {
    this.#left = false
  }

  /** Ends the cycle at once. `rested` is not called. */
  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
    this.#timer = null
    for (const done of this.#asked?.splice(0) ?? []) done()
  }

  #wait(): void {
    this.#waitFor(nextSlot(this.#slots, this.#timers.nowMs(), this.slotMs))
  }

  #waitFor(slotMs: number): void {
    this.slotMs = slotMs
    this.#timer?.cancel()
    this.#timer = this.#timers.at(this.slotMs, this.#due)
  }

  readonly #due = (): Promise<void> => {
    this.#timer = null
    // If the timer came late by an interval or more, or the clock was set back meanwhile, the latest slot is scraped
    const latestMs = slotBefore(this.#slots, this.#timers.nowMs())
    return this.#begin(
      latestMs > this.slotMs || this.slotMs - latestMs > this.#slots.intervalMs ? latestMs : this.slotMs,
    )
  }

  #beginNow(): void {
    const nowMs = this.#timers.nowMs()
    // Two scrapes must not have the same time
    void this.#begin(nowMs === this.slotMs ? nowMs + 1 : nowMs)
  }

  /** Resolves when the scrape is done. */
  #begin(slotMs: number): Promise<void> {
    this.#timer?.cancel()
    this.#timer = null
    this.slotMs = this.scrapedMs = slotMs
    this.#scraping = true
    const scrape = this.#scrape(slotMs)
    const asked = this.#asked
    if (asked !== null) {
      this.#asked = null
      const notify = (): void => asked.forEach((done) => done())
      scrape.then(notify, notify)
    }
    return scrape.then(this.#done, (thrown: unknown) => {
      this.#failed(thrown)
      this.#done()
    })
  }

  readonly #done = (): void => {
    this.#scraping = false
    this.scrapes++
    if (this.#stopped) return
    if (this.#left) this.#rest()
    else if (this.#asked !== null) this.#beginNow()
    else this.#waitAfterScrape()
  }

  /**
   * A scrape whose timeout equals the interval ends just after the next slot. That slot is scraped late instead of
   * being skipped.
   */
  #waitAfterScrape(): void {
    const nowMs = this.#timers.nowMs()
    const latestMs = slotBefore(this.#slots, nowMs)
    if (latestMs > this.slotMs && nowMs - latestMs < this.#slots.intervalMs / 2) this.#waitFor(latestMs)
    else this.#wait()
  }

  #rest(): void {
    if (this.#stopped) return
    this.stop()
    this.#rested()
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
  const next = slotBefore(slots, nowMs) + slots.intervalMs
  return next <= lastMs && lastMs - next < slots.intervalMs ? next + slots.intervalMs : next
}
