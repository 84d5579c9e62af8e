// Estimates quantiles of a stream within given errors, with little memory. Source: Cormode, Korn, Muthukrishnan and
// Srivastava, "Effective Computation of Biased Quantiles over Data Streams" (2005), with targeted quantiles.

/** Quantiles with their allowed errors: { 0.99: 0.001 } gives a value between the 0.989 and the 0.991 quantile. */
export type Objectives = readonly (readonly [quantile: number, error: number])[]

/** A value that stands for `width` observations. The rank of the first one is known up to `delta`. */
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
    let at = 0
    for (const value of sorted) {
      for (; at < this.#parts.length && this.#parts[at]!.value <= value; at++) {
        merged.push(this.#parts[at]!)
        rank += this.#parts[at]!.width
      }
      const isLast = at === this.#parts.length
      merged.push({ value, width: 1, delta: isLast ? 0 : Math.max(0, Math.floor(this.#error(rank)) - 1) })
      this.#count++
      rank++
    }
    for (; at < this.#parts.length; at++) merged.push(this.#parts[at]!)
    this.#parts = this.#compress(merged)
  }

  /** NaN if there were no observations. */
  quantile(quantile: number): number {
    const parts = this.#parts
    if (parts.length === 0) return NaN
    if (quantile === 0) return this.#minimum
    if (quantile === 1) return parts.at(-1)!.value
    let wanted = Math.ceil(quantile * this.#count)
    // Rounding the allowed error up would make 3 the median of 1, 2 and 3
    wanted += this.#error(wanted) / 2
    let rank = 0
    for (let i = 1; i < parts.length; i++) {
      rank += parts[i - 1]!.width
      if (rank + parts[i]!.width + parts[i]!.delta > wanted) return parts[i - 1]!.value
    }
    return parts.at(-1)!.value
  }

  /** Allowed number of ranks between two values at this rank. */
  #error(rank: number): number {
    let least = Infinity
    for (const [quantile, error] of this.#objectives) {
      const here =
        quantile * this.#count <= rank
          ? (2 * error * rank) / quantile
          : (2 * error * (this.#count - rank)) / (1 - quantile)
      if (here < least) least = here
    }
    return least
  }

  /** Merges neighbours, beginning at the end, as far as the errors allow. */
  #compress(parts: readonly Part[]): Part[] {
    if (parts.length < 2) return [...parts]
    const kept: Part[] = []
    let after = { ...parts.at(-1)! }
    let rank = this.#count - 1 - after.width
    for (let i = parts.length - 2; i >= 0; i--) {
      const part = parts[i]!
      if (part.width + after.width + after.delta <= this.#error(rank)) after.width += part.width
      else {
        kept.push(after)
        after = { ...part }
      }
      rank -= part.width
    }
    kept.push(after)
    return kept.reverse()
  }
}
