// Delays the removal of blocks on a storage that uploads them to a bucket. Only uploaded blocks may be removed, and
// their removal is announced some time before. From the announcement on, queries read the time range of these blocks
// from the bucket. So no query looks for a local block that has just been removed.
import type { Clock } from '../../core/ports/clock.ts'
import { sourcesOf, type BlockMeta } from '../tsdb/block/meta.ts'

/** The least time between announcement and removal. It is longer than queries cache which times the storage covers. */
export const noticeMsMin = 60_000

/** The names of the blocks that retention would remove for their age, and for the size limit. */
type Plan = Readonly<{ beyondTime: string[]; beyondSize: string[] }>

export class LeavingBlocks {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /**
   * For each announced block, the monotonic time from which it may be removed. The keys are the block's sources: the
   * original blocks from which it was merged. Unlike the block's name, they survive a compaction.
   */
  #removableAtMs = new Map<string, number>()
  #untilMs = -Infinity

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
  }

  /** All blocks that end at this time or before may be removed soon; −∞: none. */
  get untilMs(): number {
    return this.#untilMs
  }

  /**
   * Announces the removal of the plan's uploaded blocks. Returns the part of the plan that may be carried out now,
   * because it was announced long enough ago.
   * @param uploaded the blocks of which the bucket has all samples.
   * @param noticeMs the time between announcement and removal.
   */
  announce<P extends Plan>(plan: P, uploaded: readonly BlockMeta[], noticeMs: number): P {
    const nowMs = this.#clock.monotonicMs()
    const planned = new Set([...plan.beyondTime, ...plan.beyondSize])
    const leaving = uploaded.filter(({ ulid }) => planned.has(ulid))
    this.#untilMs = leaving.reduce((end, { maxTime }) => Math.max(end, maxTime), this.#untilMs)

    // Each block has its own delay, even within a time that was announced before. An old block may have been uploaded
    // late, and other nodes must first learn of that upload
    const previous = this.#removableAtMs
    this.#removableAtMs = new Map()
    for (const source of leaving.flatMap(sourcesOf))
      this.#removableAtMs.set(source, previous.get(source) ?? nowMs + noticeMs)

    const hasWaited = (source: string): boolean => this.#removableAtMs.get(source)! <= nowMs
    const removable = new Set(leaving.filter((meta) => sourcesOf(meta).every(hasWaited)).map(({ ulid }) => ulid))
    return {
      ...plan,
      beyondTime: plan.beyondTime.filter((ulid) => removable.has(ulid)),
      beyondSize: plan.beyondSize.filter((ulid) => removable.has(ulid)),
    }
  }
}
