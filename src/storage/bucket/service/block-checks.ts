// Decides when the bucket's blocks are checked (src/storage/bucket/blocks/check.ts): before the local samples of their
// time expire, when they are marked for deletion while the storage still has those samples, and for `cluster verify`.
//
// A check downloads a block and compares its checksums. `coverage.expected` lists the blocks that the bucket should
// have for the time of the local samples.
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { CheckRequest, CheckResult } from '../blocks/check.ts'
import type { BucketCopy } from '../blocks/remove.ts'
import type { TimeRange } from '../block-choice.ts'
import type { HistoryStatus } from '../status.ts'
import { finestBlocks, markedAmong, type BucketBlock } from '../lost-blocks.ts'
import { rangeOf, touches } from '../ranges.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { HistoryState } from './state.ts'

export type BlockChecksDependencies = Readonly<{
  clock: Pick<Clock, 'nowMs' | 'monotonicMs'>
  logger: Logger
  state: Pick<HistoryState, 'coverage'>
  status: () => HistoryStatus
  check: (request: CheckRequest) => Promise<CheckResult>
}>

const hourMs = 3_600_000
/** How long a block is not downloaded again after its check has failed although the bucket works. */
const retryDelayMs = hourMs

/**
 * How long a passed check counts. A large block in the bucket covers many local blocks, which expire one by one. With
 * this validity it is downloaded about twice meanwhile, or five times if it spans two weeks.
 */
function validMs({ minTime, maxTime }: BucketBlock): number {
  return Math.min(Math.max(2 * hourMs, (maxTime - minTime) / 2), 72 * hourMs)
}

export class BlockChecks {
  readonly #deps: BlockChecksDependencies
  /** By block: the wall time of the last check that it has passed. */
  readonly #checkedMs = new Map<string, number>()
  /** By block: when a failed check may be repeated, on the monotonic clock. */
  readonly #retryAtMs = new Map<string, number>()
  /** The blocks for which retention waits. The first one is being checked. */
  readonly #queue = new Map<string, BucketBlock>()
  /** The blocks whose last check could not be completed. */
  readonly #failed = new Set<string>()

  constructor(deps: BlockChecksDependencies) {
    this.#deps = deps
  }

  get isFailing(): boolean {
    return this.#deps.status().ownBlocks.some(({ ulid }) => this.#failed.has(ulid))
  }

  /**
   * The blocks with the samples of this time, if each has passed a recent check. Otherwise null, and the missing checks
   * begin.
   */
  copiesOf(range: TimeRange): BucketCopy[] | null {
    const { clock, state, status } = this.#deps
    const { ownBlocks } = status()
    const isInRange = (block: BucketBlock): boolean => touches([range], rangeOf(block))
    // A block that is marked for deletion is no safe copy
    if (markedAmong(state.coverage.expected ?? [], ownBlocks).some(isInRange)) return null

    // The raw blocks, and downsampled ones where no finer blocks are left
    const blocks = finestBlocks(ownBlocks).filter(isInRange)
    // A block without a check gets an infinite age
    const unchecked = blocks.filter(
      (block) => Math.abs(clock.nowMs() - (this.#checkedMs.get(block.ulid) ?? Infinity)) >= validMs(block),
    )
    if (unchecked.length === 0) return blocks.map(({ ulid }) => ({ ulid, checkedMs: this.#checkedMs.get(ulid)! }))

    const isIdle = this.#queue.size === 0
    for (const block of unchecked) this.#queue.set(block.ulid, block)
    if (isIdle) void this.#checkQueued()
    return null
  }

  /** Whether a new download shows the block to be intact. */
  async isIntact(ulid: string): Promise<boolean> {
    // With an age of 0, no earlier result counts
    return (await this.#attempt({ ulid, ageMsMax: 0 })).kind === 'intact'
  }

  /**
   * Downloads all blocks in the storage's time. Damaged ones are in the next status. Returns what could not be checked.
   */
  async verify(): Promise<string[]> {
    const { state, status, check } = this.#deps
    const problems: string[] = []
    for (const block of finestBlocks(status().ownBlocks)) {
      if (status().trouble !== null || !touches(state.coverage.expected ?? [], rangeOf(block))) continue
      await check({ ulid: block.ulid, ageMsMax: 0 }).catch((thrown: unknown) => {
        this.#checkedMs.delete(block.ulid)
        problems.push(`block ${block.ulid} in the bucket cannot be checked: ${messageOf(thrown)}`)
      })
    }
    return problems
  }

  async #checkQueued(): Promise<void> {
    for (const [ulid, block] of this.#queue) {
      await this.#attempt({ ulid, ageMsMax: validMs(block) })
      this.#queue.delete(ulid)
    }
  }

  /** Logs a failure instead of throwing. */
  async #attempt(request: CheckRequest): Promise<CheckResult> {
    const { clock, logger, status, check } = this.#deps
    const { ulid } = request

    // Forget the blocks that have left the bucket
    const listed = new Set(status().ownBlocks.map((block) => block.ulid))
    for (const map of [this.#checkedMs, this.#retryAtMs, this.#failed])
      for (const name of map.keys()) if (!listed.has(name)) map.delete(name)

    // `trouble` is set while the bucket cannot be used
    if (status().trouble !== null || clock.monotonicMs() < (this.#retryAtMs.get(ulid) ?? -Infinity))
      return { kind: 'unknown' }

    try {
      const result = await check(request)
      this.#failed.delete(ulid)
      if (result.kind === 'intact') this.#checkedMs.set(ulid, result.checkedMs)
      return result
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE'))
        this.#retryAtMs.set(ulid, clock.monotonicMs() + retryDelayMs)
      this.#failed.add(ulid)
      logger.warn(
        { ulid, err: messageOf(thrown) },
        'A block in the bucket cannot be checked now: its local samples stay until it is',
      )
      return { kind: 'unknown' }
    }
  }
}
