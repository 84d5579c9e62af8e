// The list of a record's rejected samples, which a shard writes and the appender reads.
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import { outcome } from '../../../src/tsdb/head/head.ts'

/** Outcomes of floats whose time had another value already: a float, or a histogram. The usual outcomes go up to 5. */
export const refusedBesideFloat = 16
export const refusedBesideHistogram = 17
/** Outcome of samples whose ref was not announced to this replica. */
export const unannounced = 18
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

/** Why a sample was refused. `existing`: the value that its time had already; null: a histogram, or not known. */
export type Refusal = Readonly<{ outcome: number; duplicate: Readonly<{ timeMs: number; existing: number | null; given: number }> | null }>

/**
 * Calls `each` for every rejected sample. The array contains an index and an outcome for each. If there was already another value with the same time, the outcome is 16, or 17
 * if that value is a histogram, and the bits of the time, of the existing value and of the new value follow.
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
