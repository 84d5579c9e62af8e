import { expect, it } from 'vitest'
import { isStale, staleNaN } from '../../../../src/core/model/staleness.ts'
import { SampleBuffer } from '../../../../src/storage/unstored/sample-buffer.ts'
import { counterOf } from '../../../support/tsdb/histograms.ts'

const minute = 60_000

/** Rules read `up` and `read`. Each scrape has a sample for every open series. */
function bufferOf(bytesMax = Infinity) {
  let nowMs = 0
  const handles: number[] = []
  const buffer = new SampleBuffer({
    bytesMax,
    keepMsMin: 10 * minute,
    ruleMetrics: new Set(['up', 'read']),
    nowMs: () => nowMs,
  })
  return {
    buffer,
    open(name: string, count = 1) {
      for (let i = 0; i < count; i++) buffer.open(handles.push(handles.length) - 1, ['__name__', name, 'i', `${i}`])
    },
    scrape(minutes: number, value = 1) {
      for (let i = 0; i < minutes; i++) {
        nowMs += minute
        const values = new Float64Array(handles.length).fill(value)
        buffer.add({ length: handles.length, handles: Uint32Array.from(handles), values, times: null, timeMs: nowMs })
        buffer.expire()
        expect(buffer.bytes).toBeLessThanOrEqual(bytesMax)
      }
    },
    select: (name: string, minutes: number) =>
      buffer.select({
        matchers: [{ name: '__name__', kind: '=~', value: name }],
        startMs: nowMs - minutes * minute + 1,
        endMs: nowMs,
      }),
  }
}

it('keeps staleness markers, and the first of two samples with one time', () => {
  const { buffer, open, scrape, select } = bufferOf()
  open('up')
  scrape(1, 7)
  buffer.add({ length: 1, handles: Uint32Array.of(0), values: Float64Array.of(8), times: null, timeMs: minute })
  scrape(1, staleNaN)
  const [{ values }] = select('up', 5).series
  expect([values.length, values[0], isStale(values[1])]).toEqual([2, 7, true])
})

it('takes new samples although one with a future time has come first', () => {
  const { buffer, open, scrape, select } = bufferOf()
  open('up')
  buffer.add({ length: 1, handles: Uint32Array.of(0), values: Float64Array.of(8), times: null, timeMs: 3 * minute })
  scrape(4, 7)
  expect([...select('up', 5).series[0].values]).toEqual([7, 7, 7, 7])
})

it('copies native histograms, whose buckets the writer reuses', () => {
  const { buffer, open, select } = bufferOf()
  open('read')
  const histogram = counterOf(Float64Array.of(5, 2))
  const expected = structuredClone(histogram)
  const floats = { length: 0, handles: new Uint32Array(0), values: new Float64Array(0), times: null, timeMs: 0 }
  buffer.add({ ...floats, histograms: [{ handle: 0, timeMs: 0, histogram }] })
  histogram.positiveBuckets.fill(-1)
  expect(select('read', 5).series[0].histograms).toEqual([expected])
})

it('keeps as much as rules read, for days, and frees all when the series have ended', () => {
  const { buffer, open, scrape, select } = bufferOf()
  open('read')
  open('other')
  scrape(1)
  select('read', 6 * 60)
  scrape(3 * 24 * 60)
  expect(select('read', 6 * 60).series[0].times).toHaveLength(6 * 60)
  expect(buffer.bytes).toBeLessThan(10_000)

  buffer.releaseAll()
  scrape(7 * 60)
  expect(buffer.bytes).toBe(0)
})

it('gives up the metrics that no rule reads first', () => {
  const { open, scrape, select } = bufferOf(200_000)
  open('up', 10)
  open('read', 100)
  open('other', 50)
  open('flood', 10_000)
  scrape(30)
  expect(select('up|read', 30).series.map(({ times }) => times.length)).toEqual(Array(110).fill(30))
  expect(select('flood', 5)).toEqual({ series: [], dropped: ['flood'] })
})

it('gives up old samples before a metric that rules read', () => {
  const { buffer, open, scrape, select } = bufferOf(150_000)
  open('read', 100)
  scrape(120)
  expect(select('read', 10).series.map(({ times }) => times.length)).toEqual(Array(100).fill(10))
  expect(buffer.shortenedUntilMs).toBeGreaterThan(0)
})

it('gives up the largest metric as a whole, and keeps the others', () => {
  const { open, scrape, select } = bufferOf(100_000)
  open('read', 1_000)
  open('up', 10)
  scrape(5)
  expect(select('up|read', 5)).toMatchObject({ series: { length: 10 }, dropped: ['read'] })
})

it('stays within its bound in a flood of metric names', () => {
  const { open, scrape, select } = bufferOf(100_000)
  for (let i = 0; i < 5_000; i++) open(`name${i}`)
  open('up')
  scrape(5)
  expect(select('up', 5).series).toHaveLength(1)
})
