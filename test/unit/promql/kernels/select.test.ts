import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { quantileOf, quantileOfAny } from '../../../../src/promql/kernels/over-time.ts'

it('quantiles of numbers in any order are those of sorted ones', () => {
  const rng = seededRng(1)
  const kinds = [
    () => rng.next(),
    () => rng.below(5),
    (i) => i,
    (i) => -i,
    (i) => i % 50,
    (i, size) => Math.abs(i - size / 2),
    (i) => [Infinity, -Infinity, 1][i % 3],
  ]
  for (let run = 0; run < 700; run++) {
    const size = rng.below(run % 10 === 0 ? 3_000 : 60)
    const nans = rng.chance(0.3) ? rng.below(5) : 0
    const numbers = Float64Array.from({ length: size + 20 }, (_, i) => kinds[run % kinds.length](i, size))
    const sorted = numbers.slice(10, 10 + size).sort()
    for (const phi of [0, 0.5, 0.9, 1, -1, 2, NaN, rng.next()]) {
      const own = numbers.slice()
      expect(quantileOfAny(phi, own, 10, 10 + size, nans)).toBe(quantileOf(phi, sorted, size, nans))
      // what lies around them is somebody else's
      expect([own.slice(0, 10), own.slice(10 + size)]).toEqual([numbers.slice(0, 10), numbers.slice(10 + size)])
    }
  }
})
