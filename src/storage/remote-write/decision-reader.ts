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
   * for each record that was not stored wholly in order, and is null if the decisions are unknown.
   */
  #range: DecisionRange = { until: 0, records: null }
  /** The index of the first pair that has not been passed. */
  #next = 0

  constructor(read: ReadDecisions, shard: number) {
    this.#read = read
    this.#shard = shard
  }

  /** Offsets must not decrease. `pending`: the storage has yet to decide, or its worker is restarting. */
  async of(offset: number): Promise<Decisions | 'pending'> {
    if (offset > this.#range.until) {
      const range = await this.#read(this.#shard, offset).catch((thrown: unknown) => {
        if (thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE') return null
        throw thrown
      })
      if (range === null) return 'pending'
      this.#range = range
      this.#next = 0
    }
    const { records } = this.#range
    if (records === null) return 'unknown'
    while ((records[this.#next]?.[0] ?? Infinity) < offset) this.#next++
    const found = records[this.#next]
    return found?.[0] === offset ? decodeDecisions(found[1]) : null
  }
}
