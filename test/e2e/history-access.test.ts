// Deletions, remote read and restricted requests on a real server that shows its external labels, and shares its bucket
// with another one.
import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { protoFile } from '../../protocols/proto-file.ts'
import { decodeFrames } from '../../protocols/remote/read-chunks.ts'
import { decodeReadResponse } from '../../protocols/remote/read-client.ts'
import { DirectoryBucket } from '../../src/storage/bucket/clients/directory.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { ulidFrom } from '../../src/storage/tsdb/block/ulid.ts'
import { HistoryWorld, hour } from '../support/buckets/history.ts'
import { compressed } from '../support/remote-write.ts'
import { ServerHome } from '../support/server.ts'

const home = new ServerHome({ config: 'global: { external_labels: { team: a } }' })
const directory = join(home.path, 'bucket')
const oldMs = Math.floor(Date.now() / hour) * hour - 24 * hour
const samples = Array.from({ length: 240 }, (_, i) => [oldMs + i * 15_000, 1])
let server

beforeAll(async () => {
  nodeDisk().makeDirectory(directory)
  const world = new HistoryWorld(undefined, new DirectoryBucket(nodeDisk(), directory))
  for (const team of ['a', 'b']) {
    const rows = ['first', 'second', 'selected', 'shared'].map((name) => ({
      labels: { __name__: name, of: team },
      samples,
    }))
    await world.put(rows, { team }, { ulid: ulidFrom(oldMs, team), minTime: oldMs, maxTime: oldMs + hour })
  }
  const bucketFlag = `--objstore.config={type: FILESYSTEM, config: {directory: '${directory}'}}`
  server = await home.start(bucketFlag, '--query.external-labels', '--web.enable-admin-api')
}, 120_000)
afterAll(async () => {
  await server?.stop()
  home.remove()
})

async function teamsOf(query, parameters = {}) {
  const { result } = await server.api('query', { query, time: String((oldMs + hour / 2) / 1000), ...parameters })
  return result.map(({ metric }) => metric.of).sort()
}

async function remove(...selectors) {
  const body = new URLSearchParams(selectors.map((selector) => ['match[]', selector]))
  return (await fetch(`${server.url}/api/v1/admin/tsdb/delete_series`, { method: 'POST', body })).status
}

it.each([{ extra_label: 'team=a' }, { 'extra_filters[]': '{team!="b"}' }])(
  'replicaLabels[] does not widen %j',
  async (scope) => {
    const merged = { 'replicaLabels[]': 'team' }
    expect(await teamsOf('shared', merged)).toEqual(['a', 'b'])
    expect(await teamsOf('shared', { ...merged, ...scope })).toEqual(['a'])
    expect(await server.api('label/of/values', { ...merged, ...scope })).toEqual(['a'])
  },
)

const readRequest = protoFile(`
  message ReadRequest { repeated Query queries = 1; repeated int32 accepted = 2; }
  message Query { int64 start_ms = 1; int64 end_ms = 2; repeated Matcher matchers = 3; }
  message Matcher { string name = 2; string value = 3; }
`)('ReadRequest')

it.each([
  { form: 'samples', type: 0, decode: (bytes) => decodeReadResponse(bytes, 1 << 20) },
  { form: 'chunks', type: 1, decode: (bytes) => decodeFrames(bytes, 1, 1 << 20) },
])('remote read of $form has the own series of the bucket, except for a sidecar', async ({ type, decode }) => {
  const read = async (search, agent = 'Prometheus/3.1.0') => {
    const queries = [{ startMs: 0, endMs: Date.now(), matchers: [{ name: '__name__', value: 'shared' }] }]
    const body = compressed(readRequest.encode({ queries, accepted: [type] }))
    const headers = { 'user-agent': agent }
    const response = await fetch(`${server.url}/api/v1/read${search}`, { method: 'POST', headers, body })
    expect(response.status).toBe(200)
    return decode(await response.bytes())[0].map(({ labels }) => labels.join())
  }
  const own = ['__name__,shared,of,a,team,a']
  expect(await read('')).toEqual(own)
  expect(await read('?extra_label=team=a')).toEqual(own)
  expect(await read('?extra_label=team=b')).toEqual([])
  expect(await read('?extra_label=of=b')).toEqual([])
  expect(await read('', 'Thanos/0.39.2')).toEqual([])
})

it('a deletion selects by external labels as a query does', async () => {
  expect(await remove('selected{team!="a"}')).toBe(204)
  expect(await teamsOf('selected')).toEqual(['a', 'b'])
  expect(await remove('selected{team="a"}')).toBe(204)
  expect(await teamsOf('selected')).toEqual(['b'])
})

it('all selectors of a deletion are in force while the bucket is down', async () => {
  const both = '{__name__=~"first|second"}'
  // This also fills the cache
  expect(await teamsOf(both)).toEqual(['a', 'a', 'b', 'b'])
  renameSync(directory, `${directory}-away`)
  onTestFinished(() => renameSync(`${directory}-away`, directory))
  expect(await remove('first', 'second')).toBe(500)
  expect(await teamsOf(both)).toEqual(['b', 'b'])
})
