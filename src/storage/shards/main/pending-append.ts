// Collects the result of one call of `append`. Its samples may be spread over records of several shards, with a part in
// each. The object itself becomes the result, so `AppendResult` documents most of its counters.
import type { AppendResult, SeriesHandle, Transaction } from '../../../core/model/appender.ts'
import { origin, type Origin } from '../../../core/model/senders/sample-origin.ts'
import type { LimitCause } from '../../../core/model/series-limits.ts'
import { outcome } from '../../tsdb/head/head.ts'
import { refusalText } from './refusal-text.ts'
import type { Refusal } from '../shared/refusals.ts'
import { assert } from '../../../core/base/assert.ts'

const lateOutcomes: readonly number[] = [outcome.outOfOrder, outcome.outOfBounds, outcome.tooOld]

/** One call of `append`, until all its records are applied. */
export class PendingAppend {
  /** The number of parts that the append still waits for. */
  openParts = 0
  /** Set once all samples have been added to records. */
  isSealed = false

  appended = 0
  outOfOrder = 0
  duplicate = 0
  outOfBounds = 0
  tooOld = 0
  overLimit = 0
  firstOverLimit: AppendResult['firstOverLimit'] = null
  histogramsRefused = 0
  exemplarsOutOfOrder = 0

  /** Set if the append has stopped waiting for an ack: its samples are durable, but may not be applied yet. */
  pending = false
  /** How far its samples may be behind the newest one of their shard, if that exceeds the out-of-order window. */
  lateMs = 0
  /** The kind of sender, such as a tenant or a server of an HA pair, which decides how late samples are treated. */
  origin: Origin = origin.plain
  /** Set if the append is one of several of a large request, which queries must see together. */
  transaction: Transaction | null = null
  /** Time of the oldest sample. */
  oldestMs = Infinity
  /** The reason for the first rejection of a sample; null if there was none. */
  firstError: string | null = null
  isFirstErrorLate = false
  /** The error with which the append will reject; null if there is none. */
  failure: unknown = null

  readonly resolve: (result: AppendResult) => void
  readonly reject: (thrown: unknown) => void
  /** Whether its samples may wait briefly to share a record with other appends. */
  readonly lingers: boolean
  /** Whether its records are sent at once. Otherwise it lingers, or waits for concurrent write requests. */
  isUrgent: boolean
  readonly #onSettled: (append: PendingAppend) => void

  constructor(
    resolve: (result: AppendResult) => void,
    reject: (thrown: unknown) => void,
    lingers: boolean,
    onSettled: (append: PendingAppend) => void,
  ) {
    this.resolve = resolve
    this.reject = reject
    this.lingers = lingers
    this.isUrgent = !lingers
    this.#onSettled = onSettled
  }

  /** Counts a sample that its shard has rejected. `reason` is a value of `outcome`. */
  countRejected(reason: number, isHistogram: boolean, readDetails: () => Refusal): void {
    this.appended--
    if (isHistogram) this.histogramsRefused++
    if (reason === outcome.outOfOrder) this.outOfOrder++
    else if (reason === outcome.duplicate) this.duplicate++
    else if (reason === outcome.outOfBounds) this.outOfBounds++
    else this.tooOld++

    if (this.firstError !== null) return
    this.firstError = refusalText(readDetails())
    this.isFirstErrorLate = lateOutcomes.includes(reason)
  }

  /** Counts a sample of a series that a limit has refused. It must not be counted in `appended`. */
  countOverLimit(handle: SeriesHandle, cause: LimitCause, isHistogram: boolean): void {
    this.overLimit++
    if (isHistogram) this.histogramsRefused++
    this.firstOverLimit ??= { handle, cause }
  }

  /** Resolves or rejects the append if it is sealed and has no outstanding part. Otherwise does nothing. */
  settle(): void {
    assert(
      this.openParts >= 0,
      'a part of an append has ended twice, so the append may have been acknowledged too early',
    )
    if (!this.isSealed || this.openParts > 0) return
    this.transaction?.leave()
    this.#onSettled(this)
    if (this.failure !== null) this.reject(this.failure)
    else this.resolve(this)
  }
}
