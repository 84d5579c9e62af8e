// A year of history from a cold start: requests to the bucket, and CPU time; and the memory that a large bucket takes.
// With BENCH=1 a year of 100 series at five-minute resolution, otherwise some weeks of ten.
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, it } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import type { Bucket } from '../../src/storage/bucket/clients/bucket.ts'
import { History } from '../../src/storage/bucket/history.ts'
import { labelsFromObject } from '../../src/core/model/labels.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { ulidFrom } from '../../src/storage/tsdb/block/ulid.ts'
import { HistoryWorld, hour, readSamples } from '../support/buckets/history.ts'

const isLarge = process.env['BENCH'] === '1'
const [blocks, series] = isLarge ? [26, 100] : [3, 10]
const blockMs = 14 * 24 * hour
const everyMs = 300_000

/** A bucket whose objects are made up when they are asked for. */
function bucketOf(count: number): Bucket {
  const names = Array.from({ length: count }, (_, i) => ulidFrom(i * 2 * hour, 'block'))
  const places = new Map(names.map((ulid, i) => [ulid, i]))
  const sizes = { index: 12_345_678, 'chunks/000001': 536_870_912, 'chunks/000002': 99_999_999, 'meta.json': 4_321 }
  const files = Object.entries(sizes).map(([path, bytes]) => ({
    rel_path: path,
    ...(path !== 'meta.json' && { size_bytes: bytes }),
  }))
  return {
    name: 'made up',
    async *list() {
      for (const ulid of names)
        yield Object.entries(sizes).map(([path, sizeBytes]) => ({ key: `${ulid}/${path}`, sizeBytes }))
    },
    async get(key) {
      const at = places.get(key.slice(0, 26))!
      // each tenth block is merged from as many as two weeks have
      const sources =
        at % 10 === 0 ? Array.from({ length: 168 }, (_, i) => ulidFrom(at * 2 * hour + i, 'source')) : [names[at]!]
      const thanos = {
        labels: { cluster: 'eu', replica: `replica-${at % 20}` },
        downsample: { resolution: 0 },
        source: 'sidecar',
        files,
      }
      const minTime = at * 2 * hour
      const maxTime = (at + 1) * 2 * hour
      const stats = { numSamples: 1e9, numSeries: 1e6, numChunks: 1e7 }
      const meta = { ulid: names[at]!, minTime, maxTime, stats, compaction: { level: 1, sources }, version: 1, thanos }
      return new TextEncoder().encode(JSON.stringify(meta))
    },
    put: () => Promise.reject(new Error('read only')),
    remove: () => Promise.reject(new Error('read only')),
    close: async () => {},
  }
}

it('a bucket of many blocks takes little memory', async () => {
  const count = isLarge ? 10_000 : 2_000
  setFlagsFromString('--expose-gc')
  const collectGarbage = runInNewContext('gc') as () => void
  const bucket = bucketOf(count)
  const identity = { externalLabels: labelsFromObject({ cluster: 'eu' }), replicaLabels: ['replica'] }
  const options = { directory: '/history', cacheBytes: 1e10, listEveryMs: 1e9, identity }
  const { disk } = new HistoryWorld()
  collectGarbage()
  const before = process.memoryUsage()
  const history = new History(options, { bucket, disk, clock: nodeClock(), logger: silentLogger })
  await history.list()
  expect(history.status().blocks).toBe(count)
  disk.remove('/history/blocks.jsonl') // the simulated disk is memory, too
  collectGarbage()
  const after = process.memoryUsage()
  const bytes = after.heapUsed + after.arrayBuffers - before.heapUsed - before.arrayBuffers
  expect(bytes / count).toBeLessThan((100 << 20) / 10_000)
  if (isLarge) console.log(`${Math.round(bytes / 2 ** 20)} MiB for ${count} blocks`)
  await history.close()
})

it('a cold year takes few requests', async () => {
  const world = new HistoryWorld()
  for (let block = 0; block < blocks; block++) {
    const minTime = block * blockMs
    const rows = Array.from({ length: series }, (_, i) => ({
      labels: { __name__: 'requests_total', instance: `host-${i}` },
      samples: Array.from({ length: blockMs / everyMs }, (_, k): [number, number] => [
        minTime + k * everyMs,
        block * 4_032 + k * (1 + (i % 5)),
      ]),
    }))
    await world.put(rows, { cluster: 'eu' }, { minTime, maxTime: minTime + blockMs })
  }
  const identity = { externalLabels: labelsFromObject({ cluster: 'eu' }), replicaLabels: [] }
  const options = { directory: '/history', cacheBytes: 1e10, listEveryMs: 1e9, identity }
  const history = new History(options, {
    bucket: world.bucket,
    disk: world.disk,
    clock: nodeClock(),
    logger: silentLogger,
  })
  const endMs = blocks * blockMs
  const before = process.cpuUsage()
  const startMs = performance.now()
  const selector = { matchers: [{ name: '__name__', kind: '=', value: 'requests_total' }], endMs }
  const answer = await history.read({ ownUntilMs: endMs }, new Cancel(), (reading) => readSamples(reading, selector))
  const tookMs = performance.now() - startMs
  const { user, system } = process.cpuUsage(before)
  const { requests } = history.status().traffic
  expect(answer.missing).toEqual([])
  expect(Object.values(answer.series).map(({ length }) => length)).toEqual(new Array(series).fill(endMs / everyMs))
  expect(requests.list + requests.get).toBeLessThanOrEqual(1 + blocks * 4)
  if (isLarge)
    console.log(
      `${requests.list + requests.get} requests, ${tookMs.toFixed()} ms, ${Math.round((user + system) / 1000)} ms CPU`,
    )
  expect(tookMs).toBeLessThan(isLarge ? 2_000 : 10_000)
  await history.close()
})
