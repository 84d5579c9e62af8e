// Appending in place, against the general encoder that is never packed.
import { expect, it } from 'vitest'
import { seededRng, type Rng } from '../../../../src/core/base/rng.ts'
import { counterReset, customBucketsSchema, type Histogram } from '../../../../src/core/model/histogram.ts'
import { staleNaN } from '../../../../src/core/model/staleness.ts'
import { isFloatChunk, OpenHistogramChunk } from '../../../../src/storage/tsdb/chunks/open-histogram.ts'
import { HistogramSlot, slotBytesFor } from '../../../../src/storage/tsdb/head/histogram-slot.ts'
import { counterOf } from '../../../support/tsdb/histograms.ts'

const shrunk = (buckets: Float64Array) =>
  buckets.map((count, i) => (i === buckets.length - 1 ? Math.max(0, count - 1) : count))
const shifted = (spans: Histogram['positiveSpans']) =>
  spans.map(({ offset, length }) => ({ offset: offset + 1, length }))

/** Each changes one thing, so that no check of the fast path can stand in for another. */
const changes: readonly ((before: Histogram) => Partial<Histogram>)[] = [
  ({ count }) => ({ count: Math.max(0, count - 1) }),
  ({ zeroCount }) => ({ zeroCount: Math.max(0, zeroCount - 1) }),
  ({ positiveBuckets }) => ({ positiveBuckets: shrunk(positiveBuckets) }),
  ({ negativeBuckets }) => ({ negativeBuckets: shrunk(negativeBuckets) }),
  ({ positiveSpans }) => ({ positiveSpans: shifted(positiveSpans) }),
  ({ negativeSpans }) => ({ negativeSpans: shifted(negativeSpans) }),
  ({ positiveBuckets: all }) => ({
    positiveSpans: [{ offset: 0, length: all.length + 1 }],
    positiveBuckets: Float64Array.of(...all, 0),
  }),
  ({ schema, customBounds }) =>
    customBounds === null ? { schema: schema - 1 } : { customBounds: customBounds.map((bound) => bound * 2) },
  () => ({ zeroThreshold: 0.001 }),
  () => ({ counterReset: counterReset.reset }),
  (before) => ({ counterReset: counterReset.gauge - before.counterReset }),
  () => ({ isFloat: true }),
  () => ({ sum: staleNaN }),
  () => ({ sum: NaN }),
  () => ({ sum: -0 }),
]

function* samplesFrom(first: Histogram, stepMax: number, rng: Rng): Generator<Histogram> {
  const grown = (count: number) => count + rng.below(stepMax) * (first.isFloat ? 0.1 : 1)
  let now = first
  for (const change of changes) {
    for (let left = change === changes[0] ? 150 : 3 + rng.below(8); left > 0; left--) {
      const buckets = {
        positiveBuckets: now.positiveBuckets.map(grown),
        negativeBuckets: now.negativeBuckets.map(grown),
      }
      yield (now = {
        ...now,
        ...buckets,
        count: grown(now.count),
        zeroCount: grown(now.zeroCount),
        sum: grown(now.sum),
      })
    }
    yield { ...now, ...change(now) }
  }
}

const bothSides = {
  negativeSpans: [
    { offset: -3, length: 1 },
    { offset: 70, length: 1 },
  ],
  negativeBuckets: Float64Array.of(4, 9),
}
const kinds = {
  integer: bothSides,
  positive: {},
  float: { ...bothSides, isFloat: true },
  gauge: { ...bothSides, counterReset: counterReset.gauge },
  custom: { schema: customBucketsSchema, customBounds: Float64Array.from({ length: 12 }, (_, i) => i / 3) },
}
const sizes = [[0, 3], [2 ** 15 - 2000, 300], [2 ** 23 - 100, 5], [2 ** 31 - 100, 5], [2 ** 32, 2 ** 30], [2 ** 49, 9]] // prettier-ignore

it.each(Object.keys(kinds).flatMap((kind) => sizes.map((size) => [kind, ...size])))(
  '%s from %d in steps below %d',
  (kind, from, step) => {
    const rng = seededRng(step)
    const first = { ...counterOf(new Float64Array(10).fill(from)), ...kinds[kind] }
    const fast = new HistogramSlot()
    const general = new HistogramSlot()
    const contentOf = (slot: HistogramSlot) => JSON.stringify(slot) + Buffer.from(slot.data()).toString('hex')
    let time = 1.7e12
    let chunk = OpenHistogramChunk.start(time, first, null)
    for (const slot of [fast, general]) slot.store(chunk, slotBytesFor(first), 'may exceed')
    let inPlace = 0
    for (const histogram of samplesFrom(first, step, rng)) {
      time += 15_000 + rng.below(20)
      const isAppended = fast.appendInPlace(time, histogram)
      if (isAppended) inPlace++
      else expect(contentOf(fast)).toBe(contentOf(general))
      // A marker keeps the size, as if nothing else told that the chunk has ended
      const bytes = slotBytesFor(histogram) || general.byteLength
      if (
        chunk.isFloat !== isFloatChunk(histogram) ||
        chunk.append(time, histogram) !== chunk ||
        !general.store(chunk, bytes, 'must fit')
      )
        general.store((chunk = OpenHistogramChunk.start(time, histogram, null)), bytes, 'may exceed')
      if (!isAppended) fast.store(chunk, bytes, 'may exceed')
      expect(contentOf(fast)).toBe(contentOf(general))
      expect(Buffer.compare(fast.load().bytes(), chunk.bytes())).toBe(0)
    }
    expect(inPlace).toBeGreaterThan(130)
  },
)
