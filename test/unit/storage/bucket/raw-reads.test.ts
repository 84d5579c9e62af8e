// Remote read of the server {cluster="eu", replica="a"}, whose older samples are only in the bucket.
import { describe, expect, it } from 'vitest'
import { printSeries } from '../../../../src/core/model/labels.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { isStaleAt } from '../../../../src/core/model/staleness.ts'
import { decodeChunk } from '../../../../src/storage/tsdb/chunks/decode.ts'
import { hour } from '../../../support/buckets/history.ts'
import { histogramOf, outside, QueryWorld, within } from '../../../support/buckets/queries.ts'

const minute = 60_000
const times = Array.from({ length: 6 * 60 }, (_, i) => i * minute + 7_000)
const seriesOf = (name, valueAt) => ({
  labels: { __name__: name, job: 'j' },
  samples: times.map((time, i) => [time, valueAt(i)]),
})
const all = [
  seriesOf('counter', (i) => i * 60),
  seriesOf('flaky', (i) => (i % 50 === 49 ? 'stale' : i)),
  seriesOf('histogram', (i) => histogramOf(i + 1)),
]
const everything = { matchers: [equals('job', 'j')], startMs: 0, endMs: Number.MAX_SAFE_INTEGER }

/** The storage begins at hour 3, and has an hour in common with the bucket. */
function worldWithStorage() {
  return Object.assign(new QueryWorld(), { local: within(all, 3 * hour, Infinity), localStartMs: 3.5 * hour })
}

function samplesOf({ chunks, ...series }) {
  const decoded = new SampleColumns()
  for (const { encoding, bytes } of chunks ?? []) decodeChunk(encoding, bytes, -Infinity, Infinity, decoded)
  const { times: stamps, values, histograms, length = stamps.length } = chunks === undefined ? series : decoded
  const bits = new Uint32Array(values.buffer)
  return Array.from({ length }, (_, i) => [
    stamps[i],
    isStaleAt(bits, i) ? 'stale' : (histograms?.[i]?.count ?? values[i]),
  ])
}

const found = ({ series }) => series.map((one) => [printSeries(one.labels), samplesOf(one)])
const expected = (some) =>
  some.map(({ labels, samples }) => [
    `${labels.__name__}{job="j"}`,
    samples.map(([time, value]) => [time, value.count ?? value]),
  ])

describe.each(['samples', 'chunks'])('as %s', (form) => {
  it('has each sample of this server once, and none of others', async () => {
    const world = worldWithStorage()
    await world.upload('eu a', all, 0, 2 * hour)
    await world.upload('eu a', all, 2 * hour, 4 * hour)
    await world.upload('us a', all, 0, 6 * hour)

    const response = await world.remoteRead(form, everything)
    expect([found(response), response.lacks]).toEqual([expected(all), []])
    const part = await world.remoteRead(form, { ...everything, startMs: times[10], endMs: times[300] })
    expect(found(part)).toEqual(expected(within(all, times[10], times[301])))
    expect(found(await world.remoteRead(form, { ...everything, matchers: [equals('cluster', 'us')] }))).toEqual([])
    // Only another server has blocks that the storage does not cover
    expect(await world.remoteRead(form, { ...everything, startMs: 3.5 * hour })).toBeNull()
  })

  it('fills an outage from the partner', async () => {
    const world = worldWithStorage()
    await world.upload('eu a', outside(all, hour, 2 * hour), 0, 4 * hour)
    await world.upload('eu b', all, 0, 4 * hour)
    const counter = { ...everything, matchers: [equals('__name__', 'counter')] }
    expect(found(await world.remoteRead(form, counter))).toEqual(expected(all.slice(0, 1)))
  })

  it('reports a block that cannot be read, unless it is of another server', async () => {
    const world = worldWithStorage()
    const own = await world.upload('eu a', all, 0, 2 * hour)
    await world.upload('eu a', all, 2 * hour, 4 * hour)
    const other = await world.upload('us a', all, 0, 6 * hour)
    for (const ulid of [own, other]) world.disk.remove(`/bucket/${ulid}/chunks/000001`)

    expect((await world.remoteRead(form, everything)).lacks).toEqual([expect.stringContaining('are missing')])
    expect((await world.remoteRead(form, { ...everything, startMs: 2 * hour })).lacks).toEqual([])
  })

  it('keeps to its limits', async () => {
    const world = worldWithStorage()
    await world.upload('eu a', all, 0, 4 * hour)
    const limits = { samplesMax: 3 * times.length - 1, bytesMax: 500 }
    await expect(world.remoteRead(form, { ...everything, ...limits })).rejects.toMatchObject({ code: 'TOO_LARGE' })
    await expect(world.remoteRead(form, everything, 10_000)).rejects.toMatchObject({ code: 'QUERY_LIMIT' })
  })
})

describe('where only downsampled points are left', () => {
  async function read(resolutionMs, hints, name = 'counter') {
    const world = worldWithStorage()
    await world.upload('eu a', all, 0, 4 * hour, resolutionMs)
    return world.remoteRead('samples', { ...everything, matchers: [equals('__name__', name)], hints })
  }

  // The second window has the values 300, 360, 420, 480 and 540
  it.each([
    [undefined, 420],
    [{ func: 'sum', rangeMs: 0 }, 420],
    [{ func: 'avg_over_time', rangeMs: 10 * minute }, 420],
    [{ func: 'min_over_time', rangeMs: hour }, 300],
    [{ func: 'max_over_time', rangeMs: hour }, 540],
    [{ func: 'rate', rangeMs: hour }, 540],
  ])('the hints %j get %d', async (hints, value) => {
    const samples = samplesOf((await read(5 * minute, hints)).series[0])
    expect(samples.find(([time]) => time > 5 * minute)[1]).toBe(value)
    expect(samples.slice(-100)).toEqual(all[0].samples.slice(-100))
  })

  it.each([
    [5 * minute, { func: 'rate', rangeMs: 5 * minute }],
    [5 * minute, { func: 'count_over_time', rangeMs: hour }],
    [5 * minute, { func: 'changes', rangeMs: hour }],
    [hour, { func: '', rangeMs: 0 }],
  ])('points of %d ms are refused for %j', async (resolutionMs, hints) => {
    await expect(read(resolutionMs, hints)).rejects.toThrow('exist only as downsampled points')
    expect((await read(resolutionMs, hints, 'newer')).series).toEqual([])
  })
})
