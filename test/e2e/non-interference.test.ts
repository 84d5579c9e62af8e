// Whatever the tenant `bank` does, `shop` gets the same responses and notifications.
//
// Two real servers get the same random requests of shop. One of them also gets those of bank, which uses the same names
// and often claims to be shop, and has careless rules. Only times, addresses, random ids and the order of lists may
// differ. With LONG=1, also two hives.
import { expect, it, onTestFinished, vi } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { allRoutes, bearer, isOfHive, shapes, silenceOf, startGuarded, tokenLine } from '../support/access/guarded.ts'
import { startWebhooks } from '../support/access/webhooks.ts'
import { carelessRules } from '../support/careless-rules.ts'
import { variants } from '../support/long-tests.ts'
import { until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'

const tenants = ['shop', 'bank']
const access = {
  scope_label: 'team',
  tokens: tenants.map(tokenLine),
  grants: tenants.map((name) => ({
    tokens: [name],
    may: ['read', 'write', 'silence', 'edit', 'configure'],
    scope: [name],
  })),
}
const flags = [
  '--web.enable-config-api',
  '--web.enable-dashboard-editing',
  '--web.enable-lifecycle',
  '--query.lookback-delta=1h',
  '--alertmanager.alerts.per-alertname-limit=3',
  '--alertmanager.silences.max-silences=3',
  '--scrape.discovery-reload-interval=100ms',
  '--enable-feature=exemplar-storage,search-api,promql-experimental-functions',
]
/** Unless bank's alerts keep to its limit, they soon leave no room for shop. */
const limits = '{ max_series: 2500, limits: [{ by: team, max_series: 1000 }] }'
const inhibitRules = [{ source_matchers: ['severity=page'], target_matchers: ['severity!=page'] }]
const metrics = ['orders', 'load', 'target_info']
const names = ['a', 'b', 'c']
const json = { 'Content-Type': 'application/json' }

/**
 * Makes random requests of a tenant: [program, method, path, body, headers]. A function as the body is given the
 * server's webhooks.
 */
function requestsOf(tenant, rng, startMs) {
  const pick = (list) => list[Math.floor(rng.next() * list.length)]
  const isBank = tenant === 'bank'
  const claim = () => (isBank && rng.chance(0.3) ? { team: 'shop' } : {})
  const number = () => 1 + Math.floor(rng.next() * 99)
  // Shop's alerts never inhibit or join each other, because its notifications would then depend on the timing.
  const severity = () => (isBank ? pick(['page', 'ticket']) : 'ticket')
  const group = (name) => `/metrics/job/${name}${isBank ? pick(['', '', '/team/shop', '/le/5']) : ''}`
  let timeMs = startMs
  return {
    write(name) {
      timeMs += 500
      const series = metrics.map((metric) => ({
        labels: Object.entries({
          __name__: metric,
          instance: name,
          job: 'app',
          ...claim(),
          ...(metric === 'target_info' && { zone: tenant }),
        }),
        samples: [[number(), timeMs]],
        exemplars: [{ labels: [['trace', tenant]], value: 1, timeMs }],
      }))
      return ['server', 'POST', '/api/v1/write', compressed(encodeV1(series))]
    },
    push(name) {
      const metric = pick(isBank ? ['pushed', ...metrics] : ['pushed'])
      const type = pick(['gauge', 'counter', 'histogram'])
      const sample = `${metric}${type === 'histogram' ? '_count' : ''}{team="shop"} ${number()}`
      return [
        'pushgateway',
        pick(['POST', 'PUT']),
        group(name),
        `# HELP ${metric} Of ${tenant}.\n# TYPE ${metric} ${type}\n${sample}\n`,
      ]
    },
    silence(name) {
      const matchers = isBank
        ? [
            ['alertname', '.+', true],
            ...pick([
              [],
              [['team', '.+', true]],
              [
                ['team', 'bank'],
                ['team', 'shop'],
              ],
            ]),
          ]
        : [['unused', name]]
      return ['alertmanager', 'POST', '/api/v2/silences', silenceOf(matchers, { comment: tenant }), json]
    },
    dashboard(uid) {
      const body = JSON.stringify({
        uid,
        title: `${tenant} ${number()}`,
        panels: [{ type: 'stat', targets: [{ expr: pick(metrics) }] }],
      })
      return ['server', 'PUT', `/api/promhive/dashboard/source?uid=${uid}`, body, { 'If-None-Match': '*' }]
    },
    routes() {
      const route = { routes: [{ matchers: ['team=shop'], repeat_interval: `${number()}h` }] }
      const more = { inhibit_rules: inhibitRules, templates: isBank && rng.chance(0.2) ? ['/invalid'] : [] }
      const files = { 'a.tmpl': `{{ define "path" }}${tenant}{{ end }}` }
      const body = (hooks) =>
        JSON.stringify({
          alertmanager_config: hooks.config('/{{ template "path" }}', route, more),
          template_files: files,
        })
      return ['server', 'POST', '/mimir/api/v1/alerts', body]
    },
    rules(name) {
      const expr = pick([
        'sum(orders)',
        'count by (job) (load)',
        'info(orders)',
        'absent(load{team="bank"})',
        ...(isBank ? ['label_replace(load, "team", "shop", "", "")'] : []),
      ])
      const annotations = { all: '{{ query "count(orders)" | first | value }}' }
      const rules = [
        { record: isBank ? pick([`recorded:${name}`, ...metrics]) : `recorded:${name}`, expr, labels: claim() },
        { alert: `Rule_${name}`, expr, labels: { severity: severity(), ...claim() }, annotations },
      ]
      return ['server', 'POST', '/prometheus/config/v1/rules/a', JSON.stringify({ name, interval: '1s', rules })]
    },
    alerts(name) {
      const alerts = names.map((instance) => ({
        labels: { alertname: `Sent_${name}`, instance, severity: severity(), ...claim() },
      }))
      return ['alertmanager', 'POST', '/api/v2/alerts', JSON.stringify(alerts), json]
    },
    remove: (name) =>
      pick([
        ['server', 'DELETE', '/mimir/api/v1/alerts'],
        ['server', 'DELETE', `/prometheus/config/v1/rules/a/${name}`],
        ['pushgateway', 'DELETE', group(name)],
      ]),
  }
}

const stable = (text) =>
  text
    .replace(/127\.0\.0\.1:\d+|promhive-test-\w+/g, 'ADDRESS')
    .replace(/\d{4}-\d\d-\d\d[T ][\d:.]+|\b\d{10}(\d{3}|\.\d+)?\b|\b\d\.\d+e\+09/g, 'TIME')
    .replace(/("evaluationTime"|"firingMs"):[\d.e-]+/g, '$1')
    // The costs of queries depend on how often the rules have run, and how quickly
    .replace(/"queries":\d+,"seconds":[\d.e-]+,"samples":\d+/g, 'COSTS')
    .replace(/\b[\da-f]{16}-[\da-z]{8,9}\b/g, 'INCIDENT')
    .replace(/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}|"version":"[\da-f]{16,}"|\b[\dA-Z]{26}\b/g, 'ID')

/** Many lists are in the order in which rules and notifications happened to run. */
function comparable(text, isJson) {
  if (!isJson || text === '') return stable(text).split('\n').sort().join('\n')
  const keyOf = (item) => stable(JSON.stringify(item))
  return keyOf(
    JSON.parse(text, (_, value) =>
      Array.isArray(value) ? value.sort((a, b) => keyOf(a).localeCompare(keyOf(b))) : value,
    ),
  )
}

async function startServer(nodes) {
  const hooks = await startWebhooks()
  onTestFinished(() => hooks.stop())
  const guarded = await startGuarded({
    access,
    nodes,
    workers: 2 / nodes,
    files: { 'limits.yml': limits },
    flags: [...flags, `--alertmanager.allowed-destination=${hooks.url}`],
  })
  onTestFinished(() => guarded.stop())
  const [node] = guarded.nodes
  const send = async (token, [program, method, path, body, headers], to = node) => {
    const response = await fetch(to[program] + path, {
      method,
      body: typeof body === 'function' ? body(hooks) : body,
      headers: { ...bearer(token), ...headers },
    })
    return `${response.status} ${comparable(await response.text(), response.headers.get('content-type') === 'application/json')}`
  }
  const reload = async (program, file, text) => {
    for (const one of guarded.nodes) {
      one.write(file, text)
      expect(await send('admin', [program, 'POST', '/-/reload'], one)).toBe('200 ')
    }
  }
  await reload('alertmanager', 'am.yml', hooks.config('/shared', {}, { inhibit_rules: inhibitRules }))
  const job = {
    job_name: 'pushed',
    honor_labels: true,
    scrape_interval: '2s',
    authorization: { credentials: 'secret-of-admin' },
  }
  const ofShop = (path) =>
    hooks.at(path).filter(({ alerts }) => path === '/shop' || alerts.some(({ labels }) => labels.team === 'shop'))
  return {
    send,
    hooks,
    node,
    scrape: () =>
      reload(
        'server',
        'prometheus.yml',
        JSON.stringify({
          scrape_configs: [{ ...job, static_configs: [{ targets: [new URL(node.pushgateway).host] }] }],
        }),
      ),
    notifications: () =>
      ['/shop', '/shared', '/bank']
        .flatMap(ofShop)
        .map((one) => stable(JSON.stringify(one)))
        .sort((a, b) => a.localeCompare(b)),
  }
}

/** A request for every route that a tenant can read. */
async function allReads(startMs) {
  const parameters = new URLSearchParams({
    query: '{__name__=~".+"}', 'match[]': '{__name__=~".+"}', start: startMs / 1000, end: startMs / 1000 + 60, step: 5, label: 'instance', uid: 'a',
    rules: '{groups: [{name: g, rules: [{alert: A, expr: load}]}]}', include_metadata: true, filter: 'alertname=~".+"', labels: '{"a":"b"}', by: 'query',
  }) // prettier-ignore
  const routes = (await allRoutes()).filter(
    (route) => route.method === 'GET' && route.forTenants && !isOfHive(route) && !route.path.endsWith('live'),
  )
  return routes.flatMap(({ program, url }) =>
    ['', `?${parameters}`].map((query) => [program, 'GET', url.replace(/:\w+/g, 'a') + query]),
  )
}

/** Resolves when bank's rules have reached their limits, and its sound rule has paged nevertheless. */
async function startCarelessRules({ send, hooks, node }) {
  const pods = Array.from({ length: 250 }, (_, i) => ({
    labels: [
      ['__name__', 'pods'],
      ['pod', String(i).padEnd(100, 'x')],
    ],
    samples: [[1, Date.now()]],
  }))
  expect(await send('bank', ['server', 'POST', '/api/v1/write', compressed(encodeV1(pods))])).toBe('204 ')
  const save = async (name, rules) => {
    const group = JSON.stringify({ name, interval: '2s', rules })
    expect(await send('bank', ['server', 'POST', '/config/v1/rules/careless', group])).toMatch(/^202/)
  }
  const status = (name) => () =>
    send('bank', ['server', 'GET', `/api/v1/rules?exclude_alerts=true&rule_name[]=${name}`])
  await save('careless', carelessRules('pods'))
  await expect.poll(status('Aging'), { timeout: 60_000, interval: 500 }).toContain('contains the value')
  await expect.poll(status('Listing'), { timeout: 60_000, interval: 500 }).toContain('annotations are shortened')
  // Nothing that bank has done at random may mute the alert
  const silences = await (await fetch(`${node.alertmanager}/api/v2/silences`, { headers: bearer('bank') })).json()
  for (const { id } of silences) await send('bank', ['alertmanager', 'DELETE', `/api/v2/silence/${id}`])
  await save('sound', [{ alert: 'Sound', expr: 'count(pods)', labels: { severity: 'page' } }])
  await until(
    'the sound rule pages',
    () => hooks.at('/shared').find(({ groupLabels }) => groupLabels.alertname === 'Sound') ?? null,
    90_000,
  )
  // In a hive, a list lacks the groups of a node that answers too late
  const shortened = async (path) => (await send('bank', ['server', 'GET', path])).match(/\[shortened to fit/g)?.length
  for (const path of ['/api/v1/alerts', '/api/v1/rules'])
    await expect.poll(() => shortened(path), { timeout: 60_000 }).toBe(250)
}

const runs = shapes.flatMap(([shape, nodes]) =>
  variants(nodes === 1 ? [1, 2, 3] : [1]).map((seed) => [shape, seed, nodes]),
)

it.each(runs)('shop cannot tell what bank does on %s: seed %i', { timeout: 480_000 }, async (_, seed, nodes) => {
  vi.stubEnv('GOMEMLIMIT', '512MiB')
  onTestFinished(() => void vi.unstubAllEnvs())
  const [alone, shared] = await Promise.all([startServer(nodes), startServer(nodes)])
  const rng = seededRng(seed)
  const startMs = Date.now() - 70_000
  const [shop, bank] = tenants.map((tenant) => requestsOf(tenant, rng, startMs))
  const shuffled = (list) =>
    list
      .map((one) => [rng.next(), one])
      .sort(([a], [b]) => a - b)
      .map(([, one]) => one)
  const accepted = new Set()
  const act = async (kinds) => {
    for (const [kind, name] of shuffled(kinds.flatMap((one) => names.map((each) => [one, each])))) {
      for (const other of shuffled(Object.keys(bank)).slice(0, 4))
        if ((await shared.send('bank', bank[other](shuffled(names)[0]))).startsWith('2')) accepted.add(other)
      const request = shop[kind](name)
      const response = await alone.send('shop', request)
      expect(await shared.send('shop', request), kind).toBe(response)
      // Shop's own pushes may contradict each other.
      if (kind !== 'push') expect(response).toMatch(/^2/)
    }
  }
  // Scrapes and rules begin when their inputs are final, so that both servers reach the same state.
  await act(['write', 'write', 'push', 'push', 'silence', 'dashboard', 'routes'])
  await startCarelessRules(shared)
  await Promise.all([alone.scrape(), shared.scrape()])
  await act(['rules', 'alerts'])
  expect(accepted).toEqual(new Set(Object.keys(bank)))

  const notified = () =>
    alone.notifications().map((text) => `${JSON.parse(text).path} ${JSON.parse(text).groupLabels.alertname}`)
  const wanted = ['/shared Rule', '/shared Sent', '/shop Rule', '/shop Sent'].flatMap((start) =>
    names.map((name) => `${start}_${name}`),
  )
  await expect.poll(() => notified().sort(), { timeout: 60_000 }).toEqual(wanted)
  await until('the pushes are scraped', async () =>
    /pushed/.exec(await alone.send('shop', ['server', 'GET', '/api/v1/label/__name__/values'])),
  )
  await expect.poll(() => shared.notifications(), { timeout: 60_000 }).toEqual(alone.notifications())
  // Their alerts and series stay, and the many requests are answered sooner
  const slowed = JSON.stringify({ name: 'careless', interval: '1h', rules: carelessRules('pods') })
  expect(await shared.send('bank', ['server', 'POST', '/config/v1/rules/careless', slowed])).toMatch(/^202/)
  let differing = (await allReads(startMs)).map((request) => ({ request }))
  expect(differing.length).toBeGreaterThan(80)
  // One server may be a scrape or an evaluation ahead.
  const compareAgain = async () => {
    const compared = []
    for (const { request } of differing)
      compared.push({ request, alone: await alone.send('shop', request), shared: await shared.send('shop', request) })
    return (differing = compared.filter((one) => one.alone !== one.shared))
  }
  await compareAgain()
  await expect.poll(compareAgain, { timeout: 60_000, interval: 1_000 }).toEqual([])
  expect(shared.notifications()).toEqual(alone.notifications())
})
