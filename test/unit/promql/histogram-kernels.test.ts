// The fast operations on native histograms against the general ones.
import { expect, it } from 'vitest'
import { seededRng } from '../../../src/core/base/rng.ts'
import { pooledBuckets, unpooled } from '../../../src/core/model/bucket-pool.ts'
import { counterReset, customBucketsSchema } from '../../../src/core/model/histogram.ts'
import { compact, multiply, subtract, withCounterReset } from '../../../src/core/model/histogram-arithmetic.ts'
import { spansOf } from '../../../src/core/model/histogram-buckets.ts'
import { addToSum, startSum } from '../../../src/core/model/histogram-sum.ts'
import { addInPlace, bucketsMax, scaledDifference } from '../../../src/promql/functions/histogram-kernels.ts'

function randomHistogram(rng, { isCustom, buckets, share }) {
  const indexes = Int32Array.from({ length: buckets }, (_, i) => (isCustom ? i : i - 3)).filter(() => rng.chance(share))
  const count = () => (rng.chance(0.5) ? rng.below(3) : rng.below(1e9) / 7)
  const hasNegative = !isCustom && rng.chance(0.05)
  return {
    isFloat: rng.chance(0.5),
    schema: isCustom ? customBucketsSchema : Number(rng.chance(0.05)),
    zeroThreshold: isCustom ? 0 : rng.chance(0.2) ? 0.25 : 1e-9,
    zeroCount: isCustom ? 0 : count(),
    count: count(),
    sum: rng.chance(0.02) ? Infinity : count(),
    positiveSpans: spansOf(indexes, indexes.length),
    negativeSpans: hasNegative ? [{ offset: 1, length: 1 }] : [],
    positiveBuckets: Float64Array.from(indexes, count),
    negativeBuckets: Float64Array.from(hasNegative ? [1] : []),
    customBounds: isCustom ? Float64Array.from({ length: buckets + Number(rng.chance(0.05)) }, (_, i) => i) : null,
    counterReset: rng.below(4),
  }
}

it.each([
  { buckets: 8, rounds: 300, applies: true },
  { buckets: bucketsMax, rounds: 6, applies: true },
  { buckets: bucketsMax + 1, rounds: 2, applies: false },
])('gives the same bits for up to $buckets buckets', ({ buckets, rounds, applies }) => {
  const rng = seededRng(buckets)
  const applied = { difference: false, sum: false }
  for (let round = 0; round < rounds; round++) {
    const shape = { isCustom: round % 3 === 0, buckets }
    const last = randomHistogram(rng, { ...shape, share: buckets > 8 ? 1 : 0.85 })
    const original = structuredClone(last)
    let sum = startSum(last)
    for (let i = 0; i < (applies ? 3 : 1); i++) {
      const other = randomHistogram(rng, { ...shape, share: 0.4 })
      const difference = scaledDifference(last, other, 1 / 3)
      applied.difference ||= difference !== null
      if (difference !== null)
        expect(difference).toEqual(
          multiply(compact(withCounterReset(subtract(last, other).result, counterReset.gauge)), 1 / 3),
        )
      const before = structuredClone(sum)
      const expected = addToSum(sum, other).result
      const isAdded = addInPlace(sum, other)
      applied.sum ||= isAdded
      expect(sum).toEqual(isAdded ? expected : before)
      if (!isAdded) sum = expected
    }
    expect(last).toEqual(original)
  }
  expect(applied).toEqual({ difference: applies, sum: applies })
})

it('a kept histogram has its own buckets, and shares its bounds unless they are pooled', () => {
  const histogram = randomHistogram(seededRng(1), { isCustom: true, buckets: 8, share: 1 })
  const kept = unpooled(histogram)
  expect(kept).toEqual(histogram)
  expect(kept.positiveBuckets.buffer).not.toBe(histogram.positiveBuckets.buffer)
  expect(kept.customBounds).toBe(histogram.customBounds)
  expect(unpooled({ ...histogram, customBounds: pooledBuckets(8) }).customBounds.buffer.byteLength).toBe(64)
})
