import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { Cancel } from '../../../src/core/base/cancel.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { releasePages } from '../../../src/core/base/memory/shared-pages.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'
import type { Matcher } from '../../../src/core/model/matcher.ts'
import { nodeClock } from '../../../src/core/ports/node/clock.ts'
import { nodeCompute } from '../../../src/core/ports/node/compute.ts'
import { nodeDisk } from '../../../src/core/ports/node/disk.ts'
import { nodeRandom } from '../../../src/core/ports/node/random.ts'
import type { QueryResponse } from '../../../src/web/api/prometheus/query-routes.ts'
import type { ListQuery, SeriesBackend } from '../../../src/web/api/prometheus/series-routes.ts'
import { seriesBackend } from '../../../src/server/prometheus/series-backend.ts'
import { openStorage, type Storage } from '../../../src/server/storage/storage.ts'
import { shardsQueryable } from '../../../src/storage/query/shards-queryable.ts'
import { withRemoteRead } from '../../../src/storage/query/remote-read/queryable.ts'

const path = mkdtempSync(join(tmpdir(), 'promhive-lists-'))
afterAll(() => rmSync(path, { recursive: true }))

function open(workers: number): Promise<Storage> {
  return openStorage(
    {
      dataDirectory: join(path, String(workers)),
      shards: 4,
      workers,
      samplesPerChunk: 120,
      chunkRangeMs: 7_200_000,
      exemplarsMax: 0,
      lockFile: false,
      walSegmentBytes: 128 << 20,
      blocks: {
        retentionMs: 0,
        retentionBytes: 0,
        retentionPercentage: 0,
        maxBlockMs: 7_200_000,
        mergeOverlapping: true,
      },
      outOfOrderTimeWindowMs: 0,
      blockSegmentBytesMax: 512 << 20,
      staleSeriesCompactionThreshold: 0,
    },
    { disk: nodeDisk(), clock: nodeClock(), random: nodeRandom(), compute: nodeCompute(), logger: silentLogger },
  )
}

const base = Math.ceil(1_700_000_000_000 / 7_200_000) * 7_200_000
const all: Matcher[][] = []
const everything = { matchers: all, startMs: -1e15, endMs: 1e15, limit: 0, name: '' }

function parsed({ data }: QueryResponse): unknown {
  const value: unknown = JSON.parse(Buffer.concat(data).toString())
  releasePages(data)
  return value
}

async function ask(backend: SeriesBackend, query: Partial<ListQuery>): Promise<unknown> {
  return parsed(await backend.listed({ ...everything, kind: 'labelNames', ...query }, new Cancel()))
}

async function append(storage: Storage, names: readonly string[], timeMs: number): Promise<void> {
  const handles = Uint32Array.from(names, (name) =>
    storage.appender.open(labelsFromObject({ __name__: name, quoted: '"\\\n', über: 'ü' })),
  )
  await storage.appender.append({
    length: names.length,
    handles,
    values: new Float64Array(names.length),
    times: null,
    timeMs,
  })
  for (const handle of handles) storage.appender.release(handle)
}

it.each([1, 2])('lists say what there is, at once after it was written, with %i workers', async (workers) => {
  const storage = await open(workers)
  const backend = seriesBackend(shardsQueryable(storage), nodeClock())
  const values = (query: Partial<ListQuery> = {}): Promise<unknown> =>
    ask(backend, { kind: 'labelValues', name: '__name__', ...query })
  expect(await ask(backend, {})).toEqual([])
  expect(await values()).toEqual([])
  await append(storage, ['b', 'a'], base)
  expect(await ask(backend, {})).toEqual(['__name__', 'quoted', 'über'])
  for (let i = 0; i < 3; i++) {
    expect(await values()).toEqual(['a', 'b'])
    await append(storage, ['a'], base + 1000 + i)
  }
  await append(storage, ['c'], base)
  expect(await values()).toEqual(['a', 'b', 'c'])
  expect(await values({ limit: 2 })).toEqual(['a', 'b'])
  const cut = await backend.listed({ ...everything, kind: 'labelValues', name: '__name__', limit: 2 }, new Cancel())
  expect(cut.truncated).toBe(true)
  expect(await ask(backend, { kind: 'labelValues', name: 'nothing' })).toEqual([])
  expect(await values({ endMs: base - 1 })).toEqual([])
  expect(await values({ startMs: base + 1_000_000 })).toEqual([])
  expect(await values({ startMs: base })).toEqual(['a', 'b', 'c'])
  const onlyB: Matcher[][] = [[{ name: '__name__', kind: '=', value: 'b' }]]
  expect(await values({ matchers: onlyB })).toEqual(['b'])
  const b = { __name__: 'b', quoted: '"\\\n', über: 'ü' }
  expect(await ask(backend, { kind: 'series', matchers: onlyB })).toEqual([b])
  const theirs = [b, { __name__: 'b', far: 'away' }].map((labels) => ({
    labels: labelsFromObject(labels),
    times: new Float64Array(0),
    values: new Float64Array(0),
    histograms: null,
  }))
  const both = seriesBackend(
    withRemoteRead(shardsQueryable(storage), { isOn: true, read: async () => ({ series: [theirs], warnings: ['w'] }) }),
    nodeClock(),
  )
  expect(await ask(both, { kind: 'series', matchers: onlyB })).toEqual([{ __name__: 'b', far: 'away' }, b])
  expect(await ask(both, { kind: 'labelValues', name: 'far' })).toEqual([])
  await storage.close()
})

it('label lists hold across blocks and ranges, and large lists go through shared pages that come back', async () => {
  const storage = await open(1)
  const backend = seriesBackend(shardsQueryable(storage), nodeClock())
  await append(storage, ['old'], base + 5_000)
  // one window and a half later the first one is a block
  for (let time = base + 7_200_000; time <= base + 4 * 7_200_000; time += 600_000)
    await append(storage, ['young'], time)
  const names = Array.from({ length: 3000 }, (_, i) => `metric_with_quite_a_long_name_${String(i).padStart(5, '0')}`)
  const values = (query: Partial<ListQuery>): Promise<unknown> =>
    ask(backend, { kind: 'labelValues', name: '__name__', ...query })
  const young = { startMs: base + 3.5 * 7_200_000 }
  for (let i = 0; i < 2; i++) {
    expect(await values({ endMs: base + 6_000, startMs: base })).toContain('old')
    expect(await values(young)).toContain('young')
  }
  await append(storage, names, base + 4 * 7_200_000 + 1)
  const metrics = { ...young, matchers: [[{ name: '__name__', kind: '=~' as const, value: 'metric.*' }]] }
  for (let i = 0; i < (process.env['LONG'] === '1' ? 40 : 12); i++) {
    expect(await values(metrics)).toEqual(names)
    const sets = (await ask(backend, { ...metrics, kind: 'series' })) as { __name__: string }[]
    expect(sets.map((labels) => labels.__name__).sort()).toEqual(names)
  }
  await storage.close()
})

it.each(['series', 'labelValues'])('merges a long list of %s in slices', async (kind) => {
  const values = Array.from({ length: 5_000 }, (_, i) => `v${(i * 7) % 3_000}`)
  const source = {
    direct: () => null,
    series: async () => values.map((value) => ['a', value]),
    labelTexts: async () => values,
  }
  let nowMs = 0
  let pauses = 0
  const backend = seriesBackend(source, { monotonicMs: () => (nowMs += 5), sleep: async () => void pauses++ })
  const wanted = [...new Set(values)].sort()
  expect(await ask(backend, { kind, name: 'a' })).toEqual(kind === 'series' ? wanted.map((a) => ({ a })) : wanted)
  expect(pauses).toBeGreaterThan(5)
})
