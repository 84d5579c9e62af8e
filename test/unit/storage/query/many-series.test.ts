import { expect, it } from 'vitest'
import { remotePart } from '../../../../src/storage/query/remote-read/series-part.ts'

it('remote read takes more series than a call can have arguments', () => {
  const values = Float64Array.of(1)
  const times = Float64Array.from({ length: 600_000 }, (_, i) => i)
  const labels = ['__name__', 'a']
  const all = Array.from(times, (_, i) => ({ labels, times: times.subarray(i, i + 1), values, histograms: null }))
  expect(remotePart(all, 1, () => true)).toMatchObject({ minTime: 0, maxTime: 599_999 })
})
