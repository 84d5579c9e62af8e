// What each route and command that reads samples does while a shard cannot be read, and while it still has a replica.
import { expect, it } from 'vitest'
import { encodeReadRequest, readRequestHeaders } from '../../protocols/remote/read-client.ts'
import { realHive, waitMs, write } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { Process, until } from '../support/processes.ts'
import { node, program, type Server } from '../support/server.ts'

const seriesCount = 50
const nowSeconds = Math.floor(Date.now() / 1000)
const range = `start=${nowSeconds - 60}&end=${nowSeconds}`
const jsonPaths = [
  'api/v1/query?query=count(depth)',
  `api/v1/query_range?query=depth&${range}&step=10`,
  'api/v1/query_exemplars?query=depth',
  'api/v1/series?match[]=depth',
  'api/v1/labels?',
  'api/v1/label/i/values?',
  'api/v1/search/metric_names?',
  `api/promhive/changes?${range}`,
]
const plainPaths = ['federate?match[]=depth', 'api/v1/read?']

async function request({ url }: Server, path: string, more = '') {
  const query = { startMs: 0, endMs: Date.now(), matchers: [{ kind: '=', name: '__name__', value: 'depth' }] }
  const isRead = path.startsWith('api/v1/read')
  const init = isRead ? { method: 'POST', headers: readRequestHeaders, body: encodeReadRequest([query]) } : {}
  const response = await fetch(`${url}/${path}${more}`, init)
  return { path, status: response.status, text: await response.text() }
}

async function run(...words: string[]) {
  const child = new Process(node, [program, ...words])
  return { code: await child.exited, log: child.log }
}

/** A hive of two, whose node b dies together with NATS, from which a could otherwise rebuild its shards. */
async function survivorOf(replicas: number) {
  const hive = await realHive(['--cluster.shards=2', `--cluster.replicas=${replicas}`, '--enable-feature=search-api'])
  const survivor = await hive.start('a')
  await hive.start('b')
  const hasTwoHolders = async () => {
    const { settled, nodes } = await hive.status()
    return settled && nodes.length === 2 && nodes.every(({ shards, copying }) => shards > 0 && copying === 0)
  }
  await until('both nodes have replicas', hasTwoHolders, waitMs, 250)
  const series = Array.from({ length: seriesCount }, (_, i) => ({
    labels: Object.entries({ __name__: 'depth', i: `${i}` }),
    samples: [[1, Date.now()]],
  }))
  expect(await write(survivor, series)).toBe(204)
  expect(await survivor.value('count(depth)')).toBe(seriesCount)
  await Promise.all([hive.servers.b.stop('SIGKILL'), hive.nats.close()])
  return { hive, survivor }
}

it.skipIf(natsMissing)('reads fail without a shard, unless asked not to', { timeout: 2 * waitMs }, async () => {
  const { hive, survivor } = await survivorOf(1)
  for (const path of [...jsonPaths, ...plainPaths]) {
    expect(await request(survivor, path)).toEqual({
      path,
      status: path.startsWith('federate') ? 503 : 500,
      text: expect.stringMatching(/the series of 1 of 2 shards are missing.*set partial_response=true/),
    })
    const text = expect.stringContaining(jsonPaths.includes(path) ? 'partial response' : 'depth')
    expect(await request(survivor, path, '&partial_response=true')).toEqual({ path, status: 200, text })
  }

  const query = ['tool', 'query', 'instant', survivor.url, 'count(depth)']
  expect(await run(...query)).toEqual({ code: 1, log: expect.stringContaining('1 of 2 shards are missing') })
  expect(await run(...query, '--partial-response')).toEqual({ code: 0, log: expect.stringContaining('query warning') })
  expect(await run('status', `--url=${survivor.url}`)).toEqual({
    code: 0,
    log: expect.stringContaining('Warning: partial response'),
  })

  await survivor.stop('SIGKILL')
  const lenient = (hive.servers.a = await hive.homes.a.start('--query.partial-response'))
  const statuses = (paths: string[], more = '') =>
    Promise.all(paths.map(async (path) => (await request(lenient, path, more)).status))
  await expect.poll(() => statuses(jsonPaths), { timeout: waitMs }).toEqual(jsonPaths.map(() => 200))
  expect(await statuses(jsonPaths, '&partial_response=false')).toEqual(jsonPaths.map(() => 500))
  expect(await statuses(plainPaths)).toEqual([503, 500])
})

it.skipIf(natsMissing)('no read fails while each shard has a replica', { timeout: 2 * waitMs }, async () => {
  const { survivor } = await survivorOf(2)
  let strict
  do {
    for (const path of [...jsonPaths, ...plainPaths])
      expect(await request(survivor, path)).toMatchObject({ status: 200 })
    expect(await survivor.value('count(depth)')).toBe(seriesCount)
    strict = await request(survivor, jsonPaths[0], '&partial_response=false')
  } while (strict.status === 200)

  // The survivor cannot tell whether the other node is dead or still takes samples
  expect(strict.text).toContain('this part of the hive is cut off')
  for (const path of plainPaths) expect(await request(survivor, path)).toMatchObject({ status: 200 })
  expect(await request(survivor, jsonPaths[0])).toMatchObject({
    status: 200,
    text: expect.stringContaining('this part of the hive is cut off'),
  })
})
