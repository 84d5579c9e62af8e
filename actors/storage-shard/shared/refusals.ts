// Encodes the rejected samples of a record as 32-bit words. A shard writes this list into its ack, and the appender reads it.
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import { outcome } from '../../../src/tsdb/head/head.ts'

/** Codes for a float whose timestamp already has a different float, or a histogram. They lie above the head's outcomes, 0 to 5. */
export const refusedBesideFloat = 16
export const refusedBesideHistogram = 17
/** Outcome of samples whose ref was not announced to this replica. */
export const unannounced = 18
/** A newer incarnation has superseded the record's publisher, so all of the record is refused. That one's epoch takes the index's place. */
export const superseded = 19
const detailWords = 6
const detail = new Float64Array(1)
const detailBits = new Uint32Array(detail.buffer)

export function refuseDuplicate(
  refusals: number[],
  index: number,
  code: number,
  time: number,
  { bits }: WriteBatch,
  high: number,
  low: number,
): void {
  detail[0] = time
  refusals.push(index, code, detailBits[0]!, detailBits[1]!, low, high, bits[index * 2]!, bits[index * 2 + 1]!)
}

/** Why a sample was rejected. `existing` is the value already stored at its timestamp; null if that is a histogram or unknown. */
export type Refusal = Readonly<{ outcome: number; duplicate: Readonly<{ timeMs: number; existing: number | null; given: number }> | null }>

/**
 * Calls `each` for every rejected sample. An entry is the sample's index and an outcome. After `refusedBesideFloat` and
 * `refusedBesideHistogram`, three doubles follow: the timestamp, the existing value and the new value.
 */
export function readRefusals(refusals: Uint32Array, each: (index: number, outcome: number, why: () => Refusal) => void): void {
  const double = (at: number): number => {
    detailBits[0] = refusals[at]!
    detailBits[1] = refusals[at + 1]!
    return detail[0]!
  }
  for (let at = 0; at < refusals.length;) {
    const from = at + 2
    const code = refusals[at + 1]!
    const isDetailed = code === refusedBesideFloat || code === refusedBesideHistogram
    const result = isDetailed ? outcome.duplicate : code
    each(refusals[at]!, result, () => ({
      outcome: result,
      duplicate: isDetailed
        ? { timeMs: double(from), existing: code === refusedBesideFloat ? double(from + 2) : null, given: double(from + 4) }
        : null,
    }))
    at = from + (isDetailed ? detailWords : 0)
  }
}

/** The epoch of the incarnation because of which a record was refused; 0 if it was applied. */
export function supersededBy(refusals: Uint32Array | null): number {
  return refusals?.[1] === superseded ? refusals[0]! : 0
}
