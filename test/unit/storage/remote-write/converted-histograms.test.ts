// `convert_nhcb_to_classic`: the classic series end when their histogram no longer has custom buckets.
import { expect, it } from 'vitest'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { customBucketsSchema } from '../../../../src/core/model/histogram.ts'
import { staleHistogram } from '../../../../src/storage/tsdb/chunks/histogram.ts'
import { sending, url } from '../../../support/storage/sending.ts'

const exponential = {
  ...staleHistogram,
  count: 1,
  sum: 1,
  positiveSpans: [{ offset: 0, length: 1 }],
  positiveBuckets: [1],
}
const custom = { ...exponential, schema: customBucketsSchema, customBounds: [1] }

it.each([true, false])(
  'exponential buckets mark the classic series stale once, with send_native_histograms: %s',
  async (isNative) => {
    const world = sending()
    await world.apply({ url, convert_nhcb_to_classic: true, send_native_histograms: isNative })
    world.builder.announce(1, labelBytes(['__name__', 'h']))
    for (const histogram of [custom, exponential, exponential]) {
      world.builder.addHistogram({ ref: 1, timeMs: world.clock.nowMs(), startTimeMs: 0, histogram })
      await world.append(0)
    }
    await world.stop()
    for (const series of ['h_count', 'h_sum', 'le="1.0"', 'le="+Inf"']) expect(world.values(series)).toEqual([1, NaN])
    expect(world.received.batches.flatMap((batch) => batch.histograms ?? [])).toHaveLength(isNative ? 2 : 0)
  },
)
