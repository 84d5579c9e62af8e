// Uploads a hive's samples to the bucket, one time window after the other. One node is assigned to this, and another takes over if uploads
// stall. If two nodes upload at once, the bucket has a window twice, and all readers ignore one of the two blocks.
//
//   window is over ─▶ blocks of all nodes ─▶ one block ─▶ bucket ─▶ next window
import type { Clock } from '../../src/ports/clock.ts'
import type { HiveWindow } from '../../src/history/window.ts'

export type HiveShippingDependencies = Readonly<{
  clock: Pick<Clock, 'nowMs'>
  /** The length of a window. */
  rangeMs: number
  /** The directory for the blocks of a window. */
  directory: string
  /** Whether uploading is currently assigned to this node. */
  isOwn: () => boolean
  /** The position of this node among all nodes. It staggers takeovers, so that the nodes do not all take over at once. */
  rank: () => number
  /** While this is true, no window counts as over. */
  isClockDoubted?: () => boolean
  /** The time of the hive's oldest sample. Throws UNAVAILABLE if it is unknown. */
  oldestMs: () => Promise<number>
  /** Lists the bucket. */
  list: () => Promise<unknown>
  /** The time up to which the bucket had the hive's samples in the last listing; −∞ if it had none. */
  uploadedUntilMs: () => number
  /**
   * Writes blocks with all samples of a window to the directory, and returns their relative paths. Throws UNAVAILABLE if some samples
   * cannot be read at present.
   */
  collect: (window: Readonly<{ startMs: number; endMs: number }>, directory: string) => Promise<readonly string[]>
  /** Merges these blocks, and uploads the result. */
  ship: (window: HiveWindow) => Promise<unknown>
}>

/**
 * The delay between the end of a window and its upload, as a fraction of its length. By then, most shards have written it to blocks, and
 * late samples have arrived.
 */
const restPart = 7 / 12

/** Another node takes over when a due window has waited this long and uploads have made no progress. Each rank adds to the wait. */
const patienceMs = 30 * 60_000
const patienceByRankMs = 10 * 60_000

export class HiveShipping {
  readonly #deps: HiveShippingDependencies
  /** Whether this node has taken over from the assigned one. */
  #hasTakenOver = false
  /** The end of the bucket's samples as last seen, when that last changed, and the end of this node's own last upload. */
  #seenUntilMs = -Infinity
  #progressMs: number
  #shippedUntilMs = -Infinity
  /** There are no samples in the windows between the end of the bucket's samples and this time. */
  #emptyUntilMs = -Infinity

  constructor(deps: HiveShippingDependencies) {
    this.#deps = deps
    this.#progressMs = deps.clock.nowMs()
  }

  /**
   * Whether this node should upload now: it is assigned to, or the assigned node has uploaded nothing for too long. That node may be unable
   * to reach the bucket, or may have been started without one.
   */
  async isAtWork(): Promise<boolean> {
    const { clock, isOwn, rank, uploadedUntilMs } = this.#deps
    const untilMs = uploadedUntilMs()
    if (untilMs !== this.#seenUntilMs) {
      this.#seenUntilMs = untilMs
      this.#progressMs = clock.nowMs()
      if (untilMs !== this.#shippedUntilMs) this.#hasTakenOver = false
    }
    if (isOwn()) this.#hasTakenOver = false
    if (isOwn() || this.#hasTakenOver) return true
    const isOver = (sinceMs: number): boolean => clock.nowMs() - sinceMs > patienceMs + rank() * patienceByRankMs
    if (!isOver(this.#progressMs)) return false
    const window = await this.#next()
    return (this.#hasTakenOver = window !== null && isOver(this.#dueMs(window)))
  }

  /** Uploads all due windows, oldest first. Throws if the bucket or another node fails; the next call resumes. */
  async run(): Promise<void> {
    const { directory, list, collect, ship } = this.#deps
    let lastMs = -Infinity
    while ((await this.isAtWork()) && (await this.#next()) !== null) {
      // another node may have uploaded this window since the bucket was listed
      await list()
      const window = await this.#next()
      // The same window again means that its block is incomplete in the bucket. The upload loop retries that upload before it calls `run`
      if (window === null || window.startMs === lastMs) return
      lastMs = window.startMs
      const parts = await collect(window, directory)
      if (parts.length === 0) this.#emptyUntilMs = window.endMs
      else {
        this.#shippedUntilMs = window.endMs
        await ship({ ...window, directory, parts })
      }
    }
  }

  /** The windows that are due and not in the bucket, from oldest to newest. */
  waiting(): { startMs: number; endMs: number }[] {
    const windows: { startMs: number; endMs: number }[] = []
    for (let window = this.#after(this.#behindMs); this.#isDue(window); window = this.#after(window.endMs)) windows.push(window)
    return windows
  }

  /** The time up to which no uploads are needed any more; −∞ if the bucket has no samples of this hive. */
  get #behindMs(): number {
    // windows that were found empty while the clock was wrongly ahead may still get samples
    const emptyUntilMs = this.#emptyUntilMs > this.#deps.clock.nowMs() ? -Infinity : this.#emptyUntilMs
    return Math.max(emptyUntilMs, this.#deps.uploadedUntilMs())
  }

  #after(startMs: number): Readonly<{ startMs: number; endMs: number }> {
    const { rangeMs } = this.#deps
    return { startMs, endMs: (Math.floor(startMs / rangeMs) + 1) * rangeMs }
  }

  #dueMs({ endMs }: Readonly<{ endMs: number }>): number {
    return endMs + this.#deps.rangeMs * restPart
  }

  #isDue(window: Readonly<{ startMs: number; endMs: number }>): boolean {
    return this.#deps.isClockDoubted?.() !== true && Number.isFinite(window.startMs) && this.#dueMs(window) <= this.#deps.clock.nowMs()
  }

  /** The oldest window that is not in the bucket; null if it is not due. */
  async #next(): Promise<Readonly<{ startMs: number; endMs: number }> | null> {
    const { rangeMs, oldestMs } = this.#deps
    const behindMs = this.#behindMs
    // without samples, there is no oldest window
    const window = this.#after(behindMs === -Infinity ? Math.floor((await oldestMs()) / rangeMs) * rangeMs : behindMs)
    return this.#isDue(window) ? window : null
  }
}
