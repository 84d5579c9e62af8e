// Queues the writes of a group's rules until the group's next query. They then start together and in order, so that
// they share log records and one disk sync.
//
// If a single server's disk is so slow that waiting for syncs would skip evaluations, the group continues without
// waiting, and passes the unsynced samples to its queries (src/storage/query/unsynced-queryable.ts). A hive does not
// need this, because it spools records and evaluates missed slots later.
import type { Rule } from './rule-state.ts'

export type After = (delayMs: number, task: () => void) => Readonly<{ cancel(): void }>

/** The write of one rule's result. `run` performs it, and must not reject. */
type Write = Readonly<{ rule: Rule; hasHistograms: boolean; run: () => Promise<void> }>

/** Limits the results of one rule that wait for the disk. */
const unsyncedMax = 4

export class GroupWrites {
  /** How much longer the current evaluation waits for the disk. */
  patienceMs = 0
  readonly #monotonicMs: () => number
  readonly #after: After | undefined
  readonly #queued: Write[] = []
  /** The writes that have begun and not ended, with their rules. */
  readonly #running = new Map<Promise<void>, Rule>()

  /** @param after without it, all writes are awaited. */
  constructor(monotonicMs: () => number, after: After | undefined) {
    this.#monotonicMs = monotonicMs
    this.#after = after
  }

  async add(write: Write): Promise<void> {
    // If two rules write one series, the first must win. A log record does not keep the order between its floats and
    // its histograms, so such writes must go into separate records.
    const mayOvertake = (other: Write): boolean =>
      (other.hasHistograms || write.hasHistograms) && other.rule.options.name === write.rule.options.name
    if (this.#queued.some(mayOvertake)) await this.settle()
    this.#queued.push(write)
  }

  /**
   * Starts the queued writes, and waits for all running ones. It stops waiting when `patienceMs` is used up, unless
   * `mustWait` is true.
   */
  async settle(): Promise<void> {
    for (const { rule, run } of this.#queued.splice(0)) {
      const done: Promise<void> = run().finally(() => this.#running.delete(done))
      this.#running.set(done, rule)
    }
    if (this.#running.size === 0) return

    const allDone = Promise.all(this.#running.keys())
    // Wait without a timeout if a rule has too many unsynced results, or if its last samples were refused. Its new
    // samples would probably be refused too, so queries must not see them.
    // `written.unsynced` has one entry for each of the rule's unfinished writes.
    const mustWait = this.#running
      .values()
      .some(({ written }) => written.wasRefused || written.unsynced.size > unsyncedMax)
    if (this.#after === undefined || mustWait) {
      await allDone
      return
    }

    const startMs = this.#monotonicMs()
    const timeout = Promise.withResolvers<void>()
    const timer = this.#after(Math.max(0, this.patienceMs), timeout.resolve)
    await Promise.race([allDone, timeout.promise])
    timer.cancel()
    this.patienceMs -= this.#monotonicMs() - startMs
  }
}
