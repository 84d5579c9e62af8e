import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { IdList, LabelIds } from '../../../../src/core/model/label-ids.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import { compileMatchers } from '../../../../src/core/model/matching.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { staleHigh, staleLow } from '../../../../src/core/model/staleness.ts'
import { flatPart, flattenSeries } from '../../../../src/storage/query/remote-read/flat-series.ts'
import { decodeSeries } from '../../../../src/storage/query/remote-read/reader.ts'
import { columnsOf, remotePart } from '../../../../src/storage/query/remote-read/series-part.ts'
import { encodeChunks } from '../../../../src/storage/tsdb/chunks/encode.ts'

const noBuckets = {
  positiveSpans: [],
  negativeSpans: [],
  positiveBuckets: new Float64Array(),
  negativeBuckets: new Float64Array(),
}
const emptyHistogram = {
  ...noBuckets,
  isFloat: false,
  schema: 0,
  zeroThreshold: 1,
  sum: 0,
  customBounds: null,
  counterReset: 0,
}

function contentOf(set) {
  const ids = new LabelIds()
  const columns = new SampleColumns(1)
  const readIds = set.idReader(ids)
  return Array.from({ length: set.length }, (_, index) => {
    const list = new IdList()
    readIds(index, list)
    expect(Array.from(list.ids.subarray(0, list.length), (id) => ids.text(id))).toEqual(set.labels(index))
    set.read(index, columns)
    const { length, times, bits, histograms } = columns
    return [
      set.labels(index),
      Array.from({ length }, (_, i) => [times[i], bits[2 * i], bits[2 * i + 1], histograms?.[i]?.count]),
    ]
  })
}

it('flat series give the samples of separate series that are within the range', () => {
  let compared = 0
  for (let seed = 1; seed <= 200; seed++) {
    const rng = seededRng(seed)
    const all = Array.from({ length: rng.below(20) }, () => {
      const firstMs = rng.below(30)
      const times = Float64Array.from({ length: 1 + rng.below(12) }, (_, i) => firstMs + 2 * i)
      const values = times.map(() => rng.next())
      new Uint32Array(values.buffer).set([staleLow, staleHigh], 2 * rng.below(times.length))
      const histograms =
        rng.below(4) === 0
          ? Array.from(times, (count) => (rng.below(3) === 0 ? null : { ...emptyHistogram, count, zeroCount: count }))
          : null
      return {
        labels: [...[[], ['__name__', 'a'], ['__name__', 'b']][rng.below(3)], 'id', String(rng.below(6))],
        times,
        values,
        histograms,
      }
    })
    const chunked = all.map((one) => ({ labels: one.labels, chunks: encodeChunks(columnsOf(one)) }))
    const decoded = chunked.map((one) => decodeSeries(one, { startMs: 0, endMs: 100 }))
    const kept = { startMs: rng.below(10), endMs: 30 + rng.below(30), isShared: seed % 2 === 0 }
    const startMs = rng.below(40)
    const shard = rng.below(2)
    const endMs = startMs + rng.below(20)
    const matchers = compileMatchers([[], [equals('__name__', 'a')], [equals('__name__', '')]][rng.below(3)])
    const read = (partOf, series) =>
      contentOf(partOf(series, 2, (one) => one === shard).select(matchers, startMs, endMs))
    const wanted = read(remotePart, decoded)
      .map(([labels, samples]) => [
        labels,
        samples.filter(
          ([timeMs]) => timeMs >= Math.max(startMs, kept.startMs) && timeMs <= Math.min(endMs, kept.endMs),
        ),
      ])
      .filter(([, samples]) => samples.length > 0)
    // As in a block, a chunk may span the range without a sample in it
    const found = read(flatPart, structuredClone(flattenSeries(chunked, kept))).filter(
      ([, samples]) => samples.length > 0,
    )
    expect(found, `seed ${seed}`).toEqual(wanted)
    compared += wanted.length
  }
  expect(compared).toBeGreaterThan(100)
})
