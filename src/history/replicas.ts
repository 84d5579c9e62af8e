// Merges the samples that several replicas have scraped of one series: takes those of one replica until it has a gap, then those of
// another. Source: thanos pkg/dedup/iter.go, dedupSeriesIterator, with the same results.
import { SampleColumns } from '../model/samples.ts'
import { copySample } from '../tsdb/chunks/encode.ts'

/** Used before the first pair of samples, whose distance is not known yet. */
const firstPenaltyMs = 5_000

/**
 * Merges the samples of two replicas. Switches to the other replica only after a gap of more than twice the last distance between samples,
 * so that the result has no more samples than one replica.
 */
export function chosen(a: SampleColumns, b: SampleColumns): SampleColumns {
  const out = new SampleColumns(Math.max(a.length, b.length))
  let [i, j] = [0, 0]
  let [penaltyA, penaltyB] = [0, 0]
  let last = -Infinity
  for (;;) {
    while (i < a.length && a.times[i]! < last + 1 + penaltyA) i++
    while (j < b.length && b.times[j]! < last + 1 + penaltyB) j++
    if (i >= a.length && j >= b.length) return out
    const takesA = j >= b.length || (i < a.length && a.times[i]! <= b.times[j]!)
    const time = takesA ? a.times[i]! : b.times[j]!
    if (i >= a.length) penaltyB = 0
    else if (j >= b.length) penaltyA = 0
    else {
      const penalty = last === -Infinity ? firstPenaltyMs : 2 * (time - last)
      penaltyA = takesA ? 0 : penalty
      penaltyB = takesA ? penalty : 0
    }
    const [from, at] = takesA ? [a, i] : [b, j]
    copySample(from, at, out)
    out.weigh(out.length - 1, from.weights?.[at] ?? 1)
    last = time
  }
}
