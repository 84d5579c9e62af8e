// The appender's state for one shard: the record being built, the sealed records that wait to be sent, and the durable ones that await an
// ack. It also allocates refs, the numbers by which records identify series.
import type { AppendOutcome } from '../../../cluster/ports.ts'
import { PromhiveError } from '../../../src/base/errors.ts'
import { appendAll } from '../../../src/base/append-all.ts'
import type { Clock } from '../../../src/ports/clock.ts'
import { decodeWriteBatch, WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { OpenSeries } from './open-series.ts'
import type { PendingAppend } from './pending-append.ts'
import type { WriterLimits } from './writer-limits.ts'
import { overLimit, readRefusals, unannounced } from '../shared/refusals.ts'

/** The samples of one append in a record: floats in [from, to), and histograms in [histogramFrom, histogramTo). */
export type Part = { readonly owner: PendingAppend; readonly from: number; to: number; readonly histogramFrom: number; histogramTo: number }
/** A durable record that awaits its ack. `parts` is empty once its callers have stopped waiting. */
export type RecordWaiter = {
  parts: readonly Part[]
  readonly sequence: number
  readonly floats: number
  readonly size: number
  readonly sinceMs: number
  /** In a hive, the record, which a child needs too if the shard splits before the ack. */
  readonly bytes: Uint8Array | null
}
export type Sealed = Readonly<{ bytes: Uint8Array; sequence: number; parts: readonly Part[]; floats: number; released: readonly number[] }>

export interface ShardOutbox {
  readonly shard: number
  builder: WriteBatchBuilder
  parts: Part[]
  /** The append that the last part belongs to. */
  owner: PendingAppend | null
  histograms: number
  /** How far the samples of the record being built may be behind the shard's newest sample. */
  lateMs: number
  released: number[]
  /** The sequence of the last record after which no ref was waiting to be released. */
  releasedAt: number
  readonly queue: Sealed[]
  /** Records that may have samples of unfinished appends, even if this shard has applied them. */
  unfinished: (Pick<Sealed, 'sequence' | 'parts' | 'floats'> & Readonly<{ sealedMs: number }>)[]
  sending: boolean
  /** The record that has left the queue and is not durable yet. */
  inFlight: Sealed | null
  /** Whether the record being built should be sent now: it has lingered long enough, or has samples that may not linger. */
  isDue: boolean
  sequence: number
  /** The lowest ref that was never used. Like `freeRefs` and `quarantinedRefs`, it is shared with the shards that split off. */
  readonly unusedRefs: { first: number }
  /** Released refs that can be reused now. */
  readonly freeRefs: number[]
  /** In a hive: released refs that cannot be reused yet (see `restMs`), oldest first. */
  readonly quarantinedRefs: { readonly sinceMs: number; refs: readonly number[]; isSifted: boolean }[]
  /** Durable records that are not applied yet, by offset, in order. */
  readonly waiting: Map<number, RecordWaiter>
  /** Offset of the newest record that the log has confirmed. */
  durable: number
  /** Acks that arrived before the log confirmed their record: the rejected samples, by offset. */
  readonly earlyAcks: Map<number, Uint32Array | null>
  /** Whether an ack is overdue and none has arrived since. While this is set, appends do not wait for acks. */
  isUnresponsive: boolean
  /** The newest durable offset when all series were last announced again. Unknown refs up to there need no further announcement. */
  announcedAt: number
  /** Offset of the last record that a partial replica has acknowledged. */
  partialUntil: number
  /**
   * The next record requests a clock check if the wall clock is before this time: that of the previous record, or Infinity to force a
   * check.
   */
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
    releasedAt: 0,
    queue: [],
    unfinished: [],
    sending: false,
    inFlight: null,
    isDue: false,
    sequence: 0,
    unusedRefs: { first: 0 },
    freeRefs: [],
    quarantinedRefs: [],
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
 * The outbox of a shard that splits off. It begins with all records of the parent that are not acked, because the split may precede them in
 * the parent's log. The child's replicas drop those that they have inherited, by their sequence numbers.
 * The parent's builder must be empty.
 */
export function childOutbox(parent: ShardOutbox, child: number, modulus: number, recordBytesMax = Infinity): ShardOutbox {
  const { sequence, unusedRefs, freeRefs, quarantinedRefs, waiting, inFlight } = parent
  const unacked = [...waiting.values(), ...(inFlight === null ? [] : [inFlight]), ...parent.queue]
  const queue = unacked.map((one): Sealed => ({ bytes: one.bytes!.slice(), sequence: one.sequence, parts: one.parts, floats: one.floats, released: [] })) // prettier-ignore
  for (const { parts } of queue) for (const { owner } of parts) owner.parts++
  const open = parent.open!.split(parent.shard, child, modulus)
  const unfinished = [...parent.unfinished]
  return { ...newOutbox(child, true, recordBytesMax), sequence, unusedRefs, freeRefs, quarantinedRefs, queue, unfinished, open }
}

/**
 * How long a released ref stays unused in a hive. If NATS lost the record that reassigns a ref, replicas would add the new series' samples
 * to the old series. So a ref is not reused while records of a writer that has since exited can still arrive.
 */
const restMs = 900_000
/** After this time, the acks have said whether a limit refused a released ref. A refused ref names no series, so it is reused at once. */
const siftAfterMs = 5_000

/** A ref for a new series. */
export function takeRef(outbox: ShardOutbox, clock: Pick<Clock, 'monotonicMs'>): number {
  const { freeRefs, quarantinedRefs } = outbox
  // the clock is read last, because that costs more than the rest of opening a series
  while (freeRefs.length === 0 && quarantinedRefs.length > 0 && clock.monotonicMs() - quarantinedRefs[0]!.sinceMs > restMs)
    appendAll(freeRefs, quarantinedRefs.shift()!.refs)
  return freeRefs.pop() ?? outbox.unusedRefs.first++
}

/** Makes refs reusable, in a hive after a delay. Call it once the record that releases them is durable. */
export function giveBackRefs(
  { open, freeRefs, quarantinedRefs }: ShardOutbox,
  refs: readonly number[],
  nowMs: number,
  isRefused: (ref: number) => boolean,
): void {
  if (open === null) return appendAll(freeRefs, refs)
  if (refs.length > 0) quarantinedRefs.push({ sinceMs: nowMs, refs, isSifted: false })
  for (const resting of quarantinedRefs.slice(quarantinedRefs.findLastIndex(({ isSifted }) => isSifted) + 1)) {
    if (nowMs - resting.sinceMs < siftAfterMs) break
    appendAll(freeRefs, resting.refs.filter(isRefused))
    resting.refs = resting.refs.filter((ref) => !isRefused(ref))
    resting.isSifted = true
  }
}

/** Resolves appends whose samples are durable, without waiting until they are applied. */
export function leave(parts: readonly Part[]): void {
  for (const { owner } of parts) {
    owner.pending = true
    owner.parts--
    owner.settle()
  }
}

/**
 * For a record that no in-sync replica has acked: fails those appends whose samples the shard may have rejected as too old, so that their
 * clients retry. Scrapes are exempt, because they cannot be repeated.
 * @param safeAgeMs the age up to which a shard never rejects samples as too old.
 */
export function failIfTooOld({ parts, sinceMs }: RecordWaiter, clock: Clock, safeAgeMs: number): void {
  const durableMs = clock.nowMs() - (clock.monotonicMs() - sinceMs)
  for (const { owner } of parts) {
    if (owner.lingers || durableMs - owner.oldestMs <= Math.max(safeAgeMs, owner.lateMs)) continue
    owner.failure ??= new PromhiveError(
      'UNAVAILABLE',
      'cannot append: samples may be too old, and no node with an in-sync replica has said whether they are stored',
    )
  }
}

/** Records that the next samples of the open record belong to this append, so that rejections can be traced back to it. */
export function beginPart(outbox: ShardOutbox, owner: PendingAppend): void {
  if (outbox.owner === owner) return
  outbox.owner = owner
  endPart(outbox)
  outbox.parts.push({ owner, from: outbox.builder.length, to: -1, histogramFrom: outbox.histograms, histogramTo: -1 })
  outbox.builder.setOrigin(owner.origin)
  if (!owner.lingers) outbox.isDue = true
  outbox.lateMs = Math.max(outbox.lateMs, owner.lateMs)
  owner.parts++
}

export function endPart({ parts, builder, histograms }: ShardOutbox): void {
  const last = parts.at(-1)
  if (last === undefined) return
  last.to = builder.length
  last.histogramTo = histograms
}

/**
 * Fails a record that the log has refused. The queued records may use refs that it announced, so they fail with it, and the series are
 * announced again. Returns the size of the queued records.
 */
export function failQueue(outbox: ShardOutbox, record: Sealed, result: Exclude<AppendOutcome, { kind: 'ok' }>): number {
  const why = result.kind === 'tooBig' ? `a record of ${record.bytes.length} bytes is over ${result.bytesMax}` : result.why
  const failure = new PromhiveError(
    result.kind === 'full' ? 'STORAGE_FULL' : 'UNAVAILABLE',
    `cannot append to shard ${outbox.shard}: ${why}`,
  )
  const queued = outbox.queue.splice(0)
  for (const one of [record, ...queued].reverse()) {
    outbox.builder.carryOver(decodeWriteBatch(one.bytes))
    outbox.released = one.released.concat(outbox.released)
    for (const { owner } of one.parts) {
      owner.failure = failure
      owner.parts--
      owner.settle()
    }
  }
  return queued.reduce((sum, { bytes }) => sum + bytes.length, 0)
}

/** Passes each rejected sample of a record to its append. */
export function passRefusals(shard: number, waiter: RecordWaiter, refusals: Uint32Array, limits: WriterLimits): void {
  readRefusals(refusals, (index, reason, why) => {
    const histogram = index - waiter.floats
    const part = waiter.parts.find((p) =>
      histogram >= 0 ? histogram >= p.histogramFrom && histogram < p.histogramTo : index >= p.from && index < p.to,
    )
    if (reason === overLimit) limits.refused(shard, why().limited!, waiter.sequence, part?.owner, histogram >= 0)
    else if (reason !== unannounced) part?.owner.refuse(reason, histogram >= 0, why)
    else if (part !== undefined)
      part.owner.failure ??= new PromhiveError(
        'UNAVAILABLE',
        'cannot append: a replica does not know all series yet, which the next append announces',
      )
  })
}
