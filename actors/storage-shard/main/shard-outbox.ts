// Records on their way to one shard: the one that is being built, those that are to be sent, and those that the shard has not applied yet.
import { appendAll } from '../../../src/base/append-all.ts'
import type { Clock } from '../../../src/ports/clock.ts'
import { WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { OpenSeries } from './open-series.ts'
import type { PendingAppend } from './pending-append.ts'

/** The samples of one append in a record: floats from `from` to `to`, and histograms from `histogramFrom` to `histogramTo`, both exclusive. */
export type Part = { readonly owner: PendingAppend; readonly from: number; to: number; readonly histogramFrom: number; histogramTo: number }
/** A durable record until it is applied; its callers may have stopped waiting (parts empty). */
export type RecordWaiter = { parts: readonly Part[]; readonly floats: number; readonly size: number; readonly sinceMs: number }
export type Sealed = Readonly<{ bytes: Uint8Array; sequence: number; parts: readonly Part[]; floats: number; released: readonly number[] }>

export interface ShardOutbox {
  readonly shard: number
  builder: WriteBatchBuilder
  parts: Part[]
  /** The append that the last part belongs to. */
  owner: PendingAppend | null
  histograms: number
  /** How late the samples of the record that is being built may arrive. */
  lateMs: number
  released: number[]
  readonly queue: Sealed[]
  sending: boolean
  /** Whether the record in the builder has waited long enough, or may not wait. */
  isDue: boolean
  sequence: number
  nextRef: number
  /** Refs that new series may get. */
  readonly freeRefs: number[]
  /** Released refs that new series may get later, in a hive: by the time of their release, the oldest first. */
  readonly restingRefs: Readonly<{ sinceMs: number; refs: readonly number[] }>[]
  /** Durable records that are not applied yet, by offset, in order. */
  readonly waiting: Map<number, RecordWaiter>
  /** Offset of the newest record that the log has confirmed. */
  durable: number
  /** By offset: refusals of records that were applied before the log confirmed them. */
  readonly earlyAcks: Map<number, Uint32Array | null>
  /** Whether an ack that a record was applied is overdue, and none has arrived since: until then, appends do not wait for these reports. */
  isUnresponsive: boolean
  /** Offset of the newest record when all series were last to be announced again: refusals up to there need no further announcement. */
  announcedAt: number
  /** Offset of the last record that a partial replica has acknowledged. */
  partialUntil: number
  /** The next record asks for a clock check if the wall clock is before this time: that of the previous record, or Infinity to force a check. */
  checkClockBeforeMs: number
  /** Monotonic time at which rejected samples last forced a clock check. */
  forcedCheckMs: number
  /** The open series; null if they never have to be announced again. */
  readonly open: OpenSeries | null
}

/** @param keepsSeries whether open series may have to be announced again. */
export function newOutbox(shard: number, keepsSeries: boolean, recordBytesMax = Infinity): ShardOutbox {
  return {
    shard,
    // Released refs have four bytes each, and may take a quarter of a record
    builder: new WriteBatchBuilder(Math.floor(recordBytesMax / 16)),
    parts: [],
    owner: null,
    histograms: 0,
    lateMs: 0,
    released: [],
    queue: [],
    sending: false,
    isDue: false,
    sequence: 0,
    nextRef: 0,
    freeRefs: [],
    restingRefs: [],
    waiting: new Map(),
    durable: 0,
    earlyAcks: new Map(),
    isUnresponsive: false,
    announcedAt: -1,
    partialUntil: -1,
    checkClockBeforeMs: Infinity,
    forcedCheckMs: -Infinity,
    open: keepsSeries ? new OpenSeries() : null,
  }
}

/**
 * How long a released ref rests in a hive. Where the servers lose the record that gives a ref to another series, replicas take samples of that ref for samples of the
 * series before: until a record of a writer that has ended meanwhile can still arrive, no ref may have two series.
 */
const restMs = 900_000

/** A ref for a new series. */
export function takeRef(outbox: ShardOutbox, clock: Pick<Clock, 'monotonicMs'>): number {
  const { freeRefs, restingRefs } = outbox
  // the clock is only asked where refs rest, because that takes longer than the rest of opening a series
  while (freeRefs.length === 0 && restingRefs.length > 0 && clock.monotonicMs() - restingRefs[0]!.sinceMs > restMs)
    appendAll(freeRefs, restingRefs.shift()!.refs)
  return freeRefs.pop() ?? outbox.nextRef++
}

/** The log has the record that releases these refs. */
export function giveBackRefs({ open, freeRefs, restingRefs }: ShardOutbox, refs: readonly number[], nowMs: number): void {
  if (open === null) appendAll(freeRefs, refs)
  else if (refs.length > 0) restingRefs.push({ sinceMs: nowMs, refs })
}

/** Resolves appends whose samples are durable, without waiting until they are applied. */
export function leave(parts: readonly Part[]): void {
  for (const { owner } of parts) {
    owner.pending = true
    owner.parts--
    owner.settle()
  }
}
