import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import type { Matcher } from '../../../../src/core/model/matcher.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { readCatalog, writeCatalog } from '../../../../src/storage/bucket/catalog-file.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { CatalogReader } from '../../../../src/storage/bucket/catalog.ts'
import { HistoryWorld, hour, readText } from '../../../support/buckets/history.ts'

const up: Matcher = { name: '__name__', kind: '=', value: 'up' }
const external = labelsFromObject({ cluster: 'eu' })
const sample = (time: number, value = time): [number, number] => [time, value]

it('shows own series as they were scraped, and those of others with their labels', async () => {
  const world = new HistoryWorld()
  await world.put([{ labels: { __name__: 'up', job: 'a' }, samples: [sample(1), sample(2)] }], { cluster: 'eu' })
  await world.put([{ labels: { __name__: 'up', job: 'a' }, samples: [sample(3)] }], { cluster: 'eu' }, { minTime: 3 })
  await world.put(
    [{ labels: { __name__: 'up', job: 'a', cluster: 'x' }, samples: [sample(2)] }],
    { cluster: 'us' },
    { minTime: 2 },
  )
  const reader = await world.reader({ externalLabels: external, replicaLabels: [] })
  const rows: [Parameters<typeof readText>[1], Parameters<typeof readText>[2], Record<string, string>][] = [
    [{ matchers: [up] }, {}, { 'up{job="a"}': '1:1 2:2 3:3', 'up{cluster="us", job="a"}': '2:2' }],
    [{ matchers: [up], startMs: 2, endMs: 2 }, {}, { 'up{job="a"}': '2:2', 'up{cluster="us", job="a"}': '2:2' }],
    [{ matchers: [up] }, { ownUntilMs: 2 }, { 'up{job="a"}': '1:1', 'up{cluster="us", job="a"}': '2:2' }],
    [{ matchers: [up, { name: 'cluster', kind: '=', value: 'us' }] }, {}, { 'up{cluster="us", job="a"}': '2:2' }],
    [{ matchers: [up, { name: 'cluster', kind: '!=', value: 'us' }] }, {}, { 'up{job="a"}': '1:1 2:2 3:3' }],
  ]
  for (const [selector, question, series] of rows)
    expect(await readText(reader, selector, question)).toEqual({ series, missing: [] })
})

it('reads many series of large blocks in a few requests, and nothing twice', async () => {
  const world = new HistoryWorld()
  const rng = seededRng(7)
  const rows = Array.from({ length: 600 }, (_, i) => ({
    labels: { __name__: `m${i % 6}`, instance: String(i).padStart(4, '0') },
    samples: Array.from({ length: 400 }, (_, k) => sample(k * 15_000, rng.next())),
  }))
  for (let day = 0; day < 3; day++) {
    const shifted = rows.map((row) => ({
      ...row,
      samples: row.samples.map(([time, value]) => sample(time + day * 2 * hour, value)),
    }))
    await world.put(shifted, { cluster: 'eu' }, { minTime: day * 2 * hour, maxTime: (day + 1) * 2 * hour })
  }
  let requests = 0
  const get = world.bucket.get.bind(world.bucket)
  const reader = await world.reader({ externalLabels: external, replicaLabels: [] })
  world.bucket.get = (...args) => (requests++, get(...args))
  const m3: Matcher = { name: '__name__', kind: '=', value: 'm3' }
  const { series } = await readText(reader, { matchers: [m3] })
  const expected = rows.filter(({ labels }) => labels.__name__ === 'm3')
  expect(Object.keys(series)).toHaveLength(expected.length)
  for (const { labels, samples } of expected)
    expect(series[`m3{instance="${labels.instance}"}`]).toBe(
      [0, 1, 2].flatMap((day) => samples.map(([time, value]) => `${time + day * 2 * hour}:${value}`)).join(' '),
    )
  expect(requests).toBeLessThanOrEqual(3 * 3)
  const before = requests
  expect((await readText(reader, { matchers: [m3] })).series).toEqual(series)
  expect(requests).toBe(before)
})

it('says which part is missing, and gives the rest', async () => {
  const world = new HistoryWorld()
  for (const minTime of [0, 100, 200])
    await world.put(
      [{ labels: { __name__: 'up' }, samples: [sample(minTime + 5)] }],
      { cluster: 'eu' },
      { minTime, maxTime: minTime + 100 },
    )
  const reader = await world.reader({ externalLabels: external, replicaLabels: [] })
  const get = world.bucket.get.bind(world.bucket)
  const broken = ulidFrom(1_700_000_000_000, JSON.stringify([1, { minTime: 100, maxTime: 200 }]))
  world.bucket.get = async (key, ...rest) => {
    if (key.startsWith(broken)) throw new PromhiveError('UNAVAILABLE', 'the bucket is away')
    return get(key, ...rest)
  }
  expect(await readText(reader, { matchers: [up] })).toEqual({
    series: { up: '5:5 205:205' },
    missing: ['100-199 the bucket is away'],
  })
  world.bucket.get = get
  expect(await readText(reader, { matchers: [up] })).toEqual({ series: { up: '5:5 105:105 205:205' }, missing: [] })
})

it('leaves out what is half uploaded, superseded or marked for deletion, and reads each description once', async () => {
  const world = new HistoryWorld()
  const put = (minTime: number, level: number, sources: readonly string[], cluster = 'eu'): Promise<{ ulid: string }> =>
    world.put([{ labels: { __name__: 'up' }, samples: [sample(minTime)] }], { cluster }, {
      minTime, maxTime: minTime + 10, compaction: { level, sources, deletable: false, parents: [], failed: false, hints: [] },
    }) // prettier-ignore
  const [a, b, c] = ['a', 'b', 'c'].map((name) => ulidFrom(1, name)) as [string, string, string]
  const small = await put(0, 1, [a])
  const large = await put(1, 2, [a, b])
  const other = await put(2, 1, [a], 'us')
  const marked = await put(3, 1, [c])
  const half = await put(4, 1, [ulidFrom(1, 'd')])
  await world.bucket.remove(`${half.ulid}/meta.json`)
  const mark = new TextEncoder().encode(JSON.stringify({ id: marked.ulid, version: 1, deletion_time: 3_600 }))
  await world.bucket.put(`${marked.ulid}/deletion-mark.json`, {
    sizeBytes: mark.length,
    read: (from, length) => mark.subarray(from, from + length),
  })
  let nowMs = 24 * hour
  const catalogs = new CatalogReader(world.bucket, { nowMs: () => nowMs })
  const first = await catalogs.read()
  expect(first.blocks.map(({ ulid }) => ulid)).toEqual([large, other, marked].map(({ ulid }) => ulid))
  expect(first.entries.map(({ block }) => block.ulid)).toContain(small.ulid)
  expect(first.partial).toEqual([half.ulid])
  nowMs = 25 * hour
  const get = world.bucket.get.bind(world.bucket)
  const read: string[] = []
  world.bucket.get = (key, ...rest) => (read.push(key), get(key, ...rest))
  expect((await catalogs.read()).blocks.map(({ ulid }) => ulid)).toEqual([large.ulid, other.ulid])
  expect(read).toEqual([])
})

it('descriptions are kept over restarts', () => {
  const disk = simulatedDisk(seededRng(1))
  const block = {
    ulid: ulidFrom(5, 'a'), minTime: 1, maxTime: 2, labels: ['cluster', 'eu'], resolutionMs: 0, level: 1, sources: Float64Array.of(1, 2 ** 50),
    series: 3, samples: 4, indexBytes: 5, segmentBytes: [6, 7],
  } // prettier-ignore
  writeCatalog(disk, '/blocks.jsonl', [{ block, metaBytes: 8 }])
  expect(readCatalog(disk, '/blocks.jsonl')).toEqual([{ block, metaBytes: 8 }])
  disk.write('/blocks.jsonl', new TextEncoder().encode('{"version":2}\n{}'))
  expect(readCatalog(disk, '/blocks.jsonl')).toEqual([])
  expect(readCatalog(disk, '/none')).toEqual([])
})
