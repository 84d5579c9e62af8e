// Collects the writes of a group's rules until its next query. They then start together and in order, and so share
// records and a sync.
//
// If a lone node's disk is so slow that waiting for syncs would skip evaluations, the group goes on without them, and
// its queries take the unsynced samples along (src/storage/query/unsynced-queryable.ts). A hive needs none of this,
// because it spools records and repeats missed slots.
import type { Rule } from './rule-state.ts'

export type After = (delayMs: number, task: () => void) => Readonly<{ cancel(): void }>

/** `run` must not reject. */
type Write = Readonly<{ rule: Rule; hasHistograms: boolean; run: () => Promise<void> }>

/** Limits the results of one rule that wait for the disk. */
const unsyncedMax = 4

export class GroupWrites {
  /** How much longer the current evaluation waits for the disk. */
  patienceMs = 0
  readonly #monotonicMs: () => number
  readonly #after: After | undefined
  readonly #queued: Write[] = []
  readonly #running = new Map<Promise<void>, Rule>()

  /** @param after without it, all writes are awaited. */
  constructor(monotonicMs: () => number, after: After | undefined) {
    this.#monotonicMs = monotonicMs
    this.#after = after
  }

  async add(write: Write): Promise<void> {
    // If two rules write one series, the first must win. A record does not keep the order between its floats and its
    // histograms.
    const mayOvertake = (other: Write): boolean =>
      (other.hasHistograms || write.hasHistograms) && other.rule.options.name === write.rule.options.name
    if (this.#queued.some(mayOvertake)) await this.settle()
    this.#queued.push(write)
  }

  /** Starts the queued writes, and waits for them. */
  async settle(): Promise<void> {
    for (const { rule, run } of this.#queued.splice(0)) {
      const done: Promise<void> = run().finally(() => this.#running.delete(done))
      this.#running.set(done, rule)
    }
    if (this.#running.size === 0) return
    const all = Promise.all(this.#running.keys())
    // Samples that were refused last time are probably refused again, so no query may take them along
    const mustWait = this.#running
      .values()
      .some(({ written }) => written.wasRefused || written.unsynced.size > unsyncedMax)
    if (this.#after === undefined || mustWait) return void (await all)
    const startMs = this.#monotonicMs()
    const timeout = Promise.withResolvers<void>()
    const timer = this.#after(Math.max(0, this.patienceMs), timeout.resolve)
    await Promise.race([all, timeout.promise])
    timer.cancel()
    this.patienceMs -= this.#monotonicMs() - startMs
  }
}
