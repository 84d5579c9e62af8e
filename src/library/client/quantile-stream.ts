// Estimates quantiles of a stream within given errors, with little memory. Source: Cormode, Korn, Muthukrishnan and
// Srivastava, "Effective Computation of Biased Quantiles over Data Streams" (2005), with targeted quantiles.

/** Quantiles with their allowed errors: { 0.99: 0.001 } gives a value between the 0.989 and the 0.991 quantile. */
export type Objectives = readonly (readonly [quantile: number, error: number])[]

/**
 * A value that stands for `width` observations. The rank of the first one, which is its position among all sorted
 * observations, is known up to `delta`.
 */
type Part = { value: number; width: number; delta: number }

export class QuantileStream {
  readonly #objectives: Objectives
  /** In ascending order of their values. */
  #parts: Part[] = []
  /** The number of observations. */
  #count = 0
  /** Kept separately, because compression keeps the larger of two values. */
  #minimum = Infinity
  constructor(objectives: Objectives) {
    // The minimum and maximum are always exact
    this.#objectives = objectives.filter(([quantile]) => quantile > 0 && quantile < 1)
  }

  reset(): void {
    this.#parts = []
    this.#count = 0
    this.#minimum = Infinity
  }

  /**
   * Adds observations.
   * @param sorted ascending, without NaN.
   */
  merge(sorted: Float64Array): void {
    this.#minimum = Math.min(this.#minimum, sorted[0] ?? Infinity)
    const merged: Part[] = []
    let rank = 0
    let partIndex = 0
    for (const value of sorted) {
      for (; partIndex < this.#parts.length && this.#parts[partIndex]!.value <= value; partIndex++) {
        const part = this.#parts[partIndex]!
        merged.push(part)
        rank += part.width
      }

      // The rank of the largest value so far is exact.
      const isLargest = partIndex === this.#parts.length
      const delta = isLargest ? 0 : Math.max(0, Math.floor(this.#allowedRankError(rank)) - 1)
      merged.push({ value, width: 1, delta })
      this.#count++
      rank++
    }
    for (; partIndex < this.#parts.length; partIndex++) merged.push(this.#parts[partIndex]!)
    this.#parts = this.#compress(merged)
  }

  /** NaN if there were no observations. */
  quantile(quantile: number): number {
    const parts = this.#parts
    if (parts.length === 0) return NaN
    if (quantile === 0) return this.#minimum
    if (quantile === 1) return parts.at(-1)!.value

    const targetRank = Math.ceil(quantile * this.#count)
    // Rounding the allowed error up would make 3 the median of 1, 2 and 3
    const allowedRankMax = targetRank + this.#allowedRankError(targetRank) / 2
    // Returns the last value before the first one whose rank may be too high.
    let rank = 0
    for (let i = 1; i < parts.length; i++) {
      const previous = parts[i - 1]!
      const { width, delta } = parts[i]!
      rank += previous.width
      if (rank + width + delta > allowedRankMax) return previous.value
    }
    return parts.at(-1)!.value
  }

  /** Allowed number of ranks between two values at this rank: the paper's invariant, for the strictest objective. */
  #allowedRankError(rank: number): number {
    let smallest = Infinity
    for (const [quantile, error] of this.#objectives) {
      const isAboveQuantile = quantile * this.#count <= rank
      const allowed = isAboveQuantile
        ? (2 * error * rank) / quantile
        : (2 * error * (this.#count - rank)) / (1 - quantile)
      if (allowed < smallest) smallest = allowed
    }
    return smallest
  }

  /** Merges neighbours, beginning at the end, as far as the errors allow. */
  #compress(parts: readonly Part[]): Part[] {
    if (parts.length < 2) return [...parts]
    const compressed: Part[] = []
    let successor = { ...parts.at(-1)! }
    let rank = this.#count - 1 - successor.width
    for (let i = parts.length - 2; i >= 0; i--) {
      const part = parts[i]!
      const errorIfMerged = part.width + successor.width + successor.delta
      if (errorIfMerged <= this.#allowedRankError(rank)) successor.width += part.width
      else {
        compressed.push(successor)
        successor = { ...part }
      }
      rank -= part.width
    }
    compressed.push(successor)
    return compressed.reverse()
  }
}
