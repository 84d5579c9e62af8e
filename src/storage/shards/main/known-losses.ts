// The main thread's list of the losses of this node's replicas: time ranges in which a replica may lack samples. A
// worker reports a loss before it responds to the request that found it.
import type { Loss } from '../../../../protocols/bus/repair-messages.ts'
import type { Gaps } from '../shared/gaps.ts'
import { affecting, isGap, spansOf } from '../shared/losses.ts'

export class KnownLosses {
  #ofWorkers: (readonly Loss[])[] = []
  #isReplacing = false
  /** For each running call of `during`, the losses that were reported since it began. */
  readonly #watchers = new Set<Map<string, Loss>>()
  #onNew: (() => void) | null = null
  all: readonly Loss[] = []
  /**
   * The number of losses found since the start. Two kinds do not count, because they are not damage: blocks that a
   * replica has yet to import, and records that it has missed (gaps).
   */
  found = 0

  /** The losses that affect reads. A covered one is a pending import whose block can be read on this node. */
  get uncovered(): Loss[] {
    return this.all.filter(({ isCovered }) => isCovered !== true)
  }

  set(worker: number, losses: readonly Loss[]): void {
    this.#ofWorkers[worker] = losses
    if (!this.#isReplacing) this.#update(losses)
  }

  /**
   * Keeps the known losses until all new workers have reported theirs. Otherwise each loss would seem to end, and then
   * be counted as new.
   */
  async replacing(replaceWorkers: () => Promise<void>): Promise<void> {
    this.#isReplacing = true
    this.#ofWorkers = []
    try {
      await replaceWorkers()
    } finally {
      this.#isReplacing = false
      this.#update(this.#ofWorkers.flat())
    }
  }

  #update(losses: readonly Loss[]): void {
    const known = new Set(this.all.map(keyOf))
    const added = losses.filter((loss) => !known.has(keyOf(loss)))
    this.found += added.filter((loss) => loss.isImport !== true && !isGap(loss)).length
    this.all = this.#ofWorkers.flat()
    for (const seen of this.#watchers)
      for (const loss of losses) if (seen.get(keyOf(loss))?.isCovered !== false) seen.set(keyOf(loss), loss)
    if (added.length > 0) this.#onNew?.()
  }

  /** Sets the one listener for new losses. Returns a function that removes it. */
  onNew(listener: () => void): () => void {
    this.#onNew = listener
    return () => void (this.#onNew = null)
  }

  /**
   * Returns the result of a read, and all losses that existed at any time during it. The current list would not do,
   * because a repair may meanwhile end a loss that affected the read.
   */
  async during<T>(read: () => Promise<T>): Promise<readonly [result: T, losses: readonly Loss[]]> {
    const before = this.all
    const seen = new Map<string, Loss>()
    this.#watchers.add(seen)
    try {
      return [await read(), seen.size === 0 ? before : [...before, ...seen.values()]]
    } finally {
      this.#watchers.delete(seen)
    }
  }

  /**
   * Runs a read on a single server, and notes in `gaps` what the response lacks. If `gaps` needs whole ranges, shards
   * with losses are omitted, and the read is repeated when it finds a loss in a further shard.
   * @param read is given the shards to leave out.
   */
  async noting<T>(
    gaps: Gaps,
    operation: string,
    request: unknown,
    read: (omitted: ReadonlySet<number>) => Promise<T>,
  ): Promise<T> {
    const omitted = new Set<number>()
    const note = (losses: readonly Loss[]): void => {
      for (const loss of affecting(losses, spansOf(operation, request))) {
        gaps.lacksSpan(loss)
        if (gaps.needsWholeRange) omitted.add(loss.shard)
      }
    }
    note(this.all)
    for (;;) {
      const { size } = omitted
      const [result, losses] = await this.during(() => read(omitted))
      note(losses)
      if (omitted.size === size) return result
    }
  }
}

function keyOf({ shard, id }: Loss): string {
  return `${shard} ${id}`
}
