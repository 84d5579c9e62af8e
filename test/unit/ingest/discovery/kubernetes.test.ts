import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { kubernetesAccess } from '../../../../src/ingest/discovery/kubernetes/access.ts'
import { SharedWatches } from '../../../../src/ingest/discovery/kubernetes/shared.ts'
import { DiscoveryManager } from '../../../../src/ingest/discovery/manager.ts'
import { kubernetesDiscovery } from '../../../../src/ingest/discovery/mechanisms/kubernetes.ts'
import type { KubernetesDiscovery } from '../../../../src/ingest/discovery/kubernetes/section.ts'
import { defaultHttpClientOptions } from '../../../../src/core/model/http-options.ts'
import type { TargetGroup } from '../../../../src/core/model/target-group.ts'
import type { HttpClient } from '../../../../src/core/ports/http.ts'
import { nodeDisk } from '../../../../src/core/ports/node/disk.ts'
import type { ProgramCall } from '../../../../src/core/ports/programs.ts'
import { addressesOf, discoveryBench, targetsOf } from '../../../support/discovery/discovery.ts'
import { KubernetesApi, status } from '../../../support/kubernetes/api.ts'

const nothingAttached = { node: false, namespace: false, deployment: false, job: false, cronjob: false }
const base: KubernetesDiscovery = {
  kind: 'kubernetes',
  apiServer: 'http://api:8001/',
  role: 'pod',
  kubeconfigFile: '',
  namespaces: { ownNamespace: false, names: [] },
  selectors: [],
  attachMetadata: nothingAttached,
  http: defaultHttpClientOptions,
}

const pod = (
  name: string,
  ip: string,
  more: { node?: string; owner?: [string, string]; labels?: Record<string, string>; namespace?: string } = {},
) => ({
  metadata: {
    name,
    namespace: more.namespace ?? 'shop',
    uid: `uid-${name}`,
    labels: more.labels,
    ownerReferences: more.owner && [{ kind: more.owner[0], name: more.owner[1], controller: true }],
  },
  spec: {
    nodeName: more.node ?? 'n1',
    containers: [{ name: 'main', image: 'app:1', ports: [{ name: 'web', containerPort: 80, protocol: 'TCP' }] }],
  },
  status: { podIP: ip, phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
})

async function world(options: Partial<KubernetesDiscovery>, fill: (api: KubernetesApi) => void) {
  const bench = discoveryBench()
  const api = new KubernetesApi()
  fill(api)
  bench.network.serve('api:8001', api.handler)
  const groups = new Map<string, TargetGroup>()
  let flaps = 0
  const mechanism = kubernetesDiscovery.open({ ...base, ...options }, 'job', bench.ports)
  mechanism.start((changed) => {
    for (const group of changed) {
      if (group.targets.length === 0 && groups.has(group.source)) flaps++
      groups.set(group.source, group)
    }
  })
  await bench.clock.advance(500)
  const all = () => [...groups.values()]
  return {
    bench,
    api,
    mechanism,
    addresses: () => addressesOf(all()),
    targets: () => targetsOf(all()),
    flaps: () => flaps,
  }
}

it('lists in pages and follows what comes, changes and goes within a second', async () => {
  const { bench, api, addresses, mechanism } = await world({}, (fill) => {
    for (let i = 1; i <= 8; i++) fill.put('pods', pod(`p${i}`, `10.0.0.${i}`))
  })
  expect(addresses()).toHaveLength(8)
  expect(api.requests.filter(({ url }) => url.searchParams.has('limit'))).toHaveLength(3)
  api.put('pods', pod('p9', 'fd00::9'))
  api.put('pods', pod('p1', '10.0.0.11'))
  api.remove('pods', 'shop/p2')
  await bench.clock.advance(1_000)
  expect(addresses()).toEqual([
    '10.0.0.11:80',
    '10.0.0.3:80',
    '10.0.0.4:80',
    '10.0.0.5:80',
    '10.0.0.6:80',
    '10.0.0.7:80',
    '10.0.0.8:80',
    '[fd00::9]:80',
  ])
  const metric = (name: string, ...labels: string[]) => bench.metric(`prometheus_sd_kubernetes_${name}`, ...labels)
  expect(await metric('events_total', 'pod', 'delete')).toBe(1)
  expect(await metric('events_total', 'ingress', 'add')).toBe(0)
  // three pages of the list; a watch is counted when it ends
  expect(await metric('http_request_total', '200')).toBe(3)
  expect(await metric('http_request_duration_seconds_count', '/api/v1/pods')).toBe(3)
  expect(await metric('workqueue_items_total', 'pod')).toBe(11)
  expect(await metric('workqueue_latency_seconds_count', 'pod')).toBe(11)
  expect(await metric('workqueue_depth', 'pod')).toBe(0)
  mechanism.stop()
  await bench.clock.advance(100)
  expect(api.watches).toBeLessThanOrEqual(1) // its generator learns of it with the next event
})

it('goes on where a broken connection ended, and lists anew where the server has forgotten', async () => {
  const { bench, api, addresses, flaps, mechanism } = await world({}, (fill) => fill.put('pods', pod('a', '10.0.0.1')))
  const lists = () => api.requests.filter(({ url }) => url.searchParams.has('limit')).length
  await bench.clock.advance(10_000)
  api.cut()
  api.put('pods', pod('b', '10.0.0.2'))
  await bench.clock.advance(1_000)
  expect(addresses()).toEqual(['10.0.0.1:80', '10.0.0.2:80'])
  expect(lists()).toBe(1)
  expect(await bench.metric('prometheus_sd_kubernetes_failures_total')).toBe(1)
  await bench.clock.advance(10_000)
  api.refusal = status(503, 'etcdserver: leader changed')
  api.cut()
  api.remove('pods', 'shop/b')
  api.put('pods', pod('c', '10.0.0.3'))
  await bench.clock.advance(60_000)
  expect(addresses()).toEqual(['10.0.0.1:80', '10.0.0.2:80'])
  expect(bench.logged.at(-1)!.fields['err']).toBe('server answered 503: etcdserver: leader changed')
  api.compact()
  api.refusal = null
  await bench.clock.advance(35_000)
  expect(addresses()).toEqual(['10.0.0.1:80', '10.0.0.3:80'])
  expect(lists()).toBe(2)
  expect(flaps()).toBe(1)
  mechanism.stop()
})

it('a user without rights reads the reason and is heard once it is mended', async () => {
  const { bench, api, addresses, mechanism } = await world({}, (fill) => {
    fill.put('pods', pod('a', '10.0.0.1'))
    fill.refusal = status(403, 'pods is forbidden: User "u" cannot list resource "pods"')
  })
  expect(addresses()).toEqual([])
  expect(bench.logged[0]).toMatchObject({
    level: 'warn',
    fields: { err: expect.stringContaining('403: pods is forbidden') },
  })
  api.refusal = null
  await bench.clock.advance(5_000)
  expect(addresses()).toEqual(['10.0.0.1:80'])
  mechanism.stop()
})

it('a namespace that may not be read takes nothing from the others, also not from a job that comes later', async () => {
  const forbidden = status(
    403,
    'pods is forbidden: User "u" cannot list resource "pods" in API group "" in the namespace "bank"',
  )
  const { bench, api, addresses, mechanism } = await world(
    { namespaces: { ownNamespace: false, names: ['shop', 'bank'] } },
    (fill) => {
      fill.put('pods', pod('a', '10.0.0.1'))
      fill.put('pods', pod('b', '10.0.0.2', { namespace: 'bank' }))
      fill.refusals.set('bank/pods', forbidden)
    },
  )
  expect(addresses()).toEqual(['10.0.0.1:80'])
  expect([...bench.troubles.values()]).toEqual([
    expect.stringMatching(/^pods in bank: server answered 403: pods is forbidden/),
  ])
  await bench.clock.advance(25_000) // the next try is half a minute away
  const later: TargetGroup[] = []
  const second = kubernetesDiscovery.open(
    { ...base, namespaces: { ownNamespace: false, names: ['shop', 'bank'] } },
    'job',
    bench.ports,
  )
  second.start((groups) => later.push(...groups))
  await bench.clock.advance(100)
  expect(addressesOf(later)).toEqual(['10.0.0.1:80'])
  api.refusals.clear()
  await bench.clock.advance(35_000)
  expect(addresses()).toEqual(['10.0.0.1:80', '10.0.0.2:80'])
  expect(bench.troubles.size).toBe(0)
  mechanism.stop()
  second.stop()
})

it.each([401, 403])('a watch that is refused with %i is told in the words of the server', async (code) => {
  const { bench, api, mechanism } = await world({}, (fill) => fill.put('pods', pod('a', '10.0.0.1')))
  api.refusal = status(code, 'who are you?')
  api.cut()
  await bench.clock.advance(5_000)
  expect(bench.logged.at(-1)!.fields['err']).toBe(`server answered ${code}: who are you?`)
  mechanism.stop()
})

it('labels of nodes, namespaces and owners follow their objects', async () => {
  const attachMetadata = { node: true, namespace: true, deployment: true, job: true, cronjob: true }
  const { bench, api, targets, mechanism } = await world({ attachMetadata }, (fill) => {
    fill.put('pods', pod('a', '10.0.0.1', { owner: ['ReplicaSet', 'web-1'] }))
    fill.put('pods', pod('b', '10.0.0.2', { owner: ['Job', 'nightly-1'], node: 'n2' }))
    fill.put('nodes', { metadata: { name: 'n1', labels: { 'example.org/zone': 'z1' } } })
    fill.put('namespaces', { metadata: { name: 'shop', labels: { team: 'x' } } })
    fill.put('replicasets', {
      metadata: {
        name: 'web-1',
        namespace: 'shop',
        ownerReferences: [{ kind: 'Deployment', name: 'web', controller: true }],
      },
    })
  })
  expect(targets()).toHaveLength(1) // n2 is no node we see
  for (const label of [
    'node_label_example_org_zone=z1',
    'namespace_label_team=x',
    'pod_deployment_name=web',
    'pod_ready=true',
  ])
    expect(targets()[0]).toContain(`__meta_kubernetes_${label}`)
  api.put('nodes', { metadata: { name: 'n2' } })
  api.put('jobs', {
    metadata: {
      name: 'nightly-1',
      namespace: 'shop',
      ownerReferences: [{ kind: 'CronJob', name: 'nightly', controller: true }],
    },
  })
  api.put('namespaces', { metadata: { name: 'shop', labels: { team: 'y' } } })
  await bench.clock.advance(1_000)
  expect(targets()).toHaveLength(2)
  expect(targets().every((target) => target.includes('namespace_label_team=y'))).toBe(true)
  expect(targets()[1]).toContain('__meta_kubernetes_pod_cronjob_name=nightly,')
  mechanism.stop()
})

const slice = (addresses: string[], addressType = 'IPv4') => ({
  metadata: { name: `web-${addressType}`, namespace: 'shop', labels: { 'kubernetes.io/service-name': 'web' } },
  addressType,
  ports: [{ name: 'web', port: 80, protocol: 'TCP' }],
  endpoints: addresses.map((address, i) => ({
    addresses: [address],
    targetRef: { kind: 'Pod', namespace: 'shop', name: `p${i}` },
  })),
})
it('endpoint slices take labels of their service and pods, and a second address family gives no second target', async () => {
  const service = {
    metadata: { name: 'web', namespace: 'shop', labels: { tier: 'front' } },
    spec: { ipFamilyPolicy: 'PreferDualStack', ipFamilies: ['IPv4', 'IPv6'] },
  }
  const { bench, api, targets, addresses, mechanism } = await world({ role: 'endpointslice' }, (fill) => {
    fill.put('endpointslices', slice(['10.0.0.1']))
    fill.put('endpointslices', slice(['fd00::1'], 'IPv6'))
    fill.put('services', service)
    fill.put('pods', pod('p0', '10.0.0.1', { labels: { app: 'web' } }))
  })
  expect(addresses()).toEqual(['10.0.0.1:80'])
  expect(targets()[0]).toContain('__meta_kubernetes_pod_label_app=web,')
  expect(targets()[0]).toContain('__meta_kubernetes_service_label_tier=front,')
  api.put('pods', pod('p0', '10.0.0.1', { labels: { app: 'shop' } }))
  await bench.clock.advance(1_000)
  expect(targets()[0]).toContain('__meta_kubernetes_pod_label_app=shop,')
  mechanism.stop()
})

it('asks for its namespaces and selectors alone', async () => {
  const { api, addresses, mechanism } = await world(
    {
      namespaces: { ownNamespace: false, names: ['shop', 'bank', 'shop'] },
      selectors: [{ role: 'pod', label: 'app=web', field: 'spec.nodeName=n1' }],
    },
    (fill) => {
      fill.put('pods', pod('a', '10.0.0.1', { labels: { app: 'web' } }))
      fill.put('pods', pod('b', '10.0.0.2', { labels: { app: 'web' }, namespace: 'bank', node: 'n2' }))
      fill.put('pods', pod('c', '10.0.0.3', { labels: { app: 'web' }, namespace: 'other' }))
      fill.put('pods', pod('d', '10.0.0.4', { labels: { app: 'db' } }))
    },
  )
  expect(addresses()).toEqual(['10.0.0.1:80'])
  expect(new Set(api.requests.map(({ url }) => url.pathname))).toEqual(
    new Set(['/api/v1/namespaces/shop/pods', '/api/v1/namespaces/bank/pods']),
  )
  mechanism.stop()
})

const kubeconfig = (user: string) => `
apiVersion: v1
kind: Config
current-context: here
contexts: [{name: here, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: "https://api.example.org:6443/", certificate-authority-data: ${btoa('the authority')}}}]
users: [{name: u, user: ${user}}]
`
const users: [user: string, http: object | string][] = [
  ['{token: abc}', { authorization: { type: 'Bearer', credentials: 'abc', credentialsFile: '' } }],
  ['{tokenFile: t}', { authorization: { type: 'Bearer', credentials: '', credentialsFile: '@t' } }],
  ['{username: a, password: "1"}', { basicAuth: { username: 'a', usernameFile: '', password: '1', passwordFile: '' } }],
  [
    `{client-certificate: c.pem, client-key-data: ${btoa('k')}}`,
    { tls: { certFile: '@c.pem', key: 'k', ca: 'the authority' } },
  ],
  ['{exec: {command: aws}}', 'exec.apiVersion is "", not client.authentication.k8s.io/v1'],
  [
    '{exec: {command: aws, apiVersion: client.authentication.k8s.io/v1, interactiveMode: Always}}',
    'nobody is here to answer',
  ],
  ['{auth-provider: {name: gcp}}', 'use gke-gcloud-auth-plugin by exec'],
]
it.each(users)('logs in as a kubeconfig says: %s', (user, expected) => {
  const directory = mkdtempSync(join(tmpdir(), 'promhive-kubeconfig-'))
  try {
    const kubeconfigFile = join(directory, 'config')
    writeFileSync(kubeconfigFile, kubeconfig(user))
    const read = () =>
      kubernetesAccess({ ...base, apiServer: '', kubeconfigFile }, { disk: nodeDisk(), environment: {} })
    if (typeof expected === 'string') return expect(read).toThrow(expected)
    const { server, http } = read()
    expect(server).toBe('https://api.example.org:6443')
    expect(JSON.parse(JSON.stringify(http).replaceAll(`${directory}/`, '@'))).toMatchObject(expected)
  } finally {
    rmSync(directory, { recursive: true })
  }
})

const plugin = (status: object) =>
  JSON.stringify({ kind: 'ExecCredential', apiVersion: 'client.authentication.k8s.io/v1', status })
const exec =
  '{exec: {command: ./login, args: [a], env: [{name: X, value: "1"}], apiVersion: client.authentication.k8s.io/v1, provideClusterInfo: true}}'
const jwt = (expiresSeconds: number) => `a.${btoa(JSON.stringify({ exp: expiresSeconds }))}.c`
const provider = (token: string) =>
  `{auth-provider: {name: oidc, config: {idp-issuer-url: "http://idp/", client-id: me, refresh-token: r1, id-token: ${token}}}}`

it('credentials that end are asked for anew, once for all requests', async () => {
  const bench = discoveryBench()
  const seen: (string | undefined)[] = []
  bench.network.serve('api.example.org:6443', ({ headers }) => {
    seen.push(headers['authorization'])
    return { status: headers['authorization'] === 'Bearer revoked' ? 401 : 200 }
  })
  const calls: ProgramCall[] = []
  const given = ['revoked', 'second', 'third']
  const programs = {
    run: async (call: ProgramCall) => {
      const token = given[calls.push(call) - 1]
      const expirationTimestamp = token === 'second' ? new Date(bench.clock.nowMs() + 60_000).toISOString() : undefined
      return { exitCode: 0, output: plugin({ token, expirationTimestamp }), errors: '' }
    },
  }
  const directory = mkdtempSync(join(tmpdir(), 'promhive-kubeconfig-'))
  const kubeconfigFile = join(directory, 'config')
  const clientFor = (user: string) => {
    writeFileSync(kubeconfigFile, kubeconfig(user).replace('https://api', 'http://api'))
    const access = kubernetesAccess({ ...base, apiServer: '', kubeconfigFile }, { disk: nodeDisk(), environment: {} })
    return new SharedWatches({ http: bench.ports.http, clock: bench.clock, programs }).client(access)
  }
  const ask = async (client: HttpClient) => {
    const answer = client.request({
      method: 'GET',
      url: 'http://api.example.org:6443/',
      timeoutMs: 1000,
      bodyBytesMax: 0,
    })
    await bench.clock.advance(500)
    return (await answer).status
  }
  const client = clientFor(exec)
  expect([await ask(client), await ask(client), await ask(client)]).toEqual([401, 200, 200])
  await bench.clock.advance(60_000)
  const concurrent = client.request({
    method: 'GET',
    url: 'http://api.example.org:6443/',
    timeoutMs: 1000,
    bodyBytesMax: 0,
  })
  await Promise.all([concurrent, ask(client)])
  expect(seen).toEqual(['Bearer revoked', 'Bearer second', 'Bearer second', 'Bearer third', 'Bearer third'])
  expect(calls[0]).toMatchObject({ command: `${directory}/./login`, args: ['a'], environment: { X: '1' } })
  expect(JSON.parse(calls[0]!.environment['KUBERNETES_EXEC_INFO']!)).toMatchObject({
    spec: { interactive: false, cluster: { server: expect.any(String) } },
  })

  const fresh = jwt(bench.clock.nowMs() / 1000 + 3600)
  bench.network.serve('idp', ({ url, body }) => {
    const answer =
      url.pathname === '/token'
        ? { id_token: fresh, asked: new TextDecoder().decode(body) }
        : { token_endpoint: 'http://idp/token' }
    return { status: 200, body: new TextEncoder().encode(JSON.stringify(answer)) }
  })
  seen.length = 0
  await ask(clientFor(provider(jwt(1))))
  expect(seen).toEqual([`Bearer ${fresh}`])
  rmSync(directory, { recursive: true })
})

it('jobs that want the same share its watch, whoever comes first', async () => {
  const { bench, api, mechanism } = await world({}, (fill) => fill.put('pods', pod('a', '10.0.0.1')))
  const found: TargetGroup[] = []
  const second = kubernetesDiscovery.open(
    { ...base, attachMetadata: { ...nothingAttached, namespace: true } },
    'job',
    bench.ports,
  )
  second.start((groups) => found.push(...groups))
  await bench.clock.advance(500)
  expect(addressesOf(found)).toEqual(['10.0.0.1:80'])
  const lists = (kind: string) =>
    api.requests.filter(({ url }) => url.pathname.endsWith(`/${kind}`) && url.searchParams.has('limit')).length
  expect([lists('pods'), lists('namespaces')]).toEqual([1, 1])
  mechanism.stop()
  api.put('pods', pod('b', '10.0.0.2'))
  await bench.clock.advance(1_000)
  expect(addressesOf(found)).toEqual(['10.0.0.1:80', '10.0.0.2:80'])
  second.stop()
})

it('in a pod, uses its service account', () => {
  const disk = {
    ...nodeDisk(),
    read: (path: string) => new TextEncoder().encode(path.endsWith('/namespace') ? 'mine\n' : ''),
  }
  const inPod = { ...base, apiServer: '', namespaces: { ownNamespace: true, names: [] } }
  const access = kubernetesAccess(inPod, {
    disk,
    environment: { KUBERNETES_SERVICE_HOST: 'fd00::1', KUBERNETES_SERVICE_PORT: '443' },
  })
  expect(access).toMatchObject({
    server: 'https://[fd00::1]:443',
    ownNamespace: 'mine',
    http: { authorization: { credentialsFile: '/var/run/secrets/kubernetes.io/serviceaccount/token' } },
  })
  expect(() => kubernetesAccess(inPod, { disk, environment: {} })).toThrow('KUBERNETES_SERVICE_HOST')
})

it.each([
  [{ loadBalancerIP: '192.0.2.1' }, [], ['192.0.2.1', undefined]],
  [{}, [{ ip: '192.0.2.2' }, { hostname: 'x' }, { ip: '192.0.2.3' }], [undefined, ',192.0.2.2,192.0.2.3,']],
])('addresses of a load balancer: %j %j', async (more, ingress, expected) => {
  const { targets, mechanism } = await world({ role: 'service' }, (fill) =>
    fill.put('services', {
      metadata: { name: 'web', namespace: 'shop' },
      spec: { type: 'LoadBalancer', ports: [{ port: 80 }], ...more },
      status: { loadBalancer: { ingress } },
    }),
  )
  const label = (name: string): string | undefined =>
    new RegExp(`_service_${name}=([^_}]*?),?(?:__|})`).exec(targets()[0]!)?.[1]
  expect([label('loadbalancer_ip'), label('loadbalancer_ips')]).toEqual(expected)
  mechanism.stop()
})

/** A manager with one job. `intercept` may respond instead of the API server. */
function managed(intercept = (_parameters) => undefined) {
  const bench = discoveryBench()
  const api = new KubernetesApi()
  bench.network.serve('api:8001', (request) => intercept(request.url.searchParams) ?? api.handler(request))
  let found = []
  const manager = new DiscoveryManager('scrape', bench.ports, 5_000, (_, groups) => (found = groups))
  const apply = (options = {}) => manager.apply(new Map([['job', [{ ...base, ...options }]]]))
  const lists = () => api.requests.filter(({ url }) => url.searchParams.has('limit')).length
  apply()
  return { clock: bench.clock, api, manager, apply, lists, addresses: () => addressesOf(found) }
}

it('an empty list is a result, and a failed one is not', async () => {
  const { clock, api, manager } = managed()
  api.refusal = status(503, 'starting')
  await clock.advance(1_000)
  expect(manager.unseen()).toEqual(['job'])
  api.refusal = null
  await clock.advance(5_000)
  expect(manager.unseen()).toEqual([])
  manager.stop()
})

it.each([
  ['a version from before a restore', status(504, 'Too large resource version')],
  ['no right to watch', status(403, 'cannot watch resource "pods"')],
  ['an unreadable event', { status: 200, body: new TextEncoder().encode('{"type":\n') }],
])('lists again, with increasing waits, if a watch cannot continue: %s', async (_, response) => {
  const { clock, api, manager, addresses, lists } = managed((parameters) =>
    parameters.has('watch') ? response : undefined,
  )
  await clock.advance(1_000)
  api.put('pods', pod('a', '10.0.0.1'))
  await clock.advance(60_000)
  expect(addresses()).toEqual(['10.0.0.1:80'])
  expect(lists()).toBeLessThan(10)
  expect(manager.troubles()).toHaveLength(1)
  manager.stop()
})

it('a failure ends even if the next watch has no events', async () => {
  let watches = 0
  const { clock, manager } = managed((parameters) => {
    if (!parameters.has('watch')) return undefined
    if (watches++ === 0) return status(503, 'restarting')
    return clock.sleep(Number(parameters.get('timeoutSeconds')) * 1000).then(() => ({ status: 200 }))
  })
  await clock.advance(500)
  expect(manager.troubles()).toHaveLength(1)
  await clock.advance(60_000)
  expect([manager.troubles(), watches]).toEqual([[], 3])
  manager.stop()
})

it('a changed section keeps its watches, and so its targets while the server is overloaded', async () => {
  const { clock, api, manager, apply, addresses } = managed()
  api.put('pods', pod('a', '10.0.0.1'))
  await clock.advance(1_000)
  api.refusal = status(429, 'too many requests')
  apply({ attachMetadata: { ...nothingAttached, job: true } })
  await clock.advance(10_000)
  expect(addresses()).toEqual(['10.0.0.1:80'])
  manager.stop()
})

it('an endpoint keeps its namespace if its pod is in another one', async () => {
  const { targets, mechanism } = await world({ role: 'endpoints' }, (fill) => {
    fill.put('pods', pod('a', '10.0.0.1', { namespace: 'bank' }))
    const addresses = [{ ip: '10.0.0.1', targetRef: { kind: 'Pod', namespace: 'bank', name: 'a' } }]
    fill.put('endpoints', {
      metadata: { name: 'web', namespace: 'shop' },
      subsets: [{ addresses, ports: [{ port: 80 }] }],
    })
  })
  expect(targets()).toEqual([expect.stringMatching(/_namespace=shop,.*_pod_name=a,/)])
  mechanism.stop()
})

it('a namespace whose list hangs delays the others by ten seconds at most', async () => {
  const { promise, resolve } = Promise.withResolvers()
  const { bench, api, addresses, mechanism } = await world(
    { namespaces: { ownNamespace: false, names: ['shop', 'bank'] } },
    (fill) => {
      fill.put('pods', pod('a', '10.0.0.1'))
      fill.put('pods', pod('b', '10.0.0.2', { namespace: 'bank' }))
      const { handler } = fill
      Object.assign(fill, {
        handler: (request) =>
          request.url.pathname.includes('/bank/') ? promise.then(() => handler(request)) : handler(request),
      })
    },
  )
  expect(addresses()).toEqual([])
  await bench.clock.advance(10_000)
  expect(addresses()).toEqual(['10.0.0.1:80'])
  api.put('pods', pod('a', '10.0.0.3'))
  await bench.clock.advance(500)
  expect(addresses()).toEqual(['10.0.0.3:80'])
  resolve(null)
  await bench.clock.advance(500)
  expect(addresses().sort()).toEqual(['10.0.0.2:80', '10.0.0.3:80'])
  mechanism.stop()
})
