// Thanos reads the blocks that Promhive uploads, merges and downsamples, and gives the same answers.
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { silentLogger } from '../../src/core/base/logger.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { uploadOf, type Bucket } from '../../src/storage/bucket/clients/bucket.ts'
import { CatalogReader } from '../../src/storage/bucket/catalog.ts'
import { DirectoryBucket } from '../../src/storage/bucket/clients/directory.ts'
import { History } from '../../src/storage/bucket/history.ts'
import { labelsFromObject, printLabels } from '../../src/core/model/labels.ts'
import { SampleColumns } from '../../src/core/model/samples.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { ulidFrom, ulidTimeMs } from '../../src/storage/tsdb/block/ulid.ts'
import { encodeChunks } from '../../src/storage/tsdb/chunks/encode.ts'
import { HistoryWorld, hour } from '../support/buckets/history.ts'
import { freePort, temporaryDirectory } from '../support/processes.ts'
import { node, program, ServerHome, type Server } from '../support/server.ts'
import { histogramOf } from '../support/buckets/queries.ts'
import { newStore, Scraped } from '../support/buckets/scraped.ts'
import { reloadLabels } from '../support/buckets/servers.ts'
import { minioMissing, startMinio } from '../support/buckets/minio.ts'
import { bucketOf, s3Yaml, testPorts } from '../support/buckets/objstore.ts'
import { nodeHttp } from '../../src/core/ports/node/http/http.ts'
import { runThanos, startThanos, thanosMissing, type Thanos } from '../support/buckets/thanos.ts'
import { writeBlock, type Sample } from '../support/tsdb/blocks.ts'
import { putDeletion } from '../../src/storage/bucket/deletions.ts'
import { equals } from '../../src/core/model/matcher.ts'

const day = 24 * hour
/** Two whole ranges of two weeks, and some days that are merged less far. */
const days = 32
const startMs = Math.floor((Date.now() - 50 * day) / (14 * day)) * 14 * day

/** Uploads a block for each day. */
async function fill(bucket: Bucket): Promise<void> {
  const world = new HistoryWorld(undefined, bucket)
  const rng = seededRng(5)
  const counters = [0, 0, 0]
  let observed = 0
  for (let at = 0; at < days; at++) {
    const minTime = startMs + at * day
    const maxTime = startMs + (at + 1) * day
    const times = Array.from({ length: 720 }, (_, i) => minTime + i * 120_000 + 7_000)
    const rows = counters.map((_, host) => ({
      labels: { __name__: 'requests_total', instance: `host-${host}` },
      samples: times.map((time): Sample => [
        time,
        (counters[host] = rng.chance(0.001) ? 1 : counters[host]! + rng.below(9)),
      ]),
    }))
    const gauge = {
      labels: { __name__: 'temperature' },
      samples: times.map((time): Sample => [time, rng.below(400) / 4]),
    }
    const latency = new SampleColumns()
    for (const time of times) latency.push(time, 0, histogramOf((observed += rng.below(5))))
    const histogram = { labels: { __name__: 'latency' }, samples: [], chunks: encodeChunks(latency) }
    await world.put([...rows, gauge, histogram], { cluster: 'eu' }, { minTime, maxTime, ulid: ulidFrom(maxTime, 'eu') })
  }
}

/** Merges and downsamples all blocks as far as they can be. */
async function compact(bucket: Bucket): Promise<void> {
  const identity = { externalLabels: ['cluster', 'eu'], replicaLabels: [] }
  const options = {
    directory: '/history',
    cacheBytes: 1e9,
    listEveryMs: 1e9,
    identity,
    maintenance: { compacts: 'on' as const },
  }
  const history = new History(options, {
    bucket,
    disk: simulatedDisk(seededRng(9)),
    clock: nodeClock(),
    logger: silentLogger,
  })
  await history.list()
  while (await history.compact());
  await history.close()
}

/** Blocks that queries read: `resolution from-to` in days. */
async function blocksIn(bucket: Bucket): Promise<string[]> {
  const { blocks, problems } = await new CatalogReader(bucket, nodeClock()).read()
  expect(problems).toEqual([])
  const dayOf = (time: number): number => (time - startMs) / day
  return blocks
    .map(({ resolutionMs, minTime, maxTime }) => `${resolutionMs / 60_000}m ${dayOf(minTime)}-${dayOf(maxTime)}`)
    .sort()
}

describe.skipIf(thanosMissing !== '')(`thanos${thanosMissing === '' ? '' : ` (${thanosMissing})`}`, () => {
  const { path, remove } = temporaryDirectory()
  const home = new ServerHome({ config: 'global: { external_labels: { cluster: us } }' })
  /** A bucket in a directory, and the file that names it. */
  const newBucket = (name: string) => {
    const directory = join(path, name)
    const config = join(path, `${name}.yml`)
    nodeDisk().makeDirectory(directory)
    nodeDisk().write(config, new TextEncoder().encode(`type: FILESYSTEM\nconfig: { directory: ${directory} }\n`))
    return { bucket: new DirectoryBucket(nodeDisk(), directory), config }
  }
  const ours = newBucket('ours')
  let thanos: Thanos
  let server: Server
  beforeAll(async () => {
    await fill(ours.bucket)
    await compact(ours.bucket)
    ;[thanos, server] = await Promise.all([
      startThanos(ours.config, join(path, 'store')),
      home.start(`--objstore.config-file=${ours.config}`),
    ])
  }, 120_000)
  afterAll(async () => {
    await Promise.all([thanos?.close(), server?.stop()])
    home.remove()
    remove()
  })

  it('finds nothing wrong with a block', async () => {
    const log = await runThanos('tools', 'bucket', 'verify', `--objstore.config-file=${ours.config}`)
    expect(log).toContain('verify task completed')
    expect(log.split('\n').filter((line) => /level=(warn|error)/.test(line))).toEqual([])
  })

  it.each([
    ['alone', false],
    ['while Promhive does the same', true],
  ])(
    'merges and downsamples what was uploaded, to the same blocks: %s',
    async (name, both) => {
      const { bucket, config: file } = newBucket(name.split(' ')[0]!)
      await fill(bucket)
      const flags = [
        `--objstore.config-file=${file}`,
        `--data-dir=${join(path, `compact ${name}`)}`,
        `--http-address=127.0.0.1:${await freePort()}`,
      ]
      // Thanos fails if a file that it has listed is renamed before it is read. A supervisor would start it again
      const runTheirs = () => runThanos('compact', ...flags)
      await Promise.all([both ? runTheirs().catch(runTheirs) : runTheirs(), ...(both ? [compact(bucket)] : [])])
      expect(await blocksIn(bucket)).toEqual(await blocksIn(ours.bucket))
    },
    120_000,
  )

  it('and Promhive act on the marks of each other', async () => {
    const { bucket, config } = newBucket('marks')
    await fill(bucket)
    const flag = `--objstore.config-file=${config}`
    const ownTool = (...args: string[]) =>
      execFileSync(node, [program, 'tool', 'bucket', ...args, flag], { encoding: 'utf8' })
    const names = ownTool('ls').trim().split('\n')
    const mark = (day: number, marker: string) => [
      'mark',
      `--id=${names[day]}`,
      `--marker=${marker}-mark.json`,
      '--details=a test',
    ]
    ownTool(...mark(31, 'deletion'))
    await runThanos('tools', 'bucket', 'cleanup', flag)
    expect(ownTool('ls')).toContain(names[31])
    await runThanos('tools', 'bucket', 'cleanup', flag, '--delete-delay=0s')
    expect(ownTool('ls')).not.toContain(names[31])
    await runThanos('tools', 'bucket', ...mark(30, 'deletion'), flag)
    expect(ownTool('cleanup')).toContain(`${names[30]}: marked for deletion, stays until`)
    expect(ownTool('cleanup', '--delete-delay=0s')).toContain(`${names[30]}: marked for deletion, removed`)

    const compactFlags = [
      flag,
      `--data-dir=${join(path, 'compact marks')}`,
      `--http-address=127.0.0.1:${await freePort()}`,
    ]
    ownTool(...mark(0, 'no-compact'))
    await runThanos('compact', ...compactFlags, '--downsampling.disable', '--delete-delay=0s')
    expect(await blocksIn(bucket)).toEqual(expect.arrayContaining(['0m 0-1', '0m 1-14', '0m 14-28']))
    ownTool('mark', `--id=${ownTool('ls').split('\n')[1]}`, '--marker=no-downsample-mark.json', '--details=a test')
    await runThanos('compact', ...compactFlags)
    expect((await blocksIn(bucket)).filter((block) => block.startsWith('5m'))).toEqual(['5m 14-28'])
  }, 240_000)

  it('is not halted by late samples, and reads uploaded, patched and purged blocks', async () => {
    const { bucket, config } = newBucket('changed')
    await fill(bucket)
    const flag = `--objstore.config-file=${config}`
    const ownTool = (...args: string[]) =>
      execFileSync(node, [program, 'tool', 'bucket', ...args, flag], { encoding: 'utf8' })
    const compactFlags = [
      flag,
      `--data-dir=${join(path, 'compact changed')}`,
      `--http-address=127.0.0.1:${await freePort()}`,
    ]
    const old = join(path, 'old')
    nodeDisk().makeDirectory(old)
    writeBlock(nodeDisk(), old, [{ labels: { __name__: 'late' }, samples: [[startMs + 2.5 * day, 1]] }])
    expect(ownTool('upload', old, '--label=cluster=eu')).toContain('1 of 1 blocks uploaded')
    const range = { startMs: startMs + 3 * day, endMs: startMs + 3.5 * day - 1 }
    await putDeletion(bucket, {
      id: 'one',
      owner: ['cluster', 'eu'],
      ofAllServers: false,
      matchers: [equals('instance', 'host-1')],
      ...range,
    })
    await runThanos('compact', ...compactFlags, '--consistency-delay=0s')
    await compact(bucket)
    expect(ownTool('purge')).toMatch(/[1-9] blocks purged/)
    ownTool('cleanup', '--delete-delay=0s')
    await runThanos('compact', ...compactFlags, '--consistency-delay=0s')
    ownTool('verify', '--chunks')
    const reader = await startThanos(config, join(path, 'store changed'))
    onTestFinished(() => reader.close())
    for (const resolution of ['0s', '5m', '1h']) {
      const days = async (query) =>
        Object.values(await ask(reader.url, query, day, { max_source_resolution: resolution }))[0].filter(
          (_, i) => i % 2 === 1,
        )
      expect(await days('max_over_time(late[1d])')).toEqual([1])
      const steps = (host) => days(`max_over_time(requests_total{instance="${host}"}[10h] offset 13h)`)
      expect(await steps('host-1')).toHaveLength((await steps('host-0')).length - 1)
    }
  }, 240_000)

  it.skipIf(minioMissing)(
    'counts each sample in MinIO once after a damaged block and new external labels',
    async () => {
      const store = newStore()
      const scraped = await Scraped.server(store, {}, startMs)
      await scraped.scrape(4)
      const written = scraped.store.bucket
      await written.remove(`${(await scraped.catalog()).blocks[0].ulid}/chunks/000001`)
      await scraped.scrape(1)
      await reloadLabels(scraped.system, { cluster: 'eu', env: 'prod' })
      await scraped.scrape(8)
      await scraped.append(startMs + 3.1 * hour)
      await scraped.scrape(2)
      // The following blocks are left to Thanos
      store.settings = { ...store.settings, flags: { ...store.settings.flags, 'history.compact': 'off' } }
      await scraped.system.crash()
      await scraped.scrape(12)
      const minio = await startMinio()
      onTestFinished(() => minio.close())
      const config = join(path, 'minio.yml')
      const yaml = s3Yaml(minio.endpoint, minio.key, minio.secret, 'renamed')
      writeFileSync(config, yaml)
      const bucket = bucketOf(
        yaml,
        testPorts(nodeClock(), nodeDisk(), nodeHttp({ environment: {}, userAgent: 'test' })),
      )
      for await (const page of written.list(''))
        for (const { key } of page) await bucket.put(key, uploadOf(await written.get(key)))
      const flags = [
        `--data-dir=${join(path, 'compact renamed')}`,
        `--http-address=127.0.0.1:${await freePort()}`,
        '--consistency-delay=0s',
      ]
      await runThanos('compact', `--objstore.config-file=${config}`, ...flags)
      const { entries, claims } = await new CatalogReader(bucket, nodeClock()).read()
      await bucket.close()
      expect([claims.length, entries.some(({ block }) => ulidTimeMs(block.ulid) > Date.now() - hour)]).toEqual([
        2,
        true,
      ])
      const reader = await startThanos(config, join(path, 'store renamed'))
      onTestFinished(() => reader.close())
      const counts = await ask(reader.url, 'sum by (env) (count_over_time(a[1d] offset 10m))', day, {
        max_source_resolution: '0s',
      })
      const [before, after] = Object.values(counts).map((points) => points[1])
      expect(before + after).toBe(48 + 1)
    },
    240_000,
  )

  type Answer = Readonly<{ data: { result: { metric: Record<string, string>; values: [number, string][] }[] } }>
  const ask = async (url: string, query: string, stepMs: number, more = {}): Promise<Record<string, number[]>> => {
    const range = {
      query,
      start: String((startMs + day) / 1000),
      end: String((startMs + days * day - 1) / 1000),
      step: String(stepMs / 1000),
      ...more,
    }
    const answer = await fetch(`${url}/api/v1/query_range?${new URLSearchParams(range)}`)
    const { data } = (await answer.json()) as Answer
    return Object.fromEntries(
      data.result.map(({ metric, values }) => [
        printLabels(labelsFromObject(metric)),
        values.flatMap(([seconds, value]) => [seconds, Number(value)]),
      ]),
    )
  }
  // Thanos extrapolates downsampled counters to the ends of a range, and Promhive interpolates them. So these are
  // compared with Thanos' answer from raw samples. A point has the value of up to one scrape interval before its time.
  // And even in raw samples, Thanos adds up resets before it extrapolates, which changes the result right after a
  // reset.
  const increases = new Set([
    'sum by (cluster) (increase(requests_total[12h]))',
    'histogram_count(increase(latency[12h]))',
  ])
  const queries = [
    'temperature',
    'requests_total',
    'min_over_time(temperature[6h])',
    'max_over_time(temperature[6h])',
    'sum_over_time(temperature[6h])',
    ...increases,
  ]
  it.each([
    ['samples', 15 * 60_000, 0.003],
    ['points of 5 minutes', 0.5 * hour, 0.01],
    ['points of an hour', 6 * hour, 0.01],
  ])('gives the same answers from %s', async (_, stepMs, increaseTolerance) => {
    const different: unknown[] = []
    for (const query of queries) {
      const tolerance = increases.has(query) ? increaseTolerance : 1e-9
      const resolution = increases.has(query) ? { max_source_resolution: '0s' } : {}
      const theirs = await ask(thanos.url, query, stepMs, resolution)
      const mine = await ask(server.url, query, stepMs, { max_source_resolution: 'auto' })
      expect(Object.keys(mine).length, query).toBeGreaterThan(0)
      expect(Object.keys(mine).sort(), query).toEqual(Object.keys(theirs).sort())
      for (const [name, values] of Object.entries(theirs)) {
        const own = mine[name]!
        const off = values.findIndex((value, i) => !(Math.abs(own[i]! - value) <= tolerance * Math.abs(value)))
        if (off >= 0 || own.length !== values.length)
          different.push([query, name, off, own[off], values[off], own.length, values.length])
      }
    }
    expect(different).toEqual([])
  })
})
