// A real server with a bucket in a directory: older samples and newer ones are one series, and a bucket that is away is
// a warning.
import { renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import type { HistoryOverview } from '../../protocols/http/history-responses.ts'
import { DirectoryBucket } from '../../src/storage/bucket/clients/directory.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'
import { HistoryWorld, hour } from '../support/buckets/history.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { ServerHome } from '../support/server.ts'

const config = `global: { external_labels: { cluster: eu } }
scrape_configs: [{ job_name: self, scrape_interval: 1s, static_configs: [{ targets: ['127.0.0.1:1'] }] }]`
const home = new ServerHome({ config })
afterAll(() => home.remove())

it('answers from the bucket what is older than its own samples', async () => {
  const disk = nodeDisk()
  const directory = join(home.path, 'bucket')
  disk.makeDirectory(directory)
  const oldMs = Math.floor(Date.now() / hour) * hour - 24 * hour
  const up = (time: number): { labels: Record<string, string>; samples: [number, number][] } => ({
    labels: { __name__: 'up', instance: '127.0.0.1:1', job: 'self' },
    samples: [[time, 1]],
  })
  const world = new HistoryWorld(undefined, new DirectoryBucket(disk, directory))
  await world.put(
    [{ labels: { __name__: 'ended', old: 'yes' }, samples: [[oldMs, 1]] }, up(oldMs)],
    { cluster: 'eu' },
    { minTime: oldMs, maxTime: oldMs + 2 * hour },
  )
  home.write('bucket.yml', `type: FILESYSTEM\nconfig: { directory: ${directory} }\n`)
  // its own samples reach back three hours
  const localMs = Math.floor(Date.now() / hour) * hour - 3 * hour
  disk.makeDirectory(home.dataDirectory)
  writeBlock(disk, home.dataDirectory, [up(localMs)], { minTime: localMs, maxTime: localMs + hour })
  const bucketFlag = `--objstore.config-file=${join(home.path, 'bucket.yml')}`
  const server = await home.start(bucketFlag)
  await until('a scrape', async () => (await server.value('up')) === 0)
  expect(await server.value('up', oldMs + 1_000)).toBe(1)
  expect(await server.value('count_over_time(up[2d]) > bool 2')).toBe(1)
  const range = { start: String(oldMs / 1000), end: String(oldMs / 1000 + 1), match: '{job="self"}' }
  expect(await server.api('label/instance/values', range)).toEqual(['127.0.0.1:1'])
  expect(await server.api('label/old/values')).toEqual(['yes'])
  const overview = (await (await fetch(`${server.url}/api/promhive/history`)).json()) as { data: HistoryOverview }
  expect(overview.data).toMatchObject({
    problems: [],
    groups: [{ isOwn: true, labels: { cluster: 'eu' }, startMs: oldMs, blocks: 1 }],
  })
  await server.stop()
  // a bucket that is away holds up neither the start nor what is here
  renameSync(directory, `${directory}-away`)
  // Without a record, as after an upgrade, the local samples are still shown
  rmSync(join(home.dataDirectory, 'promhive/history/coverage.json'))
  const again = await home.start(bucketFlag, '--query.external-labels', '--enable-feature=search-api')
  onTestFinished(async () => void (await again.stop()))
  const search = async (isPartial) =>
    (await fetch(`${again.url}/api/v1/search/metric_names?start=0&partial_response=${isPartial}`)).status
  expect([await search(true), await search(false)]).toEqual([200, 500])
  const query = new URLSearchParams({
    query: 'sum(up)',
    start: String(oldMs / 1000),
    end: String(Date.now() / 1000),
    step: '10',
  })
  await expect(again.api('query_range', Object.fromEntries(query))).rejects.toThrow(
    /^500 unavailable: partial response: .*cannot list .*set partial_response=true$/,
  )
  const answer = (await (await fetch(`${again.url}/api/v1/query_range?${query}&partial_response=true`)).json()) as {
    warnings: string[]
    data: { result: { values: [number, string][] }[] }
  }
  expect(answer.warnings).toEqual([
    expect.stringMatching(/^partial response: samples from .* are missing: cannot list .*there is no directory/),
  ])
  // what is here is answered, from its first minute on
  const times = answer.data.result[0]!.values.map(([seconds]) => seconds * 1000)
  expect(times[0]).toBeGreaterThanOrEqual(localMs)
  expect(times[0]).toBeLessThanOrEqual(localMs + 70_000)
  // as in Thanos, clients may ask for this server by its external labels
  const here = { __name__: 'up', cluster: 'eu', instance: '127.0.0.1:1', job: 'self' }
  expect((await again.query('up{cluster="eu"}')).map(({ metric }) => metric)).toEqual([here])
  const labelsOf = async (query) =>
    (await again.api('query', { query, time: String(Date.now() / 1000 + 60) })).result.map(({ metric }) => metric)
  expect(await labelsOf('up{cluster="eu"}[5m]')).toEqual([here])
  expect(await labelsOf('sum(up)[1m:1m]')).toEqual([{}])
  expect(await again.query('up{cluster="us"}')).toEqual([])
  // These reach back to the time of the bucket
  const partial = (path, parameters = {}) => again.api(path, { ...parameters, partial_response: 'true' })
  const age = await partial('query', { query: 'time() - timestamp(up)', time: String(localMs / 1000 + 90) })
  expect(age.result.map(({ value }) => value[1])).toEqual(['90'])
  expect(await partial('series', { 'match[]': 'up{cluster="eu"}' })).toEqual([here])
  expect(await partial('label/cluster/values')).toEqual(['eu'])
  expect(await partial('labels', { 'match[]': 'up' })).toEqual(['__name__', 'cluster', 'instance', 'job'])
})

it("fills its own gap from its partner's blocks, takes Thanos' parameters, and reports a damaged block", async () => {
  const pair = new ServerHome({ config: 'global: { external_labels: { cluster: eu, replica: a } }' })
  onTestFinished(() => pair.remove())
  const disk = nodeDisk()
  const directory = join(pair.path, 'bucket')
  for (const path of [directory, pair.dataDirectory]) disk.makeDirectory(path)
  const world = new HistoryWorld(undefined, new DirectoryBucket(disk, directory))
  const startMs = Math.floor(Date.now() / hour) * hour - 12 * hour
  // Counters that grow by 10 per second
  const rows = (from: number, to: number, offsetMs: number, shift: number) =>
    ['1', '2', '3'].map((instance) => {
      const times = Array.from({ length: (to - from) * 60 }, (_, i) => from * hour + i * 60_000 + offsetMs)
      return {
        labels: { __name__: 'x_total', instance },
        samples: times.map((time) => [startMs + time, shift + time / 100]),
      }
    })
  const hours = (from: number, to: number) => ({ minTime: startMs + from * hour, maxTime: startMs + to * hour })
  await world.put(rows(0, 2, 7_000, 1e6), { cluster: 'eu', replica: 'a' }, hours(0, 2))
  await world.put(rows(0, 10, 31_000, 0), { cluster: 'eu', replica: 'b' }, hours(0, 10))
  const damaged = await world.put(rows(10, 11, 0, 0), { cluster: 'us', replica: 'a' }, hours(10, 11))
  disk.remove(`${directory}/${damaged.ulid}/chunks/000001`)
  for (const [from, to] of [
    [2, 4],
    [7, 9],
  ])
    writeBlock(disk, pair.dataDirectory, rows(from, to, 7_000, 1e6), hours(from, to))
  const bucketFlag = `--objstore.config={type: FILESYSTEM, config: {directory: '${directory}'}}`
  const server = await pair.start(
    bucketFlag,
    '--query.replica-label=replica',
    '--query.external-labels',
    '--history.compact=off',
  )
  onTestFinished(async () => void (await server.stop()))
  const seconds = (hours: number): string => String((startMs + hours * hour) / 1000)
  const range = { start: seconds(1), end: seconds(9.5), step: '60' }
  const { result } = await server.api('query_range', { query: 'round(rate(x_total[5m]), 0.001)', ...range })
  expect(
    result.map(({ metric, values }) => [metric, values.length, [...new Set(values.map(([, value]) => value))]]),
  ).toEqual(['1', '2', '3'].map((instance) => [{ cluster: 'eu', instance }, 511, ['10']]))
  const shown = async (more: Record<string, string>) => {
    const found = await server.api('query', {
      query: 'count by (cluster, replica) (x_total)',
      time: seconds(3),
      ...more,
    })
    return found.result.map(({ metric, value }) => `${Object.values(metric).join(' ')}: ${value[1]}`).sort()
  }
  expect(await shown({ max_source_resolution: '0s' })).toEqual(['eu: 3'])
  expect(await shown({ dedup: 'false' })).toEqual(['eu a: 3', 'eu b: 3'])
  expect(await shown({ 'replicaLabels[]': 'cluster' })).toEqual(['a: 3', 'b: 3'])
  await expect(shown({ max_source_resolution: '-5' })).rejects.toThrow(
    '400 bad_data: invalid parameter "max_source_resolution"',
  )
  await expect(shown({ dedup: 'maybe' })).rejects.toThrow('400 bad_data: invalid parameter "dedup"')
  expect(await server.api('labels', { start: seconds(0), end: seconds(9) })).toEqual([
    '__name__',
    'cluster',
    'instance',
  ])
  expect(await server.api('label/replica/values', { start: seconds(0), end: seconds(9), dedup: 'false' })).toEqual([
    'a',
    'b',
  ])
  const strict = {
    query: 'count(x_total)',
    'match[]': 'x_total',
    time: seconds(10.5),
    start: seconds(10),
    partial_response: 'false',
  }
  for (const path of ['query', 'series', 'labels'])
    await expect(server.api(path, strict)).rejects.toThrow(/^500 unavailable.*chunks.000001 has 0 bytes/)
})

/** A server whose bucket has four windows from `startMs` on, each with one sample of `x`. */
async function withUploadedWindows(startMs: number) {
  const own = new ServerHome({
    listen: `127.0.0.1:${await freePort()}`,
    config: 'global: { external_labels: { cluster: eu } }\nstorage: { tsdb: { out_of_order_time_window: 1d } }',
  })
  onTestFinished(() => own.remove())
  const disk = nodeDisk()
  const directory = join(own.path, 'bucket')
  for (const path of [directory, own.dataDirectory]) disk.makeDirectory(path)
  const world = new HistoryWorld(undefined, new DirectoryBucket(disk, directory))
  const windows = [0, 2, 4, 6].map((hours) => {
    const minTime = startMs + hours * hour
    return {
      rows: [{ labels: { __name__: 'x' }, samples: [[minTime + hour, 1]] }],
      bounds: { minTime, maxTime: minTime + 2 * hour },
    }
  })
  for (const { rows, bounds } of windows) await world.put(rows, { cluster: 'eu' }, bounds)
  const start = async (...flags: string[]) => {
    const bucketFlag = `--objstore.config={type: FILESYSTEM, config: {directory: '${directory}'}}`
    const server = await own.start(bucketFlag, '--web.enable-remote-write-receiver', '--history.compact=off', ...flags)
    onTestFinished(async () => void (await server.stop()))
    return server
  }
  return { start, keep: (i: number) => writeBlock(disk, own.dataDirectory, windows[i].rows, windows[i].bounds) }
}

const twoDaysAgo = Math.floor(Date.now() / (2 * hour)) * 2 * hour - 48 * hour

it('reads a window from the bucket if the storage has only late samples of it', async () => {
  const server = await (await withUploadedWindows(twoDaysAgo)).start()
  const headers = { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
  for (const hours of [9, 6.5, 12.5]) {
    const body = compressed(encodeV1([{ labels: [['__name__', 'x']], samples: [[1, twoDaysAgo + hours * hour]] }]))
    expect((await fetch(`${server.url}/api/v1/write`, { method: 'POST', headers, body })).status).toBe(204)
  }
  await until('the late sample is in a block', async () => (await server.api('status/tsdb/blocks')).blocks.length === 2)
  expect(await server.value('count_over_time(x[1d])', twoDaysAgo + 13 * hour)).toBe(4 + 3)
})

it('reads the windows that were uploaded after the backup that it was restored from, and deletes in both', async () => {
  const { start, keep } = await withUploadedWindows(twoDaysAgo)
  keep(0)
  const server = await start('--web.enable-admin-api')
  expect(await server.value('count_over_time(x[1d])', twoDaysAgo + 12 * hour)).toBe(4)
  expect(await server.api('series', { 'match[]': 'x', start: String((twoDaysAgo + 4 * hour) / 1000) })).toEqual([
    { __name__: 'x' },
  ])
  const end = String((twoDaysAgo + 4 * hour) / 1000)
  expect(
    (await fetch(`${server.url}/api/v1/admin/tsdb/delete_series?match[]=x&end=${end}`, { method: 'POST' })).status,
  ).toBe(204)
  expect(await server.value('count_over_time(x[1d])', twoDaysAgo + 12 * hour)).toBe(2)
  expect(await server.api('series', { 'match[]': 'x', end })).toEqual([])
})

it.skipIf(natsMissing)('a hive that was restored from a backup reads the later windows from the bucket', async () => {
  const nats = await startNats()
  onTestFinished(() => nats.close())
  const { start, keep } = await withUploadedWindows(twoDaysAgo)
  keep(0)
  const server = await start(`--cluster.nats=${nats.url}`, '--cluster.shards=4')
  await until('the hive has settled', async () => (await server.api('cluster')).settled)
  expect(await server.value('count_over_time(x[1d])', twoDaysAgo + 12 * hour)).toBe(4)
})
