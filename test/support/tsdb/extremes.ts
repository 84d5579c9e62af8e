// Samples at and beyond the limits of what the storage can hold.
import * as fc from 'fast-check'
import { counterReset, customBucketsSchema, type Histogram, type Span } from '../../../src/core/model/histogram.ts'

const int32Max = 2 ** 31 - 1
const sumOf = (counts: readonly number[]): number => counts.reduce((sum, count) => sum + count, 0)

export const extremeFloat: fc.Arbitrary<number> = fc.oneof(
  fc.constantFrom(0, -0, NaN, Infinity, -Infinity, Number.MIN_VALUE, Number.MAX_VALUE, 2 ** 53, -(2 ** 63), 0.1, 1e21),
  fc.double(),
)

/** Also times that only an int64 holds. */
export const extremeTime: fc.Arbitrary<number> = fc
  .tuple(
    fc.constantFrom(0, 2 ** 31, 2 ** 50, 2 ** 51, 2 ** 53, 2 ** 63),
    fc.constantFrom(1, -1),
    fc.integer({ min: -2, max: 2 }),
  )
  .map(([magnitude, sign, distance]) => magnitude * sign + distance + 0)

const firstOffset = fc.constantFrom(0, 1, -1, int32Max, int32Max - 1, -int32Max, -int32Max - 1, -int32Max + 1, 2 ** 30)
const laterOffset = fc.constantFrom(0, 0, 1, 5, 2 ** 30, int32Max)
const spanLength = fc.constantFrom(0, 1, 1, 2)
const spans: fc.Arbitrary<Span[]> = fc
  .tuple(
    fc.record({ offset: firstOffset, length: spanLength }),
    fc.array(fc.record({ offset: laterOffset, length: spanLength }), { maxLength: 2 }),
  )
  .map(([first, later]) => [first, ...later])

const integerCount = fc.constantFrom(
  0,
  0,
  0,
  1,
  3,
  2 ** 31,
  2 ** 49 + 1,
  2 ** 51 - 1,
  2 ** 52 + 1,
  2 ** 53 - 3,
  2 ** 63,
)
const floatCount = extremeFloat.map(Math.abs)

function side(isFloat: boolean, layout: fc.Arbitrary<Span[]>): fc.Arbitrary<{ spans: Span[]; counts: number[] }> {
  return layout.chain((list) => {
    const length = sumOf(list.map((span) => span.length))
    const counts = fc.array(isFloat ? floatCount : integerCount, { minLength: length, maxLength: length })
    return fc.record({ spans: fc.constant(list), counts })
  })
}

/** What must be equal for histograms to share a chunk. */
const kind = fc.record({
  isFloat: fc.boolean(),
  schema: fc.constantFrom(-4, 0, 8, customBucketsSchema),
  zeroThreshold: fc.oneof(
    fc.constantFrom(0, 2 ** -244, 2 ** -243, 2 ** 10, 2 ** 11, -1),
    extremeFloat.filter((threshold) => !Object.is(threshold, -0)),
  ),
  bounds: fc.uniqueArray(
    fc.oneof(
      fc.constantFrom(-Infinity, 0.001, 33_554.43, 33_554.431, Number.MAX_VALUE),
      fc.double({ noNaN: true }).filter((bound) => bound !== 0),
    ),
  ),
  hint: fc.constantFrom(counterReset.unknown, counterReset.gauge),
})

/** Histograms of one series whose layouts the storage tries to merge. Some are invalid. */
export const extremeHistograms: fc.Arbitrary<Histogram[]> = kind.chain(
  ({ isFloat, schema, zeroThreshold, bounds, hint }) => {
    const isCustom = schema === customBucketsSchema
    const customSpans = fc.tuple(fc.record({ offset: fc.nat(3), length: spanLength }))
    const noSpans = fc.constant<Span[]>([])
    const parts = fc.record({
      positive: side(isFloat, isCustom ? customSpans : spans),
      negative: side(isFloat, isCustom ? noSpans : fc.oneof(noSpans, spans)),
      zeroCount: isCustom ? fc.constant(0) : fc.oneof(fc.constantFrom(0, 0, 0.5), isFloat ? floatCount : integerCount),
      sum: extremeFloat,
    })
    const histogram = parts.map(({ positive, negative, zeroCount, sum }): Histogram => ({
      isFloat,
      schema,
      zeroThreshold: isCustom ? 0 : zeroThreshold,
      zeroCount,
      count: sumOf([zeroCount, ...positive.counts, ...negative.counts]),
      sum,
      positiveSpans: positive.spans,
      negativeSpans: negative.spans,
      positiveBuckets: Float64Array.from(positive.counts),
      negativeBuckets: Float64Array.from(negative.counts),
      customBounds: isCustom ? Float64Array.from(bounds).sort() : null,
      counterReset: hint,
    }))
    return fc.array(histogram, { minLength: 4, maxLength: 10 })
  },
)
