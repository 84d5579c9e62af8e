// Retention of a storage whose blocks are uploaded: it removes only blocks that are in the bucket, and announces them
// some time before. From then on queries read the time of these blocks from the bucket, so that no query finds it in
// neither place.
import type { Clock } from '../../core/ports/clock.ts'
import type { BlockMeta } from '../tsdb/block/meta.ts'

/** The least time between announcement and removal. It is longer than queries cache which times the storage covers. */
export const noticeMsMin = 60_000

/** The names of the blocks that retention would remove for their age, and for the size limit. */
type Plan = Readonly<{ beyondTime: string[]; beyondSize: string[] }>

export class LeavingBlocks {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /**
   * The monotonic time from which an announced block may be removed. The keys are its sources, the original blocks from
   * which it was merged: unlike its name, they survive a compaction.
   */
  #announced = new Map<string, number>()
  #untilMs = -Infinity

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
  }

  /** All blocks that end at this time or before may be removed soon; −∞: none. */
  get untilMs(): number {
    return this.#untilMs
  }

  /**
   * The part of a plan that may be carried out now. The rest is announced, if it is in the bucket.
   * @param uploaded the blocks of which the bucket has all samples. @param noticeMs between announcement and removal.
   */
  allowed<P extends Plan>(plan: P, uploaded: readonly BlockMeta[], noticeMs: number): P {
    const nowMs = this.#clock.monotonicMs()
    const wanted = new Set([...plan.beyondTime, ...plan.beyondSize])
    const leaving = uploaded.filter(({ ulid }) => wanted.has(ulid))
    this.#untilMs = leaving.reduce((end, { maxTime }) => Math.max(end, maxTime), this.#untilMs)
    // Each block has its own delay, even within a time that was announced before. An old block may have been uploaded
    // late, and other nodes must first learn of that upload
    this.#announced = new Map(
      leaving.flatMap(sourcesOf).map((source) => [source, this.#announced.get(source) ?? nowMs + noticeMs]),
    )
    const due = leaving.filter((meta) => sourcesOf(meta).every((source) => this.#announced.get(source)! <= nowMs))
    const names = new Set(due.map(({ ulid }) => ulid))
    const only = (some: readonly string[]): string[] => some.filter((name) => names.has(name))
    return { ...plan, beyondTime: only(plan.beyondTime), beyondSize: only(plan.beyondSize) }
  }
}

function sourcesOf({ ulid, compaction: { sources } }: BlockMeta): readonly string[] {
  return sources.length === 0 ? [ulid] : sources
}
