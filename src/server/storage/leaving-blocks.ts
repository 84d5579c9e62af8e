// Retention of a storage whose blocks are uploaded: it removes only blocks that are in the bucket, and announces them some time before.
// From then on queries read the time of these blocks from the bucket, so that no query finds it in neither place.
import type { Clock } from '../../ports/clock.ts'
import type { BlockMeta } from '../../tsdb/block/meta.ts'

/** Least time between the two. It is longer than a query may use what it knows of the storage's oldest samples. */
export const noticeMsMin = 60_000

type Plan = Readonly<{ beyondTime: string[]; beyondSize: string[] }>

export class LeavingBlocks {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /** Announced ends of blocks, with the time from which on they may be removed. */
  #announced: Readonly<{ untilMs: number; fromMs: number }>[] = []

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
  }

  /** All blocks that end at this time or before may be removed soon; −∞: none. */
  get untilMs(): number {
    return this.#announced.at(-1)?.untilMs ?? -Infinity
  }

  /**
   * The part of a plan that may be carried out now. The rest is announced, if it is in the bucket.
   * @param noticeMs between announcement and removal.
   */
  allowed<P extends Plan>(plan: P, blocks: readonly Readonly<{ meta: BlockMeta }>[], uploadedUntilMs: number, noticeMs: number): P {
    const nowMs = this.#clock.monotonicMs()
    const wanted = new Set([...plan.beyondTime, ...plan.beyondSize])
    const uploaded = blocks.filter(({ meta }) => wanted.has(meta.ulid) && meta.maxTime <= uploadedUntilMs)
    const untilMs = uploaded.reduce((end, { meta }) => Math.max(end, meta.maxTime), -Infinity)
    if (untilMs > this.untilMs) this.#announced.push({ untilMs, fromMs: nowMs + noticeMs })
    const due = this.#announced.findLastIndex(({ fromMs }) => fromMs <= nowMs)
    if (due > 0) this.#announced.splice(0, due)
    const removedUntilMs = due < 0 ? -Infinity : this.#announced[0]!.untilMs
    const names = new Set(uploaded.flatMap(({ meta }) => (meta.maxTime <= removedUntilMs ? [meta.ulid] : [])))
    const only = (some: readonly string[]): string[] => some.filter((name) => names.has(name))
    return { ...plan, beyondTime: only(plan.beyondTime), beyondSize: only(plan.beyondSize) }
  }
}
