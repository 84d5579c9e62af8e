// Keeps rules working while the storage cannot take the samples of scrapes and rules: the disk is full or fails, or the
// clock was set back into a time that has samples already. These samples are then also kept in memory, where the
// queries of rules find them (queryable.ts).
//
//   scrapes, rules ─▶ appender ─▶ log ─▶ shards ─▶ all queries
//          └── only during a fault ──▶ capture ─▶ buffer ─▶ queries of rules
//
// The samples never reach the storage later, so the head stays a function of the log. Remote write and OTLP do not pass
// here: their senders get an error, and keep the samples themselves.
//
// Without a fault, this costs a byte for each series, and a copy of each batch until it is durable.
import type { Selection, UnstoredResponse } from '../../../protocols/bus/unstored-samples.ts'
import { messageOf } from '../../core/base/errors.ts'
import { growTo } from '../../core/base/grow-column.ts'
import type { Logger } from '../../core/base/logger.ts'
import { hourMs, minuteMs } from '../../core/base/time/units.ts'
import {
  nothingAppended,
  type Appender,
  type AppendResult,
  type SampleBatch,
  type SeriesHandle,
} from '../../core/model/appender.ts'
import { decodeLabels } from '../../core/model/label-bytes.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { Clock, Timer } from '../../core/ports/clock.ts'
import { Capture, copyFloats, type ReadLabels } from './capture.ts'
import { SampleBuffer } from './sample-buffer.ts'

export type UnstoredSamplesDependencies = Readonly<{
  clock: Clock
  logger: Logger
  bytesMax: number
  lookbackMs: number
  hasDiskFault: () => boolean
  /** The end of the time that has samples from before the clock was set back; null unless the present is in it. */
  repeatedUntilMs: () => number | null
  /** Whether the rules of all nodes know that this one has samples in memory. */
  isKnownToRules: () => boolean
  readLabels: ReadLabels
  /** The names of the metrics that rules are expected to read. */
  ruleMetrics: () => ReadonlySet<string>
}>

/** A time that has samples from before the clock was set back. It begins when this process has noticed that. */
export type RepeatedTime = Readonly<{ startMs: number; endMs: number }>

/** What has become of the samples of a scrape. With `lost`, some rules cannot read them. */
export type ScrapeFate = 'stored' | 'in-memory' | 'lost'

const pollEveryMs = minuteMs
/** After a fault, the buffer fills the gap in the ranges of rules for this long. */
export const keepAfterFaultMs = hourMs
/** How long `lacksSamples` stays true. It covers the gaps between the scrapes and evaluations of usual intervals. */
const lackingMs = 75_000
/** Other nodes learn of a full disk within this time, and then also read the samples from before. */
const announcingMsMax = 15_000
/** A smaller step back of the clock costs at most a sample of each series. */
const stepBackMsMin = 7_000

export class UnstoredSamples {
  readonly #deps: UnstoredSamplesDependencies
  /** By handle: 1 if a scrape or a rule has it open. */
  #isOpen = new Uint8Array(0)
  /** Copies of the batches that are not durable yet, because only their failure reveals a fault. */
  readonly #unsettled = new Set<SampleBatch>()
  #buffer: SampleBuffer | null = null
  /** Null while samples are not copied. */
  #capture: Capture | null = null
  #repeated: RepeatedTime | null = null
  #lastWallMs = -Infinity
  /** Set while there is a buffer. */
  #timer: Timer | null = null
  // These times are on the monotonic clock
  #capturedMs = -Infinity
  #lackedMs = -Infinity

  constructor(deps: UnstoredSamplesDependencies) {
    this.#deps = deps
  }

  /** Whether there are samples to `select`, or will be in a moment. */
  get isInUse(): boolean {
    this.#update()
    return this.#buffer !== null
  }

  get repeated(): RepeatedTime | null {
    return this.#repeated
  }

  /** Whether rules have recently missed new samples. */
  get lacksSamples(): boolean {
    return this.#deps.clock.monotonicMs() - this.#lackedMs < lackingMs
  }

  get bytes(): number {
    return this.#buffer?.bytes ?? 0
  }

  noteLack(): void {
    this.#lackedMs = this.#deps.clock.monotonicMs()
  }

  /** Null if new samples should be in memory, but are not. */
  async select(selections: readonly Selection[]): Promise<UnstoredResponse | null> {
    this.#update()
    const buffer = this.#buffer
    const capture = this.#capture
    if (capture !== null && !(await this.#isCaptured(capture))) return null
    if (buffer === null) return { selected: [], sinceMs: null }

    const sinceMs = capture && Math.max(capture.sinceMs, buffer.shortenedUntilMs)
    const selected = selections.map((selection) => buffer.select(selection))
    // Once samples are stored again, a dropped metric only has a gap
    return { selected: capture === null ? selected.map(({ series }) => ({ series, dropped: [] })) : selected, sinceMs }
  }

  /**
   * Wraps the appender of scrapes. Appends still fail if the storage refuses them.
   * @param onAppended is called when the outcome of an append is known.
   */
  forScrapes(inner: Appender, onAppended: (fate: ScrapeFate) => void): Appender {
    return this.#wrap(inner, (batch) => {
      const { stored, isCaptured } = this.#append(inner, batch)
      const onFailure = async (): Promise<void> => {
        const isReadable = (await isCaptured()) && (this.#deps.isKnownToRules() || this.#hasJustBegun())
        if (!isReadable) this.noteLack()
        onAppended(isReadable ? 'in-memory' : 'lost')
      }
      stored.then(() => onAppended('stored'), onFailure)
      return stored
    })
  }

  /** Wraps the appender of rules. An append succeeds if other rules can read its samples. */
  forRules(inner: Appender): Appender {
    return this.#wrap(inner, async (batch) => {
      const { stored, isCaptured } = this.#append(inner, batch)
      // A failing disk may take seconds to say so, and would delay the evaluation
      if (this.#capture?.isReady === true) {
        stored.catch(() => {})
        return inMemory
      }
      try {
        return await stored
      } catch (thrown) {
        if (await isCaptured()) return inMemory
        throw thrown
      }
    })
  }

  #wrap(inner: Appender, append: Appender['append']): Appender {
    const noteOpened = (handle: SeriesHandle, labels: Labels | Uint8Array): SeriesHandle => {
      if (handle >= this.#isOpen.length) this.#isOpen = growTo(this.#isOpen, 2 * (handle + 1))
      this.#isOpen[handle] = 1
      this.#capture?.open(handle, labels instanceof Uint8Array ? decodeLabels(labels) : labels)
      return handle
    }
    return {
      admit: () => inner.admit?.(),
      open: (labels, isExempt) => noteOpened(inner.open(labels, isExempt), labels),
      openBytes: (labels) => noteOpened(inner.openBytes(labels), labels),
      isRefused: (handle) => inner.isRefused(handle),
      release: (handle) => {
        this.#isOpen[handle] = 0
        this.#capture?.release(handle)
        inner.release(handle)
      },
      append,
    }
  }

  /** `isCaptured` is to be called when `stored` has rejected. */
  #append(
    inner: Appender,
    batch: SampleBatch,
  ): Readonly<{ stored: Promise<AppendResult>; isCaptured: () => Promise<boolean> }> {
    this.#update()
    const capture = this.#capture
    if (capture !== null) {
      capture.add(batch)
      return { stored: inner.append(batch), isCaptured: () => this.#isCaptured(capture) }
    }

    // Copying native histograms would cost an object for each, so the first append of a fault loses them
    const hasOnlyFloats = (batch.histograms?.length ?? 0) === 0
    const copy = copyFloats(batch)
    const stored = inner.append(batch)
    this.#unsettled.add(copy)
    const onFailure = (): void => {
      this.#update()
      this.#unsettled.delete(copy)
    }
    stored.then(() => this.#unsettled.delete(copy), onFailure)
    const isCaptured = async (): Promise<boolean> =>
      hasOnlyFloats && this.#capture !== null && this.#isCaptured(this.#capture)
    return { stored, isCaptured }
  }

  #hasJustBegun(): boolean {
    return this.#capture !== null && this.#deps.clock.nowMs() - this.#capture.sinceMs < announcingMsMax
  }

  async #isCaptured(capture: Capture | null): Promise<boolean> {
    await capture?.ready.catch(() => {})
    return capture?.isReady === true
  }

  /** Begins or ends the capture. */
  #update(): void {
    const { clock, hasDiskFault, repeatedUntilMs, lookbackMs } = this.#deps
    const nowMs = clock.nowMs()
    // After a step back, the samples in memory are in the future too
    if (nowMs < this.#lastWallMs - stepBackMsMin) this.#forget()
    this.#lastWallMs = nowMs

    const untilMs = repeatedUntilMs()
    if (untilMs !== null && untilMs !== this.#repeated?.endMs)
      this.#repeated = { startMs: this.#repeated?.startMs ?? nowMs, endMs: untilMs }
    if (this.#repeated !== null) {
      // Ranges that fit into the repeated time, and the lookback, still reach into it after its end
      const { startMs, endMs } = this.#repeated
      if (nowMs > endMs + Math.max(lookbackMs, endMs - startMs)) this.#repeated = null
    }

    if (this.#repeated === null && !hasDiskFault()) {
      this.#capture = null
      return
    }
    this.#capturedMs = clock.monotonicMs()
    this.#capture ??= this.#beginCapture()
  }

  #beginCapture(): Capture {
    const { clock, logger, bytesMax, lookbackMs, ruleMetrics, readLabels } = this.#deps
    const nowMs = (): number => clock.nowMs()
    this.#buffer ??= new SampleBuffer({ bytesMax, keepMsMin: 2 * lookbackMs, ruleMetrics: ruleMetrics(), nowMs })
    this.#buffer.releaseAll()

    // A scrape releases the series that have ended without waiting for their staleness markers to be stored
    const isWanted = this.#isOpen.slice()
    for (const { handles } of this.#unsettled) for (const handle of handles) isWanted[handle] = 1
    const capture = new Capture({ buffer: this.#buffer, sinceMs: nowMs(), isWanted, readLabels })
    for (const batch of this.#unsettled) capture.add(batch)
    for (const [handle, wanted] of isWanted.entries()) if (wanted !== this.#isOpen[handle]) capture.release(handle)

    logger.warn({}, 'New samples cannot be stored: they are kept in memory for the rules')
    capture.ready.catch((thrown: unknown) => {
      logger.error({ err: messageOf(thrown) }, 'Cannot keep samples in memory for the rules')
      this.noteLack()
      // The next append or query tries again
      if (this.#capture === capture) this.#forget()
    })
    if (this.#timer === null) this.#poll()
    return capture
  }

  #poll(): void {
    const { clock } = this.#deps
    if (clock.monotonicMs() - this.#capturedMs > keepAfterFaultMs) this.#forget()
    this.#buffer?.expire()
    this.#timer = this.#buffer === null ? null : clock.after(pollEveryMs, () => this.#poll())
  }

  #forget(): void {
    this.#buffer = null
    this.#capture = null
    this.#repeated = null
  }

  stop(): void {
    this.#timer?.cancel()
  }
}

/** What the storage makes of the samples is unknown. */
const inMemory: AppendResult = { ...nothingAppended, pending: true }
