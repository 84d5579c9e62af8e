// Decides which node of a hive uploads samples to the bucket (shipping.ts), in windows of usually two hours. One node
// is assigned the uploads, and another takes over if uploads stall. If two nodes upload at once, the bucket has a
// window twice, and all readers ignore one of the two blocks.
import type { Clock } from '../../core/ports/clock.ts'
import type { Shipping } from '../../storage/bucket/service/shipping.ts'

export type HiveShippingDependencies = Readonly<{
  clock: Pick<Clock, 'nowMs'>
  /**
   * `shippedUntilMs` is where the bucket's samples ended after this node's last upload. `isOverdue` says whether a
   * window has been due for this long.
   */
  shipping: Pick<Shipping, 'shippedUntilMs' | 'isOverdue'>
  /** Whether uploading is currently assigned to this node. */
  isOwn: () => boolean
  /** The position of this node among all nodes. Staggers takeovers, so that the nodes do not all take over at once. */
  rank: () => number
  /** The time up to which the bucket had the hive's samples in the last listing; −∞ if it had none. */
  uploadedUntilMs: () => number
}>

/**
 * The delay between the end of a window and its upload, as a fraction of its length. By then, most shards have written
 * it to blocks, and late samples have arrived.
 */
export const uploadDelayFraction = 7 / 12

/**
 * Another node takes over when a due window has waited this long and uploads have made no progress. Each rank adds to
 * the wait.
 */
const baseWaitMs = 30 * 60_000
const waitPerRankMs = 10 * 60_000

export class HiveShipping {
  readonly #deps: HiveShippingDependencies
  /** Whether this node has taken over from the assigned one. */
  #hasTakenOver = false
  /** The end of the bucket's samples as last seen. */
  #seenUntilMs = -Infinity
  /** When `#seenUntilMs` last changed. */
  #progressMs: number

  constructor(deps: HiveShippingDependencies) {
    this.#deps = deps
    this.#progressMs = deps.clock.nowMs()
  }

  /**
   * Whether this node should upload now: uploads are assigned to it, or the assigned node has uploaded nothing for too
   * long. The assigned node may be unable to reach the bucket, or may have been started without one.
   */
  async isAtWork(): Promise<boolean> {
    const { clock, shipping, isOwn: isAssignedHere, rank } = this.#deps
    this.#noteProgress()
    if (isAssignedHere()) this.#hasTakenOver = false
    if (isAssignedHere() || this.#hasTakenOver) return true

    const waitMs = baseWaitMs + rank() * waitPerRankMs
    const isStalled = clock.nowMs() - this.#progressMs > waitMs
    this.#hasTakenOver = isStalled && (await shipping.isOverdue(waitMs))
    return this.#hasTakenOver
  }

  /** Notes new uploads in the bucket. An upload by another node ends this node's takeover. */
  #noteProgress(): void {
    const { clock, shipping, uploadedUntilMs } = this.#deps
    const untilMs = uploadedUntilMs()
    if (untilMs === this.#seenUntilMs) return

    this.#seenUntilMs = untilMs
    this.#progressMs = clock.nowMs()
    const isOwnUpload = untilMs === shipping.shippedUntilMs
    if (!isOwnUpload) this.#hasTakenOver = false
  }
}
