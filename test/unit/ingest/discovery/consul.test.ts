import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { Secret } from '../../../../src/core/base/secret.ts'
import { consulDiscovery } from '../../../../src/ingest/discovery/mechanisms/consul.ts'
import { defaultHttpClientOptions } from '../../../../src/core/model/http-options.ts'
import type { TargetGroup } from '../../../../src/core/model/target-group.ts'
import type { ServedResponse, ServedRequest } from '../../../../src/core/ports/simulated/http.ts'
import { discoveryBench, targetsOf } from '../../../support/discovery/discovery.ts'

const base = {
  kind: 'consul',
  server: 'consul:8500',
  pathPrefix: '',
  token: new Secret('t'),
  datacenter: '',
  namespace: '',
  partition: '',
  tagSeparator: ',',
  scheme: 'http',
  username: '',
  password: new Secret(''),
  allowStale: true,
  services: [],
  tags: [],
  nodeMeta: {},
  filter: '',
  healthFilter: '',
  refreshIntervalMs: 1_000,
  http: defaultHttpClientOptions,
}

const entry = (service: string, address: string, port: number, status = 'passing') => ({
  Node: { Node: `node-${address}`, Address: address, Meta: { 'os.name': 'linux' }, TaggedAddresses: { lan: address } },
  Service: { ID: `${service}-${port}`, Service: service, Port: port, Tags: ['a', 'b'], Meta: { v: '1' } },
  Checks: [{ CheckID: 'c', Status: status }],
})

/** A Consul with an index for all: a query with the present one waits until something changes. */
function consul(options, environment: Record<string, string> = {}) {
  const bench = discoveryBench()
  const services = new Map<string, unknown[]>()
  const requests: ServedRequest[] = []
  let index = 10
  let waiting: (() => void)[] = []
  let down = false
  const answer = (url: URL): ServedResponse => {
    const name = /^\/v1\/health\/service\/(.*)$/.exec(url.pathname)?.[1]
    const found =
      url.pathname === '/v1/agent/self'
        ? { Config: { Datacenter: 'dc1' } }
        : name === undefined
          ? Object.fromEntries([...services.keys()].map((key) => [key, ['a', 'b']]))
          : (services.get(name) ?? [])
    return {
      status: down ? 500 : 200,
      headers: { 'X-Consul-Index': String(index) },
      body: new TextEncoder().encode(JSON.stringify(found)),
    }
  }
  bench.network.serve('consul:8500', async ({ url, ...rest }) => {
    requests.push({ url, ...rest })
    if (url.pathname.endsWith('/hanging')) await new Promise(() => {})
    if (!down && Number(url.searchParams.get('index') ?? 0) === index)
      await new Promise<void>((resolve) => waiting.push(resolve))
    return answer(url)
  })
  const groups = new Map<string, TargetGroup>()
  const mechanism = consulDiscovery.open({ ...base, ...options }, 'job', { ...bench.ports, environment })
  const updates: number[] = []
  mechanism.start((changed) => {
    updates.push(changed.length)
    for (const group of changed) groups.set(group.source, group)
  })
  return {
    bench,
    requests,
    updates,
    mechanism,
    found: () => targetsOf([...groups.values()]),
    async change(now: Readonly<Record<string, unknown[]>>, isDown = false, nextIndex = index + 1) {
      services.clear()
      for (const name in now) services.set(name, now[name]!)
      index = nextIndex
      down = isDown
      for (const wake of waiting) wake()
      waiting = []
      await bench.clock.advance(2_500)
    },
  }
}

it('follows the catalog and the health of each service', async () => {
  const { bench, found, change, mechanism, requests, updates } = consul({})
  await change({ web: [entry('web', '192.0.2.1', 80)], db: [entry('db', '192.0.2.2', 5432)] })
  expect(updates.at(-1)).toBe(2) // the first answers come together
  expect(found()).toHaveLength(2)
  expect(found()[0]).toBe(
    '192.0.2.1:80{__meta_consul_dc=dc1,__meta_consul_service=web,__meta_consul_address=192.0.2.1,__meta_consul_health=passing,__meta_consul_metadata_os_name=linux,' +
      '__meta_consul_node=node-192.0.2.1,__meta_consul_service_id=web-80,__meta_consul_service_metadata_v=1,' +
      '__meta_consul_service_port=80,__meta_consul_tagged_address_lan=192.0.2.1,__meta_consul_tags=,a,b,}',
  )
  await change({ web: [entry('web', '192.0.2.1', 80, 'critical'), entry('web', '192.0.2.3', 80)] })
  expect(found().map((target) => target.split('{')[0])).toEqual(['192.0.2.1:80', '192.0.2.3:80'])
  expect(found()[0]).toContain('__meta_consul_health=critical')
  await change({}, true)
  await bench.clock.advance(60_000)
  expect(found()).toHaveLength(2)
  expect(bench.logged.at(-1)).toMatchObject({ level: 'error', fields: { err: 'Unexpected response code: 500 ([])' } })
  expect(requests[0]!.headers['x-consul-token']).toBe('t')
  const asked = requests.length
  mechanism.stop()
  await bench.clock.advance(300_000)
  expect(requests).toHaveLength(asked)
})

it('asks for named services alone, with their tags', async () => {
  const { found, change, requests, mechanism } = consul({
    services: ['web'],
    datacenter: 'dc2',
    healthFilter: 'Service.Port == 80',
  })
  await change({ web: [entry('web', '192.0.2.1', 80)], db: [entry('db', '192.0.2.2', 5432)] })
  expect(found()).toHaveLength(1)
  expect(new Set(requests.map(({ url }) => url.pathname))).toEqual(new Set(['/v1/health/service/web']))
  expect(Object.fromEntries(requests[0]!.url.searchParams)).toEqual({
    dc: 'dc2',
    wait: '120000ms',
    filter: 'Service.Port == 80',
    stale: 'true',
  })
  mechanism.stop()
})

it('leaves out services without all of the tags', async () => {
  const { found, change, mechanism } = consul({ tags: ['a', 'c'] })
  await change({ web: [entry('web', '192.0.2.1', 80)] })
  expect(found()).toEqual([])
  mechanism.stop()
})

it("takes what the section leaves out from the variables that Consul's own tools read", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'promhive-consul-'))
  const file = join(directory, 'token')
  writeFileSync(file, 'of-file\n')
  const environment = {
    CONSUL_HTTP_TOKEN: 'plain',
    CONSUL_HTTP_TOKEN_FILE: file,
    CONSUL_NAMESPACE: 'team',
    CONSUL_PARTITION: 'west',
  }
  const asked = async (options): Promise<unknown[]> => {
    const { change, requests, mechanism } = consul(options, environment)
    await change({})
    mechanism.stop()
    const { url, headers } = requests.find((request) => request.url.pathname.endsWith('/catalog/services'))!
    return [headers['x-consul-token'], url.searchParams.get('ns'), url.searchParams.get('partition')]
  }
  expect(await asked({ token: new Secret('') })).toEqual(['of-file', 'team', 'west'])
  expect(await asked({ namespace: 'own', partition: 'east' })).toEqual(['t', 'own', 'east'])
  rmSync(directory, { recursive: true })
})

it.each([[[]], [['hanging', 'web']]])(
  'a hanging service delays the others by five seconds: services %j',
  async (services) => {
    const { bench, found, change, mechanism } = consul({ services })
    await change({ hanging: [], web: [entry('web', '192.0.2.1', 80)] })
    expect(found()).toEqual([])
    await bench.clock.advance(3_000)
    expect(found()).toHaveLength(1)
    await change({ hanging: [], web: [] })
    expect(found()).toEqual([])
    mechanism.stop()
  },
)

it('stops following a service that is listed twice', async () => {
  const { bench, change, mechanism, requests } = consul({ services: ['web', 'web'] })
  await change({})
  mechanism.stop()
  const sent = requests.length
  await bench.clock.advance(300_000)
  expect([requests.length, bench.logged]).toEqual([sent, []])
})

it('starts without an index after the index has decreased', async () => {
  const { found, change, mechanism, requests } = consul({ services: ['web'] })
  await change({})
  requests.length = 0
  await change({ web: [entry('web', '192.0.2.1', 80)] }, false, 3)
  expect(found()).toHaveLength(1)
  expect(requests.map(({ url }) => url.searchParams.get('index'))).toEqual([null, '3'])
  mechanism.stop()
})
