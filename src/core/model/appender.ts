import type { Histogram } from './histogram.ts'
import { hasRepeatedName, type Labels } from './labels.ts'
import type { Origin } from './senders/sample-origin.ts'
import type { LimitCause } from './series-limits.ts'

/**
 * An unsigned 32-bit number that identifies a series to the storage. A writer opens it once with the labels, and then
 * uses it in batches.
 */
export type SeriesHandle = number

/**
 * The only way to write to the storage, used by scrapes, rules and remote write. Every sample is written to the log
 * before it is applied.
 */
export interface Appender {
  /**
   * Throws UNAVAILABLE if the storage is behind. Receivers of write requests call this before they decode one, because
   * opening series adds to the backlog.
   */
  admit?(): void
  /**
   * Opens a handle for a label set. This is fast enough for each new line of a scrape.
   * Opening the same labels twice gives two handles for one series.
   * @param isExempt true if series limits must not refuse the series.
   */
  open(labels: Labels, isExempt?: boolean): SeriesHandle
  /**
   * Like `open`, with canonical label bytes (src/core/model/label-bytes.ts), for callers that have no strings. The
   * bytes are copied.
   */
  openBytes(labels: Uint8Array): SeriesHandle
  /**
   * Like `openBytes`, for a series that has no samples while its sender is idle, so that a pause does not mean that it
   * has ended.
   */
  openSporadic?(labels: Uint8Array): SeriesHandle
  /**
   * Whether a limit has refused the series. Its samples are then dropped; to try again, release the handle and open
   * another one.
   */
  isRefused(handle: SeriesHandle): boolean
  /**
   * The ids of the targets whose `up` is in the batch, for the checks for blind spots. Only the appender of received
   * samples has this. To be called before the handles are released.
   */
  targetsIn?(batch: Pick<SampleBatch, 'length' | 'handles'>): string[]
  /** Releases a handle, which must not be used again. Earlier appends are not affected. */
  release(handle: SeriesHandle): void
  /**
   * Appends a batch. The batch is copied before the call returns, so the caller may reuse its columns and buckets at
   * once. Resolves when the batch is durable and, unless this takes too long, applied. Rejects with PromhiveError
   * STORAGE_FULL or UNAVAILABLE; the batch may then be stored or not.
   */
  append(batch: SampleBatch): Promise<AppendResult>
}

/** Samples in columns. A handle may occur several times, sorted by time. */
export type SampleBatch = Readonly<{
  length: number
  handles: Uint32Array
  values: Float64Array
  /** The time of each sample in ms; null if all have `timeMs`. */
  times: Float64Array | null
  timeMs: number
  /** For each sample, the start time of its counter in ms, 0 = unknown; default: all are unknown. */
  startTimes?: Float64Array | null
  histograms?: readonly HistogramSample[]
  exemplars?: readonly ExemplarSample[]
  /** The out-of-order window for these samples; default: that of the storage. */
  lateMs?: number
  /** The kind of writer, which decides how the storage treats conflicts with other samples. Default: plain. */
  origin?: Origin
  /**
   * The times of the zero samples that were added at the start times of counters. Each directly precedes its real
   * sample in the batch. They have the origin `synthetic`, and their refusal is not reported. The map is not copied, so
   * it must not be reused.
   */
  zeros?: Map<SeriesHandle, Set<number>>
  /** Default: the batch becomes visible on its own. */
  transaction?: Transaction | undefined
}>
export type HistogramSample = Readonly<{
  handle: SeriesHandle
  timeMs: number
  histogram: Histogram
  startTimeMs?: number
}>
export type ExemplarSample = Readonly<{
  handle: SeriesHandle
  labels: Labels
  value: number
  timeMs: number
  /** Whether the exemplar came with a timestamp of its own. */
  hasTime: boolean
}>

/**
 * Makes several appends visible to queries together. The creator is the first member, and each append joins until it
 * has ended. The appends become visible when all members have left. Nothing is rolled back.
 */
export class Transaction {
  #members = 1
  get isOpen(): boolean {
    return this.#members > 0
  }
  join(): this {
    this.#members++
    return this
  }
  leave(): void {
    this.#members--
  }
}

/** The result of an append, as numbers of samples. Each refused sample is counted under exactly one reason. */
export type AppendResult = Readonly<{
  appended: number
  outOfOrder: number
  duplicate: number
  outOfBounds: number
  tooOld: number
  /** Samples of new series that a limit has refused. */
  overLimit: number
  /** The first series that a limit has refused, with the cause; null if there is none. */
  firstOverLimit: Readonly<{ handle: SeriesHandle; cause: LimitCause }> | null
  /** How many of the refused samples were native histograms. */
  histogramsRefused: number
  exemplarsOutOfOrder: number
  /** The batch is durable, but was not applied in time, so the other numbers are unknown. */
  pending: boolean
  /** The reason for the first refusal in Prometheus' words; null if there was none. */
  firstError: string | null
  /** Whether the first refused sample was too old or out of order, so that a longer window would have admitted it. */
  isFirstErrorLate?: boolean | undefined
}>

export const nothingAppended: AppendResult = {
  appended: 0,
  outOfOrder: 0,
  duplicate: 0,
  outOfBounds: 0,
  tooOld: 0,
  overLimit: 0,
  firstOverLimit: null,
  histogramsRefused: 0,
  exemplarsOutOfOrder: 0,
  pending: false,
  firstError: null,
}

/** The longest time after which writers try a refused series again. */
export const refusedRetryMs = 30_000

const exemplarCharactersMax = 128

/** Whether an exemplar respects the limits of OpenMetrics: the number of characters, and unique label names. */
export function exemplarFits(labels: Labels): boolean {
  let characters = 0
  for (const text of labels) for (const _ of text) characters++
  return characters <= exemplarCharactersMax && !hasRepeatedName(labels)
}
