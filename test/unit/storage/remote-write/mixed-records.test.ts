// A record stores floats and native histograms separately. Remote write must still send each series in the order of
// time.
import { expect, it } from 'vitest'
import { staleNaN } from '../../../../src/core/model/staleness.ts'
import { staleHistogram } from '../../../../src/storage/tsdb/chunks/histogram.ts'
import { resumed, sending, url } from '../../../support/storage/sending.ts'

const histogram = {
  ...staleHistogram,
  count: 1,
  sum: 1,
  positiveSpans: [{ offset: 0, length: 1 }],
  positiveBuckets: [1],
}
const entry = { url, send_native_histograms: true, queue_config: { max_samples_per_send: 1 } }

/**
 * Logs one record with a sample for each letter, f for a float and h for a histogram, and returns the letters that were
 * received.
 */
async function sent(world, kinds: string): Promise<string> {
  await world.apply(entry)
  const startMs = world.clock.nowMs() - kinds.length
  for (const [i, kind] of kinds.slice(0, -1).split('').entries()) {
    if (kind === 'f') world.builder.add(0, startMs + i, i)
    else world.builder.addHistogram({ ref: 0, timeMs: startMs + i, startTimeMs: 0, histogram })
  }
  await world.append(staleNaN)
  await world.stop()
  return world.received.batches.map((batch) => (batch.length > 0 ? 'f' : 'h')).join('')
}

it.each(['hf', 'fhhfhf'])('sends all of %s in order', async (kinds) => expect(await sent(sending(), kinds)).toBe(kinds))

it('resumes after each request without a gap or a duplicate', async () => {
  const kinds = 'fhhfhf'
  const first = resumed([[1, 0]])
  await sent(sending({ positions: first }), kinds)
  expect(first.notes).toHaveLength(kinds.length)
  for (const [i, { done }] of first.notes.entries())
    expect(await sent(sending({ positions: resumed(done) }), kinds)).toBe(kinds.slice(i))
})

// Earlier releases numbered the floats first, then the histograms, and then all entries again for late samples.
it.each([1, 2, 3, 4])('loses nothing after entry %i of an earlier release', async (index) => {
  expect(await sent(sending({ positions: resumed([[1, index]]) }), 'hf')).toBe('hf')
})
