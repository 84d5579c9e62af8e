// Which timestamps a shard accepts from a record. The bounds are fixed per record, so that when a sender catches up,
// its newest samples of one series do not make those of the next series too old.
import type { WriteBatch } from '../../../../protocols/bus/batch-parts.ts'
import { dayMs } from '../../../core/base/time/units.ts'
import { origin } from '../../../core/model/senders/sample-origin.ts'

/**
 * The timestamps that a record's samples may have, based on the newest sample before the record. Source: prometheus
 * tsdb/head_append.go (headAppender).
 */
export type Bounds = Readonly<{
  /** Samples older than this are late. */
  minValidMs: number
  /** Late samples older than this are rejected. Infinity rejects all of them. */
  oldestMs: number
  /**
   * The time at which the record was written, if the shard has later samples because the clock was set back; else
   * Infinity.
   */
  setBackToMs: number
}>
/**
 * A shard's newest sample may be this far ahead of a record's time through clock skew alone. A larger lead means that a
 * clock was set back.
 */
const clocksApartMsMax = 10_000
/**
 * If a clock was set back by less than this, new samples are stored as late ones. Beyond that, the shard rewinds:
 * it turns all samples of its head into late ones, and accepts any time again (shard.ts).
 */
export const setBackMsMax = dayMs

/** `maxTime` is the time of the shard's newest sample before the record. */
export function boundsOf(
  batch: WriteBatch,
  { maxTime, minValidMs }: Readonly<{ maxTime: number; minValidMs: number }>,
): Bounds {
  return {
    minValidMs,
    oldestMs: batch.outOfOrderWindowMs > 0 ? maxTime - batch.outOfOrderWindowMs : Infinity,
    setBackToMs: setBackTo(batch, maxTime),
  }
}

/** Whether the settings or the senders of a record allow any late samples. */
export function mayHaveLate(batch: WriteBatch, { setBackToMs }: Bounds): boolean {
  // `origins` is null if the record has only samples of scrapes and rules
  return batch.outOfOrderWindowMs > 0 || setBackToMs < Infinity || batch.origins !== null
}

/**
 * Whether an entry may belong to the backlog of a sender, which is accepted although it is late. The bound for that
 * follows the clock instead of the shard's newest sample, so that other senders cannot move it.
 */
export function mayBeBacklog(
  { origins, appendedMs, backlogMs }: WriteBatch,
  entry: number,
  timeMs: number,
  { minValidMs }: Bounds,
): boolean {
  // Scrapes have no backlog. A target with a stuck timestamp would otherwise add it to an old block again and again
  const sender = origins === null ? origin.plain : origins[entry]
  if (sender === origin.plain || sender === origin.synthetic) return false
  return timeMs >= Math.min(minValidMs, appendedMs - backlogMs)
}

/** See `Bounds.setBackToMs`. */
function setBackTo({ appendedMs }: WriteBatch, maxTime: number): number {
  const aheadMs = maxTime - appendedMs
  return aheadMs > clocksApartMsMax && aheadMs < setBackMsMax ? appendedMs : Infinity
}
