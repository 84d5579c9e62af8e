// Brings the bucket up to date, one window after the other, and records the result (src/storage/bucket/coverage.ts).
// New windows, late samples and backfilled blocks all take this route, on a single server and in a hive.
//
//   observe both sides ─▶ a pending window ─▶ blocks of all shards ─▶ what the bucket lacks of them ─▶ bucket ─▶ record
//
// A window is the time range of one uploaded block, usually two hours. It is pending if the storage may have samples
// that the bucket lacks, due once it is complete, and new if it reaches beyond the bucket's newest block. The record of
// the pending times is the coverage.
//
// In the coverage, `uncovered` are times at which the storage may lack samples of the bucket, `lost` those whose blocks
// the bucket has lost, and `expected` the blocks that it should have. Unlike a `Window`, a `TimeRange` includes its
// end.
import type { TimeRange } from '../block-choice.ts'
import { compared, neverMs, observed, type Comparison, type Observation } from '../coverage.ts'
import type { HistoryStatus } from '../status.ts'
import { markedAmong } from '../lost-blocks.ts'
import { before, difference, intersection, rangeOf, touches } from '../ranges.ts'
import type { CollectedWindow } from '../window.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { BlockChecks } from './block-checks.ts'
import type { HistoryState } from './state.ts'
import { assert } from '../../../core/base/assert.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Coverage } from '../../../../protocols/bus/history-messages.ts'

/** The time [startMs, endMs). */
export type Window = Readonly<{ startMs: number; endMs: number }>

/** The samples of a server or a hive. Both methods throw UNAVAILABLE if some cannot be read at present. */
export interface ShippedStorage {
  /** Windows that end by this time are complete, except for late samples; −∞ if that is unknown. */
  dueUntilMs(): number
  /** Lists the local blocks and the times of the heads, for the replicas from which `collect` reads. */
  survey(): Promise<Pick<Observation, 'local' | 'heads' | 'uncut' | 'headLosses' | 'leavingUntilMs'>>
  /** Replaces the directory's content by blocks with all samples of a window, and returns their relative paths. */
  collect(window: Window, directory: string): Promise<readonly string[]>
}

export type ShippingDependencies = Readonly<{
  clock: Pick<Clock, 'nowMs' | 'monotonicMs'>
  /** The length of a window. */
  rangeMs: number
  /** For the blocks of a window. */
  directory: string
  /**
   * Stores the coverage. Its `target` names the bucket and the external labels. It is read before each wait, so that
   * `record` can ignore a result if the target has changed meanwhile.
   */
  state: HistoryState
  storage: ShippedStorage
  checks: Pick<BlockChecks, 'isIntact'>
  status: () => HistoryStatus
  /** Lists the bucket. */
  list: () => Promise<unknown>
  /** Uploads the samples of a window that the bucket lacks. The result's `source` is null if there were none. */
  ship: (window: CollectedWindow) => Promise<Comparison>
  /** Marks a damaged block in the bucket for deletion. */
  discard: (ulid: string) => Promise<unknown>
}>

/** A run begins no further window after this time, so that a long backfill does not hold up new windows. */
const runMsMax = 60_000
/** How long an earlier window is skipped after it has failed. */
const retryDelayMs = 5 * 60_000
/**
 * How long a new window that fails holds up later ones, unless it is damaged. The fault may wait for an operator, while
 * the disk fills up.
 */
const stallMsMax = 3_600_000
const listedWindowsMax = 10_000

type FailedWindow = TimeRange &
  Readonly<{
    /** The time of the last attempt, on the monotonic clock. */
    failedAtMs: number
    /** Whether a repeated attempt has met a corrupt block, so that the next one is unlikely to succeed. */
    isDamaged: boolean
  }>

export class Shipping {
  readonly #deps: ShippingDependencies
  /** The pending windows that have failed although the bucket worked, in the order of their last attempts. */
  #failedWindows: FailedWindow[] = []
  /** Since when `#failedWindows` has had a new window, on the monotonic clock; null if it has none. */
  #stalledSinceMs: number | null = null
  /** The end of this server's blocks in the bucket after this node's last upload; −∞ before the first. */
  shippedUntilMs = -Infinity

  constructor(deps: ShippingDependencies) {
    this.#deps = deps
  }

  /**
   * Records the changes of the storage and of the bucket's last list.
   * @param released intact blocks with a deletion mark. They are removed on purpose, and so do not count as lost.
   */
  async observe(released?: ReadonlySet<string>): Promise<Coverage> {
    const { state } = this.#deps
    const { target } = state
    const coverage = await this.#currentCoverage(released)
    state.record(target, coverage)
    return coverage
  }

  /**
   * Like `observe`, but first verifies the expected blocks that have got a deletion mark, to tell intended removals
   * from losses. This cannot be left to the background, because compaction may remove them right after this run.
   */
  async #checkAndObserve(): Promise<Coverage> {
    const { state, status, checks } = this.#deps
    const released = new Set<string>()
    for (const { ulid } of markedAmong(state.coverage.expected ?? [], status().ownBlocks))
      if (await checks.isIntact(ulid)) released.add(ulid)
    return this.observe(released)
  }

  /** Returns whether more windows are due at once. Throws if the bucket or the storage fails; the next call resumes. */
  async run(): Promise<boolean> {
    const { clock, directory, state, storage, status, list, ship, discard } = this.#deps
    const startedMs = clock.monotonicMs()

    this.#failedWindows = this.#failedWindows.filter((range) => touches(state.coverage.pending, range))
    if (!this.#failedWindows.some((range) => this.#isNew(range))) this.#stalledSinceMs = null

    // Null means that the bucket has not been listed since the start
    if (status().listedMs === null) await list()
    let coverage = await this.#checkAndObserve()
    if (this.#nextWindow(coverage) === null && this.#replacedBlocks(coverage).length === 0) return false

    // Another node may have uploaded since the bucket was listed
    await list()
    // A restored storage must first apply the bucket's deletions, which the upload loop does before the next run
    if (state.unapplied(status().deletions).length > 0) return true
    const { target } = state
    coverage = await this.#checkAndObserve()

    for (let range = this.#nextWindow(coverage); range !== null; range = this.#nextWindow(coverage)) {
      const window = { startMs: range.startMs, endMs: range.endMs + 1 }
      assert(touches(coverage.pending, range), `the window at ${range.startMs} is uploaded, but not pending`)
      const { deletions } = state
      const isLost = touches(coverage.lost ?? [], range)

      try {
        const parts = await storage.collect(window, directory)
        const comparison = await ship({ ...window, directory, isLost, deletions, parts })
        if (comparison.source !== null) this.shippedUntilMs = status().uploadedUntilMs
        coverage = compared(coverage, range, comparison)
        state.record(target, coverage)
      } catch (thrown) {
        // If the bucket works, the fault lies with this window, which must not block the others for ever
        if (status().trouble === null) this.#noteFailure(range, thrown)
        throw thrown
      }
      if (clock.monotonicMs() - startedMs > runMsMax) return true
    }

    // Observe again before discarding, because either side may have changed during the uploads
    if (this.#replacedBlocks(coverage).length > 0) {
      coverage = await this.#checkAndObserve()
      for (const ulid of this.#replacedBlocks(coverage)) await discard(ulid)
    }
    return false
  }

  /**
   * The damaged blocks of which the storage had all samples, and has uploaded them again.
   * @param coverage observed with the last list.
   */
  #replacedBlocks({ uncovered, pending }: Coverage): string[] {
    const rawBlocks = this.#deps.status().ownBlocks.filter(({ resolutionMs }) => resolutionMs === 0)
    const damaged = rawBlocks.filter(({ state }) => state === 'damaged')
    const replaced = damaged.filter((block) => !touches([...uncovered, ...pending], rangeOf(block)))
    return replaced.map(({ ulid }) => ulid)
  }

  /** Whether a window after the bucket's newest block has samples, and has been due for this long. Records nothing. */
  async isOverdue(toleranceMs: number): Promise<boolean> {
    const { storage, status, rangeMs } = this.#deps
    const overdue = {
      startMs: status().uploadedUntilMs,
      endMs: Math.floor((storage.dueUntilMs() - toleranceMs) / rangeMs) * rangeMs - 1,
    }
    if (status().listedMs === null || overdue.startMs > overdue.endMs) return false

    const { pending } = await this.#currentCoverage()
    return intersection(pending, [overdue]).length > 0
  }

  /** The windows that are due and may have samples that the bucket lacks, oldest first. */
  waiting(): Window[] {
    const { state, status, rangeMs } = this.#deps
    const { pending, headsUntilMs } = state.coverage
    // The coverage says nothing about later times, so all of those count as waiting.
    // `headsUntilMs` is the end of the observed windows, or `neverMs` before the first observation.
    const unobservedMs = Math.max(headsUntilMs, status().uploadedUntilMs)
    const unobserved = unobservedMs === neverMs ? [] : [{ startMs: unobservedMs, endMs: Infinity }]

    const starts = new Set<number>()
    for (const { startMs, endMs } of this.#dueParts([...pending, ...unobserved])) {
      let windowStartMs = this.#windowAt(startMs).startMs
      for (; windowStartMs <= endMs && starts.size < listedWindowsMax; windowStartMs += rangeMs)
        starts.add(windowStartMs)
    }
    return Array.from(starts, (startMs) => ({ startMs, endMs: startMs + rangeMs }))
  }

  async #currentCoverage(released: ReadonlySet<string> = new Set()): Promise<Coverage> {
    const { clock, state, storage, status } = this.#deps
    const times = { nowMs: clock.nowMs(), dueUntilMs: this.#windowAt(storage.dueUntilMs()).startMs }
    const survey = await storage.survey()
    return observed(state.coverage, {
      ...survey,
      ...times,
      bucket: status().ownBlocks,
      released,
      deletions: state.deletions,
    })
  }

  #noteFailure(range: TimeRange, thrown: unknown): void {
    const failedAtMs = this.#deps.clock.monotonicMs()
    const isCorrupt = thrown instanceof PromhiveError && thrown.code === 'STORAGE_CORRUPT'
    const isDamaged = isCorrupt && touches(this.#failedWindows, range)

    const otherWindows = this.#failedWindows.filter(({ startMs }) => startMs !== range.startMs)
    this.#failedWindows = [...otherWindows, { ...range, failedAtMs, isDamaged }]
    if (this.#isNew(range)) this.#stalledSinceMs ??= failedAtMs
  }

  #isNew({ endMs }: TimeRange): boolean {
    return endMs >= this.#deps.status().uploadedUntilMs
  }

  /**
   * New windows come first, and in order, so that they leave no gaps. Of earlier ones, the newest matters most to
   * queries, and those that have failed come last. A damaged new window is tried whenever no other is due.
   */
  #nextWindow({ pending }: Coverage): TimeRange | null {
    const timeMs = this.#timeInNextWindow(this.#dueParts(pending))
    if (timeMs === null) return null
    const [duePart] = this.#dueParts([this.#windowAt(timeMs)])
    return duePart ?? null
  }

  #timeInNextWindow(dueRanges: readonly TimeRange[]): number | null {
    const newRanges = difference(dueRanges, before(this.#deps.status().uploadedUntilMs))
    const nowMs = this.#deps.clock.monotonicMs()

    // Failed windows keep their place in the order until they have held up the others for `stallMsMax`
    const hasStalledTooLong = this.#stalledSinceMs !== null && nowMs - this.#stalledSinceMs >= stallMsMax
    const skipped = hasStalledTooLong ? this.#failedWindows : []
    const damaged = this.#failedWindows.filter(({ isDamaged }) => isDamaged)
    const undamaged = difference(newRanges, damaged)
    const oldestNew = difference(undamaged, skipped)[0] ?? undamaged[0]
    if (oldestNew !== undefined) return oldestNew.startMs

    const newestUnfailed = difference(dueRanges, this.#failedWindows).at(-1)
    if (newestUnfailed !== undefined) return newestUnfailed.endMs

    const retried = this.#failedWindows.find(
      (window) => nowMs - window.failedAtMs >= retryDelayMs && touches(dueRanges, window),
    )
    if (retried !== undefined) return retried.startMs

    // Any new windows that are left are damaged
    return newRanges[0]?.startMs ?? null
  }

  /**
   * The parts of these ranges that are due: complete windows, and all times before the end of the bucket's blocks.
   * After `bucket upload`, that end may be inside the present window. Rules have to read the bucket for that time until
   * it is compared with the storage, so it is due at once.
   */
  #dueParts(ranges: readonly TimeRange[]): TimeRange[] {
    const { storage, status } = this.#deps
    const completeUntilMs = this.#windowAt(storage.dueUntilMs()).startMs
    return intersection(ranges, before(Math.max(completeUntilMs, status().uploadedUntilMs)))
  }

  #windowAt(timeMs: number): TimeRange {
    const { rangeMs } = this.#deps
    const startMs = Math.floor(timeMs / rangeMs) * rangeMs
    return { startMs, endMs: startMs + rangeMs - 1 }
  }
}
