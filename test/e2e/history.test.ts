// A real server with a bucket in a directory: older samples and newer ones are one series, and a bucket that is away is a warning.
import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import type { HistoryOverview } from '../../protocols/http/history-responses.ts'
import { DirectoryBucket } from '../../src/history/buckets/directory.ts'
import { nodeDisk } from '../../src/ports/node/disk.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'
import { HistoryWorld, hour } from '../support/buckets/history.ts'
import { until } from '../support/processes.ts'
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
  await world.put([up(oldMs)], { cluster: 'eu' }, { minTime: oldMs, maxTime: oldMs + 2 * hour })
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
  const overview = (await (await fetch(`${server.url}/api/promhive/history`)).json()) as { data: HistoryOverview }
  expect(overview.data).toMatchObject({ problems: [], groups: [{ isOwn: true, labels: { cluster: 'eu' }, startMs: oldMs, blocks: 1 }] })
  await server.stop()
  // a bucket that is away holds up neither the start nor what is here
  renameSync(directory, `${directory}-away`)
  const again = await home.start(bucketFlag, '--query.external-labels')
  const query = new URLSearchParams({ query: 'sum(up)', start: String(oldMs / 1000), end: String(Date.now() / 1000), step: '10' })
  const answer = (await (await fetch(`${again.url}/api/v1/query_range?${query}`)).json()) as {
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
  expect(await again.query('up{cluster="us"}')).toEqual([])
  expect(await again.api('series', { 'match[]': 'up{cluster="eu"}' })).toEqual([here])
  expect(await again.api('label/cluster/values')).toEqual(['eu'])
  expect(await again.api('labels', { 'match[]': 'up' })).toEqual(['__name__', 'cluster', 'instance', 'job'])
  await again.stop()
})
