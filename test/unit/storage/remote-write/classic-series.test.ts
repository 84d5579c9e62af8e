import { expect, it } from 'vitest'
import { ClassicSeries } from '../../../../src/storage/remote-write/classic-series.ts'
import { ClassicHistogram } from '../../../../src/core/model/histogram-classic.ts'
import { printSeries } from '../../../../src/core/model/labels.ts'

const histogramOf = (buckets) => {
  const classic = new ClassicHistogram()
  for (const [bound, count] of buckets) classic.addBucket(bound, count)
  classic.setSum(7.5)
  return classic.convert().value
}

it('a native histogram with custom buckets leaves as classic series, whose ends are told', () => {
  const series = new ClassicSeries()
  const labels = ['__name__', 'wait_seconds', 'job', 'a']
  const sent = (run) => {
    const lines = []
    run((own, value) => lines.push(`${printSeries(own)} ${value}`))
    return lines
  }
  // the second bucket is empty, and stands for what is below it as well
  const first = histogramOf([[0.5, 2], [1, 2], [10, 5], [Infinity, 6]]) // prettier-ignore
  expect(sent((send) => series.send(0, labels, first, send))).toEqual([
    'wait_seconds_bucket{job="a", le="0.5"} 2',
    'wait_seconds_bucket{job="a", le="1.0"} 2',
    'wait_seconds_bucket{job="a", le="10.0"} 5',
    'wait_seconds_bucket{job="a", le="+Inf"} 6',
    'wait_seconds_count{job="a"} 6',
    'wait_seconds_sum{job="a"} 7.5',
  ])
  const other = histogramOf([
    [1, 3],
    [Infinity, 3],
  ])
  expect(sent((send) => series.send(0, labels, other, send)).slice(0, 3)).toEqual([
    'wait_seconds_bucket{job="a", le="0.5"} NaN',
    'wait_seconds_bucket{job="a", le="10.0"} NaN',
    'wait_seconds_bucket{job="a", le="1.0"} 3',
  ])
  expect(series.has(0)).toBe(true)
  expect(sent((send) => series.end(0, labels, send))).toEqual([
    'wait_seconds_bucket{job="a", le="1.0"} NaN',
    'wait_seconds_bucket{job="a", le="+Inf"} NaN',
    'wait_seconds_count{job="a"} NaN',
    'wait_seconds_sum{job="a"} NaN',
  ])
  expect(series.has(0)).toBe(false)
})
