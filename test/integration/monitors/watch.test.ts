import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { parseSelector } from '../../../src/config/operator/selector-text.ts'
import { Monitors, type MonitorOptions, type MonitorWork } from '../../../src/config/operator/watch.ts'
import { allFeatures } from '../../../src/promql/parse/parse.ts'
import { tlsProblem } from '../../../src/server/prometheus/monitors.ts'
import { ruleChecks } from '../../../src/server/prometheus/rule-checks.ts'
import { caCertificate, clientCertificate, clientKey, serverKey } from '../../support/certificates.ts'
import { discoveryBench } from '../../support/discovery/discovery.ts'
import { KubernetesApi, status, type KubernetesObject } from '../../support/kubernetes/api.ts'

const directory = mkdtempSync(join(tmpdir(), 'promhive-monitors-'))
const kubeconfigFile = join(directory, 'config')
writeFileSync(
  kubeconfigFile,
  '{current-context: a, contexts: [{name: a, context: {cluster: a}}], clusters: [{name: a, cluster: {server: "http://api:8001"}}]}',
)
const open: Monitors[] = []
afterEach(() => {
  for (const monitors of open.splice(0)) monitors.stop()
})
process.on('exit', () => rmSync(directory, { recursive: true }))

const monitor = (
  name: string,
  endpoint: object,
  more: { labels?: Record<string, string>; namespace?: string } = {},
): KubernetesObject => ({
  metadata: { name, namespace: more.namespace ?? 'shop', labels: more.labels },
  spec: { selector: { matchLabels: { app: name } }, endpoints: [endpoint] },
})
const rule = (name: string, expr: string): KubernetesObject => ({
  metadata: { name, namespace: 'shop' },
  spec: { groups: [{ name: 'g', rules: [{ record: 'x', expr }] }] },
})

/** A clock on which every conversion uses up its slice, and other work takes 50 ms between two slices. */
function busy(clock) {
  let spentMs = 0
  const own = {
    monotonicMs: () => clock.monotonicMs() + (spentMs += 10),
    sleep: (ms, ...rest) => clock.sleep(ms || 50, ...rest),
  }
  return new Proxy(clock, { get: (_, name) => own[name] ?? clock[name].bind(clock) })
}
const fileAccess = { namespaces: null, flag: 'kubernetes.monitors.file-namespaces' }

async function world(
  fill: (api: KubernetesApi) => void,
  given: Partial<MonitorOptions> = {},
  { isBusy = false, intercept = (_request) => undefined } = {},
) {
  const bench = discoveryBench()
  const api = new KubernetesApi()
  bench.network.serve('api:8001', (request) => intercept(request) ?? api.handler(request))
  fill(api)
  const handed: MonitorWork[] = []
  const everything = { kubeconfigFile, namespaces: [], namespaceSelector: {}, selector: {}, prometheus: '', fileAccess }
  const monitors = new Monitors(
    { ...everything, ...given },
    { scrape_interval: '15s' },
    {
      checks: ruleChecks(allFeatures),
      features: {},
      promql: allFeatures,
      tlsProblem,
    },
    {
      ...bench.ports,
      ...(isBusy && { clock: busy(bench.clock) }),
      registry: new MetricsRegistry(),
      hostname: 'me',
      workload: { namespace: 'monitoring', name: 'promhive' },
      countFailure: () => {},
    },
    async (work) => void handed.push(work),
  )
  open.push(monitors)
  monitors.start()
  await bench.clock.advance(1_000)
  const jobs = () => Object.fromEntries((handed.at(-1)?.jobs ?? []).map(({ options }) => [options.jobName, options]))
  const states = () =>
    Object.fromEntries(
      monitors
        .status()
        .resources.map(({ name, state, reason }) => [name, reason === '' ? state : `${state}: ${reason}`]),
    )
  return { bench, api, monitors, handed, jobs, states }
}

it('resources come, change and go; what stays is the same object', async () => {
  const { bench, api, handed, jobs } = await world((fill) => {
    fill.put('servicemonitors', monitor('web', { port: 'metrics' }))
    fill.put('prometheusrules', rule('rules', 'up'))
  })
  expect(handed).toHaveLength(1)
  expect(handed[0]!.groups.map(({ file }) => file)).toEqual(['prometheusRule/shop/rules'])
  const web = jobs()['serviceMonitor/shop/web/0']
  expect(web).toMatchObject({ intervalMs: 15_000 })
  api.put('servicemonitors', monitor('db', { port: 'metrics', interval: '1m' }))
  api.remove('prometheusrules', 'shop/rules')
  await bench.clock.advance(1_000)
  expect(Object.keys(jobs())).toEqual(['serviceMonitor/shop/db/0', 'serviceMonitor/shop/web/0'])
  expect(jobs()['serviceMonitor/shop/web/0']).toBe(web)
  expect(handed.at(-1)!.groups).toEqual([])
  const times = handed.length
  api.put('servicemonitors', { ...monitor('db', { port: 'metrics', interval: '1m' }), status: { bindings: [] } })
  await bench.clock.advance(1_000)
  expect(handed).toHaveLength(times)
})

it('wrong ones are named in the status and an event, and stop no others', async () => {
  const { bench, api, states, jobs } = await world((fill) => {
    fill.unknown.add('probes')
    fill.put('servicemonitors', monitor('web', { port: 'metrics' }))
    fill.put(
      'servicemonitors',
      monitor('odd', { port: 'metrics', relabelings: [{ sourceLabels: ['a'], regex: '(', targetLabel: 'b' }] }),
    )
    fill.put('prometheusrules', rule('half', 'sum('))
    fill.put('scrapeconfigs', {
      metadata: { name: 'far', namespace: 'shop' },
      spec: { kumaSDConfigs: [{ server: '' }] },
    })
  })
  expect(Object.keys(jobs())).toEqual(['serviceMonitor/shop/web/0'])
  expect(states()).toMatchObject({
    web: 'used',
    odd: expect.stringMatching(/^rejected: endpoints\[0\]: relabelings\[0\]\.regex: .*missing closing \)/),
    half: expect.stringContaining('unclosed left parenthesis'),
    far: expect.stringContaining('server must not be empty'),
  })
  const events = api.all('events') as unknown as { note: string; regarding: { name: string } }[]
  expect(events.map(({ regarding }) => regarding.name).sort()).toEqual(['far', 'half', 'odd'])
  api.put('servicemonitors', monitor('odd', { port: 'metrics' }))
  await bench.clock.advance(1_000)
  expect(states()['odd']).toBe('used')
})

it('certificates, keys and fields that cannot be are told before anything is scraped', async () => {
  const secret = (key: string) => ({ name: 'tls', key })
  const login = { name: 'tls', key: 'ca' }
  const { states } = await world((fill) => {
    const data = { ca: caCertificate, cert: clientCertificate, key: clientKey, other: serverKey, bad: 'nonsense' }
    const encoded = Object.fromEntries(Object.entries(data).map(([name, text]) => [name, btoa(text)]))
    fill.put('secrets', { metadata: { name: 'tls', namespace: 'shop' }, data: encoded })
    const tls = (tlsConfig: object) =>
      monitor(Object.keys(tlsConfig).join('-'), { port: 'metrics', scheme: 'https', tlsConfig })
    fill.put(
      'servicemonitors',
      tls({ ca: { secret: secret('ca') }, cert: { secret: secret('cert') }, keySecret: secret('key') }),
    )
    fill.put('servicemonitors', tls({ cert: { secret: secret('cert') }, keySecret: secret('other') }))
    fill.put('servicemonitors', tls({ ca: { secret: secret('bad') } }))
    fill.put('servicemonitors', monitor('half-login', { port: 'metrics', basicAuth: { username: login } }))
    fill.put('podmonitors', { metadata: { name: 'nothing', namespace: 'shop' }, spec: { podMetricsEndpoints: [null] } })
    const metricRelabelings = [
      { action: 'keep' },
      { action: 'replace', targetLabel: 'a-b', sourceLabels: ['x'], modulus: 3, regex: '[' },
    ]
    fill.put(
      'servicemonitors',
      monitor('metric', { port: 'metrics', relabelings: [{ targetLabel: 'a' }], metricRelabelings }),
    )
  })
  expect(states()).toEqual({
    'ca-cert-keySecret': 'used',
    'cert-keySecret': expect.stringMatching(/^rejected: endpoints\[0\]: tlsConfig: .*key values mismatch/),
    ca: 'rejected: endpoints[0]: tlsConfig: ca has no certificate that can be read',
    'half-login': 'rejected: endpoints[0]: basicAuth: password: the name and the key of a Secret are missing',
    nothing: expect.stringMatching(/^rejected: podMetricsEndpoints\[0\]: something is missing that has the field/),
    metric: expect.stringMatching(/^rejected: endpoints\[0\]: metricRelabelings\[\d\]/),
  })
})

it('each change of a wrong resource gets an event, and its status says what became of it', async () => {
  const odd = (generation: number, regex: string): KubernetesObject => {
    const { metadata, ...rest } = monitor('odd', {
      port: 'metrics',
      relabelings: [{ sourceLabels: ['a'], regex, targetLabel: 'b' }],
    })
    return { metadata: { ...metadata, generation } as KubernetesObject['metadata'], ...rest }
  }
  const { bench, api } = await world(
    (fill) => {
      fill.put('servicemonitors', odd(1, '('))
      fill.put('servicemonitors', monitor('web', { port: 'metrics' }, { labels: { release: 'main' } }))
    },
    { selector: {} },
  )
  const binding = (name: string): unknown => {
    const found = api.all('servicemonitors').find(({ metadata }) => metadata.name === name) as unknown as {
      status?: { bindings?: unknown[] }
    }
    return found.status?.bindings
  }
  const written = (status: string, more: object): object => ({
    group: 'monitoring.coreos.com', resource: 'prometheuses', namespace: 'monitoring', name: 'promhive',
    conditions: [{ type: 'Accepted', status, lastTransitionTime: expect.stringMatching(/^2023-11-14T22:13:\d\dZ$/), ...more }],
  }) // prettier-ignore
  await bench.clock.advance(5_000)
  expect(binding('web')).toEqual([written('True', { observedGeneration: 0 })])
  const rejected = {
    reason: 'InvalidConfiguration',
    message: expect.stringContaining('relabelings[0].regex'),
    observedGeneration: 1,
  }
  expect(binding('odd')).toEqual([written('False', rejected)])
  expect(api.all('events')).toHaveLength(1)
  api.put('servicemonitors', odd(2, '(')) // changed, and wrong in the same way
  await bench.clock.advance(10_000)
  expect(api.all('events')).toHaveLength(2)
  const patches = api.requests.filter(({ method }) => method === 'PATCH').length
  await bench.clock.advance(60_000)
  expect(api.requests.filter(({ method }) => method === 'PATCH')).toHaveLength(patches) // what is true is not written again
})

it('Secrets are read where they are named, and followed', async () => {
  const secret = (token: string) => ({ metadata: { name: 'login', namespace: 'shop' }, data: { token: btoa(token) } })
  const authorization = { credentials: { name: 'login', key: 'token' } }
  const { bench, api, states, jobs } = await world((fill) =>
    fill.put('servicemonitors', monitor('web', { port: 'metrics', authorization })),
  )
  expect(states()['web']).toBe('rejected: endpoints[0]: authorization: Secret shop/login does not exist')
  const credentials = async (token: string) => {
    api.put('secrets', secret(token))
    await bench.clock.advance(1_000)
    return jobs()['serviceMonitor/shop/web/0']!.http.authorization!.credentials
  }
  expect(await credentials('one')).toBe('one')
  expect(await credentials('two')).toBe('two')
  expect(
    new Set(
      api.requests
        .filter(({ url }) => url.pathname.endsWith('/secrets'))
        .map(({ url }) => url.searchParams.get('fieldSelector')),
    ),
  ).toEqual(new Set(['metadata.name=login']))
})

it('takes what selectors name, and says why it leaves the others', async () => {
  const { bench, api, states } = await world(
    (fill) => {
      fill.put('namespaces', { metadata: { name: 'shop', labels: { team: 'a' } } })
      fill.put('namespaces', { metadata: { name: 'bank', labels: { team: 'b' } } })
      fill.put('servicemonitors', monitor('web', {}, { labels: { release: 'main' } }))
      fill.put('servicemonitors', monitor('other', {}))
      fill.put('servicemonitors', monitor('money', {}, { labels: { release: 'main' }, namespace: 'bank' }))
    },
    { selector: parseSelector('release in (main, next), !legacy'), namespaceSelector: parseSelector('team=a') },
  )
  expect(states()).toEqual({
    web: 'used',
    other: 'unselected: its labels do not match the selector !legacy,release in (main,next)',
    money: 'unselected: the labels of its namespace do not match the selector team=a',
  })
  api.put('namespaces', { metadata: { name: 'bank', labels: { team: 'a' } } })
  await bench.clock.advance(1_000)
  expect(states()['money']).toBe('used')
})

it('a Prometheus resource says which to take and how; without it there are none', async () => {
  const { bench, api, states, jobs, monitors } = await world(
    (fill) => fill.put('servicemonitors', monitor('web', { port: 'metrics' })),
    {
      prometheus: 'monitoring/main',
    },
  )
  expect(monitors.status().problems).toMatchObject([{ message: 'monitoring/main does not exist: nothing is selected' }])
  const spec = {
    serviceMonitorSelector: {},
    serviceMonitorNamespaceSelector: {},
    scrapeInterval: '20s',
    enforcedSampleLimit: 9,
  }
  api.put('prometheuses', { metadata: { name: 'main', namespace: 'monitoring' }, spec })
  await bench.clock.advance(1_000)
  expect(states()).toEqual({ web: 'used' })
  expect(jobs()['serviceMonitor/shop/web/0']).toMatchObject({ intervalMs: 20_000, sampleLimit: 9 })
})

it('a kind that may not be read is told, and the others work', async () => {
  const bench = world((fill) => {
    fill.put('servicemonitors', monitor('web', { port: 'metrics' }))
    fill.refusals.set('prometheusrules', status(403, 'prometheusrules is forbidden'))
  })
  const {
    jobs,
    monitors,
    api,
    bench: { clock },
  } = await bench
  expect(Object.keys(jobs())).toHaveLength(1)
  expect(monitors.status().problems).toMatchObject([
    { kind: 'PrometheusRule', message: expect.stringContaining('is forbidden') },
  ])
  api.refusals.clear()
  await clock.advance(10_000)
  expect(monitors.status().problems).toEqual([])
})

it('provides jobs on a busy machine while resources keep changing', async () => {
  const pods = (i, interval) => ({
    metadata: { name: `m${i}`, namespace: 'shop' },
    spec: { podMetricsEndpoints: [{ interval }] },
  })
  const fill = (api) => Array.from({ length: 40 }, (_, i) => api.put('podmonitors', pods(i, '1m')))
  const { bench, api, jobs } = await world(fill, {}, { isBusy: true })
  for (let i = 0; i < 100; i++) {
    api.put('podmonitors', pods(i % 40, `${100 + i}s`))
    await bench.clock.advance(40)
  }
  expect(Object.keys(jobs())).toHaveLength(40)
})

it('does not convert a resource again for its own status write, and restores a status that was removed', async () => {
  let conversions = 0
  const { bench, api, monitors } = await world(
    (fill) => fill.put('servicemonitors', monitor('web', { port: 'metrics' })),
    {
      selector: {
        get matchLabels() {
          conversions++
          return {}
        },
      },
    },
  )
  const before = conversions
  await bench.clock.advance(10_000)
  expect(api.all('servicemonitors')[0].status.bindings).toHaveLength(1)
  api.put('servicemonitors', monitor('web', { port: 'metrics' }))
  await bench.clock.advance(10_000)
  expect(api.all('servicemonitors')[0].status.bindings).toHaveLength(1)
  expect([conversions, monitors.status().resources[0].state]).toEqual([before, 'used'])
})

it('writes bindings with a field manager of its own, and also removes those of older releases', async () => {
  const web = monitor('web', { port: 'metrics' }, { labels: { team: 'a' } })
  const { api, bench } = await world((fill) => fill.put('servicemonitors', web), {
    selector: { matchLabels: { team: 'a' } },
  })
  const managers = () => api.requests.flatMap(({ url }) => url.searchParams.getAll('fieldManager'))
  await bench.clock.advance(10_000)
  expect(managers()).toEqual(['promhive/monitoring/promhive'])

  api.put('servicemonitors', { ...api.all('servicemonitors')[0], ...monitor('web', { port: 'metrics' }) })
  await bench.clock.advance(10_000)
  expect(managers().slice(1)).toEqual(['promhive', 'promhive/monitoring/promhive'])
})

const namingFiles = [
  ['servicemonitors', { endpoints: [{ bearerTokenFile: '/token' }] }, 'endpoints[0].bearerTokenFile'],
  ['servicemonitors', { endpoints: [{}, { tlsConfig: { caFile: '/ca' } }] }, 'endpoints[1].tlsConfig.caFile'],
  ['podmonitors', { podMetricsEndpoints: [{ authorization: { credentialsFile: '/token' } }] }, 'podMetricsEndpoints[0].authorization.credentialsFile'],
  ['probes', { prober: { url: 'prober' }, targets: { staticConfig: {} }, bearerTokenFile: '/token' }, 'bearerTokenFile'],
  ['scrapeconfigs', { fileSDConfigs: [{ files: ['/a.json'] }] }, 'fileSDConfigs[0].files'],
  ['scrapeconfigs', { dockerSDConfigs: [{ host: 'unix:///a.sock' }] }, 'dockerSDConfigs[0].host'],
] // prettier-ignore
it.each(namingFiles)('only listed namespaces may name files: %s %j', async (kind, spec, field) => {
  const fill = (api) =>
    ['shop', 'monitoring'].map((name) => api.put(kind, { metadata: { name, namespace: name }, spec }))
  const restricted = await world(fill, { fileAccess: { ...fileAccess, namespaces: ['monitoring'] } })
  const refusal = expect.stringContaining(`rejected: ${field}: resources in namespace shop may not name files`)
  expect(restricted.states()).toEqual({ monitoring: 'used', shop: refusal })
  expect(Object.keys(restricted.jobs()).filter((name) => name.includes('shop'))).toEqual([])
  for (const [namespaces, warnings] of [
    [null, 2],
    [['*'], 0],
  ]) {
    const { states, bench } = await world(fill, { fileAccess: { ...fileAccess, namespaces } })
    expect(states()).toEqual({ monitoring: 'used', shop: 'used' })
    expect(bench.logged.filter(({ message }) => message === 'A resource names files')).toHaveLength(warnings)
  }
})

it('labels, parameters and empty fields are not files', async () => {
  const spec = {
    params: { file: ['a'] },
    staticConfigs: [{ targets: ['a:1'], labels: { log_file: '/a' } }],
    tlsConfig: { caFile: '' },
  }
  const fill = (api) => api.put('scrapeconfigs', { metadata: { name: 'web', namespace: 'shop' }, spec })
  expect((await world(fill, { fileAccess: { ...fileAccess, namespaces: ['monitoring'] } })).states()).toEqual({
    web: 'used',
  })
})

it.each(['a in (b', 'a==b=c', 'a b', ',', 'a,'])('"%s" is no selector', (text) =>
  expect(() => parseSelector(text)).toThrow('is no label selector'),
)

it.each([
  [503, 2],
  [429, 2],
  [403, 1],
])('a status write that fails once with %i is sent %i times', async (code, expected) => {
  let patches = 0
  const intercept = ({ method }) => (method === 'PATCH' && patches++ === 0 ? status(code, 'no') : undefined)
  const { bench } = await world((fill) => fill.put('servicemonitors', monitor('web', {})), {}, { intercept })
  await bench.clock.advance(120_000)
  expect(patches).toBe(expected)
})

it('the problem of a kind that is not installed ends with the outage', async () => {
  const { bench, api, monitors } = await world((fill) => fill.unknown.add('probes'))
  api.refusal = status(503, 'restarting')
  await bench.clock.advance(40_000)
  expect(monitors.status().problems).toMatchObject([{ kind: 'Probe' }])
  api.refusal = null
  await bench.clock.advance(40_000)
  expect(monitors.status().problems).toEqual([])
})

it('keeps its jobs while the namespaces for a new selector are being listed', async () => {
  const prometheus = (serviceMonitorNamespaceSelector) => ({
    metadata: { name: 'main', namespace: 'shop' },
    spec: { serviceMonitorSelector: {}, serviceMonitorNamespaceSelector },
  })
  const fill = (api) => {
    api.put('namespaces', { metadata: { name: 'shop', labels: { team: 'a' } } })
    api.put('prometheuses', prometheus({}))
    api.put('servicemonitors', monitor('web', {}))
  }
  const intercept = (request) =>
    request.url.pathname.endsWith('/namespaces') ? bench.clock.sleep(2_000).then(() => api.handler(request)) : undefined
  const { bench, api, handed } = await world(fill, { prometheus: 'shop/main' }, { intercept })
  api.put('servicemonitors', monitor('db', {}))
  await bench.clock.advance(50)
  api.put('prometheuses', prometheus({ matchLabels: { team: 'a' } }))
  await bench.clock.advance(5_000)
  expect(handed.map(({ jobs }) => jobs.length)).toEqual([1, 2])
})
