// Encodes the rejected samples of a record as 32-bit words. A shard writes this list into its ack, and the appender
// reads it. An entry begins with the sample's index in the record and a code. A ref is the number by which the record
// names a series.
import type { WriteBatch } from '../../../../protocols/bus/batch-parts.ts'
import { utf8Bytes, utf8Text } from '../../../core/base/bytes.ts'
import { forgottenCause, type LimitCause } from '../../../core/model/series-limits.ts'
import { outcome } from '../../tsdb/head/head.ts'

/**
 * Codes for a float whose timestamp already has a different float, or a histogram. They lie above the head's outcomes,
 * 0 to 5.
 */
export const refusedBesideFloat = 16
export const refusedBesideHistogram = 17
/** Outcome of samples whose ref was not announced to this replica. */
export const unannounced = 18
/**
 * The whole record is refused, because its writer (publisher) is superseded by a newer run of the same node. The entry
 * has the number of that run, its epoch, as its index.
 */
export const superseded = 19
/**
 * The code of an entry that describes a limit's cause, and precedes the first sample refused for that cause. The entry
 * has the length of the cause's JSON in place of an index, and the JSON follows.
 */
const describesCause = 20
/**
 * The outcome of samples whose series a limit has refused. In the list, their code is this value plus the number of
 * their cause within the ack, and is followed by the ref.
 */
export const overLimit = 32
/** A duplicate is followed by three doubles, which take this many words. */
const detailWords = 6
const detail = new Float64Array(1)
const detailBits = new Uint32Array(detail.buffer)

/** Adds a float whose timestamp already has another value. `high` and `low` are the two words of that value. */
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

/** Adds the samples of refused series to the refusals of one record. */
export class OverLimitList {
  readonly #refusals: number[]
  readonly #causeOf: (id: number) => LimitCause
  readonly #codes = new Map<number, number>()
  /** The JSON of the causes, by code. All forgotten causes share one entry, so the number of entries is bounded. */
  readonly #described: string[] = []

  constructor(refusals: number[], causeOf: (id: number) => LimitCause) {
    this.#refusals = refusals
    this.#causeOf = causeOf
  }

  add(index: number, ref: number, cause: number): void {
    const code = this.#codes.get(cause) ?? this.#describe(cause)
    this.#refusals.push(index, code, ref)
  }

  #describe(cause: number): number {
    const json = JSON.stringify(this.#causeOf(cause))
    if (!this.#described.includes(json)) {
      this.#described.push(json)
      const bytes = utf8Bytes(json)
      const words = new Uint32Array(Math.ceil(bytes.length / 4))
      new Uint8Array(words.buffer).set(bytes)
      this.#refusals.push(bytes.length, describesCause)
      for (const word of words) this.#refusals.push(word)
    }
    const code = overLimit + this.#described.indexOf(json)
    this.#codes.set(cause, code)
    return code
  }
}

/**
 * Why a sample was rejected. `existing` is the value already stored at its timestamp; null if that is a histogram or
 * unknown.
 */
export type Refusal = Readonly<{
  outcome: number
  duplicate: Readonly<{ timeMs: number; existing: number | null; given: number }> | null
  limited?: Readonly<{ ref: number; cause: LimitCause }>
}>

/**
 * Calls `each` for every rejected sample. An entry is the sample's index and an outcome. After `refusedBesideFloat` and
 * `refusedBesideHistogram`, three doubles follow: the timestamp, the existing value and the new value.
 */
export function readRefusals(
  refusals: Uint32Array,
  each: (index: number, outcome: number, why: () => Refusal) => void,
): void {
  const double = (at: number): number => {
    detailBits[0] = refusals[at]!
    detailBits[1] = refusals[at + 1]!
    return detail[0]!
  }
  const causes: LimitCause[] = []
  for (let at = 0; at < refusals.length;) {
    const from = at + 2
    const code = refusals[at + 1]!
    if (code === describesCause) {
      causes.push(
        JSON.parse(
          utf8Text(new Uint8Array(refusals.buffer, refusals.byteOffset + from * 4, refusals[at])),
        ) as LimitCause,
      )
      at = from + Math.ceil(refusals[at]! / 4)
      continue
    }
    if (code >= overLimit) {
      const limited = { ref: refusals[from]!, cause: causes[code - overLimit] ?? forgottenCause }
      each(refusals[at]!, overLimit, () => ({ outcome: overLimit, duplicate: null, limited }))
      at = from + 1
      continue
    }
    const isDetailed = code === refusedBesideFloat || code === refusedBesideHistogram
    const result = isDetailed ? outcome.duplicate : code
    each(refusals[at]!, result, () => ({
      outcome: result,
      duplicate: isDetailed
        ? {
            timeMs: double(from),
            existing: code === refusedBesideFloat ? double(from + 2) : null,
            given: double(from + 4),
          }
        : null,
    }))
    at = from + (isDetailed ? detailWords : 0)
  }
}

/** If a record was refused because its publisher is superseded: the epoch of the newer publisher. Otherwise 0. */
export function supersededBy(refusals: Uint32Array | null): number {
  return refusals?.[1] === superseded ? refusals[0]! : 0
}
