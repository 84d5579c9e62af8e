// The appender's state for one shard: the record being built, and the sealed (encoded) records that wait to be sent. It
// also allocates refs, the numbers by which records identify series.
//
// A record announces the labels of a ref once. The series is then open until a later record releases the ref.
//
// Several appends share a record, each with its own part. An append counts its parts in `owner.openParts`, and
// `owner.settle` resolves or rejects it once none is left.
import type { AppendOutcome } from '../../../../cluster/ports.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { appendAll } from '../../../core/base/append-all.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { decodeWriteBatch, WriteBatchBuilder } from '../../../../protocols/bus/write-batch.ts'
import { OpenSeries } from './open-series.ts'
import type { PendingAppend } from './pending-append.ts'
import { assert } from '../../../core/base/assert.ts'

/** The samples of one append in a record: floats in [from, to), and histograms in [histogramFrom, histogramTo). */
export type Part = {
  readonly owner: PendingAppend
  readonly from: number
  to: number
  readonly histogramFrom: number
  histogramTo: number
}
/** An encoded record. `floats` counts its float samples, and `released` has the refs that it releases. */
export type Sealed = Readonly<{
  bytes: Uint8Array
  sequence: number
  parts: readonly Part[]
  floats: number
  released: readonly number[]
}>

export interface ShardOutbox {
  readonly shard: number
  /** The record being built. `parts` and `histograms` describe the same record. */
  builder: WriteBatchBuilder
  parts: Part[]
  /** The append that the last part belongs to. */
  owner: PendingAppend | null
  /** The number of histogram samples. */
  histograms: number
  /** How far the samples of the record being built may be behind the shard's newest sample. */
  lateMs: number
  /** Released refs that are in no sealed record yet. */
  released: number[]
  /** The sequence of the last record after which no ref was waiting to be released. */
  allReleasedSequence: number

  /** The sealed records that wait to be sent, oldest first. */
  readonly queue: Sealed[]
  /**
   * Records that may have samples of appends which some shard has yet to apply. Queries hide those samples
   * (unfinished-appends.ts).
   */
  unfinished: (Pick<Sealed, 'sequence' | 'parts' | 'floats'> & Readonly<{ sealedMs: number }>)[]
  /** The newest record whose appends have stopped waiting for its ack; null once it or a later one is acked. */
  unackedSequence: number | null
  /** Whether the sender's loop is running for this shard (record-sender.ts). */
  isSending: boolean
  /** The record that has left the queue and is not durable yet. */
  inFlight: Sealed | null
  /**
   * Whether the record being built should be sent now: it has lingered long enough, or has samples that may not linger.
   */
  isDue: boolean
  /** The sequence number of the last sealed record. */
  sequence: number

  /**
   * The lowest ref that was never used. Like `freeRefs` and `quarantinedRefs`, it is shared with the shards that split
   * off.
   */
  readonly unusedRefs: { first: number }
  /** Released refs that can be reused now. */
  readonly freeRefs: number[]
  /**
   * In a hive: released refs that cannot be reused yet (see `quarantineMs`), oldest first. `areRefusedFreed`: the refs
   * whose series a limit has refused have been moved to `freeRefs` (see `refusalsKnownAfterMs`).
   */
  readonly quarantinedRefs: { readonly sinceMs: number; refs: readonly number[]; areRefusedFreed: boolean }[]

  /**
   * In a clock check, the shard looks for samples far ahead of the writer's clock. The next record requests one if the
   * wall clock is before this time: that of the previous record, or Infinity to force a check.
   */
  checkClockBeforeMs: number
  /** Null outside a hive, where series never have to be announced again. */
  readonly openSeries: OpenSeries | null
}

const bytesPerRef = 4
/** The end of a part that may still get samples. */
const notEnded = -1

/** @param keepsSeries whether open series may have to be announced again. */
export function newOutbox(
  shard: number,
  { keepsSeries }: Readonly<{ keepsSeries: boolean }>,
  recordBytesMax = Infinity,
): ShardOutbox {
  // Released refs may take a quarter of a record
  const releasedRefsMax = Math.floor(recordBytesMax / 4 / bytesPerRef)
  return {
    shard,
    builder: new WriteBatchBuilder(releasedRefsMax),
    parts: [],
    owner: null,
    histograms: 0,
    lateMs: 0,
    released: [],
    allReleasedSequence: 0,
    queue: [],
    unfinished: [],
    unackedSequence: null,
    isSending: false,
    inFlight: null,
    isDue: false,
    sequence: 0,
    unusedRefs: { first: 0 },
    freeRefs: [],
    quarantinedRefs: [],
    checkClockBeforeMs: Infinity,
    openSeries: keepsSeries ? new OpenSeries() : null,
  }
}

/**
 * The outbox of a shard that splits off. It begins with all records of the parent that are not acked, because the split
 * may precede them in the parent's log. The child's replicas drop those that they have inherited, by their sequence
 * numbers. The parent's builder must be empty.
 * @param durable the parent's records that await an ack.
 */
export function childOutbox(
  parent: ShardOutbox,
  durable: readonly Omit<Sealed, 'released'>[],
  child: number,
  modulus: number,
  recordBytesMax = Infinity,
): ShardOutbox {
  assert(parent.builder.empty, `shard ${child} would miss the unsealed samples of its parent`)
  const { sequence, unusedRefs, freeRefs, quarantinedRefs, inFlight } = parent
  const unacked = [...durable, ...(inFlight === null ? [] : [inFlight]), ...parent.queue]
  const queue = unacked.map((record): Sealed => ({
    bytes: record.bytes.slice(),
    sequence: record.sequence,
    parts: record.parts,
    floats: record.floats,
    released: [],
  }))
  // The appends now wait for the child's acks too
  for (const { parts } of queue) for (const { owner } of parts) owner.openParts++

  const openSeries = parent.openSeries!.split(parent.shard, child, modulus)
  const unfinished = [...parent.unfinished]
  return {
    ...newOutbox(child, { keepsSeries: true }, recordBytesMax),
    sequence,
    unusedRefs,
    freeRefs,
    quarantinedRefs,
    queue,
    unfinished,
    openSeries,
  }
}

/**
 * How long a released ref stays unused in a hive. If NATS lost the record that reassigns a ref, replicas would add the
 * new series' samples to the old series. So a ref is not reused while records of a writer that has since exited can
 * still arrive.
 */
const quarantineMs = 900_000
/**
 * After this time, the acks have shown whether a series limit refused the series of a released ref. Replicas have no
 * series for such a ref, so it needs no quarantine.
 */
const refusalsKnownAfterMs = 5_000

/** A ref for a new series. */
export function takeRef(outbox: ShardOutbox, clock: Pick<Clock, 'monotonicMs'>): number {
  const { freeRefs, quarantinedRefs } = outbox
  // The conditions are in this order because reading the clock costs more than the rest of opening a series
  while (freeRefs.length === 0 && quarantinedRefs.length > 0) {
    const hasQuarantineEnded = clock.monotonicMs() - quarantinedRefs[0]!.sinceMs > quarantineMs
    if (!hasQuarantineEnded) break
    appendAll(freeRefs, quarantinedRefs.shift()!.refs)
  }
  return freeRefs.pop() ?? outbox.unusedRefs.first++
}

/** Makes refs reusable, in a hive after a delay. Call it once the record that releases them is durable. */
export function giveBackRefs(
  { openSeries, freeRefs, quarantinedRefs }: ShardOutbox,
  refs: readonly number[],
  nowMs: number,
  isRefused: (ref: number) => boolean,
): void {
  const isInHive = openSeries !== null
  if (!isInHive) return appendAll(freeRefs, refs)

  if (refs.length > 0) quarantinedRefs.push({ sinceMs: nowMs, refs, areRefusedFreed: false })

  // Frees the refs of refused series early
  const firstUnchecked = quarantinedRefs.findLastIndex(({ areRefusedFreed }) => areRefusedFreed) + 1
  for (const quarantined of quarantinedRefs.slice(firstUnchecked)) {
    if (nowMs - quarantined.sinceMs < refusalsKnownAfterMs) break
    appendAll(freeRefs, quarantined.refs.filter(isRefused))
    quarantined.refs = quarantined.refs.filter((ref) => !isRefused(ref))
    quarantined.areRefusedFreed = true
  }
}

/** Resolves appends whose samples are durable, without waiting until they are applied. */
export function resolveAsPending(parts: readonly Part[]): void {
  for (const { owner } of parts) {
    owner.pending = true
    owner.openParts--
    owner.settle()
  }
}

/**
 * Records that the next samples of the open record belong to this append, so that rejections can be traced back to it.
 */
export function beginPart(outbox: ShardOutbox, owner: PendingAppend): void {
  if (outbox.owner === owner) return
  outbox.owner = owner
  endPart(outbox)
  outbox.parts.push({
    owner,
    from: outbox.builder.length,
    to: notEnded,
    histogramFrom: outbox.histograms,
    histogramTo: notEnded,
  })
  outbox.builder.setOrigin(owner.origin)
  if (owner.isUrgent) outbox.isDue = true
  outbox.lateMs = Math.max(outbox.lateMs, owner.lateMs)
  owner.openParts++
}

/** Ends the last part after the samples that the record has now. */
export function endPart({ parts, builder, histograms }: ShardOutbox): void {
  const lastPart = parts.at(-1)
  if (lastPart === undefined) return
  lastPart.to = builder.length
  lastPart.histogramTo = histograms
}

/**
 * Fails a record that the log has refused. The queued records may use refs that it announced, so they fail with it, and
 * the series are announced again. Returns the size of the queued records.
 */
export function failQueue(outbox: ShardOutbox, record: Sealed, result: Exclude<AppendOutcome, { kind: 'ok' }>): number {
  const why =
    result.kind === 'tooBig' ? `a record of ${record.bytes.length} bytes is over ${result.bytesMax}` : result.why
  const failure = new PromhiveError(
    result.kind === 'full' ? 'STORAGE_FULL' : 'UNAVAILABLE',
    `cannot append to shard ${outbox.shard}: ${why}`,
  )

  const queued = outbox.queue.splice(0)
  outbox.openSeries?.forgetFrom(record.sequence)
  // Newest first, because `carryOver` puts a record's announcements and releases before those in the builder
  for (const failed of [record, ...queued].reverse()) {
    outbox.builder.carryOver(decodeWriteBatch(failed.bytes))
    outbox.released = failed.released.concat(outbox.released)
    for (const { owner } of failed.parts) {
      owner.failure = failure
      owner.openParts--
      owner.settle()
    }
  }
  return queued.reduce((sum, { bytes }) => sum + bytes.length, 0)
}

/**
 * After a failure, forgets the series that have begun and ended without a stored record, and returns their refs. On a
 * disk that stays full, every record would otherwise repeat all series that there have been since.
 */
export function dropEndedSeries(outbox: ShardOutbox): number[] {
  const hasSamples = outbox.parts.length > 0
  if (hasSamples || outbox.released.length === 0) return []
  const dropped = outbox.builder.dropReleased()
  outbox.released = outbox.released.filter((ref) => !dropped.has(ref))
  return [...dropped]
}
