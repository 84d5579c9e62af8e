// CPU time for merging and downsampling a bucket, and for `thanos compact` on the same blocks if it is installed
// (THANOS=… names it). With BENCH=1 30 days of 10,000 series at 60 s, otherwise of three series. BENCH_SERIES sets
// another number.
import { execFile } from 'node:child_process'
import { cpSync } from 'node:fs'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { silentLogger } from '../../src/core/base/logger.ts'
import { DirectoryBucket } from '../../src/storage/bucket/clients/directory.ts'
import { CatalogReader } from '../../src/storage/bucket/catalog.ts'
import { decodeParts, downsampledEncoding } from '../../src/storage/bucket/downsampling/downsampled.ts'
import { History } from '../../src/storage/bucket/history.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { PageCache } from '../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../src/storage/tsdb/block/reader.ts'
import { generateBucket, generatedStartMs, generatedValue } from '../support/buckets/generated.ts'
import { freePort, installed, temporaryDirectory } from '../support/processes.ts'

const isLarge = process.env['BENCH'] === '1'
const series = Number(process.env['BENCH_SERIES'] ?? (isLarge ? 10_000 : 3))
const thanos = process.env['THANOS'] ?? 'thanos'
const disk = nodeDisk()
const clock = nodeClock()

async function ownSeconds(bucket: string, directory: string): Promise<number> {
  // As the blocks of a retired server, all are downsampled. Its own newest ones a server would leave for later, unlike
  // Thanos
  const identity = { externalLabels: ['cluster', 'compactor'], replicaLabels: [] }
  const options = { directory, cacheBytes: 1e9, listEveryMs: 1e9, identity, maintenance: { compacts: 'on' as const } }
  const before = process.cpuUsage()
  const history = new History(options, { bucket: new DirectoryBucket(disk, bucket), disk, clock, logger: silentLogger })
  await history.list()
  while (await history.compact());
  await history.close()
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1e6
}

async function thanosSeconds(bucket: string, directory: string): Promise<number> {
  const config = `--objstore.config={type: FILESYSTEM, config: {directory: '${bucket}'}}`
  const command = [
    thanos,
    'compact',
    config,
    `--data-dir=${directory}`,
    `--http-address=127.0.0.1:${await freePort()}`,
    '--log.level=error',
  ]
  const { stderr } = await promisify(execFile)('bash', ['-c', 'TIMEFORMAT="%U %S"; time "$@"', '-', ...command])
  const [user, system] = stderr.trim().split(/\s/).slice(-2).map(Number)
  return user + system
}

/** Compares the hourly points of some series with the formula. Returns the number of days that have such points. */
async function checkedDays(bucket: string): Promise<number> {
  const { blocks } = await new CatalogReader(new DirectoryBucket(disk, bucket), clock).read()
  let hours = 0
  for (const { ulid } of blocks.filter(({ resolutionMs }) => resolutionMs === 3_600_000)) {
    const block = BlockReader.open(disk, new PageCache(1 << 20), `${bucket}/${ulid}`, downsampledEncoding)
    for (const i of [0, series - 1])
      for (const { bytes } of block.chunksOf(block.index.allPostings()[i], -Infinity, Infinity)) {
        const { count, sum, max } = decodeParts(bytes)
        for (let at = 0; at < count.length; at++) {
          const first = Math.floor((count.times[at] - generatedStartMs) / 3_600_000) * 60
          const values = Array.from({ length: 60 }, (_, k) => generatedValue(i, first + k))
          hours += count.values[at] / 60
          // a chunk may end within an hour, which then has two points
          if (count.values[at] === 60)
            expect([sum.values[at], max.values[at]]).toEqual([values.reduce((a, b) => a + b), Math.max(...values)])
        }
      }
    block.close()
  }
  return Math.round(hours) / 48
}

it('a month is merged and downsampled', { timeout: 3_600_000 }, async () => {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  await generateBucket(`${path}/own`, { days: 30, series, blockHours: 48 })
  const compares = isLarge && installed(thanos)
  if (compares) cpSync(`${path}/own`, `${path}/thanos`, { recursive: true })
  const own = await ownSeconds(`${path}/own`, `${path}/own-data`)
  expect(await checkedDays(`${path}/own`)).toBe(30)
  if (isLarge) console.log(`Promhive: ${own.toFixed(1)} s CPU, ${await checkedDays(`${path}/own`)} days at 1 h`)
  if (!compares) return
  const theirs = await thanosSeconds(`${path}/thanos`, `${path}/thanos-data`)
  console.log(
    `Thanos: ${theirs.toFixed(1)} s CPU, ${await checkedDays(`${path}/thanos`)} days at 1 h; ratio ${(own / theirs).toFixed(2)}`,
  )
})
