// The main thread's list of the losses of this node's replicas: time ranges in which a replica may lack samples. A
// worker reports a loss before it responds to the request that found it.
import type { Loss } from '../../../../protocols/bus/repair-messages.ts'
import type { Gaps } from '../shared/gaps.ts'
import { affecting, isGap, spansOf } from '../shared/losses.ts'

export class KnownLosses {
  #lossesByWorker: (readonly Loss[])[] = []
  #isReplacing = false
  /** For each running call of `during`, the losses that were reported since it began. */
  readonly #runningReads = new Set<Map<string, Loss>>()
  #onNew: (() => void) | null = null
  all: readonly Loss[] = []
  /**
   * The number of losses found since the start. Two kinds do not count, because they are not damage: blocks that a
   * replica has yet to import, and records that it has missed (gaps).
   */
  found = 0

  /** The losses that affect reads. A covered loss does not: it is a pending import of a block that can be read. */
  get uncovered(): Loss[] {
    return this.all.filter(({ isCovered }) => isCovered !== true)
  }

  set(worker: number, losses: readonly Loss[]): void {
    this.#lossesByWorker[worker] = losses
    if (!this.#isReplacing) this.#update(losses)
  }

  /**
   * Keeps the known losses until all new workers have reported theirs. Otherwise each loss would seem to end, and then
   * be counted as new.
   */
  async replacing(replaceWorkers: () => Promise<void>): Promise<void> {
    this.#isReplacing = true
    this.#lossesByWorker = []
    try {
      await replaceWorkers()
    } finally {
      this.#isReplacing = false
      this.#update(this.#lossesByWorker.flat())
    }
  }

  /** @param losses the losses that have just been reported. */
  #update(losses: readonly Loss[]): void {
    const previousKeys = new Set(this.all.map(lossKey))
    const added = losses.filter((loss) => !previousKeys.has(lossKey(loss)))
    this.found += added.filter((loss) => loss.isImport !== true && !isGap(loss)).length
    this.all = this.#lossesByWorker.flat()

    for (const reported of this.#runningReads) {
      for (const loss of losses) {
        // A loss that has affected the read must not be replaced by a later report in which it is covered
        const hasAffectedRead = reported.get(lossKey(loss))?.isCovered === false
        if (!hasAffectedRead) reported.set(lossKey(loss), loss)
      }
    }
    if (added.length > 0) this.#onNew?.()
  }

  /** Sets the one listener for new losses. Returns a function that removes it. */
  onNew(listener: () => void): () => void {
    this.#onNew = listener
    return () => {
      this.#onNew = null
    }
  }

  /**
   * Returns the result of a read, and all losses that existed at any time during it. The current list would not do,
   * because a repair may meanwhile end a loss that affected the read.
   */
  async during<T>(read: () => Promise<T>): Promise<readonly [result: T, losses: readonly Loss[]]> {
    const lossesAtStart = this.all
    const reported = new Map<string, Loss>()
    this.#runningReads.add(reported)
    try {
      const result = await read()
      return [result, reported.size === 0 ? lossesAtStart : [...lossesAtStart, ...reported.values()]]
    } finally {
      this.#runningReads.delete(reported)
    }
  }

  /**
   * Runs a read on a single server, and notes in `gaps` what the response lacks. If `gaps` needs whole ranges, shards
   * with losses are omitted, and the read is repeated when it finds a loss in a further shard.
   * @param operation the name of the workers' operation. With `request`, it tells which times are read.
   * @param read is given the shards to leave out.
   */
  async readNotingGaps<T>(
    gaps: Gaps,
    operation: string,
    request: unknown,
    read: (omitted: ReadonlySet<number>) => Promise<T>,
  ): Promise<T> {
    const omitted = new Set<number>()
    const noteLosses = (losses: readonly Loss[]): void => {
      for (const loss of affecting(losses, spansOf(operation, request))) {
        gaps.lacksSpan(loss)
        if (gaps.needsWholeRange) omitted.add(loss.shard)
      }
    }

    noteLosses(this.all)
    for (;;) {
      const omittedBefore = omitted.size
      const [result, losses] = await this.during(() => read(omitted))
      noteLosses(losses)
      if (omitted.size === omittedBefore) return result
    }
  }
}

function lossKey({ shard, id }: Loss): string {
  return `${shard} ${id}`
}
