// Fetches the storage's decisions (../shards/shared/decisions.ts) on the records of one log shard: which samples it has
// stored in order, stored as late ones, or dropped. One request covers many records.
import { PromhiveError } from '../../core/base/errors.ts'
import { decodeDecisions, type DecisionRange } from '../shards/shared/decisions.ts'

/** Returns the decisions from a record on; null if the shard has not applied that record yet. */
export type ReadDecisions = (shard: number, from: number) => Promise<DecisionRange | null>

/**
 * A decision for each entry (sample or exemplar) of a record; null if all were stored in order. `unknown`: the file
 * with the decisions is damaged or was never written (unknown-decisions.ts).
 */
export type Decisions = Uint8Array | null | 'unknown'

export class DecisionReader {
  readonly #read: ReadDecisions
  readonly #shard: number
  /**
   * The last response, for the records up to the offset `until`. `records` has a pair of offset and encoded decisions
   * for each record that was not stored wholly in order, and is null if the decisions are unknown. Offsets begin at 1,
   * so the initial range covers no record.
   */
  #range: DecisionRange = { until: 0, records: null }
  /** The index in `#range.records` at which the next search begins. */
  #nextIndex = 0

  constructor(read: ReadDecisions, shard: number) {
    this.#read = read
    this.#shard = shard
  }

  /**
   * Returns the decisions on the record at an offset. Offsets must not decrease from call to call. `pending`: the
   * storage has yet to decide, or its worker is restarting.
   */
  async read(offset: number): Promise<Decisions | 'pending'> {
    if (offset > this.#range.until) {
      const range = await this.#read(this.#shard, offset).catch((thrown: unknown) => {
        if (thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE') return null
        throw thrown
      })
      if (range === null) return 'pending'
      this.#range = range
      this.#nextIndex = 0
    }

    const { records } = this.#range
    if (records === null) return 'unknown'

    for (; this.#nextIndex < records.length; this.#nextIndex++) {
      const [recordOffset, encoded] = records[this.#nextIndex]!
      if (recordOffset === offset) return decodeDecisions(encoded)
      if (recordOffset > offset) break
    }
    return null
  }
}
