// Sums over windows of points that each stand for many samples, as in downsampled blocks, which have means of five
// minutes or an hour.
// The window of step k has the points from `lo[k]` to before `hi[k]`. Its result goes to `out[base + k]`, and
// `present[base + k] = 1` says that there is one.
import type { WindowFrame } from './window.ts'

export type WeightedResult = 'sum' | 'mean' | 'count'

/**
 * Computes the sum, mean or count of the original samples for steps [from, to).
 * @param weights for each point of the frame, the number of samples that it stands for.
 */
export function weightedOverTime(
  frame: WindowFrame,
  weights: Float64Array,
  from: number,
  to: number,
  wanted: WeightedResult,
): void {
  const { values, lo, hi, out, present, base } = frame
  for (let k = from; k < to; k++) {
    const begin = lo[k]!
    const end = hi[k]!
    if (begin === end) continue
    let count = 0
    let sum = 0
    for (let i = begin; i < end; i++) {
      const weight = weights[i]!
      count += weight
      sum += weight * values[i]!
    }
    if (wanted === 'count') out[base + k] = count
    else if (wanted === 'sum') out[base + k] = sum
    else out[base + k] = sum / count
    present[base + k] = 1
  }
}
